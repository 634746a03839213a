// SPDX-License-Identifier: Apache-2.0
package leat;

import java.util.concurrent.locks.Condition;

/**
 * The platform thread that sleeps on the descriptor for others, because poll(2) pins a virtual thread's carrier and
 * ignores interrupts. It also drives the client while appends are outstanding and nobody waits.
 */
final class Watcher {
    /** How long outstanding appends go without a pump before it steps in. */
    private static final long DELAY_NS = 10_000_000;

    private final Connection connection;
    private final Condition wanted;
    private boolean isRunning;
    private boolean isAsked;
    private boolean isCourier;

    Watcher(Connection connection) {
        this.connection = connection;
        wanted = connection.lock.newCondition();
    }

    /** Has it sleep on the descriptor once. */
    void watch() {
        wake();
        isAsked = true;
    }

    /** Has outstanding work go on without further calls. */
    void dispatch() {
        if (!isCourier) {
            wake();
            isCourier = true;
        }
    }

    void wake() {
        if (!isRunning && connection.isOpen()) {
            Threads.start("leat-watcher", () -> connection.run(this::run));
            isRunning = true;
        }
        wanted.signal();
    }

    private void run() {
        while (isAsked || connection.isOpen()) {
            if (isAsked) {
                isAsked = false;
                connection.poll(-1);
            } else if (!isCourier) {
                wanted.awaitUninterruptibly();
            } else if (isUnattended()) {
                connection.endLinger();
                isCourier = connection.attend();
            }
        }
    }

    private boolean isUnattended() {
        long pumps = connection.pumps;
        long delayNs = connection.lingerNs > 0 ? Math.min(DELAY_NS, connection.lingerNs / 2) : DELAY_NS;
        try {
            return wanted.awaitNanos(delayNs) <= 0 && pumps == connection.pumps;
        } catch (InterruptedException ignored) {
            return false;
        }
    }
}
