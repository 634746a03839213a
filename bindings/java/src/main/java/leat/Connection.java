// SPDX-License-Identifier: Apache-2.0
package leat;

import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;

/** A client's lock, and waiting under it. One thread sleeps on the descriptor, and the others wait for that one. */
final class Connection {
    static final long FOREVER_NS = Long.MAX_VALUE / 2;
    /** How long a thread keeps the lock while it expects results. */
    private static final long SPIN_ALONE_NS = 10_000_000;
    private static final long SPIN_SHARED_NS = 50_000;
    /** An interrupt does not end poll(2), so a longer sleep is the watcher's. */
    private static final long SLEEP_MAX_MS = 100;
    private static final int RESULTS_MAX = 256;

    /** Guards all fields that are not volatile, and every call into libleat. */
    final ReentrantLock lock = new ReentrantLock();
    /** Room for two of libleat's ret_ arguments. */
    final Memory out = Memory.allocate(2 * Long.BYTES);
    final Flats scratch = new Flats();
    final ArrayDeque<Memory> spareBuffers = new ArrayDeque<>();
    final Flights flights = new Flights();
    final Completer completer = new Completer(this);
    final Watcher watcher = new Watcher(this);
    final long lingerNs;
    final Delivery delivery = new Delivery(this);
    long pumps;
    volatile long timeoutNs = 30_000_000_000L;

    private final Condition woken = lock.newCondition();
    private final Memory results = Memory.allocate(RESULTS_MAX * Abi.Result.SIZEOF);
    private final Memory pollfd = Memory.allocate(8);
    private final long client;
    private volatile boolean isClosed;
    /** Nothing was started since leat_poll found no results. */
    private boolean isArmed;
    private boolean hasSleeper;
    /** The last sleep lasted until its timeout. */
    private boolean isQuiet;

    Connection(Path socket, int inFlightMax, long attachNs, long lingerNs) {
        this.lingerNs = lingerNs;
        try (Scope arena = new Scope()) {
            Memory options = arena.allocate(Abi.Options.SIZEOF);
            if (socket != null) {
                options.setLong(Abi.Options.SOCKET, arena.name(socket.toString()).address());
            }
            options.setInt(Abi.Options.IN_FLIGHT_MAX, inFlightMax);
            options.setLong(Abi.Options.LINGER_NS, lingerNs);
            Memory why = arena.allocate(256);
            options.setLong(Abi.Options.ATTACH_TIMEOUT_NS, attachNs);
            options.setLong(Abi.Options.EXPLANATION, why.address());
            options.setLong(Abi.Options.EXPLANATION_BYTES, why.byteSize());
            int code = Native.ATTACH.call(options.address(), out.address());
            if (code < 0) {
                throw new LeatException(code, 0, Native.string(why.address()));
            }
        }
        client = out.getLong(0);
        int descriptor = Native.NONBLOCKING.call(client);
        if (descriptor < 0) {
            Native.DETACH.call(client);
        }
        pollfd.setInt(0, LeatException.check(descriptor));
        pollfd.setInt(4, /* POLLIN */ 1);
    }

    boolean isOpen() {
        return !isClosed;
    }

    /** While this succeeds under the lock, the client's calls, topics and feeds are valid too. */
    long client() {
        if (isClosed) {
            throw LeatException.closed("client");
        }
        return client;
    }

    <T> T get(Supplier<T> work) {
        lock.lock();
        try {
            return work.get();
        } finally {
            lock.unlock();
        }
    }

    void run(Runnable work) {
        get(() -> {
            work.run();
            return null;
        });
    }

    /** Asks for a pump before anyone sleeps on. */
    void disarm() {
        if (isArmed && hasSleeper) {
            Native.WAKE.fast(client, 0, 0, 0, 0, 0);
        }
        isArmed = false;
    }

    /** Takes results without waiting. It would consume a sleeper's wake-up, so it leaves them to the sleeper. */
    void look() {
        if (!hasSleeper && !isClosed) {
            pump(0);
        }
    }

    /** The same for all results that are there. */
    void catchUp() {
        do {
            look();
        } while (!isArmed && !hasSleeper && !isClosed);
    }

