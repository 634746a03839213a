/* SPDX-License-Identifier: Apache-2.0
 *
 * leat standby status: shows the stored cut and the verdict (SB13). It asks no other process. One
 * thread. Tests: tests/system/standby/.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/compare.h"
#include "standby/commands.h"
#include "standby/facts.h"
#include "standby/link.h"
#include "standby/options.h"

#define LOOK_NS (20 * STANDBY_MS_NS)

static const char help[] =
    "usage: leat standby status --config FILE [--dir DIR] [--wait [--timeout TIME]] [--json]\n"
    "\n"
    "Shows the stored cut, its age, each log's next offset, and what delays a newer cut. It fails\n"
    "unless this host is ready to take over, and names each fault:\n"
    "\n"
    "  no-cut   no cut is stored, or it cannot be read\n"
    "  host     a node with this configuration could not run the cut\n"
    "  room     the disk lacks the space for a promotion\n"
    "  damage   a segment is damaged; the follower then fetches it again (exit code 5)\n"
    "  trust    this host and the one that it follows do not accept each other\n"
    "  stopped  no follower runs\n"
    "  old      the cut is older than 10 s and the follower's --interval\n"
    "\n"
    "The last three do not prevent a promotion.\n"
    "\n"
    "  --config FILE           the leat.yaml of leat standby follow\n" STANDBY_DIR_HELP
    "  --wait                  first wait for two cuts with equal ends, both taken after this\n"
    "                          command began. If the main site's programs are stopped, the "
    "standby\n"
    "                          then has all their records and changes\n"
    "  --timeout TIME          stop waiting after TIME, with exit code 4 [1m]\n"
    "  --json                  print one JSON object\n"
    "\n"
    "example:\n"
    "  leat standby status --config /etc/leat/leat.yaml --wait\n";

struct status {
    struct standby_directory directory;
    struct standby_cut *cut; /* NULL: none */
    struct standby_facts facts;
    struct standby_verdict verdict;
    uint64_t unread_bytes;
};

/* ---- --wait ---- */

/* Returns the first log that differs, or NULL. Fences and log 0's changes take no offsets. */
static const struct standby_log *log_changed(const struct standby_cut *before,
                                             const struct standby_cut *after)
{
    for (uint32_t i = 0; i < after->log_count; i++) {
        const struct standby_log *old = standby_cut_log(before, after->logs[i].row.log_id);
        if (!old || old->end_pos != after->logs[i].end_pos)
            return &after->logs[i];
    }
    return before->log_count != after->log_count ? &after->logs[0] : NULL;
}

static int wait_fail(const struct cli_common *common, struct status *status, const char *busy)
{
    if (cli_interrupted)
        return CLI_INTERRUPTED;
    standby_state_read(&status->directory, &status->facts.state);
    bool is_following = standby_is_locked(&status->directory);
    if (is_following && busy[0] && !status->facts.state.delay[0])
        return cli_fail(CLI_UNKNOWN, LEAT_EDEADLINE,
                        "%s: log '%s' still changes: stop the programs that change it, and the "
                        "gateways and services",
                        common->name, busy);
    return cli_fail(CLI_UNKNOWN, LEAT_EDEADLINE, "%s: no two new cuts came in time: %s",
                    common->name,
                    !is_following                  ? "no follower runs"
                    : status->facts.state.delay[0] ? status->facts.state.delay
                                                   : "raise --timeout");
}

