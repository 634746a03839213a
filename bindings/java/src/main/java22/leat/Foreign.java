// SPDX-License-Identifier: Apache-2.0
package leat;

import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemoryLayout;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.SymbolLookup;
import java.lang.invoke.MethodHandle;
import java.nio.ByteBuffer;
import java.util.Collections;

/** Calls C through java.lang.foreign. It is the only class that needs Java 22. */
@SuppressWarnings("restricted")
final class Foreign implements Bridge {
    private final MethodHandle call = Linker.nativeLinker().downcallHandle(
        FunctionDescriptor.of(JAVA_LONG, Collections.nCopies(ARGUMENTS, JAVA_LONG).toArray(MemoryLayout[]::new)));

    @Override
    public MethodHandle find(String library, String name) {
        try {
            return SymbolLookup.libraryLookup(library, Arena.global()).find(name).map(call::bindTo).orElse(null);
        } catch (IllegalArgumentException absent) {
            return null;
        }
    }

    @Override
    public long address(ByteBuffer buffer) {
        return MemorySegment.ofBuffer(buffer).address();
    }

    @Override
    public ByteBuffer wrap(long address, int bytes) {
        return MemorySegment.ofAddress(address).reinterpret(bytes).asByteBuffer();
    }

    @Override
    public <T> Guarded<T> future(Guarded.Source source) {
        return new Guarded<>(source) {
            @Override
            public State state() {
                source.notice();
                return super.state();
            }
        };
    }
}
