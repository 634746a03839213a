// SPDX-License-Identifier: Apache-2.0
package leat;

import java.time.Duration;
import java.util.Iterator;
import java.util.NoSuchElementException;
import java.util.Objects;
import java.util.Spliterator;
import java.util.Spliterators;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;

/**
 * Reads a log or a topic. It can go on after an error. One thread reads at a time, and a second one gets an
 * {@link IllegalStateException}. Any thread may close it.
 */
public sealed class Reader implements Iterable<LogRecord>, AutoCloseable permits Member {
    /** What {@link #poll} returns at the end. */
    public static final int END = -1;
    private static final int BUFFER_BYTES = 48 << 10;

    final Connection connection;
    final Child feed;
    /** The bookmark at which it was opened, or null. The connection's lock guards its offsets. */
    final Bookmarks resumed;
    private final boolean follows;
    /** Guards the fields below. */
    private final AtomicBoolean isBusy = new AtomicBoolean();
    private final RecordView view = new RecordView();
    /** The records from `next` to `end` in the view's buffer are not given yet. */
    private long next;
    private long end;

    Reader(Connection connection, long feed, boolean follows, Bookmarks resumed) {
        this.connection = connection;
        this.feed = new Child(connection, "reader", feed);
        this.follows = follows;
        this.resumed = resumed;
        Memory spare = connection.get(connection.spareBuffers::poll);
        view.use(spare != null ? spare : Memory.allocate(BUFFER_BYTES));
    }

    /**
     * Waits for records, and gives up to {@code limit} of them to the handler. It allocates nothing.
     *
     * @return their count, 0 after the timeout, or {@link #END}
     */
    public int poll(int limit, Duration timeout, Consumer<RecordView> handler) {
        if (limit < 1) {
            throw new IllegalArgumentException("limit is " + limit + ", expected at least 1");
        }
        Objects.requireNonNull(handler, "handler");
        enter();
        try {
            int rc = fill(Native.nanoseconds("timeout", timeout));
            if (rc <= 0) {
                return rc;
            }
            int count = give(limit, handler);
            // A member takes one record at a time, so that its handler may commit.
            while (count < limit && readAhead() == 1 && feed.isOpen() && fill(0) > 0) {
                count += give(1, handler);
            }
            return count;
        } finally {
            isBusy.set(false);
        }
    }

    private int give(int limit, Consumer<RecordView> handler) {
        int count = 0;
        for (long at = next; count < limit && at < end; count++) {
            view.at = at;
            at += view.field(Abi.Flat.BYTES);
            next = at;
            handler.accept(view);
        }
        return count;
    }

    /** Copies of the next records. A follower's iterator waits without a timeout. */
    @Override
    public Iterator<LogRecord> iterator() {
        return new Iterator<>() {
            private LogRecord copy;

            @Override
            public boolean hasNext() {
                return await(0, null);
            }

            @Override
            public LogRecord next() {
                if (!await(1, record -> copy = record.copy())) {
                    throw new NoSuchElementException("the reader is at its end");
                }
                return copy;
            }
        };
    }

    /** The iterator as a stream, which closes the reader when it is closed. */
    public Stream<LogRecord> stream() {
        return StreamSupport.stream(Spliterators.spliteratorUnknownSize(iterator(), Spliterator.ORDERED), false)
            .onClose(this::close);
    }

    /**
     * The place behind all records and errors that the reader has given: 48 bytes for each partition. It needs a
     * durable reader without a group. Call it on the thread that reads, within a handler or after it.
     */
    public byte[] bookmark() {
        return place().bytes;
    }

    Bookmarks place() {
        return connection.get(() -> {
            Bookmarks place = Bookmarks.of(feed.handle());
            Memory records = view.buffer;
            for (long at = next; at < end; at += records.getInt(at + Abi.Flat.BYTES)) {
                place.lower(records.getInt(at + Abi.Flat.PARTITION), records.getLong(at + Abi.Flat.OFFSET));
            }
            return place;
        });
    }

    /** Closes the reader. A member leaves its group without committing. */
    @Override
    public void close() {
        connection.run(() -> {
            boolean wasOpen = feed.isOpen();
            feed.close(Native.FEED_CLOSE);
            // Only a garbage collection frees a buffer, so the next reader takes this one.
            if (wasOpen && !isBusy.get() && view.buffer.byteSize() == BUFFER_BYTES) {
                connection.spareBuffers.push(view.buffer);
            }
        });
    }

    int readAhead() {
        return 1024;
    }

    /** Sees each error of a read. */
    int counted(int code) {
        return code;
    }

    boolean hasAhead() {
        return next < end;
    }

    void dropAhead() {
        end = 0;
    }

    private void enter() {
        if (isBusy.getAndSet(true)) {
            throw new IllegalStateException("the reader is in use by another thread, or by its handler");
        }
    }

    boolean await(int limit, Consumer<RecordView> handler) {
        enter();
        try {
            int rc = fill(follows ? Connection.FOREVER_NS : connection.timeoutNs);
            if (rc == 0) {
                throw connection.diagnose(LeatException.timeout());
            }
            return rc > 0 && give(limit, handler) == limit;
        } finally {
            isBusy.set(false);
        }
    }

    /** Positive if there are records, else as poll. */
    private int fill(long timeoutNs) {
        feed.handle();
        if (hasAhead()) {
            return 1;
        }
        connection.lock.lock();
        try {
            int rc = take();
            if (rc != 0) {
                return rc;
            }
            long deadline = System.nanoTime() + timeoutNs;
            connection.disarm();
            for (long leftNs = timeoutNs; rc == 0 && leftNs >= 0; leftNs = deadline - System.nanoTime()) {
                connection.advance(leftNs);
                rc = take();
            }
            return rc;
        } finally {
            connection.lock.unlock();
        }
    }

    private int take() {
        Memory out = connection.out;
        int rc = Native.FEED_READ_INTO.fast(feed.handle(), readAhead(), view.buffer.address(), view.buffer.byteSize(),
            out.address(), out.address() + 8);
        if (rc == Abi.EROLLBACK && resumed != null) {
            throw resumed.rollback(Bookmarks.of(feed.handle()));
        } else if (rc <= 0) {
            return rc == Abi.EEND ? END : LeatException.check(counted(rc));
        }
        long overflow = out.getLong(0);
        long bytes = out.getLong(8);
        if (overflow != 0) {
            view.use(Memory.allocate(2 * bytes).put(0, Memory.at(overflow, bytes).bytes));
        }
        next = 0;
        end = bytes;
        return rc;
    }
}
