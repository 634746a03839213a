// SPDX-License-Identifier: Apache-2.0
package leat;

import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_INT_UNALIGNED;
import static java.lang.foreign.ValueLayout.JAVA_LONG;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.time.temporal.ChronoUnit.NANOS;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.time.Instant;
import java.util.List;

/** A growing buffer of flat records (leat/bulk.h). */
final class Flats {
    MemorySegment memory = Arena.ofAuto().allocate(1024, 8);
    long used;

    /** Adds a record with room for `restBytes` behind its value, and returns where it is. */
    long add(int log, int flags, long offset, int valueLength, long restBytes) {
        long at = used;
        long bytes = (restBytes + Abi.Flat.SIZEOF + valueLength + 7) & ~7L;
        if (at + bytes > memory.byteSize()) {
            LeatException.check(at + bytes > Integer.MAX_VALUE ? Abi.ETOOBIG : 0);
            memory = Arena.ofAuto().allocate(2 * (at + bytes), 8).copyFrom(memory);
        }
        used += bytes;
        memory.set(JAVA_INT, at + Abi.Flat.SIZE, Abi.Flat.SIZEOF);
        memory.set(JAVA_INT, at + Abi.Flat.BYTES, (int) bytes);
        memory.set(JAVA_INT, at + Abi.Flat.FLAGS, flags);
        memory.set(JAVA_INT, at + Abi.Flat.LOG, log);
        memory.set(JAVA_INT, at + Abi.Flat.VALUE_LENGTH, valueLength);
        memory.set(JAVA_INT, at + Abi.Flat.KEY_LENGTH, 0);
        memory.set(JAVA_INT, at + Abi.Flat.HEADER_COUNT, 0);
        memory.set(JAVA_LONG, at + Abi.Flat.OFFSET, offset);
        return at;
    }

    void add(int log, int flags, long offset, Message message) {
        int own = (message.value() == null ? Abi.FLAT_NULL : 0) | (message.key() == null ? 0 : Abi.FLAT_KEY)
            | (message.created() == null ? 0 : Abi.FLAT_TIMED);
        List<Header> headers = message.headers();
        long restBytes = length(message.key());
        for (int i = 0; i < headers.size(); i++) {
            restBytes += 8L + headers.get(i).name().getBytes(UTF_8).length + headers.get(i).value().length;
        }
        long at = add(log, flags | own, offset, length(message.value()), restBytes);
        memory.set(JAVA_INT, at + Abi.Flat.KEY_LENGTH, length(message.key()));
        memory.set(JAVA_INT, at + Abi.Flat.HEADER_COUNT, headers.size());
        if (message.created() != null) {
            memory.set(JAVA_LONG, at + Abi.Flat.CREATE_TIME_NS, Instant.EPOCH.until(message.created(), NANOS));
        }
        at = put(put(at + Abi.Flat.SIZEOF, message.value()), message.key());
        for (int i = 0; i < headers.size(); i++) {
            byte[] name = headers.get(i).name().getBytes(UTF_8);
            memory.set(JAVA_INT_UNALIGNED, at, name.length);
            memory.set(JAVA_INT_UNALIGNED, at + 4, headers.get(i).value().length);
            at = put(put(at + 8, name), headers.get(i).value());
        }
    }

    private static int length(byte[] bytes) {
        return bytes == null ? 0 : bytes.length;
    }

    private long put(long at, byte[] bytes) {
        if (bytes != null) {
            MemorySegment.copy(bytes, 0, memory, JAVA_BYTE, at, bytes.length);
        }
        return at + length(bytes);
    }
}
