/* SPDX-License-Identifier: Apache-2.0
 *
 * leat health: what is wrong with the cluster, as the local node sees it. See leat_view.h.
 */
#include "node/leat_health.h"

#include <inttypes.h>
#include <stdio.h>
#include <time.h>

#include "base/layout/base_frame.h"
#include "common/leat_view.h"
#include "node/health_compaction.h"
#include "node/health_warnings.h"
#include "service/commands.h"
#include "standby/presence.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define LOOK_NS      100000000
#define LOOKS_MAX    20u /* the nodes' reports are up to a second old */
#define EARLIER_MAX  (LEAT_LOGS_MAX + LEAT_NODES_MAX * LEAT_NODES_MAX) /* logs and links */

static const char help[] =
    "usage: leat health [--strict] [--json] [--socket PATH | --config FILE]\n"
    "\n"
    "Checks the whole cluster from the local node. Exits with 0 if every log takes appends and\n"
    "would survive the losses that its replicas and the racks allow. Exits with 3 if the node\n"
    "does not answer, and with 1 after listing these problems:\n"
    "\n"
    "  conflict          a banned or removed node runs, or a second cluster has this UUID\n"
    "  down              a node is silent (client nodes and joining nodes are not counted)\n"
    "  disk-full         a node has no space for the next segment of a log\n"
    "  disk-stuck        a write of a node has been in flight for seconds\n"
    "  cut-link          two nodes run, but one does not hear the other directly\n"
    "  slow-link         a link is over four times slower than the cluster's others\n"
    "  lossy-link        a link loses many datagrams\n"
    "  small-mtu         a link no longer carries datagrams of net.mtu bytes\n"
    "  unreported        a node has not reported its state since it started\n"
    "  leaderless        a log has no leader; it may await a node after a power cut\n"
    "  stalled           a log's appends do not commit, or too few of its replicas can write\n"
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
    "  unserved          commands wait, and no process has caught up\n"
    "  lagging           a process is more than 5 s behind the commands\n"
    "  bad-snapshot      a snapshot could not be taken or loaded\n"
    "  full              its commands or snapshots exceed --size-limit\n"
    "  incomplete        one of its topics is missing\n"
    "  unreadable        its state cannot be read\n"
    "\n"
    "It also prints these warnings, which change the exit code only with --strict:\n"
    "\n"
    "  slow-disk         a node's writes take much longer than another node's, or than before,\n"
    "                    or stall again and again\n"
    "  late-link         a link's round trip has grown far beyond its best\n"
    "  flapping-link     a link fails again and again\n"
    "  limited-link      a link loses datagrams under load, as with a rate limit\n"
    "  slow-commits      a bad disk or link delays the commits of these logs\n"
    "  brief-link-fault  a link had a problem that ended during the check\n"
    "  brief-stall       a stall ended during the check\n"
    "  standby-stopped   a standby site has stopped following\n"
    "\n"
    "  --strict          exit with 1 after a warning too; use it before you stop a node\n"
    "\n"
    "examples:\n"
    "  leat health\n"
    "  leat health --strict\n"
    "  leat health --json\n";

/* Each is an array of the JSON report. */
struct problem {
    const char *field;
    const char *word;
    /* Prints what follows the log's name, or the node's id. NULL: the array holds node ids. */
    void (*put_detail)(const cJSON *finding, FILE *out);
    bool is_brief; /* it is normal for a moment after a start, an election or a new log */
};

static void put_nothing(const cJSON *finding, FILE *out)
{
    (void)finding, (void)out;
}

static void put_node_list(const char *before, const struct cli_ids *ids, FILE *out)
{
    char text[CLI_IDS_TEXT_BYTES];
    fprintf(out, "%s node%s %s", before, ids->count > 1 ? "s" : "", cli_ids_text(ids, text));
}

static void put_nodes(const cJSON *finding, FILE *out)
{
    struct cli_ids ids = cli_ids_of(finding, "nodes");
    put_node_list(": on", &ids, out);
}

