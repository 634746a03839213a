// SPDX-License-Identifier: Apache-2.0
package leat;

import java.util.List;
import java.util.concurrent.CompletableFuture;

/** An ordered sequence of records. */
public final class Log extends Destination {
    Log(Connection connection, String name, int log, Level level) {
        super(connection, name, log, null, level);
    }

    /** A handle whose appends and readers use that level. An opened log is durable. */
    public Log withLevel(Level other) {
        return new Log(connection, name(), log, other);
    }

    /** Appends only if the log's next offset is this one. */
    public Position appendAt(long offset, Message message) {
        return appendBatchAt(offset, List.of(message));
    }

    /** {@link #appendAsync} with a condition. */
    public CompletableFuture<Position> appendAtAsync(long offset, Message message) {
        return appendAsync(List.of(message), Abi.FLAT_AT, Native.unsigned("offset", offset));
    }

    /**
     * {@link #appendAtAsync} for a pipeline that stops at its first failed condition. The client's previous append to
     * the log must also have met a condition, and must end at this offset.
     */
    public CompletableFuture<Position> appendChainedAsync(long offset, Message message) {
        return appendAsync(List.of(message), Abi.FLAT_AT, Native.unsigned("offset", offset) | Abi.CHAINED);
    }

    /** Appends up to 1,024 records atomically, and returns the last one's position. */
    public Position appendBatch(List<Message> messages) {
        return append(List.copyOf(messages), 0, 0);
    }

    /** {@link #appendBatch} with a condition. */
    public Position appendBatchAt(long offset, List<Message> messages) {
        return append(List.copyOf(messages), Abi.FLAT_AT, Native.unsigned("offset", offset));
    }

    /** Shuts out all clients with a lower epoch. */
    public void fence(long epoch) {
        append(List.of(Message.EMPTY), Abi.FLAT_FENCE, Native.unsigned("epoch", epoch));
    }

    /** The next offset. It covers every append that any node acknowledged before the call. */
    public long end() {
        return Call.run(connection, Call.Effect.LOOKS,
            (client, ns, call) -> Native.LOG_END_START.call(client, log, level.ack, ns, call)).value();
    }
}
