// SPDX-License-Identifier: Apache-2.0
package leat;

import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.List;

/** A call of libleat (leat/async.h), from its start to its answer. */
final class Call {
    enum Effect { LOOKS, CHANGES }

    interface Starter {
        int start(long client, long timeoutNs, long retCall);
    }

    /** A copy of struct leat_answer. */
    record Answer(long value, long handle, List<MemorySegment> items) { }

    private Call() { }

    static Answer run(Connection connection, Effect effect, Starter starter) {
        return connection.get(() -> {
            long leftNs = connection.timeoutNs;
            int rc;
            while ((rc = starter.start(connection.client(), leftNs, connection.out.address())) == Abi.EAGAIN) {
                leftNs = connection.advanceWithin(leftNs);
            }
            LeatException.check(rc);
            long call = connection.out.get(JAVA_LONG, 0);
            try (Arena arena = Arena.ofConfined()) {
                return copy(await(connection, effect, call, arena.allocate(Abi.Answer.SIZEOF, 8)));
            } catch (LeatException error) {
                connection.dispatchIfBusy();
                throw connection.diagnose(error);
            } finally {
                if (connection.isOpen()) {
                    Native.CALL_CLOSE.call(call);
                }
            }
        });
    }

    private static MemorySegment await(Connection connection, Effect effect, long call, MemorySegment answer) {
        answer.set(JAVA_INT, Abi.Answer.SIZE, Abi.Answer.SIZEOF);
        connection.disarm();
        try {
            while (LeatException.check(Native.CALL_POLL.call(call, answer.address())) == 0) {
                connection.advance(Connection.FOREVER_NS);
                connection.client();
            }
            return answer;
        } catch (LeatException interruption) {
            throw effect == Effect.CHANGES ? new OutcomeUnknownException(interruption) : interruption;
        }
    }

    private static Answer copy(MemorySegment answer) {
        long value = answer.get(JAVA_LONG, Abi.Answer.VALUE);
        var error = LeatException.of(answer.get(JAVA_INT, Abi.Answer.OUTCOME), answer.get(JAVA_INT, Abi.Answer.ERROR),
            value, Settings.rename(Native.string(answer.get(JAVA_LONG, Abi.Answer.EXPLANATION))));
        if (error != null) {
            throw error;
        }
        var items = new ArrayList<MemorySegment>();
        long bytes = answer.get(JAVA_INT, Abi.Answer.ITEM_BYTES);
        for (int i = 0; i < answer.get(JAVA_INT, Abi.Answer.ITEM_COUNT); i++) {
            MemorySegment item = Native.MEMORY.asSlice(answer.get(JAVA_LONG, Abi.Answer.ITEMS) + i * bytes, bytes);
            items.add(MemorySegment.ofArray(item.toArray(JAVA_INT)));
        }
        return new Answer(value, answer.get(JAVA_LONG, Abi.Answer.HANDLE), items);
    }
}
