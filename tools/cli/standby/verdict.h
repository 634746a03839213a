/* SPDX-License-Identifier: Apache-2.0
 *
 * SB13: can this host take over, and if not, why? leat standby status, promote, and the follower's
 * /health and metrics all show this one answer. Pure; any thread. facts.h gathers the facts.
 *
 *   ready       no fault: a promotion would work, and lose only the last seconds
 *   promotable  leat standby promote accepts the host. After a disaster the cut is old, and the
 *               follower may be gone, so those faults do not count
 *
 * Tests: tests/system/standby/test_verdict.py.
 */
#ifndef LEAT_TOOLS_STANDBY_VERDICT_H
#define LEAT_TOOLS_STANDBY_VERDICT_H

#include "standby/room.h"
#include "standby/state.h"

#define STANDBY_LATE_NS UINT64_C(10000000000) /* a cut may be this much older than the interval */

struct standby_finding {
    int error; /* LEAT_OK: nothing is wrong */
    char text[STANDBY_ERROR_BYTES];
};

struct standby_facts {
    uint64_t now_ns; /* since 1970 */
    bool is_following, is_promoted;
    struct standby_state state;  /* what the follower says */
    uint64_t stamp;              /* of this host's certificates */
    struct standby_finding cut;  /* why none can be loaded. The rest is then unknown */
    uint64_t taken_ns;           /* of the cut, since 1970 */
    struct standby_finding host; /* why its node could not run the cut */
    struct standby_room room;
    struct standby_finding damage; /* the first */
    bool has_damaged_catalogue;    /* `host` is then unknown */
};

/* The gravest first. */
enum standby_fault {
    STANDBY_FAULT_NO_CUT,
    STANDBY_FAULT_HOST,
    STANDBY_FAULT_ROOM,
    STANDBY_FAULT_DAMAGE,
    STANDBY_FAULT_TRUST, /* this one and the following leave the host promotable */
    STANDBY_FAULT_STOPPED,
    STANDBY_FAULT_OLD,
    STANDBY_FAULT_COUNT,
};

struct standby_verdict {
    bool is_ready;
    bool is_promotable;
    bool is_salvageable;        /* it is promotable if the operator accepts the damage */
    enum standby_fault gravest; /* one that prevents a promotion, if any does; unless it is ready */
    uint64_t age_ns;            /* of the cut */
    struct standby_finding faults[STANDBY_FAULT_COUNT];
};

void standby_assess(const struct standby_facts *facts, struct standby_verdict *ret_verdict);
/* The gravest. NULL: the host is ready. */
const struct standby_finding *standby_verdict_fault(const struct standby_verdict *verdict);
/* As in JSON and in the metrics. */
const char *standby_fault_name(enum standby_fault fault);

#endif
