// SPDX-License-Identifier: Apache-2.0

import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * A fixed sequence of orders for {@link OrderBook}, and a digest of their replies and fills. A quarter cancel one of
 * the last 64 orders. The others are limit orders near one price, with quantities of 1 to 100.
 */
final class Orders {
    private long sent;
    private long results;
    private long digest;

    private static long mix(long number) {
        long mixed = number * 0x9e3779b97f4a7c15L;
        return mixed ^ mixed >>> 32;
    }

    /** Writes the next order behind the stamp. */
    void write(ByteBuffer order) {
        long random = mix(mix(sent + 1));
        int side = (int) (random >>> 2) & 1;
        int distance = ((int) (random >>> 3) & 15) - 3;
        int price = OrderBook.PRICES / 2 + (side == OrderBook.BUY ? -distance : distance);
        if ((random & 3) == 0) {
            order.putLong(8, sent - 1 - (random >>> 8 & 63)).putLong(16, OrderBook.terms(OrderBook.CANCEL, 0, 0));
        } else {
            order.putLong(8, sent).putLong(16, OrderBook.terms(side, price, 1 + (int) (random >>> 40) % 100));
        }
    }

    void advance() {
        sent++;
    }

    /** Takes the last 16 bytes of a reply or a fill. */
    void take(long id, long outcome) {
        results++;
        digest = mix(mix(digest + id) + outcome);
    }

    /** Fails unless a local book gives the same replies and fills, in the same order. Returns the fills per order. */
    double check() throws IOException {
        Orders expected = new Orders();
        OrderBook book = new OrderBook();
        OrderBook.Fills fills = owner -> expected.take(book.message.getLong(0), book.message.getLong(8));
        for (ByteBuffer order = ByteBuffer.allocate(OrderBook.ORDER_BYTES); expected.sent < sent; expected.advance()) {
            expected.write(order);
            book.apply(1, 0, order.getLong(8), order.getLong(16), fills);
            expected.take(book.message.getLong(8), book.message.getLong(16));
        }
        if (results != expected.results || digest != expected.digest) {
            throw new IOException(results + " replies and fills differ from a local book's " + expected.results);
        }
        return (double) (results - sent) / sent;
    }
}
