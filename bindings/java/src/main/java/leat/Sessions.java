// SPDX-License-Identifier: Apache-2.0
package leat;

import java.nio.file.Path;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * Up to 4,096 sessions with a replicated service, which share one connection and one poll. A further session costs no
 * thread and no descriptor. Threads may share it, as they share a {@link Caller}. It must be closed.
 *
 * <p>Its {@link CallerOptions} hold for each session, but the label is ignored. Its listener for the end learns why the
 * whole handle has failed. One thread at a time runs the handlers, listeners and dependent actions of all sessions, so
 * these must be brief.
 */
public final class Sessions implements AutoCloseable {
    private final Dispatcher dispatcher;
    /** For the last poll's handler, so that the next poll need not allocate one. */
    private Adapter adapter;

    /** What {@link Sessions#poll} calls. */
    @FunctionalInterface
    public interface Handler {
        /** The session is null for a change of the connection. A session's first events can precede its open. */
        void onReply(CallerSession session, Reply reply);

        /** With {@link CallerOptions#pollEvents}, this follows a session's last reply. `why` is null after a close. */
        default void onEnd(CallerSession session, LeatException why) { }
    }

    private record Adapter(Handler handler) implements Consumer<Reply> {
        @Override
        public void accept(Reply reply) {
            if (reply.nativeKind == Abi.REPLY_CLOSED) {
                handler.onEnd(reply.session, reply.error);
            } else {
                handler.onReply(reply.session, reply);
            }
        }
    }

    Sessions(Path socket, String name, CallerOptions options, long clientTimeoutNs) {
        if (options.onEvent != null) {
            throw new IllegalArgumentException("one listener would delay all sessions: use queueEvents or pollEvents");
        }
        dispatcher = new Dispatcher(socket, name, options, clientTimeoutNs, true);
    }

    /** As {@link Client#sessions}, through {@link CallerOptions#gateways}. It connects at the first open. */
    public static Sessions connect(String name, CallerOptions options) {
        options.checkRemote();
        return Threads.open(() -> new Sessions(null, name, options, Dispatcher.TIMEOUT_NS), Sessions::close);
    }

    /** Opens a session, and waits until the service has seen it. */
    public CallerSession open(SessionOptions options) {
        dispatcher.refuseDriver();
        CompletableFuture<CallerSession> opened = dispatcher.add(options);
        try {
            return Dispatcher.await(opened, false);
        } catch (LeatException error) {
            opened.thenAccept(CallerSession::closeAsync); // it may have opened just after an interrupt
            throw error;
        }
    }

    /** Starts {@link #open}, and waits only for room. Cancelling the future closes the session. */
    public CompletableFuture<CallerSession> openAsync(SessionOptions options) {
        try {
            return dispatcher.add(options);
        } catch (LeatException error) {
            return CompletableFuture.failedFuture(error);
        }
    }

    /**
     * As {@link Caller#poll}, for the offers of all sessions. Pass the same handler each time to allocate nothing.
     *
     * @return how often it has called the handler, or 0 after the timeout
     * @throws LeatException with {@link LeatException.Reason#NO_SESSION} if the whole handle has failed
     */
    public int poll(Duration timeout, Handler handler) {
        Adapter known = adapter;
        if (known == null || known.handler != handler) {
            known = new Adapter(Objects.requireNonNull(handler, "handler"));
            adapter = known;
        }
        return dispatcher.poll(timeout, known);
    }

    /**
     * Waits for the pending futures of calls and queries, and closes all sessions.
     *
     * @throws UndeliveredException for calls that get no reply, and for offers that were not polled
     */
    @Override
    public void close() {
        dispatcher.close();
    }
}
