// SPDX-License-Identifier: Apache-2.0
package leat;

/** The change may have been made, or may still be made. Repeating it can duplicate records. */
public sealed class OutcomeUnknownException extends LeatException permits UndeliveredException {
    private static final long serialVersionUID = 1;

    OutcomeUnknownException(int code, String explanation) {
        super(code, 0, explanation);
    }

    /** From the error that ended the wait for a change. */
    OutcomeUnknownException(LeatException interruption) {
        this(interruption.code == Abi.EAGAIN ? Abi.EDEADLINE : interruption.code, interruption.getMessage());
    }
}
