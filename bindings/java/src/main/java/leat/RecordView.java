// SPDX-License-Identifier: Apache-2.0
package leat;

import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.lang.foreign.ValueLayout.JAVA_INT_UNALIGNED;
import static java.lang.foreign.ValueLayout.JAVA_LONG;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.lang.foreign.MemorySegment;
import java.time.Instant;
import java.util.ArrayList;

/** A record in its reader's buffer. It is valid until the handler returns. Only {@link #copy} allocates. */
public final class RecordView {
    MemorySegment buffer;
    long at;

    RecordView() { }

    int field(int offset) {
        return buffer.get(JAVA_INT_UNALIGNED, at + offset);
    }

    private boolean has(int flag) {
        return (field(Abi.Flat.FLAGS) & flag) != 0;
    }

    public int partition() {
        return field(Abi.Flat.PARTITION);
    }

    public long offset() {
        return buffer.get(JAVA_LONG, at + Abi.Flat.OFFSET);
    }

    /** The log time, since 1970. */
    public long timeNanos() {
        return buffer.get(JAVA_LONG, at + Abi.Flat.TIME_NS);
    }

    public boolean isTombstone() {
        return has(Abi.FLAT_NULL);
    }

    /** The read-only memory that holds the value and the key. */
    public MemorySegment buffer() {
        return buffer;
    }

    /** Where the value begins in the buffer. */
    public long valueAt() {
        return at + field(Abi.Flat.SIZE);
    }

    public int valueLength() {
        return field(Abi.Flat.VALUE_LENGTH);
    }

    public long keyAt() {
        return valueAt() + valueLength();
    }

    /** The length is -1 if the record has no key. */
    public int keyLength() {
        return has(Abi.FLAT_KEY) ? field(Abi.Flat.KEY_LENGTH) : -1;
    }

    /** The whole record, with its headers. */
    public LogRecord copy() {
        var headers = new ArrayList<Header>();
        long next = keyAt() + field(Abi.Flat.KEY_LENGTH);
        while (headers.size() < field(Abi.Flat.HEADER_COUNT)) {
            byte[] name = bytes(next + 8, buffer.get(JAVA_INT_UNALIGNED, next));
            byte[] value = bytes(next + 8 + name.length, buffer.get(JAVA_INT_UNALIGNED, next + 4));
            headers.add(new Header(new String(name, UTF_8), value));
            next += 8L + name.length + value.length;
        }
        var message = new Message(isTombstone() ? null : bytes(valueAt(), valueLength()),
            has(Abi.FLAT_KEY) ? bytes(keyAt(), keyLength()) : null, headers,
            has(Abi.FLAT_TIMED) ? Instant.EPOCH.plusNanos(buffer.get(JAVA_LONG, at + Abi.Flat.CREATE_TIME_NS)) : null);
        return new LogRecord(partition(), offset(), Instant.EPOCH.plusNanos(timeNanos()), has(Abi.FLAT_TXN), message);
    }

    private byte[] bytes(long from, int length) {
        return buffer.asSlice(from, length).toArray(JAVA_BYTE);
    }
}
