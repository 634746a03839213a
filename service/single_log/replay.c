/* SPDX-License-Identifier: Apache-2.0
 *
 * Reads the log at the durable level and applies it. If the state cannot be continued, this file
 * finds the newest complete snapshot and loads it. service_private.h has the phases.
 */
#include <assert.h>
#include <string.h>

#include "leat/owner.h"
#include "service_private.h"

#define STEP_BYTES      (4u << 20) /* read in one step */
#define RECORD_OVERHEAD 512u       /* counted for each record */
#define OTHER_WRITES_NS (5000 * SERVICE_MS)
#define SEEK_REST_NS    (100 * SERVICE_MS)

/* A record that this library did not write gets the kind 0. */
static struct record_head head_of(const struct leat_record *record)
{
    struct record_head head = {0};
    if (record->length >= sizeof(head))
        memcpy(&head, record->data, sizeof(head));
    if (head.magic != SERVICE_MAGIC || head.kind > RECORD_MANIFEST ||
        (head.kind == RECORD_MANIFEST && record->length != sizeof(struct manifest)))
        head = (struct record_head){0};
    return head;
}

static uint64_t fingerprint_of(const struct record_head *head)
{
    return head->writer ^ head->sequence;
}

static void phase_enter(struct leat_service *service, enum replay_phase phase)
{
    leat_reader_close(service->reader);
    service->reader = NULL;
    service->phase = phase;
    host_wake_in(service->host, 0);
}

void replay_rebuild(struct leat_service *service)
{
    phase_enter(service, REPLAY_SEEK);
    service->oldest_offset = service->ready_offset = UINT64_MAX;
    service->found.head.magic = 0;
    service->tail_floor = 0;
    service->may_give_up = false;
    snapshot_forget_place(service);
    service->info.is_ready = service->needs_seal = service->seal_is_sent = false;
    snapshot_abandon(service);
    append_fail_sent(service, LEAT_EDEADLINE); /* they may be inside the snapshot */
}

/* ---- following ---- */

static bool command_is_void(const struct replay_state *state, const struct record_head *head)
{
    if (state->seal_count - head->generation > SERVICE_SEALS)
        return true;
    for (uint64_t i = head->generation; i < state->seal_count; i++) {
        if (state->seals[i % SERVICE_SEALS] == head->writer)
            return true;
    }
    return false;
}

static int follow_command(struct leat_service *service, const struct leat_record *record,
                          const struct record_head *head)
{
    const struct leat_machine *machine = service->options.machine;
    struct leat_command command = {.data = (const uint8_t *)record->data + sizeof(*head),
                                   .length = record->length - sizeof(*head),
                                   .offset = record->offset,
                                   .time_ns = service->state.time_ns};
    bool is_own =
        head->writer == service->writer && append_end(service, head->sequence, &command.user);
    if (!command_is_void(&service->state, head))
        return machine->apply(service->options.context, &command);
    if (is_own)
        machine->failed(service->options.context, command.user, LEAT_ECONFLICT);
    return LEAT_OK;
}

static void follow_manifest(struct leat_service *service, const struct leat_record *record)
{
    struct manifest manifest;
    memcpy(&manifest, record->data, sizeof(manifest));
    if (witness_confirms(service, &manifest) &&
        manifest.state.offset > service->state.snapshot_offset &&
        manifest.state.offset <= record->offset) {
        service->state.snapshot_offset = manifest.state.offset;
        service->state.snapshot_position = manifest.state.position;
    }
    service->snapshot.rest_until_ns = 0;
    if (manifest.head.writer != service->writer)
        return;
    service->info.snapshots++;
    if (manifest.head.generation == service->snapshot.id)
        snapshot_abandon(service);
}

static int follow(struct leat_service *service, const struct leat_record *record)
{
    struct replay_state *state = &service->state;
    struct record_head head = head_of(record);
    state->offset = record->offset + 1;
    state->position = record->position;
    state->fingerprint = fingerprint_of(&head);
    if (state->time_ns < record->time_ns)
        state->time_ns = record->time_ns;
    switch (head.kind) {
    case RECORD_COMMAND:
        return follow_command(service, record, &head);
    case RECORD_SEAL:
        state->seals[state->seal_count++ % SERVICE_SEALS] = head.writer;
        if (head.writer == service->writer) {
            append_fail_sent(service, LEAT_ECONFLICT);
            service->needs_seal = service->seal_is_sent = false;
        }
        return LEAT_OK;
    case RECORD_CHUNK:
        witness_chunk(service, &head, record);
        service->snapshot.rest_until_ns = service->host->now_ns + OTHER_WRITES_NS;
        return LEAT_OK;
    case RECORD_MANIFEST:
        follow_manifest(service, record);
        return LEAT_OK;
    default:
        service->info.skipped++;
        return LEAT_OK;
    }
}

