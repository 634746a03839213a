/* SPDX-License-Identifier: Apache-2.0
 *
 * leat status: the node's state as a table, as JSON, or again and again.
 */
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

#include "common/leat_view.h"
#include "health/health.h"

static const char help[] =
    "usage: leat status [LOG] [--watch [TIME]] [--json] [--socket PATH | --config FILE]\n"
    "\n"
    "Shows the local node: its disk, its links to other nodes, and for each log the leader,\n"
    "the followers' lag and four byte positions:\n"
    "\n"
    "  END IN MEMORY   where the log ends in this node's memory\n"
    "  END ON DISK     where the log ends on this node's disk\n"
    "  REPLICATED END  up to here the log is in the memory of a majority\n"
    "  DURABLE END     up to here the log is on the disks of a majority\n"
    "\n"
    "  --log LOG           only this log, like the argument LOG\n"
    "  -w, --watch [TIME]  repeat every TIME [1s] until interrupted\n"
    "  --json              print one JSON object per line\n"
    "  --socket PATH       the node's control socket\n"
    "  --config FILE       take the socket from a node's configuration\n"
    "\n"
    "examples:\n"
    "  leat status\n"
    "  leat status orders --watch 500ms\n"
    "  leat status --json --config node1.yaml\n";

static const cJSON *member(const cJSON *object, const char *name)
{
    return cJSON_GetObjectItemCaseSensitive(object, name);
}

/* ---- the node ---- */

static void put_node(FILE *out, const cJSON *root)
{
    char uptime[32];
    fprintf(out, "node %" PRIu64 "  up %s  incarnation %" PRIu64 "  clients %" PRIu64 "%s%s%s\n",
            cli_json_number(root, "node"),
            cli_about_ns(cli_json_number(root, "uptime_ms") * 1000000, uptime),
            cli_json_number(root, "incarnation"), cli_json_number(root, "clients"),
            cli_json_number(root, "client") ? "  client node" : "",
            cJSON_IsTrue(member(root, "encrypted")) ? "  encrypted" : "",
            cli_json_number(root, "draining") ? "  draining" : "");
    if (cli_json_number(root, "drill"))
        fputs("drill  a copy for tests: it gives no backups, and only reads the object store\n",
              out);
}

static void put_disk(FILE *out, const cJSON *root)
{
    const cJSON *disk = member(root, "disk");
    char p50[32], p99[32], max[32];
    if (!disk)
        return;
    fprintf(out, "disk   write p50 %s, p99 %s, max %s",
            cli_about_ns(cli_json_number(disk, "write_p50_ns"), p50),
            cli_about_ns(cli_json_number(disk, "write_p99_ns"), p99),
            cli_about_ns(cli_json_number(disk, "write_max_ns"), max));
    if (cli_json_number(disk, "full_waits") > 0)
        fprintf(out, ", no space %" PRIu64 " times", cli_json_number(disk, "full_waits"));
    if (cli_json_number(disk, "damages") > 0)
        fprintf(out, ", %" PRIu64 " segments damaged, %" PRIu64 " repaired",
                cli_json_number(disk, "damages"), cli_json_number(disk, "repairs"));
    fputc('\n', out);
}

static void put_link_figures(FILE *out, const cJSON *peer)
{
    char trip[32];
    uint64_t sent = cli_json_number(peer, "messages_sent");
    if (cli_json_number(peer, "round_trip_ns") != 0)
        fprintf(out, ", round trip %s", cli_about_ns(cli_json_number(peer, "round_trip_ns"), trip));
    if (cli_json_number(peer, "window_bytes") != 0)
        fprintf(out, ", loss %.2f%%, window %" PRIu64 " KiB",
                sent ? 100.0 * (double)cli_json_number(peer, "messages_lost") / (double)sent : 0,
                cli_json_number(peer, "window_bytes") >> 10);
}

static void put_link_problems(FILE *out, const cJSON *root, const cJSON *report, uint32_t peer_id)
{
    for (enum health_problem problem = 0; problem < HEALTH_PROBLEMS; problem++) {
        if (!health_kinds[problem].link_cause && problem != HEALTH_CERTIFICATE)
            continue;
        HEALTH_FOR_EACH(finding, report, problem)
        {
            struct cli_ids ends = cli_ids_of(finding, "nodes");
            if (cli_json_number(finding, "node") == peer_id ||
                (cli_ids_has(&ends, peer_id) &&
                 cli_ids_has(&ends, (uint32_t)cli_json_number(root, "node"))))
                fprintf(out, ", %s", health_kinds[problem].word);
        }
    }
}

