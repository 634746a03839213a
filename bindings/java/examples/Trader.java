// SPDX-License-Identifier: Apache-2.0

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import leat.Caller;
import leat.CallerOptions;
import leat.Client;
import leat.LeatException;
import leat.OutcomeUnknownException;

/**
 * Pipelines each line of its input to a service, such as {@link Exchange}. For each it prints the session, the line's
 * number, and the reply or else "unknown" or "failed" with the reason. If the session ends, it opens another one.
 *
 * <p>Arguments: SERVICE [logged]. Replies are direct, unless the second one asks for them in the service's output.
 */
public final class Trader {
    private Trader() { }

    private static String outcome(byte[] reply, Throwable error) {
        return error == null ? new String(reply, UTF_8)
            : (error instanceof OutcomeUnknownException ? "unknown: " : "failed: ") + error.getMessage();
    }

    public static void main(String[] arguments) throws IOException {
        boolean isLogged = arguments.length == 2 && "logged".equals(arguments[1]);
        if (arguments.length != 1 && !isLogged) {
            System.err.println("usage: Trader SERVICE [logged]");
            System.exit(2);
        }
        var input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
        try (Client client = Client.attach()) {
            client.setTimeout(Duration.ofMinutes(2));
            long number = 0;
            for (String line = input.readLine(); line != null;) {
                var end = new CompletableFuture<LeatException>();
                CallerOptions options = new CallerOptions().onEnd(end::complete);
                try (Caller caller = client.service(arguments[0], isLogged ? options : options.directReplies())) {
                    for (; line != null && !end.isDone(); line = input.readLine()) {
                        String head = caller.session() + " " + ++number + " ";
                        caller.callAsync(line.getBytes(UTF_8))
                            .whenComplete((reply, error) -> System.out.println(head + outcome(reply, error)));
                    }
                }
            }
        }
    }
}
