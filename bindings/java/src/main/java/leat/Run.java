// SPDX-License-Identifier: Apache-2.0
package leat;

import java.nio.ByteBuffer;

/** The commands that one input stands for, and the actions that wait for the next call into C (leat/server.h). */
final class Run {
    static final int NO_KEY = (int) Abi.RUN_NO_KEY;

    final Memory memory = Memory.allocate(Abi.ServerRun.SIZEOF);
    final ByteBuffer bytes = memory.bytes;
    final Memory callers = Memory.allocate(Abi.RUN_COMMANDS * Abi.RunCaller.SIZEOF);
    /** 0 unless the input is a command. */
    int count;
    int index;

    private boolean hasReply;
    private int actionBytes;
    private int reservedBytes;

    /** Follows each call into C, which takes the actions and may shorten the run. */
    void refresh() {
        count = bytes.getInt(Abi.ServerRun.COUNT);
        actionBytes = bytes.getInt(Abi.ServerRun.ACTION_BYTES);
    }

    /** Begins a command, and returns a copy of it. `data` is the input's. */
    ByteBuffer begin(int next, long data, Staging staging) {
        long row = bytes.getLong(Abi.ServerRun.COMMANDS + next * Abi.RunCommand.SIZEOF);
        index = next;
        hasReply = false;
        bytes.putInt(Abi.ServerRun.INDEX, next);
        return staging.load(data + (int) (row >>> 8 * Abi.RunCommand.AT), (int) (row >>> 8 * Abi.RunCommand.LENGTH));
    }

    /** The session of the present command, or 0 if that is the input's. */
    long session() {
        return index == 0 ? 0 : callers.getLong(index * Abi.RunCaller.SIZEOF + Abi.RunCaller.SESSION);
    }

    /** The uid of {@link #session}. */
    int user() {
        return callers.getInt(index * Abi.RunCaller.SIZEOF + Abi.RunCaller.USER);
    }

    /** Returns where in {@link #bytes} the key and the data belong, or 0 if C must take the action now (BD15). */
    int reserve(int kind, int keyLength, int length, long id) {
        long extent = (Abi.RunAction.SIZEOF + 7L + Math.max(keyLength, 0) + length) & -8;
        boolean isRepeated = hasReply && kind != Abi.ACT_EMIT;
        hasReply |= kind != Abi.ACT_EMIT;
        if (count == 0 || isRepeated || extent > Abi.RUN_ACTION_BYTES - actionBytes) {
            return 0;
        }
        int at = Abi.ServerRun.ACTIONS + actionBytes;
        reservedBytes = (int) extent;
        bytes.putLong(at + Abi.RunAction.INDEX, (long) kind << 32 | index); // two fields for one bounds check
        bytes.putLong(at + Abi.RunAction.LENGTH, (long) keyLength << 32 | length);
        bytes.putLong(at + Abi.RunAction.ID, id);
        return at + Abi.RunAction.SIZEOF;
    }

    /** The reserved action is complete. */
    void commit() {
        actionBytes += reservedBytes;
        bytes.putInt(Abi.ServerRun.ACTION_BYTES, actionBytes);
    }
}
