// SPDX-License-Identifier: Apache-2.0

import static java.lang.Integer.parseInt;
import static java.lang.Long.parseLong;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.stream.IntStream;
import leat.Caller;
import leat.CallerOptions;
import leat.CallerSession;
import leat.Client;
import leat.Context;
import leat.EventReader;
import leat.EventRecord;
import leat.Harness;
import leat.LeatException;
import leat.Member;
import leat.OutcomeUnknownException;
import leat.QueryHandler;
import leat.Reply;
import leat.Server;
import leat.ServerOptions;
import leat.Service;
import leat.SessionOptions;
import leat.Sessions;
import leat.Start;

/** The service of the shared scenarios, and their driver (bindings/README.md). */
public final class Tally implements Service, QueryHandler {
    /** Of a snapshot's padding. */
    private static final byte[] PIECE = bytes(" ".repeat(1 << 16));
    private static volatile long newest;
    private long total;
    private long forgotten;
    private long padding;

    private static byte[] bytes(Object text) {
        return text.toString().getBytes(UTF_8);
    }

    private static int failures(Runnable action) {
        try {
            action.run();
            return 0;
        } catch (IllegalStateException | LeatException error) {
            return 1;
        }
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
            case "emit" -> context.emit(null, bytes(rest));
            case "kick" -> context.reply(bytes(context.closeSession(parseLong(rest)) ? 1 : 0));
            case "pad" -> {
                padding += parseLong(rest) * PIECE.length;
                context.reply(bytes(padding));
            }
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
            case "misuse" -> {
                context.reply(bytes("first"));
                context.reject(failures(() -> context.reply(bytes("second")))
                    + failures(() -> context.emit(null, new byte[1 << 20])) + " refused");
            }
            case "crash" -> {
                context.emit(bytes("crash"), bytes(""));
                throw new ArithmeticException("on purpose");
            }
            default -> context.reject("unknown verb");
        }
    }

    @Override
    public ByteBuffer query(ByteBuffer request, long user) {
        String[] parts = UTF_8.decode(request).toString().split(" ", 2);
        return ByteBuffer.wrap(switch (parts[0]) {
            case "total" -> bytes(total);
            case "bump" -> bytes(++total);
            case "echo" -> bytes(parts[1]);
            case "zeros" -> bytes("0".repeat(parseInt(parts[1])));
            case "who" -> bytes(user);
            case "crash" -> throw new ArithmeticException("on purpose");
            default -> throw new IllegalArgumentException("unknown verb");
        });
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
        String reason = context.closeReason().name().toLowerCase(Locale.ROOT);
        context.emit(bytes(expired ? reason : "closed"), bytes(context.session()));
    }

    @Override
    public void onVersion(Context context) {
        context.emit(bytes("version"), bytes(context.version()));
    }

    @Override
    public void snapshot(DataOutputStream out) throws IOException {
        out.write(bytes(total));
        for (long left = padding; left > 0; left -= PIECE.length) {
            out.write(PIECE);
        }
    }

    @Override
    public void restore(DataInputStream in) throws IOException {
        String head = new String(in.readNBytes(32), UTF_8);
        total = parseLong(head.strip());
        padding = head.length() - head.strip().length() + in.transferTo(OutputStream.nullOutputStream());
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
        private Sessions sessions;
        private final Map<String, CallerSession> added = new HashMap<>();
        private final Map<CallerSession, List<CompletableFuture<byte[]>>> started = new HashMap<>();
        private EventReader reader;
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
            CallerOptions options = new CallerOptions().label(w[3]).timeout(time(w[4]))
                .sessionTimeout(time(w[5])).inFlightMax(256).onEvent(heard::add)
                .onConnection(news -> heard.add(news ? "up" : "down")).onEnd(why -> heard.add("ended"));
            var given = new HashMap<String, String>();
            Arrays.stream(w).skip(6).map(word -> word.split("=", 2))
                .forEach(pair -> given.put(pair[0], pair[pair.length - 1]));
            given.forEach((name, value) -> {
                switch (name) {
                    case "direct" -> options.directReplies();
                    case "queries" -> options.queriesOnly();
                    case "gateways" -> options.gateways(value.split(","));
                    case "user" -> options.login(value, given.get("password"));
                    case "tls" -> options.tls();
                    case "ca" -> options.caFile(Path.of(value));
                    default -> { }
                }
            });
            try (Client client = given.containsKey("gateways") ? null : Client.attach(Path.of(w[1]))) {
                if ("sessions".equals(w[0])) {
                    options.onEvent(null).queueEvents();
                    sessions = client == null ? Sessions.connect(w[2], options) : client.sessions(w[2], options);
                } else {
                    caller = client == null ? Caller.connect(w[2], options) : client.service(w[2], options);
                    say(caller.session());
                }
            }
        }

        private void add(String[] w) {
            Arrays.stream(w).skip(1).map(word -> word.split(":", 3))
                .map(parts -> sessions.openAsync(parts.length == 1 ? new SessionOptions().label(parts[0])
                    : new SessionOptions().label(parts[0]).login(parts[1], parts[2])))
                .toList().stream().map(CompletableFuture::join).forEach(session -> {
                    added.put(Long.toString(session.id()), session);
                    say(session.id());
                });
        }

        private void on(CallerSession session, String[] w) {
            List<CompletableFuture<byte[]>> calls = started.computeIfAbsent(session, absent -> new ArrayList<>());
            switch (w[2]) {
                case "call" -> say(session.call(command(w, 3)));
                case "query" -> say(session.query(command(w, 3)));
                case "start" -> IntStream.range(0, parseInt(w[3])).forEach(
                    i -> calls.add(session.callAsync(bytes(new String(command(w, 4), UTF_8) + calls.size()))));
                case "ended" -> say(calls.stream().filter(CompletableFuture::isDone).count());
                case "finish" -> started.remove(session).forEach(call -> say(call.join()));
                case "hear" -> IntStream.range(0, parseInt(w[3])).forEach(
                    i -> say(session.nextEvent(Duration.ofMinutes(5))));
                default -> session.close();
            }
        }

        /** It takes all answers before it reports an error. */
        private void queries(int count, String way, byte[] request) {
            var answers = new ArrayList<CompletableFuture<byte[]>>();
            for (int sent = 0; answers.size() < count;) {
                if ("future".equals(way)) {
                    answers.add(caller.queryAsync(request));
                } else if (sent < count && caller.offerQuery(ByteBuffer.wrap(request)) != Caller.NO_ROOM) {
                    sent++;
                } else {
                    caller.poll(Duration.ofMillis(10), reply -> answers.add(reply.error() != null
                        ? CompletableFuture.failedFuture(reply.error())
                        : CompletableFuture.completedFuture(bytes(UTF_8.decode(reply.value())))));
                }
            }
            answers.forEach(future -> say(future.join()));
        }

        private void pipeline(int count, byte[] command) {
            for (int sent = 0, ended = 0; ended < count;) {
                while (sent < count && Caller.NO_ROOM != (sent % 2 == 0 ? caller.offer(ByteBuffer.wrap(command))
                        : caller.claim(command.length, claim -> claim.put(0, command)))) {
                    sent++;
                }
                ended += caller.poll(Duration.ofMillis(10), this::sayReply);
            }
        }

        private void sayReply(Reply reply) {
            if (reply.error() != null) {
                throw reply.error();
            }
            say(UTF_8.decode(reply.value()));
        }

        private static Instant instant(String nanoseconds) {
            return Instant.EPOCH.plusNanos(parseLong(nanoseconds));
        }

        private void before(String[] w) {
            if ("call".equals(w[2])) {
                say(caller.callBefore(instant(w[1]), command(w, 3)));
            } else if ("future".equals(w[2])) {
                say(caller.callBeforeAsync(instant(w[1]), command(w, 3)).join());
            } else {
                caller.offerBefore(parseLong(w[1]), ByteBuffer.wrap(command(w, 3)));
                caller.poll(Duration.ofMinutes(5), this::sayReply);
            }
        }

        private void describe(EventRecord event) {
            say(event.offset() + "/" + Duration.between(Instant.EPOCH, event.time()).toNanos() + "/" + event.session()
                + "/" + event.commandOffset() + "/" + (event.key() == null ? "-" : "") + event.event());
        }

        private void events(String[] w) {
            Client client = Client.attach(Path.of(w[1]));
            Start start = "first".equals(w[3]) ? Start.FIRST
                : w[3].startsWith("#") ? Start.bookmark(HexFormat.of().parseHex(w[3].substring(1)))
                : "end".equals(w[3]) ? Start.END : Start.offset(parseLong(w[3]));
            reader = "follow".equals(w[4]) ? client.followEvents(w[2], start) : client.events(w[2], start);
            say(reader.nextOffset());
        }

        /** The iterator looks ahead, which must not move the bookmark over an event. */
        private void bookmark() {
            reader.iterator().hasNext();
            say(HexFormat.of().formatHex(reader.bookmark()));
        }

        /** By polls and by the iterator in turn. */
        private void take(int count) {
            for (int left = count; left > 0; left--) {
                if (left % 2 == 0) {
                    reader.poll(1, Duration.ofMinutes(5), this::describe);
                } else if (reader.iterator().hasNext()) {
                    describe(reader.iterator().next());
                }
            }
            say(reader.nextOffset());
        }

        private void takeInGroup(String[] w) {
            try (Client client = Client.attach(Path.of(w[1])); Member member = client.topic(w[2] + ".out").join(w[3])) {
                for (int left = parseInt(w[4]); left > 0;) {
                    EventRecord event = EventRecord.of(member.iterator().next());
                    if (event != null) {
                        describe(event);
                        left--;
                    }
                }
                member.commit();
            }
        }

        private void testClose(long session, String how) {
            if ("operator".equals(how)) {
                harness.closeAsOperator(session);
            } else {
                harness.closeSession(session, "expired".equals(how));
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
                case "open", "sessions" -> open(w);
                case "add" -> add(w);
                case "on" -> on(added.get(w[1]), w);
                case "close-sessions" -> sessions.close();
                case "call" -> say(caller.call(command(w, 1)));
                case "pipeline" -> pipeline(parseInt(w[1]), command(w, 2));
                case "together" -> IntStream.range(0, parseInt(w[1]))
                    .mapToObj(i -> i % 2 == 0 ? caller.callAsync(command(w, 2))
                        : CompletableFuture.supplyAsync(() -> caller.call(command(w, 2)), THREAD))
                    .toList().forEach(future -> say(future.join()));
                case "query" -> say(caller.query(command(w, 1)));
                case "queries" -> queries(parseInt(w[1]), w[2], command(w, 3));
                case "test-query" -> say(harness.query(parseLong(w[1]), command(w, 2)));
                case "hear" -> say(heard.take());
                case "close" -> caller.close();
                case "before" -> before(w);
                case "events" -> events(w);
                case "bookmark" -> bookmark();
                case "take" -> take(parseInt(w[1]));
                case "take-in-group" -> takeInGroup(w);
                case "test" -> {
                    newest = 2;
                    harness = new Harness<>(Tally::new, instant(w[1]));
                }
                case "test-call" -> say(harness.call(parseLong(w[1]), command(w, 2)));
                case "test-open" -> say(harness.openSession(w[1], parseLong(w[2])));
                case "test-advance" -> harness.advance(time(w[1]));
                case "test-close" -> testClose(parseLong(w[1]), w[2]);
                case "test-before" -> say(harness.callBefore(parseLong(w[2]), instant(w[1]), command(w, 3)));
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
                return "error " + error.name() + (error instanceof OutcomeUnknownException ? " unknown " : " no ")
                    + error.detail() + " " + error.getMessage();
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
