// SPDX-License-Identifier: Apache-2.0
package leat;

/** When an append is acknowledged, and when readers get it. */
public enum Level {
    /** A majority has it on disk. */
    DURABLE(Abi.ACK_DURABLE),
    /** A majority has it in memory. */
    REPLICATED(Abi.ACK_REPLICATED);

    final int ack;

    Level(int ack) {
        this.ack = ack;
    }
}
