// SPDX-License-Identifier: Apache-2.0

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import leat.Caller;
import leat.CallerOptions;
import leat.Client;
import leat.LeatException;
import leat.OutcomeUnknownException;

/**
 * Pipelines each line of its input to a service, such as {@link Exchange}. For each it prints the session, the line's
 * number, and the reply or else "unknown" or "failed" with the reason. A line that begins with "?" is a query. If the
 * session ends, it opens another one.
 *
 * <p>Arguments beside a node: SERVICE [logged]. Replies are direct, unless the second one asks for them in the
 * service's output.
 *
 * <p>On any other host: SERVICE HOST:PORT,... [USER CA_FILE], with the password in $LEAT_PASSWORD. It then also prints
 * the session's events, such as the fills of its resting orders, with the number 0.
 */
public final class Trader {
    private Trader() { }

    private static String outcome(byte[] reply, Throwable error) {
        return error == null ? new String(reply, UTF_8).replace("\n", "; ")
            : (error instanceof OutcomeUnknownException ? "unknown: " : "failed: ") + error.getMessage();
    }

    private static void trade(Function<CallerOptions, Caller> open) throws IOException {
        var input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
        long number = 0;
        for (String line = input.readLine(); line != null;) {
            var end = new CompletableFuture<LeatException>();
            try (Caller caller = open.apply(new CallerOptions().timeout(Duration.ofMinutes(2)).onEnd(end::complete))) {
                for (; line != null && !end.isDone(); line = input.readLine()) {
                    String head = caller.session() + " " + ++number + " ";
                    (line.startsWith("?") ? caller.queryAsync(line.substring(1).getBytes(UTF_8))
                        : caller.callAsync(line.getBytes(UTF_8)))
                        .whenComplete((reply, error) -> System.out.println(head + outcome(reply, error)));
                }
            }
        }
    }

    private static Caller connect(String[] arguments, CallerOptions options) {
        if (arguments.length == 4) {
            options.login(arguments[2], System.getenv("LEAT_PASSWORD")).caFile(Path.of(arguments[3]));
        }
        return Caller.connect(arguments[0], options.gateways(arguments[1])
            .onEvent(event -> System.out.println(event.session() + " 0 " + new String(event.value(), UTF_8))));
    }

    public static void main(String[] arguments) throws IOException {
        boolean isLogged = arguments.length == 2 && "logged".equals(arguments[1]);
        if (arguments.length == 1 || isLogged) {
            try (Client client = Client.attach()) {
                trade(options -> client.service(arguments[0], isLogged ? options : options.directReplies()));
            }
        } else if (arguments.length == 2 && arguments[1].contains(":")
            || arguments.length == 4 && System.getenv("LEAT_PASSWORD") != null) {
            trade(options -> connect(arguments, options));
        } else {
            System.err.println("usage: Trader SERVICE [logged]\n"
                + "       [LEAT_PASSWORD=...] Trader SERVICE HOST:PORT,... [USER CA_FILE]");
            System.exit(2);
        }
    }
}
