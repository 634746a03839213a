// SPDX-License-Identifier: Apache-2.0
package leat;

import java.lang.foreign.MemorySegment;
import java.util.Objects;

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

    private final Thread owner = Thread.currentThread();
    private final Destination to;
    private final Connection connection;
    private final Listener listener;
    private final int window;
    private final int mask;
    private final long[] tokens;
    private final int[] partitions;
    private final long[] offsets;
    private final LeatException[] errors;
    /** Counts of appends: reported <= ended <= started. The lock guards the elements from `ended` on. */
    private long reported;
    private long ended;
    private long started;
    private boolean isClosed;

    private final Flights.Receiver receiver = new Flights.Receiver() {
        @Override
        void end(int tag, long offset, LeatException error) {
            offsets[tag] = offset;
            if (errors[tag] != error) {
                errors[tag] = error;
            }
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

    /** Copies a value and starts its append. It waits only for room. If it throws, this record is not appended. */
    public void append(long token, MemorySegment buffer, long at, int length) {
        Objects.checkFromIndexSize(at, length, buffer.byteSize());
        start(token, null, buffer, at, length);
    }

    /** The same for a message, whose arrays may be reused afterwards. */
    public void append(long token, Message message) {
        start(token, Objects.requireNonNull(message, "message"), null, 0, 0);
    }

    /** Reports the appends that have ended, without waiting. Returns how many are left. */
    public int poll() {
        checkThread();
        collect(false);
        report();
        return (int) (started - reported);
    }

    /** Waits until all appends are reported. */
    public void flush() {
        checkThread();
        while (reported < started) {
            try {
                collect(true);
            } catch (LeatException interruption) {
                throw new OutcomeUnknownException(interruption);
            }
            report();
        }
    }

    /** Flushes. */
    @Override
    public void close() {
        flush();
        isClosed = true;
    }

    private void checkThread() {
        if (Thread.currentThread() != owner) {
            throw new WrongThreadException("the appender belongs to " + owner);
        }
    }

    private void start(long token, Message message, MemorySegment buffer, long at, int length) {
        checkThread();
        if (isClosed) {
            throw LeatException.closed("appender");
        }
        while (started - reported == window) {
            collect(true);
            report();
        }
        int tag = (int) started & mask;
        Flats flats = connection.scratch;
        connection.lock.lock();
        try {
            for (long leftNs = connection.timeoutNs;; leftNs = connection.advanceWithin(leftNs)) {
                flats.used = 0;
                if (message == null) {
                    flats.add(to.log, 0, 0, length, 0);
                    MemorySegment.copy(buffer, at, flats.memory, Abi.Flat.SIZEOF, length);
                } else {
                    flats.add(to.log, 0, 0, message);
                }
                partitions[tag] = to.send(receiver, tag, leftNs);
                if (partitions[tag] >= 0) {
                    break;
                }
            }
            tokens[tag] = token;
            offsets[tag] = IN_FLIGHT;
            started++;
        } finally {
            connection.lock.unlock();
        }
    }

    private void collect(boolean waits) {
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