static void put_leaderless(const cJSON *finding, FILE *out)
{
    struct cli_ids awaited = cli_ids_of(finding, "awaited");
    struct cli_ids uncertain = cli_ids_of(finding, "uncertain");
    char text[CLI_IDS_TEXT_BYTES];
    if (uncertain.count == 0)
        return;
    if (awaited.count > 0) {
        put_node_list(": it awaits", &awaited, out);
        fprintf(out,
                ", which may have the only copy of its newest records; to give those up, run "
                "'leat damage accept --lost %s'",
                cli_ids_text(&awaited, text));
    } else {
        fprintf(out, ": if this lasts, run 'leat damage accept %" PRIu64 "'",
                cli_json_number(finding, "log"));
    }
    put_node_list(" on", &uncertain, out);
}

static void put_stalled(const cJSON *finding, FILE *out)
{
    unsigned writable = cli_ids_of(finding, "writable").count;
    uint64_t needed = cli_json_number(finding, "needed");
    if (writable < needed)
        fprintf(out, ": %u replicas can write, and it needs %" PRIu64, writable, needed);
    else
        fprintf(out, ": its appends do not commit");
}

static void put_blocked(const cJSON *finding, FILE *out)
{
    (void)finding;
    fprintf(out, ": see leat txn ls");
}

static void put_keeper(const cJSON *finding, FILE *out)
{
    fprintf(out, ": see leat-keeper on node %" PRIu64, cli_json_number(finding, "leader"));
}

static void put_under_replicated(const cJSON *finding, FILE *out)
{
    fprintf(out, ": %u of %" PRIu64 " replicas", cli_ids_of(finding, "live").count,
            cli_json_number(finding, "wanted"));
}

static void put_crowded(const cJSON *finding, FILE *out)
{
    put_nodes(finding, out);
    if (cli_json_number(finding, "pinned"))
        fprintf(out, ", pinned by leat log move");
}

static void put_conflict(const cJSON *finding, FILE *out)
{
    const char *address = cli_json_string(finding, "address");
    fprintf(out, "%s%s %s", address[0] ? " at " : "", address, cli_json_string(finding, "text"));
}

static void put_link(const cJSON *finding, FILE *out)
{
    struct cli_ids ids = cli_ids_of(finding, "nodes");
    fprintf(out, "between nodes %u and %u", ids.ids[0], ids.ids[1]);
}

static const struct problem problems[] = {
    {"conflicts", "conflict", put_conflict, false},
    {"down", "down", NULL, false},
    {"disk_full", "disk-full", NULL, false},
    {"disk_stuck", "disk-stuck", NULL, false},
    {"cut_links", "cut-link", put_link, true},
    {"slow_links", "slow-link", put_link, true},
    {"lossy_links", "lossy-link", put_link, true},
    {"small_mtu_links", "small-mtu", put_link, true},
    {"unreported", "unreported", NULL, true},
    {"leaderless", "leaderless", put_leaderless, false},
    {"stalled", "stalled", put_stalled, true},
    {"blocked", "blocked", put_blocked, true},
    {"restoring", "restoring", put_nothing, true},
    {"under_replicated", "under-replicated", put_under_replicated, false},
    {"behind", "behind", put_nodes, true},
    {"damaged", "damaged", put_nodes, false},
    {"backlog", "backlog", put_keeper, true},
    {"uncompacted", "uncompacted", cli_compaction_health_put, false},
    {"objects_lost", "objects-lost", put_keeper, false},
    {"crowded", "crowded", put_crowded, false},
};

/* ---- the report ---- */

struct nodes {
    unsigned active_count;
    uint64_t own_id;
    struct cli_ids checked, down;
    struct cli_ids unwritable;
};

static cJSON *findings_of(const cJSON *report, const char *problem)
{
    return cJSON_GetObjectItemCaseSensitive(report, problem);
}

