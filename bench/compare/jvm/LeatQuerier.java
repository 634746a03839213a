// SPDX-License-Identifier: Apache-2.0

import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import leat.Caller;
import leat.CallerOptions;
import leat.Client;
import leat.Reply;

/** Queries the echo at a fixed rate in the background. It wakes about once a millisecond, and checks each answer. */
final class LeatQuerier extends Thread {
    private static final long PAUSE_NS = 1_000_000;

    private final Caller caller;
    private final int size;
    private final double rate;
    private volatile boolean isOver;
    private double reached;

    /** The words are "querier SIZE RATE SOCKET". */
    LeatQuerier(String[] words) {
        size = Integer.parseInt(words[1]);
        rate = Double.parseDouble(words[2]);
        try (Client client = Client.attach(Path.of(words[3]))) {
            caller = client.service("echo", new CallerOptions().queriesOnly());
        }
    }

    @Override
    public void run() {
        ByteBuffer query = ByteBuffer.allocateDirect(size);
        Consumer<Reply> check = reply -> {
            if (reply.error() != null || reply.value().limit() != size || reply.value().getLong(0) != reply.number()) {
                throw new IllegalStateException("query " + reply.number() + " has a wrong answer: " + reply.error());
            }
        };
        long beganNs = System.nanoTime();
        long ended = 0;
        for (long sent = 0; !isOver; LockSupport.parkNanos(PAUSE_NS)) {
            double due = (System.nanoTime() - beganNs) * rate / 1e9;
            while (sent < due && caller.offerQuery(query.putLong(0, sent + 1)) > 0) {
                sent++;
            }
            for (int count = 1; count > 0; ended += count) {
                count = caller.poll(Duration.ZERO, check);
            }
        }
        reached = ended * 1e9 / (System.nanoTime() - beganNs);
    }

    /** Returns the answers a second. */
    double finish() throws InterruptedException {
        isOver = true;
        join();
        caller.close();
        return reached;
    }
}
