// SPDX-License-Identifier: Apache-2.0
package leat.driver;

import static java.lang.Integer.parseInt;
import static java.lang.Long.parseLong;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import leat.Client;
import leat.Destination;
import leat.LeatException;
import leat.Log;
import leat.Member;
import leat.Message;
import leat.Placement;
import leat.Position;
import leat.Reader;
import leat.Settings;
import leat.Start;
import leat.Topic;
import leat.Transaction;
import leat.UndeliveredException;

/** The driver of the shared scenarios (bindings/README.md). */
public final class Driver {
    private final Map<String, Log> logs = new HashMap<>();
    private final Map<String, Topic> topics = new HashMap<>();
    private final Map<String, Reader> feeds = new HashMap<>();
    private final StringBuilder answer = new StringBuilder();
    private Duration timeout = Duration.ofSeconds(30);
    private Client client;

    private void say(Object word) {
        answer.append(' ').append(word);
    }

    private Log log(String name) {
        return logs.computeIfAbsent(name, client::log);
    }

    private Topic topic(String name) {
        return topics.computeIfAbsent(name, client::topic);
    }

    private Destination destination(String kind, String name) {
        return "log".equals(kind) ? log(name) : topic(name);
    }

    private Member member(String name) {
        return (Member) feeds.get(name);
    }

    private void commit(String[] w) {
        try (Transaction transaction = "-".equals(w[1]) ? client.transaction() : member(w[1]).transaction()) {
            for (int i = 2; i < w.length; i++) {
                String[] item = w[i].split("/");
                if ("expect".equals(item[0])) {
                    transaction.expect(log(item[1]), parseLong(item[2]));
                } else if ("read".equals(item[0])) {
                    readOn(member(item[1]));
                } else {
                    transaction.append(destination(item[0], item[1]), Words.message(item[2]));
                }
            }
            transaction.commit();
        }
    }

    private void readOn(Member member) {
        try {
            member.iterator().next();
        } catch (LeatException error) {
            if (!error.is(LeatException.Reason.REVOKED)) {
                throw error;
            }
        }
    }

    private void read(Reader reader, int count) {
        for (int left = count, given = 1; left > 0 && given > 0; left -= given) {
            given = reader.poll(left, timeout, record -> say(Words.show(record.copy())));
        }
    }

    /** Takes the bookmark within the handler. */
    private void step(Reader reader) {
        try {
            int count = reader.poll(1, timeout,
                record -> say(record.partition() + "/" + record.offset() + " " + Words.hex(reader.bookmark())));
            if (count == Reader.END) {
                say("end " + Words.hex(reader.bookmark()));
            }
        } catch (LeatException error) {
            if (!error.is(LeatException.Reason.ROLLED_BACK)) {
                throw error;
            }
            say("undo/" + error.partition() + "/" + error.detail() + " " + Words.hex(reader.bookmark()));
        }
    }

    private void chain(Log log, long at, List<Message> all) {
        IntStream.range(0, all.size())
            .mapToObj(i -> i == 0 ? log.appendAtAsync(at, all.get(i)) : log.appendChainedAsync(at + i, all.get(i)))
            .toList().forEach(future -> say(future.handle(Words::outcome).join()));
    }

    private void why(Log log) {
        try {
            say(log.end());
        } catch (LeatException error) {
            say(error.is(LeatException.Reason.TIMEOUT) && error.is(LeatException.Reason.NO_NODE) ? "down" : "up");
        }
    }

    private static void startVirtual(Runnable work) {
        try {
            Thread.class.getMethod("startVirtualThread", Runnable.class).invoke(null, work);
        } catch (ReflectiveOperationException absent) {
            new Thread(work).start();
        }
    }

    private static void threads(Log log, int threads, int count) {
        IntStream.range(0, threads).mapToObj(thread -> CompletableFuture.runAsync(
            () -> IntStream.range(0, count).forEach(i -> log.append((thread + "-" + i).getBytes(UTF_8))),
            thread % 2 == 0 ? work -> new Thread(work).start() : Driver::startVirtual))
            .toList().forEach(CompletableFuture::join);
    }