static cJSON *finding_add(cJSON *report, const char *problem, const cJSON *log)
{
    cJSON *finding = cJSON_CreateObject();
    cli_add_number(finding, "log", cli_json_number(log, "id"));
    cJSON_AddStringToObject(finding, "name", cli_json_string(log, "name"));
    cJSON_AddItemToArray(findings_of(report, problem), finding);
    return finding;
}

static struct cli_ids ids_without(const struct cli_ids *ids, const struct cli_ids *others)
{
    struct cli_ids left = {.count = 0};
    for (unsigned i = 0; i < ids->count; i++) {
        if (!cli_ids_has(others, ids->ids[i]))
            cli_ids_add(&left, ids->ids[i]);
    }
    return left;
}

static void ids_join(struct cli_ids *ids, const struct cli_ids *others)
{
    for (unsigned i = 0; i < others->count; i++) {
        if (!cli_ids_has(ids, others->ids[i]))
            cli_ids_add(ids, others->ids[i]);
    }
}

static void node_check(cJSON *report, const cJSON *node, struct nodes *nodes)
{
    static const char *const flags[] = {"disk_full", "disk_stuck", "unreported"};
    uint32_t id = (uint32_t)cli_json_number(node, "id");
    if (cli_node_is(node, "joining") || (cli_json_number(node, "client") && id != nodes->own_id))
        return;
    cli_ids_add(&nodes->checked, id);
    if (!cli_json_number(node, "up")) {
        cli_ids_add(&nodes->down, id);
        cJSON_AddItemToArray(findings_of(report, "down"), cJSON_CreateNumber(id));
    }
    for (size_t i = 0; i < COUNT(flags); i++) {
        if (cli_json_number(node, flags[i]))
            cJSON_AddItemToArray(findings_of(report, flags[i]), cJSON_CreateNumber(id));
    }
    if (cli_json_number(node, "disk_full") || cli_json_number(node, "disk_stuck"))
        cli_ids_add(&nodes->unwritable, id);
}

static void link_check(cJSON *report, const cJSON *link, const struct nodes *nodes)
{
    static const char *const causes[][2] = {{"cut", "cut_links"},
                                            {"slow", "slow_links"},
                                            {"lossy", "lossy_links"},
                                            {"small_mtu", "small_mtu_links"}};
    struct cli_ids ends = cli_ids_of(link, "nodes");
    if (!cli_ids_has(&nodes->checked, ends.ids[0]) || !cli_ids_has(&nodes->checked, ends.ids[1]))
        return;
    for (size_t i = 0; i < COUNT(causes); i++) {
        if (!cli_json_number(link, causes[i][0]))
            continue;
        cJSON *finding = cJSON_CreateObject();
        cli_ids_put(finding, "nodes", &ends);
        cJSON_AddItemToArray(findings_of(report, causes[i][1]), finding);
    }
}

/* U1: a majority runs. If it needs an uncertain or damaged replica, the election waits for others.
 */
static void log_check_election(cJSON *finding, const cJSON *log, const struct nodes *nodes)
{
    struct cli_ids members = cli_ids_of(log, "replicas"), target = cli_ids_of(log, "target");
    struct cli_ids uncertain = cli_ids_of(log, "uncertain");
    struct cli_ids damaged = cli_ids_of(log, "damaged");
    ids_join(&uncertain, &damaged);
    uncertain = ids_without(&uncertain, &nodes->down);
    if (uncertain.count == 0)
        return;
    ids_join(&members, &target);
    struct cli_ids live = ids_without(&members, &nodes->down);
    struct cli_ids awaited = ids_without(&members, &live);
    cli_ids_put(finding, "awaited", &awaited);
    cli_ids_put(finding, "uncertain", &uncertain);
}

