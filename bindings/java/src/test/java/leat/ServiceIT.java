// SPDX-License-Identifier: Apache-2.0
package leat;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import leat.LeatException.Reason;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** What the shared scenarios cannot ask about services. Needs the service "echo" at $LEAT_SOCKET. */
public final class ServiceIT {
    private static final Duration WAIT = Duration.ofMinutes(1);
    private static final byte[] SAMPLE = {1, 2, 3};
    private static final byte[] STATE = "several pieces ".repeat(10_000).getBytes(UTF_8);
    private static Client client;
    private static Server<Echo> server;

    /** It keeps what it was lent. */
    private static final class Echo implements Service {
        private ByteBuffer command;
        private Context context;

        @Override
        public void apply(ByteBuffer value, Context given) {
            command = value;
            context = given;
            context.emit(value, value, context.session());
            context.reply(value);
            if (!value.hasRemaining()) {
                context.reply(value);
            }
        }

        @Override
        public void snapshot(DataOutputStream out) throws IOException {
            out.write(STATE);
        }

        @Override
        public void restore(DataInputStream in) throws IOException {
            byte[] state = new byte[STATE.length];
            in.readFully(state);
            assertArrayEquals(STATE, state);
        }
    }

    /** It can throw what is neither an Exception nor an Error, as Kotlin and Scala do. */
    private record Thrower(Throwable thrown) implements Service, QueryHandler {
        @SuppressWarnings("unchecked")
        private <T extends Throwable> ByteBuffer fail() throws T {
            throw (T) thrown;
        }

        @Override
        public ByteBuffer query(ByteBuffer request, long user) {
            return request.hasRemaining() ? request : fail();
        }

        @Override
        public void apply(ByteBuffer command, Context context) {
            fail();
        }

        @Override
        public void snapshot(DataOutputStream out) { }

        @Override
        public void restore(DataInputStream in) { }
    }

    private static final class Decoding extends DecodingService<Integer> {
        Decoding(Decoder<Integer> decoder) {
            super(decoder);
        }

        @Override
        protected void execute(Integer divisor, Context context) {
            context.reply(new byte[] {(byte) (6 / divisor)});
        }

        @Override
        public void snapshot(DataOutputStream out) { }

        @Override
        public void restore(DataInputStream in) { }
    }

    @BeforeAll
    public static void serve() {
        client = Client.attach();
        server = client.server("echo", Echo::new, new ServerOptions());
        Threads.start("echo", server::run);
    }

    @AfterAll
    public static void close() {
        server.close();
        fails(Reason.CLOSED, () -> server.read(WAIT, echo -> echo));
        client.close();
    }

    private static void fails(Reason reason, Runnable work) {
        assertTrue(assertThrows(LeatException.class, work::run).is(reason));
    }

    @Test
    public void anyThrowableFailsOnlyItsQueryAndACommandNamesItsOffset() {
        var faulty = new IllegalStateException() {
            private static final long serialVersionUID = 1;

            @Override
            public String getMessage() {
                throw new UnsupportedOperationException();
            }
        };
        for (Throwable thrown : new Throwable[] {new Throwable(), new StackOverflowError(), faulty}) {
            try (var harness = new Harness<>(() -> new Thrower(thrown))) {
                fails(Reason.REJECTED, () -> harness.query(0, new byte[0]));
                assertArrayEquals(SAMPLE, harness.query(0, SAMPLE));
                assertTrue(assertThrows(AssertionError.class, () -> harness.call(SAMPLE)).getMessage()
                    .contains("offset 0"));
            }
        }
    }

    private static String rejection(Harness<?> harness, byte... command) {
        LeatException error = assertThrows(LeatException.class, () -> harness.call(command));
        assertTrue(error.is(Reason.REJECTED));
        return error.getMessage();
    }

