/* SPDX-License-Identifier: Apache-2.0
 *
 * See tier_private.h.
 */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "leat/admin.h"
#include "tier/tier_private.h"

int leat_tier_open(const char *socket, const struct leat_store *store, struct leat_tier **ret_tier)
{
    char buffer[CLIENT_SOCKET_BYTES];
    const char *path = client_socket_path(socket, buffer);
    struct leat_tier *tier = NULL;
    if (store->size < sizeof(*store) || !store->get || !store->put || !store->list ||
        !store->remove || !store->warn || strlen(path) >= sizeof(tier->socket))
        return LEAT_EINVAL;
    tier = calloc(1, sizeof(*tier));
    if (!tier)
        return LEAT_ENOMEM;
    (void)snprintf(tier->socket, sizeof(tier->socket), "%s", path);
    tier->store = *store;
    tier->supply_socket = -1;
    *ret_tier = tier;
    return LEAT_OK;
}

void leat_tier_close(struct leat_tier *tier)
{
    if (!tier)
        return;
    if (tier->supply_socket >= 0)
        close(tier->supply_socket);
    free(tier->buffer);
    free(tier);
}

int tier_end(struct leat_tier *tier, struct leat_tier_report *report, int rc)
{
    tier->report.size = report->size;
    memcpy(report, &tier->report, report->size < sizeof(*report) ? report->size : sizeof(*report));
    tier->report = (struct leat_tier_report){0};
    return rc;
}

void tier_warn(const struct leat_tier *tier, const char *format, ...)
{
    char line[384];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(line, sizeof(line), format, arguments);
    va_end(arguments);
    tier->store.warn(tier->store.context, line);
}

/* ---- the node ---- */

int tier_ask(struct tier_log *log, struct leat_tier_request request)
{
    struct leat_control_tier packet = {client_request(LEAT_CONTROL_TIER, log->id), request};
    struct client_reply reply;
    packet.tier.incarnation = log->state.incarnation;
    packet.tier.checks = 1;
    int rc =
        client_logs_ask(log->tier->socket, &packet.head, log->tier->text, CLIENT_ATTACH_NS, &reply);
    if (rc != LEAT_OK)
        return rc;
    client_reply_close(&reply);
    if (reply.head.text_bytes < offsetof(struct leat_tier_state, check_pos))
        return LEAT_EPROTO;
    memset(&log->state, 0, sizeof(log->state));
    memcpy(&log->state, log->tier->text,
           reply.head.text_bytes < sizeof(log->state) ? reply.head.text_bytes : sizeof(log->state));
    log->tier->cluster = log->state.cluster;
    return log->state.leads ? LEAT_OK : LEAT_ENOTLEADER;
}

int tier_catalogue_refresh(struct leat_tier *tier)
{
    uint64_t version = 0;
    int rc = leat_logs_version(tier->socket, &version, NULL);
    if (rc == LEAT_OK && (version == 0 || version != tier->catalogue_version))
        rc = client_catalogue_read(tier->socket, &tier->catalogue);
    tier->catalogue_version = rc == LEAT_OK ? version : 0;
    return rc;
}

int tier_log_open(struct leat_tier *tier, uint32_t row, struct tier_log *log)
{
    *log = (struct tier_log){
        .tier = tier, .id = tier->catalogue.rows[row].log_id, .label = tier->catalogue.labels[row]};
    int rc = tier_ask(log, (struct leat_tier_request){.operation = LEAT_TIER_STATE});
    /* After a rollback, the id may be another log's than the catalogue says. */
    return rc == LEAT_OK && log->state.incarnation != tier->incarnation ? LEAT_ECLOSED : rc;
}

int tier_begin(struct leat_tier *tier, struct tier_log *ret_catalogue)
{
    *ret_catalogue = (struct tier_log){.tier = tier};
    int rc = tier_ask(ret_catalogue, (struct leat_tier_request){.operation = LEAT_TIER_STATE});
    tier->incarnation = ret_catalogue->state.incarnation;
    return rc == LEAT_ENOTLEADER ? (tier->incarnation != 0 ? LEAT_OK : LEAT_EREMOVED) : rc;
}

/* ---- names ---- */

