// SPDX-License-Identifier: Apache-2.0
import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.concurrent.ThreadLocalRandom;
import leat.Client;
import leat.LeatException.Reason;
import leat.LeatException;
import leat.Log;
import leat.Message;
import leat.OutcomeUnknownException;
import leat.Reader;
import leat.Start;
import leat.Transaction;

/**
 * A bank transfer. Each account is a log, and its last record is its balance.
 *
 * <pre>
 * leat log create ann; echo 100 | leat append --log ann; leat log create bob
 * java --enable-native-access=ALL-UNNAMED -cp target/classes examples/Bank.java ann bob 30
 * </pre>
 */
public final class Bank {
    private Bank() { }

    /** Adds the new balance, on the condition that the account has not changed since it was read. */
    private static long change(Transaction transaction, Log account, long amount) {
        long end = account.end();
        long balance = amount;
        if (end > 0) {
            try (Reader reader = account.read(Start.offset(end - 1))) {
                balance += Long.parseLong(new String(reader.iterator().next().value(), UTF_8).strip());
            }
        }
        if (balance < 0) {
            throw new IllegalArgumentException("insufficient funds");
        }
        transaction.expect(account, end).append(account, Message.of((balance + "\n").getBytes(UTF_8)));
        return balance;
    }

    private static String transfer(Client client, Log from, Log to, long amount) throws InterruptedException {
        while (true) {
            try (Transaction transaction = client.transaction()) {
                long left = change(transaction, from, -amount);
                long right = change(transaction, to, amount);
                transaction.commit();
                return from.name() + " " + left + ", " + to.name() + " " + right;
            } catch (LeatException error) {
                if (!error.is(Reason.CONDITION) && !error.is(Reason.CONFLICT)) {
                    throw error;
                }
                Thread.sleep(ThreadLocalRandom.current().nextInt(5)); // another transfer came first
            }
        }
    }

    public static void main(String[] words) throws InterruptedException {
        if (words.length != 3 || words[0].equals(words[1]) || !words[2].matches("[1-9][0-9]{0,17}")) {
            System.err.println("usage: bank FROM TO AMOUNT, with two accounts and an amount above 0");
            System.exit(2);
        }
        try (Client client = Client.attach()) {
            System.out.println(transfer(client, client.log(words[0]), client.log(words[1]), Long.parseLong(words[2])));
        } catch (OutcomeUnknownException error) {
            System.err.println("bank: the outcome is unknown; check the balances: " + error.getMessage());
            System.exit(1);
        } catch (LeatException | IllegalArgumentException error) {
            System.err.println("bank: nothing was transferred: " + error.getMessage());
            System.exit(1);
        }
    }
}
