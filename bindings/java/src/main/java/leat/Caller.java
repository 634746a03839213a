// SPDX-License-Identifier: Apache-2.0
package leat;

import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;

/**
 * One session with a replicated service. Its calls are applied in the order of their starts, each at most once. Threads
 * may share it. It has its own connection, and must be closed.
 *
 * <p>One thread at a time takes the replies: one that waits in a method, or else the caller's own. It runs handlers,
 * listeners and dependent actions. These may start calls, but cannot wait for one, poll or close.
 */
public final class Caller implements AutoCloseable {
    /** What an offer or a claim returns if it has sent nothing. Poll, and try again. */
    public static final long NO_ROOM = 0;
    /** An interrupt does not end a wait in C. */
    private static final long SLICE_NS = 50_000_000;
    private static final long RETRY_NS = 200_000;
    private static final long TIMEOUT_NS = 30_000_000_000L;

    private final Session session;
    private final long timeoutNs;
    private final int inFlightMax;
    private final boolean pollsEvents;
    private final Consumer<Event> onEvent;
    private final Consumer<Boolean> onConnection;
    private final Consumer<LeatException> onEnd;
    private final Lane calls = new Lane(0);
    private final Lane queries = new Lane(Abi.REQUEST_QUERY);
    /** The driver's count of the calls that the close must report. */
    private long lost;

    /** Guards the fields below. The session stays open for its holder, and for the driver. */
    private final ReentrantLock lock = new ReentrantLock();
    private final Condition driven = lock.newCondition();
    private final Condition wanted = lock.newCondition();
    private final Staging commands = new Staging();
    private final Memory out = Memory.allocate(Long.BYTES);
    private final Claim claim = new Claim();
    /** Copies of what a driver has taken for a later poll. */
    private final ArrayDeque<Reply> unpolled = new ArrayDeque<>();
    private boolean isClosed;
    private volatile boolean isClosing;
    private volatile Thread driver;

    /** The calls, or the queries. Each has its own numbers. */
    private static final class Lane {
        final int flags;
        /** In the order of their numbers. The driver removes them without the lock. */
        final ConcurrentLinkedDeque<Promise> promises = new ConcurrentLinkedDeque<>();
        /** The driver's count of those that have ended. */
        long taken;
        /** The lock guards these two. The caller's own thread drives until the second has ended. */
        long sent;
        long entrusted;

        Lane(int flags) {
            this.flags = flags;
        }

        boolean isAwaited() {
            return promises.stream().anyMatch(one -> !one.future.isDone());
        }
    }

    private final class Promise implements Guarded.Source {
        final long number;
        final CompletableFuture<byte[]> future = new Guarded<>(this);

        Promise(long number) {
            this.number = number;
        }

        @Override
        public Thread completer() {
            return driver;
        }

        @Override
        public boolean giveUp() {
            return true;
        }
    }

    Caller(Path socket, String name, CallerOptions options, long clientTimeoutNs) {
        timeoutNs = options.timeoutNs > 0 ? options.timeoutNs : clientTimeoutNs;
        inFlightMax = options.inFlightMax;
        pollsEvents = options.pollsEvents;
        onEvent = options.onEvent;
        onConnection = options.onConnection;
        onEnd = options.onEnd;
        session = new Session(socket, name, options, timeoutNs);
        calls.entrusted = onEvent != null || onConnection != null || onEnd != null ? Long.MAX_VALUE : 0;
        Threads.start("leat-caller", this::attend);
    }

    /** As {@link Client#service}, through {@link CallerOptions#gateways}. It needs no node on this host. */
    public static Caller connect(String name, CallerOptions options) {
        if (options.gateways == null) {
            throw new IllegalArgumentException("the options name no gateways");
        }
        return Threads.open(() -> new Caller(null, name, options, TIMEOUT_NS), Caller::close);
    }

    /** What the service gets from {@link Context#session}. */
    public long session() {
        return session.id;
    }

    /**
     * Returns the reply.
     *
     * @throws OutcomeUnknownException if the command may be applied
     * @throws LeatException if it was {@link LeatException.Reason#REJECTED}, or else not sent
     */
    public byte[] call(byte[] command) {
        return await(calls, command, 0);
    }

