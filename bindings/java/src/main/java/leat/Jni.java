// SPDX-License-Identifier: Apache-2.0
package leat;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.MethodType;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collections;

/** Calls C through libleat-jni. Each function needs a row in native/jni.c. */
final class Jni implements Bridge {
    private static final String LIBRARY = "libleat-jni.so.0";
    /** Java does not ask the dynamic linker where a library is. */
    private static final String FOLDERS = "/usr/local/lib/x86_64-linux-gnu:/usr/local/lib64:/usr/local/lib:"
        + "/usr/lib/x86_64-linux-gnu:/usr/lib64:/usr/lib";

    Jni() {
        String folders = String.join(":", System.getenv().getOrDefault("LD_LIBRARY_PATH", ""),
            System.getProperty("java.library.path", ""), FOLDERS);
        for (String folder : folders.split(":")) {
            Path file = Path.of(folder, LIBRARY).toAbsolutePath();
            if (!folder.isEmpty() && Files.exists(file)) {
                load(file);
                return;
            }
        }
        throw Native.missing("found no " + LIBRARY + ", which a build of Leat has only if `meson setup` found a JDK");
    }

    private static void load(Path file) {
        try {
            System.load(file.toString());
        } catch (UnsatisfiedLinkError error) {
            throw Native.missing(error.getMessage());
        }
    }

    @Override
    public MethodHandle find(String library, String name) {
        long function = symbol(terminated(library), terminated(name));
        var type = MethodType.methodType(long.class, Collections.nCopies(1 + ARGUMENTS, long.class));
        try {
            MethodHandle call = MethodHandles.lookup().findStatic(Jni.class, "call", type);
            return function == 0 ? null : MethodHandles.insertArguments(call, 0, function);
        } catch (ReflectiveOperationException error) {
            throw new AssertionError(error);
        }
    }

    private static ByteBuffer terminated(String ascii) {
        return ByteBuffer.allocateDirect(ascii.length() + 1).put(ascii.getBytes(UTF_8));
    }

    @Override
    public native long address(ByteBuffer buffer);

    @Override
    public native ByteBuffer wrap(long address, int bytes);

    private static native long symbol(ByteBuffer library, ByteBuffer name);

    private static native long call(long function, long a, long b, long c, long d, long e, long f, long g);
}
