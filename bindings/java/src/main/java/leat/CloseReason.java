// SPDX-License-Identifier: Apache-2.0
package leat;

/** Why a session has ended. Later releases may add reasons. */
public enum CloseReason {
    CALLER,
    /** The caller was silent for its timeout, or its calls were lost. */
    EXPIRED,
    /** {@link Context#closeSession} */
    SERVICE,
    /** {@code leat service close} */
    OPERATOR
}
