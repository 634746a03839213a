/* SPDX-License-Identifier: Apache-2.0
 *
 * Finds a service's topics, and reads and appends single records. See store.h.
 */
#include "store/store.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "leat/admin.h"
#include "leat/owner.h"
#include "store/system.h"

#define RETRY_NS (10 * MILLISECOND)

const char *const store_suffixes[STORE_LOGS] = {".in", ".out", ".snap", ".ctl"};

int store_explain(struct store *store, int error, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(store->why, sizeof(store->why), format, arguments);
    va_end(arguments);
    return error;
}

const char *store_why(const struct store *store, int error)
{
    return store->why[0] ? store->why : leat_error_text(error);
}

static int find_topic(struct store *store, enum store_log log, uint32_t *ret_log)
{
    char name[LEAT_LONG_NAME_BYTES + 8];
    struct leat_topic_info info = {.size = sizeof(info)};
    snprintf(name, sizeof(name), "%s%s", store->name, store_suffixes[log]);
    int rc = leat_topic_describe_within(store->socket, name, store->timeout_ns, &info, ret_log, 1);
    if (rc != LEAT_OK)
        return rc;
    if (log == STORE_CTL)
        store->created_ns = info.settings.created_ns;
    if (leat_is_restoring(info.settings.retention_ns))
        return store_explain(store, LEAT_EAGAIN, "the service '%s' is being restored", store->name);
    return (info.flags & (uint32_t)LEAT_TOPIC_COMMANDS << log) && *ret_log != 0 ? LEAT_OK
                                                                                : LEAT_ENOTFOUND;
}

static int find_topics(struct store *store)
{
    int rc = LEAT_OK;
    for (enum store_log log = 0; log < STORE_LOGS && rc == LEAT_OK; log++)
        rc = find_topic(store, log, &store->logs[log]);
    if (rc == LEAT_ENOTFOUND)
        store_explain(store, rc, "no service is named '%s': see 'leat service create'",
                      store->name);
    return rc;
}

static int store_begin(struct store *store, const char *socket, const char *name)
{
    memset(store, 0, offsetof(struct store, draft));
    store->why[0] = 0;
    if (!name || !name[0] || strlen(name) >= sizeof(store->name))
        return store_explain(store, LEAT_EINVAL, "the service's name is empty or too long");
    snprintf(store->name, sizeof(store->name), "%s", name);
    return socket && !(store->socket = strdup(socket)) ? LEAT_ENOMEM : LEAT_OK;
}

int store_find(struct store *store, const char *socket, const char *name, uint64_t timeout_ns)
{
    int rc = store_begin(store, socket, name);
    store->timeout_ns = timeout_ns;
    return rc == LEAT_OK ? find_topics(store) : rc;
}

int store_open(struct store *store, const struct leat_options *options, const char *name,
               uint64_t timeout_ns)
{
    struct leat_options own = options ? *options : (struct leat_options){0};
    int rc = store_begin(store, own.socket, name);
    store->timeout_ns = timeout_ns;
    if (rc != LEAT_OK)
        return rc;
    own.explanation = store->why;
    own.explanation_bytes = sizeof(store->why);
    rc = leat_attach(&own, &store->client);
    if (rc != LEAT_OK)
        return rc;
    store->why[0] = 0;
    return find_topics(store);
}

void store_close(struct store *store)
{
    leat_reader_close(store->control_reader);
    leat_detach(store->client);
    free(store->socket);
    store->control_reader = NULL;
    store->client = NULL;
    store->socket = NULL;
}

bool client_error_is_final(int error)
{
    return error == LEAT_ERESTORED || error == LEAT_EREMOVED || error == LEAT_ESTRANDED ||
           error == LEAT_EDIVERGED || error == LEAT_EACCESS || error == LEAT_EPERM ||
           error == LEAT_EVERSION || error == LEAT_EFORK;
}

bool store_error_is_final(struct store *store, int error)
{
    if (error != LEAT_ENOLOG && error != LEAT_EDELETED)
        return client_error_is_final(error);
    for (enum store_log log = 0; log < STORE_LOGS; log++) {
        uint32_t found;
        int rc = find_topic(store, log, &found);
        if (rc == LEAT_ENOTFOUND || (rc == LEAT_OK && found != store->logs[log])) {
            store_explain(store, error, "the service '%s' was removed", store->name);
            return true;
        }
    }
    return false;
}

