// SPDX-License-Identifier: Apache-2.0
package leat;

import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.util.Objects;
import java.util.function.LongSupplier;
import java.util.stream.LongStream;

/**
 * Pipelined appends that allocate nothing, unless they have headers or fail. The appender belongs to the thread that
 * opened it. Its methods call the listener on that thread, in the order of the appends.
 */
public final class Appender implements AutoCloseable {
    /** Gets each append's outcome. An exception of its own leaves the appender's method that called it. */
    public interface Listener {
        /** The error is null if the record is appended. The offset may be {@link Position#UNKNOWN_OFFSET}. */
        void ended(long token, int partition, long offset, LeatException error);
    }

    private static final long IN_FLIGHT = -2;
    private static final int QUEUE_BYTES = 16 << 10;

    private final Thread owner = Thread.currentThread();
    private final Flats flats = new Flats();
    private final Destination to;
    private final Connection connection;
    private final Listener listener;
    private final int window;
    private final int mask;
    private final long[] tokens;
    private final int[] partitions;
    private final long[] offsets;
    private final LeatException[] errors;
    /** Counts of appends: reported <= ended <= started <= queued. The lock guards the elements from `ended` on. */
    private long reported;
    private long ended;
    private long started;
    private long queued;
    private long queuedBytes;
    private boolean isClosed;
    private boolean isSending;
    /** It is among the appenders of the client's delivery. */
    private boolean isListed;

    private final Flights.Receiver receiver = new Flights.Receiver() {
        @Override
        void end(int tag, long offset, LeatException error) {
            offsets[tag] = offset;
            if (errors[tag] != error) {
                errors[tag] = error;
            }
        }

        @Override
        LongSupplier unended(boolean isLast) {
            long end = started;
            return () -> LongStream.range(ended, end).filter(i -> offsets[(int) i & mask] == IN_FLIGHT).count();
        }

        @Override
        void abandon(LeatException error) {
            for (int tag = 0; tag <= mask; tag++) {
                if (offsets[tag] == IN_FLIGHT) {
                    end(tag, Position.UNKNOWN_OFFSET, error);
                }
            }
        }
    };

    Appender(Destination to, int window, Listener listener) {
        if (window < 1 || window > 1 << 20) {
            throw new IllegalArgumentException("window is " + window + ", expected 1 to 1048576");
        }
        this.to = to;
        this.window = window;
        this.listener = Objects.requireNonNull(listener, "listener");
        connection = to.connection;
        mask = Integer.highestOneBit(2 * window - 1) - 1;
        tokens = new long[mask + 1];
        partitions = new int[mask + 1];
        offsets = new long[mask + 1];
        errors = new LeatException[mask + 1];
    }

    /**
     * Copies the remaining bytes and starts their append. The buffer's position stays. It waits only for room. If it
     * throws, this record is not appended.
     */
    public void append(long token, ByteBuffer value) {
        queue(token, value);
        send();
    }

    /** The same for a part of a segment. */
    public void append(long token, MemorySegment buffer, long at, int length) {
        queue(token, buffer, at, length);
        send();
    }

    /** The same for a message, whose arrays may be reused afterwards. */
    public void append(long token, Message message) {
        makeRoom();
        flats.add(to.log, 0, 0, message);
        enter(token);
        send();
    }

    /** A cheaper append for bursts. The record is sent by the next append, poll or flush, or when 16 KiB wait. */
    public void queue(long token, ByteBuffer value) {
        makeRoom();
        long head = flats.add(to.log, 0, 0, value.remaining(), 0);
        flats.memory.put(head + Abi.Flat.SIZEOF, value);
        enter(token);
    }

    /** The same for a part of a segment. */
    public void queue(long token, MemorySegment buffer, long at, int length) {
        Objects.checkFromIndexSize(at, length, buffer.byteSize());
        makeRoom();
        long head = flats.add(to.log, 0, 0, length, 0);
        MemorySegment.copy(buffer, at, flats.memory.segment(), head + Abi.Flat.SIZEOF, length);
        enter(token);
    }

    /** Reports the appends that have ended, without waiting. Returns how many are left. */
    public int poll() {
        checkThread();
        collect(false);
        report();
        return (int) (queued - reported);
    }

    /** Waits until all appends are reported. */
    public void flush() {
        checkThread();
        while (reported < queued) {
            try {
                if (connection.lingerNs > 0) {
                    send();
                    connection.run(connection::endLinger);
                }
                collect(true);
            } catch (LeatException interruption) {
                throw new OutcomeUnknownException(interruption);
            }
            report();
        }
        list(false);
    }

