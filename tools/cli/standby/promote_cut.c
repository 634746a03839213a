/* SPDX-License-Identifier: Apache-2.0
 *
 * Describes a stored cut as storage/adopt.h takes it. See promote.h.
 */
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#include "standby/promote.h"

#define LOG_PATH_BYTES (STANDBY_PATH_BYTES + STANDBY_NAME_BYTES)

struct described {
    struct leat_adoption adoption;
    char origin[PATH_MAX];
    struct leat_adopted_log *logs;
    char (*paths)[LOG_PATH_BYTES];
};

static int describe(struct standby_directory *directory, const struct standby_cut *cut,
                    struct described *described)
{
    char name[STANDBY_NAME_BYTES];
    if (!realpath(directory->path, described->origin))
        return standby_fail_file(directory, "resolve", "");
    described->logs = calloc(cut->log_count, sizeof(*described->logs));
    described->paths = calloc(cut->log_count, sizeof(*described->paths));
    if (!described->logs || !described->paths)
        return standby_fail(directory->error, LEAT_ENOMEM, "out of memory");
    for (uint32_t i = 0; i < cut->log_count; i++) {
        const struct standby_log *log = &cut->logs[i];
        (void)snprintf(described->paths[i], LOG_PATH_BYTES, "%s/%s", directory->path,
                       standby_log_name(log->row.log_id, name));
        described->logs[i] = (struct leat_adopted_log){.directory = described->paths[i],
                                                       .log_id = log->row.log_id,
                                                       .end_crc = log->crc,
                                                       .start_pos = log->start_pos,
                                                       .end_pos = log->end_pos,
                                                       .segment_bytes = log->row.segment_bytes};
    }
    described->adoption.logs = described->logs;
    described->adoption.log_count = cut->log_count;
    described->adoption.origin = described->origin;
    return LEAT_OK;
}

static void described_free(struct described *described)
{
    free(described->logs);
    free(described->paths);
}

int promote_check(const struct leat_config *config, struct standby_directory *directory,
                  const struct standby_cut *cut)
{
    struct described described = {0};
    int rc = describe(directory, cut, &described);
    if (rc == LEAT_OK)
        rc = leat_node_check_promotion(config, &described.adoption, directory->error,
                                       sizeof(directory->error));
    described_free(&described);
    return rc;
}

/* A log of which nothing is left is left out. The recovery takes it from another host, or starts it
 * empty. No node runs without logs 0 and 1, and a shorter log 0 would undo revocations. */
static int logs_shorten(struct standby_directory *directory, const struct standby_cut *cut,
                        const struct promote_order *order, struct described *described)
{
    described->adoption.log_count = 1;
    for (uint32_t i = 1; i < cut->log_count; i++) {
        /* NOLINTNEXTLINE(clang-analyzer-security.ArrayBound): it has every log */
        struct leat_adopted_log log = described->logs[i];
        uint64_t next_offset = 0;
        int rc =
            leat_adopted_shorten(&log, &next_offset, directory->error, sizeof(directory->error));
        if (rc != LEAT_OK && (rc != LEAT_ECORRUPT || log.log_id == 1))
            return rc;
        if (rc == LEAT_OK)
            described->logs[described->adoption.log_count++] = log;
        if (rc != LEAT_OK || log.end_pos < cut->logs[i].end_pos)
            order->shortened(order->context, &cut->logs[i], next_offset);
    }
    return LEAT_OK;
}

int promote_write(const struct leat_config *config, struct standby_directory *directory,
                  const struct standby_cut *cut, struct promote_order *order)
{
    struct described described = {.adoption.is_drill = order->is_drill};
    int rc = describe(directory, cut, &described);
    if (rc == LEAT_OK && order->accepts_damage)
        rc = logs_shorten(directory, cut, order, &described);
    if (rc == LEAT_OK)
        rc = leat_node_promote(config, &described.adoption, &order->old, directory->error,
                               sizeof(directory->error));
    described_free(&described);
    return rc;
}
