/* SPDX-License-Identifier: Apache-2.0
 *
 * The sessions that a history has met. A remote call has its gateway's uid, and only the session's
 * opening names the caller. That may lie before the history's start, or only in a snapshot. See
 * history.h.
 */
#include <search.h>
#include <unistd.h>

#include "machine/machine.h"
#include "service/history.h"

#define FIRST_SEARCH_RECORDS 4096u

static int id_compare(const void *one, const void *other)
{
    uint64_t id = ((const struct known_session *)one)->id;
    uint64_t other_id = ((const struct known_session *)other)->id;
    return (id > other_id) - (id < other_id);
}

struct known_session *known_find(const struct history *history, uint64_t id)
{
    struct known_session **found =
        tfind(&(struct known_session){.id = id}, &history->sessions, id_compare);
    return found ? *found : NULL;
}

void known_remove(struct history *history, uint64_t id)
{
    struct known_session *session = known_find(history, id);
    if (session)
        (void)tdelete(session, &history->sessions, id_compare);
    free(session);
}

int known_put(struct history *history, struct known_session session)
{
    struct known_session *copy = malloc(sizeof(*copy));
    known_remove(history, session.id);
    if (copy)
        *copy = session;
    if (copy && tsearch(copy, &history->sessions, id_compare))
        return LEAT_OK; /* NOLINT(clang-analyzer-unix.Malloc): the tree has it */
    free(copy);
    return LEAT_ENOMEM;
}

void known_clear(struct history *history)
{
    tdestroy(history->sessions, free);
    history->sessions = NULL;
    history->search_records = FIRST_SEARCH_RECORDS;
    history->has_tried_snapshot = false;
}

bool opening_read(const struct command *command, struct known_session *ret_session)
{
    const struct tag *tag = &command->tag;
    struct attachment attachment = {.user = tag->user};
    bool is_remote = tag->kind == TAG_OPEN_REMOTE && tag->user == GATEWAY_USER &&
                     command->value.length >= sizeof(attachment);
    if (is_remote)
        memcpy(&attachment, command->value.data, sizeof(attachment));
    *ret_session =
        (struct known_session){.id = tag->session, .user = attachment.user, .is_remote = is_remote};
    return is_remote || tag->kind == TAG_OPEN;
}

/* Only the records of uid 0 matter here. Those of other users name their caller themselves. */
static int search_take(struct history *history, const struct command *command)
{
    const struct known_session *known = known_find(history, command->tag.session);
    struct known_session session;
    if (command->tag.user != GATEWAY_USER)
        return LEAT_OK;
    if (command->tag.kind == TAG_CLOSE && known && known->gaps == 0)
        known_remove(history, command->tag.session);
    return !known && opening_read(command, &session) ? known_put(history, session) : LEAT_OK;
}

/* Each step reads twice as many records as the one before it. */
static int search_commands(struct history *history, uint64_t floor_offset)
{
    struct store *store = &history->store;
    struct leat_reader *reader = NULL;
    struct leat_record record;
    struct command command;
    uint64_t end = history->searched_offset;
    history->searched_offset = end - lesser(end - floor_offset, history->search_records);
    history->search_records *= 2;
    int rc = leat_reader_open(store->client, store->logs[STORE_IN], LEAT_FROM_OFFSET,
                              history->searched_offset, LEAT_ACK_DURABLE, &reader);
    while (rc == LEAT_OK && leat_reader_offset(reader) < end) {
        rc = history_read(history, reader, store->timeout_ns, &record);
        if (rc == LEAT_ETRIMMED) {
            history->searched_offset = 0;
            rc = LEAT_OK;
        } else if (rc == LEAT_OK) {
            command_read(reader, &record, SERVICE_FORMAT, &command);
            rc = search_take(history, &command);
        }
    }
    leat_reader_close(reader);
    return rc;
}

/* A user who may only call cannot read it, and then goes without. */
static int search_snapshot(struct history *history, const struct snapshot *snapshot)
{
    struct machine *machine = calloc(1, sizeof(*machine));
    if (!machine)
        return LEAT_ENOMEM;
    machine->version_max = UINT64_MAX;
    int rc = LEAT_OK, file = snapshot_fetch(&history->store, snapshot, (struct store_pulse){0},
                                            (struct store_pulse){0});
    bool is_loaded = file >= 0 && machine_load(machine, file) == LEAT_OK;
    for (uint32_t i = 0; is_loaded && i < machine->sessions.count && rc == LEAT_OK; i++) {
        const struct session *session = &machine->sessions.items[i];
        if (!known_find(history, session->id))
            rc =
                known_put(history, (struct known_session){.id = session->id,
                                                          .user = (uint32_t)session->user,
                                                          .is_remote = session_is_remote(session)});
    }
    if (file >= 0)
        close(file);
    machine_release(machine);
    free(machine);
    history->store.why[0] = 0;
    return rc;
}

int known_search(struct history *history, uint64_t id)
{
    const struct control *control = &history->store.control;
    struct snapshot base = {0}; /* the newest one that precedes what is known, or else the oldest */
    for (uint64_t i = 0; i < control->snapshot_count && !history->has_tried_snapshot; i++) {
        if (i == 0 || control->snapshots[i].progress.offset <= history->searched_offset)
            base = control->snapshots[i];
    }
    int rc = LEAT_OK;
    while (rc == LEAT_OK && !known_find(history, id)) {
        bool is_ahead = base.progress.offset > history->searched_offset;
        uint64_t floor_offset = is_ahead ? 0 : base.progress.offset;
        if (history->searched_offset > floor_offset) {
            rc = search_commands(history, floor_offset);
        } else if (base.id != 0) {
            rc = search_snapshot(history, &base);
            history->has_tried_snapshot = true;
            base = (struct snapshot){0};
        } else {
            break;
        }
    }
    return rc;
}
