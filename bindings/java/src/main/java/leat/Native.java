// SPDX-License-Identifier: Apache-2.0
package leat;

import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.lang.foreign.ValueLayout.JAVA_LONG;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemoryLayout;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.SymbolLookup;
import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandles;
import java.time.Duration;
import java.util.Arrays;
import java.util.Collections;
import java.util.concurrent.TimeUnit;

/** libleat's functions. Leat runs on x86-64, which passes every integer and pointer as 64 bits. */
@SuppressWarnings("restricted")
final class Native {
    private static final int ARGUMENTS_MAX = 7;
    private static final SymbolLookup LIBRARY = load();

    static final MemorySegment MEMORY = MemorySegment.NULL.reinterpret(Long.MAX_VALUE);
    static final Function SLEEP = find(Linker.nativeLinker().defaultLookup(), "poll", 3);
    static final Function ADMIN_START = find(LIBRARY, "leat_admin_start", 5);
    static final Function ATTACH = find(LIBRARY, "leat_attach", 2);
    static final Function BULK_APPEND = find(LIBRARY, "leat_bulk_append", 6);
    static final Function BULK_COMMIT_START = find(LIBRARY, "leat_bulk_commit_start", 7);
    static final Function BULK_ROUTE = find(LIBRARY, "leat_bulk_route", 3);
    static final Function CALL_CLOSE = find(LIBRARY, "leat_call_close", 1);
    static final Function CALL_POLL = find(LIBRARY, "leat_call_poll", 2);
    static final Function DETACH = find(LIBRARY, "leat_detach", 1);
    static final Function ERROR_NAME = find(LIBRARY, "leat_error_name", 1);
    static final Function ERROR_TEXT = find(LIBRARY, "leat_error_text", 1);
    static final Function FEED_CLOSE = find(LIBRARY, "leat_feed_close", 1);
    static final Function FEED_COMMIT_START = find(LIBRARY, "leat_feed_commit_start", 3);
    static final Function FEED_RENEW_START = find(LIBRARY, "leat_feed_renew_start", 3);
    static final Function FEED_OPEN_START = find(LIBRARY, "leat_feed_open_start", 4);
    static final Function FEED_PARTITIONS = find(LIBRARY, "leat_feed_partitions", 3);
    static final Function FEED_READ_INTO = find(LIBRARY, "leat_feed_read_into", 6);
    static final Function FEED_REWIND = find(LIBRARY, "leat_feed_rewind", 1);
    static final Function IN_FLIGHT = find(LIBRARY, "leat_in_flight", 1);
    static final Function LOG_END_START = find(LIBRARY, "leat_log_end_start", 5);
    static final Function NONBLOCKING = find(LIBRARY, "leat_nonblocking", 1);
    static final Function OUTCOME = find(LIBRARY, "leat_outcome", 1);
    static final Function POLL = find(LIBRARY, "leat_poll", 3);
    static final Function STATE = find(LIBRARY, "leat_state", 2);
    static final Function TOPIC_CLOSE = find(LIBRARY, "leat_topic_close", 1);
    static final Function TOPIC_OPEN_START = find(LIBRARY, "leat_topic_open_start", 4);
    static final Function TOPIC_REFRESH_START = find(LIBRARY, "leat_topic_refresh_start", 3);
    static final Function VERSION = find(LIBRARY, "leat_version", 0);
    static final Function WAIT = find(LIBRARY, "leat_wait", 4);
    static final Function WAKE = find(LIBRARY, "leat_wake", 1);

    private Native() { }

    /** The handle takes ARGUMENTS_MAX arguments, and drops those that the function lacks. */
    record Function(MethodHandle handle) {
        int call(long... arguments) {
            return (int) pointer(arguments);
        }

        long pointer(long... arguments) {
            long[] all = Arrays.copyOf(arguments, ARGUMENTS_MAX);
            return invoke(all[0], all[1], all[2], all[3], all[4], all[5], all[6]);
        }

        /** Allocates nothing. */
        int fast(long a, long b, long c, long d, long e, long f) {
            return (int) invoke(a, b, c, d, e, f, 0);
        }

        private long invoke(long a, long b, long c, long d, long e, long f, long g) {
            try {
                return (long) handle.invokeExact(a, b, c, d, e, f, g);
            } catch (RuntimeException | Error error) {
                throw error;
            } catch (Throwable error) {
                throw new AssertionError(error);
            }
        }
    }

    private static UnsatisfiedLinkError missing(String reason) {
        return new UnsatisfiedLinkError("leat needs libleat 0.4 or later (" + reason + "). Install Leat's Debian "
            + "package libleat0, or run `sudo meson install -C build` in Leat's source. For another prefix, set "
            + "LD_LIBRARY_PATH.");
    }

    private static SymbolLookup load() {
        try {
            return SymbolLookup.libraryLookup("libleat.so.0", Arena.global());
        } catch (IllegalArgumentException error) {
            throw missing(error.getMessage());
        }
    }

    private static Function find(SymbolLookup library, String name, int count) {
        var type = FunctionDescriptor.of(JAVA_LONG, Collections.nCopies(count, JAVA_LONG).toArray(MemoryLayout[]::new));
        var symbol = library.find(name).orElseThrow(() -> missing("it has no " + name));
        return new Function(MethodHandles.dropArguments(Linker.nativeLinker().downcallHandle(symbol, type), count,
            Collections.nCopies(ARGUMENTS_MAX - count, long.class)));
    }

    static String string(long address) {
        int length = 0;
        while (MEMORY.get(JAVA_BYTE, address + length) != 0) {
            length++;
        }
        return new String(MEMORY.asSlice(address, length).toArray(JAVA_BYTE), UTF_8);
    }

    static MemorySegment name(Arena arena, String name) {
        MemorySegment text = arena.allocateFrom(name);
        if (text.byteSize() > Abi.LONG_NAME_BYTES || name.indexOf(0) >= 0) {
            throw new IllegalArgumentException("a name has at most 255 bytes, and no zero byte");
        }
        return text;
    }

    static long unsigned(String name, long number) {
        if (number < 0) {
            throw new IllegalArgumentException(name + " is " + number + ", expected 0 or more");
        }
        return number;
    }

    /** Small enough to be added to System.nanoTime(). */
    static long nanoseconds(String name, Duration duration) {
        return Math.min(unsigned(name, TimeUnit.NANOSECONDS.convert(duration)), Connection.FOREVER_NS);
    }
}
