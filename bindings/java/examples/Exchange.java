// SPDX-License-Identifier: Apache-2.0

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Comparator;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import leat.Client;
import leat.Context;
import leat.DecodingService;
import leat.InvalidCommandException;
import leat.QueryHandler;

/**
 * A matching engine with price-time priority, as a replicated service. tools/exchange.sh runs it.
 *
 * <pre>
 * command                                   reply
 * buy|sell QUANTITY PRICE [MILLISECONDS]    order 7 filled 3 rests 2
 * cancel ORDER                              cancelled 7 unfilled 2
 * book                                      orders 7 resting 4 traded 12 bid 99 ask 101
 *
 * query                                     answer
 * book                                      as above, without an append
 * mine                                      a line for each resting order of this uid: order 7 buy 2 at 99
 * </pre>
 *
 * <p>An order leaves the book when it is filled, cancelled or expired, or when its session ends. Each fill and each
 * removal is an event, which the owner of the resting order gets too. From version 2 on, a session never trades with
 * itself: its older order is removed instead.
 *
 * <p>Arguments: SERVICE [VERSION]. With VERSION 1, it acts as the build before that change.
 */
public final class Exchange extends DecodingService<Exchange.Command> implements QueryHandler {
    private static final Pattern ORDER = Pattern.compile("(buy|sell) ([1-9]\\d{0,8}) ([1-9]\\d{0,8})(?: (\\d{1,9}))?");
    private static final Pattern CANCEL = Pattern.compile("cancel (\\d{1,18})");
    private static final Comparator<Order> BEST_FIRST = Comparator
        .<Order>comparingLong(order -> order.isBuy ? -order.price : order.price).thenComparingLong(order -> order.id);

    private final long newestVersion;
    private final TreeMap<Long, Order> resting = new TreeMap<>();
    private final TreeSet<Order> bids = new TreeSet<>(BEST_FIRST);
    private final TreeSet<Order> asks = new TreeSet<>(BEST_FIRST);
    private long orders;
    private long traded;

    /** What {@link #decode} makes of a caller's bytes. */
    sealed interface Command { }

    /** With a negative lifetime, the order does not expire. */
    private record Place(boolean isBuy, long quantity, long price, long lifetimeMillis) implements Command { }

    private record Cancel(long order, String digits) implements Command { }

    private record ShowBook() implements Command { }

    /** Its id is also its place in time, and the number of its timer. */
    private static final class Order {
        final long id;
        final long session;
        final boolean isBuy;
        final long price;
        long quantity;
        /** The uid of its session, or -1. */
        long user = -1;

        Order(long id, long session, boolean isBuy, long quantity, long price) {
            this.id = id;
            this.session = session;
            this.isBuy = isBuy;
            this.quantity = quantity;
            this.price = price;
        }
    }

    Exchange(long newestVersion) {
        super(Exchange::decode);
        this.newestVersion = newestVersion;
    }

    public static void main(String[] arguments) {
        if (!String.join(" ", arguments).matches("\\S+( [12])?")) {
            System.err.println("usage: Exchange SERVICE [1|2]");
            System.exit(2);
        }
        try (Client client = Client.attach()) {
            client.serve(arguments[0], () -> new Exchange(arguments.length > 1 ? Long.parseLong(arguments[1]) : 2));
        }
    }

    @Override
    public long version() {
        return newestVersion;
    }

    /** It cannot reach the book, so any exception here only rejects the command. */
    private static Command decode(ByteBuffer command, long version) {
        String text = UTF_8.decode(command).toString().strip();
        Matcher words = ORDER.matcher(text);
        if (words.matches()) {
            return new Place("buy".equals(words.group(1)), Long.parseLong(words.group(2)),
                Long.parseLong(words.group(3)), words.group(4) == null ? -1 : Long.parseLong(words.group(4)));
        } else if (words.usePattern(CANCEL).matches()) {
            return new Cancel(Long.parseLong(words.group(1)), words.group(1));
        } else if ("book".equals(text)) {
            return new ShowBook();
        }
        throw new InvalidCommandException(
            "expected 'buy|sell QUANTITY PRICE [MILLISECONDS]', 'cancel ORDER' or 'book'");
    }

