/* SPDX-License-Identifier: Apache-2.0
 *
 * The databases. Each is the log "sql.NAME", and the gateway replays all that it may read. A
 * database that has stopped stays in the list until nothing refers to it.
 */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "leat/admin.h"
#include "gateway/audit.h"
#include "replica/statistics.h"
#include "server/session.h"

#define CHANGE_TIMEOUT_NS (12000ull * NS_PER_MS)
#define REOPEN_NS         (5000ull * NS_PER_MS)

/* Work that a fiber waits for. Whichever of the two ends last frees it. */
struct job {
    uv_work_t work;
    struct queue waiter;
    bool is_done, is_abandoned;
    struct leat_log_entry log; /* to create; with an id: to delete */
    struct gateway_actor actor;
    struct leat_grant grant;
    int error;
    char explanation[200];
};

static struct database *databases, *empty;
static struct queue openers; /* statements that wait for leat_service_prepare */
static bool is_stopping;
/* One database that cannot be loaded. It stays here while it is tried again. */
static struct {
    uint32_t log; /* 0: none */
    char text[256];
} defect;

int catalog_start(void)
{
    return database_open("", gateway_dir(), NULL, NULL, &empty);
}

static struct database *open_database(const struct leat_log_entry *log, int *ret_error)
{
    struct database *database = databases;
    while (database && database->log != log->log)
        database = database->next;
    if (database)
        return database;
    if (leat_is_restoring(log->retention_ns)) {
        *ret_error = LEAT_EAGAIN;
        return NULL;
    }
    struct leat_service_options options = gateway_service_options(log->log);
    *ret_error = is_stopping ? LEAT_ECLOSED : leat_service_prepare(gateway_host(), log->log);
    if (!*ret_error)
        *ret_error = database_open(log->name + strlen(LOG_PREFIX), gateway_dir(), gateway_host(),
                                   &options, &database);
    if (!database)
        return NULL;
    database->next = databases;
    return databases = database;
}

/* A database that failed is kept for a while, so that it is not replayed again and again. */
static void free_stopped(uint64_t now_ns)
{
    for (struct database **link = &databases; *link;) {
        struct database *database = *link;
        if (database->error && !database->stopped_ns) {
            database->stopped_ns = now_ns;
            if (database->error != LEAT_ENOLOG && !is_stopping)
                gateway_say("database %s stopped: %s", database->name,
                            leat_error_text(database->error));
        }
        if (!database->error || database->references > 1 ||
            (!is_stopping && now_ns - database->stopped_ns < REOPEN_NS)) {
            link = &database->next;
            continue;
        }
        *link = database->next;
        engines_close(database);
        database_free(database);
    }
}

/* Whether the log is the defect's. `database` is NULL if `error` kept it from opening. */
static bool defect_note(const struct leat_log_entry *log, const struct database *database,
                        int error)
{
    struct leat_service_info info = {.is_ready = false};
    if (database && database->service)
        leat_service_info(database->service, &info);
    error = database ? database->error : error;
    if (info.is_ready || error == LEAT_ENOLOG || error == LEAT_EACCESS)
        return false;
    if (database && error && !defect.log) {
        defect.log = log->log;
        (void)snprintf(defect.text, sizeof(defect.text), "cannot load the log %s: %s", log->name,
                       leat_error_text(error));
    }
    return defect.log == log->log;
}

const char *catalog_defect(void)
{
    return defect.log ? defect.text : NULL;
}

void catalog_flush(bool scans)
{
    uint64_t now_ns = clock_ns();
    static bool follows;
    bool is_contended = false;
    for (struct database *database = databases; database; database = database->next) {
        database_flush(database, now_ns);
        if (scans)
            statistics_poll(database, now_ns);
        is_contended |= database_is_contended(database);
    }
    gateway_follow(is_contended - follows);
    follows = is_contended;
    if (!scans)
        return;
    free_stopped(now_ns);
    size_t count;
    const struct leat_log_entry *logs = gateway_logs(&count);
    bool has_defect = false;
    for (size_t i = 0; i < count; i++) {
        if (strncmp(logs[i].name, LOG_PREFIX, strlen(LOG_PREFIX)) != 0)
            continue;
        int error = LEAT_OK;
        const struct database *database = open_database(&logs[i], &error);
        has_defect |= defect_note(&logs[i], database, error);
    }
    if (!has_defect)
        defect.log = 0;
}

