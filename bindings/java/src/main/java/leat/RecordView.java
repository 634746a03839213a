// SPDX-License-Identifier: Apache-2.0
package leat;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.time.Instant;
import java.util.ArrayList;

/** A record in its reader's buffer. It is valid until the handler returns. Only {@link #copy} allocates. */
public final class RecordView {
    Memory buffer;
    long at;
    private ByteBuffer valueView;
    private ByteBuffer keyView;

    RecordView() { }

    void use(Memory memory) {
        buffer = memory.readOnly();
        valueView = buffer.bytes.duplicate();
        keyView = buffer.bytes.duplicate();
    }

    int field(int offset) {
        return buffer.getInt(at + offset);
    }

    private boolean has(int flag) {
        return (field(Abi.Flat.FLAGS) & flag) != 0;
    }

    /** The topic's partition, or 0 in a log. */
    public int partition() {
        return field(Abi.Flat.PARTITION);
    }

    /** The record's offset in its log or partition. */
    public long offset() {
        return buffer.getLong(at + Abi.Flat.OFFSET);
    }

    /** The log time, since 1970. */
    public long timeNanos() {
        return buffer.getLong(at + Abi.Flat.TIME_NS);
    }

    /** Whether the record has no value, which differs from an empty one. */
    public boolean isTombstone() {
        return has(Abi.FLAT_NULL);
    }

    /** A read-only buffer that has the value between its position and its limit. */
    public ByteBuffer value() {
        return frame(valueView, valueAt(), valueLength());
    }

    /** The same for the key. Null if the record has none. */
    public ByteBuffer key() {
        return has(Abi.FLAT_KEY) ? frame(keyView, keyAt(), keyLength()) : null;
    }

    private static ByteBuffer frame(ByteBuffer view, long from, int length) {
        return view.limit((int) from + length).position((int) from).order(ByteOrder.BIG_ENDIAN);
    }

    /** The read-only memory that holds the value and the key. */
    public MemorySegment buffer() {
        return buffer.segment();
    }

    /** Where the value begins in the buffer. */
    public long valueAt() {
        return at + field(Abi.Flat.SIZE);
    }

    /** The number of bytes in the value. */
    public int valueLength() {
        return field(Abi.Flat.VALUE_LENGTH);
    }

    /** Where the key begins in the buffer. */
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
            byte[] name = bytes(next + 8, buffer.getInt(next));
            byte[] value = bytes(next + 8 + name.length, buffer.getInt(next + 4));
            headers.add(new Header(new String(name, UTF_8), value));
            next += 8L + name.length + value.length;
        }
        var message = new Message(isTombstone() ? null : bytes(valueAt(), valueLength()),
            has(Abi.FLAT_KEY) ? bytes(keyAt(), keyLength()) : null, headers,
            has(Abi.FLAT_TIMED) ? Instant.EPOCH.plusNanos(buffer.getLong(at + Abi.Flat.CREATE_TIME_NS)) : null);
        return new LogRecord(partition(), offset(), Instant.EPOCH.plusNanos(timeNanos()), has(Abi.FLAT_TXN), message);
    }

    private byte[] bytes(long from, int length) {
        return buffer.toArray(from, length);
    }
}
