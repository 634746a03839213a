// SPDX-License-Identifier: Apache-2.0
package leat;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * Drives a service in a unit test, without a cluster. It runs two instances, and restores the second from its snapshot
 * after each record. A method fails with {@link LeatException.Reason#DIFFERS} if their outputs differ. An exception of
 * the service becomes the cause of an {@link AssertionError}.
 */
public final class Harness<S extends Service> implements AutoCloseable {
    private final Machine<S> machine;
    private final List<Event> events = new ArrayList<>();
    private long timeNs;
    private long sessions;
    private boolean isBusy;
    private boolean isClosed;

    /** The clock starts in 1970. */
    public Harness(Supplier<S> factory) {
        this(factory, Instant.EPOCH);
    }

    /** The clock starts at that time. The factory makes an instance with the empty state. */
    public Harness(Supplier<S> factory, Instant start) {
        timeNs = Native.nanoseconds("start", Duration.between(Instant.EPOCH, start));
        machine = new Machine<>(null, "test", Abi.SERVER_TEST, 0, factory);
        settle(false);
    }

    /** The first instance. */
    public synchronized S service() {
        return machine.instance();
    }

    /** Applies a plain record, and returns the reply. */
    public byte[] call(byte[] command) {
        return call(0, command);
    }

    /** Acts as {@link Caller#call}. */
    public byte[] call(long session, byte[] command) {
        return feed(Abi.INPUT_COMMAND, session, command, input -> { });
    }

    /** Acts as {@link Caller#callBefore}. */
    public byte[] callBefore(long session, Instant deadline, byte[] command) {
        return feed(Abi.INPUT_COMMAND, session, command,
            input -> input.setLong(Abi.Input.DEADLINE_NS, Native.deadline(deadline)));
    }

    /** Acts as {@link Caller#query}. It fails with DIFFERS if the query has changed the state. */
    public byte[] query(long user, byte[] request) {
        if (!(service() instanceof QueryHandler)) {
            throw new IllegalStateException("the service does not implement QueryHandler");
        }
        return feed(Abi.INPUT_QUERY, 0, request, input -> input.setInt(Abi.Input.USER, (int) user));
    }

    /** Moves the clock, and fires each timer at its deadline. */
    public synchronized void advance(Duration time) {
        timeNs = Math.addExact(timeNs, Native.nanoseconds("time", time));
        feed(Abi.INPUT_TIMER, 0, new byte[0], input -> { });
    }

    /** Returns a session, which does not expire by itself. */
    public synchronized long openSession(String label, long user) {
        feed(Abi.INPUT_SESSION_OPEN, ++sessions, label.getBytes(UTF_8),
            input -> input.setInt(Abi.Input.USER, (int) user));
        return sessions;
    }

    /** Ends a session as its caller would, or else as if it had expired. */
    public void closeSession(long session, boolean expired) {
        feed(Abi.INPUT_SESSION_CLOSE, session, new byte[0],
            input -> input.setInt(Abi.Input.CODE, expired ? Abi.CLOSED_EXPIRED : Abi.CLOSED_BY_CALLER));
    }

    /** Acts as {@code leat service close}. */
    public void closeAsOperator(long session) {
        feed(Abi.INPUT_SESSION_CLOSE, session, new byte[0],
            input -> input.setInt(Abi.Input.CODE, Abi.CLOSED_BY_OPERATOR));
    }

    /** Acts as {@code leat service upgrade}. */
    public void upgrade(long version) {
        feed(Abi.INPUT_VERSION, 0, new byte[0], input -> input.setLong(Abi.Input.VERSION, version));
    }

    /** The events since its last call. */
    public synchronized List<Event> takeEvents() {
        List<Event> taken = List.copyOf(events);
        events.clear();
        return taken;
    }

    /** Frees the harness. */
    @Override
    public synchronized void close() {
        if (!isClosed) {
            check();
            isClosed = true;
            machine.close();
        }
    }

    private void check() {
        if (isClosed) {
            throw LeatException.closed("harness");
        } else if (isBusy) {
            throw new IllegalStateException("a service cannot use its own harness");
        }
    }

    private synchronized byte[] feed(int kind, long session, byte[] data, Consumer<Memory> more) {
        check();
        try (Scope arena = new Scope()) {
            Memory input = arena.allocate(Abi.Input.SIZEOF);
            input.setInt(Abi.Input.KIND, kind);
            input.setLong(Abi.Input.SESSION, session);
            input.setLong(Abi.Input.TIME_NS, timeNs);
            input.setLong(Abi.Input.DATA, arena.allocate(data.length).put(0, ByteBuffer.wrap(data)).address());
            input.setLong(Abi.Input.LENGTH, data.length);
            more.accept(input);
            LeatException.check(Native.Services.FEED.call(machine.server, input.address()));
            return settle(kind == Abi.INPUT_QUERY);
        }
    }

    private byte[] settle(boolean isQuery) {
        Memory input = machine.input;
        byte[] reply = {};
        int code = 0;
        for (int kind = step(); kind > 0; kind = step()) {
            if (kind == Abi.INPUT_REPLY) {
                reply = machine.data();
                code = machine.code();
            } else if (kind == Abi.INPUT_EVENT) {
                long key = input.getLong(Abi.Input.KEY);
                events.add(new Event(key == 0 ? null : Memory.array(key, input.getLong(Abi.Input.KEY_LENGTH)),
                    machine.data(), input.getLong(Abi.Input.SESSION)));
            }
        }
        if (code != 0) {
            throw isQuery ? Reply.queryErrorOf(code, reply) : Reply.errorOf(code, reply);
        }
        return reply;
    }

    private int step() {
        isBusy = true;
        try {
            return machine.step(0);
        } catch (LeatException error) {
            if (error.getCause() != null) {
                throw new AssertionError(error.getMessage(), error.getCause()); // it must not pass for a rejection
            }
            throw error;
        } finally {
            isBusy = false;
        }
    }
}
