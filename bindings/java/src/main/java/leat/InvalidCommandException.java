// SPDX-License-Identifier: Apache-2.0
package leat;

import java.util.Objects;

/** A {@link DecodingService.Decoder} throws it to reject a command with a reason of its own. */
public final class InvalidCommandException extends RuntimeException {
    private static final long serialVersionUID = 1;

    /** The caller gets the reason, which must be deterministic. */
    public InvalidCommandException(String reason) {
        super(Objects.requireNonNull(reason));
    }
}
