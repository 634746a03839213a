// SPDX-License-Identifier: Apache-2.0
package leat;

import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;

/**
 * Sends the calls of a {@link Caller} or of {@link Sessions}, and hands out their replies. One thread at a time is the
 * driver, which takes the replies: one that waits in a method, or else the dispatcher's own.
 */
final class Dispatcher {
    static final long TIMEOUT_NS = 30_000_000_000L;
    /** An interrupt does not end a wait in C. */
    private static final long SLICE_NS = 50_000_000;
    private static final long RETRY_NS = 200_000;

    /** A Caller's session. Null for Sessions. */
    final CallerSession only;
    final Lane queries = new Lane(Abi.REQUEST_QUERY);
    final boolean queuesEvents;

    private final Session session;
    private final long timeoutNs;
    private final int inFlightMax;
    private final boolean pollsEvents;
    private final Consumer<Event> onEvent;
    private final Consumer<Boolean> onConnection;
    private final Consumer<LeatException> onEnd;
    /** The driver's count of the calls that the close must report. */
    private long lost;
    /** The driver's count of the entrusted promises that have ended. */
    private long relieved;

    /** Guards the fields below. The session stays open for its holder, and for the driver. */
    final ReentrantLock lock = new ReentrantLock();
    private final Condition driven = lock.newCondition();
    private final Condition wanted = lock.newCondition();
    private final Staging commands = new Staging();
    private final Memory out = Memory.allocate(Long.BYTES);
    private final Claim claim = new Claim();
    /** Copies of what a driver has taken for a later poll. */
    private final ArrayDeque<Reply> unpolled = new ArrayDeque<>();
    /** A reply's context is its session's index here. 0 is a Caller's session, or none. The driver needs no lock. */
    private volatile CallerSession[] slots = new CallerSession[1];
    private final BitSet usedSlots = new BitSet();
    /** The dispatcher's own thread drives until that many promises are relieved. Listeners count as one. */
    private long entrusted;
    private boolean isClosed;
    private volatile boolean isClosing;
    private volatile Thread driver;

    /** A session's calls, or all queries. Each has its own numbers. */
    static final class Lane {
        final int flags;
        /** In the order of their numbers. The driver removes them without the lock. */
        final ConcurrentLinkedDeque<Promise<byte[]>> promises = new ConcurrentLinkedDeque<>();
        /** The driver's count of those that have ended. */
        long taken;
        /** The lock guards it. */
        long sent;

        Lane(int flags) {
            this.flags = flags;
        }

        boolean isAwaited() {
            return promises.stream().anyMatch(one -> !one.future.isDone());
        }
    }

    /** Of a call or a query, or with the number 0 of a session's open or close. */
    final class Promise<T> implements Guarded.Source {
        final long number;
        final CompletableFuture<T> future = new Guarded<>(this);
        /** Set by the first of entrust() and relieve(). */
        private final AtomicBoolean isMarked = new AtomicBoolean();

        Promise(long number) {
            this.number = number;
        }

        @Override
        public Thread completer() {
            return driver;
        }

        @Override
        public boolean giveUp() {
            return number != 0;
        }

        /** Has the dispatcher's own thread drive until it has ended. At most once, and under the lock. */
        void entrust() {
            if (!isMarked.getAndSet(true)) {
                entrusted++;
                wanted.signal();
            }
        }

        /** For the driver, once. Returns the future, which it then completes. */
        CompletableFuture<T> relieve() {
            relieved += isMarked.getAndSet(true) ? 1 : 0;
            return future;
        }
    }

    Dispatcher(Path socket, String name, CallerOptions options, long clientTimeoutNs, boolean hasMany) {
        timeoutNs = options.timeoutNs > 0 ? options.timeoutNs : clientTimeoutNs;
        inFlightMax = options.inFlightMax;
        pollsEvents = options.pollsEvents;
        queuesEvents = options.queuesEvents;
        onEvent = options.onEvent;
        onConnection = options.onConnection;
        onEnd = options.onEnd;
        session = new Session(socket, name, options, timeoutNs, hasMany);
        only = hasMany ? null : new CallerSession(this, session.id, null);
        slots[0] = only;
        entrusted = onEvent != null || onConnection != null || onEnd != null || queuesEvents ? 1 : 0;
        Threads.start("leat-caller", this::attend);
    }

    byte[] await(CallerSession from, Lane lane, byte[] command, long deadlineNs) {
        refuseDriver();
        return await(start(from, lane, command, deadlineNs, Thread.currentThread().isVirtual()), lane != queries);
    }

    static <T> T await(CompletableFuture<T> future, boolean isCall) {
        try {
            return future.get();
        } catch (ExecutionException error) {
            throw Threads.causeOf(error);
        } catch (InterruptedException error) {
            future.cancel(false);
            Thread.currentThread().interrupt();
            throw isCall ? new OutcomeUnknownException(LeatException.interrupted()) : LeatException.interrupted();
        }
    }

