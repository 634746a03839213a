// SPDX-License-Identifier: Apache-2.0
package leat;

import java.nio.ByteBuffer;
import java.util.Objects;

/**
 * A command's place in the node's shared memory. It holds old bytes, so write all of it. It works only within the
 * writer of {@link Caller#claim}, on that thread. Numbers are big-endian, as in a {@link ByteBuffer}.
 */
public final class Claim {
    /** Null outside the writer. */
    Thread thread;

    private ByteBuffer window;
    private long address;
    private int length;

    Claim() { }

    void begin(long at, int bytes) {
        window = Memory.window(at);
        address = at;
        length = bytes;
        thread = Thread.currentThread();
    }

    /** The number of bytes that were claimed. */
    public int length() {
        return length;
    }

    /** For codecs that wrap raw memory, such as Agrona's UnsafeBuffer. Nothing checks what they write, or when. */
    public long address() {
        locate(0, 0);
        return address;
    }

    /** Writes a byte at that index. Each put throws an {@link IndexOutOfBoundsException} outside the claim. */
    public Claim put(int at, byte value) {
        window.put(locate(at, 1), value);
        return this;
    }

    /** Writes two bytes at that index, and returns this claim. */
    public Claim putShort(int at, short value) {
        window.putShort(locate(at, Short.BYTES), Short.reverseBytes(value));
        return this;
    }

    /** Writes four bytes at that index, and returns this claim. */
    public Claim putInt(int at, int value) {
        window.putInt(locate(at, Integer.BYTES), Integer.reverseBytes(value));
        return this;
    }

    /** Writes eight bytes at that index, and returns this claim. */
    public Claim putLong(int at, long value) {
        window.putLong(locate(at, Long.BYTES), Long.reverseBytes(value));
        return this;
    }

    /** Copies the array to that index, and returns this claim. */
    public Claim put(int at, byte[] value) {
        window.put(locate(at, value.length), value);
        return this;
    }

    /** Copies the remaining bytes, and leaves the buffer's position. */
    public Claim put(int at, ByteBuffer value) {
        int bytes = value.remaining();
        window.put(locate(at, bytes), value, value.position(), bytes);
        return this;
    }

    private int locate(int at, int bytes) {
        if (thread != Thread.currentThread()) {
            throw new IllegalStateException("a claim works only within its writer, on that thread");
        }
        return Memory.index(address) + Objects.checkFromIndexSize(at, bytes, length);
    }
}
