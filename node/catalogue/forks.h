/* SPDX-License-Identifier: Apache-2.0
 *
 * The newest fork of each log that has one (HI3). Like the catalogue, this table is a function of
 * log 0's committed frames. It is not in the catalogue's digest, because nodes of earlier releases
 * do not keep it. Pure; any thread. Tests: tests/node/test_forks.c.
 */
#ifndef LEAT_NODE_FORKS_H
#define LEAT_NODE_FORKS_H

#include "base/layout/fork.h"
#include "base/local/arena.h"
#include "catalogue.h"

struct fork_row {
    uint32_t log_id;
    uint64_t history; /* that began at this fork. The fork ends with it */
    struct leat_fork fork;
};

struct node_forks {
    uint32_t count;
    struct fork_row rows[LEAT_LOGS_MAX]; /* by id; those of deleted logs stay until it is full */
};

/* The catalogue has just given this log a new history id. */
void forks_note(struct node_forks *forks, const struct node_catalogue *catalogue, uint32_t log_id,
                struct leat_fork fork);

void forks_copy(struct node_forks *to, const struct node_forks *from);

/* What readers are told of the log of rows[index]. */
struct leat_history forks_history(const struct node_forks *forks,
                                  const struct node_catalogue *catalogue, uint32_t index);

#endif
