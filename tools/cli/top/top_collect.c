/* SPDX-License-Identifier: Apache-2.0
 *
 * Refreshes the model, and hands its snapshots to a view. See top.h.
 *
 * A refresh makes three requests, however many logs there are: the catalogue's version, the cluster
 * view, and the status, for which the node asks the leaders. It reads the catalogue only after a
 * change. The answers grow with the logs, so the pause after a refresh is at least PAUSE_FACTOR
 * times as long as they took.
 */
#include <errno.h>
#include <pthread.h>

#include "base/system/now.h"
#include "node/health_compaction.h"
#include "health/health.h"
#include "top/top.h"

#define PAUSE_FACTOR   4u
#define PAUSE_MAX_NS   (10 * CLI_SECOND_NS)
#define COMPACTION_NS  (30 * CLI_SECOND_NS)
#define SILENCE_NS     (2 * CLI_SECOND_NS) /* and SILENCE_LOG_NS for each log */
#define SILENCE_LOG_NS 500000u

static struct {
    pthread_mutex_t lock;
    cJSON *snapshot;
    cJSON *overdue; /* stands in for it from overdue_ns on */
    uint64_t overdue_ns;
    uint64_t serial;
} latest = {.lock = PTHREAD_MUTEX_INITIALIZER};

void top_model_init(struct top_model *model, const struct cli_common *common, uint64_t interval_ns)
{
    *model = (struct top_model){.common = common, .interval_ns = interval_ns};
    for (unsigned i = 0; i < TOP_HISTORY; i++)
        top_history_add(model);
}

/* A node that takes longer to answer has stood still. */
static uint64_t silence_ns(const struct top_model *model)
{
    return SILENCE_NS + model->table.log_count * SILENCE_LOG_NS;
}

/* A node that is too old to have a version of its catalogue says 0. */
static int table_update(struct top_model *model)
{
    uint64_t version = 0;
    int rc = leat_logs_version(model->common->socket, &version, NULL);
    if (rc == LEAT_OK && (version == 0 || version != model->catalogue_version))
        rc = top_table_read(&model->table, model->common->socket);
    model->catalogue_version = rc == LEAT_OK ? version : 0;
    return rc;
}

/* The check reads partitions, so it is rare, and is shown only the node's replicas. */
static void compaction_check(struct top_model *model, const cJSON *view, cJSON *report)
{
    uint64_t now_ns = leat_now_ns(CLOCK_MONOTONIC);
    if (!model->uncompacted || now_ns - model->compaction_ns >= COMPACTION_NS) {
        cJSON *local = cJSON_CreateObject(), *logs = cJSON_AddArrayToObject(local, "logs");
        cJSON *placement;
        cJSON_ArrayForEach(placement, cli_view_logs(view))
        {
            const struct top_log *log =
                top_table_log(&model->table, cli_json_number(placement, "id"));
            if (log && log->is_local)
                cJSON_AddItemReferenceToArray(logs, placement);
        }
        cli_compaction_health(model->common, local, report);
        cJSON_Delete(local);
        cJSON_Delete(model->uncompacted);
        model->uncompacted = cJSON_DetachItemFromObjectCaseSensitive(report, "uncompacted");
        model->compaction_ns = now_ns;
    }
    cJSON_DeleteItemFromObjectCaseSensitive(report, "uncompacted");
    cJSON_AddItemReferenceToObject(report, "uncompacted", model->uncompacted);
}

/* Rates are timed by the node's uptime, so none spans a restart. */
static void restart_check(struct top_model *model, const cJSON *status)
{
    uint64_t incarnation = cli_json_number(status, "incarnation");
    if (incarnation != model->incarnation)
        top_figures_forget(model);
    model->incarnation = incarnation;
}

static cJSON *model_take(struct top_model *model, const cJSON *view, cJSON *status, bool is_late)
{
    cJSON *report = health_judge(view);
    top_figures_take(model, view, status);
    if (is_late) /* the node may not have heard its leaders since */
        top_figures_forget(model);
    top_readers_ask(model, report);
    compaction_check(model, view, report);
    top_history_add(model);
    cJSON *snapshot = top_snapshot(model, view, status, report);
    if (model->standby)
        top_standby_add(snapshot, model->standby);
    cJSON_Delete(model->peers);
    model->peers = cJSON_CreateObject();
    cJSON_AddItemToObject(model->peers, "peers",
                          cJSON_DetachItemFromObjectCaseSensitive(status, "peers"));
    cJSON_Delete(report);
    return snapshot;
}