size_t tier_object_name(const struct leat_tier *tier, const struct leat_uuid *log, uint64_t history,
                        uint64_t base_pos, char name[TIER_NAME_BYTES])
{
    char cluster[LEAT_UUID_TEXT_BYTES], uuid[LEAT_UUID_TEXT_BYTES];
    leat_uuid_format(&tier->cluster, cluster);
    leat_uuid_format(log, uuid);
    (void)snprintf(name, TIER_NAME_BYTES, "%s/%s/%016" PRIx64 "/%020" PRIu64, cluster, uuid,
                   history, base_pos);
    return (size_t)(strrchr(name, '/') + 1 - name);
}

size_t tier_note_name(const struct leat_tier *tier, const struct tier_note *note,
                      char name[TIER_NAME_BYTES])
{
    char cluster[LEAT_UUID_TEXT_BYTES], uuid[LEAT_UUID_TEXT_BYTES];
    leat_uuid_format(&tier->cluster, cluster);
    leat_uuid_format(&note->uuid, uuid);
    (void)snprintf(name, TIER_NAME_BYTES,
                   "%s/notes/%s.%" PRIx32 ".%016" PRIx64 ".%" PRIx64 ".%" PRIx64, cluster, uuid,
                   note->log_id, note->history, note->end_pos, note->stamp);
    return (size_t)(strrchr(name, '/') + 1 - name);
}

int tier_note_put(const struct leat_tier *tier, const struct tier_note *note)
{
    char name[TIER_NAME_BYTES];
    (void)tier_note_name(tier, note, name);
    return tier->store.put(tier->store.context, name, "", 0, 1);
}

/* TS3: what lies in an earlier history beyond its range was abandoned, and is the operator's. */
unsigned tier_claims(const struct tier_log *log, struct tier_note ret_notes[LEAT_TIER_RANGES + 1])
{
    const struct leat_tier_payload *stored = &log->state.tier;
    unsigned count = 1;
    ret_notes[0] = (struct tier_note){log->label.uuid, log->id, log->label.history, TIER_NO_END,
                                      tier_epoch(log->tier)};
    for (uint32_t i = 0; i < stored->range_count; i++) {
        ret_notes[count] = ret_notes[0];
        ret_notes[count].history = stored->ranges[i].history;
        ret_notes[count].end_pos = leat_tier_range_end(stored, i);
        count += stored->ranges[i].history != log->label.history;
    }
    return count;
}

/* ---- the store ---- */

static int sink_discard(void *target, uint64_t offset, const void *bytes, size_t length)
{
    (void)target, (void)offset, (void)bytes, (void)length;
    return LEAT_OK;
}

static int visit_first(void *target, const char *name, uint64_t bytes)
{
    (void)target, (void)name, (void)bytes;
    return LEAT_EEXISTS;
}

/* TS1: a log's segments lie in one store. One that has lost the newest still has the log's notes.
 */
int tier_store_check(const struct tier_log *log)
{
    const struct leat_store *store = &log->tier->store;
    const struct leat_tier_state *state = &log->state;
    char name[TIER_NAME_BYTES];
    if (state->tier.stored_end_pos <= state->trim_pos)
        return LEAT_OK;
    uint64_t base_pos = state->tier.stored_end_pos - state->shape.segment_bytes;
    (void)tier_object_name(log->tier, &log->label.uuid, leat_tier_history(&state->tier, base_pos),
                           base_pos, name);
    int rc = store->get(store->context, name, LEAT_FRAME_HEADER_BYTES, sink_discard, NULL);
    if (rc != LEAT_ENOTFOUND)
        return rc == LEAT_ECORRUPT ? LEAT_OK : rc;
    size_t length = tier_note_name(log->tier, &(struct tier_note){.uuid = log->label.uuid}, name);
    name[length + LEAT_UUID_TEXT_BYTES] = 0; /* behind the dot */
    rc = store->list(store->context, name, visit_first, NULL);
    if (rc != LEAT_OK)
        return rc == LEAT_EEXISTS ? LEAT_OK : rc;
    tier_warn(log->tier,
              "log %" PRIu32
              " has its segments in another store, so none is uploaded here: give all "
              "keepers the same --store. If that store is lost, run leat log trim %" PRIu32
              " --position %" PRIu64,
              log->id, log->id, state->tier.stored_end_pos);
    return LEAT_ENOTFOUND;
}
