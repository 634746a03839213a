/* SPDX-License-Identifier: Apache-2.0
 *
 * A copy of the node's catalogue, and the grants in it. leat_logs blocks, so one refresh at a time
 * runs in libuv's thread pool, into a second array. An array is read only if it is out of date.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "gateway_private.h"
#include "leat/admin.h"

#define ENSURE_NS       60000000000ull
#define ENSURE_PAUSE_MS 50u

struct catalogue {
    struct leat_log_entry *entries;
    struct leat_log_grants *grants; /* read only if an entry may lack some */
    size_t count, grants_count;
    uint32_t node_uid;
    struct admitted admitted;
    uint64_t version; /* 0: not known */
};

struct waiter {
    struct waiter *next;
    void (*done)(void *user, int error);
    void *user;
};

static struct catalogue current, fresh;
static uv_work_t work;
static bool is_refreshing;
static int refresh_error;
static struct waiter *served, *queued; /* by the running refresh, and by the next */

static int entries_read(struct catalogue *catalogue, size_t max)
{
    bool is_any_full = false;
    int rc = leat_logs(gateway_socket(), catalogue->entries, max, &catalogue->count);
    for (size_t i = 0; i < catalogue->count && i < max; i++)
        is_any_full |= catalogue->entries[i].grants[LEAT_LOG_GRANTS - 1].grantee != 0;
    catalogue->grants_count = 0;
    if (rc != LEAT_OK || !is_any_full)
        return rc;
    if (!catalogue->grants)
        catalogue->grants = calloc(max, sizeof(*catalogue->grants));
    return catalogue->grants ? leat_logs_grants(gateway_socket(), catalogue->grants, max,
                                                &catalogue->grants_count)
                             : LEAT_ENOMEM;
}

static int catalogue_read(struct catalogue *catalogue)
{
    struct stat status;
    size_t max = leat_limits()->logs_max;
    if (!catalogue->entries)
        catalogue->entries = calloc(max, sizeof(*catalogue->entries));
    if (!catalogue->entries)
        return LEAT_ENOMEM;
    if (stat(gateway_socket(), &status) != 0)
        return LEAT_ENONODE;
    catalogue->node_uid = status.st_uid;
    uint64_t version = 0;
    int rc = leat_logs_version(gateway_socket(), &version, NULL);
    if (rc == LEAT_OK && (version == 0 || version != catalogue->version))
        rc = entries_read(catalogue, max);
    if (rc == LEAT_OK)
        admitted_read(&catalogue->admitted, &status);
    catalogue->version = rc == LEAT_OK ? version : 0;
    if (catalogue->count > max)
        catalogue->count = max;
    return rc;
}

int logs_load(void)
{
    gateway_counters.rights_changes++;
    return catalogue_read(&current);
}

void logs_release(void)
{
    free(current.entries);
    free(fresh.entries);
    free(current.grants);
    free(fresh.grants);
    current = fresh = (struct catalogue){0};
}

static void refresh_run(uv_work_t *request)
{
    (void)request;
    refresh_error = served ? leat_logs_sync(gateway_socket()) : LEAT_OK;
    if (refresh_error == LEAT_OK || refresh_error == LEAT_EACCESS || refresh_error == LEAT_EPERM)
        refresh_error = catalogue_read(&fresh);
}

static void refresh_end(uv_work_t *request, int status)
{
    (void)request, (void)status;
    if (refresh_error == LEAT_OK) {
        struct catalogue former = current;
        gateway_counters.rights_changes += fresh.version == 0 || fresh.version != former.version ||
                                           fresh.node_uid != former.node_uid ||
                                           fresh.admitted.since_ns != former.admitted.since_ns;
        current = fresh;
        fresh = former;
    }
    while (served) {
        struct waiter waiter = *served;
        free(served);
        served = waiter.next;
        waiter.done(waiter.user, refresh_error);
    }
    is_refreshing = false;
    if (queued)
        logs_tick();
}

void logs_tick(void)
{
    if (is_refreshing)
        return;
    is_refreshing = true;
    served = queued;
    queued = NULL;
    (void)uv_queue_work(gateway_loop(), &work, refresh_run, refresh_end);
}

int gateway_logs_refresh(void (*done)(void *user, int error), void *user)
{
    struct waiter *waiter = malloc(sizeof(*waiter));
    if (!waiter)
        return LEAT_ENOMEM;
    *waiter = (struct waiter){.next = queued, .done = done, .user = user};
    queued = waiter;
    logs_tick();
    return LEAT_OK;
}

const struct leat_log_entry *gateway_logs(size_t *ret_count)
{
    *ret_count = current.count;
    return current.entries;
}

const struct leat_log_entry *gateway_log_find(const char *name)
{
    for (size_t i = 0; i < current.count; i++) {
        if (strcmp(current.entries[i].name, name) == 0)
            return &current.entries[i];
    }
    return NULL;
}

/* ---- grants ---- */

bool logs_is_operator(uint32_t uid)
{
    return uid == 0 || uid == current.node_uid;
}

/* The node judges the gateway's own rights. */
static bool has_own_rights(const struct gateway_identity *identity)
{
    return logs_is_operator(identity->uid) ||
           (identity->is_anonymous && identity->uid == gateway_settings.own_uid);
}

bool logs_admit(const struct gateway_identity *identity)
{
    return has_own_rights(identity) || admitted_has(&current.admitted, identity);
}