uint64_t store_now_ns(struct store *store)
{
    static const char key[] = "\"cluster_time_ns\":";
    char *status = NULL;
    if (store->cluster_ns == 0 && leat_status_log(store->socket, 0, &status) == LEAT_OK) {
        const char *found = strstr(status, key);
        store->cluster_ns = found ? strtoull(found + strlen(key), NULL, 10) : 0;
        store->cluster_asked_ns = system_now_ns();
    }
    free(status);
    uint64_t passed_ns = store->cluster_ns != 0 ? system_now_ns() - store->cluster_asked_ns : 0;
    return greater(store->control_time_ns, store->cluster_ns + passed_ns);
}

/* After an error: pauses and returns true, if another attempt makes sense. */
static bool may_retry(struct store *store, int error, uint64_t deadline_ns)
{
    if (system_now_ns() >= deadline_ns || store_error_is_final(store, error))
        return false;
    system_sleep(-1, -1, RETRY_NS);
    store_poll(store);
    return true;
}

/* leat_tail has a timeout of its own. */
static int ask_end(struct store *store, uint32_t log, uint64_t deadline_ns, uint64_t *ret_offset)
{
    uint64_t start_ns = system_now_ns();
    int rc = leat_tail_start(store->client, log, LEAT_ACK_DURABLE);
    while (rc == 0) {
        uint64_t now_ns = system_now_ns();
        system_sleep(-1, -1, lesser(now_ns - start_ns + MILLISECOND / 2, RETRY_NS));
        rc = leat_tail_poll(store->client, log, NULL, ret_offset);
        if (rc == 0 && now_ns >= deadline_ns) {
            leat_tail_cancel(store->client, log);
            rc = LEAT_ENOLEADER;
        }
    }
    return rc < 0 ? rc : LEAT_OK;
}

int store_end(struct store *store, enum store_log log, uint64_t *ret_offset)
{
    uint64_t deadline_ns = time_after(system_now_ns(), store->timeout_ns);
    int rc;
    do
        rc = ask_end(store, store->logs[log], deadline_ns, ret_offset);
    while (rc != LEAT_OK && may_retry(store, rc, deadline_ns));
    return rc;
}

int store_seek(struct store *store, enum store_log log, enum leat_from from, uint64_t value,
               struct leat_reader **reader, struct leat_record *ret_record)
{
    uint64_t deadline_ns = time_after(system_now_ns(), store->timeout_ns);
    int rc;
    *reader = NULL;
    do
        rc = leat_reader_open(store->client, store->logs[log], from, value,
                              LEAT_ACK_DURABLE | LEAT_READ_UNCHECKED, reader);
    while (rc != LEAT_OK && may_retry(store, rc, deadline_ns));
    return rc == LEAT_OK ? leat_reader_wait(*reader, store->timeout_ns, ret_record) : rc;
}

static int append_start(struct store *store, uint32_t log, uint64_t at,
                        const struct leat_message *message)
{
    struct leat_client *client = store->client;
    if (at == STORE_ANYWHERE)
        return leat_message_start(client, log, message, LEAT_ACK_DURABLE, store->timeout_ns, 0,
                                  NULL);
    int rc = leat_batch_begin(client, log, 1, OUTPUT_OVERHEAD + message->value_length);
    if (rc == LEAT_OK)
        rc = leat_batch_add_message(client, message);
    if (rc == LEAT_OK)
        rc = leat_batch_commit_at(client, at, LEAT_ACK_DURABLE, store->timeout_ns, 0, NULL);
    if (rc != LEAT_OK)
        leat_batch_abort(client);
    return rc;
}

int store_append(struct store *store, enum store_log log, uint64_t at, struct span tag,
                 struct span value, uint64_t *ret_offset)
{
    const struct leat_header header = {"leat", 4, tag.data, tag.length};
    const struct leat_message message = {NULL, 0, value.data, value.length, &header, 1};
    uint64_t deadline_ns = time_after(system_now_ns(), store->timeout_ns);
    struct leat_result result = {0};
    int rc;
    do
        rc = append_start(store, store->logs[log], at, &message);
    while (rc != LEAT_OK && may_retry(store, rc, deadline_ns));
    if (rc == LEAT_OK)
        rc = leat_wait(store->client, &result, 1, UINT64_MAX);
    if (rc != 1)
        return rc;
    if (result.error == LEAT_OK && ret_offset)
        *ret_offset = result.offset;
    return result.error;
}