    /** As {@link #call}. If the call reaches the log after that log time, it is rejected and not applied. */
    public byte[] callBefore(Instant deadline, byte[] command) {
        return await(calls, command, Native.deadline(deadline));
    }

    /**
     * Returns the answer of the service's {@link QueryHandler}, which has seen every call that ended before. It appends
     * nothing, so it may be repeated after any error.
     *
     * @throws LeatException such as {@link LeatException.Reason#REJECTED} or {@link LeatException.Reason#NO_PROCESS}
     */
    public byte[] query(byte[] request) {
        return await(queries, request, 0);
    }

    /** Starts {@link #query}, as {@link #callAsync} starts a call. */
    public CompletableFuture<byte[]> queryAsync(byte[] request) {
        return startAsync(queries, request, 0);
    }

    /** Starts a query, as {@link #offer} starts a call. {@link #poll} gives a reply of the kind QUERY. */
    public long offerQuery(ByteBuffer request) {
        return offerWith(queries, request, 0);
    }

    private byte[] await(Lane lane, byte[] command, long deadlineNs) {
        refuseDriver();
        CompletableFuture<byte[]> future = start(lane, command, deadlineNs, Threads.isVirtual());
        try {
            return future.get();
        } catch (ExecutionException error) {
            throw Threads.causeOf(error);
        } catch (InterruptedException error) {
            future.cancel(false);
            Thread.currentThread().interrupt();
            throw lane == calls ? new OutcomeUnknownException(LeatException.interrupted())
                : LeatException.interrupted();
        }
    }

    /** Starts a call. It waits only for room, and not at all on the thread that takes the replies. */
    public CompletableFuture<byte[]> callAsync(byte[] command) {
        return startAsync(calls, command, 0);
    }

    /** Starts {@link #callBefore}. */
    public CompletableFuture<byte[]> callBeforeAsync(Instant deadline, byte[] command) {
        return startAsync(calls, command, Native.deadline(deadline));
    }

    private CompletableFuture<byte[]> startAsync(Lane lane, byte[] command, long deadlineNs) {
        try {
            return start(lane, command, deadlineNs, true);
        } catch (LeatException error) {
            return CompletableFuture.failedFuture(error);
        }
    }

    /**
     * Starts a call with the remaining bytes, without waiting or allocating. The buffer's position stays. {@link #poll}
     * gives the reply. If it throws, nothing was sent.
     *
     * @return the call's number, from 1 on, or {@link #NO_ROOM}
     */
    public long offer(ByteBuffer command) {
        return offerWith(calls, command, 0);
    }

    /** As {@link #offer}, with the deadline of {@link #callBefore} in nanoseconds since 1970. */
    public long offerBefore(long deadlineNanos, ByteBuffer command) {
        return offerWith(calls, command, Math.max(1, deadlineNanos));
    }

    private long offerWith(Lane lane, ByteBuffer command, long deadlineNs) {
        enter();
        try {
            return hasRoom() ? numberOf(send(lane, commands.store(command), command.remaining(), deadlineNs)) : NO_ROOM;
        } finally {
            lock.unlock();
        }
    }

    /** As {@link #offer}, but the writer fills the command in place. It must be brief, and cannot use the caller. */
    public long claim(int length, Consumer<Claim> writer) {
        Native.unsigned("length", length);
        enter();
        try {
            int rc = hasRoom() ? Native.Services.CLAIM.fast(session.handle, length, out.address(), 0, 0, 0)
                : Abi.EAGAIN;
            return numberOf(rc < 0 ? rc : send(calls, write(out.getLong(0), length, writer), length, 0));
        } finally {
            lock.unlock();
        }
    }

