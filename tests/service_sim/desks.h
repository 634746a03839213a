/* SPDX-License-Identifier: Apache-2.0
 *
 * A desk is a program with one real caller of any kind, which serves some traders with a session
 * each. It checks all that they get. The scene `many` (many.c) disturbs it.
 */
#ifndef SERVICE_SIM_DESKS_H
#define SERVICE_SIM_DESKS_H

#include "actors.h"

#define DESK_SEATS      3u
#define SEAT_CALLS      12u /* in flight */
#define DESK_TIMEOUT_NS (10 * SECOND)
#define DESK_CALL_NS    (40 * SECOND)

struct seat {
    uint32_t user;
    int64_t handle; /* 0: it has no session */
    bool is_open, is_closing, is_leaving, may_end, is_greeted, is_paused;
    uint64_t sent, ended;
    struct call *pending[SEAT_CALLS];
    struct receipt event; /* the last */
    uint64_t event_count;
};

struct desk {
    struct program program;
    char gateways[NODES + 1]; /* empty: it is local */
    bool has_many, is_direct, uses_descriptor;
    bool is_quiet; /* it only takes replies, and opens missing sessions */
    bool is_away;  /* it does not even poll */
    bool has_left; /* it has seen that */
    struct leat_caller *caller;
    struct seat seats[DESK_SEATS];
    unsigned seat_count;
    uint64_t connection_changes;
};

void desk_start(struct desk *desk);
/* From any thread. NULL: it was refused. */
struct call *desk_offer(struct desk *desk, struct seat *seat, enum verb verb, uint64_t amount);
void desk_request(struct desk *desk, const struct seat *seat, enum leat_request_flag flag);
/* All its sessions are open, and have their replies. */
bool desk_is_served(const struct desk *desk);

#endif
