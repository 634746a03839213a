// SPDX-License-Identifier: Apache-2.0
package leat;

import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.SymbolLookup;
import java.lang.invoke.MethodHandle;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.NoSuchElementException;
import java.util.concurrent.TimeUnit;

/** libleat's functions. Leat runs on x86-64, which passes every integer and pointer as 64 bits. */
@SuppressWarnings("restricted")
final class Native {
    private static final String LIBC = "libc.so.6";
    private static final String LIBRARY = "libleat.so.0";
    private static final int ARGUMENTS = 7;
    private static final MethodHandle CALL = Linker.nativeLinker().downcallHandle(
        FunctionDescriptor.of(JAVA_LONG, JAVA_LONG, JAVA_LONG, JAVA_LONG, JAVA_LONG, JAVA_LONG, JAVA_LONG, JAVA_LONG));

    static final Function CALLOC = find(LIBC, "calloc");
    static final Function FREE = find(LIBC, "free");
    static final Function SLEEP = find(LIBC, "poll");
    static final Function ADMIN_START = find(LIBRARY, "leat_admin_start");
    static final Function ATTACH = find(LIBRARY, "leat_attach");
    static final Function BULK_APPEND = find(LIBRARY, "leat_bulk_append");
    static final Function BULK_COMMIT_START = find(LIBRARY, "leat_bulk_commit_start");
    static final Function BULK_ROUTE = find(LIBRARY, "leat_bulk_route");
    static final Function CALL_CLOSE = find(LIBRARY, "leat_call_close");
    static final Function CALL_POLL = find(LIBRARY, "leat_call_poll");
    static final Function DETACH = find(LIBRARY, "leat_detach");
    static final Function ERROR_NAME = find(LIBRARY, "leat_error_name");
    static final Function ERROR_TEXT = find(LIBRARY, "leat_error_text");
    static final Function FEED_BOOKMARKS = find(LIBRARY, "leat_feed_bookmarks");
    static final Function FEED_CLOSE = find(LIBRARY, "leat_feed_close");
    static final Function FEED_COMMIT_START = find(LIBRARY, "leat_feed_commit_start");
    static final Function FEED_RENEW_START = find(LIBRARY, "leat_feed_renew_start");
    static final Function FEED_OPEN_START = find(LIBRARY, "leat_feed_open_start");
    static final Function FEED_PARTITIONS = find(LIBRARY, "leat_feed_partitions");
    static final Function FEED_READ_INTO = find(LIBRARY, "leat_feed_read_into");
    static final Function FEED_REWIND = find(LIBRARY, "leat_feed_rewind");
    static final Function IN_FLIGHT = find(LIBRARY, "leat_in_flight");
    static final Function LOG_END_START = find(LIBRARY, "leat_log_end_start");
    static final Function NONBLOCKING = find(LIBRARY, "leat_nonblocking");
    static final Function OUTCOME = find(LIBRARY, "leat_outcome");
    static final Function POLL = find(LIBRARY, "leat_poll");
    static final Function STATE = find(LIBRARY, "leat_state");
    static final Function TOPIC_CLOSE = find(LIBRARY, "leat_topic_close");
    static final Function TOPIC_OPEN_START = find(LIBRARY, "leat_topic_open_start");
    static final Function TOPIC_REFRESH_START = find(LIBRARY, "leat_topic_refresh_start");
    static final Function VERSION = find(LIBRARY, "leat_version");
    static final Function WAIT = find(LIBRARY, "leat_wait");
    static final Function WAKE = find(LIBRARY, "leat_wake");

    private Native() { }

    /** Loaded at its first use. */
    static final class Services {
        static final String LIBRARY = "libleat-service.so.0";
        static final int EXPLANATION_BYTES = 800;
        static final Function SERVER_OPEN = find(LIBRARY, "leat_server_open");
        static final Function SERVER_CLOSE = find(LIBRARY, "leat_server_close");
        static final Function NEXT = find(LIBRARY, "leat_server_next");
        static final Function ACT = find(LIBRARY, "leat_server_act");
        static final Function ASK = find(LIBRARY, "leat_server_ask");
        static final Function FEED = find(LIBRARY, "leat_server_feed");
        static final Function CALLER_OPEN = find(LIBRARY, "leat_caller_open");
        static final Function CALLER_CLOSE = find(LIBRARY, "leat_caller_close");
        static final Function OFFER = find(LIBRARY, "leat_caller_offer");
        static final Function CLAIM = find(LIBRARY, "leat_caller_claim");
        static final Function POLL = find(LIBRARY, "leat_caller_poll");
        static final Function ADD = find(LIBRARY, "leat_caller_add");
        static final Function POLL_SESSIONS = find(LIBRARY, "leat_caller_poll_sessions");
        static final Function SUBMIT = find(LIBRARY, "leat_caller_submit");
        static final Function OUTPUT_DECODE = find(LIBRARY, "leat_output_decode");

        private Services() { }
    }

    /** A function ignores surplus arguments. */
    record Function(MethodHandle handle) {
        int call(long... arguments) {
            return (int) pointer(arguments);
        }

        long pointer(long... arguments) {
            long[] all = Arrays.copyOf(arguments, ARGUMENTS);
            return invoke(all[0], all[1], all[2], all[3], all[4], all[5], all[6]);
        }

        /** Allocates nothing. */
        int fast(long a, long b, long c, long d, long e, long f) {
            return (int) invoke(a, b, c, d, e, f, 0);
        }

        long invoke(long a, long b, long c, long d, long e, long f, long g) {
            try {
                return (long) handle.invokeExact(a, b, c, d, e, f, g);
            } catch (RuntimeException | Error error) {
                throw error;
            } catch (Throwable error) {
                throw new AssertionError(error);
            }
        }
    }

    static Function find(String library, String name) {
        try {
            return new Function(CALL.bindTo(SymbolLookup.libraryLookup(library, Arena.global()).findOrThrow(name)));
        } catch (IllegalArgumentException | NoSuchElementException absent) {
            throw new UnsatisfiedLinkError("leat needs libleat 0.6 or later (found no " + library + " with " + name
                + "). Install Leat's Debian package libleat0, or run `sudo ninja -C build install` in Leat's source. "
                + "For another prefix, set LD_LIBRARY_PATH.");
        }
    }

    static String string(long address) {
        return Memory.string(Memory.window(address), Memory.index(address));
    }

    static long unsigned(String name, long number) {
        if (number < 0) {
            throw new IllegalArgumentException(name + " is " + number + ", expected 0 or more");
        }
        return number;
    }

    /** A call's deadline in log time. 0 stands for none, so the earliest one is 1. */
    static long deadline(Instant time) {
        return Math.max(1, TimeUnit.NANOSECONDS.convert(Duration.between(Instant.EPOCH, time)));
    }

    /** Small enough to be added to System.nanoTime(). */
    static long nanoseconds(String name, Duration duration) {
        return Math.min(unsigned(name, TimeUnit.NANOSECONDS.convert(duration)), Connection.FOREVER_NS);
    }
}
