// SPDX-License-Identifier: Apache-2.0
package leat;

import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;

/**
 * What a producer appends. It does not copy its arrays.
 *
 * @param value null for a tombstone
 * @param key chooses a topic's partition; may be null
 * @param created the producer's time, between the years 1678 and 2262; may be null
 */
public record Message(byte[] value, byte[] key, List<Header> headers, Instant created) {
    static final Message EMPTY = of(new byte[0]);

    public Message {
        headers = List.copyOf(headers);
    }

    /** A value without a key, headers or a time. */
    public static Message of(byte[] value) {
        return keyed(null, value);
    }

    /** A value with a key, which chooses a topic's partition. */
    public static Message keyed(byte[] key, byte[] value) {
        return new Message(value, key, List.of(), null);
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof Message that && Arrays.equals(value, that.value) && Arrays.equals(key, that.key)
            && headers.equals(that.headers) && Objects.equals(created, that.created);
    }

    @Override
    public int hashCode() {
        return Objects.hash(Arrays.hashCode(value), Arrays.hashCode(key), headers, created);
    }
}
