// SPDX-License-Identifier: Apache-2.0
package leat;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;

/** Flushing, and the failures that the program has not seen. The client's lock guards it. */
final class Delivery {
    /** Those that were used since their own last flush. */
    final List<Appender> appenders = new ArrayList<>();
    /** Failed futures that the program has not queried. A query does not take the lock. */
    final AtomicLong lost = new AtomicLong();
    /** The client takes no more appends. */
    boolean isClosing;

    private final Connection connection;
    private int lostCode;
    private Thread exitHook;

    Delivery(Connection connection) {
        this.connection = connection;
    }

    /** Returns whether a flush must report this failure. */
    boolean noteLoss(LeatException error) {
        if (error.is(LeatException.Reason.CONDITION) || isClosing && error.is(LeatException.Reason.CLOSED)) {
            return false;
        }
        lostCode = error.code;
        return true;
    }

    /** For an append whose caller does not wait. The client's threads would not keep the runtime alive for it. */
    void entrust() {
        connection.watcher.dispatch();
        if (exitHook == null && !isClosing) {
            Runnable flush = () -> settle(sendQueued(connection.timeoutNs), true);
            exitHook = new Thread(() -> connection.run(flush), "leat-exit");
            changeHooks(() -> Runtime.getRuntime().addShutdownHook(exitHook));
        }
    }

    static void changeHooks(Runnable change) {
        try {
            change.run();
        } catch (IllegalStateException exiting) {
            return; // the hooks are running already
        }
    }

    void flush() {
        connection.client();
        settle(sendQueued(connection.timeoutNs), false);
    }

    /** An earlier interrupt does not cut the flush short, because it is often the reason for the close. */
    void close(long timeoutNs) {
        boolean wasInterrupted = Thread.interrupted();
        try {
            if (connection.isOpen()) {
                long leftNs = sendQueued(timeoutNs);
                isClosing = true;
                settle(leftNs, true);
            }
        } finally {
            connection.close();
            if (exitHook != null) {
                changeHooks(() -> Runtime.getRuntime().removeShutdownHook(exitHook));
            }
            if (wasInterrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    /** Starts the records that this thread's appenders have queued. Returns the time that is left. */
    long sendQueued(long timeoutNs) {
        if (appenders.isEmpty()) {
            return timeoutNs;
        }
        long deadline = System.nanoTime() + timeoutNs;
        List.copyOf(appenders).forEach(appender -> appender.sendIfOwn(Math.max(1, deadline - System.nanoTime())));
        return Math.max(1, deadline - System.nanoTime());
    }

    private void settle(long timeoutNs, boolean isLast) {
        if (isLast && !connection.isOpen()) {
            return; // the close has reported
        }
        long deadline = System.nanoTime() + timeoutNs;
        List<LongSupplier> all = connection.flights.unended(isLast);
        connection.endLinger();
        connection.catchUp();
        for (LongSupplier unended : all) {
            while (unended.getAsLong() > 0 && deadline - System.nanoTime() > 0 && connection.isOpen()
                    && !Thread.currentThread().isInterrupted()) {
                connection.step(Math.max(0, deadline - System.nanoTime()));
            }
        }
        long count = all.stream().mapToLong(LongSupplier::getAsLong).sum();
        long failed = lost.get();
        for (Appender appender : appenders) {
            failed += appender.losses();
            count += isLast ? appender.unsent() : 0;
        }
        if (count + failed > 0) {
            throw new UndeliveredException(failed > 0 ? lostCode : Abi.EDEADLINE, count + failed);
        }
    }
}
