// SPDX-License-Identifier: Apache-2.0
package leat;

import java.time.Duration;
import java.util.Iterator;
import java.util.NoSuchElementException;
import java.util.Objects;
import java.util.function.Consumer;

/**
 * Reads a service's events, without its replies. It can go on after an error, such as that of {@link EventRecord#of}.
 * One thread reads at a time. Any thread may close it.
 */
public final class EventReader implements Iterable<EventRecord>, AutoCloseable {
    private final Reader reader;
    private final OutputDecoder decoder = new OutputDecoder(Memory.allocate(OutputDecoder.BYTES));
    private final Consumer<RecordView> take = this::take;
    /** Behind the last record that was read. */
    private long end;
    private boolean hasRead;
    /** That record, if it is an event that was not given yet. */
    private EventRecord ahead;

    EventReader(Client client, String name, Start start, boolean follows) {
        if (start.from == Abi.FROM_TIME) {
            throw new IllegalArgumentException("events start at the first one, an offset, a bookmark or the end");
        }
        Log log = outputOf(client, name);
        end = start.from == Abi.FROM_END ? log.end() : start.value;
        Start place = start.from == Abi.FROM_END ? Start.offset(end) : start;
        reader = follows ? log.follow(place) : log.read(place);
        if (reader.resumed != null) {
            end = reader.resumed.offset(0);
        }
    }

    private static Log outputOf(Client client, String name) {
        try {
            return client.log(name + ".out.0");
        } catch (LeatException error) {
            throw !error.is(LeatException.Reason.NO_LOG) ? error
                : new LeatException(Abi.ENOTFOUND, 0, "no service is named '" + name + "': see 'leat service create'");
        }
    }

    /** The place behind all events and errors that the reader has given. See {@link Start#bookmark}. */
    public byte[] bookmark() {
        Bookmarks place = reader.place();
        if (ahead != null) {
            place.lower(0, ahead.offset());
        }
        return place.bytes;
    }

    /** The offset behind the last event that the reader has given. To resume, store {@link #bookmark} instead. */
    public long nextOffset() {
        return ahead != null ? ahead.offset() : end;
    }

    /**
     * Waits for events, and gives up to {@code limit} of them to the handler.
     *
     * @return their count, 0 after the timeout, or {@link Reader#END}
     */
    public int poll(int limit, Duration timeout, Consumer<EventRecord> handler) {
        if (limit < 1) {
            throw new IllegalArgumentException("limit is " + limit + ", expected at least 1");
        }
        Objects.requireNonNull(handler, "handler");
        long deadline = System.nanoTime() + Native.nanoseconds("timeout", timeout);
        int count = 0;
        Duration wait = timeout;
        do {
            int rc = ahead != null ? 1 : pollRecord(wait);
            if (rc <= 0) {
                return count > 0 ? count : rc;
            } else if (ahead != null) {
                count++;
                handler.accept(give());
            }
            wait = Duration.ofNanos(count > 0 ? 0 : Math.max(0, deadline - System.nanoTime()));
        } while (count < limit && (reader.hasAhead() || !wait.isZero()));
        return count;
    }

    /** The next events. A follower's iterator waits without a timeout. */
    @Override
    public Iterator<EventRecord> iterator() {
        return new Iterator<>() {
            @Override
            public boolean hasNext() {
                boolean goesOn = true;
                while (ahead == null && goesOn) {
                    goesOn = awaitRecord();
                }
                return goesOn;
            }

            @Override
            public EventRecord next() {
                if (!hasNext()) {
                    throw new NoSuchElementException("the reader is at its end");
                }
                return give();
            }
        };
    }

    /** Closes the reader. Any thread may call it. */
    @Override
    public void close() {
        reader.close();
    }

    private int pollRecord(Duration timeout) {
        try {
            return reader.poll(1, timeout, take);
        } catch (LeatException error) {
            throw noted(error);
        }
    }

    private boolean awaitRecord() {
        try {
            return reader.await(1, take);
        } catch (LeatException error) {
            throw noted(error);
        }
    }

    /** A bookmark's rollback precedes the first record. Void output has the same code, but takes no reader back. */
    private LeatException noted(LeatException error) {
        if (error.code == Abi.EROLLBACK && !hasRead) {
            end = error.detail();
        }
        return error;
    }

    private void take(RecordView view) {
        hasRead = true;
        end = view.offset() + 1;
        ahead = decoder.decode(view);
    }

    private EventRecord give() {
        EventRecord event = ahead;
        ahead = null;
        return event;
    }
}
