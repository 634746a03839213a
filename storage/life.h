/* SPDX-License-Identifier: Apache-2.0
 *
 * Logs that come and go at run time.
 */
#ifndef LEAT_STORAGE_LIFE_H
#define LEAT_STORAGE_LIFE_H

#include "segments/damage.h"
#include "storage/storage.h"

/* The life of an index. What the helper has in hand is left alone by the worker but for its words;
 * every arrow is one function in life.c.
 *
 *   FREE -> MAKING (helper: files) -> NAMING (journal record) -> PLACING (helper: rename) -> LIVE
 *   LIVE -> ENDING (writes in flight) -> UNNAMING (journal record) -> REMOVING (helper) -> FREE
 */
enum log_state {
    LOG_FREE,
    LOG_MAKING,
    LOG_NAMING,
    LOG_PLACING,
    LOG_LIVE,
    LOG_ENDING,
    LOG_UNNAMING,
    LOG_REMOVING,
    LOG_REMOVED, /* its last records are still in flight */
    LOG_LENT,    /* to a tail cache: leat_storage_lend() */
};

/* life.c: logs at run time */
/* A record that names the log is complete; a read of it is. */
static inline bool life_has_record(enum log_state state)
{
    return state != LOG_FREE && state != LOG_MAKING && state != LOG_REMOVED && state != LOG_LENT;
}
void life_settle(struct leat_storage *storage, uint32_t index);
/* Once for each segment until it is repaired. */
void life_damage(struct leat_storage *storage, const struct helper_report *report);
bool life_damage_is_known(const struct leat_storage *storage, uint32_t index, uint64_t base_pos);
void life_publish_sealed(struct leat_storage *storage, uint32_t index);
unsigned life_report(struct leat_storage *storage, struct leat_storage_event *events, unsigned max);

#endif
