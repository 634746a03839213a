// SPDX-License-Identifier: Apache-2.0

import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * The limit order book that both systems run. It matches by price and then by time, and allocates nothing.
 *
 * <p>Messages are big-endian. An order is a stamp, its id and its terms. Its reply is the stamp, the id and the
 * quantity that rests or was cancelled. A trade gives each owner a fill: the own order's id, the price and the
 * quantity. An order expires when a later one takes its slot, which bounds the state.
 */
final class OrderBook {
    static final int ORDER_BYTES = 24;
    static final int FILL_BYTES = 16;
    static final int BUY = 0;
    static final int SELL = 1;
    static final int CANCEL = 2;
    static final int PRICES = 1024;

    /** The orders of a price form a ring, whose head is the slot SLOTS + price. */
    private static final int SLOTS = 1 << 14;

    /** Delivers {@link #message} as a fill. */
    interface Fills {
        void send(long owner);
    }

    /** From 0 to its limit: a fill while it is sent, and the reply after {@link #apply}. */
    final ByteBuffer message = ByteBuffer.allocateDirect(ORDER_BYTES);

    private final long[] ids = new long[SLOTS];
    private final long[] owners = new long[SLOTS];
    private final int[] quantities = new int[SLOTS];
    private final int[] next = new int[SLOTS + PRICES];
    private final int[] previous = new int[SLOTS + PRICES];
    /** No order of a side has a better price. The bid is below the ask. */
    private final int[] best = {-1, PRICES};

    OrderBook() {
        for (int head = SLOTS; head < next.length; head++) {
            next[head] = head;
            previous[head] = head;
        }
    }

    static long terms(int kind, int price, int quantity) {
        return (long) kind << 48 | (long) price << 32 | quantity;
    }

    void apply(long owner, long stamp, long id, long terms, Fills fills) {
        int kind = (int) (terms >>> 48);
        int price = (char) (terms >>> 32);
        int slot = (int) id & SLOTS - 1;
        int quantity;
        if (kind == CANCEL) {
            quantity = ids[slot] == id && owners[slot] == owner ? remove(slot) : 0;
        } else {
            remove(slot);
            ids[slot] = id;
            owners[slot] = owner;
            quantity = match(slot, kind, price, (int) terms, fills);
            if (quantity > 0) {
                rest(slot, kind, price, quantity);
            }
        }
        message.limit(ORDER_BYTES).putLong(0, stamp).putLong(8, id).putLong(16, quantity);
    }

    /** Returns the quantity that is left. */
    private int match(int taker, int side, int limit, int quantity, Fills fills) {
        int step = side == BUY ? 1 : -1;
        int price = best[1 - side];
        int left = quantity;
        while (left > 0 && (limit - price) * step >= 0) {
            int maker = next[SLOTS + price];
            if (maker >= SLOTS) {
                price += step;
                continue;
            }
            int traded = Math.min(left, quantities[maker]);
            left -= traded;
            if (traded == quantities[maker]) {
                remove(maker);
            } else {
                quantities[maker] -= traded;
            }
            fill(maker, price, traded, fills);
            fill(taker, price, traded, fills);
        }
        best[1 - side] = price;
        return left;
    }

    private void fill(int slot, int price, int quantity, Fills fills) {
        message.limit(FILL_BYTES).putLong(0, ids[slot]).putInt(8, price).putInt(12, quantity);
        fills.send(owners[slot]);
    }

    private void rest(int slot, int side, int price, int quantity) {
        int head = SLOTS + price;
        quantities[slot] = quantity;
        next[slot] = head;
        previous[slot] = previous[head];
        next[previous[head]] = slot;
        previous[head] = slot;
        best[side] = side == BUY ? Math.max(best[side], price) : Math.min(best[side], price);
    }

    /** Returns the quantity that rested. */
    private int remove(int slot) {
        int quantity = quantities[slot];
        if (quantity > 0) {
            next[previous[slot]] = next[slot];
            previous[next[slot]] = previous[slot];
            quantities[slot] = 0;
        }
        return quantity;
    }

    byte[] snapshot() {
        ByteBuffer out = ByteBuffer.allocate(2 * SLOTS * Long.BYTES + (SLOTS + 2 * next.length + 2) * Integer.BYTES)
            .order(ByteOrder.LITTLE_ENDIAN);
        out.asLongBuffer().put(ids).put(owners);
        out.position(2 * SLOTS * Long.BYTES).asIntBuffer().put(quantities).put(next).put(previous).put(best);
        return out.array();
    }

    void restore(byte[] snapshot) {
        ByteBuffer in = ByteBuffer.wrap(snapshot).order(ByteOrder.LITTLE_ENDIAN);
        in.asLongBuffer().get(ids).get(owners);
        in.position(2 * SLOTS * Long.BYTES).asIntBuffer().get(quantities).get(next).get(previous).get(best);
    }
}
