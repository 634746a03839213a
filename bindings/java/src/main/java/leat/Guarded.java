// SPDX-License-Identifier: Apache-2.0
package leat;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** A future, or a stage that depends on one, for which the completing thread cannot wait. */
final class Guarded<T> extends CompletableFuture<T> {
    interface Source {
        Thread completer();

        /** The program has asked for the outcome. */
        default void notice() { }

        /** The program has cancelled. Returns whether that leaves an outcome unknown. */
        default boolean giveUp() {
            return false;
        }
    }

    private final Source source;

    Guarded(Source source) {
        this.source = source;
    }

    private void refuseDeadlock() {
        source.notice();
        if (Thread.currentThread() == source.completer() && !isDone()) {
            throw new IllegalStateException("a dependent action cannot wait for a future of its own client or caller; "
                    + "use thenCompose, or an Async method");
        }
    }

    @Override
    public T join() {
        refuseDeadlock();
        return super.join();
    }

    @Override
    public T get() throws InterruptedException, ExecutionException {
        refuseDeadlock();
        return super.get();
    }

    @Override
    public T get(long time, TimeUnit unit) throws InterruptedException, ExecutionException, TimeoutException {
        source.notice();
        return super.get(time, unit);
    }

    @Override
    public T getNow(T absent) {
        source.notice();
        return super.getNow(absent);
    }

    @Override
    public boolean isCompletedExceptionally() {
        source.notice();
        return super.isCompletedExceptionally();
    }

    @Override
    public State state() {
        source.notice();
        return super.state();
    }

    @Override
    public Throwable exceptionNow() {
        source.notice();
        return super.exceptionNow();
    }

    @Override
    public boolean cancel(boolean mayInterrupt) {
        if (!source.giveUp()) {
            return super.cancel(mayInterrupt);
        }
        completeExceptionally(new OutcomeUnknownException(Abi.EDEADLINE, "the wait was cancelled"));
        return false;
    }

    @Override
    public <U> CompletableFuture<U> newIncompleteFuture() {
        source.notice();
        return new Guarded<>(source instanceof Stage ? source : new Stage(source));
    }

    private record Stage(Source first) implements Source {
        @Override
        public Thread completer() {
            return first.completer();
        }
    }
}