static int log_compare(const void *log, const void *entry)
{
    uint32_t left = *(const uint32_t *)log, right = ((const struct leat_log_entry *)entry)->log;
    return (left > right) - (left < right);
}

static int grants_compare(const void *log, const void *grants)
{
    uint32_t left = *(const uint32_t *)log, right = ((const struct leat_log_grants *)grants)->log;
    return (left > right) - (left < right);
}

const struct leat_grant *gateway_grants(const struct leat_log_entry *entry, unsigned *ret_count)
{
    const struct leat_log_grants *all =
        current.grants_count == 0 ? NULL
                                  : bsearch(&entry->log, current.grants, current.grants_count,
                                            sizeof(*all), grants_compare);
    *ret_count = all ? all->count : LEAT_LOG_GRANTS;
    return all ? all->grants : entry->grants;
}

static bool grant_is_for(const struct leat_grant *grant, const struct gateway_identity *identity)
{
    for (int i = 0; grant->grantee == LEAT_GRANT_GROUP && i < identity->group_count; i++) {
        if (identity->groups[i] == grant->id)
            return true;
    }
    return grant->grantee == LEAT_GRANT_EVERYONE ||
           (grant->grantee == LEAT_GRANT_USER && grant->id == identity->uid);
}

uint64_t gateway_rights_version(void)
{
    return gateway_counters.rights_changes;
}

bool gateway_may(const struct gateway_connection *connection, uint32_t log, enum leat_may may)
{
    return gateway_identity_may(&connection->identity, log, may);
}

bool gateway_identity_may(const struct gateway_identity *identity, uint32_t log, enum leat_may may)
{
    if (!gateway_identity_is_valid(identity))
        return false;
    if (has_own_rights(identity))
        return true;
    const struct leat_log_entry *entry =
        bsearch(&log, current.entries, current.count, sizeof(*entry), log_compare);
    if (!entry)
        return false;
    uint32_t rights = entry->owner_uid == identity->uid ? LEAT_MAY_ADMIN : 0;
    unsigned count;
    const struct leat_grant *grants = gateway_grants(entry, &count);
    for (unsigned i = 0; i < count; i++) {
        if (grant_is_for(&grants[i], identity))
            rights |= grants[i].may;
    }
    if (rights & LEAT_MAY_APPEND)
        rights |= LEAT_MAY_READ | LEAT_MAY_INVOKE;
    return (rights & LEAT_MAY_ADMIN) || (rights & may) == (uint32_t)may;
}

/* ---- the gateway's own logs ---- */

static bool is_passing(int error)
{
    return error == LEAT_OK || error == LEAT_EEXISTS || error == LEAT_EAGAIN ||
           error == LEAT_EDEADLINE || error == LEAT_ECLOSED || error == LEAT_ENONODE ||
           error == LEAT_ENOLEADER;
}

int logs_ensure(const struct leat_log_entry *settings, struct leat_log_entry *ret_entry)
{
    char explanation[256] = "";
    uint64_t deadline_ns = uv_hrtime() + ENSURE_NS;
    bool has_told = false;
    int rc;
    do {
        uint32_t log;
        rc = logs_load();
        const struct leat_log_entry *entry =
            rc == LEAT_OK ? gateway_log_find(settings->name) : NULL;
        if (entry && leat_is_restoring(entry->retention_ns)) {
            if (!has_told)
                gateway_say("waiting for leat restore to finish the log %s", settings->name);
            has_told = true;
            (void)snprintf(explanation, sizeof(explanation), "leat restore has not finished it");
            rc = LEAT_EAGAIN;
        } else if (entry) {
            *ret_entry = *entry;
            return LEAT_OK;
        }
        if (rc == LEAT_OK)
            rc = leat_log_create(gateway_socket(), settings, ENSURE_NS, &log, explanation,
                                 sizeof(explanation));
        if (rc != LEAT_OK)
            uv_sleep(ENSURE_PAUSE_MS);
    } while (is_passing(rc) && uv_hrtime() < deadline_ns);
    rc = rc == LEAT_OK ? LEAT_EDEADLINE : rc;
    gateway_say("cannot find or create the log %s: %s%s", settings->name,
                explanation[0] ? explanation : leat_error_text(rc),
                rc == LEAT_EQUOTA ? " (see --log-limit)" : "");
    return rc;
}

int gateway_log_ensure(const char *name, uint64_t segment_bytes, uint32_t *ret_log)
{
    struct leat_log_entry entry = {.segment_bytes = segment_bytes,
                                   .arena_bytes = 2 * segment_bytes,
                                   .retention_bytes = gateway_log_limit()};
    if (strlen(name) >= sizeof(entry.name)) {
        gateway_say("the log name %s has more than %zu bytes", name, sizeof(entry.name) - 1);
        return LEAT_EINVAL;
    }
    memcpy(entry.name, name, strlen(name) + 1);
    int rc = logs_ensure(&entry, &entry);
    if (rc == LEAT_OK)
        *ret_log = entry.log;
    return rc;
}

int gateway_service_open(struct leat_host *host, const char *name,
                         const struct leat_service_options *options,
                         struct leat_service **ret_service)
{
    uint64_t deadline_ns = uv_hrtime() + ENSURE_NS;
    for (bool has_told = false;; has_told = true) {
        int rc = leat_service_open(host, options, ret_service);
        if (rc != LEAT_EAGAIN || uv_hrtime() > deadline_ns)
            return rc;
        if (!has_told)
            gateway_say("waiting for the node to open the log %s", name);
        uv_sleep(ENSURE_PAUSE_MS);
    }
}
