// SPDX-License-Identifier: Apache-2.0
package leat;

import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.ClosedByInterruptException;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.function.Predicate;

/**
 * A service that applies a command in two steps, so that no mistake in the first can stop its processes.
 *
 * @param <C> a decoded command
 */
public abstract class DecodingService<C> implements Service {
    private static final long STACK_BYTES = 16 << 20;
    private static final long STACK_BYTES_PER_BYTE = 1024;

    private final Decoder<C> decoder;

    /**
     * The first step, which is usually a static method.
     *
     * @param <C> a decoded command
     */
    @FunctionalInterface
    public interface Decoder<C> {
        /**
         * Parses and validates a command without the state, for the version in force. An exception rejects this
         * command alone. Its caller gets the text of an {@link InvalidCommandException}, and a fixed text for any
         * other. An {@link Error} or an interrupt depends on the process, and stops it instead. After a
         * {@link StackOverflowError}, it is first called again on a thread with room for any nesting of the command.
         */
        C decode(ByteBuffer command, long version) throws Exception;
    }

    /** As in {@code super(Counter::decode)}. */
    protected DecodingService(Decoder<C> decoder) {
        this.decoder = Objects.requireNonNull(decoder);
    }

    /** Handles what the decoder has returned. An exception stops the process. */
    protected abstract void execute(C command, Context context) throws Exception;

    /** Calls the decoder, and then {@link #execute} or {@link Context#reject}. */
    @Override
    public final void apply(ByteBuffer command, Context context) throws Exception {
        long version = context.version();
        C decoded;
        try {
            decoded = decode(command, version);
        } catch (Exception error) {
            if (hasCause(error, DecodingService::dependsOnProcess)) {
                throw error;
            } else if (error instanceof InvalidCommandException) {
                context.reject(error.getMessage());
            } else {
                Failures.log("the command at offset " + context.offset() + " is malformed", error);
                context.reject("the command is malformed");
            }
            return;
        }
        execute(decoded, context);
    }

    private C decode(ByteBuffer command, long version) throws Exception {
        int position = command.position();
        int limit = command.limit();
        ByteOrder order = command.order();
        try {
            return decoder.decode(command, version);
        } catch (Exception | StackOverflowError error) {
            if (!hasCause(error, StackOverflowError.class::isInstance)) {
                throw error;
            }
        }
        return decodeAgain(command.limit(limit).position(position).order(order), version);
    }

    /** The depth at which a stack ends varies with the JIT compiler's work, so it must not decide a rejection. */
    private C decodeAgain(ByteBuffer command, long version) throws Exception {
        // A copy, because an interrupt leaves the thread behind.
        ByteBuffer copy = ByteBuffer.allocateDirect(command.remaining()).put(command).flip().asReadOnlyBuffer()
            .order(command.order());
        var task = new FutureTask<>(() -> decoder.decode(copy, version));
        var thread = new Thread(null, task, "leat-decoder", STACK_BYTES + STACK_BYTES_PER_BYTE * copy.remaining());
        thread.setDaemon(true);
        thread.start();
        try {
            return task.get();
        } catch (ExecutionException failure) {
            if (failure.getCause() instanceof Error error) {
                throw error;
            }
            throw failure.getCause() instanceof Exception error ? error : failure;
        }
    }

    /** Whether another process might have decoded the command (BD21). */
    private static boolean dependsOnProcess(Throwable error) {
        return error instanceof Error || error instanceof InterruptedException
            || error instanceof InterruptedIOException || error instanceof ClosedByInterruptException
            || error instanceof ClassNotFoundException;
    }

    /** A parser may have wrapped the error that is sought. */
    private static boolean hasCause(Throwable error, Predicate<Throwable> isSought) {
        Set<Throwable> seen = Collections.newSetFromMap(new IdentityHashMap<>());
        for (Throwable link = error; link != null && seen.add(link); link = link.getCause()) {
            if (isSought.test(link)) {
                return true;
            }
        }
        return false;
    }
}
