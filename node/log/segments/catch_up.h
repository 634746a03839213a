/* SPDX-License-Identifier: Apache-2.0
 *
 * A replica catches up behind the tail cache that stands in for it (TC11 and TC12 in
 * docs/internals/tiering.md). A leader serves one copy on each node, and that is the cache. So the
 * replica reconciles through the cache, and fetches committed bytes as a reader would. Its core
 * runs as any follower's, but no other node hears it.
 *
 * It goes in passes, each up to what the cache had committed when the pass began.
 * Worker's thread. Tests: tests/sim/, tests/system/storage/test_sick_host.py.
 */
#ifndef LEAT_NODE_CATCH_UP_H
#define LEAT_NODE_CATCH_UP_H

#include <stdbool.h>
#include <stdint.h>

struct leat_core_effects;
struct leat_message;
struct leat_run;
struct leat_wire_view;
struct node_log;

/* Of the replica. All zeros until the first pass. */
struct log_catch_up {
    uint64_t goal_pos;  /* of this pass */
    uint64_t lag_bytes; /* at its beginning */
    uint64_t asked_begin_pos, asked_end_pos;
    uint64_t surveyed_pos;              /* what had arrived at the last survey */
    uint64_t own_request, sent_request; /* one reconcile request, as each of the copies counts */
    bool was_refused;
};

/* The replica's disk has done all that it was asked. False: another pass would gain nothing. */
bool catch_up_goes_on(struct node_log *replica);
/* For the survey, while the cache has a leader: repeats what was lost or refused. */
void catch_up_visit(struct node_log *replica);
/* In place of the core's messages, which are not sent. */
void catch_up_ask(struct node_log *replica, const struct leat_core_effects *effects);
/* These two take what the cache has received. */
void catch_up_take_reply(struct node_log *replica, const struct leat_message *reply,
                         const struct leat_run *runs);
void catch_up_take_data(struct node_log *replica, unsigned peer, const struct leat_wire_view *view);

#endif
