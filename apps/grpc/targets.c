/* SPDX-License-Identifier: Apache-2.0
 *
 * The services that the gateway has open. Each target uses a client of the node, so only a login
 * that may invoke the service can cause an open. Opens block, and run in libuv's pool, one at a
 * time. A request is refused only by a copy of the catalogue that is newer than the request.
 */
#include <stdarg.h>
#include <stdlib.h>

#include "base/layout/log_names.h"
#include "gateway/audit.h"
#include "grpc.h"

#define UNUSED_MS 60000u

static struct target *targets, *opening;
static uv_work_t work;
static bool has_stopped;

static struct {
    uint64_t begun, ended;
} refreshes;

struct streams awaiting_catalogue;

static void on_refreshed(void *user, int error)
{
    (void)user, (void)error; /* without the cluster, the copy decides */
    refreshes.ended++;
    streams_wake(&awaiting_catalogue);
}

/* False: the copy of the catalogue is new enough. */
static bool refresh_await(uint64_t *refresh)
{
    if (*refresh == 0)
        *refresh = refreshes.begun + 1;
    if (refreshes.ended >= *refresh)
        return false;
    if (refreshes.begun == refreshes.ended) {
        if (gateway_logs_refresh(on_refreshed, NULL) != LEAT_OK)
            return false;
        refreshes.begun++;
    }
    return true;
}

__attribute__((format(printf, 3, 4))) static int explain(char *why, int error, const char *format,
                                                         ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(why, WHY_BYTES, format, arguments);
    va_end(arguments);
    return error;
}

/* The id of NAME.in, or 0. */
static uint32_t command_log_of(const char *name)
{
    char topic[LEAT_LONG_NAME_BYTES + sizeof(".in")], stem[LEAT_NAME_BYTES], log[LEAT_NAME_BYTES];
    (void)snprintf(topic, sizeof(topic), "%s.in", name);
    leat_name_stem(topic, stem);
    leat_name_partition(stem, 0, log);
    const struct leat_log_entry *entry = gateway_log_find(log);
    return entry ? entry->log : 0;
}

/* ---- closing ---- */

static void on_watcher_closed(uv_handle_t *watcher)
{
    free(watcher->data);
}

static void target_close(struct target *target, int error, const char *why)
{
    struct client *client;
    struct stream *stream;
    LEAT_ASSERT(target != opening);
    if (target->is_open && target->kind->lose)
        target->kind->lose(target, error, why);
    for (client = grpc.clients; client && target->users > 0; client = client->next) {
        DL_FOREACH (client->streams, stream) {
            if (stream->target == target &&
                (target->is_open || !stream->refused || !stream->refused(stream, error, why)))
                stream_refuse(stream, error, why);
        }
    }
    LEAT_ASSERT(target->users == 0);
    DL_DELETE(targets, target);
    bool is_watched = target->watcher.data != NULL;
    if (is_watched)
        uv_close((uv_handle_t *)&target->watcher, on_watcher_closed);
    if (target->handle)
        target->kind->close(target->handle);
    if (!is_watched)
        free(target);
}

/* ---- opening ---- */

/* After an error, libuv has stopped the watcher. A process that dies with unread bytes gives one.
 */
static void on_readable(uv_poll_t *watcher, int status, int events)
{
    struct target *target = watcher->data;
    (void)status, (void)events;
    target->is_due = target->is_readable = true;
}

static void open_run(uv_work_t *request)
{
    struct target *target = request->data;
    target->error = target->kind->open(target);
}

static void opens_start(void);

static void open_end(uv_work_t *request, int status)
{
    struct target *target = request->data;
    (void)status;
    opening = NULL;
    if (target->error != LEAT_OK) {
        target_close(target, target->error, target->why);
    } else if (has_stopped) {
        target_close(target, LEAT_ECLOSED, NULL);
    } else if (uv_poll_init(gateway_loop(), &target->watcher, target->descriptor) != 0) {
        target_close(target, LEAT_ESYSTEM, NULL);
    } else {
        target->watcher.data = target;
        (void)uv_poll_start(&target->watcher, UV_READABLE, on_readable);
        target->is_open = target->is_due = true;
        streams_wake(&target->awaiting_open);
    }
    opens_start();
}

static void opens_start(void)
{
    for (struct target *target = targets; target && !opening; target = target->next) {
        if (!target->is_open) {
            work.data = opening = target;
            (void)uv_queue_work(gateway_loop(), &work, open_run, open_end);
        }
    }
}

static bool room_make(const struct target_kind *kind)
{
    struct target *target, *oldest = NULL;
    uint64_t count = 0;
    DL_FOREACH (targets, target) {
        count += target->kind == kind;
        if (target->kind == kind && target->users == 0 && target != opening &&
            (!oldest || target->used_ms < oldest->used_ms))
            oldest = target;
    }
    if (count >= grpc.options.services_max && oldest)
        target_close(oldest, LEAT_ECLOSED, NULL);
    return count < grpc.options.services_max || oldest;
}