    CompletableFuture<byte[]> startAsync(CallerSession from, Lane lane, byte[] command, long deadlineNs) {
        try {
            return start(from, lane, command, deadlineNs, true);
        } catch (LeatException error) {
            return CompletableFuture.failedFuture(error);
        }
    }

    long offer(CallerSession from, Lane lane, ByteBuffer command, long deadlineNs) {
        enter();
        try {
            return hasRoom(from) ? numberOf(send(from, lane, commands.store(command), command.remaining(), deadlineNs))
                : Caller.NO_ROOM;
        } finally {
            lock.unlock();
        }
    }

    long claim(int length, Consumer<Claim> writer) {
        Native.unsigned("length", length);
        enter();
        try {
            int rc = hasRoom(only) ? Native.Services.CLAIM.fast(session.handle, length, out.address(), 0, 0, 0)
                : Abi.EAGAIN;
            return numberOf(rc < 0 ? rc : send(only, only.calls, write(out.getLong(0), length, writer), length, 0));
        } finally {
            lock.unlock();
        }
    }

    int poll(Duration timeout, Consumer<Reply> handler) {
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

    /** Starts the open of a further session. It waits only for room. */
    CompletableFuture<CallerSession> add(SessionOptions options) {
        enter();
        try {
            var added = new CallerSession(this, 0, options.attachment);
            for (long waitsUntil = System.nanoTime() + timeoutNs;; awaitRoom(waitsUntil)) {
                checkOpen();
                session.checkAlive();
                int slot = usedSlots.nextClearBit(1);
                if (slot == slots.length) {
                    slots = Arrays.copyOf(slots, 2 * slot);
                }
                slots[slot] = added; // before the driver can see its reply
                try {
                    added.handle = session.add(options, slot);
                } finally {
                    slots[slot] = added.handle > 0 ? added : null;
                }
                if (added.handle > 0) {
                    usedSlots.set(slot);
                    added.opened.entrust();
                    return added.opened.future;
                } else if (added.handle != Abi.EAGAIN || driver == Thread.currentThread()) {
                    throw new LeatException((int) added.handle, 0, "");
                }
            }
        } finally {
            lock.unlock();
        }
    }

    /** Closes, pauses or continues a session. Under the lock. It does nothing to one that has ended. */
    void control(int flag, CallerSession subject) {
        if (!isClosed) {
            session.offer(subject.handle, flag, 0, 0, 0);
        }
    }

    void close() {
        refuseDriver();
        enter();
        boolean wasInterrupted = false;
        try {
            if (!isClosing && only == null) {
                present().forEach(CallerSession::beginClose); // the calls of a paused one would not end
            }
            isClosing = true;
            wanted.signal();
            if (!isClosed) {
                session.wake();
            }
            while (driver != null || !isClosed && session.end == null && isAwaited()) {
                wasInterrupted |= Thread.interrupted();
                step(SLICE_NS, null);
            }
            if (!isClosed) {
                release();
            }
        } finally {
            lock.unlock();
            if (wasInterrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    private void release() {
        isClosed = true;
        Native.Services.CALLER_CLOSE.call(session.handle);
        List<CallerSession> left = present();
        lost += left.stream().mapToLong(one -> one.calls.sent - one.calls.taken - one.calls.promises.size()).sum()
            + unpolled.stream().filter(reply -> reply.kind == Reply.Kind.CALL).count();
        lock.unlock(); // for dependent actions
        try {
            left.forEach(one -> one.finish(null));
        } finally {
            lock.lock();
        }
        if (lost > 0) {
            throw new UndeliveredException(Abi.ECLOSED, lost, "the outcome of " + lost + " calls is unknown");
        }
    }

    private List<CallerSession> present() {
        return Arrays.stream(slots).filter(Objects::nonNull).toList();
    }

    private boolean isAwaited() {
        return queries.isAwaited() || present().stream().anyMatch(one -> one.calls.isAwaited());
    }

    void enter() {
        if (lock.isHeldByCurrentThread()) {
            throw new IllegalStateException("the writer of a claim cannot use its caller");
        }
        lock.lock();
    }

    void refuseDriver() {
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

    private void checkUsable(CallerSession from) {
        checkOpen();
        session.checkAlive();
        from.checkAlive();
    }

    private boolean hasRoom(CallerSession from) {
        checkUsable(from);
        return unpolled.size() < inFlightMax;
    }

    private long send(CallerSession from, Lane lane, long address, int length, long deadlineNs) {
        long number = session.offer(from.handle, lane.flags, address, length, deadlineNs);
        lane.sent = Math.max(lane.sent, number);
        return number;
    }

    private static long numberOf(long rc) {
        if (rc < 0 && rc != Abi.EAGAIN) {
            throw Session.refusal(rc);
        }
        return rc > 0 ? rc : Caller.NO_ROOM;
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
    private CompletableFuture<byte[]> start(CallerSession from, Lane lane, byte[] command, long deadlineNs,
            boolean isAsync) {
        enter();
        try {
            Promise<byte[]> promise = promise(from, lane, command, deadlineNs);
            while (!isAsync && driver == null && !promise.future.isDone() && !Thread.currentThread().isInterrupted()) {
                step(SLICE_NS, null);
            }
            promise.entrust();
            return promise.future;
        } finally {
            lock.unlock();
        }
    }

    private Promise<byte[]> promise(CallerSession from, Lane lane, byte[] command, long deadlineNs) {
        for (long waitsUntil = System.nanoTime() + timeoutNs;; awaitRoom(waitsUntil)) {
            checkUsable(from);
            long address = commands.store(command);
            var promise = new Promise<byte[]>(lane.sent + 1);
            lane.promises.addLast(promise); // before the driver can see its reply
            long rc = send(from, lane, address, command.length, deadlineNs);
            if (rc > 0) {
                return promise;
            }
            lane.promises.removeLast();
            // A step learns why a Caller's session has ended. One of many may be paused before that news.
            boolean mayRetry = rc == Abi.EAGAIN || rc == Abi.ENOSESSION && from == only;
            if (!mayRetry || driver == Thread.currentThread()) {
                throw Session.refusal(rc);
            }
        }
    }

    private void awaitRoom(long waitsUntil) {
        if (waitsUntil - System.nanoTime() <= 0) {
            throw LeatException.timeout();
        }
        checkInterrupt();
        step(RETRY_NS, null);
    }

    private void attend() {
        lock.lock();
        try {
            while (!isClosing && session.end == null) {
                Thread.interrupted(); // a listener's interrupt must not make it spin
                if (relieved < entrusted) {
                    step(Connection.FOREVER_NS, Connection.FOREVER_NS, null);
                } else {
                    wanted.awaitUninterruptibly();
                }
            }
        } finally {
            lock.unlock();
        }
    }

    private int step(long leftNs, Consumer<Reply> handler) {
        return step(leftNs, SLICE_NS, handler);
    }

    /** Drives once, or waits for the driver. It releases the lock meanwhile. Returns how much the handler got. */
    private int step(long leftNs, long sliceNs, Consumer<Reply> handler) {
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
            return drive(Math.min(leftNs, sliceNs), handler);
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
            reply.session = slots[reply.slot];
            if (reply.kind == Reply.Kind.CALL ? end(reply.session.calls, reply)
                    : reply.kind == Reply.Kind.QUERY ? end(queries, reply) : hear(reply)) {
                count++;
                give(reply, handler);
            }
        }
        if (session.end != null) {
            for (CallerSession one : present()) {
                one.calls.promises.forEach(call -> call.future.completeExceptionally(
                    new OutcomeUnknownException(session.end)));
                one.finish(session.end);
            }
            queries.promises.forEach(query -> query.future.completeExceptionally(session.end));
            tell(onEnd, session.end);
        }
        return count;
    }

    /** Returns whether the reply is for a poll. */
    private boolean end(Lane lane, Reply reply) {
        lane.taken++;
        Promise<byte[]> promise = lane.promises.peekFirst();
        if (promise == null || promise.number != reply.number) {
            return true;
        }
        lane.promises.removeFirst();
        boolean isLost = isClosing && reply.error instanceof OutcomeUnknownException;
        if (reply.error == null) {
            promise.relieve().complete(Reply.array(reply.value));
        } else if (promise.relieve().completeExceptionally(reply.error) && isLost) {
            lost++;
        }
        return false;
    }

    /** Returns whether the news is for a poll. */
    private boolean hear(Reply news) {
        if (news.kind == Reply.Kind.CONNECTION) {
            tell(onConnection, news.error == null);
        } else if (news.nativeKind == Abi.REPLY_OPENED) {
            news.session.begin(news.number);
            return false;
        } else if (news.nativeKind == Abi.REPLY_CLOSED) {
            forget(news.slot);
            // As for a Caller, the cause of an open session's end is only in the text.
            news.session.finish(news.error == null || news.session.id() == 0 ? news.error
                : new LeatException(Abi.ENOSESSION, 0, news.error.getMessage()));
        } else if (queuesEvents) {
            news.session.queue(Reply.array(news.key), Reply.array(news.value));
        } else if (onEvent != null) {
            tell(onEvent, new Event(Reply.array(news.key), Reply.array(news.value), session.id));
        }
        return pollsEvents;
    }

    private void forget(int slot) {
        lock.lock();
        try {
            slots[slot] = null;
            usedSlots.clear(slot);
        } finally {
            lock.unlock();
        }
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
