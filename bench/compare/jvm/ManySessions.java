// SPDX-License-Identifier: Apache-2.0

import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * An {@link Echo} whose calls come from many sessions, with one call in flight each. The request "open COUNT" opens
 * sessions until there are that many.
 *
 * <p>The second word of a command is an id that names its session. A reply must have the stamp and the id of its
 * session's call, and a fill must arrive at the session that its id names. "fills" checks that none is missing.
 */
abstract class ManySessions extends Echo {
    static final int SESSIONS_MAX = 1024;
    private static final int SESSION_SHIFT = 40;
    private static final long SELLS = 1L << 39;
    private static final long FILLS_NS = 30_000_000_000L;

    /** Of each session's call. The stamp is 0 while it has none. */
    private final long[] stamps = new long[SESSIONS_MAX];
    private final long[] ids = new long[SESSIONS_MAX];
    private final int[] quantities = new int[SESSIONS_MAX];
    /** A ring of the sessions that have no call in flight. */
    private final int[] idle = new int[SESSIONS_MAX];
    private int head;
    private int tail;
    private int count;
    /** The quantity that has traded according to the replies, and according to each side's fills. */
    private long traded;
    private final long[] filled = new long[2];
    private long fills;
    private long replies;

    /** Opens the sessions with these numbers, of which `end` is the first that stays closed. */
    abstract void open(int begin, int end) throws Exception;

    abstract boolean offer(int session, ByteBuffer command);

    /** A cancellation is for the session's last order, because only the owner may cancel. */
    @Override
    final boolean offer(ByteBuffer command) {
        int session = idle[head & SESSIONS_MAX - 1];
        long terms = IS_BOOK ? command.getLong(16) : 0;
        long kind = terms >>> 48;
        long id = kind == OrderBook.CANCEL ? ids[session]
            : (long) session << SESSION_SHIFT | (kind == OrderBook.SELL ? SELLS : 0) | command.getLong(8) & SELLS - 1;
        if (head == tail || !offer(session, command.putLong(8, id))) {
            return false;
        }
        head++;
        stamps[session] = command.getLong(0);
        ids[session] = id;
        quantities[session] = (int) terms;
        return true;
    }

    /** Takes the words of a reply or a fill. A fill has no third word. */
    final void take(int session, long first, long second, long third, int length) {
        boolean isFill = length == OrderBook.FILL_BYTES;
        if (isFill ? first >>> SESSION_SHIFT != session : first != stamps[session] || second != ids[session]) {
            throw new IllegalStateException("session " + session + " has got a wrong " + (isFill ? "fill" : "reply"));
        }
        if (isFill) {
            fills++;
            filled[(first & SELLS) == 0 ? OrderBook.BUY : OrderBook.SELL] += (int) second;
            return;
        }
        replies++;
        traded += quantities[session] == 0 ? 0 : quantities[session] - third;
        stamps[session] = 0;
        idle[tail++ & SESSIONS_MAX - 1] = session;
        take(first, length);
    }

    private void awaitFills() throws IOException {
        long beganNs = System.nanoTime();
        for (; filled[OrderBook.BUY] != traded || filled[OrderBook.SELL] != traded; poll(true)) {
            if (System.nanoTime() - beganNs > FILLS_NS) {
                throw new IOException("the replies say that " + traded + " have traded, but buyers' fills have "
                    + filled[OrderBook.BUY] + " and sellers' " + filled[OrderBook.SELL]);
            }
        }
    }

    @Override
    final void snapshot() {
        throw new UnsupportedOperationException("snapshot");
    }

    @Override
    void answer(String[] words) throws Exception {
        switch (words[0]) {
            case "open" -> {
                int end = Integer.parseInt(words[1]);
                open(count, end);
                for (; count < end; count++) {
                    idle[tail++ & SESSIONS_MAX - 1] = count;
                }
                System.out.println("{}");
            }
            case "fills" -> {
                awaitFills();
                System.out.println("{\"fills\":" + (double) fills / replies + "}");
            }
            default -> super.answer(words);
        }
    }
}
