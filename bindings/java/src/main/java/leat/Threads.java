// SPDX-License-Identifier: Apache-2.0
package leat;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.function.Consumer;
import java.util.function.Supplier;

/** The library's threads. */
final class Threads {
    private Threads() { }

    static Thread start(String name, Runnable work) {
        var thread = new Thread(work, name);
        thread.setDaemon(true);
        thread.start();
        return thread;
    }

    /** Opens on another thread, because a wait in C pins a virtual thread's carrier, and ignores an interrupt. */
    static <T> T open(Supplier<T> open, Consumer<T> close) {
        var opened = CompletableFuture.supplyAsync(open, work -> start("leat-attach", work));
        try {
            return opened.get();
        } catch (InterruptedException error) {
            opened.thenAccept(close);
            Thread.currentThread().interrupt();
            throw LeatException.interrupted();
        } catch (ExecutionException error) {
            throw causeOf(error);
        }
    }

    /** The failure of another thread, to be thrown by this one. */
    static RuntimeException causeOf(Exception wrapper) {
        if (wrapper.getCause() instanceof Error cause) {
            throw cause;
        }
        Throwable cause = wrapper.getCause();
        return (RuntimeException) (cause instanceof LeatException ? cause.fillInStackTrace() : cause);
    }
}
