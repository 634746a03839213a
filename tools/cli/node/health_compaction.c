/* SPDX-License-Identifier: Apache-2.0
 *
 * See health_compaction.h.
 */
#include "node/health_compaction.h"

#include <stdio.h>
#include <stdlib.h>

#include "client/overdue.h"
#include "common/leat_view.h"
#include "health/health.h"

/* Health names the trouble of the other logs already. */
static bool log_answers(const cJSON *log)
{
    return cli_json_number(log, "leader") != 0 && !cli_json_number(log, "stalled") &&
           !cli_json_number(log, "blocked") && !cli_json_number(log, "restoring");
}

void cli_compaction_health(const struct cli_common *common, const cJSON *view, cJSON *report)
{
    const cJSON *row;
    size_t count = 0;
    struct overdue_log *logs =
        calloc((size_t)cJSON_GetArraySize(cli_view_logs(view)) + 1, sizeof(*logs));
    if (!logs)
        return;
    cJSON_ArrayForEach(row, cli_view_logs(view))
    {
        if (log_answers(row))
            logs[count++] = (struct overdue_log){.log = (uint32_t)cli_json_number(row, "id"),
                                                 .disk_bytes = cli_json_number(row, "disk_bytes")};
    }
    overdue_find(common->socket, logs, count);
    for (const struct overdue_log *log = logs; log < logs + count; log++) {
        if (!log->is_overdue)
            continue;
        cJSON *finding = health_add(report, HEALTH_UNCOMPACTED, cJSON_CreateObject());
        row = cli_view_log(view, log->log);
        cli_add_number(finding, "log", log->log);
        cJSON_AddStringToObject(finding, "name", cli_json_string(row, "name"));
        cli_add_number(finding, "leader", cli_json_number(row, "leader"));
        cli_add_number(finding, "bytes", log->waiting_bytes);
        cli_add_number(finding, "age_ns", log->waiting_ns);
    }
    free(logs);
}

void cli_compaction_health_put(const cJSON *finding, FILE *out)
{
    char bytes[32];
    char age[32];
    fprintf(out, ": %s wait, the oldest for %s; see leat-keeper on node %u",
            cli_about_bytes(cli_json_number(finding, "bytes"), bytes),
            cli_about_ns(cli_json_number(finding, "age_ns"), age),
            (unsigned)cli_json_number(finding, "leader"));
}