static void verify(struct leat_service *service, const struct leat_record *record)
{
    struct record_head head = head_of(record);
    service->state.position = record->position; /* it differs after a restore */
    if (fingerprint_of(&head) == service->state.fingerprint &&
        record->time_ns == service->state.time_ns)
        service->phase = REPLAY_FOLLOW;
    else
        replay_rebuild(service);
}

/* ---- restoring ---- */

static int restore_finish(struct leat_service *service, const struct replay_state *state)
{
    assert(service->phase == REPLAY_SEEK || service->phase == REPLAY_LOAD);
    service->state = *state;
    service->info.restores++;
    service->rejected_error = LEAT_OK;
    phase_enter(service, REPLAY_FOLLOW);
    return service->options.machine->restore_end(service->options.context);
}

static int restore_empty(struct leat_service *service)
{
    int rc = service->options.machine->restore_begin(service->options.context);
    return rc != LEAT_OK || !service_runs(service)
               ? rc
               : restore_finish(service, &(struct replay_state){0});
}

static bool place_is_before(struct manifest_place left, struct manifest_place right)
{
    return left.state_offset != right.state_offset ? left.state_offset < right.state_offset
                                                   : left.offset > right.offset;
}

static int seek(struct leat_service *service, const struct leat_record *record)
{
    struct manifest manifest;
    if (service->oldest_offset == UINT64_MAX)
        service->oldest_offset = record->offset;
    if (record->offset == 0)
        return restore_empty(service);
    if (head_of(record).kind != RECORD_MANIFEST)
        return LEAT_OK;
    memcpy(&manifest, record->data, sizeof(manifest));
    struct manifest_place place = {manifest.state.offset, record->offset};
    if (place.state_offset >= service->oldest_offset && place.state_offset <= record->offset &&
        (service->rejected_error == LEAT_OK || place_is_before(place, service->rejected_place)) &&
        (service->found.head.magic == 0 || place_is_before(service->found_place, place))) {
        service->found = manifest;
        service->found_place = place;
    }
    return LEAT_OK;
}

/* The snapshot may still be on its way from a backup. So the service stops only at a tail that it
 * asked for after it had found the log not being restored. */
static int seek_without_snapshot(struct leat_service *service)
{
    if (service->host->now_ns < service->seek_rest_ns)
        return LEAT_OK;
    int restoring = host_ask(service->host, service->options.log, QUESTION_RESTORING, ASK_TAKE);
    if (restoring == LEAT_EPENDING)
        return LEAT_OK;
    bool is_settled = restoring == 0;
    if (is_settled && service->may_give_up)
        return service->rejected_error != LEAT_OK ? service->rejected_error : LEAT_ETRIMMED;
    service->may_give_up = is_settled && !service->tail_is_out;
    service->ready_offset = UINT64_MAX;
    service->seek_rest_ns = service->host->now_ns + SEEK_REST_NS;
    return LEAT_OK;
}

static int seek_at_end(struct leat_service *service)
{
    uint64_t end = leat_reader_offset(service->reader);
    if (service->found.head.magic == 0) {
        if (end < service->ready_offset)
            return LEAT_OK; /* this node lags */
        return end == 0 ? restore_empty(service) : seek_without_snapshot(service);
    }
    if (!service->load_hash)
        service->load_hash = EVP_MD_CTX_new();
    if (!service->load_hash || !EVP_DigestInit_ex(service->load_hash, EVP_sha256(), NULL))
        return LEAT_ENOMEM;
    assert(service->phase == REPLAY_SEEK);
    service->loaded_chunks = 0;
    phase_enter(service, REPLAY_LOAD);
    return service->options.machine->restore_begin(service->options.context);
}

