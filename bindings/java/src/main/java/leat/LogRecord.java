// SPDX-License-Identifier: Apache-2.0
package leat;

import java.time.Instant;

/**
 * A copy of a record that was read.
 *
 * @param partition 0 in a log
 * @param time the log time
 */
public record LogRecord(int partition, long offset, Instant time, boolean inTransaction, Message message) {
    /** Null for a tombstone. */
    public byte[] value() {
        return message.value();
    }

    /** Null if it has none. */
    public byte[] key() {
        return message.key();
    }
}
