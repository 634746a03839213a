// SPDX-License-Identifier: Apache-2.0
package leat;

/** The change was not made, unless this is an {@link OutcomeUnknownException}. */
public sealed class LeatException extends RuntimeException permits OutcomeUnknownException {
    private static final long serialVersionUID = 1;

    /** The errors that programs act on. */
    public enum Reason {
        /** The time ran out, or the thread was interrupted. */
        TIMEOUT(Abi.EAGAIN),
        CLOSED(Abi.ECLOSED),
        /** Also a timeout while the node is down. */
        NO_NODE(Abi.ENONODE),
        INVALID(Abi.EINVAL),
        TOO_BIG(Abi.ETOOBIG),
        NO_LOG(Abi.ENOLOG),
        /** Also a missing service. */
        NO_TOPIC(Abi.ENOTFOUND),
        EXISTS(Abi.EEXISTS),
        /** The detail is the log's next offset. */
        CONDITION(Abi.ECONDITION),
        /** The detail is the log's epoch. */
        FENCED_OUT(Abi.EFENCEDOUT),
        /** Retry the transaction after a random pause. */
        CONFLICT(Abi.ECONFLICT),
        /** The reader goes on at the oldest record. */
        TRIMMED(Abi.ETRIMMED),
        /**
         * The reader goes on before the lost records. If it was opened at a bookmark, the detail is the offset from
         * which to undo the records of {@link LeatException#partition}. See also {@link EventRecord#of}.
         */
        ROLLED_BACK(Abi.EROLLBACK),
        /** The member's next read joins the group again. */
        REVOKED(Abi.EREVOKED),
        /** The reader of a compacted topic may have missed a deletion. Read it again from the start. */
        STALE(Abi.ESTALE),
        /** The service has rejected the command, an operator has skipped it, or it was late. The message says which. */
        REJECTED(Abi.EREJECTED),
        /** The session has ended. Open a new caller. */
        NO_SESSION(Abi.ENOSESSION),
        /** The service is not deterministic. */
        DIFFERS(Abi.EDIFFERS),
        /** No process of the service answers queries on this node now. */
        NO_PROCESS(Abi.ENOPROCESS);

        private final int code;

        Reason(int code) {
            this.code = code;
        }
    }

    final int code;
    private final long detail;
    private boolean isNodeDown;
    private int partition;

    LeatException(int code, long detail, String explanation) {
        super(explanation.isEmpty() ? Native.string(Native.ERROR_TEXT.pointer(code)) : explanation);
        this.code = code;
        this.detail = detail;
    }

    /** Whether the change was certainly not made, for this reason. */
    public boolean is(Reason reason) {
        return code == reason.code && !(this instanceof OutcomeUnknownException)
            || isNodeDown && reason == Reason.NO_NODE;
    }

    /** The error's name in leat/error.h, such as LEAT_ENOLOG. */
    public String name() {
        return Native.string(Native.ERROR_NAME.pointer(code));
    }

    /** See {@link Reason#CONDITION}, {@link Reason#FENCED_OUT} and {@link Reason#ROLLED_BACK}. */
    public long detail() {
        return detail;
    }

    /** See {@link Reason#ROLLED_BACK}. It is 0 for a log, and for other errors. */
    public int partition() {
        return partition;
    }

    static int check(int rc) {
        if (rc < 0) {
            throw new LeatException(rc, 0, "");
        }
        return rc;
    }

    /** Null for a success. */
    static LeatException of(int outcome, int code, long detail, String explanation) {
        return switch (outcome) {
            case Abi.END_OK -> null;
            case Abi.END_NO -> new LeatException(code, detail, explanation);
            default -> new OutcomeUnknownException(code, explanation);
        };
    }

    static LeatException closed(String what) {
        return new LeatException(Abi.ECLOSED, 0, "the " + what + " is closed");
    }

    static LeatException nodeDown() {
        var error = new LeatException(Abi.EAGAIN, 0, "the time ran out, and the node is down");
        error.isNodeDown = true;
        return error;
    }

    static LeatException rollback(int partition, long offset) {
        var error = new LeatException(Abi.EROLLBACK, offset,
            "partition " + partition + " no longer has what was read: undo its records from offset " + offset + " on");
        error.partition = partition;
        return error;
    }

    static LeatException interrupted() {
        return new LeatException(Abi.EAGAIN, 0, "the thread was interrupted");
    }

    static LeatException timeout() {
        return new LeatException(Abi.EAGAIN, 0, "the time ran out, and nothing has changed");
    }
}
