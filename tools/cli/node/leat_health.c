/* SPDX-License-Identifier: Apache-2.0
 *
 * leat health: prints the verdict on the cluster (health/health.h), as the local node sees it.
 * Tests: tests/tools/test_health.c, tests/system/tools/test_health.py.
 */
#include <stdio.h>
#include <time.h>

#include "common/leat_view.h"
#include "node/health_compaction.h"
#include "node/health_text.h"
#include "service/commands.h"
#include "standby/presence.h"

#define LOOK_NS   100000000
#define LOOKS_MAX 20u /* the nodes' reports are up to a second old */

static const char help[] =
    "usage: leat health [--strict] [--json] [--socket PATH | --config FILE]\n"
    "\n"
    "Checks the whole cluster from the local node. Exits with 0 if every log takes appends\n"
    "without delay, and would after the losses that its replicas and the racks allow. Exits with\n"
    "3 if the node does not answer, and with 1 after listing these problems:\n"
    "\n"
    "  conflict          a banned or removed node runs, or a second cluster has this UUID\n"
    "  certificate       a node is silent because it or this one refuses the other's certificate\n"
    "  too-old           a node runs a release that this one refuses\n"
    "  down              a node is silent (client nodes and joining nodes are not counted)\n"
    "  disk-full         a node has no space for the next segment of a log\n"
    "  disk-stuck        a write of a node has been in flight for seconds\n"
    "  slow-disk         a node's writes keep taking 500 ms, or much longer than another node's\n"
    "  cut-link          two nodes run, but one does not hear the other directly\n"
    "  slow-link         a link is over four times slower than the cluster's others\n"
    "  lossy-link        a link loses many datagrams\n"
    "  small-mtu         a link no longer carries datagrams of net.mtu bytes\n"
    "  late-link         a link's round trip has grown far beyond its best\n"
    "  flapping-link     a link fails again and again\n"
    "  limited-link      a link loses datagrams under load, as with a rate limit\n"
    "  unreported        a node has not reported its state since it started\n"
    "  leaderless        a log has no leader; it may await a node after a power cut\n"
    "  stalled           a log's appends do not commit, or too few of its replicas can write\n"
    "  slow-commits      a log's commits keep taking 500 ms, or wait for a bad disk or link\n"
    "  blocked           a log's appends or tail queries wait for an undecided transaction\n"
    "  restoring         a log takes no appends until leat restore has finished it;\n"
    "                    after leat recover, a compacted partition waits for leat-keeper\n"
    "  under-replicated  a log has fewer replicas on running nodes than it should have\n"
    "  behind            a replica is missing, catches up, or is not heard by the log's leader\n"
    "  damaged           a replica is corrupt, has diverged, or has segments to repair\n"
    "  backlog           a log exceeds its --local-bytes, because its uploads fail or are slow\n"
    "  uncompacted       a partition that the user may read is overdue for its compaction\n"
    "  objects-lost      the object store lacks segments of a log\n"
    "  crowded           a log's replicas share a rack, although other racks have nodes\n"
    "\n"
    "and these of the services that the user may read:\n"
    "\n"
    "  halted            its outputs differ, or commands or output are lost\n"
    "  failed            a process has stopped at a command, and none has got past it\n"
    "  stalled           one of its logs takes no appends, so calls fail\n"
    "  unserved          commands wait, and no process has caught up\n"
    "  lagging           a process is more than 5 s behind the commands\n"
    "  bad-snapshot      a snapshot could not be taken or loaded\n"
    "  full              its commands or snapshots exceed --size-limit\n"
    "  incomplete        one of its topics is missing\n"
    "  unreadable        its state cannot be read\n"
    "\n"
    "It also prints the warning standby-stopped if a standby site has stopped following.\n"
    "\n"
    "  --strict          exit with 1 after that warning too\n"
    "\n"
    "examples:\n"
    "  leat health\n"
    "  leat health --json\n";

/* True if the report has problems, and all of them may have ended since they were reported. */
static bool report_may_be_outdated(const cJSON *report)
{
    for (enum health_problem problem = 0; problem < HEALTH_PROBLEMS; problem++) {
        if (!health_kinds[problem].is_brief && health_next(report, problem, NULL))
            return false;
    }
    return !cli_json_number(report, "healthy");
}

static void findings_tell(cJSON *report, bool is_json)
{
    char text[CLI_FINDING_BYTES];
    for (enum health_problem problem = 0; problem < HEALTH_PROBLEMS; problem++) {
        HEALTH_FOR_EACH(finding, report, problem)
        {
            if (!is_json)
                printf("%-17s %s\n", health_kinds[problem].word,
                       cli_finding_text(problem, finding, text));
            else if (cJSON_HasObjectItem(finding, "warning"))
                cJSON_AddStringToObject(finding, "text", cli_finding_text(problem, finding, text));
        }
    }
}

/* A lost standby takes nothing from this site, whose nodes must stay free to restart. */
static void standby_tell(cJSON *report, const cJSON *view, bool is_json, bool is_strict)
{
    cJSON *warnings = cJSON_GetObjectItemCaseSensitive(report, "warnings");
    int count = cJSON_GetArraySize(warnings);
    standby_presence_warn(warnings, view);
    for (const cJSON *row = cJSON_GetArrayItem(warnings, count); row; row = row->next) {
        if (!is_json)
            printf("%-17s warning: %s\n", cli_json_string(row, "warning"),
                   cli_json_string(row, "text"));
        if (is_strict)
            cJSON_ReplaceItemInObject(report, "healthy", cJSON_CreateFalse());
    }
}

/* Completes the report of the last look, prints it, and returns the exit code. The line "healthy:"
 * comes last, so that it hides no warning. Scripts may look for its words. */
static int report_finish(const struct cli_common *common, const cJSON *view, cJSON *report,
                         bool is_strict)
{
    int node_count = cJSON_GetArraySize(cli_view_nodes(view));
    cli_compaction_health(common, view, report);
    int exit_code = cli_service_health(common, view, report);
    if (exit_code != CLI_OK)
        return exit_code;
    findings_tell(report, common->json);
    if (!common->json)
        cli_service_health_print(report);
    standby_tell(report, view, common->json, is_strict);
    bool is_healthy = cli_json_number(report, "healthy");
    if (common->json)
        cli_put_json(cJSON_Duplicate(report, true));
    else if (is_healthy)
        printf("healthy: %d node%s, %d logs\n", node_count, node_count == 1 ? "" : "s",
               cJSON_GetArraySize(cli_view_logs(view)));
    return is_healthy ? CLI_OK : CLI_FAILED;
}

int cli_health(int count, char **arguments)
{
    struct cli_common common = {.name = "health", .help = help};
    bool is_strict = false, is_final = false;
    const struct cli_option options[] = {{"strict", CLI_FLAG, &is_strict, NULL}};
    int exit_code = cli_read(&common, options, 1, count, arguments);
    if (common.done)
        return exit_code;
    exit_code = cli_operands_at_most(&common, 0, "only options");
    for (unsigned looks = 1; exit_code == CLI_OK && !is_final; looks++) {
        cJSON *view = NULL;
        exit_code = cli_view(&common, &view);
        if (exit_code != CLI_OK)
            break;
        cJSON *report = health_judge(view);
        is_final = looks == LOOKS_MAX || cli_interrupted || !report_may_be_outdated(report);
        if (is_final)
            exit_code = report_finish(&common, view, report, is_strict);
        else
            nanosleep(&(struct timespec){.tv_nsec = LOOK_NS}, NULL);
        cJSON_Delete(report);
        cJSON_Delete(view);
    }
    return exit_code;
}
