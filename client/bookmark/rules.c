/* SPDX-License-Identifier: Apache-2.0
 *
 * See rules.h.
 */
#include "bookmark/rules.h"

#include "base/assert.h"

bool bookmark_is_sane(const struct leat_bookmark *bookmark)
{
    if (bookmark->flags & BOOKMARK_TAKEN)
        return !(bookmark->flags & ~(uint32_t)BOOKMARK_FLAGS) &&
               bookmark->offset <= bookmark->witness_end;
    return (bookmark->flags | bookmark->history | bookmark->witness_end |
            bookmark->witness_time_ns | bookmark->witness_crc | bookmark->image_time_ns) == 0;
}

static struct resume_place resume_at(uint64_t offset)
{
    return (struct resume_place){RESUME_AT, offset};
}

/* For a bookmark of the previous history, whose records the log has below the fork. */
static struct resume_place resume_by_fork(const struct leat_bookmark *bookmark,
                                          enum witness_state witness, uint64_t fork)
{
    if (bookmark->witness_end <= fork) /* another record there shows an unnoticed rollback */
        return resume_at(witness == WITNESS_OTHER ? 0 : bookmark->offset);
    /* HI6: a verdict or a newer value that it has relied on may be lost. */
    if (bookmark->flags & BOOKMARK_READ_AHEAD)
        return resume_at(0);
    uint64_t offset = bookmark->offset < fork ? bookmark->offset : fork;
    bool can_compare = offset > 0 && (bookmark->flags & BOOKMARK_HAS_WITNESS);
    return (struct resume_place){can_compare ? RESUME_IF_OLDER : RESUME_AT, offset};
}

struct resume_place bookmark_resume(const struct leat_bookmark *bookmark,
                                    enum witness_state witness, const struct leat_history *history)
{
    LEAT_ASSERT(bookmark_is_sane(bookmark) && bookmark->offset > 0);
    bool is_pending = history->flags & LEAT_ARENA_HISTORY_PENDING;
    bool is_restoring = history->flags & LEAT_ARENA_HISTORY_RESTORING;
    bool is_present = bookmark->history != 0 && bookmark->history == history->id;
    bool is_previous = bookmark->history != 0 && bookmark->history == history->previous;
    /* HI2: the witness proves the records before it, unless a restore has changed one of them.
     * That may have happened on the way to either history. */
    bool may_be_rewritten = (history->flags & LEAT_ARENA_HISTORY_REWRITTEN) || is_restoring ||
                            (bookmark->flags & BOOKMARK_REWRITTEN) ||
                            (is_pending && (bookmark->flags & BOOKMARK_READ_AHEAD));
    if (witness == WITNESS_SAME && (is_present || !may_be_rewritten))
        return resume_at(bookmark->offset);
    if (witness == WITNESS_UNKNOWN && (is_present || !(bookmark->flags & BOOKMARK_TAKEN)))
        return resume_at(bookmark->offset);
    if (is_pending || is_restoring)
        return (struct resume_place){.kind = RESUME_LATER};
    return is_previous ? resume_by_fork(bookmark, witness, history->fork_offset) : resume_at(0);
}
