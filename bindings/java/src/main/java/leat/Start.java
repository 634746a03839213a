// SPDX-License-Identifier: Apache-2.0
package leat;

import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.TimeUnit;

/** Where a reader begins. */
public final class Start {
    /** At the oldest record. */
    public static final Start FIRST = new Start(Abi.FROM_START, 0);
    /** With the next record that is appended. */
    public static final Start END = new Start(Abi.FROM_END, 0);

    final int from;
    final long value;
    /** Null unless it is one. */
    final byte[] bookmark;

    private Start(int from, long value) {
        this(from, value, null);
    }

    private Start(int from, long value, byte[] bookmark) {
        this.from = from;
        this.value = value;
        this.bookmark = bookmark;
    }

    /**
     * At what {@link Reader#bookmark} has returned, or at the contents of a file of {@code leat tail --bookmark}. The
     * reader misses no record, or throws {@link LeatException.Reason#ROLLED_BACK}.
     */
    public static Start bookmark(byte[] bookmark) {
        return new Start(Abi.FROM_OFFSET, 0, bookmark.clone());
    }

    /** At this offset, in each partition. */
    public static Start offset(long offset) {
        return new Start(Abi.FROM_OFFSET, Native.unsigned("offset", offset));
    }

    /** At the first record whose log time is not before this one. */
    public static Start time(Instant time) {
        long sinceNs = TimeUnit.NANOSECONDS.convert(Duration.between(Instant.EPOCH, time));
        return new Start(Abi.FROM_TIME, Math.max(0, sinceNs));
    }
}