static int cuts_await(const struct cli_common *common, struct status *status)
{
    struct standby_cut *before = NULL, *after = NULL;
    char busy[LEAT_CATALOGUE_NAME_BYTES] = "";
    uint64_t newest_ns = leat_now_ns(CLOCK_REALTIME), began_ns = standby_now_ns();
    int exit_code = -1;
    for (bool is_first = true; exit_code < 0; is_first = false) {
        int rc = standby_load(&status->directory, &after);
        /* The cut that is there already is not new, whatever the clock says. */
        if (rc == LEAT_OK && is_first)
            newest_ns = larger(newest_ns, after->time_ns);
        if (rc == LEAT_OK && after->time_ns > newest_ns) {
            const struct standby_log *log = before ? log_changed(before, after) : NULL;
            if (log)
                memcpy(busy, log->row.name, sizeof(busy));
            exit_code = before && !log ? CLI_OK : -1;
            newest_ns = after->time_ns;
            free(before);
            before = after;
        } else if (rc == LEAT_OK) {
            free(after);
        } else if (rc != LEAT_ENOLOG) {
            exit_code = standby_command_fail(common, rc, status->directory.error);
        }
        if (exit_code < 0 &&
            (cli_interrupted ||
             (common->timeout_ns != 0 && standby_now_ns() - began_ns > common->timeout_ns)))
            exit_code = wait_fail(common, status, busy);
        if (exit_code < 0)
            standby_sleep_until(standby_now_ns() + LOOK_NS);
    }
    free(before);
    return exit_code;
}

/* ---- the result ---- */

static void cut_put(cJSON *root, const struct status *status)
{
    const struct standby_cut *cut = status->cut;
    char history[17];
    cJSON *object = cJSON_AddObjectToObject(root, "cut");
    (void)snprintf(history, sizeof(history), "%016" PRIx64, cut->history);
    cli_add_number(object, "time_ns", cut->time_ns);
    cli_add_number(object, "age_ns", status->verdict.age_ns);
    cli_add_number(object, "unread_bytes", status->unread_bytes);
    cJSON_AddStringToObject(object, "history", history);
    cli_add_number(object, "feature_level", cut->feature_level);
    cJSON_AddStringToObject(object, "from", cut->from);
    cJSON *nodes = cJSON_AddArrayToObject(object, "nodes");
    for (uint32_t i = 0; i < cut->node_count; i++)
        cJSON_AddItemToArray(nodes, cJSON_CreateNumber(cut->nodes[i].node_id));
    cJSON *logs = cJSON_AddArrayToObject(object, "logs");
    for (const struct standby_log *log = cut->logs; log < cut->logs + cut->log_count; log++) {
        cJSON *row = cJSON_CreateObject();
        cli_add_number(row, "log", log->row.log_id);
        cJSON_AddStringToObject(row, "name", log->row.name);
        cli_add_number(row, "start_position", log->start_pos);
        cli_add_number(row, "end_position", log->end_pos);
        cli_add_number(row, "next_offset", log->end_offset);
        cJSON_AddItemToArray(logs, row);
    }
}

static void status_put(const struct status *status)
{
    const struct standby_finding *fault = standby_verdict_fault(&status->verdict);
    cJSON *root = cJSON_CreateObject();
    cJSON_AddStringToObject(root, "directory", status->directory.path);
    cJSON_AddBoolToObject(root, "following", status->facts.is_following);
    cJSON_AddBoolToObject(root, "promoted", status->facts.is_promoted);
    cJSON_AddBoolToObject(root, "promotable", status->verdict.is_promotable);
    cJSON_AddBoolToObject(root, "ready", status->verdict.is_ready);
    standby_faults_put(root, &status->verdict);
    cli_add_number(root, "rounds", status->facts.state.rounds);
    cli_add_number(root, "failures", status->facts.state.failures);
    cli_add_number(root, "received_bytes", status->facts.state.received_bytes);
    cJSON_AddStringToObject(root, "delay", status->facts.state.delay);
    if (status->cut)
        cut_put(root, status);
    else
        cJSON_AddNullToObject(root, "cut");
    if (fault)
        cli_add_failure(root, fault->error, fault->text);
    cli_put_json(root);
}

