// SPDX-License-Identifier: Apache-2.0

import static java.lang.Integer.parseInt;
import static java.lang.Long.parseLong;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.Locale;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.stream.IntStream;
import leat.Caller;
import leat.CallerOptions;
import leat.Client;
import leat.Context;
import leat.Harness;
import leat.LeatException;
import leat.OutcomeUnknownException;
import leat.Server;
import leat.ServerOptions;
import leat.Service;

/** The service of the shared scenarios, and their driver (bindings/README.md). */
public final class Tally implements Service {
    private static volatile long newest;
    private long total;
    private long forgotten;

    private static byte[] bytes(Object text) {
        return text.toString().getBytes(UTF_8);
    }

    @Override
    public long version() {
        return newest;
    }

    @Override
    public void apply(ByteBuffer command, Context context) {
        String[] parts = UTF_8.decode(command).toString().split(" ", 2);
        String rest = parts.length > 1 ? parts[1] : "";
        switch (parts[0]) {
            case "add" -> {
                total += parseLong(rest) * context.version();
                context.reply(bytes(total));
                context.emit(bytes("total"), bytes(total));
            }
            case "echo" -> context.reply(UTF_8.encode(rest));
            case "timer" -> context.reply(bytes(context.schedule(parseLong(rest.split(" ")[0]),
                context.timeNanos() + parseLong(rest.split(" ")[1]) * 1_000_000) ? 1 : 0));
            case "cancel" -> context.reply(bytes(context.cancel(parseLong(rest)) ? 1 : 0));
            case "tell" -> context.emit(UTF_8.encode("told"), UTF_8.encode(rest), context.session());
            case "who" -> context.reply(bytes(context.session() + " " + Math.max(0, context.user()) + " "
                + context.offset() + " " + context.timeNanos() + " "
                + (context.key() == null ? "-" : UTF_8.decode(context.key()))));
            case "zeros" -> context.reply(bytes("0".repeat(parseInt(rest))));
            case "clock" -> context.reply(bytes(System.nanoTime()));
            case "forget" -> context.reply(bytes(++forgotten));
            case "crash" -> {
                context.emit(bytes("crash"), bytes(""));
                throw new ArithmeticException("on purpose");
            }
            default -> context.reject("unknown verb");
        }
    }

    @Override
    public void onTimer(long timer, Context context) {
        context.emit(bytes("timer"), bytes(timer + "@" + context.deadlineNanos()));
    }

    @Override
    public void onSessionOpen(String label, Context context) {
        context.emit(bytes("open"), bytes(label));
    }

    @Override
    public void onSessionClose(boolean expired, Context context) {
        context.emit(bytes(expired ? "expired" : "closed"), bytes(context.session()));
    }

    @Override
    public void onVersion(Context context) {
        context.emit(bytes("version"), bytes(context.version()));
    }

    @Override
    public void snapshot(DataOutputStream out) throws IOException {
        out.write(bytes(total));
    }

    @Override
    public void restore(DataInputStream in) throws IOException {
        total = parseLong(new String(in.readAllBytes(), UTF_8));
    }

    private static final class Driver {
        private static final Executor THREAD = work -> new Thread(work).start();

        private final BlockingQueue<Object> heard = new LinkedBlockingQueue<>();
        private final StringBuilder answer = new StringBuilder();
        private volatile Server.Role role;
        private volatile boolean isUp;
        private Server<Tally> server;
        private CompletableFuture<Void> serving;
        private Caller caller;
        private Harness<Tally> harness;

        private void say(Object word) {
            answer.append(' ').append(word instanceof byte[] text ? new String(text, UTF_8) : word);
        }

        private static byte[] command(String[] words, int first) {
            return bytes(String.join(" ", Arrays.copyOfRange(words, first, words.length)));
        }

        private static Duration time(String milliseconds) {
            return Duration.ofMillis(parseLong(milliseconds));
        }

