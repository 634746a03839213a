// SPDX-License-Identifier: Apache-2.0
package leat;

import java.util.ArrayList;
import java.util.List;

/** Appends to several logs and topics atomically. Closing it before its commit discards it. */
public final class Transaction implements AutoCloseable {
    private final Connection connection;
    private final Member member;
    private final List<byte[]> records = new ArrayList<>();
    private final long revocations;
    private boolean hasEnded;

    Transaction(Connection connection, Member member) {
        this.connection = connection;
        this.member = member;
        revocations = member == null ? 0 : member.revocations.get();
    }

    /** Adds a copy of a record. */
    public Transaction append(Destination to, Message message) {
        return add(to, 0, 0, message);
    }

    /** Makes the commit depend on the log's next offset. */
    public Transaction expect(Log log, long offset) {
        return add(log, Abi.FLAT_EXPECT, Native.unsigned("offset", offset), Message.EMPTY);
    }

    /** Appends all records, or none. An error rewinds the member. */
    public void commit() {
        connection.run(() -> {
            checkOpen();
            if (member != null && member.hasAhead()) {
                throw new IllegalStateException("call next() after hasNext(), or the commit would skip that record");
            }
            hasEnded = true;
            connection.delivery.sendQueued(connection.timeoutNs);
        });
        if (member == null && records.isEmpty()) {
            return;
        }
        try (Scope arena = new Scope()) {
            long bytes = records.stream().mapToLong(record -> record.length).sum();
            LeatException.check(bytes > Integer.MAX_VALUE - 8 ? Abi.ETOOBIG : 0);
            Memory flats = arena.allocate(bytes);
            records.forEach(flats.bytes::put);
            Call.run(connection, Call.Effect.CHANGES, (client, ns, call) -> {
                long feed = member == null ? 0 : member.feed.handle();
                if (member != null && member.revocations.get() != revocations) {
                    return Abi.EREVOKED;
                }
                return bytes == 0 ? Native.FEED_COMMIT_START.call(feed, ns, call)
                    : Native.BULK_COMMIT_START.call(client, flats.address(), flats.byteSize(), feed, 0, ns, call);
            });
        } catch (LeatException error) {
            if (member != null) {
                member.counted(error.code);
                connection.run(member::tryRewind);
            }
            throw error;
        }
    }

    /** Discards the transaction and rewinds its member. After a commit it does nothing. */
    @Override
    public void close() {
        connection.run(() -> {
            if (!hasEnded && member != null) {
                member.tryRewind();
            }
            hasEnded = true;
        });
    }

    private void checkOpen() {
        connection.client();
        if (hasEnded) {
            throw LeatException.closed("transaction");
        }
    }

    private Transaction add(Destination to, int flags, long offset, Message message) {
        if (to.connection != connection) {
            throw new IllegalArgumentException("a transaction takes only the logs and topics of its own client");
        }
        connection.run(() -> {
            checkOpen();
            Flats flats = connection.scratch;
            flats.used = 0;
            flats.add(to.log, flags, offset, message);
            to.route(flats);
            records.add(flats.memory.toArray(0, flats.used));
        });
        return this;
    }
}
