/* SPDX-License-Identifier: Apache-2.0
 *
 * A host's connection and its step, and the life of its services. A closed service is freed
 * outside the step, so a callback may close any service.
 */
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "leat/async.h"
#include "service_private.h"

#define HOST_WAIT_MS   20
#define HOST_IDLE_NS   (100 * SERVICE_MS)
#define TIMEOUT_NS     (10000 * SERVICE_MS)
#define SNAPSHOT_BYTES (64u << 20)
#define RESULTS_MAX    64
#define SEQUENCE_BITS  40 /* each opened service numbers its commands in a range of its own */

int queue_reserve(struct queue *queue, size_t item_bytes)
{
    if (queue->next - queue->first < queue->capacity)
        return LEAT_OK;
    struct queue grown = *queue;
    grown.capacity = queue->capacity ? 2 * queue->capacity : 64;
    grown.items = malloc(grown.capacity * item_bytes);
    if (!grown.items)
        return LEAT_ENOMEM;
    for (uint64_t i = queue->first; i < queue->next; i++)
        memcpy(queue_at(&grown, i, item_bytes), queue_at(queue, i, item_bytes), item_bytes);
    free(queue->items);
    *queue = grown;
    return LEAT_OK;
}

/* ---- services ---- */

static struct leat_service *service_find(const struct leat_host *host, uint32_t log)
{
    struct leat_service *service = host->services;
    while (service && (service->options.log != log || service->is_closed))
        service = service->next;
    return service;
}

static bool options_are_legal(const struct leat_service_options *options)
{
    const struct leat_machine *machine = options->machine;
    for (unsigned i = 1; i < sizeof(options->reserved) / sizeof(options->reserved[0]); i++) {
        if (options->reserved[i] != 0)
            return false;
    }
    return machine && machine->apply && machine->failed && machine->stopped &&
           machine->restore_begin && machine->restore_write && machine->restore_end &&
           (!machine->state_bytes ||
            (machine->snapshot_begin && machine->snapshot_read && machine->snapshot_end));
}

int leat_service_prepare(struct leat_host *host, uint32_t log)
{
    int rc = host_ask(host, log, QUESTION_ADMIT, ASK_PEEK);
    return rc < 0 ? rc : LEAT_OK;
}

int leat_service_open(struct leat_host *host, const struct leat_service_options *options,
                      struct leat_service **ret_service)
{
    uint64_t writer;
    if (!options_are_legal(options))
        return LEAT_EINVAL;
    if (service_find(host, options->log))
        return LEAT_EEXISTS;
    int entry_bytes_max = host_ask(host, options->log, QUESTION_ADMIT, ASK_WAIT);
    if (entry_bytes_max < 0)
        return entry_bytes_max;
    if ((size_t)entry_bytes_max < 2 * sizeof(struct manifest))
        return LEAT_ETOOBIG;
    if (getrandom(&writer, sizeof(writer), 0) != sizeof(writer))
        return LEAT_ESYSTEM;
    struct leat_service *service = calloc(1, sizeof(*service));
    if (!service)
        return LEAT_ENOMEM;
    service->host = host;
    service->options = *options;
    service->options.resume = NULL;
    if (options->timeout_ns == 0)
        service->options.timeout_ns = TIMEOUT_NS;
    if (options->append_timeout_ns == 0)
        service->options.append_timeout_ns = service->options.timeout_ns;
    if (options->snapshot_bytes == 0)
        service->options.snapshot_bytes = SNAPSHOT_BYTES;
    service->writer = writer;
    service->info.command_bytes = (size_t)entry_bytes_max - sizeof(struct record_head);
    if (options->resume)
        memcpy(&service->state, options->resume, sizeof(service->state));
    service->phase = service->state.offset > 0 ? REPLAY_VERIFY : REPLAY_FOLLOW;
    service->ready_offset = UINT64_MAX;
    service->first_unsent = ++host->serial << SEQUENCE_BITS;
    service->pendings.first = service->pendings.next = service->first_unsent;
    service->next = host->services;
    host->services = service;
    host_wake_in(host, 0);
    host->is_due = true;
    *ret_service = service;
    return LEAT_OK;
}

static void service_end(struct leat_service *service, int error)
{
    service->error = error;
    snapshot_abandon(service);
    append_fail_all(service, error);
    barrier_fail_all(service, error);
}

void leat_service_cancel(struct leat_service *service)
{
    bool was_stepping = service->host->is_stepping;
    service->host->is_stepping = true; /* a callback may close it */
    if (service_runs(service))
        service_end(service, LEAT_ECLOSED);
    service->host->is_stepping = was_stepping;
}

void service_stop(struct leat_service *service, int error)
{
    if (!service_runs(service))
        return;
    service_end(service, error);
    if (!service->is_closed)
        service->options.machine->stopped(service->options.context, error);
}