    /** Flushes, and closes the appender. */
    @Override
    public void close() {
        flush();
        isClosed = true;
    }

    private void list(boolean wanted) {
        if (isListed == wanted) {
            return;
        }
        connection.lock.lock();
        try {
            isListed = wanted;
            if (wanted) {
                connection.delivery.appenders.add(this);
                connection.delivery.entrust();
            } else {
                connection.delivery.appenders.remove(this);
            }
        } finally {
            connection.lock.unlock();
        }
    }

    long unsent() {
        return queued - started;
    }

    /** Counts the failures that are not on their way to the listener. */
    long losses() {
        return LongStream.range(ended, started).mapToInt(i -> (int) i & mask).filter(tag -> offsets[tag] != IN_FLIGHT
            && errors[tag] != null && connection.delivery.noteLoss(errors[tag])).count();
    }

    private void checkThread() {
        if (Thread.currentThread() != owner) {
            throw new WrongThreadException("the appender belongs to " + owner);
        }
    }

    private void makeRoom() {
        checkThread();
        if (isClosed || !connection.isOpen()) {
            throw LeatException.closed(isClosed ? "appender" : "client");
        }
        while (queued - reported == window) {
            collect(true);
            report();
        }
        flats.used = queuedBytes; // without a record whose copy has failed
    }

    private void enter(long token) {
        list(true);
        tokens[(int) queued++ & mask] = token;
        queuedBytes = flats.used;
        if (queuedBytes >= QUEUE_BYTES) {
            send();
        }
    }

    /** Starts or fails each queued record. */
    private void send() {
        if (started == queued) {
            return;
        }
        connection.lock.lock();
        try {
            sendIfOwn(connection.timeoutNs);
        } finally {
            connection.lock.unlock();
        }
    }

    /** The same under the lock. It leaves the records of another live thread alone. */
    void sendIfOwn(long timeoutNs) {
        if (Thread.currentThread() != owner && owner.isAlive() || started == queued || isSending) {
            return;
        }
        isSending = true;
        try {
            flats.used = queuedBytes;
            to.route(flats);
            long leftNs = timeoutNs;
            for (long at = sendFrom(0, leftNs); started < queued; at = sendFrom(at, leftNs)) {
                leftNs = connection.advanceWithin(leftNs);
            }
        } catch (LeatException error) {
            while (started < queued) {
                receiver.end((int) started++ & mask, Position.UNKNOWN_OFFSET, error);
            }
        } finally {
            queuedBytes = 0;
            isSending = false;
            connection.watcher.dispatch();
        }
    }

    /** Returns where the first record without room is. */
    private long sendFrom(long first, long timeoutNs) {
        Memory memory = flats.memory;
        long user = connection.flights.user(receiver, 0);
        for (long i = started, at = first; i < queued; i++, at += memory.getInt(at + Abi.Flat.BYTES)) {
            memory.setLong(at + Abi.Flat.USER, user | i & mask);
            partitions[(int) i & mask] = to.topic == null ? 0 : memory.getInt(at + Abi.Flat.PARTITION);
            offsets[(int) i & mask] = IN_FLIGHT;
        }
        long at = first;
        for (int rc = 0; started < queued && rc != Abi.EAGAIN;) {
            rc = to.send(receiver, flats, at, timeoutNs);
            if (rc > 0) {
                started += rc;
                at += connection.out.getLong(0);
            } else if (rc != Abi.EAGAIN) {
                receiver.end((int) started++ & mask, Position.UNKNOWN_OFFSET, new LeatException(rc, 0, ""));
                at += memory.getInt(at + Abi.Flat.BYTES);
            }
        }
        return at;
    }

    private void collect(boolean waits) {
        send();
        connection.lock.lock();
        try {
            if (!waits) {
                connection.look();
            }
            while (waits && offsets[(int) reported & mask] == IN_FLIGHT) {
                connection.advance(Connection.FOREVER_NS);
            }
            while (ended < started && offsets[(int) ended & mask] != IN_FLIGHT) {
                ended++;
            }
        } finally {
            connection.lock.unlock();
        }
    }

    private void report() {
        while (reported < ended) {
            int tag = (int) reported++ & mask;
            listener.ended(tokens[tag], partitions[tag], offsets[tag], errors[tag]);
        }
    }
}
