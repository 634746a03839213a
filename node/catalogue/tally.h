/* SPDX-License-Identifier: Apache-2.0
 *
 * What is summed or searched over the whole catalogue when a log is created. A topic's logs share
 * one tally, so that a thousand of them cost one look at the catalogue. Pure; any thread.
 * Tests: tests/node/test_topics.c.
 */
#ifndef LEAT_NODE_TALLY_H
#define LEAT_NODE_TALLY_H

#include "catalogue.h"

#define FILTER_BITS (16u * LEAT_LOGS_MAX)

struct catalogue_sums {
    uint32_t count;
    uint64_t memory_bytes; /* by leat_row_memory_bytes() */
    uint32_t uid;          /* the rest is of this user's logs */
    uint32_t own_count;
    uint64_t own_arena_bytes;
};

/* A Bloom filter of the logs' names and UUIDs. */
struct catalogue_filter {
    uint64_t bits[FILTER_BITS / 64];
};

/* limits->sums, or else counted now. */
struct catalogue_sums catalogue_sums(const struct node_catalogue *catalogue,
                                     const struct node_catalogue_limits *limits);
void catalogue_sums_add(struct catalogue_sums *sums, const struct leat_catalogue_row *row);

void filter_fill(struct catalogue_filter *filter, const struct node_catalogue *catalogue);
void filter_add(struct catalogue_filter *filter, const struct node_catalogue *catalogue,
                uint32_t index);
/* catalogue_find_name(), mostly without a search. `filter` may be NULL. */
const struct leat_catalogue_row *filter_find_name(const struct catalogue_filter *filter,
                                                  const struct node_catalogue *catalogue,
                                                  const char *name);
/* False: no log has this UUID. */
bool filter_may_have(const struct catalogue_filter *filter, const struct leat_uuid *uuid);

#endif