static void status_print(const struct status *status)
{
    const struct standby_cut *cut = status->cut;
    char date[32], about[32];
    printf("verdict   %s\n", status->verdict.is_ready        ? "ready to take over"
                             : status->verdict.is_promotable ? "not ready, but it can be promoted"
                                                             : "it cannot be promoted");
    standby_faults_print(&status->verdict, 0);
    printf("follower  %s\n", status->facts.is_promoted    ? "ended by a promotion"
                             : status->facts.is_following ? "running"
                                                          : "not running");
    printf("rounds    %" PRIu64 " stored, %" PRIu64 " failed\n", status->facts.state.rounds,
           status->facts.state.failures);
    if (status->facts.state.delay[0]) {
        (void)fputs("delay     ", stdout);
        cli_put_text(status->facts.state.delay);
        (void)putchar('\n');
    }
    if (!cut)
        return;
    if (status->unread_bytes > 0)
        printf("unread    %s, which the follower's scrub and a promotion verify\n",
               cli_about_bytes(status->unread_bytes, about));
    printf("cut       %s, %s old\n\n%6s  %14s  %10s  NAME\n", cli_date_text(cut->time_ns, date),
           cli_about_ns(status->verdict.age_ns, about), "LOG", "NEXT OFFSET", "SIZE");
    for (const struct standby_log *log = cut->logs; log < cut->logs + cut->log_count; log++) {
        printf("%6u  %14" PRIu64 "  %10s  ", log->row.log_id, log->end_offset,
               cli_about_bytes(log->end_pos - log->start_pos, about));
        cli_put_text(log->row.name);
        (void)putchar('\n');
    }
}

static int status_show(const struct cli_common *common, const struct leat_config *config,
                       struct status *status)
{
    int rc = standby_pin(&status->directory);
    if (rc != LEAT_OK)
        return standby_command_fail(common, rc, status->directory.error);
    status->cut = standby_facts_gather(config, &status->directory, STANDBY_QUICK_BYTES,
                                       &status->facts, &status->unread_bytes);
    standby_unpin(&status->directory);
    standby_assess(&status->facts, &status->verdict);
    if (common->json)
        status_put(status);
    else
        status_print(status);
    free(status->cut);
    (void)fflush(stdout);
    const struct standby_finding *fault = standby_verdict_fault(&status->verdict);
    if (!fault)
        return CLI_OK;
    return cli_say(fault->error == LEAT_ECORRUPT ? CLI_DAMAGE : CLI_FAILED, "%s: this host %s: %s",
                   common->name,
                   status->verdict.is_promotable ? "can be promoted, but is not ready"
                                                 : "cannot be promoted",
                   fault->text);
}

int cli_standby_status(int count, char **arguments)
{
    static struct leat_config config;
    static struct status status;
    struct cli_common common = {
        .name = "standby status", .help = help, .local = true, .reads_config_itself = true};
    const char *path = NULL;
    bool waits = false, has_timeout = false;
    uint64_t timeout_ns = 60 * STANDBY_SECOND_NS;
    const struct cli_option options[] = {{"dir", CLI_TEXT, &path, NULL},
                                         {"wait", CLI_FLAG, &waits, NULL},
                                         {"timeout", CLI_SECONDS, &timeout_ns, &has_timeout}};
    int exit_code = cli_read(&common, options, 3, count, arguments);
    if (common.done || (exit_code = standby_option_config(&common, false, &config)) != CLI_OK)
        return exit_code;
    if (has_timeout && !waits)
        cli_warn(&common, "--timeout has no effect without --wait");
    /* A follower that was just started may not have made its directory yet. */
    char beside[STANDBY_PATH_BYTES];
    standby_default_path(config.data_dir, beside);
    for (uint64_t until_ns = standby_now_ns() + least(timeout_ns, 5 * STANDBY_SECOND_NS);
         waits && access(path ? path : beside, F_OK) != 0 && standby_now_ns() < until_ns &&
         !cli_interrupted;)
        standby_sleep_until(standby_now_ns() + LOOK_NS);
    exit_code = standby_option_directory(&common, &config, path, false, &status.directory);
    if (exit_code == CLI_OK && waits)
        exit_code = cuts_await(&common, &status);
    if (exit_code == CLI_OK)
        exit_code = status_show(&common, &config, &status);
    standby_close(&status.directory);
    return exit_code;
}
