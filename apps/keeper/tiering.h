/* SPDX-License-Identifier: Apache-2.0
 *
 * The threads that upload segments, supply them to the node, and sweep the store. Each has its own
 * connections. Tests: tests/system/storage/test_tiering.py.
 */
#ifndef LEAT_KEEPER_TIERING_H
#define LEAT_KEEPER_TIERING_H

#include "s3.h"

#define TIERING_TRANSFERS_MAX 16u

struct tiering_settings {
    struct s3_settings store;
    /* A copy of a cluster must not change the original's objects (TS4). */
    bool is_read_only;
    uint64_t uploads, downloads; /* threads */
    uint64_t upload_mib, catch_up_mib, interval_ms, delete_after_s;
};

/* False: it has said why not. */
bool tiering_start(struct keeper *keeper, const struct tiering_settings *settings);
/* Once keeper->stops is set. */
void tiering_stop(void);

#endif
