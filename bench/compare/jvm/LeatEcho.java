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
import leat.Client;
import leat.Context;
import leat.Reply;
import leat.ServerOptions;
import leat.Service;

/** The echo service on Leat. Arguments of a process: SOCKET. Of the caller: SOCKET LEAT_PROGRAM SERVER_PIDS. */
public final class LeatEcho extends Echo {
    private static final Duration WAIT = Duration.ofMillis(50);

    private final ProcessBuilder snapshot;
    private final Caller caller;
    private final Consumer<Reply> handler = reply -> {
        if (reply.error() != null) {
            throw reply.error();
        }
        take(reply.value().limit() < Long.BYTES ? 0 : reply.value().getLong(0), reply.value().limit());
    };

    private static final class Logic implements Service {
        private byte[] state = {};

        @Override
        public void apply(ByteBuffer command, Context context) {
            if (command.limit() == Integer.BYTES) {
                state = state(command.getInt(0));
            }
            context.reply(command);
        }

        @Override
        public void snapshot(DataOutputStream out) throws IOException {
            out.writeInt(state.length);
            out.write(state);
        }

        @Override
        public void restore(DataInputStream in) throws IOException {
            state = new byte[in.readInt()];
            in.readFully(state);
        }
    }

    private LeatEcho(Caller caller, ProcessBuilder snapshot) {
        this.caller = caller;
        this.snapshot = snapshot.redirectErrorStream(true);
    }

    @Override
    boolean offer(ByteBuffer command) {
        return caller.offer(command) != Caller.NO_ROOM;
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

    public static void main(String[] arguments) throws Exception {
        Client client = Client.attach(Path.of(arguments[0]));
        if (arguments.length == 1) {
            client.server("echo", Logic::new, new ServerOptions().onRole(role -> System.out.println("role " + role)))
                .run();
        } else {
            new LeatEcho(client.service("echo"),
                new ProcessBuilder(arguments[1], "service", "snapshot", "echo", "--socket", arguments[0]))
                .serve(arguments[2]);
        }
    }
}