static struct target *target_add(const struct target_kind *kind, const char *name, uint32_t log)
{
    struct target *target = calloc(1, sizeof(*target));
    if (!target)
        return NULL;
    target->kind = kind;
    target->log = log;
    memcpy(target->name, name, strlen(name) + 1);
    DL_APPEND(targets, target);
    opens_start();
    return target;
}

static bool name_is_legal(const char *name)
{
    size_t length =
        strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-");
    return length > 0 && length < LEAT_LONG_NAME_BYTES && !name[length];
}

int target_admit(struct stream *stream, const struct target_kind *kind, const char *name,
                 const struct gateway_identity *identity, uint64_t *refresh, char *why)
{
    struct target *target;
    DL_FOREACH (targets, target) {
        if (target->kind == kind && strcmp(target->name, name) == 0)
            break;
    }
    if (!target && !name_is_legal(name))
        return explain(why, LEAT_EINVAL, "the service's name is empty or malformed");
    if (stream->target && stream->target != target)
        return explain(why, LEAT_EINVAL, "this stream has sessions of the service '%s', not '%s'",
                       stream->target->name, name);
    uint32_t log = target ? target->log : command_log_of(name);
    if (log == 0 || !gateway_identity_may(identity, log, LEAT_MAY_INVOKE)) {
        if (refresh_await(refresh))
            return LEAT_EAGAIN;
        if (command_log_of(name) == 0)
            return explain(why, LEAT_ENOTFOUND, "no service is named '%s'", name);
        gateway_identity_refused(identity, "invoke", name);
        return explain(why, LEAT_EACCESS,
                       "user %u may not invoke the service '%s': see 'leat service allow'",
                       gateway_identity_uid(identity), name);
    }
    if (!target && !room_make(kind))
        return explain(why, LEAT_EQUOTA,
                       "the gateway serves as many services as --max-services allows");
    if (!target && !(target = target_add(kind, name, log)))
        return explain(why, LEAT_ENOMEM, "%s", leat_error_text(LEAT_ENOMEM));
    target->users += !stream->target;
    target->used_ms = now_ms();
    stream->target = target;
    return LEAT_OK;
}

bool target_find(struct stream *stream, const struct target_kind *kind, const char *name)
{
    char why[WHY_BYTES];
    int rc = stream->target
                 ? LEAT_OK
                 : target_admit(stream, kind, name, &stream->identity, &stream->refresh, why);
    if (rc == LEAT_EAGAIN)
        stream_park(stream, &awaiting_catalogue);
    else if (rc != LEAT_OK)
        stream_refuse(stream, rc, why);
    if (!stream->target)
        return false;
    if (!stream->target->is_open)
        stream_park(stream, &stream->target->awaiting_open);
    return stream->target->is_open;
}

/* ---- the turn ---- */

static void target_remove(struct target *target)
{
    (void)snprintf(target->why, sizeof(target->why), "the service '%s' was removed", target->name);
    target_close(target, LEAT_ENOLOG, target->why);
}

void targets_step(void)
{
    struct target *target, *next;
    uint64_t now_ns = uv_hrtime();
    DL_FOREACH_SAFE (targets, target, next) {
        if (!target->is_open)
            continue;
        if (target->is_due || now_ns >= target->step_ns) {
            target->is_due = false;
            target->step_ns = time_after(now_ns, target->kind->step(target));
            target->is_readable = false;
            streams_wake(&target->starved);
            streams_wake(&target->blocked);
        }
        if (target->error == LEAT_ENOLOG || target->error == LEAT_EDELETED)
            target_remove(target);
        else if (target->error != LEAT_OK)
            target_close(target, target->error, target->why);
        else if (!uv_is_active((uv_handle_t *)&target->watcher))
            target_close(target, LEAT_ENONODE, "the connection to the service has failed");
    }
}

uint64_t targets_wait_ns(void)
{
    const struct target *target;
    uint64_t due_ns = NEVER, now_ns = uv_hrtime();
    DL_FOREACH (targets, target) {
        if (target->is_open)
            due_ns = lesser(due_ns, target->is_due ? 0 : target->step_ns);
    }
    return due_ns - lesser(due_ns, now_ns);
}

void targets_tick(void)
{
    struct target *target, *next;
    DL_FOREACH_SAFE (targets, target, next) {
        if (target->users > 0)
            target->used_ms = now_ms();
        if (target == opening)
            continue;
        if (command_log_of(target->name) != target->log)
            target_remove(target);
        else if (now_ms() - target->used_ms >= UNUSED_MS)
            target_close(target, LEAT_ECLOSED, NULL);
    }
}

uint64_t targets_count(void)
{
    const struct target *target;
    uint64_t count;
    DL_COUNT(targets, target, count);
    return count;
}

void targets_stop(void)
{
    struct target *target, *next;
    has_stopped = true;
    DL_FOREACH_SAFE (targets, target, next) {
        if (target != opening)
            target_close(target, LEAT_ECLOSED, "the gateway stops");
    }
}
