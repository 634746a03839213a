/* SPDX-License-Identifier: Apache-2.0
 *
 * NAME.ctl as a register that holds a struct control. See store.h.
 */
#include <inttypes.h>

#include "leat/server.h"
#include "store/store.h"
#include "store/system.h"

#define FOLLOW_RECORDS 64u /* a reader that is further behind seeks instead */

static size_t control_bytes(const struct control *control)
{
    return offsetof(struct control, amendments.items) +
           control->amendments.count * sizeof(struct amendment);
}

static int control_take(struct store *store, const struct leat_record *record)
{
    struct control *read = &store->draft;
    struct command command;
    command_read(store->control_reader, record, &command);
    memcpy(read, record->data, lesser(record->length, sizeof(*read)));
    if (command.tag.kind != TAG_CONTROL || command.tag.number != CONTROL_FORMAT ||
        record->length < offsetof(struct control, amendments.items) ||
        read->amendments.count > CONTROL_AMENDMENTS || record->length != control_bytes(read) ||
        read->snapshot_count > CONTROL_SNAPSHOTS)
        return store_explain(store, LEAT_EVERSION,
                             "record %" PRIu64
                             " of %s.ctl has a format that this release cannot read",
                             record->offset, store->name);
    for (struct member *member = read->members; member < read->members + CONTROL_MEMBERS;
         member++) {
        member->host[sizeof(member->host) - 1] = 0;
        member->role = (uint8_t)lesser(member->role, LEAT_SERVER_HALTED);
        if (member->id != 0 && member->seen_ns == 0)
            member->seen_ns = record->time_ns;
    }
    const size_t last = CONTROL_TEXT_BYTES - 1;
    read->halt.text[last] = read->failure.text[last] = read->trouble.text[last] = 0;
    memcpy(&store->control, read, record->length);
    store->control_end = record->offset + 1;
    store->control_time_ns = record->time_ns;
    return LEAT_OK;
}

static int control_forget(struct store *store, int error)
{
    leat_reader_close(store->control_reader);
    store->control_reader = NULL;
    return error;
}

static int control_reach(struct store *store, uint64_t end)
{
    struct leat_record record;
    int rc = LEAT_OK;
    if (!store->control_reader || end - store->control_end > FOLLOW_RECORDS) {
        control_forget(store, LEAT_OK);
        if (end == 0) {
            memset(&store->control, 0, sizeof(store->control));
            store->control_end = 0;
            return LEAT_OK;
        }
        rc = store_seek(store, STORE_CTL, LEAT_FROM_OFFSET, end - 1, &store->control_reader,
                        &record);
        if (rc == LEAT_OK)
            rc = control_take(store, &record);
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
    (void)leat_poll(store->client, NULL, 0);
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
    const struct tag tag = {.kind = TAG_CONTROL, .number = CONTROL_FORMAT};
    uint64_t deadline_ns = time_after(system_now_ns(), store->timeout_ns);
    do {
        int rc = control_load(store);
        if (rc != LEAT_OK)
            return rc;
        memcpy(&store->draft, &store->control, control_bytes(&store->control));
        if ((rc = change(store, &store->draft, context)) != 0)
            return rc;
        rc = store_append(store, STORE_CTL, store->control_end, (struct span){&tag, sizeof(tag)},
                          (struct span){&store->draft, control_bytes(&store->draft)}, NULL);
        if (rc != LEAT_ECONDITION)
            return rc == LEAT_OK ? control_reach(store, store->control_end + 1) : rc;
    } while (system_now_ns() < deadline_ns);
    return LEAT_EAGAIN;
}
