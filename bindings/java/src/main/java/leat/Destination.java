// SPDX-License-Identifier: Apache-2.0
package leat;

import java.nio.ByteBuffer;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;

/** A log or a topic. Threads may share it. */
public abstract sealed class Destination permits Log, Topic {
    final Connection connection;
    final int log;
    /** Null for a log. */
    final Child topic;
    final Level level;
    private final String name;

    Destination(Connection connection, String name, int log, Child topic, Level level) {
        this.connection = connection;
        this.name = name;
        this.log = log;
        this.topic = topic;
        this.level = Objects.requireNonNull(level, "level");
    }

    /** The name that it was opened with. */
    public String name() {
        return name;
    }

    /** Appends a value, and waits for the outcome. */
    public Position append(byte[] value) {
        return append(Message.of(Objects.requireNonNull(value, "value")));
    }

    /** Appends a record, and waits for the outcome. */
    public Position append(Message message) {
        return append(List.of(message), 0, 0);
    }

    /**
     * Copies a record and starts its append. It waits only for room. Appends keep the order of their starts.
     * One thread of the client completes all futures, so a dependent action must not wait for another of them.
     * Cancelling fails the future with an {@link OutcomeUnknownException}.
     */
    public CompletableFuture<Position> appendAsync(Message message) {
        return appendAsync(List.of(message), 0, 0);
    }

    /** Opens the path that allocates nothing for each record. It has up to {@code window} appends in flight. */
    public Appender appender(int window, Appender.Listener listener) {
        return new Appender(this, window, listener);
    }

    /** Opens a reader that ends at the present tail. */
    public Reader read(Start start) {
        return new Reader(connection, open(start, 0, null, 0), false, resumed(start));
    }

    /** Opens a reader that waits at the tail. */
    public Reader follow(Start start) {
        return new Reader(connection, open(start, Abi.FEED_FOLLOW, null, 0), true, resumed(start));
    }

    private String subject() {
        return (topic == null ? "log " : "topic ") + name;
    }

    /** Null unless the start is a bookmark. */
    private Bookmarks resumed(Start start) {
        return start.bookmark == null ? null : Bookmarks.parse(start.bookmark, subject());
    }

    long open(Start start, int flags, String group, long leaseNs) {
        Bookmarks resumed = resumed(start);
        if (resumed != null && (group != null || level.ack != Abi.ACK_DURABLE)) {
            throw Bookmarks.durableOnly();
        }
        try (Scope arena = new Scope()) {
            Memory options = arena.allocate(Abi.FeedResume.SIZEOF);
            options.setInt(Abi.FeedOptions.SIZE, Abi.FeedResume.SIZEOF);
            options.setInt(Abi.FeedOptions.FLAGS, flags);
            options.setLong(Abi.FeedOptions.TOPIC, topic == null ? 0 : arena.name(name).address());
            options.setLong(Abi.FeedOptions.GROUP, group == null ? 0 : arena.name(group).address());
            options.setInt(Abi.FeedOptions.LOG, log);
            options.setInt(Abi.FeedOptions.FROM, start.from);
            options.setLong(Abi.FeedOptions.VALUE, start.value);
            options.setInt(Abi.FeedOptions.LEVEL, group == null ? level.ack : Abi.ACK_DURABLE);
            options.setLong(Abi.FeedOptions.LEASE_NS, leaseNs);
            if (resumed != null) {
                Memory all = arena.allocate(resumed.bytes.length).put(0, ByteBuffer.wrap(resumed.bytes));
                options.setLong(Abi.FeedResume.BOOKMARKS, all.address());
                options.setLong(Abi.FeedResume.BOOKMARK_COUNT, resumed.count());
            }
            return Call.run(connection, Call.Effect.LOOKS,
                (client, ns, call) -> Native.FEED_OPEN_START.call(client, options.address(), ns, call)).handle();
        } catch (LeatException error) {
            throw resumed != null && error.code == Abi.EINVAL ? Bookmarks.refusal(subject()) : error;
        }
    }

    Position append(List<Message> batch, int flags, long offset) {
        connection.lock.lock();
        try {
            var flight = new Flight();
            flight.partition = start(flight, batch, flags, offset);
            connection.endLinger();
            return flight.await(connection);
        } finally {
            connection.lock.unlock();
        }
    }

    CompletableFuture<Position> appendAsync(List<Message> batch, int flags, long offset) {
        connection.lock.lock();
        try {
            Completer.Promise promise = connection.completer.promise();
            try {
                promise.partition = start(promise, batch, flags, offset);
                connection.completer.started();
            } catch (LeatException error) {
                promise.lose(error);
                promise.future.completeExceptionally(error);
            }
            return promise.future;
        } finally {
            connection.lock.unlock();
        }
    }

    private int start(Flight flight, List<Message> batch, int flags, long offset) {
        if (batch.isEmpty()) {
            throw new IllegalArgumentException("a batch needs at least one record");
        }
        long leftNs = connection.delivery.sendQueued(connection.timeoutNs);
        for (;; leftNs = connection.advanceWithin(leftNs)) {
            connection.scratch.used = 0; // other threads use it during a wait
            for (int i = 0; i < batch.size(); i++) {
                int joined = i + 1 < batch.size() ? Abi.FLAT_JOINED : 0;
                connection.scratch.add(log, (i == 0 ? flags : 0) | joined, offset, batch.get(i));
            }
            int partition = route(connection.scratch);
            connection.scratch.memory.setLong(Abi.Flat.USER, connection.flights.user(flight, 0));
            int rc = send(flight, connection.scratch, 0, leftNs);
            if (rc != Abi.EAGAIN) {
                LeatException.check(rc);
                return partition;
            }
        }
    }

    /** leat_bulk_append of the records from `at` on. The connection's `out` gets their bytes. */
    int send(Flights.Receiver receiver, Flats flats, long at, long timeoutNs) {
        if (connection.delivery.isClosing) {
            throw LeatException.closed("client");
        }
        int rc = Native.BULK_APPEND.fast(connection.client(), flats.memory.address() + at, flats.used - at, level.ack,
            timeoutNs, connection.out.address());
        if (rc > 0) {
            connection.flights.started(receiver, rc);
            connection.disarm();
        }
        return rc;
    }

    /** Chooses the partition of each record, and returns that of the first. */
    int route(Flats flats) {
        if (topic == null) {
            return 0;
        }
        LeatException.check(Native.BULK_ROUTE.fast(topic.handle(), flats.memory.address(), flats.used, 0, 0, 0));
        return flats.memory.getInt(Abi.Flat.PARTITION);
    }
}