void catalog_stop(void)
{
    is_stopping = true;
    for (struct database *database = databases; database; database = database->next)
        database_stop(database, LEAT_ECLOSED);
}

void catalog_free(void)
{
    catalog_stop();
    free_stopped(1);
    if (empty) {
        engines_close(empty);
        database_free(empty);
    }
}

void catalog_metrics(FILE *out)
{
    uint64_t count = 0, bytes = 0, snapshots = 0, restores = 0;
    for (struct database *database = databases; database; database = database->next) {
        struct leat_service_info info;
        if (!database->service)
            continue;
        leat_service_info(database->service, &info);
        count++;
        bytes += (uint64_t)database->applied->page_count * PAGE_BYTES;
        snapshots += info.snapshots;
        restores += info.restores;
    }
    gateway_metric(out, "databases", "Databases that this gateway replays.", count);
    gateway_metric(out, "database_bytes", "The size of those databases.", bytes);
    gateway_metric(out, "database_snapshots", "Snapshots that this gateway wrote of them.",
                   snapshots);
    gateway_metric(out, "database_restores", "Snapshots that this gateway loaded of them.",
                   restores);
}

/* ---- jobs ---- */

static void end_job(void *user, int error)
{
    struct job *job = user;
    job->error = error;
    job->is_done = true;
    if (job->is_abandoned)
        free(job);
    else
        queue_wake_first(&job->waiter);
}

/* Frees the job. Returns its error, and copies its explanation. */
static int await_job(struct session *session, struct job *job, char *explanation)
{
    if (!job->is_done)
        queue_wait(&job->waiter, 0, FIBER_FOREVER);
    if (!job->is_done) {
        job->is_abandoned = true;
        parser_fail(&session->statement.parser, ER_INTERRUPTED, "The connection was closed");
    }
    int error = job->error;
    snprintf(explanation, sizeof(job->explanation), "%s",
             job->explanation[0] ? job->explanation : leat_error_text(error));
    free(job);
    return error;
}

void catalog_refresh(struct session *session)
{
    struct job *job = memory_zeroed(sizeof(*job));
    char explanation[sizeof(job->explanation)];
    job->error = is_stopping ? LEAT_ECLOSED : gateway_logs_refresh(end_job, job);
    job->is_done = job->error != 0;
    if (await_job(session, job, explanation))
        parser_fail(&session->statement.parser, ER_UNAVAILABLE,
                    "The list of databases is unavailable: %s", explanation);
}

static int delete_or_create(void *context)
{
    struct job *job = context;
    const char *socket = gateway_socket();
    if (job->log.log)
        return leat_log_delete(socket, job->log.log, job->explanation, sizeof(job->explanation));
    uint32_t log;
    int error = leat_log_create(socket, &job->log, CHANGE_TIMEOUT_NS, &log, job->explanation,
                                sizeof(job->explanation));
    if (error || !job->grant.grantee)
        return error;
    return leat_log_allow(socket, log, &job->grant, 1, job->explanation, sizeof(job->explanation));
}

/* On a thread of libuv's pool. */
static void change_log(uv_work_t *work)
{
    struct job *job = work->data;
    job->error = gateway_act(&job->actor, delete_or_create, job);
}

static void changed_log(uv_work_t *work, int status)
{
    struct job *job = work->data;
    end_job(job, status ? LEAT_ECLOSED : job->error);
}

/* Returns `tolerated` or 0. */
static int run_change(struct session *session, const struct leat_log_entry *log, int tolerated)
{
    struct job *job = memory_zeroed(sizeof(*job));
    char explanation[sizeof(job->explanation)];
    uint32_t uid = session->connection ? gateway_uid(session->connection) : geteuid();
    job->work.data = job;
    job->log = *log;
    job->actor = gateway_actor_of(session->connection);
    if (uid != geteuid())
        job->grant = (struct leat_grant){LEAT_GRANT_USER, uid, LEAT_MAY_ADMIN};
    if (!session->connection ||
        uv_queue_work(gateway_loop(), &job->work, change_log, changed_log) != 0) {
        job->error = LEAT_ECLOSED;
        job->is_done = true;
    }
    int error = await_job(session, job, explanation);
    if (error && error != tolerated)
        parser_fail(&session->statement.parser, log->log ? ER_UNAVAILABLE : ER_CREATE_DATABASE,
                    "Can't %s the log '%s': %s", log->log ? "delete" : "create", log->name,
                    explanation);
    catalog_refresh(session);
    return error;
}