static void put_links(FILE *out, const cJSON *root, const cJSON *report)
{
    const cJSON *peer;
    cJSON_ArrayForEach(peer, member(root, "peers"))
    {
        char heard[32];
        bool up = cli_json_number(peer, "link") != 0;
        fprintf(out, "link   node %" PRIu64 "  %s", cli_json_number(peer, "node"),
                up ? "up" : "DOWN");
        put_link_problems(out, root, report, (uint32_t)cli_json_number(peer, "node"));
        if (cli_json_number(peer, "client"))
            fprintf(out, ", client node");
        if (cli_json_number(peer, "known"))
            fprintf(out, ", heard %s ago",
                    cli_about_ns(cli_json_number(peer, "heard_ms_ago") * 1000000, heard));
        else
            fprintf(out, ", no contact yet");
        if (cli_json_number(peer, "relay"))
            fprintf(out, ", through node %" PRIu64, cli_json_number(peer, "relay"));
        put_link_figures(out, peer);
        fprintf(out, "%s\n",
                cli_json_number(peer, "refused") ? ", REFUSED (see this node's log)" : "");
    }
}

/* The name of a counter in words, or NULL. `leat counters` has the names. */
static const char *drop_text(const char *name)
{
    static const struct {
        const char *name, *text;
    } texts[] = {
        {"SHORT", "truncated packets"},
        {"LONG", "overlong packets"},
        {"MAGIC", "packets of another protocol"},
        {"VERSION", "packets of another version"},
        {"KIND", "packets of an unknown kind"},
        {"CRC", "packets with a corrupt header"},
        {"PAYLOAD_CRC", "packets with a corrupt payload"},
        {"CLUSTER", "packets of another cluster"},
        {"TO", "packets for another node"},
        {"FROM", "packets from an unknown node"},
        {"WORKER", "packets from an unknown worker"},
        {"INCARNATION", "packets from before a restart"},
        {"IDENTITY", "packets from a replaced node"},
        {"ROLLED_BACK", "packets from a rolled-back node"},
        {"REPLAYED", "duplicate or late packets"},
        {"LOG", "packets for a log not open here"},
        {"BODY", "packets with an invalid field"},
        {"UNRECONCILED", "packets before reconciliation"},
        {"WINDOW", "packets outside the window"},
        {"tx_drop_no_link", "packets not sent over a link that was down"},
        {"rx_no_buffer", "receives without a free buffer"},
        {"rx_missed", "packets missed by the device"},
        {"client_violations", "client protocol violations"},
        {"short_paths", "fallbacks to a smaller MTU"},
        {"absences", "worker stalls"},
    };
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        if (strcmp(name, texts[i].name) == 0)
            return texts[i].text;
    }
    return NULL;
}

/* Counters of what was dropped or refused, when there are any. */
static void put_drops_of(FILE *out, const cJSON *counters, const char *group, const char *needle,
                         bool *any)
{
    const cJSON *item;
    cJSON_ArrayForEach(item, counters)
    {
        uint64_t value;
        if (!leat_json_integer(item, &value) || value == 0 || !strstr(item->string, needle))
            continue;
        const char *text = drop_text(item->string);
        fprintf(out, "%s%s%s: %" PRIu64, *any ? ", " : "drops  ", text ? "" : group,
                text ? text : item->string, value);
        *any = true;
    }
}

static void put_drops(FILE *out, const cJSON *root)
{
    bool any = false;
    put_drops_of(out, member(root, "drops"), "", "", &any);
    put_drops_of(out, member(root, "port"), "port ", "drop", &any);
    put_drops_of(out, member(root, "port"), "port ", "rx_no_buffer", &any);
    put_drops_of(out, member(root, "port"), "port ", "rx_missed", &any);
    put_drops_of(out, member(root, "control"), "control ", "refused", &any);
    put_drops_of(out, member(root, "control"), "control ", "dropped", &any);
    put_drops_of(out, member(root, "encryption"), "handshakes ", "refused", &any);
    put_drops_of(out, member(root, "encryption"), "handshakes ", "rejected", &any);
    put_drops_of(out, root, "", "client_violations", &any);
    put_drops_of(out, root, "", "short_paths", &any);
    put_drops_of(out, root, "", "absences", &any);
    fputs(any ? "\n" : "drops  none\n", out);
}

