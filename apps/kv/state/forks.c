/* SPDX-License-Identifier: Apache-2.0
 *
 * A fork loses tokens and revisions that clients still hold. A guarded keyspace raises both to the
 * log time in microseconds when it becomes guarded, and again in each new history. In between they
 * count by one, so they fall ever further behind the clock. A clock that is slow at the next fork
 * therefore does no harm (HI5 in docs/internals/bookmarks.md). Tests: tests/apps/test_kv_forks.py.
 */
#include "state/store.h"

static void number_raise(const struct store *store, uint64_t *number)
{
    if (*number < store->more.log_ns / 1000)
        *number = store->more.log_ns / 1000;
}

void store_guard(struct store *store, bool is_guarded)
{
    if (is_guarded && !store->forks.is_guarded) {
        uint64_t revision = store->head.revision;
        number_raise(store, &store->head.token);
        number_raise(store, &store->head.revision);
        if (store->keeps_history)
            history_skip(revision, store->head.revision);
    }
    store->forks.is_guarded = is_guarded;
}

void store_note_history(struct store *store, uint64_t history)
{
    bool is_new = history != 0 && history != store->forks.history;
    store->lacks_history = history == 0;
    if (store->forks.is_guarded && is_new) {
        number_raise(store, &store->head.token);
        number_raise(store, &store->head.revision);
        if (store->keeps_history) /* a watcher may have seen changes that are lost */
            history_reset(store->head.revision);
    }
    if (is_new)
        store->forks.history = history;
}

uint64_t store_next_token(const struct store *store, uint64_t offset)
{
    uint64_t token = offset > store->head.token ? offset : store->head.token;
    if (store->forks.is_guarded && store->lacks_history) /* a fork may have happened */
        number_raise(store, &token);
    return token + 1;
}
