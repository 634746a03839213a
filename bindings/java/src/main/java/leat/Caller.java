// SPDX-License-Identifier: Apache-2.0
package leat;

import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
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

    private final Dispatcher dispatcher;
    private final CallerSession own;

    Caller(Path socket, String name, CallerOptions options, long clientTimeoutNs) {
        if (options.queuesEvents) {
            throw new IllegalArgumentException("queueEvents is only for Sessions: use onEvent or pollEvents");
        }
        dispatcher = new Dispatcher(socket, name, options, clientTimeoutNs, false);
        own = dispatcher.only;
    }

    /** As {@link Client#service}, through {@link CallerOptions#gateways}. It needs no node on this host. */
    public static Caller connect(String name, CallerOptions options) {
        options.checkRemote();
        return Threads.open(() -> new Caller(null, name, options, Dispatcher.TIMEOUT_NS), Caller::close);
    }

    /** What the service gets from {@link Context#session}. */
    public long session() {
        return own.id();
    }

    /**
     * Returns the reply.
     *
     * @throws OutcomeUnknownException if the command may be applied
     * @throws LeatException if it was {@link LeatException.Reason#REJECTED}, or else not sent
     */
    public byte[] call(byte[] command) {
        return own.call(command);
    }

    /** As {@link #call}. If the call reaches the log after that log time, it is rejected and not applied. */
    public byte[] callBefore(Instant deadline, byte[] command) {
        return own.callBefore(deadline, command);
    }

    /**
     * Returns the answer of the service's {@link QueryHandler}, which has seen every call that ended before. It appends
     * nothing, so it may be repeated after any error.
     *
     * @throws LeatException such as {@link LeatException.Reason#REJECTED} or {@link LeatException.Reason#NO_PROCESS}
     */
    public byte[] query(byte[] request) {
        return own.query(request);
    }

    /** Starts {@link #query}, as {@link #callAsync} starts a call. */
    public CompletableFuture<byte[]> queryAsync(byte[] request) {
        return own.queryAsync(request);
    }

    /** Starts a query, as {@link #offer} starts a call. {@link #poll} gives a reply of the kind QUERY. */
    public long offerQuery(ByteBuffer request) {
        return dispatcher.offer(own, dispatcher.queries, request, 0);
    }

    /** Starts a call. It waits only for room, and not at all on the thread that takes the replies. */
    public CompletableFuture<byte[]> callAsync(byte[] command) {
        return own.callAsync(command);
    }

    /** Starts {@link #callBefore}. */
    public CompletableFuture<byte[]> callBeforeAsync(Instant deadline, byte[] command) {
        return own.callBeforeAsync(deadline, command);
    }

    /**
     * Starts a call with the remaining bytes, without waiting or allocating. The buffer's position stays. {@link #poll}
     * gives the reply. If it throws, nothing was sent.
     *
     * @return the call's number, from 1 on, or {@link #NO_ROOM}
     */
    public long offer(ByteBuffer command) {
        return own.offer(command);
    }

    /** As {@link #offer}, with the deadline of {@link #callBefore} in nanoseconds since 1970. */
    public long offerBefore(long deadlineNanos, ByteBuffer command) {
        return own.offerBefore(deadlineNanos, command);
    }

    /** As {@link #offer}, but the writer fills the command in place. It must be brief, and cannot use the caller. */
    public long claim(int length, Consumer<Claim> writer) {
        return dispatcher.claim(length, writer);
    }

    /**
     * Waits for replies to offers and claims, and lends them to the handler in their order. It allocates nothing,
     * unless a call fails, or the caller also has listeners or other kinds of calls.
     *
     * @return their count, or 0 after the timeout
     * @throws LeatException with {@link LeatException.Reason#NO_SESSION} after the last reply of an ended session
     */
    public int poll(Duration timeout, Consumer<Reply> handler) {
        return dispatcher.poll(timeout, Objects.requireNonNull(handler, "handler"));
    }

    /**
     * Waits for the pending futures, and closes the session.
     *
     * @throws UndeliveredException for those that get no reply, and for offers and claims that were not polled
     */
    @Override
    public void close() {
        dispatcher.close();
    }
}