int top_refresh(struct top_model *model, cJSON **ret_snapshot)
{
    cJSON *view = NULL, *status = NULL;
    uint64_t begin_ns = leat_now_ns(CLOCK_MONOTONIC);
    int rc = table_update(model);
    if (rc == LEAT_OK)
        rc = cli_view_read(model->common->socket, &view);
    if (rc == LEAT_OK && cli_view_is_outdated(view))
        rc = LEAT_EREMOVED;
    if (rc == LEAT_OK)
        rc = leat_json_ask(client_status_with_leaders, model->common->socket, &status);
    model->answer_ns = rc == LEAT_OK ? leat_now_ns(CLOCK_MONOTONIC) - begin_ns : 0;
    if (rc == LEAT_OK) {
        model->answered_ns = begin_ns + model->answer_ns;
        restart_check(model, status);
        *ret_snapshot = model_take(model, view, status, model->answer_ns > silence_ns(model));
    } else {
        model->catalogue_version = 0;
        top_figures_forget(model);
        top_history_add(model);
        *ret_snapshot = top_snapshot_failed(model, leat_error_text(rc));
    }
    cJSON_Delete(view);
    cJSON_Delete(status);
    return rc;
}

static void latest_set(cJSON *snapshot, uint64_t overdue_ns)
{
    pthread_mutex_lock(&latest.lock);
    cJSON *old = latest.snapshot;
    latest.snapshot = snapshot;
    latest.overdue_ns = overdue_ns;
    latest.serial += 2;
    pthread_mutex_unlock(&latest.lock);
    cJSON_Delete(old);
}

/* The readers are asked after the node's status, and they wait long if the node has just lost its
 * quorum. The status is then too old to show. The next refresh knows which logs have no leader, and
 * leaves their readers out. */
static cJSON *recent_snapshot(struct top_model *model, uint64_t *ret_taken_ns)
{
    cJSON *snapshot;
    int rc = top_refresh(model, &snapshot);
    *ret_taken_ns = leat_now_ns(CLOCK_MONOTONIC);
    if (rc == LEAT_OK && *ret_taken_ns - model->answered_ns > silence_ns(model)) {
        cJSON_Delete(snapshot);
        (void)top_refresh(model, &snapshot);
        *ret_taken_ns = leat_now_ns(CLOCK_MONOTONIC);
    }
    return snapshot;
}

static void *collect(void *context)
{
    struct top_model *model = context;
    for (;;) {
        uint64_t taken_ns;
        cJSON *snapshot = recent_snapshot(model, &taken_ns);
        uint64_t pause_ns =
            greater(model->interval_ns, lesser(PAUSE_FACTOR * model->answer_ns, PAUSE_MAX_NS));
        latest_set(snapshot, taken_ns + pause_ns + 2 * silence_ns(model));
        (void)nanosleep(&(struct timespec){.tv_sec = (time_t)(pause_ns / CLI_SECOND_NS),
                                           .tv_nsec = (long)(pause_ns % CLI_SECOND_NS)},
                        NULL);
    }
    return NULL;
}

bool top_collector_start(struct top_model *model)
{
    sigset_t all, before;
    pthread_t thread;
    latest.overdue = top_snapshot_failed(model, "waiting for the node's answer");
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before); /* signals are for the view */
    int error = pthread_create(&thread, NULL, collect, model);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (error == 0)
        pthread_detach(thread);
    errno = error;
    return error == 0;
}

cJSON *top_latest_hold(uint64_t *ret_serial)
{
    pthread_mutex_lock(&latest.lock);
    bool is_overdue = leat_now_ns(CLOCK_MONOTONIC) >= latest.overdue_ns;
    *ret_serial = latest.serial + is_overdue;
    return is_overdue ? latest.overdue : latest.snapshot;
}

void top_latest_release(void)
{
    pthread_mutex_unlock(&latest.lock);
}
