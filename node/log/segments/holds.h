/* SPDX-License-Identifier: Apache-2.0
 *
 * BK1: the holds of running backups. A held replica obeys a trim towards its readers, but keeps the
 * files. Holds live in memory, and give way when the disk runs short (BK2). Worker's thread.
 * Tests: tests/system/backup/test_backup_cut.py, tests/sim/.
 */
#ifndef LEAT_NODE_HOLDS_H
#define LEAT_NODE_HOLDS_H

#include "base/local/cut.h"
#include "log.h"

struct hold_table {
    struct hold_lease {
        uint64_t backup_id;
        uint64_t until_ns; /* then the place is free */
        struct leat_hold hold;
        uint32_t attempt; /* the newest that holds_begin() has seen */
    } leases[HOLDS_MAX];
    uint64_t keeping[(NODE_LOGS_MAX + 63) / 64]; /* by index: logs that keep trimmed files */
};

/* Sets, renews or, if it is empty, ends a backup's hold. A full table drops its stalest one. */
void holds_set(struct log_table *logs, uint64_t backup_id, const struct leat_hold *hold);
/* For an attempt: holds all logs, but not what they have trimmed already. So holds that overlap
 * keep no more than the oldest one does (SB6). */
void holds_begin(struct log_table *logs, uint64_t backup_id, uint32_t attempt);
/* The replica would drop its files below `position`. Returns below where it may. */
uint64_t holds_limit(struct node_log *log, uint64_t position);
/* In the survey (walks.h): a log that keeps files looks again. */
bool holds_visit(struct log_table *logs, uint32_t index);

#endif
