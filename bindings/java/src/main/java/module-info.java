// SPDX-License-Identifier: Apache-2.0
/** The client of Leat, a replicated log. Start with {@link leat.Client#attach()}. */
module leat {
    exports leat;
}
