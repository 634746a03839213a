// SPDX-License-Identifier: Apache-2.0
package leat;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;

/** Memory that Java and C share. A program never gets a buffer over memory that C can free. */
final class Memory {
    private static final long WINDOW_STEP = 1 << 30;
    private static final int WINDOW_BYTES = Integer.MAX_VALUE - 8;
    /** Overlapping views of the address space, so that following a pointer allocates nothing. */
    private static volatile Memory[] windows = {};

    final ByteBuffer bytes;
    private final long address;
    private MemorySegment segment;

    private Memory(ByteBuffer bytes, long address) {
        this.bytes = bytes.order(ByteOrder.nativeOrder());
        this.address = address;
    }

    /** Zeros, aligned as by malloc. The garbage collector frees them. */
    static Memory allocate(long size) {
        ByteBuffer bytes = ByteBuffer.allocateDirect((int) Math.min(size, Integer.MAX_VALUE));
        return new Memory(bytes, MemorySegment.ofBuffer(bytes).address());
    }

    /** C's memory. */
    @SuppressWarnings("restricted")
    static Memory at(long address, long size) {
        return new Memory(MemorySegment.ofAddress(address).reinterpret(Math.toIntExact(size)).asByteBuffer(), address);
    }

    /** Has the address at {@link #index}, and about 1 GiB behind it. Its position and order must not change. */
    static ByteBuffer window(long address) {
        Memory[] known = windows;
        for (Memory window : known) {
            if (window.address == (address & -WINDOW_STEP)) {
                return window.bytes;
            }
        }
        Memory[] more = Arrays.copyOf(known, known.length + 1);
        more[known.length] = at(address & -WINDOW_STEP, WINDOW_BYTES);
        windows = more; // a window that is lost in a race is made again
        return more[known.length].bytes;
    }

    static int index(long address) {
        return (int) (address & WINDOW_STEP - 1);
    }

    /** A copy of C's memory. */
    static byte[] array(long address, long length) {
        byte[] copy = new byte[(int) length];
        if (length > 0) {
            window(address).get(index(address), copy);
        }
        return copy;
    }

    static String string(ByteBuffer bytes, int at) {
        int length = 0;
        while (bytes.get(at + length) != 0) {
            length++;
        }
        return UTF_8.decode(bytes.slice(at, length)).toString();
    }

    long address() {
        return address;
    }

    long byteSize() {
        return bytes.capacity();
    }

    int getInt(long at) {
        return bytes.getInt((int) at);
    }

    long getLong(long at) {
        return bytes.getLong((int) at);
    }

    void setInt(long at, int value) {
        bytes.putInt((int) at, value);
    }

    void setLong(long at, long value) {
        bytes.putLong((int) at, value);
    }

    /** Copies the remaining bytes, and leaves the position of `from`. */
    Memory put(long at, ByteBuffer from) {
        bytes.put((int) at, from, from.position(), from.remaining());
        return this;
    }

    byte[] toArray(long at, long length) {
        byte[] copy = new byte[(int) length];
        bytes.get((int) at, copy);
        return copy;
    }

    Memory readOnly() {
        return new Memory(bytes.asReadOnlyBuffer(), address);
    }

    MemorySegment segment() {
        if (segment == null) {
            segment = MemorySegment.ofBuffer(bytes);
        }
        return segment;
    }
}
