// SPDX-License-Identifier: Apache-2.0
package leat;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/** The arguments of one call into C. The close frees them. */
final class Scope implements AutoCloseable {
    private final List<Long> blocks = new ArrayList<>();

    Memory allocate(long size) {
        long address = Native.CALLOC.pointer(1, size + 1);
        if (address == 0) {
            throw new OutOfMemoryError("calloc of " + size + " bytes failed");
        }
        blocks.add(address);
        return Memory.at(address, size);
    }

    /** A terminated string. */
    Memory name(String name) {
        byte[] text = name.getBytes(UTF_8);
        if (text.length >= Abi.LONG_NAME_BYTES || name.indexOf(0) >= 0) {
            throw new IllegalArgumentException("a name has at most 255 bytes, and no zero byte");
        }
        return allocate(text.length + 1).put(0, ByteBuffer.wrap(text));
    }

    /** The address of a terminated copy, or 0 for null. */
    long text(String text) {
        if (text == null) {
            return 0;
        } else if (text.indexOf(0) >= 0) {
            throw new IllegalArgumentException("an option has a zero byte");
        }
        byte[] bytes = text.getBytes(UTF_8);
        return allocate(bytes.length + 1).put(0, ByteBuffer.wrap(bytes)).address();
    }

    @Override
    public void close() {
        blocks.forEach(Native.FREE::call);
    }
}
