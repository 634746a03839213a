/* SPDX-License-Identifier: Apache-2.0
 *
 * What a start has found of a log.
 */
#ifndef LEAT_STORAGE_RECOVERY_RECOVERY_STATE_H
#define LEAT_STORAGE_RECOVERY_RECOVERY_STATE_H

#include "storage/format.h"

#define NO_LINK UINT32_MAX

/* What open and recovery found. */
struct log_recovery {
    bool lost_record;         /* a record that may have named this log is damaged */
    bool lost_newest;         /* the journal's newest records are gone (witness.c) */
    bool newest_is_uncertain; /* they may be gone */
    uint64_t freed_base_pos;  /* the highest base below a sparse arena's horizon; 0: none */
    uint32_t freed_base_crc;  /* of the last frame below it */
    bool lacks_files;         /* open did not find a file for each segment from the start on */
    bool rebuilds;            /* this start rebuilds the replica (rebuild.c) */
    bool was_diverged;        /* and does so at the operator's request (RB1) */
    struct leat_journal_entry found; /* as open found it */
    uint32_t newest_link;            /* until commit_begin: that entry, and the older ones */
    uint64_t found_placed;           /* blocks below are in place for certain */
    uint64_t recovered_placed_pos;
    bool genesis_damaged; /* the first frame was found damaged in its segment */
    uint64_t highest_pos; /* as open found it: the base of the highest file */
};

#endif
