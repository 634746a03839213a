// SPDX-License-Identifier: Apache-2.0

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.function.Consumer;
import leat.Caller;
import leat.CallerOptions;
import leat.Client;
import leat.Context;
import leat.QueryHandler;
import leat.Reply;
import leat.ServerOptions;
import leat.Service;

/**
 * The service of {@link Echo} on Leat. The property "direct" chooses direct replies. The request "count" asks the echo
 * how many commands it has applied, and "callers" runs {@link LeatCallers}. "querier" and "querier-end" start and end
 * a {@link LeatQuerier}. With the property "gateway", the caller goes through leat-grpc at that address.
 *
 * <p>Arguments of a process: SOCKET. Of the caller: SOCKET LEAT_PROGRAM SERVER_PIDS.
 */
public final class LeatEcho extends Echo {
    private static final Duration WAIT = Duration.ofMillis(50);

    private final ProcessBuilder snapshot;
    private final Caller caller;
    private final Consumer<Reply> handler = reply -> {
        if (reply.error() != null) {
            throw reply.error();
        }
        ByteBuffer value = reply.value();
        if (IS_BOOK) {
            orders.take(value.getLong(value.limit() - 16), value.getLong(value.limit() - 8));
        }
        take(value.limit() < Long.BYTES ? 0 : value.getLong(0), value.limit());
    };

    private LeatQuerier querier;

    private static final class Logic implements Service, QueryHandler {
        private byte[] state = {};
        private long applied;

        @Override
        public void apply(ByteBuffer command, Context context) {
            if (command.limit() == Integer.BYTES) {
                state = state(command.getInt(0));
            }
            context.reply(command.limit() > 0 ? command : ByteBuffer.allocate(Long.BYTES).putLong(0, applied));
            applied++;
        }

        @Override
        public ByteBuffer query(ByteBuffer request, long user) {
            return request;
        }

        @Override
        public void snapshot(DataOutputStream out) throws IOException {
            out.writeLong(applied);
            out.writeInt(state.length);
            out.write(state);
        }

        @Override
        public void restore(DataInputStream in) throws IOException {
            applied = in.readLong();
            state = new byte[in.readInt()];
            in.readFully(state);
        }
    }

    private static final class Book implements Service, OrderBook.Fills {
        private final OrderBook book = new OrderBook();
        private Context current;

        @Override
        public void apply(ByteBuffer order, Context context) {
            current = context;
            book.apply(context.session(), order.getLong(0), order.getLong(8), order.getLong(16), this);
            context.reply(book.message);
        }

        @Override
        public void send(long owner) {
            current.emit(null, book.message, owner);
        }

        @Override
        public void snapshot(DataOutputStream out) throws IOException {
            out.write(book.snapshot());
        }

        @Override
        public void restore(DataInputStream in) throws IOException {
            book.restore(in.readAllBytes());
        }
    }

    private LeatEcho(Caller caller, ProcessBuilder snapshot) {
        this.caller = caller;
        this.snapshot = snapshot.redirectErrorStream(true);
    }

    @Override
    boolean offer(ByteBuffer command) {
        return (isQuerying ? caller.offerQuery(command) : caller.offer(command)) != Caller.NO_ROOM;
    }

    @Override
    int poll(boolean mayWait) {
        return caller.poll(mayWait ? WAIT : Duration.ZERO, handler);
    }

    @Override
    void snapshot() throws IOException, InterruptedException {
        Process process = snapshot.start();
        if (process.waitFor() != 0) {
            throw new IOException(new String(process.getInputStream().readAllBytes(), UTF_8));
        }
    }

    @Override
    void answer(String[] words) throws Exception {
        switch (words[0]) {
            case "callers" -> new LeatCallers().measure(words);
            case "querier" -> {
                querier = new LeatQuerier(words);
                querier.start();
                System.out.println("{}");
            }
            case "querier-end" -> System.out.println("{\"rate\":" + querier.finish() + "}");
            case "count" ->
                System.out.println("{\"applied\":" + ByteBuffer.wrap(caller.call(new byte[0])).getLong() + "}");
            default -> super.answer(words);
        }
    }

    public static void main(String[] arguments) throws Exception {
        Path socket = Path.of(arguments[0]);
        if (arguments.length == 1) {
            Client.attach(socket).server("echo", () -> IS_BOOK ? new Book() : new Logic(),
                new ServerOptions().onRole(role -> System.out.println("role " + role))).run();
        } else {
            CallerOptions options = IS_BOOK ? new CallerOptions().pollEvents() : new CallerOptions();
            String gateway = System.getProperty("gateway");
            options = Boolean.getBoolean("direct") ? options.directReplies() : options;
            Caller caller = gateway != null ? Caller.connect("echo", options.gateways(gateway))
                : Client.attach(socket).service("echo", options);
            new LeatEcho(caller,
                new ProcessBuilder(arguments[1], "service", "snapshot", "echo", "--socket", arguments[0]))
                .serve(arguments[2]);
        }
    }
}
