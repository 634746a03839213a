// SPDX-License-Identifier: Apache-2.0
package leat;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;

/** What a poll lends to its handler. The next reply overwrites it, and its buffers. */
public final class Reply {
    /** EVENT and CONNECTION need {@link CallerOptions#pollEvents}. */
    public enum Kind { CALL, EVENT, CONNECTION, QUERY }

    Kind kind;
    long number;
    LeatException error;
    ByteBuffer value;
    ByteBuffer key;
    /** It also tells a session's open and its close, which have no kind. */
    int nativeKind;
    int slot;
    CallerSession session;

    Reply() { }

    /** Whether this ends a call or a query, or is an event or a change of the connection. */
    public Kind kind() {
        return kind;
    }

    /** The number that the offer or the claim has returned. Queries are numbered apart from calls. */
    public long number() {
        return number;
    }

    /** Null after a success, and for a connection that is back. See {@link Caller#call} and {@link Caller#query}. */
    public LeatException error() {
        return error;
    }

    /** A read-only, big-endian buffer that has the reply or the event from 0 to its limit. */
    public ByteBuffer value() {
        return value;
    }

    /** The same for an event's key. Null if there is none. */
    public ByteBuffer key() {
        return key;
    }

    Reply copy() {
        var copy = new Reply();
        copy.kind = kind;
        copy.nativeKind = nativeKind;
        copy.session = session;
        copy.number = number;
        copy.error = error;
        copy.value = ByteBuffer.wrap(array(value)).asReadOnlyBuffer();
        copy.key = key == null ? null : ByteBuffer.wrap(array(key)).asReadOnlyBuffer();
        return copy;
    }

    static byte[] array(ByteBuffer buffer) {
        if (buffer == null) {
            return null;
        }
        byte[] bytes = new byte[buffer.limit()];
        buffer.get(0, bytes);
        return bytes;
    }

    static LeatException queryErrorOf(int code, byte[] data) {
        return new LeatException(code == Abi.EDEADLINE ? Abi.EAGAIN : code, 0,
            code == Abi.ETOOBIG ? "the answer is too large" : new String(data, UTF_8));
    }

    static LeatException errorOf(int code, byte[] data) {
        String why = code == Abi.ETOOBIG ? "the command was applied, but its reply is too large"
            : new String(data, UTF_8);
        return code == Abi.EREJECTED ? new LeatException(code, 0, why) : new OutcomeUnknownException(code, why);
    }
}
