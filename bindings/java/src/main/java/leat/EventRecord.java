// SPDX-License-Identifier: Apache-2.0
package leat;

import java.time.Instant;

/**
 * An event as the topic NAME.out holds it.
 *
 * @param time the log time
 * @param commandOffset of the record in NAME.in that caused it
 */
public record EventRecord(long offset, Instant time, long commandOffset, Event event) {
    /**
     * The event in a record of NAME.out, or null for any other record.
     *
     * @throws LeatException with {@link LeatException.Reason#ROLLED_BACK} if an operator has made the output void, from
     *     the offset in its detail up to this record
     */
    public static EventRecord of(LogRecord record) {
        return OutputDecoder.decodeCopy(record);
    }

    /** Null if it has none. */
    public byte[] key() {
        return event.key();
    }

    /** The value that the service has emitted. */
    public byte[] value() {
        return event.value();
    }

    /** Whose caller got it too, or 0. */
    public long session() {
        return event.session();
    }
}
