// SPDX-License-Identifier: Apache-2.0

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/**
 * The caller of an echo service, with one loop for both systems. Each line of input is a request:
 *
 * <ul>
 *   <li>"load POINT" measures a point of {@link Load}.
 *   <li>"query POINT" does so with queries instead of calls, on Leat.
 *   <li>"snapshot POINT" takes a snapshot after the warm-up, and ends the point soon after it.
 *   <li>"state BYTES" resizes the service's state, by a command of four bytes.
 *   <li>"kill PIDS" kills those processes, and measures the time to the next reply.
 *   <li>"check" compares all results of the order book with a local one's.
 * </ul>
 *
 * <p>With the property "book", the commands are {@link Orders} and the service is an {@link OrderBook}.
 */
abstract class Echo {
    static final boolean IS_BOOK = Boolean.getBoolean("book");
    private static final int BURST = 256;
    private static final long SETTLE_MS = 200;
    private static final long DEATH_MS = 10;
    private static final long CALL_NS = 60_000_000_000L;

    final Orders orders = new Orders();
    /** The system may have dropped the last command. */
    boolean mustResend;
    boolean isQuerying;
    private Load load;
    private int lastLength;

    /** Random bytes, so that no layer can skip or compress them. */
    static byte[] state(int bytes) {
        byte[] state = new byte[bytes];
        new Random(1).nextBytes(state);
        return state;
    }

    abstract boolean offer(ByteBuffer command);

    /** Gives replies to {@link #take}, and counts them. It may wait for one if no command can start. */
    abstract int poll(boolean mayWait);

    /** Returns when the snapshot is stored. It runs on another thread. */
    abstract void snapshot() throws Exception;

    /** A request that only one system knows. */
    void answer(String[] words) throws Exception {
        throw new IllegalArgumentException(words[0]);
    }

    final void take(long stamp, int length) {
        lastLength = length;
        if (load != null && !(IS_BOOK && length == OrderBook.FILL_BYTES)) {
            load.end(stamp, length == load.size);
        }
    }

    private void run(FutureTask<?> until) throws IOException {
        ByteBuffer command = ByteBuffer.allocateDirect(load.size);
        while (!load.isOver()) {
            int work = 0;
            for (long stamp = load.next(); stamp != 0 && work < BURST; stamp = load.next()) {
                if (IS_BOOK) {
                    orders.write(command);
                }
                if (!offer(command.putLong(0, stamp))) {
                    break;
                }
                orders.advance();
                load.start();
                work++;
            }
            if (work + poll(load.isFull()) == 0) {
                Thread.yield();
            }
            if (until != null && until.isDone()) {
                load.finish();
            }
        }
    }

    private void measure(String point, String pids, Callable<?> meanwhile) throws Exception {
        FutureTask<?> task = meanwhile == null ? null : new FutureTask<>(meanwhile);
        load = new Load(point, pids);
        if (task != null) {
            new Thread(task).start();
        }
        run(task);
        if (task != null) {
            task.get(0, TimeUnit.SECONDS); // fails if it has outlasted the point
        }
        load.report();
        load = null;
    }

    private void call(ByteBuffer command, long beganNs) throws IOException {
        mustResend = true;
        for (lastLength = 0; lastLength != command.limit(); Thread.yield()) {
            mustResend = mustResend && !offer(command);
            poll(!mustResend);
            if (System.nanoTime() - beganNs > CALL_NS) {
                throw new IOException("no reply came");
            }
        }
        System.out.println("{\"max\":" + (System.nanoTime() - beganNs) / 1000 + "}");
    }

    final void serve(String pids) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
            System.err.println(error); // the last line is shown
            Runtime.getRuntime().halt(1);
        });
        for (String request : Load.requests()) {
            String[] words = request.split(" ");
            isQuerying = "query".equals(words[0]);
            switch (words[0]) {
                case "load", "query" -> measure(words[1], pids, null);
                case "snapshot" -> measure(words[1], pids, () -> {
                    Thread.sleep(load.warmMs() + SETTLE_MS);
                    snapshot();
                    Thread.sleep(SETTLE_MS);
                    return null;
                });
                case "state" -> call(ByteBuffer.allocate(4).putInt(0, Integer.parseInt(words[1])), System.nanoTime());
                case "kill" -> {
                    var victims = Stream.of(words[1].split(","))
                        .map(pid -> ProcessHandle.of(Long.parseLong(pid)).orElseThrow()).toList();
                    long beganNs = System.nanoTime();
                    victims.forEach(ProcessHandle::destroyForcibly);
                    Thread.sleep(DEATH_MS);
                    call(ByteBuffer.allocate(64), beganNs);
                }
                case "check" -> System.out.println("{\"fills\":" + orders.check() + "}");
                default -> answer(words);
            }
        }
    }
}
