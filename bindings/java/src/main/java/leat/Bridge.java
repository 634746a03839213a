// SPDX-License-Identifier: Apache-2.0
package leat;

import java.lang.invoke.MethodHandle;
import java.nio.ByteBuffer;

/** The way from Java to C: java.lang.foreign from Java 22 on, and otherwise JNI. */
interface Bridge {
    int ARGUMENTS = 7;

    /** A handle with ARGUMENTS longs that returns a long. Null if the library or the function is missing. */
    MethodHandle find(String library, String name);

    /** Of a direct buffer whose position is 0. */
    long address(ByteBuffer buffer);

    ByteBuffer wrap(long address, int bytes);

    default <T> Guarded<T> future(Guarded.Source source) {
        return new Guarded<>(source);
    }

    static Bridge choose() {
        try {
            return Runtime.version().feature() < 22 ? new Jni()
                : (Bridge) Class.forName("leat.Foreign").getDeclaredConstructor().newInstance();
        } catch (ReflectiveOperationException absent) {
            return new Jni(); // an older JDK has built the jar, or it was merged into another one
        }
    }
}
