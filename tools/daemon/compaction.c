/* SPDX-License-Identifier: Apache-2.0
 *
 * Counts the partitions that this node leads and whose compaction is overdue. That reads logs and
 * may wait for other nodes, so a scrape only takes the last count and asks a thread for the next.
 * Tests: tests/system/topics/test_compaction.py.
 */
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "base/text/json.h"
#include "client/overdue.h"
#include "daemon.h"
#include "leat/leat.h"

static atomic_bool is_counting;
static atomic_uint overdue_count;

static bool has(const cJSON *log, const char *flag)
{
    return cJSON_IsTrue(cJSON_GetObjectItemCaseSensitive(log, flag));
}

static unsigned count_in(const struct leat_config *config, const cJSON *rows)
{
    const cJSON *row;
    size_t count = 0;
    unsigned overdue = 0;
    struct overdue_log *logs = calloc((size_t)cJSON_GetArraySize(rows) + 1, sizeof(*logs));
    if (!logs)
        return overdue_count;
    cJSON_ArrayForEach(row, rows)
    {
        uint64_t leader = leat_json_number(row, "leader");
        if (leader != 0 && !has(row, "stalled") && !has(row, "restoring"))
            logs[count++] = (struct overdue_log){
                .log = (uint32_t)leat_json_number(row, "id"),
                .disk_bytes = leader == config->node_id ? leat_json_number(row, "disk_bytes") : 0};
    }
    overdue_find(config->socket, logs, count);
    for (size_t i = 0; i < count; i++)
        overdue += logs[i].is_overdue;
    free(logs);
    return overdue;
}

static void *count_run(void *context)
{
    const struct leat_config *config = context;
    cJSON *view = NULL;
    if (leat_json_ask(leat_cluster_status, config->socket, &view) == LEAT_OK)
        overdue_count = count_in(config, cJSON_GetObjectItemCaseSensitive(view, "logs"));
    cJSON_Delete(view);
    is_counting = false;
    return NULL;
}

unsigned compaction_overdue(const struct leat_config *config)
{
    pthread_t thread;
    if (atomic_exchange(&is_counting, true))
        return overdue_count;
    if (pthread_create(&thread, NULL, count_run, (void *)(uintptr_t)config) == 0)
        pthread_detach(thread);
    else
        is_counting = false;
    return overdue_count;
}
