/* SPDX-License-Identifier: Apache-2.0
 *
 * leat health: what is wrong with the cluster, as the local node sees it. See leat_view.h.
 */
#include <inttypes.h>
#include <stdio.h>

#include "leat_view.h"

static const char help[] =
    "usage: leat health [--json] [--socket PATH | --config FILE]\n"
    "\n"
    "Checks the whole cluster from the local node. Exits with 0 if it is healthy, with 3 if the\n"
    "node does not answer, and with 1 after listing these problems:\n"
    "\n"
    "  down              a node is silent (one that has not joined yet is not counted)\n"
    "  leaderless        a log has no leader\n"
    "  under-replicated  a log has fewer replicas on running nodes than it should have\n"
    "  damaged           a replica is corrupt, has diverged, or has segments to repair\n"
    "\n"
    "examples:\n"
    "  leat health\n"
    "  leat health --json\n";

static cJSON *finding_add(cJSON *report, const char *problem, const cJSON *log)
{
    cJSON *finding = cJSON_CreateObject();
    cli_add_number(finding, "log", cli_json_number(log, "id"));
    cJSON_AddStringToObject(finding, "name", cli_json_string(log, "name"));
    cJSON_AddItemToArray(cJSON_GetObjectItemCaseSensitive(report, problem), finding);
    return finding;
}

/* A leaving node still counts for the logs that it holds. */
static uint64_t replicas_wanted(const cJSON *log, unsigned active_count, unsigned replica_count)
{
    uint64_t factor = cli_json_number(log, "replication_factor");
    unsigned possible = active_count > replica_count ? active_count : replica_count;
    return factor < possible ? factor : possible;
}

static void log_check(cJSON *report, const cJSON *log, unsigned active_count,
                      const struct cli_ids *down)
{
    struct cli_ids replicas = cli_ids_of(log, "replicas");
    struct cli_ids damaged = cli_ids_of(log, "damaged");
    struct cli_ids live = {.count = 0};
    uint64_t wanted = replicas_wanted(log, active_count, replicas.count);
    uint32_t leader = (uint32_t)cli_json_number(log, "leader");
    for (unsigned i = 0; i < replicas.count; i++) {
        if (!cli_ids_has(down, replicas.ids[i]))
            cli_ids_add(&live, replicas.ids[i]);
    }
    /* A leader needs a moment to notice that it has lost its majority. */
    if (leader == 0 || cli_ids_has(down, leader) || live.count <= replicas.count / 2)
        finding_add(report, "leaderless", log);
    if (live.count < wanted) {
        cJSON *finding = finding_add(report, "under_replicated", log);
        cli_ids_put(finding, "live", &live);
        cli_add_number(finding, "wanted", wanted);
    }
    if (damaged.count > 0)
        cli_ids_put(finding_add(report, "damaged", log), "nodes", &damaged);
}

static cJSON *report_make(const cJSON *view)
{
    static const char *const problems[] = {"leaderless", "under_replicated", "damaged"};
    struct cli_ids down = {.count = 0};
    unsigned active_count = cli_view_ids(view, "active").count;
    cJSON *report = cJSON_CreateObject();
    const cJSON *item;
    cJSON_ArrayForEach(item, cli_view_nodes(view))
    {
        if (!cli_json_number(item, "up") && !cli_node_is(item, "joining"))
            cli_ids_add(&down, (uint32_t)cli_json_number(item, "id"));
    }
    cli_ids_put(report, "down", &down);
    for (size_t i = 0; i < sizeof(problems) / sizeof(problems[0]); i++)
        cJSON_AddArrayToObject(report, problems[i]);
    cJSON_ArrayForEach(item, cli_view_logs(view)) log_check(report, item, active_count, &down);
    bool healthy = true;
    cJSON_ArrayForEach(item, report) healthy = healthy && cJSON_GetArraySize(item) == 0;
    cJSON_AddBoolToObject(report, "healthy", healthy);
    return report;
}

static void put_log(const char *problem, const cJSON *finding)
{
    printf("%-17s log %" PRIu64 ", %s", problem, cli_json_number(finding, "log"),
           cli_json_string(finding, "name"));
}

static void report_print(const cJSON *report)
{
    char text[CLI_IDS_TEXT_BYTES];
    struct cli_ids ids = cli_ids_of(report, "down");
    const cJSON *finding;
    for (unsigned i = 0; i < ids.count; i++)
        printf("%-17s node %" PRIu32 "\n", "down", ids.ids[i]);
    cJSON_ArrayForEach(finding, cJSON_GetObjectItemCaseSensitive(report, "leaderless"))
    {
        put_log("leaderless", finding);
        putchar('\n');
    }
    cJSON_ArrayForEach(finding, cJSON_GetObjectItemCaseSensitive(report, "under_replicated"))
    {
        put_log("under-replicated", finding);
        printf(": %u of %" PRIu64 " replicas\n", cli_ids_of(finding, "live").count,
               cli_json_number(finding, "wanted"));
    }
    cJSON_ArrayForEach(finding, cJSON_GetObjectItemCaseSensitive(report, "damaged"))
    {
        ids = cli_ids_of(finding, "nodes");
        put_log("damaged", finding);
        printf(": on node%s %s\n", ids.count > 1 ? "s" : "", cli_ids_text(&ids, text));
    }
}

int cli_health(int count, char **arguments)
{
    struct cli_common common = {.name = "health", .help = help};
    cJSON *view = NULL;
    int exit_code = cli_read(&common, NULL, 0, count, arguments);
    if (common.done)
        return exit_code;
    exit_code = cli_operands_at_most(&common, 0, "only options");
    if (exit_code == CLI_OK)
        exit_code = cli_view(&common, &view);
    if (exit_code != CLI_OK)
        return exit_code;
    cJSON *report = report_make(view);
    bool healthy = cli_json_number(report, "healthy") != 0;
    int node_count = cJSON_GetArraySize(cli_view_nodes(view));
    if (common.json)
        cli_put_json(cJSON_Duplicate(report, true));
    else if (healthy)
        printf("healthy: %d node%s, %d logs\n", node_count, node_count == 1 ? "" : "s",
               cJSON_GetArraySize(cli_view_logs(view)));
    else
        report_print(report);
    cJSON_Delete(report);
    cJSON_Delete(view);
    return healthy ? CLI_OK : CLI_FAILED;
}
