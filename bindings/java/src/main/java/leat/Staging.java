// SPDX-License-Identifier: Apache-2.0
package leat;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/** A reused buffer for one value on its way to C or from it. */
final class Staging {
    private Memory memory = Memory.allocate(256);
    private ByteBuffer view = memory.bytes.asReadOnlyBuffer();
    /** Of the last load. */
    private ByteBuffer window;
    private long windowAddress = -1;

    private Memory room(int length) {
        if (length > memory.byteSize()) {
            memory = Memory.allocate(Math.max(length, 2 * memory.byteSize()));
            view = memory.bytes.asReadOnlyBuffer();
        }
        return memory;
    }

    /** The address of a copy of the remaining bytes. */
    long store(ByteBuffer value) {
        return room(value.remaining()).put(0, value).address();
    }

    long store(byte[] value) {
        room(value.length).bytes.put(0, value);
        return memory.address();
    }

    /** A copy of C's memory, which stays readable for as long as a program keeps it. */
    ByteBuffer load(long address, long length) {
        if (length > 0) {
            int index = Memory.index(address);
            if (address - index != windowAddress) {
                window = Memory.window(address);
                windowAddress = address - index;
            }
            room((int) length).bytes.put(0, window, index, (int) length);
        }
        return view.clear().limit((int) length).order(ByteOrder.BIG_ENDIAN);
    }
}
