// SPDX-License-Identifier: Apache-2.0
package leat;

import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;

/** One process of a replicated service. It has its own connections, so its client may be closed. */
public final class Server<S extends Service> implements AutoCloseable {
    /** What a process does. Two can be publishers for a moment, so the role is no lock. */
    public enum Role { LOADING, STANDBY, PUBLISHER, HALTED }

    private static final long INTERRUPT_NS = 100_000_000;
    private static final long EXIT_SECONDS = 5;

    private final Machine<S> machine;
    private final ServerOptions options;
    private final CompletableFuture<Void> ended = new CompletableFuture<>();
    /** Its monitor guards the fields below, and keeps the machine open. A read gets null, or why it has failed. */
    private final Map<Long, Consumer<LeatException>> reads = new HashMap<>();
    private long tickets;
    private Thread thread;
    private boolean isClosed;

    Server(Path socket, String name, Supplier<S> factory, ServerOptions options) {
        this.options = options;
        machine = new Machine<>(socket, name, 0, options.spinNs, factory);
    }

    /**
     * Serves until {@link #stop}, an interrupt, the runtime's exit, or the end of {@code leat service replay}. Then it
     * closes the server. Use a platform thread.
     *
     * @throws LeatException which names the offset, and has the service's exception as its cause, or with
     *     {@link LeatException.Reason#DIFFERS} if this process alone gives other output
     */
    public void run() {
        synchronized (reads) {
            if (isClosed || thread != null) {
                throw new IllegalStateException("a server runs only once, before its close");
            }
            thread = Thread.currentThread();
        }
        var exitHook = new Thread(this::leave, "leat-exit");
        Delivery.changeHooks(() -> Runtime.getRuntime().addShutdownHook(exitHook));
        try {
            while (step()) {
                if (thread.isInterrupted()) {
                    stop();
                }
            }
        } finally {
            release();
            Delivery.changeHooks(() -> Runtime.getRuntime().removeShutdownHook(exitHook));
        }
    }

    /**
     * A linearizable read, from another thread. The function runs on the serving thread, and must not change the
     * state. It does not run after a timeout.
     */
    public <T> T read(Duration timeout, Function<? super S, T> look) {
        long timeoutNs = Native.nanoseconds("timeout", timeout);
        var allowed = new CompletableFuture<LeatException>();
        var result = new CompletableFuture<T>();
        allowed.thenApply(error -> {
            if (error != null) {
                throw error;
            }
            return result.complete(look.apply(machine.instance()));
        }).exceptionally(result::completeExceptionally);
        long ticket = beginRead(timeoutNs, allowed::complete);
        try {
            return result.get(timeoutNs, TimeUnit.NANOSECONDS);
        } catch (ExecutionException error) {
            throw Threads.causeOf(error);
        } catch (TimeoutException error) {
            endRead(ticket, LeatException.timeout());
        } catch (InterruptedException error) {
            Thread.currentThread().interrupt();
            endRead(ticket, LeatException.interrupted());
        }
        try {
            return result.join(); // the function may have begun
        } catch (CompletionException error) {
            throw Threads.causeOf(error);
        }
    }

    /** Makes {@link #run} return. Any thread may call it. */
    public void stop() {
        synchronized (reads) {
            if (!isClosed) {
                Native.Services.ASK.call(machine.server, Abi.ASK_STOP);
            }
        }
    }

    /** Stops the server. If it runs on another thread, this waits for its end. */
    @Override
    public void close() {
        synchronized (reads) {
            stop();
            if (thread == Thread.currentThread()) {
                return;
            } else if (thread == null && !isClosed) {
                release();
            }
        }
        ended.join();
    }

    /** The wait has a limit, because the service itself may have called System.exit. */
    private void leave() {
        stop();
        ended.copy().completeOnTimeout(null, EXIT_SECONDS, TimeUnit.SECONDS).join();
    }

    private boolean step() {
        int kind = machine.step(INTERRUPT_NS);
        int code = machine.code();
        if (kind == Abi.INPUT_ROLE) {
            if (code == Abi.SERVER_HALTED) {
                Machine.log("the service is halted: " + machine.text(), null);
            }
            options.onRole.accept(Role.values()[code]);
        } else if (kind == Abi.INPUT_CONNECTION) {
            options.onConnection.accept(code == 1);
        } else if (kind == Abi.INPUT_READ) {
            endRead(machine.input.getLong(Abi.Input.ID),
                code == 0 ? null : code == Abi.EDEADLINE ? LeatException.timeout() : new LeatException(code, 0, ""));
        }
        return kind != Abi.EEND;
    }

    private long beginRead(long timeoutNs, Consumer<LeatException> read) {
        synchronized (reads) {
            if (isClosed) {
                throw LeatException.closed("server");
            } else if (thread == Thread.currentThread()) {
                throw new IllegalStateException("the serving thread cannot wait for a read");
            }
            LeatException.check(Native.Services.ASK.call(machine.server, Abi.ASK_READ, ++tickets, timeoutNs));
            reads.put(tickets, read);
            return tickets;
        }
    }

    private void endRead(long ticket, LeatException error) {
        Consumer<LeatException> read;
        synchronized (reads) {
            read = reads.remove(ticket);
        }
        if (read != null) {
            read.accept(error);
        }
    }

    private void release() {
        synchronized (reads) {
            isClosed = true;
            reads.values().forEach(read -> read.accept(LeatException.closed("server")));
            reads.clear();
        }
        machine.close();
        ended.complete(null);
    }
}