/* ---- its logs ---- */

static void put_log_notes(FILE *out, const cJSON *log)
{
    static const struct {
        const char *name, *text;
    } notes[] = {{"amnesiac", "AMNESIAC"},
                 {"damaged", "DAMAGED"},
                 {"uncertain", "UNCERTAIN"},
                 {"damaged_segments", "SEGMENTS TO REPAIR"},
                 {"diverged", "DIVERGED"}};
    for (size_t i = 0; i < sizeof(notes) / sizeof(notes[0]); i++) {
        if (cli_json_number(log, notes[i].name))
            fprintf(out, "  %s", notes[i].text);
    }
    if (cli_json_number(log, "diverged"))
        fprintf(out, " (see leat replica --help)");
    else if (cli_json_number(log, "leader") == 0)
        fprintf(out, "  NO LEADER");
    else if (!cli_json_number(log, "reconciled") &&
             strcmp(cli_json_string(log, "role"), "follower") == 0)
        fprintf(out, "  reconciling");
}

static uint64_t behind(uint64_t ahead, uint64_t position)
{
    return ahead > position ? ahead - position : 0;
}

static void put_followers(FILE *out, const cJSON *log)
{
    const cJSON *follower;
    uint64_t end_pos = cli_json_number(log, "memory");
    cJSON_ArrayForEach(follower, member(log, "followers"))
    {
        char memory[32], disk[32];
        fprintf(out, "%6s node %" PRIu64 "  ", "", cli_json_number(follower, "node"));
        if (!cli_json_number(follower, "matched"))
            fprintf(out, "not reconciled yet");
        else
            fprintf(out, "behind: memory %s, disk %s",
                    cli_about_bytes(behind(end_pos, cli_json_number(follower, "memory")), memory),
                    cli_about_bytes(behind(end_pos, cli_json_number(follower, "durable")), disk));
        fprintf(out, "%s\n", cli_json_number(follower, "amnesiac") ? "  AMNESIAC" : "");
    }
}

/* The first `shown` of them. */
static void put_logs(FILE *out, const cJSON *root, unsigned shown)
{
    const cJSON *log;
    unsigned seen = 0;
    int width = 4;
    cJSON_ArrayForEach(log, member(root, "logs"))
    {
        int length = (int)strlen(cli_json_string(log, "name"));
        width = length > width ? length : width;
    }
    fprintf(out, "\n%5s  %-*s  %-13s %6s %6s %14s %12s %15s %12s %12s %9s\n", "LOG", width, "NAME",
            "ROLE", "TERM", "LEADER", "END IN MEMORY", "END ON DISK", "REPLICATED END",
            "DURABLE END", "NEXT OFFSET", "SESSIONS");
    cJSON_ArrayForEach(log, member(root, "logs"))
    {
        if (seen++ >= shown)
            continue;
        fprintf(out,
                "%5" PRIu64 "  %-*s  %-13s %6" PRIu64 " %6" PRIu64 " %14" PRIu64 " %12" PRIu64
                " %15" PRIu64 " %12" PRIu64 " %12" PRIu64 " %9" PRIu64,
                cli_json_number(log, "log"), width, cli_json_string(log, "name"), cli_role(log),
                cli_json_number(log, "term"), cli_json_number(log, "leader"),
                cli_json_number(log, "memory"), cli_json_number(log, "durable"),
                cli_json_number(log, "commit_replicated"), cli_json_number(log, "commit_durable"),
                cli_json_number(log, "next_offset"), cli_json_number(log, "sessions"));
        put_log_notes(out, log);
        fputc('\n', out);
        put_followers(out, log);
    }
    if (seen > shown)
        fprintf(out, "... and %u more log%s\n", seen - shown, seen - shown > 1 ? "s" : "");
}

static void put_problems(FILE *out, const cJSON *report)
{
    bool any = false;
    for (enum health_problem problem = 0; problem < HEALTH_PROBLEMS; problem++) {
        if (!health_next(report, problem, NULL))
            continue;
        fprintf(out, "%s%s", any ? ", " : "health ", health_kinds[problem].word);
        any = true;
    }
    if (any)
        fputs(" (see leat health)\n", out);
}