static int load(struct leat_service *service, const struct leat_record *record)
{
    const struct manifest *found = &service->found;
    struct record_head head = head_of(record);
    uint8_t hash[SERVICE_HASH];
    if (head.kind < RECORD_CHUNK || head.writer != found->head.writer ||
        head.generation != found->head.generation)
        return LEAT_OK;
    if (head.sequence != service->loaded_chunks++)
        return LEAT_ECORRUPT;
    if (head.kind == RECORD_CHUNK) {
        const uint8_t *bytes = (const uint8_t *)record->data + sizeof(head);
        size_t length = record->length - sizeof(head);
        if (!EVP_DigestUpdate(service->load_hash, bytes, length))
            return LEAT_ESYSTEM;
        return service->options.machine->restore_write(service->options.context, bytes, length);
    }
    if (!EVP_DigestFinal_ex(service->load_hash, hash, NULL) ||
        memcmp(hash, found->hash, sizeof(hash)) != 0)
        return LEAT_ECORRUPT;
    return restore_finish(service, &found->state);
}

/* Anyone who may append can write a manifest, so one that does not load gives way to the next. */
static int load_or_reject(struct leat_service *service, const struct leat_record *record)
{
    int rc = load(service, record);
    if ((rc != LEAT_ECORRUPT && rc != LEAT_EVERSION) || service->phase != REPLAY_LOAD)
        return rc;
    service->rejected_place = service->found_place;
    service->rejected_error = rc;
    replay_rebuild(service);
    return LEAT_OK;
}

/* ---- the step ---- */

static int reader_open(struct leat_service *service)
{
    uint64_t offset =
        service->phase == REPLAY_LOAD ? service->found.state.offset : service->state.offset;
    return leat_reader_open(service->host->client, service->options.log,
                            service->phase == REPLAY_SEEK ? LEAT_FROM_START : LEAT_FROM_OFFSET,
                            offset - (service->phase == REPLAY_VERIFY),
                            LEAT_ACK_DURABLE | LEAT_READ_UNCHECKED, &service->reader);
}

static int replay_record(struct leat_service *service, const struct leat_record *record)
{
    switch (service->phase) {
    case REPLAY_FOLLOW:
        if (record->offset == service->state.offset)
            return follow(service, record);
        replay_rebuild(service);
        return LEAT_OK;
    case REPLAY_VERIFY:
        verify(service, record);
        return LEAT_OK;
    case REPLAY_SEEK:
        return seek(service, record);
    default:
        return load_or_reject(service, record);
    }
}

static int replica_is_gone(struct leat_service *service)
{
    int rc = host_ask(service->host, service->options.log, QUESTION_RESTORING, ASK_TAKE);
    if (rc == LEAT_ENOLOG || rc == LEAT_EPENDING)
        return rc == LEAT_ENOLOG ? rc : LEAT_OK;
    /* Only this node's replica is gone, because it was moved. A new reader gets a mirror. */
    leat_reader_close(service->reader);
    service->reader = NULL;
    if (service->phase == REPLAY_LOAD)
        replay_rebuild(service);
    return LEAT_OK;
}

/* Returns the error that stops the service, if the reader's error is one. */
static int reader_failed(struct leat_service *service, int error)
{
    switch (error) {
    case LEAT_EAGAIN:
        return service->reader && service->phase == REPLAY_SEEK ? seek_at_end(service) : LEAT_OK;
    case LEAT_ETRIMMED:
        replay_rebuild(service);
        return LEAT_OK;
    case LEAT_ENOLOG:
        return replica_is_gone(service);
    case LEAT_EPENDING: /* an idle host's descriptor may be ignored */
        service->host->busy_ns = service_now_ns();
        return LEAT_OK;
    case LEAT_ENONODE:
    case LEAT_ECLOSED:
    case LEAT_EVERIFYING:
        /* A forced recovery may take records away before the node is back. */
        if (service->phase == REPLAY_FOLLOW && service->state.offset > 0) {
            phase_enter(service, REPLAY_VERIFY);
            service->ready_offset = UINT64_MAX;
        }
        return LEAT_OK;
    case LEAT_EDEADLINE:
        return LEAT_OK;
    default:
        return error;
    }
}

void replay_step(struct leat_service *service)
{
    for (size_t bytes = 0; service_runs(service) && !service->is_paused;) {
        struct leat_record record;
        if (bytes >= STEP_BYTES) {
            host_wake_in(service->host, 0);
            return;
        }
        int read = service->reader ? LEAT_OK : reader_open(service);
        if (read == LEAT_OK)
            read = leat_reader_next(service->reader, &record);
        int rc = read == LEAT_OK ? replay_record(service, &record) : reader_failed(service, read);
        if (rc != LEAT_OK)
            service_stop(service, rc);
        if (read != LEAT_OK)
            return;
        bytes += record.length + RECORD_OVERHEAD;
    }
}
