// SPDX-License-Identifier: Apache-2.0
package leat;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.List;

/** A call of libleat (leat/async.h), from its start to its answer. */
final class Call {
    enum Effect { LOOKS, CHANGES }

    interface Starter {
        int start(long client, long timeoutNs, long retCall);
    }

    /** A copy of struct leat_answer. */
    record Answer(long value, long handle, List<ByteBuffer> items) { }

    private Call() { }

    static Answer run(Connection connection, Effect effect, Starter starter) {
        return connection.get(() -> {
            long leftNs = connection.timeoutNs;
            int rc;
            while ((rc = starter.start(connection.client(), leftNs, connection.out.address())) == Abi.EAGAIN) {
                leftNs = connection.advanceWithin(leftNs);
            }
            LeatException.check(rc);
            long call = connection.out.getLong(0);
            try (Scope arena = new Scope()) {
                return copy(await(connection, effect, call, arena.allocate(Abi.Answer.SIZEOF)));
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

    private static Memory await(Connection connection, Effect effect, long call, Memory answer) {
        answer.setInt(Abi.Answer.SIZE, Abi.Answer.SIZEOF);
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

    private static Answer copy(Memory answer) {
        long value = answer.getLong(Abi.Answer.VALUE);
        var error = LeatException.of(answer.getInt(Abi.Answer.OUTCOME), answer.getInt(Abi.Answer.ERROR),
            value, Settings.rename(Native.string(answer.getLong(Abi.Answer.EXPLANATION))));
        if (error != null) {
            throw error;
        }
        var items = new ArrayList<ByteBuffer>();
        long bytes = answer.getInt(Abi.Answer.ITEM_BYTES);
        for (int i = 0; i < answer.getInt(Abi.Answer.ITEM_COUNT); i++) {
            byte[] item = Memory.array(answer.getLong(Abi.Answer.ITEMS) + i * bytes, bytes);
            items.add(ByteBuffer.wrap(item).order(ByteOrder.nativeOrder()));
        }
        return new Answer(value, answer.getLong(Abi.Answer.HANDLE), items);
    }
}
