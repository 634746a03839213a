// SPDX-License-Identifier: Apache-2.0
package leat;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.time.temporal.ChronoUnit.NANOS;

import java.time.Instant;
import java.util.List;

/** A growing buffer of flat records (leat/bulk.h). */
final class Flats {
    Memory memory = Memory.allocate(1024);
    long used;

    /** Adds a record with room for `restBytes` behind its value, and returns where it is. */
    long add(int log, int flags, long offset, int valueLength, long restBytes) {
        long at = used;
        long bytes = (restBytes + Abi.Flat.SIZEOF + valueLength + 7) & ~7L;
        if (at + bytes > memory.byteSize()) {
            LeatException.check(at + bytes > Integer.MAX_VALUE ? Abi.ETOOBIG : 0);
            memory = Memory.allocate(2 * (at + bytes)).put(0, memory.bytes);
        }
        used += bytes;
        memory.setInt(at + Abi.Flat.SIZE, Abi.Flat.SIZEOF);
        memory.setInt(at + Abi.Flat.BYTES, (int) bytes);
        memory.setInt(at + Abi.Flat.FLAGS, flags);
        memory.setInt(at + Abi.Flat.LOG, log);
        memory.setInt(at + Abi.Flat.VALUE_LENGTH, valueLength);
        memory.setInt(at + Abi.Flat.KEY_LENGTH, 0);
        memory.setInt(at + Abi.Flat.HEADER_COUNT, 0);
        memory.setLong(at + Abi.Flat.OFFSET, offset);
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
        memory.setInt(at + Abi.Flat.KEY_LENGTH, length(message.key()));
        memory.setInt(at + Abi.Flat.HEADER_COUNT, headers.size());
        if (message.created() != null) {
            memory.setLong(at + Abi.Flat.CREATE_TIME_NS, Instant.EPOCH.until(message.created(), NANOS));
        }
        at = put(put(at + Abi.Flat.SIZEOF, message.value()), message.key());
        for (int i = 0; i < headers.size(); i++) {
            byte[] name = headers.get(i).name().getBytes(UTF_8);
            memory.setInt(at, name.length);
            memory.setInt(at + 4, headers.get(i).value().length);
            at = put(put(at + 8, name), headers.get(i).value());
        }
    }

    private static int length(byte[] bytes) {
        return bytes == null ? 0 : bytes.length;
    }

    private long put(long at, byte[] bytes) {
        if (bytes != null) {
            memory.bytes.put((int) at, bytes);
        }
        return at + length(bytes);
    }
}
