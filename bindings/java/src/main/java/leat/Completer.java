// SPDX-License-Identifier: Apache-2.0
package leat;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.Condition;

/** The thread that drives a client while futures wait, and completes them outside the lock. */
final class Completer {
    private final Connection connection;
    private final Condition wanted;
    private List<Promise> ended = new ArrayList<>();
    private int inFlight;
    private volatile Thread thread;

    final class Promise extends Flight implements Guarded.Source {
        final CompletableFuture<Position> future = new Guarded<>(this);
        private boolean isNoticed;
        private boolean isCounted;

        @Override
        public Thread completer() {
            return thread;
        }

        @Override
        public boolean giveUp() {
            isGivenUp = true;
            notice();
            return true;
        }

        @Override
        public synchronized void notice() {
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
            thread = Threads.start("leat", this::run);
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