static void log_check_appends(cJSON *report, const cJSON *log, const struct nodes *nodes)
{
    struct cli_ids replicas = cli_ids_of(log, "replicas");
    struct cli_ids live = ids_without(&replicas, &nodes->down);
    struct cli_ids writable = ids_without(&live, &nodes->unwritable);
    uint32_t leader = (uint32_t)cli_json_number(log, "leader");
    unsigned needed = replicas.count / 2 + 1;
    /* A leader needs a moment to notice that it has lost its majority. */
    if (leader == 0 || cli_ids_has(&nodes->down, leader) || live.count < needed) {
        cJSON *finding = finding_add(report, "leaderless", log);
        if (live.count >= needed)
            log_check_election(finding, log, nodes);
    } else if (writable.count < needed || cli_json_number(log, "stalled")) {
        cJSON *finding = finding_add(report, "stalled", log);
        cli_ids_put(finding, "writable", &writable);
        cli_add_number(finding, "needed", needed);
    }
    if (cli_json_number(log, "blocked"))
        finding_add(report, "blocked", log);
    if (cli_json_number(log, "restoring"))
        finding_add(report, "restoring", log);
    if (cli_json_number(log, "backlog"))
        cli_add_number(finding_add(report, "backlog", log), "leader", leader);
    if (cli_json_number(log, "objects_lost"))
        cli_add_number(finding_add(report, "objects_lost", log), "leader", leader);
}

/* A leaving node still counts for the logs that it holds. */
static uint64_t replicas_wanted(const cJSON *log, unsigned active_count, unsigned replica_count)
{
    uint64_t factor = cli_json_number(log, "replication_factor");
    unsigned possible = active_count > replica_count ? active_count : replica_count;
    return factor < possible ? factor : possible;
}

static void log_check_replicas(cJSON *report, const cJSON *log, const struct nodes *nodes)
{
    struct cli_ids replicas = cli_ids_of(log, "replicas");
    struct cli_ids damaged = cli_ids_of(log, "damaged");
    struct cli_ids behind = cli_ids_of(log, "behind");
    struct cli_ids live = ids_without(&replicas, &nodes->down);
    uint64_t wanted = replicas_wanted(log, nodes->active_count, replicas.count);
    if (live.count < wanted) {
        cJSON *finding = finding_add(report, "under_replicated", log);
        cli_ids_put(finding, "live", &live);
        cli_add_number(finding, "wanted", wanted);
    }
    behind = ids_without(&behind, &nodes->down);
    behind = ids_without(&behind, &damaged);
    if (behind.count > 0)
        cli_ids_put(finding_add(report, "behind", log), "nodes", &behind);
    if (damaged.count > 0)
        cli_ids_put(finding_add(report, "damaged", log), "nodes", &damaged);
    if (cli_json_number(log, "crowded")) {
        cJSON *finding = finding_add(report, "crowded", log);
        cli_ids_put(finding, "nodes", &replicas);
        cJSON_AddBoolToObject(finding, "pinned", cli_json_number(log, "pinned") != 0);
    }
}

cJSON *cli_health_report(const cJSON *view)
{
    struct nodes nodes = {.active_count = cli_view_holder_count(view),
                          .own_id = cli_json_number(view, "node_id")};
    cJSON *report = cJSON_CreateObject();
    const cJSON *item;
    for (size_t i = 0; i < COUNT(problems); i++)
        cJSON_AddArrayToObject(report, problems[i].field);
    cJSON_ArrayForEach(item, findings_of(view, "conflicts"))
        cJSON_AddItemToArray(findings_of(report, "conflicts"), cJSON_Duplicate(item, true));
    cJSON_ArrayForEach(item, cli_view_nodes(view)) node_check(report, item, &nodes);
    cJSON_ArrayForEach(item, findings_of(view, "bad_links")) link_check(report, item, &nodes);
    cJSON_ArrayForEach(item, cli_view_logs(view))
    {
        log_check_appends(report, item, &nodes);
        log_check_replicas(report, item, &nodes);
    }
    bool healthy = true;
    cJSON_ArrayForEach(item, report) healthy = healthy && cJSON_GetArraySize(item) == 0;
    cJSON_AddBoolToObject(report, "healthy", healthy);
    cli_warnings_find(cJSON_AddArrayToObject(report, "warnings"), view, &nodes.checked);
    return report;
}

