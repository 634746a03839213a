// SPDX-License-Identifier: Apache-2.0
package leat;

import java.util.Arrays;
import java.util.Objects;

/** A named value of a message. Names may repeat. */
public record Header(String name, byte[] value) {
    public Header {
        Objects.requireNonNull(name, "name");
        Objects.requireNonNull(value, "value");
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof Header that && name.equals(that.name) && Arrays.equals(value, that.value);
    }

    @Override
    public int hashCode() {
        return Objects.hash(name, Arrays.hashCode(value));
    }
}
