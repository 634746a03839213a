// SPDX-License-Identifier: Apache-2.0
package leat;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.HexFormat;

/** A bookmark's bytes: a struct leat_bookmark for each partition (BD18). */
final class Bookmarks {
    final byte[] bytes;
    private final ByteBuffer fields;

    private Bookmarks(byte[] bytes) {
        this.bytes = bytes;
        this.fields = ByteBuffer.wrap(bytes).order(ByteOrder.nativeOrder());
    }

    /** The subject is "log NAME" or "topic NAME". libleat checks each partition's fields. */
    static Bookmarks parse(byte[] saved, String subject) {
        String[] lines = new String(saved, UTF_8).replaceFirst("^\\uFEFF?\\s*", "").split("\\s*\n", 2);
        byte[] bytes = saved.clone();
        if (lines[0].equals("leat bookmarks of " + subject)) {
            try {
                bytes = HexFormat.of().parseHex(lines.length == 2 ? lines[1].replaceAll("\\s", "") : "");
            } catch (IllegalArgumentException error) {
                throw refusal(subject);
            }
        }
        if (bytes.length == 0 || bytes.length % Abi.Bookmark.SIZEOF != 0) {
            throw refusal(subject);
        }
        return new Bookmarks(bytes);
    }

    /** Behind all that libleat has returned. It needs the lock. */
    static Bookmarks of(long feed) {
        int count = check(Native.FEED_BOOKMARKS.call(feed, 0, 0));
        try (Scope arena = new Scope()) {
            Memory all = arena.allocate((long) count * Abi.Bookmark.SIZEOF);
            check(Native.FEED_BOOKMARKS.call(feed, all.address(), count));
            return new Bookmarks(all.toArray(0, all.byteSize()));
        }
    }

    private static int check(int rc) {
        if (rc == Abi.EINVAL) {
            throw durableOnly();
        } else if (rc == Abi.EAGAIN) {
            throw new LeatException(rc, 0, "the reader has not found its start yet: read first");
        }
        return LeatException.check(rc);
    }

    static LeatException durableOnly() {
        return new LeatException(Abi.EINVAL, 0, "only a durable reader without a group has a bookmark");
    }

    static LeatException refusal(String subject) {
        return new LeatException(Abi.EINVAL, 0, "the bytes are not a bookmark of " + subject
            + ": give what a reader of it has returned, or the contents of its file of 'leat tail --bookmark'");
    }

    int count() {
        return bytes.length / Abi.Bookmark.SIZEOF;
    }

    /** 0 for a partition that the bookmark lacks. */
    long offset(int partition) {
        return partition < count() ? fields.getLong(partition * Abi.Bookmark.SIZEOF + Abi.Bookmark.OFFSET) : 0;
    }

    /** Does nothing if the partition's offset is lower already. */
    void lower(int partition, long offset) {
        if (Long.compareUnsigned(offset, offset(partition)) < 0) {
            fields.putLong(partition * Abi.Bookmark.SIZEOF + Abi.Bookmark.OFFSET, offset);
        }
    }

    /** Finds the partition that has fallen below its offset in this bookmark, and clears that offset. */
    LeatException rollback(Bookmarks now) {
        for (int partition = 0; partition < count(); partition++) {
            long offset = now.offset(partition);
            if (Long.compareUnsigned(offset, offset(partition)) < 0) {
                lower(partition, 0);
                return LeatException.rollback(partition, offset);
            }
        }
        return new LeatException(Abi.EROLLBACK, 0, "");
    }
}
