// SPDX-License-Identifier: Apache-2.0

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.List;
import leat.Harness;
import leat.LeatException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests the matching engine without a cluster. The harness also checks its snapshot after each step. */
public final class ExchangeTest {
    private final Harness<Exchange> exchange = new Harness<>(() -> new Exchange(2));
    private final long ann = exchange.openSession("ann", 1000);
    private final long bob = exchange.openSession("bob", 1001);

    @AfterEach
    public void close() {
        exchange.close();
    }

    private String call(long session, String command) {
        return new String(exchange.call(session, command.getBytes(UTF_8)), UTF_8);
    }

    private String query(long user, String request) {
        return new String(exchange.query(user, request.getBytes(UTF_8)), UTF_8);
    }

    private void assertEvents(String... texts) {
        assertEquals(List.of(texts), exchange.takeEvents().stream().map(e -> new String(e.value(), UTF_8)).toList());
    }

    @Test
    public void theBestPriceTradesFirstAndThenTheOldestOrder() {
        List.of("sell 5 101", "sell 5 100", "sell 5 100", "sell 5 103", "buy 1 98").forEach(text -> call(ann, text));
        assertEquals("order 6 filled 15 rests 2", call(bob, "buy 17 102"));
        assertEvents("fill 5 at 100 buy 6 sell 2", "fill 5 at 100 buy 6 sell 3", "fill 5 at 101 buy 6 sell 1");
        assertEquals("order 7 filled 1 rests 0", call(ann, "sell 1 90"));
        assertEvents("fill 1 at 102 buy 6 sell 7");
        assertEquals("orders 7 resting 3 traded 16 bid 102 ask 103", call(bob, "book"));
    }

    @Test
    public void aUserSeesTheTopOfTheBookAndOnlyItsOwnOrders() {
        List.of("sell 5 101", "buy 4 98").forEach(text -> call(ann, text));
        List.of("buy 2 101", "buy 1 99").forEach(text -> call(bob, text));
        assertEquals("orders 4 resting 3 traded 2 bid 99 ask 101", query(1002, "book"));
        assertEquals("order 1 sell 3 at 101\norder 2 buy 4 at 98", query(1000, "mine"));
        assertEquals("order 4 buy 1 at 99", query(1001, "mine"));
        assertEquals("", query(1002, "mine"));
        assertTrue(assertThrows(LeatException.class, () -> query(1000, "all")).is(LeatException.Reason.REJECTED));
    }

    @Test
    public void onlyTheRestOfAnOrderExpires() {
        call(ann, "sell 1 100 50");
        call(ann, "sell 5 100 50");
        call(bob, "buy 3 100 50");
        exchange.advance(Duration.ofMillis(49));
        assertEvents("fill 1 at 100 buy 3 sell 1", "fill 2 at 100 buy 3 sell 2");
        exchange.advance(Duration.ofMillis(1));
        assertEvents("expired 2 unfilled 3");
    }

    @Test
    public void aDisconnectCancelsOnlyThatSessionsOrders() {
        call(ann, "sell 5 100 50");
        call(bob, "sell 7 100");
        exchange.closeSession(ann, true);
        exchange.advance(Duration.ofHours(1));
        assertEvents("disconnected 1 unfilled 5");
        assertEquals("cancelled 2 unfilled 7", call(bob, "cancel 2"));
    }

    @Test
    public void aBadCommandChangesNothing() {
        call(ann, "buy 5 100");
        for (String text : List.of("", "sell 0 1", "sell 1 -1", "sell 9999999999 1", "cancel 1", "cancel 2",
                "sell \u0663 1", "sell 1 1 9999999999", "cancel " + "9".repeat(19), "9".repeat(1_000_000))) {
            assertTrue(assertThrows(LeatException.class, () -> call(bob, text)).is(LeatException.Reason.REJECTED));
        }
        assertEquals("orders 1 resting 1 traded 0 bid 100 ask -", call(bob, "book"));
    }

    @Test
    public void theSecondVersionPreventsSelfTrades() {
        call(ann, "sell 5 100");
        assertEquals("order 2 filled 1 rests 0", call(ann, "buy 1 100"));
        exchange.upgrade(2);
        assertEquals("order 3 filled 0 rests 1", call(ann, "buy 1 100"));
        assertEvents("fill 1 at 100 buy 2 sell 1", "self-trade 1 unfilled 4");
    }
}
