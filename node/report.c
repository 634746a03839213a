/* SPDX-License-Identifier: Apache-2.0 */
#include "report.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "locality.h"
#include "replication/quorum.h"

/* A core that others want takes a spinning worker away for whole slices of the scheduler. */
static void warn_of_floating(const struct node_worker *first)
{
    const struct leat_config *config = first->env.config;
    uint32_t floating = 0;
    for (uint32_t i = 0; i < config->worker_count; i++)
        floating += locality_lcore(config, i) < 0;
    if (config->idle == LEAT_IDLE_SPIN && floating > 0)
        logger_line(first->env.out, LEAT_LOG_WARNING,
                    "%u of %u workers spin without a core of their own: pin each to a dedicated "
                    "core (worker.lcore, worker.lcores)",
                    floating, config->worker_count);
}

static void lcores_text(const struct leat_config *config, char *text, size_t text_bytes)
{
    size_t at = 0;
    for (uint32_t i = 0; i < config->worker_count && at < text_bytes; i++) {
        const char *between = i > 0 ? " " : "";
        int lcore = locality_lcore(config, i);
        int length = lcore < 0 ? snprintf(text + at, text_bytes - at, "%sany", between)
                               : snprintf(text + at, text_bytes - at, "%s%d", between, lcore);
        at += (size_t)length;
    }
}

/* What the logs are: leat.yaml has the default one as it would be made, and none of the others. */
struct logs {
    uint32_t count, replicated, entry_bytes_max;
};

static struct logs logs_look(const struct node_worker *first)
{
    struct logs logs = {0};
    for (uint32_t i = 0; i < first->catalogue.committed->count; i++) {
        const struct leat_catalogue_row *row = &first->catalogue.committed->rows[i];
        if (row->log_id == 0 || row->flags & LEAT_CATALOGUE_DELETED)
            continue;
        logs.count++;
        logs.replicated += (row->flags & LEAT_BASE_ACCEPTS_REPLICATED) != 0;
        if (logs.entry_bytes_max < row->entry_bytes_max)
            logs.entry_bytes_max = row->entry_bytes_max;
    }
    return logs;
}

static void warn_of_default_log(const struct node_worker *first)
{
    const struct leat_config *config = first->env.config;
    for (uint32_t i = 0; i < first->catalogue.committed->count; i++) {
        const struct leat_catalogue_row *row = &first->catalogue.committed->rows[i];
        bool replicated = (row->flags & LEAT_BASE_ACCEPTS_REPLICATED) != 0;
        if (row->log_id == 1 && (row->entry_bytes_max != config->default_log.entry_bytes_max ||
                                 row->segment_bytes != config->default_log.segment_bytes ||
                                 row->arena_bytes != config->default_log.arena_bytes ||
                                 replicated != config->default_log.accepts_replicated))
            logger_line(first->env.out, LEAT_LOG_WARNING,
                        "default_log differs from the existing log `default` and is ignored: it "
                        "applies only to 'leat format'; see 'leat log info default'");
    }
}

static void warn_of_journal(const struct node_worker *first)
{
    uint32_t bytes = leat_journal_bytes(leat_storage_identity(first->env.storage));
    if (bytes != first->env.config->journal_bytes)
        logger_line(first->env.out, LEAT_LOG_WARNING,
                    "storage.journal applies only to 'leat format': the journal keeps its %u MiB",
                    bytes >> 20);
}

static void limits_report(const struct node_worker *first, const struct logs *logs)
{
    const struct leat_config *config = first->env.config;
    logger_line(first->env.out, LEAT_LOG_INFO,
                "limits: largest entry %u bytes, window %lu KiB, all arenas %lu MiB; per user %u "
                "sessions, %u logs, rings of %lu MiB, %lu MiB on disk%s",
                logs->entry_bytes_max, (unsigned long)(config->window_bytes >> 10),
                (unsigned long)(config->arena_budget_bytes >> 20), config->quota.sessions,
                config->quota.logs, (unsigned long)(config->quota.memory_bytes >> 20),
                (unsigned long)(config->quota.disk_bytes >> 20),
                config->quota.disk_bytes == 0 ? " (no limit)" : "");
}

static void buffers_report(const struct node_worker *first)
{
    int reason = leat_storage_buffers_errno(first->env.storage);
    if (leat_storage_disk_choice(first->env.storage).io == LEAT_DISK_THREADS)
        logger_line(first->env.out, LEAT_LOG_INFO,
                    "buffers: not registered (storage.io: threads): plain O_DIRECT writes");
    else if (leat_storage_buffers_registered(first->env.storage))
        logger_line(first->env.out, LEAT_LOG_INFO, "buffers: registered with the kernel");
    else
        logger_line(first->env.out, LEAT_LOG_INFO,
                    "buffers: not registered (%s): plain O_DIRECT writes",
                    reason == ENOMEM || reason == 0 ? "RLIMIT_MEMLOCK" : strerror(reason));
}

void report_start(const struct node_worker *first)
{
    const struct leat_config *config = first->env.config;
    static const char *const idles[] = {"spin", "yield", "sleep", "block"};
    char lcores[LEAT_WORKERS_MAX * 8];
    lcores_text(config, lcores, sizeof(lcores));
    logger_line(first->env.out, LEAT_LOG_INFO,
                "mode: %s, %u of %u nodes make a majority, %u worker%s",
                first->peers.cluster_size == 1 ? "one node" : "replicated",
                leat_quorum_size(first->peers.cluster_size), first->peers.cluster_size,
                config->worker_count, config->worker_count == 1 ? "" : "s");
    logger_line(first->env.out, LEAT_LOG_INFO, "port: %s", leat_port_describe(first->env.port));
    logger_line(
        first->env.out, LEAT_LOG_INFO, "huge pages: %s; arenas request transparent huge pages",
        leat_dataplane_has_huge_pages() ? "used for packet buffers" : "none for packet buffers");
    logger_line(first->env.out, LEAT_LOG_INFO, "disk: %s", config->data_dir);
    buffers_report(first);
    const struct logs logs = logs_look(first);
    logger_line(first->env.out, LEAT_LOG_INFO,
                "acknowledgement: durable, and replicated in %u of %u logs", logs.replicated,
                logs.count);
    limits_report(first, &logs);
    logger_line(first->env.out, LEAT_LOG_INFO,
                "worker: idle strategy %s, lcore %s; election %lu-%lu ms, heartbeat %lu ms",
                idles[config->idle], lcores, (unsigned long)(config->election_min_ns / 1000000),
                (unsigned long)(config->election_max_ns / 1000000),
                (unsigned long)(config->heartbeat_ns / 1000000));
    warn_of_floating(first);
    warn_of_default_log(first);
    warn_of_journal(first);
    logger_line(first->env.out, LEAT_LOG_INFO, "ready: node %u of %u, incarnation %lu, socket %s",
                config->node_id, first->peers.cluster_size, (unsigned long)first->env.incarnation,
                config->socket);
}
