/* SPDX-License-Identifier: Apache-2.0
 *
 * Admission of elections on a worker with many logs. Thousands of campaigns at once would fill the
 * queues until every one of them timed out. So only some run at a time, and the other logs draw a
 * new timeout. A longer timeout is always safe. Worker's thread.
 * Tests: tests/system/clients/test_many_logs.py, tests/sim/.
 */
#ifndef LEAT_NODE_CAMPAIGNS_H
#define LEAT_NODE_CAMPAIGNS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/limits.h"

#define CAMPAIGNS_MAX       LEAT_TABLE_SIZE(512u, 3u)
#define CAMPAIGNS_CONGESTED LEAT_TABLE_SIZE(64u, 2u) /* while heartbeats return late */

struct log_table;
struct node_log;

struct campaign {
    uint32_t index;    /* of its log */
    uint64_t until_ns; /* then another log gets the place */
    uint64_t asked_ns; /* when it was last woken to ask for votes */
};

/* A sleeping log's deadline has come. Returns a later one, or 0 if it shall wake. */
uint64_t campaign_delay_ns(struct node_log *log);

/* False: the log's requests for votes are dropped in this pass. Two candidates would otherwise
 * wake each other, and ask again each time. */
bool campaign_may_ask(struct node_log *log);

/* Of a heartbeat. */
void campaigns_note_round_trip(struct log_table *logs, uint64_t round_trip_ns);
/* Stretches a waking log's timers by the round trip, so that long queues cause no further load. */
void campaign_adapt(struct node_log *log);

#endif
