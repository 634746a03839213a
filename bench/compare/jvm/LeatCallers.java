// SPDX-License-Identifier: Apache-2.0

import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.stream.Stream;
import leat.Caller;
import leat.CallerOptions;
import leat.Client;
import leat.Reply;

/** Callers of the echo service that share a window. Each has a thread, and a session that lasts for one measurement. */
final class LeatCallers {
    private static final Duration WAIT = Duration.ofMillis(50);

    private final AtomicLong replies = new AtomicLong();
    private volatile boolean isOver;

    private void call(Client client, int size, int window, CountDownLatch opening) {
        ByteBuffer command = ByteBuffer.allocateDirect(size);
        Consumer<Reply> check = reply -> {
            if (reply.error() != null || reply.value().limit() != size || reply.value().getLong(0) != reply.number()) {
                throw new IllegalStateException("call " + reply.number() + " has a wrong reply: " + reply.error());
            }
        };
        try (Caller caller = client.service("echo", new CallerOptions().directReplies().inFlightMax(window))) {
            opening.countDown();
            opening.await();
            for (long sent = 0, ended = 0; !isOver || ended < sent;) {
                while (!isOver && sent - ended < window && caller.offer(command.putLong(0, sent + 1)) > 0) {
                    sent++;
                }
                int count = caller.poll(WAIT, check);
                ended += count;
                replies.addAndGet(count);
            }
        } catch (InterruptedException error) {
            throw new IllegalStateException(error);
        }
    }

    /** The words are "callers COUNT SIZE INFLIGHT WARM_MS MS SOCKET...". The callers take the sockets in turn. */
    void measure(String[] words) throws InterruptedException {
        int count = Integer.parseInt(words[1]);
        List<Client> clients = Stream.of(words).skip(6).map(socket -> Client.attach(Path.of(socket))).toList();
        List<Thread> threads = new ArrayList<>();
        CountDownLatch opening = new CountDownLatch(count);
        for (int i = 0; i < count; i++) {
            Client client = clients.get(i % clients.size());
            threads.add(new Thread(
                () -> call(client, Integer.parseInt(words[2]), Integer.parseInt(words[3]) / count, opening)));
        }
        threads.forEach(Thread::start);
        opening.await();
        Thread.sleep(Long.parseLong(words[4]));
        long beganNs = System.nanoTime();
        long before = replies.get();
        Thread.sleep(Long.parseLong(words[5]));
        double rate = (replies.get() - before) * 1e9 / (System.nanoTime() - beganNs);
        isOver = true;
        for (Thread thread : threads) {
            thread.join();
        }
        clients.forEach(Client::close);
        System.out.println("{\"rate\":" + rate + ",\"acknowledged\":" + replies + "}");
    }
}
