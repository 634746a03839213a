// SPDX-License-Identifier: Apache-2.0
package leat;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;
import java.nio.file.Path;

/** A caller of libleat-service, and its last batch of replies. Only a {@link Dispatcher}'s driver takes replies. */
final class Session {
    private static final int REPLIES_MAX = 256;

    final long handle;
    final long id;
    /** Why it has ended. No reply follows. */
    volatile LeatException end;

    private final boolean hasMany;
    private final Memory replies = Memory.allocate(REPLIES_MAX * Abi.SessionReply.SIZEOF);
    /** Guarded by the caller's lock. */
    private final Memory request = Memory.allocate(Abi.SessionRequest.SIZEOF);
    private final Staging values = new Staging();
    private final Staging keys = new Staging();
    private final Reply reply = new Reply();
    private int next;
    private int count;

    Session(Path socket, String name, CallerOptions given, long timeoutNs, boolean hasMany) {
        this.hasMany = hasMany;
        try (Scope arena = new Scope()) {
            Memory options = arena.allocate(Abi.CallerRemoteOptions.SIZEOF);
            Memory why = arena.allocate(Native.Services.EXPLANATION_BYTES);
            Memory out = arena.allocate(2 * Long.BYTES);
            boolean wantsEvents = given.pollsEvents || given.queuesEvents || given.onEvent != null
                || given.onConnection != null;
            options.setInt(Abi.CallerOptions.SIZE, Abi.CallerRemoteOptions.SIZEOF);
            options.setInt(Abi.CallerOptions.FLAGS,
                (wantsEvents ? Abi.CALLER_EVENTS : 0) | (given.isDirect ? Abi.CALLER_DIRECT : 0)
                | (given.hasTls ? Abi.CALLER_TLS : 0) | (given.isForQueries ? Abi.CALLER_QUERIES_ONLY : 0)
                | (hasMany ? Abi.CALLER_SESSIONS : 0));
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

    /** Returns as leat_caller_add without a reply. */
    long add(SessionOptions given, int slot) {
        try (Scope arena = new Scope()) {
            Memory options = arena.allocate(Abi.SessionOptions.SIZEOF);
            options.setInt(Abi.SessionOptions.SIZE, Abi.SessionOptions.SIZEOF);
            options.setLong(Abi.SessionOptions.LABEL, arena.name(given.label).address());
            options.setLong(Abi.SessionOptions.SESSION_TIMEOUT_NS, given.sessionTimeoutNs);
            options.setLong(Abi.SessionOptions.USER, arena.text(given.user));
            options.setLong(Abi.SessionOptions.PASSWORD, arena.text(given.password));
            options.setLong(Abi.SessionOptions.CONTEXT, slot);
            return Native.Services.ADD.pointer(handle, options.address());
        }
    }

    /** Ends the wait of the present fetch, or of the next. */
    void wake() {
        offer(0, Abi.REQUEST_WAKE, 0, 0, 0);
    }

    /** Returns as leat_caller_submit. `member` is a handle from {@link #add}, or 0. The deadline 0 is none. */
    long offer(long member, int flags, long address, int length, long deadlineNs) {
        if (!hasMany && flags == 0 && deadlineNs == 0) {
            return Native.Services.OFFER.invoke(handle, address, length, 0, 0, 0, 0);
        }
        request.setInt(Abi.Request.SIZE, hasMany ? Abi.SessionRequest.SIZEOF : Abi.Request.SIZEOF);
        request.setLong(Abi.SessionRequest.HANDLE, member);
        request.setInt(Abi.Request.FLAGS, flags);
        request.setLong(Abi.Request.DATA, address);
        request.setLong(Abi.Request.LENGTH, length);
        request.setLong(Abi.Request.DEADLINE_NS, deadlineNs);
        return Native.Services.SUBMIT.invoke(handle, request.address(), 0, 0, 0, 0, 0);
    }

    /** For an offer's error. */
    static LeatException refusal(long rc) {
        return new LeatException((int) rc, 0,
            rc == Abi.EVERSION ? "a deadline needs the service's format 2: see 'leat service info'"
                : rc == Abi.ENOSESSION ? "the session has ended" : "");
    }

    /** Waits for a batch, unless a handler's exception has left a part of the last one. */
    void fetch(long timeoutNs) {
        if (next < count) {
            return;
        }
        next = 0;
        count = hasMany ? Native.Services.POLL_SESSIONS.fast(handle, replies.address(), REPLIES_MAX, timeoutNs, 0, 0)
            : Native.Services.POLL.fast(handle, replies.address(), REPLIES_MAX, timeoutNs, 0, 0);
        if (count < 0) {
            end = new LeatException(count, 0, count == Abi.ENOSESSION ? UTF_8.decode(value(0)).toString() : "");
        }
    }

    /** Null at the end of the batch. */
    Reply take() {
        if (next >= count) {
            return null;
        }
        int at = next++ * (hasMany ? Abi.SessionReply.SIZEOF : Abi.Reply.SIZEOF);
        int kind = replies.getInt(at + Abi.Reply.KIND);
        int code = replies.getInt(at + Abi.Reply.ERROR);
        long key = replies.getLong(at + Abi.Reply.KEY);
        reply.kind = kind == Abi.REPLY_CALL ? Reply.Kind.CALL : kind == Abi.REPLY_QUERY ? Reply.Kind.QUERY
            : kind == Abi.REPLY_EVENT ? Reply.Kind.EVENT : kind == Abi.REPLY_CONNECTION ? Reply.Kind.CONNECTION : null;
        reply.nativeKind = kind;
        reply.slot = hasMany ? (int) replies.getLong(at + Abi.SessionReply.CONTEXT) : 0;
        reply.number = replies.getLong(at + Abi.Reply.NUMBER);
        reply.value = value(at);
        reply.key = key == 0 ? null : keys.load(key, replies.getLong(at + Abi.Reply.KEY_LENGTH));
        reply.error = code == 0 ? null
            : kind == Abi.REPLY_QUERY ? Reply.queryErrorOf(code, Reply.array(reply.value))
            : kind == Abi.REPLY_CALL ? Reply.errorOf(code, Reply.array(reply.value))
            : kind == Abi.REPLY_CONNECTION ? new LeatException(code, 0, "")
            : new LeatException(code == Abi.EDEADLINE ? Abi.EAGAIN : code, 0, UTF_8.decode(reply.value).toString());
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
