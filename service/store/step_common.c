/* SPDX-License-Identifier: Apache-2.0
 *
 * See step_common.h.
 */
#include "store/step_common.h"

#include <inttypes.h>

#define APPEND_NS (20 * SECOND)
#define LOOK_NS   (10 * MILLISECOND)

struct census census_of(struct store *store)
{
    struct census census = {0};
    uint64_t now_ns = store_now_ns(store);
    for (unsigned i = 0; i < CONTROL_MEMBERS; i++) {
        const struct member *member = &store->control.members[i];
        if (!member_is_alive(member, now_ns))
            continue;
        census.alive++;
        census.ready +=
            member->role == LEAT_SERVER_STANDBY || member->role == LEAT_SERVER_PUBLISHER;
        census.takers += member->takes_snapshots;
        census.offset = greater(census.offset, member->offset);
        census.version = greater(census.version, member->version);
        census.format = greater(census.format, member->progress.format);
        if (!census.oldest || member->version_max < census.oldest->version_max)
            census.oldest = member;
    }
    return census;
}

int refuse_if_halted(struct store *store)
{
    const struct fault *halt = &store->control.halt;
    return halt->kind == FAULT_NONE
               ? LEAT_OK
               : store_explain(store, LEAT_EDIFFERS, "the service is halted: %s", halt->text);
}

int refuse_if_unserved(struct store *store)
{
    const struct fault *failure = &store->control.failure;
    if (census_of(store).alive > 0)
        return refuse_if_halted(store);
    return store_explain(store, LEAT_EAGAIN, "no process serves '%s'%s%s", store->name,
                         failure->kind != FAULT_NONE ? ": " : "", failure->text);
}

int step_await(struct store *store, int (*is_done)(struct store *, uint64_t), uint64_t goal,
               const char *what)
{
    uint64_t deadline_ns = time_after(system_now_ns(), store->timeout_ns);
    do {
        int rc = control_follow(store);
        if (rc == LEAT_OK && (rc = is_done(store, goal)) != 0)
            return rc < 0 ? rc : LEAT_OK;
        if (store_error_is_final(store, rc))
            return rc;
        system_sleep(-1, -1, LOOK_NS);
    } while (system_now_ns() < deadline_ns);
    return store_explain(store, LEAT_EDEADLINE, "%s: see 'leat service info %s'", what,
                         store->name);
}

int step_append(struct store *store, struct tag tag, uint64_t *ret_offset)
{
    uint64_t timeout_ns = store->timeout_ns;
    store->timeout_ns = lesser(timeout_ns, APPEND_NS);
    int rc = store_append(store, STORE_IN, STORE_ANYWHERE, (struct span){&tag, sizeof(tag)},
                          (struct span){0}, ret_offset);
    store->timeout_ns = timeout_ns;
    if (rc == LEAT_EDEADLINE)
        store_explain(store, rc, "%s.in has not taken the record yet: see 'leat health'",
                      store->name);
    return rc;
}

int step_amend(struct store *store, struct control *draft, struct amendment amendment)
{
    struct amendments *all = &draft->amendments;
    for (uint64_t i = 0; i < all->count; i++) {
        if (memcmp(&all->items[i], &amendment, sizeof(amendment)) == 0)
            return LEAT_OK;
    }
    if (all->count == CONTROL_AMENDMENTS)
        return store_explain(store, LEAT_ETOOBIG,
                             "the service has %u skips and accepted losses, "
                             "which is the limit",
                             CONTROL_AMENDMENTS);
    all->items[all->count++] = amendment;
    return LEAT_OK;
}

/* A forced trim may not have recorded its floor yet, so the commands are asked too. */
int refuse_if_baseless(struct store *store, const struct control *draft)
{
    const struct progress newest = control_newest(draft).progress;
    int rc =
        newest.offset >= draft->floor_offset ? store_has_history(store, &newest) : LEAT_ETRIMMED;
    if (rc != LEAT_ETRIMMED)
        return rc < 0 ? rc : LEAT_OK;
    return store_explain(store, rc,
                         "no usable snapshot would remain, and the commands from offset %" PRIu64
                         " on are trimmed: restore the service from a backup",
                         newest.offset);
}
