/* SPDX-License-Identifier: Apache-2.0
 *
 * Describes split transactions, and foresees those of a forced recovery.
 * Tests: tests/system/changes/test_recover.py.
 */
#ifndef LEAT_TOOLS_TXN_SPLITS_H
#define LEAT_TOOLS_TXN_SPLITS_H

#include "common/leat_cli.h"
#include "txn/txn_decisions.h"

/* Returns the name of the part's log, and tells whether that log has lost the part. */
typedef const char *split_part_view(void *context, const struct decided_txn *txn,
                                    const struct decided_part *part, bool *ret_is_missing);

cJSON *split_describe(const struct decided_txn *txn, split_part_view *view, void *context);
/* `if_missing` follows a part that is missing. */
void split_print(const cJSON *split, const char *if_missing);

enum planned_copy {
    PLANNED_WHOLE,     /* a quorum survives */
    PLANNED_HERE,      /* the log ends where this node's copy ends */
    PLANNED_ELSEWHERE, /* or another survivor's */
    PLANNED_EMPTY,
};

struct planned_log {
    uint32_t id;
    enum planned_copy copy;
    char name[LEAT_LOG_NAME_BYTES];
    uint64_t begin_pos; /* for splits_foresee() */
};

/* Reads a stopped node's copies, and adds to `splits` the transactions that are committed in one of
 * them and that the plan splits. `logs` are in order of id. *ret_unknown counts those for which
 * only another survivor's copy can tell. Errors: ENOMEM, and as leat_verify. */
int splits_foresee(const char *data_dir, struct planned_log *logs, size_t count, cJSON *splits,
                   uint64_t *ret_unknown, char *error, unsigned error_bytes);

#endif
