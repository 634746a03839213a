// SPDX-License-Identifier: Apache-2.0
package leat;

/** Where a record was appended. The partition of a log is 0. */
public record Position(int partition, long offset) {
    /** The record is appended, but the leader changed while several appends were in flight. */
    public static final long UNKNOWN_OFFSET = -1;
}
