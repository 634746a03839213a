/* SPDX-License-Identifier: Apache-2.0
 *
 * Where a bookmark resumes (HI2, HI6). Pure, so that a model can run these very rules: see
 * tests/client/test_bookmark_rules.c.
 */
#ifndef LEAT_CLIENT_BOOKMARK_RULES_H
#define LEAT_CLIENT_BOOKMARK_RULES_H

#include "base/local/arena.h"
#include "leat/bookmark.h"

_Static_assert(sizeof(struct leat_bookmark) == 48 && offsetof(struct leat_bookmark, flags) == 44,
               "programs store it (docs/internals/format.md)");

enum bookmark_flag {
    BOOKMARK_TAKEN = 1,       /* from a reader; otherwise it is a bare offset */
    BOOKMARK_HAS_WITNESS = 2, /* witness_time_ns and witness_crc are known */
    BOOKMARK_READ_AHEAD = 4,  /* what was given depends on later records: verdicts, or an image */
    BOOKMARK_REWRITTEN = 8,   /* it was read from a log with LEAT_ARENA_HISTORY_REWRITTEN */
    BOOKMARK_FLAGS = 15,
};

/* What the log has in the witness's place. */
enum witness_state {
    WITNESS_SAME,
    WITNESS_OTHER,   /* another record, or none because the log ends before it */
    WITNESS_UNKNOWN, /* it is trimmed or compacted, or the bookmark has only its offset */
};

enum resume_kind {
    RESUME_AT,      /* at `offset`, which is a rollback if it is below the bookmark's */
    RESUME_LATER,   /* the node cannot tell yet */
    RESUME_IF_OLDER /* at `offset`, unless the record before it is later than the witness; else 0 */
};

struct resume_place {
    enum resume_kind kind;
    uint64_t offset;
};

bool bookmark_is_sane(const struct leat_bookmark *bookmark);

struct resume_place bookmark_resume(const struct leat_bookmark *bookmark,
                                    enum witness_state witness, const struct leat_history *history);

#endif
