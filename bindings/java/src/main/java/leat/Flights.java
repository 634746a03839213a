// SPDX-License-Identifier: Apache-2.0
package leat;

import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.function.LongSupplier;

/** Who gets the results of a client's appends. An append's `user` is its receiver's index, and below it a tag. */
final class Flights {
    /** Its methods run under the client's lock. */
    abstract static class Receiver {
        private int index;
        private int inFlight;

        /** The offset is -1 if it is not known. The error is null for a success. */
        abstract void end(int tag, long offset, LeatException error);

        /** Ends all its appends that are in flight. */
        abstract void abandon(LeatException error);

        /** Counts those of its present appends that a flush still waits for. */
        abstract LongSupplier unended(boolean isLast);
    }

    private Receiver[] receivers = {};
    private int[] free = {};
    private int freeCount;

    /** The `user` for an append that is started before the lock is released. */
    long user(Receiver receiver, int tag) {
        if (freeCount == 0) {
            int old = receivers.length;
            receivers = Arrays.copyOf(receivers, 2 * old + 16);
            free = new int[receivers.length];
            for (int i = old; i < receivers.length; i++) {
                free[freeCount++] = i;
            }
        }
        return (long) (receiver.inFlight > 0 ? receiver.index : free[freeCount - 1]) << 32 | tag;
    }

    void started(Receiver receiver, int count) {
        receiver.inFlight += count;
        if (receiver.inFlight == count) {
            receiver.index = free[--freeCount];
            receivers[receiver.index] = receiver;
        }
    }

    void finish(Memory results, int count) {
        for (int i = 0; i < count; i++) {
            long at = (long) i * Abi.Result.SIZEOF;
            long user = results.getLong(at + Abi.Result.USER);
            int code = results.getInt(at + Abi.Result.ERROR);
            Receiver receiver = receivers[(int) (user >>> 32)];
            if (--receiver.inFlight == 0) {
                receivers[receiver.index] = null;
                free[freeCount++] = receiver.index;
            }
            LeatException error = code == 0 ? null : LeatException.of(Native.OUTCOME.call(code), code,
                results.getLong(at + Abi.Result.DETAIL), "");
            receiver.end((int) user, results.getLong(at + Abi.Result.OFFSET), error);
        }
    }

    List<LongSupplier> unended(boolean isLast) {
        return Arrays.stream(receivers).filter(Objects::nonNull).map(receiver -> receiver.unended(isLast)).toList();
    }

    void abandon() {
        for (Receiver receiver : receivers) {
            if (receiver != null) {
                receiver.abandon(new OutcomeUnknownException(LeatException.closed("client")));
            }
        }
    }
}
