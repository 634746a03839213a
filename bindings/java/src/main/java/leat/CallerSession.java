// SPDX-License-Identifier: Apache-2.0
package leat;

import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.Condition;

/** One of many {@link Sessions}. It has its own identity, expiry, order of calls and events. Threads may share it. */
public final class CallerSession implements AutoCloseable {
    /** With more in its queue of events, it pauses until half of that is left. */
    private static final long QUEUE_BYTES = 256 << 10;
    private static final long EVENT_OVERHEAD_BYTES = 64;

    final Dispatcher.Lane calls = new Dispatcher.Lane(0);
    final Dispatcher.Promise<CallerSession> opened;
    private final Dispatcher.Promise<Void> closed;
    private final Dispatcher dispatcher;
    private final Object attachment;
    private volatile long id;

    /** The dispatcher's lock guards this field and those below. It is 0 for a Caller's session. */
    long handle;
    /** They lack the id, because the first ones can precede it. */
    private final ArrayDeque<Event> events = new ArrayDeque<>();
    private final Condition changed;
    private long eventBytes;
    private boolean isFull;
    private boolean isHeld;
    private boolean isClosing;
    private boolean isCloseAwaited;
    private boolean hasEnded;
    /** Why it takes no more calls. */
    private LeatException end;

    CallerSession(Dispatcher dispatcher, long id, Object attachment) {
        this.dispatcher = dispatcher;
        this.id = id;
        this.attachment = attachment;
        opened = dispatcher.new Promise<>(0);
        closed = dispatcher.new Promise<>(0);
        changed = dispatcher.lock.newCondition();
    }

    /** What the service gets from {@link Context#session}. It is 0 until the session is open. */
    public long id() {
        return id;
    }

    /** That of {@link SessionOptions#attachment}, or null. */
    public Object attachment() {
        return attachment;
    }

    /** As {@link Caller#call}. */
    public byte[] call(byte[] command) {
        return dispatcher.await(this, calls, command, 0);
    }

    /** As {@link Caller#callBefore}. */
    public byte[] callBefore(Instant deadline, byte[] command) {
        return dispatcher.await(this, calls, command, Native.deadline(deadline));
    }

    /** As {@link Caller#callAsync}. */
    public CompletableFuture<byte[]> callAsync(byte[] command) {
        return dispatcher.startAsync(this, calls, command, 0);
    }

    /** As {@link Caller#callBeforeAsync}. */
    public CompletableFuture<byte[]> callBeforeAsync(Instant deadline, byte[] command) {
        return dispatcher.startAsync(this, calls, command, Native.deadline(deadline));
    }

    /** As {@link Caller#query}, with this session's login. */
    public byte[] query(byte[] request) {
        return dispatcher.await(this, dispatcher.queries, request, 0);
    }

    /** Starts {@link #query}. */
    public CompletableFuture<byte[]> queryAsync(byte[] request) {
        return dispatcher.startAsync(this, dispatcher.queries, request, 0);
    }

    /** As {@link Caller#offer}. {@link Sessions#poll} gives the reply. */
    public long offer(ByteBuffer command) {
        return dispatcher.offer(this, calls, command, 0);
    }

    /** As {@link Caller#offerBefore}. */
    public long offerBefore(long deadlineNanos, ByteBuffer command) {
        return dispatcher.offer(this, calls, command, Math.max(1, deadlineNanos));
    }

    /**
     * Waits for the session's next event. It needs {@link CallerOptions#queueEvents}. While 256 KiB of its events are
     * not taken, the session is paused, so its replies wait too.
     *
     * @return null after the timeout
     * @throws LeatException with {@link LeatException.Reason#NO_SESSION} after the last event of an ended session
     */
    public Event nextEvent(Duration timeout) {
        if (!dispatcher.queuesEvents) {
            throw new IllegalStateException("nextEvent needs CallerOptions.queueEvents");
        }
        long leftNs = Native.nanoseconds("timeout", timeout);
        dispatcher.enter();
        try {
            while (events.isEmpty()) {
                checkAlive();
                if (leftNs <= 0) {
                    return null;
                }
                dispatcher.refuseDriver();
                leftNs = changed.awaitNanos(leftNs);
            }
            Event event = events.remove();
            eventBytes -= bytesOf(event);
            regulate(isHeld, isFull && eventBytes > QUEUE_BYTES / 2);
            return new Event(event.key(), event.value(), id);
        } catch (InterruptedException error) {
            Thread.currentThread().interrupt();
            throw LeatException.interrupted();
        } finally {
            dispatcher.lock.unlock();
        }
    }

    /**
     * For a session whose consumer is slow. After about 256 KiB more, its replies and events wait in the log. It
     * stays alive, its calls do not time out, and the other sessions go on.
     */
    public void pause() {
        locked(() -> regulate(true, isFull));
    }

    /** Ends {@link #pause}. */
    public void resume() {
        locked(() -> regulate(false, isFull));
    }

    /** Starts {@link #close}. A handler may call this. */
    public CompletableFuture<Void> closeAsync() {
        locked(() -> {
            beginClose();
            if (!isCloseAwaited) {
                isCloseAwaited = true;
                closed.entrust();
            }
        });
        return closed.future.copy();
    }

    /** Waits until its calls have ended, and closes the session. Their replies are given, but queued events are not. */
    @Override
    public void close() {
        dispatcher.refuseDriver();
        closeAsync().join();
    }

    private void locked(Runnable work) {
        dispatcher.enter();
        try {
            work.run();
        } finally {
            dispatcher.lock.unlock();
        }
    }

    private static long bytesOf(Event event) {
        return EVENT_OVERHEAD_BYTES + event.value().length + (event.key() == null ? 0 : event.key().length);
    }

    /** The session is paused while the program holds it, or its queue is full. */
    private void regulate(boolean held, boolean full) {
        if ((held || full) != (isHeld || isFull) && end == null) {
            dispatcher.control(held || full ? Abi.REQUEST_PAUSE : Abi.REQUEST_CONTINUE, this);
        }
        isHeld = held;
        isFull = full;
    }

    /** Under the lock. */
    void checkAlive() {
        if (end != null) {
            throw new LeatException(end.code, 0, end.getMessage());
        }
    }

    /** Under the lock. */
    void beginClose() {
        if (end == null) {
            dispatcher.control(Abi.REQUEST_CLOSE, this);
        }
        isClosing = true;
        end = LeatException.closed("session");
        events.clear();
        changed.signalAll();
    }

    /** For the driver. */
    void begin(long given) {
        id = given;
        if (!opened.relieve().complete(this)) {
            closeAsync();
        }
    }

    /** For the driver. */
    void queue(byte[] key, byte[] value) {
        locked(() -> {
            if (!isClosing) {
                events.add(new Event(key, value, 0));
                eventBytes += bytesOf(events.getLast());
                regulate(isHeld, isFull || eventBytes > QUEUE_BYTES);
                changed.signalAll();
            }
        });
    }

    /** For the driver, or after the dispatcher's close. `why` is null after a close. */
    void finish(LeatException why) {
        if (hasEnded || this == dispatcher.only) {
            return;
        }
        locked(() -> {
            hasEnded = true;
            end = end != null ? end : why != null ? why : LeatException.closed("session");
            changed.signalAll();
        });
        if (id == 0) {
            opened.relieve().completeExceptionally(end);
        }
        closed.relieve().complete(null);
    }
}