        private void serve(String[] w) {
            newest = parseLong(w[3]);
            role = Server.Role.LOADING;
            isUp = false;
            try (Client client = Client.attach(Path.of(w[1]))) {
                server = client.server(w[2], Tally::new,
                    new ServerOptions().onRole(news -> role = news).onConnection(news -> isUp = news));
            }
            serving = CompletableFuture.runAsync(server::run, THREAD);
        }

        private void open(String[] w) {
            try (Client client = Client.attach(Path.of(w[1]))) {
                caller = client.service(w[2], new CallerOptions().label(w[3]).timeout(time(w[4]))
                    .sessionTimeout(time(w[5])).inFlightMax(256).onEvent(heard::add)
                    .onConnection(news -> heard.add(news ? "up" : "down")).onEnd(why -> heard.add("ended")));
            }
            say(caller.session());
        }

        private void pipeline(int count, byte[] command) {
            for (int sent = 0, ended = 0; ended < count;) {
                while (sent < count && Caller.NO_ROOM != (sent % 2 == 0 ? caller.offer(ByteBuffer.wrap(command))
                        : caller.claim(command.length, claim -> claim.put(0, command)))) {
                    sent++;
                }
                ended += caller.poll(Duration.ofMillis(10), reply -> {
                    if (reply.error() != null) {
                        throw reply.error();
                    }
                    say(UTF_8.decode(reply.value()));
                });
            }
        }

        private void run(String[] w) throws InterruptedException {
            switch (w[0]) {
                case "serve" -> serve(w);
                case "role" -> say(role.name().toLowerCase(Locale.ROOT) + (isUp ? " up" : " down"));
                case "read" -> say(server.read(time(w[1]), tally -> tally.total));
                case "stop" -> {
                    server.stop();
                    serving.join();
                }
                case "ended" -> serving.join();
                case "open" -> open(w);
                case "call" -> say(caller.call(command(w, 1)));
                case "pipeline" -> pipeline(parseInt(w[1]), command(w, 2));
                case "together" -> IntStream.range(0, parseInt(w[1]))
                    .mapToObj(i -> i % 2 == 0 ? caller.callAsync(command(w, 2))
                        : CompletableFuture.supplyAsync(() -> caller.call(command(w, 2)), THREAD))
                    .toList().forEach(future -> say(future.join()));
                case "hear" -> say(heard.take());
                case "close" -> caller.close();
                case "test" -> {
                    newest = 2;
                    harness = new Harness<>(Tally::new, Instant.EPOCH.plusNanos(parseLong(w[1])));
                }
                case "test-call" -> say(harness.call(parseLong(w[1]), command(w, 2)));
                case "test-open" -> say(harness.openSession(w[1], parseLong(w[2])));
                case "test-advance" -> harness.advance(time(w[1]));
                case "test-close" -> harness.closeSession(parseLong(w[1]), "expired".equals(w[2]));
                case "test-upgrade" -> harness.upgrade(parseLong(w[1]));
                case "test-events" -> harness.takeEvents().forEach(this::say);
                default -> throw new IllegalArgumentException("unknown command " + w[0]);
            }
        }

        String answer(String line) throws InterruptedException {
            try {
                answer.setLength(0);
                run(line.split(" "));
                return "ok" + answer;
            } catch (LeatException | CompletionException failure) {
                var error = (LeatException) (failure instanceof LeatException ? failure : failure.getCause());
                return "error " + error.name() + (error instanceof OutcomeUnknownException ? " unknown 0 " : " no 0 ")
                    + error.getMessage();
            }
        }
    }

    public static void main(String[] arguments) throws IOException, InterruptedException {
        if (arguments.length > 0) {
            newest = parseLong(arguments[1]);
            Client.attach().serve(arguments[0], Tally::new);
            return;
        }
        var driver = new Driver();
        var input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            System.out.println(driver.answer(line));
        }
        System.exit(0);
    }
}