    /**
     * Waits for replies to offers and claims, and lends them to the handler in their order. It allocates nothing,
     * unless a call fails, or the caller also has listeners or other kinds of calls.
     *
     * @return their count, or 0 after the timeout
     * @throws LeatException with {@link LeatException.Reason#NO_SESSION} after the last reply of an ended session
     */
    public int poll(Duration timeout, Consumer<Reply> handler) {
        Objects.requireNonNull(handler, "handler");
        refuseDriver();
        long leftNs = Native.nanoseconds("timeout", timeout);
        long deadline = leftNs == 0 ? 0 : System.nanoTime() + leftNs;
        enter();
        try {
            while (true) {
                checkOpen();
                if (unpolled.isEmpty()) {
                    session.checkAlive();
                }
                int count = unpolled.isEmpty() ? step(leftNs, handler) : giveCopies(handler);
                leftNs = count > 0 || leftNs == 0 ? 0 : deadline - System.nanoTime();
                if (leftNs <= 0) {
                    return count;
                }
                checkInterrupt();
            }
        } finally {
            lock.unlock();
        }
    }

    /**
     * Waits for the pending futures, and closes the session.
     *
     * @throws UndeliveredException for those that get no reply, and for offers and claims that were not polled
     */
    @Override
    public void close() {
        refuseDriver();
        enter();
        boolean wasInterrupted = false;
        try {
            isClosing = true;
            wanted.signal();
            while (driver != null || session.end == null && (calls.isAwaited() || queries.isAwaited())) {
                wasInterrupted |= Thread.interrupted();
                step(SLICE_NS, null);
            }
            if (!isClosed) {
                isClosed = true;
                Native.Services.CALLER_CLOSE.call(session.handle);
                lost += calls.sent - calls.taken - calls.promises.size()
                    + unpolled.stream().filter(reply -> reply.kind == Reply.Kind.CALL).count();
                if (lost > 0) {
                    throw new UndeliveredException(Abi.ECLOSED, lost, "the outcome of " + lost + " calls is unknown");
                }
            }
        } finally {
            lock.unlock();
            if (wasInterrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    private void enter() {
        if (lock.isHeldByCurrentThread()) {
            throw new IllegalStateException("the writer of a claim cannot use its caller");
        }
        lock.lock();
    }

    private void refuseDriver() {
        if (driver == Thread.currentThread()) {
            throw new IllegalStateException("a handler, a listener or a dependent action cannot wait for its caller");
        }
    }

    private static void checkInterrupt() {
        if (Thread.currentThread().isInterrupted()) {
            throw LeatException.interrupted();
        }
    }

    private void checkOpen() {
        if (isClosing) {
            throw LeatException.closed("caller");
        }
    }

    private boolean hasRoom() {
        checkOpen();
        session.checkAlive();
        return unpolled.size() < inFlightMax;
    }

    private long send(Lane lane, long address, int length, long deadlineNs) {
        long number = session.offer(lane.flags, address, length, deadlineNs);
        lane.sent = Math.max(lane.sent, number);
        return number;
    }

    private static long numberOf(long rc) {
        if (rc < 0 && rc != Abi.EAGAIN) {
            throw Session.refusal(rc);
        }
        return rc > 0 ? rc : NO_ROOM;
    }

    private long write(long address, int length, Consumer<Claim> writer) {
        try {
            claim.begin(address, length);
            writer.accept(claim);
            return address;
        } catch (Throwable error) {
            Native.Services.CLAIM.call(session.handle); // abandons it
            throw error;
        } finally {
            claim.thread = null;
        }
    }

    /** A blocking call takes its own reply if nobody else drives, which saves two wake-ups. */
    private CompletableFuture<byte[]> start(Lane lane, byte[] command, long deadlineNs, boolean isAsync) {
        enter();
        try {
            Promise promise = promise(lane, command, deadlineNs);
            while (!isAsync && driver == null && !promise.future.isDone() && !Thread.currentThread().isInterrupted()) {
                step(SLICE_NS, null);
            }
            if (!promise.future.isDone()) {
                lane.entrusted = Math.max(lane.entrusted, promise.number);
                wanted.signal();
            }
            return promise.future;
        } finally {
            lock.unlock();
        }
    }

    private Promise promise(Lane lane, byte[] command, long deadlineNs) {
        for (long waitsUntil = System.nanoTime() + timeoutNs;; step(RETRY_NS, null)) {
            checkOpen();
            session.checkAlive();
            long address = commands.store(command);
            var promise = new Promise(lane.sent + 1);
            lane.promises.addLast(promise); // before the driver can see its reply
            long rc = send(lane, address, command.length, deadlineNs);
            if (rc > 0) {
                return promise;
            }
            lane.promises.removeLast();
            boolean mayWait = driver != Thread.currentThread();
            if (!mayWait || rc != Abi.EAGAIN && rc != Abi.ENOSESSION) { // a step learns why the session has ended
                throw Session.refusal(rc);
            } else if (waitsUntil - System.nanoTime() <= 0) {
                throw LeatException.timeout();
            }
            checkInterrupt();
        }
    }

    private void attend() {
        lock.lock();
        try {
            while (!isClosing && session.end == null) {
                Thread.interrupted(); // a listener's interrupt must not make it spin
                if (calls.taken < calls.entrusted || queries.taken < queries.entrusted) {
                    step(SLICE_NS, null);
                } else {
                    wanted.awaitUninterruptibly();
                }
            }
        } finally {
            lock.unlock();
        }
    }

    /** Drives once, or waits for the driver. It releases the lock meanwhile. Returns how much the handler got. */
    private int step(long leftNs, Consumer<Reply> handler) {
        if (driver != null) {
            try {
                driven.awaitNanos(leftNs);
            } catch (InterruptedException error) {
                Thread.currentThread().interrupt();
            }
            return 0;
        }
        driver = Thread.currentThread();
        lock.unlock();
        try {
            return drive(Math.min(leftNs, SLICE_NS), handler);
        } finally {
            lock.lock();
            driver = null;
            driven.signalAll();
        }
    }

    private int drive(long waitNs, Consumer<Reply> handler) {
        int count = 0;
        session.fetch(waitNs);
        for (Reply reply = session.take(); reply != null; reply = session.take()) {
            if (reply.kind == Reply.Kind.CALL ? end(calls, reply)
                    : reply.kind == Reply.Kind.QUERY ? end(queries, reply) : hear(reply)) {
                count++;
                give(reply, handler);
            }
        }
        if (session.end != null) {
            calls.promises.forEach(call -> call.future.completeExceptionally(new OutcomeUnknownException(session.end)));
            queries.promises.forEach(query -> query.future.completeExceptionally(session.end));
            tell(onEnd, session.end);
        }
        return count;
    }

    /** Returns whether the reply is for a poll. */
    private boolean end(Lane lane, Reply reply) {
        lane.taken++;
        Promise promise = lane.promises.peekFirst();
        if (promise == null || promise.number != reply.number) {
            return true;
        }
        lane.promises.removeFirst();
        boolean isLost = isClosing && reply.error instanceof OutcomeUnknownException;
        if (reply.error == null) {
            promise.future.complete(Reply.array(reply.value));
        } else if (promise.future.completeExceptionally(reply.error) && isLost) {
            lost++;
        }
        return false;
    }

    /** Returns whether the news is for a poll. */
    private boolean hear(Reply news) {
        if (news.kind == Reply.Kind.CONNECTION) {
            tell(onConnection, news.error == null);
        } else if (onEvent != null) {
            tell(onEvent, new Event(Reply.array(news.key), Reply.array(news.value), session.id));
        }
        return pollsEvents;
    }

    private static <T> void tell(Consumer<T> listener, T news) {
        try {
            if (listener != null) {
                listener.accept(news);
            }
        } catch (Throwable error) {
            Machine.log("a caller's listener failed", error);
        }
    }

    private void give(Reply reply, Consumer<Reply> handler) {
        if (handler != null) {
            handler.accept(reply);
            return;
        }
        lock.lock();
        try {
            unpolled.add(reply.copy());
        } finally {
            lock.unlock();
        }
    }

    private int giveCopies(Consumer<Reply> handler) {
        int count = 0;
        for (; count < inFlightMax && !unpolled.isEmpty(); count++) {
            Reply reply = unpolled.remove();
            lock.unlock();
            try {
                handler.accept(reply);
            } finally {
                lock.lock();
            }
        }
        return count;
    }
}
