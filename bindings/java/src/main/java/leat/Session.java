// SPDX-License-Identifier: Apache-2.0
package leat;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;
import java.nio.file.Path;

/** A caller of libleat-service, and its last batch of replies. Only a {@link Caller}'s driver takes replies. */
final class Session {
    private static final int REPLIES_MAX = 256;

    final long handle;
    final long id;
    /** Why it has ended. No reply follows. */
    volatile LeatException end;

    private final Memory replies = Memory.allocate(REPLIES_MAX * Abi.Reply.SIZEOF);
    /** Guarded by the caller's lock. */
    private final Memory request = Memory.allocate(Abi.Request.SIZEOF);
    private final Staging values = new Staging();
    private final Staging keys = new Staging();
    private final Reply reply = new Reply();
    private int next;
    private int count;

    Session(Path socket, String name, CallerOptions given, long timeoutNs) {
        try (Scope arena = new Scope()) {
            Memory options = arena.allocate(Abi.CallerRemoteOptions.SIZEOF);
            Memory why = arena.allocate(Native.Services.EXPLANATION_BYTES);
            Memory out = arena.allocate(2 * Long.BYTES);
            boolean wantsEvents = given.pollsEvents || given.onEvent != null || given.onConnection != null;
            options.setInt(Abi.CallerOptions.SIZE, Abi.CallerRemoteOptions.SIZEOF);
            options.setInt(Abi.CallerOptions.FLAGS,
                (wantsEvents ? Abi.CALLER_EVENTS : 0) | (given.isDirect ? Abi.CALLER_DIRECT : 0)
                | (given.hasTls ? Abi.CALLER_TLS : 0) | (given.isForQueries ? Abi.CALLER_QUERIES_ONLY : 0));
            options.setLong(Abi.CallerRemoteOptions.GATEWAYS, arena.text(given.gateways));
            options.setLong(Abi.CallerRemoteOptions.USER, arena.text(given.user));
            options.setLong(Abi.CallerRemoteOptions.PASSWORD, arena.text(given.password));
            options.setLong(Abi.CallerRemoteOptions.CA_FILE, arena.text(given.caFile));
            options.setLong(Abi.CallerOptions.SOCKET, socket == null ? 0 : arena.name(socket.toString()).address());
            options.setLong(Abi.CallerOptions.NAME, arena.name(name).address());
            options.setLong(Abi.CallerOptions.LABEL, arena.name(given.label).address());
            options.setLong(Abi.CallerOptions.TIMEOUT_NS, timeoutNs);
            options.setLong(Abi.CallerOptions.SESSION_TIMEOUT_NS, given.sessionTimeoutNs);
            options.setLong(Abi.CallerOptions.SPIN_NS, given.spinNs);
            options.setInt(Abi.CallerOptions.IN_FLIGHT_MAX, given.inFlightMax);
            options.setLong(Abi.CallerOptions.EXPLANATION, why.address());
            options.setLong(Abi.CallerOptions.EXPLANATION_BYTES, why.byteSize());
            int rc = Native.Services.CALLER_OPEN.call(options.address(), out.address(), out.address() + Long.BYTES);
            if (rc < 0) {
                throw new LeatException(rc == Abi.EDEADLINE ? Abi.EAGAIN : rc, 0, Native.string(why.address()));
            }
            handle = out.getLong(0);
            id = out.getLong(Long.BYTES);
        }
    }

    /** Returns as leat_caller_offer. The deadline 0 is none. */
    long offer(int flags, long address, int length, long deadlineNs) {
        if (flags == 0 && deadlineNs == 0) {
            return Native.Services.OFFER.invoke(handle, address, length, 0, 0, 0, 0);
        }
        request.setInt(Abi.Request.SIZE, Abi.Request.SIZEOF);
        request.setInt(Abi.Request.FLAGS, flags);
        request.setLong(Abi.Request.DATA, address);
        request.setLong(Abi.Request.LENGTH, length);
        request.setLong(Abi.Request.DEADLINE_NS, deadlineNs);
        return Native.Services.SUBMIT.invoke(handle, request.address(), 0, 0, 0, 0, 0);
    }

    /** For an offer's error. */
    static LeatException refusal(long rc) {
        return new LeatException((int) rc, 0,
            rc == Abi.EVERSION ? "a deadline needs the service's format 2: see 'leat service upgrade'" : "");
    }

    /** Waits for a batch, unless a handler's exception has left a part of the last one. */
    void fetch(long timeoutNs) {
        if (next < count) {
            return;
        }
        next = 0;
        count = Native.Services.POLL.fast(handle, replies.address(), REPLIES_MAX, timeoutNs, 0, 0);
        if (count < 0) {
            end = new LeatException(count, 0, count == Abi.ENOSESSION ? UTF_8.decode(value(0)).toString() : "");
        }
    }

    /** Null at the end of the batch. */
    Reply take() {
        if (next >= count) {
            return null;
        }
        int at = next++ * Abi.Reply.SIZEOF;
        int kind = replies.getInt(at + Abi.Reply.KIND);
        int code = replies.getInt(at + Abi.Reply.ERROR);
        long key = replies.getLong(at + Abi.Reply.KEY);
        reply.kind = kind == Abi.REPLY_CALL ? Reply.Kind.CALL : kind == Abi.REPLY_QUERY ? Reply.Kind.QUERY
            : kind == Abi.REPLY_EVENT ? Reply.Kind.EVENT : Reply.Kind.CONNECTION;
        reply.number = replies.getLong(at + Abi.Reply.NUMBER);
        reply.value = value(at);
        reply.key = key == 0 ? null : keys.load(key, replies.getLong(at + Abi.Reply.KEY_LENGTH));
        reply.error = code == 0 ? null
            : kind == Abi.REPLY_QUERY ? Reply.queryErrorOf(code, Reply.array(reply.value))
            : kind == Abi.REPLY_CALL ? Reply.errorOf(code, Reply.array(reply.value)) : new LeatException(code, 0, "");
        return reply;
    }

    private ByteBuffer value(int at) {
        return values.load(replies.getLong(at + Abi.Reply.DATA), replies.getLong(at + Abi.Reply.LENGTH));
    }

    void checkAlive() {
        if (end != null) {
            throw new LeatException(end.code, 0, end.getMessage());
        }
    }
}
