// SPDX-License-Identifier: Apache-2.0
package leat;

import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedByInterruptException;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.Objects;
import java.util.Set;

/**
 * A service that applies a command in two steps, so that no mistake in the first can stop its processes.
 *
 * @param <C> a decoded command
 */
public abstract class DecodingService<C> implements Service {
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
         * other. An {@link Error} or an interrupt depends on the process, and stops it instead.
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
            decoded = decoder.decode(command, version);
        } catch (Exception error) {
            if (dependsOnProcess(error)) {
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

    /** Whether another process might have decoded the command. A parser may have wrapped such an error (BD21). */
    private static boolean dependsOnProcess(Exception error) {
        Set<Throwable> seen = Collections.newSetFromMap(new IdentityHashMap<>());
        for (Throwable link = error; link != null && seen.add(link); link = link.getCause()) {
            if (link instanceof Error || link instanceof InterruptedException || link instanceof InterruptedIOException
                || link instanceof ClosedByInterruptException || link instanceof ClassNotFoundException) {
                return true;
            }
        }
        return false;
    }
}