    @Test
    public void aDecodersExceptionRejectsOneCommandUnlessItDependsOnTheProcess() {
        try (var harness = new Harness<>(() -> new Decoding((command, version) -> {
            if (command.get(0) < 0) {
                throw new InvalidCommandException("negative in version " + version);
            }
            return (int) command.get();
        }))) {
            assertTrue(rejection(harness).contains("the command is malformed"));
            assertTrue(rejection(harness, (byte) -1).contains("negative in version 1"));
            assertArrayEquals(new byte[] {3}, harness.call(new byte[] {2}));
            assertThrows(AssertionError.class, () -> harness.call(new byte[] {0}));
        }
        for (Throwable thrown : new Throwable[] {new OutOfMemoryError(), new StackOverflowError(),
            new InterruptedException(), new IOException(new OutOfMemoryError())}) {
            var service = new Thrower(thrown);
            try (var harness = new Harness<>(() -> new Decoding((bytes, version) -> service.fail().getInt()))) {
                assertEquals(thrown, assertThrows(AssertionError.class, () -> harness.call(SAMPLE)).getCause());
            }
        }
    }

    /** Each zero opens a level, and another byte must end them. */
    private static int nested(ByteBuffer command) {
        int value = command.get();
        return value == 0 ? nested(command) : value;
    }

    @Test
    public void noNestingOfACommandStopsItsProcess() {
        byte[] deep = new byte[900_000];
        try (var harness = new Harness<>(() -> new Decoding((command, version) -> nested(command)))) {
            assertTrue(rejection(harness, deep).contains("the command is malformed"));
            deep[deep.length - 1] = 2;
            assertArrayEquals(new byte[] {3}, harness.call(deep));
        }
    }

    @Test
    public void aCommandItsEventAndItsReplyAllocateNothing() {
        int count = 30_000;
        long[] next = {1};
        ByteBuffer command = ByteBuffer.allocate(8);
        Consumer<Claim> writer = claim -> claim.putLong(0, command.getLong(0));
        Consumer<Reply> check = reply -> {
            if (reply.kind() != Reply.Kind.CONNECTION) {
                assertEquals(next[0], reply.value().getLong());
                assertTrue(reply.kind() == Reply.Kind.CALL ? reply.number() == next[0]++
                    : reply.key().getLong() == next[0]);
            }
        };
        long served = 0;
        long called = 0;
        try (Caller caller = client.service("echo", new CallerOptions().pollEvents())) {
            for (long sent = 0, last = count; last <= 3 * count; last += count) { // the first rounds link
                served = -server.read(WAIT, echo -> BufferIT.allocated());
                called = -BufferIT.allocated();
                while (next[0] <= last) {
                    command.putLong(0, sent + 1);
                    if (sent < last && (sent % 2 == 0 ? caller.offer(command) : caller.claim(8, writer)) > 0) {
                        sent++;
                    } else {
                        caller.poll(sent < next[0] || last == count ? Duration.ZERO : WAIT, check);
                    }
                }
                called += BufferIT.allocated();
                served += server.read(WAIT, echo -> BufferIT.allocated());
            }
        }
        assertTrue(served < count && called < count, served + " and " + called + " bytes");
    }

    /** Keeps one call of each session in flight. A session's attachment counts its replies and its events. */
    private static final class Traders implements Sessions.Handler {
        private final ByteBuffer command = ByteBuffer.allocate(8);
        private long replies;
        private int ends;

        void offer(CallerSession session) {
            assertTrue(session.offer(command.putLong(0, session.id())) > 0);
        }

        @Override
        public void onReply(CallerSession session, Reply reply) {
            if (reply.kind() != Reply.Kind.CONNECTION) {
                long[] counts = (long[]) session.attachment();
                assertEquals(session.id(), reply.value().getLong());
                if (reply.kind() == Reply.Kind.EVENT) {
                    counts[1]++;
                } else {
                    assertTrue(reply.number() == ++counts[0] && counts[0] == counts[1]);
                    replies++;
                }
            }
        }

        @Override
        public void onEnd(CallerSession session, LeatException why) {
            ends += why == null ? 1 : 0;
        }
    }

