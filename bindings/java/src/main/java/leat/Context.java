// SPDX-License-Identifier: Apache-2.0
package leat;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;

/**
 * Describes a service's present input, and acts for it. It works only within the service's method, on that thread.
 * Actions copy the remaining bytes of a buffer, and leave its position. Only {@link #reject} allocates.
 */
public final class Context {
    /** Null outside the service's methods. */
    Thread thread;

    private final long server;
    private final Memory input;
    private final Run run;
    private final Memory action = Memory.allocate(Abi.Action.SIZEOF);
    private final Staging inputKey = new Staging();
    private final Staging keys = new Staging();
    private final Staging values = new Staging();

    Context(long server, Memory input, Run run) {
        this.server = server;
        this.input = input;
        this.run = run;
    }

    /** The log time, since 1970: the service's only clock. */
    public long timeNanos() {
        return field(Abi.Input.TIME_NS);
    }

    /** The deadline of the timer that fires. */
    public long deadlineNanos() {
        return field(Abi.Input.DEADLINE_NS);
    }

    /** The offset of the record in NAME.in. */
    public long offset() {
        return field(Abi.Input.OFFSET) + run.index;
    }

    /** The version of the logic that is in force. A new service has 1. */
    public long version() {
        return field(Abi.Input.VERSION);
    }

    /** The caller's session, or 0 for a plain record or a timer. */
    public long session() {
        long first = field(Abi.Input.SESSION);
        long own = run.session();
        return first == 0 || own == 0 ? first : own;
    }

    /** The caller's uid, or -1 without a session. */
    public long user() {
        if (session() == 0) {
            return -1;
        }
        return Integer.toUnsignedLong(run.session() == 0 ? input.getInt(Abi.Input.USER) : run.user());
    }

    /** Why the session has ended. Null outside {@link Service#onSessionClose}. */
    public CloseReason closeReason() {
        check();
        if (input.getInt(Abi.Input.KIND) != Abi.INPUT_SESSION_CLOSE) {
            return null;
        }
        return switch (input.getInt(Abi.Input.CODE)) {
            case Abi.CLOSED_BY_CALLER -> CloseReason.CALLER;
            case Abi.CLOSED_BY_SERVICE -> CloseReason.SERVICE;
            case Abi.CLOSED_BY_OPERATOR -> CloseReason.OPERATOR;
            default -> CloseReason.EXPIRED;
        };
    }

    /** The key of a plain record, in a reused buffer. Null if it has none. */
    public ByteBuffer key() {
        return field(Abi.Input.KEY) == 0 ? null : inputKey.load(field(Abi.Input.KEY), field(Abi.Input.KEY_LENGTH));
    }

    /** Answers a command, at most once. Without it, the caller gets an empty reply. */
    public void reply(ByteBuffer value) {
        output(Abi.ACT_REPLY, null, value, 0);
    }

    /** The same for an array. */
    public void reply(byte[] value) {
        output(Abi.ACT_REPLY, null, value, 0);
    }

    /** Gives the caller an error instead. Changes of the state, events and timers are not undone. */
    public void reject(String reason) {
        output(Abi.ACT_REJECT, null, reason.getBytes(UTF_8), 0);
    }

    /** Publishes an event exactly once. The key may be null. */
    public void emit(ByteBuffer key, ByteBuffer value) {
        emit(key, value, 0);
    }

    /** The same for arrays. */
    public void emit(byte[] key, byte[] value) {
        emit(key, value, 0);
    }

    /** Publishes an event, which the caller of a session other than 0 gets too. */
    public void emit(ByteBuffer key, ByteBuffer value, long session) {
        output(Abi.ACT_EMIT, key, value, session);
    }

    /** The same for arrays. */
    public void emit(byte[] key, byte[] value, long session) {
        output(Abi.ACT_EMIT, key, value, session);
    }

    /** Sets or moves a timer, in log time. Returns whether it existed. */
    public boolean schedule(long timer, long deadlineNanos) {
        check();
        action.setLong(Abi.Action.DEADLINE_NS, Math.max(0, deadlineNanos));
        return act(Abi.ACT_SCHEDULE, 0, 0, 0, 0, timer);
    }

    /** Cancels a timer, and returns whether it existed. */
    public boolean cancel(long timer) {
        check();
        return act(Abi.ACT_CANCEL, 0, 0, 0, 0, timer);
    }

    /**
     * Closes a session, and returns whether it was open. {@link Service#onSessionClose} follows this input and its
     * reply.
     */
    public boolean closeSession(long session) {
        check();
        return act(Abi.ACT_CLOSE, 0, 0, 0, 0, session);
    }

    void fail(String reason) {
        byte[] text = reason.getBytes(UTF_8);
        act(Abi.ACT_FAIL, values.store(text), text.length, 0, 0, 0);
    }

    private void check() {
        if (thread != Thread.currentThread()) {
            throw new IllegalStateException("a context works only within the service's method, on that thread");
        }
    }

    private long field(int offset) {
        check();
        return input.getLong(offset);
    }

    private void output(int kind, ByteBuffer key, ByteBuffer value, long session) {
        check();
        int keyLength = key == null ? 0 : key.remaining();
        int length = value.remaining();
        int at = run.reserve(kind, key == null ? Run.NO_KEY : keyLength, length, session);
        if (at == 0) {
            act(kind, values.store(value), length, key == null ? 0 : keys.store(key), keyLength, session);
            return;
        } else if (key != null) {
            run.bytes.put(at, key, key.position(), keyLength);
        }
        run.bytes.put(at + keyLength, value, value.position(), length);
        run.commit();
    }

    private void output(int kind, byte[] key, byte[] value, long session) {
        check();
        int keyLength = key == null ? 0 : key.length;
        int at = run.reserve(kind, key == null ? Run.NO_KEY : keyLength, value.length, session);
        if (at == 0) {
            act(kind, values.store(value), value.length, key == null ? 0 : keys.store(key), keyLength, session);
            return;
        } else if (key != null) {
            run.bytes.put(at, key);
        }
        run.bytes.put(at + keyLength, value);
        run.commit();
    }

    private boolean act(int kind, long data, int length, long key, int keyLength, long id) {
        action.setInt(Abi.Action.KIND, kind);
        action.setLong(Abi.Action.DATA, data);
        action.setLong(Abi.Action.LENGTH, length);
        action.setLong(Abi.Action.KEY, key);
        action.setLong(Abi.Action.KEY_LENGTH, keyLength);
        action.setLong(Abi.Action.ID, id);
        int rc = Native.Services.ACT.fast(server, action.address(), 0, 0, 0, 0);
        run.refresh();
        if (rc == Abi.EINVAL && (kind == Abi.ACT_REPLY || kind == Abi.ACT_REJECT)) {
            throw new IllegalStateException("only apply can reply, and only once");
        } else if (rc == Abi.ETOOBIG) {
            throw new LeatException(rc, 0, "an event with its key is larger than 1 MiB less 256 bytes");
        }
        return kind != Abi.ACT_FAIL && LeatException.check(rc) == 1;
    }
}