static void put_table(FILE *out, const cJSON *root, const cJSON *report, unsigned shown)
{
    char quorum[CLI_QUORUM_BYTES];
    put_node(out, root);
    put_disk(out, root);
    put_links(out, root, report);
    put_drops(out, root);
    put_problems(out, report);
    if (cli_lacks_quorum(root, quorum))
        fprintf(out, "%s\n", quorum);
    put_logs(out, root, shown);
}

/* ---- again and again ---- */

/* Rows that `text` takes on a terminal. */
static unsigned rows_of(const char *text, unsigned columns)
{
    unsigned rows = 0;
    for (const char *end; (end = strchr(text, '\n')); text = end + 1)
        rows += end > text ? ((unsigned)(end - text) + columns - 1) / columns : 1;
    return rows;
}

/* As many logs as there is room for: what has scrolled away cannot be refreshed. */
static void put_in_place(const cJSON *root, const cJSON *report)
{
    struct winsize size = {0};
    bool known = ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_row > 0 && size.ws_col > 0;
    unsigned shown = known ? size.ws_row : UINT_MAX;
    bool fits = false;
    for (; !fits; shown--) {
        char *text = NULL;
        size_t bytes;
        FILE *out = open_memstream(&text, &bytes);
        if (!out)
            return; /* there may be memory the next time */
        put_table(out, root, report, shown);
        fclose(out);
        fits = !known || shown == 0 || rows_of(text, size.ws_col) < size.ws_row;
        if (fits)
            printf("\033[H\033[J%s", text);
        free(text);
    }
}

static int status_once(const struct cli_common *common, const uint32_t *log, bool in_place)
{
    cJSON *root;
    int exit_code = cli_state(common, log, &root, NULL);
    if (exit_code != CLI_OK)
        return exit_code;
    cJSON *view = common->json ? NULL : cli_view_try(common->socket), *report = health_judge(view);
    if (!common->json)
        cli_note_voters(view, log ? *log : 0, root);
    if (common->json)
        cli_put_json(cJSON_Duplicate(root, true));
    else if (in_place)
        put_in_place(root, report);
    else
        put_table(stdout, root, report, UINT_MAX);
    if (!ferror(stdout)) /* else it was interrupted, maybe, and would wait for its reader again */
        fflush(stdout);
    cJSON_Delete(report);
    cJSON_Delete(view);
    cJSON_Delete(root);
    return CLI_OK;
}

static int status_watch(const struct cli_common *common, const uint32_t *log, uint64_t pause_ns)
{
    bool in_place = isatty(STDOUT_FILENO) && !common->json;
    struct timespec pause = {.tv_sec = (time_t)(pause_ns / 1000000000u),
                             .tv_nsec = (long)(pause_ns % 1000000000u)};
    for (bool first = true;; first = false) {
        if (!first && !in_place && !common->json)
            putchar('\n');
        int exit_code = status_once(common, log, in_place);
        if (exit_code != CLI_OK && first)
            return exit_code; /* later it may be away for a while */
        if (ferror(stdout))
            return CLI_OK; /* main() tells, unless its reader went away */
        if (cli_interrupted || (nanosleep(&pause, NULL) != 0 && cli_interrupted))
            return CLI_OK;
    }
}

int cli_status(int count, char **arguments)
{
    struct cli_common common = {.name = "status", .help = help};
    const char *log_text = NULL, *watch = NULL;
    uint32_t log = 0;
    uint64_t pause_ns = 1000000000;
    const struct cli_option options[] = {
        {"log", CLI_TEXT, &log_text, NULL},
        {"watch", CLI_MAYBE_SECONDS, &watch, NULL},
    };
    int exit_code = cli_read(&common, options, 2, count, arguments);
    if (common.done)
        return exit_code;
    if (watch && watch[0] && (!cli_seconds(watch, &pause_ns) || pause_ns < 10000000))
        return cli_usage(&common, "--watch: '%s' is not a duration of at least 10ms, like 2s",
                         watch);
    bool one_log = log_text || common.operand_count > 0;
    if (one_log)
        exit_code = cli_only_log(&common, log_text, false, &log);
    if (exit_code != CLI_OK)
        return exit_code;
    return watch ? status_watch(&common, one_log ? &log : NULL, pause_ns)
                 : status_once(&common, one_log ? &log : NULL, false);
}
