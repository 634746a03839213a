// SPDX-License-Identifier: Apache-2.0

import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.stream.IntStream;
import leat.Caller;
import leat.CallerOptions;
import leat.CallerSession;
import leat.Client;
import leat.Reply;
import leat.SessionOptions;
import leat.Sessions;

/**
 * {@link ManySessions} on one handle of Leat. The service, the properties, the caller's arguments and the request
 * "count" are those of {@link LeatEcho}.
 */
public final class LeatSessions extends ManySessions implements Sessions.Handler {
    private static final Duration WAIT = Duration.ofMillis(50);

    private final Sessions handle;
    private final CallerSession[] sessions = new CallerSession[SESSIONS_MAX];

    private LeatSessions(Sessions handle) {
        this.handle = handle;
    }

    @Override
    void open(int begin, int end) {
        var opening = IntStream.range(begin, end)
            .mapToObj(number -> handle.openAsync(new SessionOptions().attachment(number))).toList();
        for (int number = begin; number < end; number++) {
            sessions[number] = opening.get(number - begin).join();
        }
    }

    @Override
    public void onReply(CallerSession session, Reply reply) {
        if (reply.error() != null) {
            throw reply.error();
        }
        if (session != null) {
            ByteBuffer value = reply.value();
            take((Integer) session.attachment(), value.getLong(0), value.getLong(8),
                value.getLong(value.limit() - Long.BYTES), value.limit());
        }
    }

    @Override
    boolean offer(int session, ByteBuffer command) {
        return sessions[session].offer(command) != Caller.NO_ROOM;
    }

    @Override
    int poll(boolean mayWait) {
        return handle.poll(mayWait ? WAIT : Duration.ZERO, this);
    }

    @Override
    void answer(String[] words) throws Exception {
        if ("count".equals(words[0])) {
            System.out.println("{\"applied\":" + ByteBuffer.wrap(sessions[0].call(new byte[0])).getLong() + "}");
        } else {
            super.answer(words);
        }
    }

    public static void main(String[] arguments) throws Exception {
        CallerOptions options = IS_BOOK ? new CallerOptions().pollEvents() : new CallerOptions();
        options = Boolean.getBoolean("direct") ? options.directReplies() : options;
        String gateway = System.getProperty("gateway");
        new LeatSessions(gateway != null ? Sessions.connect("echo", options.gateways(gateway))
            : Client.attach(Path.of(arguments[0])).sessions("echo", options)).serve(arguments[2]);
    }
}
