// SPDX-License-Identifier: Apache-2.0
package java.lang.foreign;

import java.nio.Buffer;

/** Declares a part of Java 22's interface to a compiler for Java 17. It is not in the jar. */
public interface MemorySegment {
    long byteSize();

    static MemorySegment ofBuffer(Buffer buffer) {
        throw new LinkageError();
    }

    static void copy(MemorySegment from, long fromAt, MemorySegment to, long toAt, long bytes) {
        throw new LinkageError();
    }
}