    @Override
    protected void execute(Command command, Context context) {
        if (command instanceof Place wish) {
            var order = new Order(++orders, context.session(), wish.isBuy, wish.quantity, wish.price);
            order.user = context.user();
            place(order, context);
            if (order.quantity > 0 && wish.lifetimeMillis >= 0) {
                context.schedule(order.id, context.timeNanos() + wish.lifetimeMillis * 1_000_000);
            }
        } else if (command instanceof Cancel cancel) {
            Order order = resting.get(cancel.order);
            if (order == null || order.session != context.session()) {
                context.reject("this session has no resting order " + cancel.digits);
            } else {
                context.reply(withdraw(order, "cancelled", context));
            }
        } else {
            context.reply(bytes(book()));
        }
    }

    @Override
    public ByteBuffer query(ByteBuffer request, long user) {
        return UTF_8.encode(switch (UTF_8.decode(request).toString().strip()) {
            case "book" -> book();
            case "mine" -> resting.values().stream().filter(order -> order.user == user).map(Exchange::describe)
                .collect(Collectors.joining("\n"));
            default -> throw new IllegalArgumentException("expected 'book' or 'mine'");
        });
    }

    @Override
    public void onTimer(long id, Context context) {
        withdraw(resting.get(id), "expired", context);
    }

    @Override
    public void onSessionClose(boolean expired, Context context) {
        resting.values().stream().filter(order -> order.session == context.session()).toList()
            .forEach(order -> withdraw(order, "disconnected", context));
    }

    @Override
    public void snapshot(DataOutputStream out) throws IOException {
        out.writeLong(orders);
        out.writeLong(traded);
        out.writeInt(resting.size());
        for (Order order : resting.values()) {
            out.writeLong(order.id);
            out.writeLong(order.session);
            out.writeBoolean(order.isBuy);
            out.writeLong(order.quantity);
            out.writeLong(order.price);
        }
        for (Order order : resting.values()) {
            out.writeLong(order.user);
        }
    }

    @Override
    public void restore(DataInputStream in) throws IOException {
        orders = in.readLong();
        traded = in.readLong();
        for (int left = in.readInt(); left > 0; left--) {
            add(new Order(in.readLong(), in.readLong(), in.readBoolean(), in.readLong(), in.readLong()));
        }
        for (Order order : resting.values()) {
            order.user = in.available() > 0 ? in.readLong() : -1; // an older build's snapshot ends before these
        }
    }

    private void place(Order order, Context context) {
        TreeSet<Order> opposite = order.isBuy ? asks : bids;
        long wanted = order.quantity;
        while (order.quantity > 0 && !opposite.isEmpty()) {
            Order best = opposite.first();
            if (order.isBuy ? best.price > order.price : best.price < order.price) {
                break;
            } else if (context.version() >= 2 && order.session != 0 && order.session == best.session) {
                withdraw(best, "self-trade", context);
            } else {
                fill(order, best, context);
            }
        }
        if (order.quantity > 0) {
            add(order);
        }
        context.reply(bytes("order " + order.id + " filled " + (wanted - order.quantity) + " rests " + order.quantity));
    }

    private void fill(Order taker, Order maker, Context context) {
        long quantity = Math.min(taker.quantity, maker.quantity);
        taker.quantity -= quantity;
        maker.quantity -= quantity;
        traded += quantity;
        context.emit(bytes("fill"), bytes("fill " + quantity + " at " + maker.price + " buy "
            + (taker.isBuy ? taker : maker).id + " sell " + (taker.isBuy ? maker : taker).id), maker.session);
        if (maker.quantity == 0) {
            remove(maker, context);
        }
    }

    /** Returns the event's text. */
    private byte[] withdraw(Order order, String reason, Context context) {
        byte[] text = bytes(reason + " " + order.id + " unfilled " + order.quantity);
        remove(order, context);
        context.emit(bytes(reason), text, order.session);
        return text;
    }

    private void add(Order order) {
        resting.put(order.id, order);
        (order.isBuy ? bids : asks).add(order);
    }

    private void remove(Order order, Context context) {
        resting.remove(order.id);
        (order.isBuy ? bids : asks).remove(order);
        context.cancel(order.id);
    }

    private String book() {
        return "orders " + orders + " resting " + resting.size() + " traded " + traded + " bid " + best(bids) + " ask "
            + best(asks);
    }

    private static String describe(Order order) {
        return "order " + order.id + (order.isBuy ? " buy " : " sell ") + order.quantity + " at " + order.price;
    }

    private static String best(TreeSet<Order> side) {
        return side.isEmpty() ? "-" : Long.toString(side.first().price);
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }
}
