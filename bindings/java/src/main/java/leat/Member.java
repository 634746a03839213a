// SPDX-License-Identifier: Apache-2.0
package leat;

import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;

/** Reads its group's share of a topic. Read or renew twice in each lease. */
public final class Member extends Reader {
    final AtomicLong revocations = new AtomicLong();

    Member(Connection connection, long feed) {
        super(connection, feed, true, null);
    }

    /** A commit covers all that libleat has returned. */
    @Override
    int readAhead() {
        return 1;
    }

    @Override
    int counted(int code) {
        if (code == Abi.EREVOKED) {
            revocations.incrementAndGet();
        }
        return code;
    }

    /** Begins a new lease, without reading or committing. Any thread may call it. */
    public void renew() {
        try {
            Call.run(connection, Call.Effect.LOOKS,
                (client, ns, call) -> Native.FEED_RENEW_START.call(feed.handle(), ns, call));
        } catch (LeatException error) {
            counted(error.code);
            throw error;
        }
    }

    /** Stores the offsets behind all records that the member has given. An error rewinds it. */
    public void commit() {
        transaction().commit();
    }

    /** A transaction that also commits the member's offsets. It cannot commit once the member is revoked. */
    public Transaction transaction() {
        return new Transaction(connection, this);
    }

    /** Goes back to the committed offsets. */
    public void rewind() {
        connection.run(() -> LeatException.check(tryRewind()));
    }

    int tryRewind() {
        dropAhead();
        return feed.isOpen() ? Native.FEED_REWIND.call(feed.handle()) : Abi.ECLOSED;
    }

    /** Those that the member reads now. */
    public List<Integer> partitions() {
        return connection.get(() -> {
            try (Scope arena = new Scope()) {
                int count = Native.FEED_PARTITIONS.call(feed.handle(), 0, 0);
                Memory partitions = arena.allocate(4L * count);
                Native.FEED_PARTITIONS.call(feed.handle(), partitions.address(), count);
                return IntStream.range(0, count).mapToObj(i -> partitions.getInt(4L * i)).toList();
            }
        });
    }
}