/* ---- statements ---- */

static const struct leat_log_entry *find_log(const char *name)
{
    char log_name[LEAT_LOG_NAME_BYTES] = LOG_PREFIX;
    size_t length = strlen(name);
    if (length >= DATABASE_NAME_BYTES)
        return NULL;
    memcpy(log_name + strlen(LOG_PREFIX), name, length + 1);
    return gateway_log_find(log_name);
}

static void check(struct session *session, uint32_t log, const char *name, enum leat_may may)
{
    if (session->connection && gateway_may(session->connection, log, may))
        return;
    gateway_refused(session->connection,
                    may == LEAT_MAY_ADMIN    ? "admin"
                    : may == LEAT_MAY_APPEND ? "append"
                                             : "read",
                    name);
    parser_fail(&session->statement.parser, ER_DATABASE_DENIED,
                "Access denied for user '%s' to database '%s'", session->user, name);
}

void catalog_check(struct session *session, const struct database *database, enum leat_may may)
{
    if (!database->error) /* its views are lost otherwise */
        check(session, database->log, database->name, may);
}

struct database *catalog_find(struct session *session, const char *name, enum leat_may may)
{
    struct parser *parser = &session->statement.parser;
    if (!name)
        return empty;
    for (bool is_fresh = false;;) {
        const struct leat_log_entry *log = find_log(name);
        int error = LEAT_ENOLOG;
        struct database *database = log ? open_database(log, &error) : NULL;
        if (database)
            error = database->error;
        bool is_allowed =
            log && session->connection && gateway_may(session->connection, log->log, may);
        if (database && !error && is_allowed)
            return database;
        if (error == LEAT_EPENDING && is_allowed && !fiber_is_canceled()) {
            queue_wait(&openers, 0, clock_ns() + NS_PER_MS);
            continue;
        }
        if (!is_fresh) {
            catalog_refresh(session);
            is_fresh = true;
            continue;
        }
        if (!log || error == LEAT_ENOLOG)
            parser_fail(parser, ER_UNKNOWN_DATABASE, "Unknown database '%.100s'", name);
        check(session, log->log, name, may);
        parser_fail(parser, ER_UNAVAILABLE, "Database '%s' is unavailable: %s", name,
                    leat_is_restoring(log->retention_ns) ? "it is being restored"
                                                         : leat_error_text(error));
    }
}

bool catalog_create(struct session *session, const char *name, bool may_exist)
{
    static const char allowed[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-";
    struct parser *parser = &session->statement.parser;
    struct leat_log_entry log = {.retention_bytes = gateway_log_limit()};
    if (strcasecmp(name, SYSTEM_DATABASE) == 0)
        parser_fail(parser, ER_DATABASE_NAME, "The database name '%s' is reserved", name);
    if (name[strspn(name, allowed)] || strlen(name) >= DATABASE_NAME_BYTES)
        parser_fail(parser, ER_DATABASE_NAME,
                    "Incorrect database name '%s': use at most %u letters, digits, '_' and '-'",
                    name, DATABASE_NAME_BYTES - 1);
    snprintf(log.name, sizeof(log.name), LOG_PREFIX "%s", name);
    catalog_refresh(session);
    if (!find_log(name) && run_change(session, &log, LEAT_EEXISTS) == 0)
        return true;
    if (!may_exist)
        parser_fail(parser, ER_DATABASE_EXISTS, "Can't create database '%s'; database exists",
                    name);
    return false;
}

void catalog_drop(struct session *session, const char *name, bool may_be_missing)
{
    catalog_refresh(session);
    const struct leat_log_entry *log = find_log(name);
    if (log) {
        struct leat_log_entry copy = *log;
        check(session, log->log, name, LEAT_MAY_ADMIN);
        if (run_change(session, &copy, LEAT_ENOLOG) == 0)
            return;
    }
    if (!may_be_missing)
        parser_fail(&session->statement.parser, ER_DROP_NO_DATABASE,
                    "Can't drop database '%s'; database doesn't exist", name);
}