    private void administer(String[] w) {
        switch (w[0]) {
            case "attach" -> {
                client = Client.attach(Path.of(w[1]));
                logs.clear();
                topics.clear();
                say(Client.libraryVersion());
            }
            case "close" -> client.close();
            case "flush" -> client.flush();
            case "contact" -> say(client.isInContact() ? "up" : "down");
            case "node" -> say(client.isNodeUp() ? "up" : "down");
            case "timeout" -> timeout = Duration.ofMillis(parseLong(w[1]));
            case "create-log" -> client.createLog(w[1], new Settings().acceptReplicated());
            case "delete-log" -> client.deleteLog(w[1]);
            case "create-topic" -> client.createTopic(w[1], parseInt(w[2]), new Settings());
            case "delete-topic" -> client.deleteTopic(w[1]);
            case "grow-topic" -> {
                client.growTopic(w[1], parseInt(w[2]));
                topic(w[1]).refresh();
            }
            case "logs" -> client.logs().forEach(this::say);
            case "topics" -> client.topics().forEach((name, count) -> say(name + ":" + count));
            case "placement" -> {
                Placement placement = client.placements().get(w[1]);
                say(placement.leader());
                placement.replicas().forEach(this::say);
            }
            default -> throw new IllegalArgumentException("unknown command " + w[0]);
        }
        client.setTimeout(timeout);
    }

    private void run(String[] w) {
        switch (w[0]) {
            case "append" -> {
                Log log = log(w[1]).withLevel(Words.level(w[2]));
                Message message = Words.message(w[4]);
                say(("-".equals(w[3]) ? log.append(message) : log.appendAt(parseLong(w[3]), message)).offset());
            }
            case "batch" -> say(("-".equals(w[2]) ? log(w[1]).appendBatch(Words.messages(w))
                : log(w[1]).appendBatchAt(parseLong(w[2]), Words.messages(w))).offset());
            case "pipeline" -> Words.messages(w).stream().map(log(w[1]).withLevel(Words.level(w[2]))::appendAsync)
                .toList().forEach(future -> say(future.handle(Words::outcome).join()));
            case "submit" -> Arrays.stream(w).skip(2).map(Words::message).forEach(log(w[1])::appendAsync);
            case "chain" -> chain(log(w[1]), parseLong(w[2]), Words.messages(w));
            case "why" -> why(log(w[1]));
            case "threads" -> threads(log(w[1]), parseInt(w[2]), parseInt(w[3]));
            case "fence" -> log(w[1]).fence(parseLong(w[2]));
            case "end" -> say(log(w[1]).end());
            case "produce" -> {
                Position position = topic(w[1]).append(Words.message(w[2]));
                say(position.partition() + " " + position.offset());
            }
            case "commit" -> commit(w);
            case "open" -> feeds.put(w[1], "follow".equals(w[5]) ? destination(w[2], w[3]).follow(Words.start(w[4]))
                : destination(w[2], w[3]).read(Words.start(w[4])));
            case "join" -> feeds.put(w[1], topic(w[2]).join(w[3], Start.FIRST, Duration.ofMillis(parseLong(w[4]))));
            case "read" -> read(feeds.get(w[1]), parseInt(w[2]));
            case "step" -> step(feeds.get(w[1]));
            case "bookmark" -> say(Words.hex(feeds.get(w[1]).bookmark()));
            case "partitions" -> member(w[1]).partitions().forEach(this::say);
            case "commit-group" -> member(w[1]).commit();
            case "renew" -> member(w[1]).renew();
            case "rewind" -> member(w[1]).rewind();
            case "close-feed" -> feeds.get(w[1]).close();
            case "bench-append" -> say(Bench.append(log(w[1]), parseInt(w[2]), parseInt(w[3]), parseInt(w[4])));
            case "bench-read" -> say(Bench.read(log(w[1]), Words.start(w[2]), parseInt(w[3])));
            case "bench-latency" -> say(Bench.latency(log(w[1]), parseInt(w[2])));
            default -> administer(w);
        }
    }

    public static void main(String[] arguments) {
        var driver = new Driver();
        new BufferedReader(new InputStreamReader(System.in, UTF_8)).lines().forEach(line -> {
            try {
                driver.answer.setLength(0);
                driver.run(line.split(" "));
                System.out.println("ok" + driver.answer);
            } catch (UndeliveredException error) {
                System.out.println("error " + error.name() + " unknown " + error.count());
            } catch (LeatException error) {
                System.out.println("error " + error.name() + " " + Words.outcome(null, error) + " " + error.detail());
            }
        });
    }
}
