// SPDX-License-Identifier: Apache-2.0
package leat;

/** A flush or a close found appends or calls that failed unnoticed, or that did not end in time. */
public final class UndeliveredException extends OutcomeUnknownException {
    private static final long serialVersionUID = 1;

    private final long count;

    UndeliveredException(int code, long count) {
        this(code, count,
            count + " of the appends may not be stored: " + Native.string(Native.ERROR_TEXT.pointer(code)));
    }

    UndeliveredException(int code, long count, String explanation) {
        super(code, explanation);
        this.count = count;
    }

    /** How many appends may not be stored, or how many calls had no reply. */
    public long count() {
        return count;
    }
}