/* True if the report has problems, and all of them may have ended since they were reported. */
static bool report_may_be_outdated(const cJSON *report)
{
    for (size_t i = 0; i < COUNT(problems); i++) {
        if (!problems[i].is_brief && cJSON_GetArraySize(findings_of(report, problems[i].field)) > 0)
            return false;
    }
    return !cli_json_number(report, "healthy");
}

/* ---- earlier looks ---- */

/* The link faults and stalls that earlier looks have found. */
struct earlier {
    size_t count;
    size_t next; /* a search goes round from here: each look has its findings in the same order */
    struct earlier_finding {
        const struct problem *problem;
        uint64_t key; /* the log, or the link's two ends */
        cJSON *finding;
        bool is_present; /* in the newest look */
    } all[EARLIER_MAX];
};

/* The reports about such a node may be from the time when it was down. */
static bool any_has_just_started(const cJSON *view, struct cli_ids ids)
{
    for (unsigned i = 0; i < ids.count; i++) {
        const cJSON *node = cli_view_node(view, ids.ids[i]);
        if (cli_json_number(node, "unreported") ||
            (findings_of(node, "known_ns") &&
             cli_json_number(node, "known_ns") < (uint64_t)LOOKS_MAX * LOOK_NS))
            return true;
    }
    return false;
}

static void earlier_add(struct earlier *earlier, const struct problem *problem, const cJSON *view,
                        const cJSON *finding, const cJSON **log_cursor)
{
    struct cli_ids nodes = cli_ids_of(finding, "nodes");
    uint64_t key = cli_json_number(finding, "log");
    if (problem->put_detail == put_link)
        key = (uint64_t)nodes.ids[0] << 32 | nodes.ids[1];
    else
        nodes = cli_ids_of(cli_view_seek(view, key, log_cursor), "replicas");
    for (size_t i = 0; i < earlier->count; i++) {
        earlier->next = earlier->next + 1 < earlier->count ? earlier->next + 1 : 0;
        struct earlier_finding *old = &earlier->all[earlier->next];
        if (old->key == key && old->problem == problem) {
            old->is_present = true;
            return;
        }
    }
    if (earlier->count < EARLIER_MAX && !any_has_just_started(view, nodes))
        earlier->all[earlier->count++] =
            (struct earlier_finding){problem, key, cJSON_Duplicate(finding, true), true};
}

static void earlier_take(struct earlier *earlier, const cJSON *view, const cJSON *report)
{
    for (size_t i = 0; i < earlier->count; i++)
        earlier->all[i].is_present = false;
    for (size_t i = 0; i < COUNT(problems); i++) {
        const cJSON *finding, *log_cursor = NULL;
        if (problems[i].put_detail != put_link && problems[i].put_detail != put_stalled)
            continue;
        cJSON_ArrayForEach(finding, findings_of(report, problems[i].field))
            earlier_add(earlier, &problems[i], view, finding, &log_cursor);
    }
}

/* What the last look no longer finds becomes a warning. */
static void earlier_warn(const struct earlier *earlier, cJSON *warnings)
{
    for (size_t i = 0; i < earlier->count; i++) {
        const struct earlier_finding *old = &earlier->all[i];
        if (!old->is_present && old->problem->put_detail == put_link)
            cli_warn_of_brief_link_fault(warnings, old->finding, old->problem->word);
        else if (!old->is_present)
            cli_warn_of_brief_stall(warnings, old->finding);
    }
}

static void earlier_forget(struct earlier *earlier)
{
    while (earlier->count > 0)
        cJSON_Delete(earlier->all[--earlier->count].finding);
}

/* ---- the command ---- */

