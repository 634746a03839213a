// SPDX-License-Identifier: Apache-2.0
package leat;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.Condition;

/** The thread that drives a client while futures wait, and completes them outside the lock. */
final class Completer {
    private final Connection connection;
    private final Condition wanted;
    private List<Promise> ended = new ArrayList<>();
    private int inFlight;
    private volatile Thread thread;

    /** A future, or a stage that depends on one, for which the completing thread cannot wait. */
    private class Guarded<T> extends CompletableFuture<T> {
        /** The program has asked for the outcome. */
        void notice() { }

        private void refuseDeadlock() {
            notice();
            if (Thread.currentThread() == thread && !isDone()) {
                throw new IllegalStateException("a dependent action cannot wait for a future of its own client; "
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
            notice();
            return super.get(time, unit);
        }

        @Override
        public T getNow(T absent) {
            notice();
            return super.getNow(absent);
        }

        @Override
        public boolean isCompletedExceptionally() {
            notice();
            return super.isCompletedExceptionally();
        }

        @Override
        public State state() {
            notice();
            return super.state();
        }

        @Override
        public Throwable exceptionNow() {
            notice();
            return super.exceptionNow();
        }

        @Override
        public <U> CompletableFuture<U> newIncompleteFuture() {
            notice();
            return new Guarded<>();
        }
    }

    final class Promise extends Flight {
        final CompletableFuture<Position> future = new Guarded<>() {
            @Override
            void notice() {
                forgive();
            }

            @Override
            public boolean cancel(boolean mayInterrupt) {
                isGivenUp = true;
                forgive();
                completeExceptionally(new OutcomeUnknownException(Abi.EDEADLINE, "the wait was cancelled"));
                return false;
            }
        };
        private boolean isNoticed;
        private boolean isCounted;

        private synchronized void forgive() {
            if (!isNoticed && isCounted) {
                connection.delivery.lost.decrementAndGet();
            }
            isNoticed = true;
        }

        synchronized void lose(LeatException failure) {
            if (!isNoticed && future.getNumberOfDependents() == 0 && connection.delivery.noteLoss(failure)) {
                isCounted = true;
                connection.delivery.lost.incrementAndGet();
            }
        }

        @Override
        void end(int tag, long at, LeatException failure) {
            super.end(tag, at, failure);
            if (failure != null) {
                lose(failure);
            }
            inFlight--;
            ended.add(this);
        }
    }

    Completer(Connection connection) {
        this.connection = connection;
        wanted = connection.lock.newCondition();
    }

    boolean isRunning() {
        return thread != null;
    }

    Promise promise() {
        if (thread == null) {
            thread = Thread.ofPlatform().daemon().name("leat").start(this::run);
        }
        return new Promise();
    }

    void started() {
        inFlight++;
        connection.delivery.entrust();
        wake();
    }

    void wake() {
        wanted.signal();
    }

    private void run() {
        for (var all = connection.get(this::take); !all.isEmpty(); all = connection.get(this::take)) {
            for (Promise promise : all) {
                if (promise.error == null) {
                    promise.future.complete(new Position(promise.partition, promise.offset));
                } else {
                    promise.future.completeExceptionally(promise.error);
                }
            }
        }
    }

    /** Empty when the client is closed and all futures are complete. */
    private List<Promise> take() {
        while (ended.isEmpty() && (connection.isOpen() || inFlight > 0)) {
            if (inFlight == 0 || !connection.isOpen()) {
                wanted.awaitUninterruptibly();
                continue;
            }
            try {
                connection.advance(Connection.FOREVER_NS);
            } catch (LeatException interruption) {
                Thread.interrupted(); // a callback's interrupt must not strand the other futures
            }
        }
        List<Promise> all = ended;
        ended = new ArrayList<>();
        return all;
    }
}