    boolean isIn(int state) {
        return !isClosed && Native.STATE.fast(client, state, 0, 0, 0, 0) != 0;
    }

    /** Replaces a timeout if the node is down. */
    LeatException diagnose(LeatException error) {
        boolean isLate = error.is(LeatException.Reason.TIMEOUT) && !Thread.currentThread().isInterrupted();
        return isLate && get(() -> !isClosed && !isIn(Abi.STATE_NODE_UP)) ? LeatException.nodeDown() : error;
    }

    void dispatchIfBusy() {
        if (isIn(Abi.STATE_BUSY)) {
            watcher.dispatch();
        }
    }

    /** The watcher's step while nobody waits. Returns whether work is left. */
    boolean attend() {
        catchUp();
        boolean isBusy = isIn(Abi.STATE_BUSY);
        if (isBusy && !hasSleeper) {
            poll(-1);
        }
        return isBusy;
    }

    private void pump(long spinNs) {
        pumps++;
        int count = 0;
        if (spinNs > 0 && Native.IN_FLIGHT.fast(client, 0, 0, 0, 0, 0) > 0) {
            count = Native.WAIT.fast(client, results.address(), RESULTS_MAX, spinNs, 0, 0);
        }
        if (count <= 0) {
            count = Native.POLL.fast(client, results.address(), RESULTS_MAX, 0, 0, 0);
        }
        isArmed = count <= 0;
        flights.finish(results, count);
    }

    /** One step of a wait. The caller holds the lock once, and checks its condition after each step. */
    void advance(long leftNs) {
        client();
        if (Thread.currentThread().isInterrupted()) {
            throw LeatException.interrupted();
        }
        step(leftNs);
    }

    /** The same for an open client, without an exception. */
    void step(long leftNs) {
        if (hasSleeper || isArmed) {
            sleep(leftNs);
            return;
        }
        boolean isShared = lock.hasQueuedThreads() || completer.isRunning() || Thread.currentThread().isVirtual();
        pump(Math.min(leftNs, isShared ? SPIN_SHARED_NS : SPIN_ALONE_NS));
    }

    /** A step of a wait for something that has not started. Returns the time that is left then. */
    long advanceWithin(long leftNs) {
        long deadline = System.nanoTime() + leftNs;
        advance(leftNs);
        long rest = deadline - System.nanoTime();
        if (rest <= 0) {
            throw diagnose(LeatException.timeout());
        }
        return rest;
    }

    private void sleep(long leftNs) {
        long milliseconds = (Math.max(0, leftNs) + 999_999) / 1_000_000;
        boolean isLong = isQuiet && milliseconds > SLEEP_MAX_MS;
        if (!hasSleeper && (milliseconds == 0 || !isLong && !Thread.currentThread().isVirtual())) {
            poll(Math.min(milliseconds, SLEEP_MAX_MS));
            return;
        }
        if (!hasSleeper) {
            watcher.watch();
            hasSleeper = true;
        }
        try {
            woken.awaitNanos(leftNs);
        } catch (InterruptedException error) {
            Thread.currentThread().interrupt();
        }
    }

    /** Sleeps on the descriptor. -1 is no timeout. */
    void poll(long milliseconds) {
        int ready = 0;
        hasSleeper = true;
        lock.unlock();
        try {
            ready = Native.SLEEP.fast(pollfd.address(), 1, milliseconds, 0, 0, 0);
        } finally {
            lock.lock();
            isQuiet = ready == 0;
            hasSleeper = false;
            isArmed = false;
            woken.signalAll();
        }
    }

    void close() {
        if (isClosed) {
            return;
        }
        isClosed = true;
        disarm();
        while (hasSleeper) {
            woken.awaitUninterruptibly();
        }
        while (!isArmed) {
            pump(0);
        }
        Native.DETACH.call(client);
        flights.abandon();
        completer.wake();
        watcher.wake();
    }

    void endLinger() {
        if (lingerNs > 0 && isOpen()) {
            Native.BULK_APPEND.fast(client, 0, 0, Abi.ACK_DURABLE, 0, out.address());
        }
    }
}
