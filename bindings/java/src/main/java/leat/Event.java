// SPDX-License-Identifier: Apache-2.0
package leat;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.Arrays;
import java.util.Objects;

/**
 * What a service has emitted.
 *
 * @param key may be null
 * @param session whose caller gets it too, or 0
 */
public record Event(byte[] key, byte[] value, long session) {
    @Override
    public boolean equals(Object other) {
        return other instanceof Event that && Arrays.equals(key, that.key) && Arrays.equals(value, that.value)
            && session == that.session;
    }

    @Override
    public int hashCode() {
        return Objects.hash(Arrays.hashCode(key), Arrays.hashCode(value), session);
    }

    /** KEY=VALUE, read as UTF-8. */
    @Override
    public String toString() {
        return (key == null ? "" : new String(key, UTF_8)) + "=" + new String(value, UTF_8);
    }
}
