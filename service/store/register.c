/* SPDX-License-Identifier: Apache-2.0
 *
 * NAME.ctl as a register that holds a struct control. See store.h.
 */
#include <inttypes.h>

#include "leat/server.h"
#include "store/store.h"
#include "store/system.h"

#define FOLLOW_RECORDS SERVICE_LIMIT(128u, 6u) /* a reader that is further behind seeks instead */

static struct command record_of(const struct store *store, const struct leat_record *record)
{
    struct command command;
    command_read(store->control_reader, record, 1, &command);
    return command;
}

/* An error leaves store->control as it was. */
static int control_take(struct store *store, const struct leat_record *record)
{
    const struct command command = record_of(store, record);
    uint64_t distance = control_distance(&command.tag);
    if (distance != 0 &&
        (record->offset != store->control_end || distance != store->control_distance + 1))
        return store_explain(store, LEAT_EAGAIN,
                             "record %" PRIu64 " of %s.ctl does not follow the one before it",
                             record->offset, store->name);
    store->draft = store->control;
    if (!control_decode(&store->draft, &command.tag, command.value, record->time_ns))
        return store_explain(store, LEAT_EVERSION,
                             "record %" PRIu64
                             " of %s.ctl has a format that this release cannot read",
                             record->offset, store->name);
    /* A backup may have caught a process in an attempt, of which it has not died (SC3). */
    for (unsigned i = 0; i < CONTROL_MEMBERS && record->time_ns < store->created_ns; i++)
        store->draft.members[i].attempt = ATTEMPT_NONE;
    store->control = store->draft;
    store->control_end = record->offset + 1;
    store->control_time_ns = record->time_ns;
    store->control_distance = distance;
    return LEAT_OK;
}

static int control_forget(struct store *store, int error)
{
    leat_reader_close(store->control_reader);
    store->control_reader = NULL;
    return error;
}

/* A node that has restarted may have had a forced recovery, so what was read from it is no base
 * for later patches. */
void store_poll(struct store *store)
{
    (void)leat_poll(store->client, NULL, 0);
    if (!leat_state(store->client, LEAT_STATE_ATTACHED))
        control_forget(store, LEAT_OK);
}

/* Takes the last whole record at or below `offset`. */
static int control_seek(struct store *store, uint64_t offset)
{
    struct leat_record record;
    int rc =
        store_seek(store, STORE_CTL, LEAT_FROM_OFFSET, offset, &store->control_reader, &record);
    if (rc != LEAT_OK)
        return rc;
    const struct tag tag = record_of(store, &record).tag;
    uint64_t distance = lesser(control_distance(&tag), offset);
    if (distance > 0) {
        control_forget(store, LEAT_OK);
        rc = store_seek(store, STORE_CTL, LEAT_FROM_OFFSET, offset - distance,
                        &store->control_reader, &record);
    }
    return rc == LEAT_OK ? control_take(store, &record) : rc;
}

static int control_reach(struct store *store, uint64_t end)
{
    struct leat_record record;
    int rc = LEAT_OK;
    if (!store->control_reader || end - store->control_end > FOLLOW_RECORDS) {
        control_forget(store, LEAT_OK);
        if (end == 0) {
            memset(&store->control, 0, sizeof(store->control));
            store->control_end = store->control_distance = 0;
            return LEAT_OK;
        }
        rc = control_seek(store, end - 1);
    }
    while (rc == LEAT_OK && store->control_end < end) {
        rc = leat_reader_wait(store->control_reader, store->timeout_ns, &record);
        if (rc == LEAT_OK)
            rc = control_take(store, &record);
    }
    return rc == LEAT_OK ? rc : control_forget(store, rc);
}

int control_load(struct store *store)
{
    uint64_t end;
    int rc = store_end(store, STORE_CTL, &end);
    return rc == LEAT_OK ? control_reach(store, end) : control_forget(store, rc);
}

int control_follow(struct store *store)
{
    struct leat_record record;
    int rc = LEAT_OK;
    store_poll(store);
    if (!store->control_reader)
        return control_load(store);
    while (rc == LEAT_OK && (rc = leat_reader_next(store->control_reader, &record)) == LEAT_OK)
        rc = control_take(store, &record);
    return rc == LEAT_EAGAIN ? LEAT_OK : control_forget(store, rc);
}

int control_change(struct store *store,
                   int (*change)(struct store *store, struct control *draft, void *context),
                   void *context)
{
    struct tag tag;
    uint64_t deadline_ns = time_after(system_now_ns(), store->timeout_ns);
    do {
        int rc = control_load(store);
        if (rc != LEAT_OK)
            return rc;
        store->draft = store->control;
        store->draft.format = SERVICE_FORMAT;
        if ((rc = change(store, &store->draft, context)) != 0)
            return rc;
        size_t length = control_encode(&store->control, store->control_distance, &store->draft,
                                       &tag, store->encoded);
        rc = store_append(store, STORE_CTL, store->control_end, (struct span){&tag, sizeof(tag)},
                          (struct span){store->encoded, length}, NULL);
        if (rc != LEAT_ECONDITION)
            return rc == LEAT_OK ? control_reach(store, store->control_end + 1) : rc;
    } while (system_now_ns() < deadline_ns);
    return LEAT_EAGAIN;
}
