/* SPDX-License-Identifier: Apache-2.0
 *
 * Writes a snapshot into the log, a few chunks at a time, and trims the log. The manifest is sent
 * only when every chunk is durable. Only a manifest that replay.c has read permits a trim.
 *
 * The process beside the log's leader takes the snapshots. The others wait for twice the growth,
 * in case there is none. leat_trim blocks, so it runs on a thread of its own.
 */
#include <stdlib.h>
#include <string.h>

#include "service_private.h"

#define CHUNK_BYTES      (256u << 10) /* with its head */
#define CHUNKS_IN_FLIGHT 4u
#define GROWTHS_IN_LIMIT 10u /* two, and a state of a quarter, stay below half of it */
#define LOOK_NS          (50 * SERVICE_MS)
#define RETRY_NS         (1000 * SERVICE_MS)
#define TRIM_DELAY_NS    (1000 * SERVICE_MS) /* for replicas that lag a little */

static void view_release(struct leat_service *service)
{
    if (!service->snapshot.has_view)
        return;
    service->snapshot.has_view = false;
    service->options.machine->snapshot_end(service->options.context);
}

void snapshot_abandon(struct leat_service *service)
{
    service->snapshot.id = 0;
    view_release(service);
}

static void snapshot_fail(struct leat_service *service)
{
    service->snapshot.rest_until_ns = service->host->now_ns + RETRY_NS;
    snapshot_abandon(service);
}

void leat_service_snapshot(struct leat_service *service)
{
    service->snapshot.is_wanted = true;
}

void snapshot_take_result(struct leat_service *service, const struct leat_result *result)
{
    if (result->user >> 3 != service->snapshot.id)
        return;
    service->snapshot.in_flight--;
    if (result->error != LEAT_OK)
        snapshot_fail(service);
}

static void snapshot_begin(struct leat_service *service)
{
    struct snapshot *snapshot = &service->snapshot;
    if (!snapshot->hash)
        snapshot->hash = EVP_MD_CTX_new();
    if (!snapshot->chunk)
        snapshot->chunk = malloc(CHUNK_BYTES);
    if (!snapshot->hash || !snapshot->chunk ||
        !EVP_DigestInit_ex(snapshot->hash, EVP_sha256(), NULL) ||
        service->options.machine->snapshot_begin(service->options.context) != LEAT_OK) {
        snapshot_fail(service);
        return;
    }
    snapshot->id = ++service->host->serial;
    snapshot->has_view = true;
    snapshot->is_wanted = snapshot->manifest_is_sent = false;
    snapshot->chunk_bytes = snapshot->in_flight = 0;
    snapshot->manifest = (struct manifest){
        .head = {SERVICE_MAGIC, RECORD_MANIFEST, service->writer, 0, snapshot->id},
        .state = service->state,
    };
}

static int chunk_read(struct leat_service *service)
{
    struct snapshot *snapshot = &service->snapshot;
    struct record_head head = snapshot->manifest.head;
    size_t length = 0, capacity = CHUNK_BYTES - sizeof(head);
    if (capacity > service->info.command_bytes)
        capacity = service->info.command_bytes;
    uint8_t *bytes = snapshot->chunk + sizeof(head);
    int rc =
        service->options.machine->snapshot_read(service->options.context, bytes, capacity, &length);
    if (rc != LEAT_OK || length > capacity)
        return LEAT_EIO;
    if (length == 0) {
        view_release(service);
        return EVP_DigestFinal_ex(snapshot->hash, snapshot->manifest.hash, NULL) ? LEAT_OK
                                                                                 : LEAT_ESYSTEM;
    }
    head.kind = RECORD_CHUNK;
    memcpy(snapshot->chunk, &head, sizeof(head));
    snapshot->manifest.head.sequence++;
    snapshot->chunk_bytes = sizeof(head) + length;
    return EVP_DigestUpdate(snapshot->hash, bytes, length) ? LEAT_OK : LEAT_ESYSTEM;
}

static int snapshot_send(struct leat_service *service, const void *record, size_t length)
{
    int rc = leat_append_start(service->host->client, service->options.log, record, length,
                               LEAT_ACK_DURABLE, service->options.timeout_ns,
                               service_tag(service->snapshot.id, RECORD_CHUNK), NULL);
    service->snapshot.in_flight += rc == LEAT_OK;
    return rc;
}

static void snapshot_write(struct leat_service *service)
{
    struct snapshot *snapshot = &service->snapshot;
    int rc = LEAT_OK;
    while (rc == LEAT_OK && snapshot->has_view && snapshot->in_flight < CHUNKS_IN_FLIGHT) {
        if (snapshot->chunk_bytes == 0)
            rc = chunk_read(service);
        else if ((rc = snapshot_send(service, snapshot->chunk, snapshot->chunk_bytes)) == LEAT_OK)
            snapshot->chunk_bytes = 0;
    }
    if (rc == LEAT_OK && snapshot->id != 0 && !snapshot->has_view && snapshot->in_flight == 0 &&
        !snapshot->manifest_is_sent) {
        rc = snapshot_send(service, &snapshot->manifest, sizeof(snapshot->manifest));
        snapshot->manifest_is_sent = rc == LEAT_OK;
    }
    if (rc == LEAT_EAGAIN)
        host_wake_in(service->host, 1);
    else if (rc != LEAT_OK)
        snapshot_fail(service);
    if (service->host->busy_ns < service->host->now_ns)
        service->host->busy_ns = service->host->now_ns;
}