static void host_free_closed(struct leat_host *host)
{
    for (struct leat_service **link = &host->services; *link;) {
        struct leat_service *service = *link;
        if (!service->is_closed) {
            link = &service->next;
            continue;
        }
        *link = service->next;
        trim_join(service);
        append_release(service);
        witnesses_release(service);
        leat_reader_close(service->reader);
        snapshot_forget_place(service);
        EVP_MD_CTX_free(service->load_hash);
        EVP_MD_CTX_free(service->snapshot.hash);
        free(service->snapshot.chunk);
        free(service->barriers.items);
        free(service);
    }
}

void leat_service_close(struct leat_service *service)
{
    if (!service)
        return;
    snapshot_abandon(service);
    service->is_closed = true;
    if (!service->host->is_stepping)
        host_free_closed(service->host);
}

void leat_service_pause(struct leat_service *service, bool paused)
{
    if (service->is_paused && !paused) {
        host_wake_in(service->host, 0);
        service->host->is_due = true;
    }
    service->is_paused = paused;
}

void leat_service_mark(const struct leat_service *service, struct leat_service_mark *ret_mark)
{
    memset(ret_mark, 0, sizeof(*ret_mark));
    memcpy(ret_mark, &service->state, sizeof(service->state));
}

void leat_service_info(const struct leat_service *service, struct leat_service_info *ret_info)
{
    struct leat_log_info log;
    *ret_info = service->info;
    if (leat_log_info(service->host->client, service->options.log, &log) == LEAT_OK)
        ret_info->history = log.history;
    ret_info->offset = service->state.offset;
    ret_info->time_ns = service->state.time_ns;
    ret_info->snapshot_offset = service->state.snapshot_offset;
}

/* ---- the host ---- */

int leat_host_open(const char *socket, struct leat_host **ret_host)
{
    struct leat_host *host = calloc(1, sizeof(*host));
    if (!host)
        return LEAT_ENOMEM;
    host->socket = socket ? strdup(socket) : NULL;
    int rc = socket && !host->socket
                 ? LEAT_ENOMEM
                 : leat_attach(&(struct leat_options){.socket = socket}, &host->client);
    if (rc == LEAT_OK)
        rc = host->descriptor = leat_nonblocking(host->client);
    if (rc < 0) {
        leat_host_close(host);
        return rc;
    }
    *ret_host = host;
    return LEAT_OK;
}

void leat_host_close(struct leat_host *host)
{
    if (!host)
        return;
    for (struct leat_service *service = host->services; service; service = service->next) {
        snapshot_abandon(service);
        service->is_closed = true;
    }
    host_free_closed(host);
    inquiries_expire(host, UINT64_MAX);
    leat_detach(host->client);
    free(host->socket);
    free(host);
}

int leat_host_fd(const struct leat_host *host)
{
    return host->descriptor;
}

bool leat_host_is_due(const struct leat_host *host)
{
    return host->is_due;
}

bool leat_host_is_idle(const struct leat_host *host)
{
    return host->now_ns > host->busy_ns + HOST_IDLE_NS;
}

/* Returns false if there was none. libleat has then armed the descriptor. */
static bool host_take_results(struct leat_host *host)
{
    struct leat_result results[RESULTS_MAX];
    int count = leat_poll(host->client, results, RESULTS_MAX);
    for (int i = 0; i < count; i++) {
        struct leat_service *service = service_find(host, results[i].log);
        if (!service || !service_runs(service))
            continue;
        if ((results[i].user & 7) >= RECORD_CHUNK)
            snapshot_take_result(service, &results[i]);
        else if (results[i].error != LEAT_OK)
            append_take_result(service, &results[i]);
    }
    return count > 0;
}

static void limit_step(struct leat_service *service)
{
    int rc = limit_ask(service);
    if (rc != LEAT_OK)
        service_stop(service, rc);
}

static void services_step(struct leat_host *host, void (*step)(struct leat_service *service))
{
    for (struct leat_service *service = host->services; service; service = service->next) {
        if (service_runs(service))
            step(service);
    }
}

int leat_host_step(struct leat_host *host)
{
    host->now_ns = service_now_ns();
    host->wait_ms = HOST_WAIT_MS;
    host->is_stepping = true;
    while (host_take_results(host)) /* the readers look after the arming, and so miss nothing */
        ;
    inquiries_expire(host, host->now_ns);
    services_step(host, replay_step);
    services_step(host, barrier_step);
    services_step(host, limit_step);
    services_step(host, append_step);
    services_step(host, snapshot_step);
    services_step(host, barrier_ask);
    host->is_stepping = host->is_due = false;
    host_free_closed(host);
    return host->wait_ms;
}