    @Test
    public void manySessionsArePolledWithoutAllocating() {
        var traders = new Traders();
        try (Sessions sessions = client.sessions("echo", new CallerOptions().pollEvents())) {
            CallerSession[] all = IntStream.range(0, 200)
                .mapToObj(i -> sessions.openAsync(new SessionOptions().attachment(new long[2]))).toList()
                .stream().map(CompletableFuture::join).toArray(CallerSession[]::new);
            for (int i = 0; i < 300; i++) { // the JVM makes a class for a method handle at about its 128th call
                sessions.poll(Duration.ZERO, traders);
            }
            long bytes = 0;
            for (int round = 1; round <= 40; round++) {
                bytes = round == 21 ? -BufferIT.allocated() : bytes; // the first rounds link
                for (CallerSession session : all) {
                    traders.offer(session);
                }
                while (traders.replies < (long) round * all.length) {
                    sessions.poll(WAIT, traders);
                }
            }
            bytes += BufferIT.allocated();
            assertTrue(bytes < 20 * all.length, bytes + " bytes");
            all[0].pause();
            traders.offer(all[0]);
            assertArrayEquals(ByteBuffer.allocate(8).putLong(all[1].id()).array(),
                all[1].call(ByteBuffer.allocate(8).putLong(all[1].id()).array()));
            all[0].resume();
            all[2].close();
            fails(Reason.CLOSED, () -> traders.offer(all[2]));
            while (traders.replies <= 40 * all.length || traders.ends == 0) {
                sessions.poll(WAIT, traders);
            }
        }
    }

    @Test
    public void whatACallerHasLentIsHarmlessAfterItsClose() {
        var claims = new ArrayList<Claim>();
        var replies = new ArrayList<Reply>();
        Caller caller = client.service("echo");
        assertThrows(IndexOutOfBoundsException.class, () -> caller.claim(7, claim -> claim.putLong(0, 0)));
        assertThrows(IllegalStateException.class, () -> caller.claim(1, claim -> caller.close()));
        assertEquals(1, caller.claim(3, claim -> claims.add(claim.put(0, SAMPLE))));
        assertThrows(IllegalStateException.class, () -> caller.poll(WAIT, reply -> {
            replies.add(reply);
            caller.close();
        }));
        caller.close();
        assertThrows(IllegalStateException.class, () -> claims.get(0).put(0, SAMPLE));
        assertEquals(ByteBuffer.wrap(SAMPLE), replies.get(0).value());
        fails(Reason.CLOSED, () -> caller.offer(ByteBuffer.wrap(SAMPLE)));
        fails(Reason.CLOSED, () -> caller.poll(WAIT, replies::add));
    }

    @Test
    public void whatAServerHasLentIsHarmlessAfterItsClose() {
        var harness = new Harness<>(Echo::new);
        harness.call(SAMPLE);
        assertTrue(assertThrows(AssertionError.class, () -> harness.call(new byte[0])).getMessage().contains("once"));
        harness.close();
        assertEquals(ByteBuffer.wrap(SAMPLE), harness.service().command.limit(3));
        assertThrows(IllegalStateException.class, () -> harness.service().context.reply(SAMPLE));
        fails(Reason.CLOSED, () -> harness.call(SAMPLE));
    }

    @Test
    public void allKindsOfCallsMixAndTheCloseReportsUnpolledOnes() {
        Caller caller = client.service("echo", new CallerOptions().inFlightMax(4));
        assertEquals(1, caller.offer(ByteBuffer.wrap(SAMPLE)));
        assertArrayEquals(new byte[1], caller.call(new byte[1]));
        assertEquals(1, caller.poll(WAIT, reply -> assertEquals(ByteBuffer.wrap(SAMPLE), reply.value())));
        assertEquals(3, caller.offer(ByteBuffer.wrap(SAMPLE)));
        var futures = IntStream.range(1, 30).mapToObj(length -> caller.callAsync(new byte[length])).toList();
        assertEquals(1, assertThrows(UndeliveredException.class, caller::close).count());
        IntStream.range(1, 30).forEach(length -> assertEquals(length, futures.get(length - 1).getNow(null).length));
    }

    @Test
    public void anInterruptLeavesTheOutcomeUnknownAndAFailedReadLeavesTheServer() {
        try (Caller caller = client.service("echo")) {
            server.read(WAIT, echo -> { // no reply comes meanwhile
                Thread.currentThread().interrupt();
                assertThrows(OutcomeUnknownException.class, () -> caller.call(new byte[1]));
                return Thread.interrupted();
            });
            assertThrows(IllegalStateException.class, () -> server.read(WAIT, echo -> server.read(WAIT, same -> 0)));
            assertArrayEquals(SAMPLE, caller.call(SAMPLE));
        }
    }
}