static void locator_close(struct snapshot *snapshot)
{
    leat_reader_close(snapshot->locator);
    snapshot->locator = NULL;
}

void snapshot_forget_place(struct leat_service *service)
{
    locator_close(&service->snapshot);
    service->snapshot.located_offset = service->snapshot.located_position = 0;
}

/* False: the place of the newest snapshot is not known yet. A later step tries again. */
static bool snapshot_locate(struct leat_service *service, const struct leat_log_info *log)
{
    struct snapshot *snapshot = &service->snapshot;
    struct leat_record record = {0};
    uint64_t offset = service->state.snapshot_offset;
    if (snapshot->located_offset == offset)
        return true;
    if (snapshot->locator_offset != offset)
        locator_close(snapshot);
    snapshot->locator_offset = offset;
    int rc = snapshot->locator
                 ? LEAT_OK
                 : leat_reader_open(service->host->client, service->options.log, LEAT_FROM_OFFSET,
                                    offset, LEAT_ACK_DURABLE, &snapshot->locator);
    if (rc == LEAT_OK)
        rc = leat_reader_next(snapshot->locator, &record);
    if (rc != LEAT_EPENDING)
        locator_close(snapshot);
    if (rc != LEAT_OK && rc != LEAT_ETRIMMED)
        return false;
    snapshot->located_offset = offset;
    snapshot->located_position = rc == LEAT_OK ? record.position : log->begin_position;
    return true;
}

static bool snapshot_is_due(const struct leat_service *service, bool leads)
{
    if (service->host->now_ns < service->snapshot.rest_until_ns)
        return false;
    if (service->snapshot.is_wanted)
        return true;
    uint64_t state_bytes = service->options.machine->state_bytes(service->options.context);
    uint64_t growth = 2 * state_bytes > service->options.snapshot_bytes
                          ? 2 * state_bytes
                          : service->options.snapshot_bytes;
    if (service->limit.bytes != 0 && growth > service->limit.bytes / GROWTHS_IN_LIMIT)
        growth = service->limit.bytes / GROWTHS_IN_LIMIT;
    return service->state.position >
           service->snapshot.located_position + state_bytes + (leads ? growth : 2 * growth);
}

/* ---- trimming ---- */

static void *trim_run(void *argument)
{
    struct leat_service *service = argument;
    service->trim.error =
        leat_trim(service->host->socket, service->options.log, service->trim.position, NULL, 0);
    atomic_store_explicit(&service->trim.is_done, true, memory_order_release);
    return NULL;
}

void trim_join(struct leat_service *service)
{
    struct trim *trim = &service->trim;
    if (!trim->is_running)
        return;
    pthread_join(trim->thread, NULL);
    trim->is_running = false;
    trim->due_ns = 0;
    if (trim->error == LEAT_OK)
        trim->done_position = trim->position;
}

static void trim_step(struct leat_service *service, const struct leat_log_info *log)
{
    struct trim *trim = &service->trim;
    uint64_t position = service->snapshot.located_position;
    if (trim->is_running) {
        if (atomic_load_explicit(&trim->is_done, memory_order_acquire))
            trim_join(service);
    } else if (trim->due_ns == 0) {
        if (position <= trim->done_position ||
            position / log->segment_bytes <= log->begin_position / log->segment_bytes)
            return;
        trim->position = position;
        trim->due_ns = service->host->now_ns + TRIM_DELAY_NS;
    } else if (service->host->now_ns >= trim->due_ns) {
        atomic_store(&trim->is_done, false);
        trim->is_running = pthread_create(&trim->thread, NULL, trim_run, service) == 0;
    }
}

void snapshot_step(struct leat_service *service)
{
    struct snapshot *snapshot = &service->snapshot;
    struct leat_log_info log;
    bool takes_snapshots = service->options.machine->state_bytes != NULL;
    if ((!takes_snapshots && service->limit.bytes == 0) || !service->info.is_ready)
        return;
    if (service->host->now_ns - snapshot->looked_ns >= LOOK_NS &&
        leat_log_info(service->host->client, service->options.log, &log) == LEAT_OK) {
        bool leads = log.role == LEAT_ROLE_LEADER;
        snapshot->looked_ns = service->host->now_ns;
        snapshot->begin_position = log.begin_position;
        bool may_act = snapshot_locate(service, &log) && takes_snapshots;
        if (may_act && (leads || service->limit.bytes != 0 || service->info.snapshots > 0))
            trim_step(service, &log);
        if (may_act && snapshot->id == 0 && snapshot_is_due(service, leads))
            snapshot_begin(service);
    }
    if (snapshot->id != 0)
        snapshot_write(service);
}
