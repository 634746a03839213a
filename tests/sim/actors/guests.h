/* SPDX-License-Identifier: Apache-2.0
 *
 * Users who are no operators (ADR 0087), at a log that somebody else made: a guest, to whom it is
 * opened and closed again, and a stranger, who is never let in.
 */
#ifndef LEAT_SIM_GUESTS_H
#define LEAT_SIM_GUESTS_H

#include <stdbool.h>
#include <stdint.h>

/* Nobody runs the simulator as one of these: he would be taken for the nodes' own user. */
#define GUEST_UID    4000000001u
#define STRANGER_UID 4000000002u

struct guests {
    enum { GUEST_IS_OUT, GUEST_IS_IN, GUEST_IS_DOUBTFUL } guest;
    bool was_let_in; /* or may have been */
};

/* Opens and closes the log a few times, and lets both try to append. */
void guests_visit(struct guests *guests, const char *socket, uint32_t log);
/* In the end each node refuses whom it should, and nobody else. */
void guests_audit(const struct guests *guests, unsigned node, const char *socket, uint32_t log);
/* Who appends and is put out meanwhile is refused soon. The cluster is whole. */
void guests_put_out(const struct guests *guests, const char *socket, uint32_t log);

#endif
