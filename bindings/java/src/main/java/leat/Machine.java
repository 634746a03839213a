// SPDX-License-Identifier: Apache-2.0
package leat;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.FileInputStream;
import java.io.FileOutputStream;
import java.io.IOException;
import java.lang.ref.Reference;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.function.Supplier;

/** A server of libleat-service, and the instances that its inputs go to. One thread uses it at a time. */
final class Machine<S extends Service> {
    private static final int PIECE_BYTES = 64 << 10;

    final Memory input = Memory.allocate(Abi.Input.SIZEOF);
    final long server;

    private final Supplier<S> factory;
    /** A harness also has the second one. */
    private final List<S> instances = new ArrayList<>(Collections.nCopies(2, null));
    private final Staging commands = new Staging();
    private final Run run = new Run();
    private final Context context;
    /** Of the last input. */
    private Throwable failure;

    /** The JDK's file streams would make a native copy of a whole array. */
    private static final class Sink extends FileOutputStream {
        Sink(String path) throws IOException {
            super(path);
        }

        @Override
        public void write(byte[] bytes, int at, int length) throws IOException {
            for (int left = length; left > 0; left -= PIECE_BYTES) {
                super.write(bytes, at + length - left, Math.min(left, PIECE_BYTES));
            }
        }
    }

    private static final class Source extends FileInputStream {
        Source(String path) throws IOException {
            super(path);
        }

        @Override
        public int read(byte[] bytes, int at, int length) throws IOException {
            return super.read(bytes, at, Math.min(length, PIECE_BYTES));
        }
    }

    Machine(Path socket, String name, int flags, long spinNs, Supplier<S> factory) {
        this.factory = factory;
        try (Scope arena = new Scope()) {
            Memory options = arena.allocate(Abi.ServerMixedOptions.SIZEOF);
            Memory why = arena.allocate(Native.Services.EXPLANATION_BYTES);
            Memory out = arena.allocate(Long.BYTES);
            options.setInt(Abi.ServerOptions.SIZE, Abi.ServerMixedOptions.SIZEOF);
            S sample = factory.get();
            options.setInt(Abi.ServerOptions.FLAGS, flags | (sample instanceof QueryHandler ? Abi.SERVER_QUERIES : 0));
            options.setLong(Abi.ServerOptions.SOCKET, socket == null ? 0 : arena.name(socket.toString()).address());
            options.setLong(Abi.ServerOptions.NAME, arena.name(name).address());
            options.setLong(Abi.ServerOptions.VERSION, Native.unsigned("version", sample.version()));
            options.setLong(Abi.ServerOptions.SPIN_NS, spinNs);
            options.setLong(Abi.ServerOptions.EXPLANATION, why.address());
            options.setLong(Abi.ServerOptions.EXPLANATION_BYTES, why.byteSize());
            options.setLong(Abi.ServerRunOptions.RUN, run.memory.address());
            options.setLong(Abi.ServerMixedOptions.CALLERS, run.callers.address());
            int rc = Native.Services.SERVER_OPEN.call(options.address(), out.address());
            if (rc < 0) {
                throw new LeatException(rc, 0, Native.string(why.address()));
            }
            server = out.getLong(0);
        }
        context = new Context(server, input, run);
    }

    static void log(String message, Throwable cause) {
        System.getLogger("leat").log(System.Logger.Level.ERROR, message, cause);
    }

    /** toString is the program's code too, and may throw or return null. */
    private static String describe(Throwable error) {
        try {
            return Objects.requireNonNull(error.toString());
        } catch (Throwable faulty) {
            return error.getClass().getName();
        }
    }

    void close() {
        Native.Services.SERVER_CLOSE.call(server);
        Reference.reachabilityFence(run);
    }

    S instance() {
        return instances.get(0);
    }

    int code() {
        return input.getInt(Abi.Input.CODE);
    }

    byte[] data() {
        return Memory.array(input.getLong(Abi.Input.DATA), input.getLong(Abi.Input.LENGTH));
    }

    String text() {
        return new String(data(), UTF_8);
    }

    /** Takes the next input, and gives it to the service if it is the service's. Returns its kind, 0 or EEND. */
    int step(long timeoutNs) {
        int rc = Native.Services.NEXT.fast(server, timeoutNs, input.address(), 0, 0, 0);
        if (rc == Abi.EEND) {
            return rc;
        } else if (rc < 0) {
            throw (LeatException) new LeatException(rc, 0, text()).initCause(failure);
        }
        int kind = input.getInt(Abi.Input.KIND);
        failure = null;
        run.index = 0;
        run.refresh();
        try {
            context.thread = kind < Abi.INPUT_SNAPSHOT || kind == Abi.INPUT_QUERY ? Thread.currentThread() : null;
            dispatch(kind, input.getInt(Abi.Input.INSTANCE));
        } catch (Throwable error) {
            failure = error;
            context.fail(describe(error));
            if (kind >= Abi.INPUT_SNAPSHOT) {
                log(kind == Abi.INPUT_SNAPSHOT ? "the snapshot failed" : "the restore failed", error);
            }
        } finally {
            context.thread = null;
        }
        return kind;
    }

    private void dispatch(int kind, int which) throws Exception {
        switch (kind) {
            case Abi.INPUT_COMMAND -> apply(instances.get(which));
            case Abi.INPUT_QUERY -> answer((QueryHandler) instances.get(which));
            case Abi.INPUT_TIMER -> instances.get(which).onTimer(input.getLong(Abi.Input.ID), context);
            case Abi.INPUT_SESSION_OPEN -> instances.get(which).onSessionOpen(text(), context);
            case Abi.INPUT_SESSION_CLOSE ->
                instances.get(which).onSessionClose(code() != Abi.CLOSED_BY_CALLER, context);
            case Abi.INPUT_VERSION -> instances.get(which).onVersion(context);
            case Abi.INPUT_SNAPSHOT -> snapshot(which);
            case Abi.INPUT_RESTORE -> restore(which);
            default -> { }
        }
    }

    private void apply(S service) throws Exception {
        long data = input.getLong(Abi.Input.DATA);
        for (int index = 0; index < run.count; index++) {
            service.apply(run.begin(index, data, commands), context);
        }
    }

    private void answer(QueryHandler handler) {
        long data = input.getLong(Abi.Input.DATA);
        long user = Integer.toUnsignedLong(input.getInt(Abi.Input.USER));
        for (int index = 0; index < run.count; index++) {
            try {
                context.reply(handler.query(run.begin(index, data, commands), user));
            } catch (Throwable error) {
                context.reject(describe(error));
                Failures.log("a query of uid " + user + " failed", error);
            }
        }
    }

    private void snapshot(int which) throws Exception {
        try (var out = new DataOutputStream(new BufferedOutputStream(new Sink(text())))) {
            instances.get(which).snapshot(out);
        }
    }

    private void restore(int which) throws Exception {
        instances.set(which, null); // the heap need not hold two states
        instances.set(which, factory.get());
        if (code() >= 0) {
            try (var in = new DataInputStream(new BufferedInputStream(new Source(text())))) {
                instances.get(which).restore(in);
            }
        }
    }
}