static void finding_put(const struct problem *problem, const cJSON *finding, FILE *out)
{
    uint64_t id = 0;
    if (problem->put_detail == put_conflict)
        fprintf(out, "node %" PRIu64, cli_json_number(finding, "node"));
    else if (problem->put_detail && problem->put_detail != put_link)
        fprintf(out, "log %" PRIu64 ", %s", cli_json_number(finding, "log"),
                cli_json_string(finding, "name"));
    if (problem->put_detail)
        problem->put_detail(finding, out);
    else if (leat_json_integer(finding, &id))
        fprintf(out, "node %" PRIu64, id);
}

static void problem_print(const cJSON *report, const struct problem *problem)
{
    const cJSON *finding;
    cJSON_ArrayForEach(finding, findings_of(report, problem->field))
    {
        printf("%-17s ", problem->word);
        finding_put(problem, finding, stdout);
        putchar('\n');
    }
}

const cJSON *cli_health_findings(const cJSON *report, size_t kind, const char **ret_word)
{
    if (kind >= COUNT(problems))
        return NULL;
    *ret_word = problems[kind].word;
    return findings_of(report, problems[kind].field);
}

void cli_health_finding_put(size_t kind, const cJSON *finding, FILE *out)
{
    finding_put(&problems[kind], finding, out);
}

/* The line "healthy:" comes last, so that it hides no warning. Scripts may look for its words. */
static void report_print(const cJSON *view, const cJSON *report)
{
    int node_count = cJSON_GetArraySize(cli_view_nodes(view));
    const cJSON *warning;
    for (size_t i = 0; i < COUNT(problems); i++)
        problem_print(report, &problems[i]);
    cli_service_health_print(report);
    cJSON_ArrayForEach(warning, findings_of(report, "warnings"))
    {
        printf("%-17s warning: %s\n", cli_json_string(warning, "warning"),
               cli_json_string(warning, "text"));
    }
    if (cli_json_number(report, "healthy"))
        printf("healthy: %d node%s, %d logs\n", node_count, node_count == 1 ? "" : "s",
               cJSON_GetArraySize(cli_view_logs(view)));
}

/* Completes the report of the last look, prints it, and returns the exit code. */
static int report_finish(const struct cli_common *common, const cJSON *view, cJSON *report,
                         bool is_strict)
{
    cli_compaction_health(common, view, report);
    standby_presence_warn(findings_of(report, "warnings"), view);
    int exit_code = cli_service_health(common, view, report);
    if (exit_code != CLI_OK)
        return exit_code;
    if (is_strict && cJSON_GetArraySize(findings_of(report, "warnings")) > 0)
        cJSON_ReplaceItemInObject(report, "healthy", cJSON_CreateFalse());
    if (common->json)
        cli_put_json(cJSON_Duplicate(report, true));
    else
        report_print(view, report);
    return cli_json_number(report, "healthy") ? CLI_OK : CLI_FAILED;
}

int cli_health(int count, char **arguments)
{
    static struct earlier earlier;
    struct cli_common common = {.name = "health", .help = help};
    bool is_strict = false, is_final = false;
    const struct cli_option options[] = {{"strict", CLI_FLAG, &is_strict, NULL}};
    int exit_code = cli_read(&common, options, COUNT(options), count, arguments);
    if (common.done)
        return exit_code;
    exit_code = cli_operands_at_most(&common, 0, "only options");
    for (unsigned looks = 1; exit_code == CLI_OK && !is_final; looks++) {
        cJSON *view = NULL;
        exit_code = cli_view(&common, &view);
        if (exit_code != CLI_OK)
            break;
        cJSON *report = cli_health_report(view);
        is_final = looks == LOOKS_MAX || cli_interrupted || !report_may_be_outdated(report);
        earlier_take(&earlier, view, report);
        if (is_final) {
            earlier_warn(&earlier, findings_of(report, "warnings"));
            exit_code = report_finish(&common, view, report, is_strict);
        } else {
            nanosleep(&(struct timespec){.tv_nsec = LOOK_NS}, NULL);
        }
        cJSON_Delete(report);
        cJSON_Delete(view);
    }
    earlier_forget(&earlier);
    return exit_code;
}
