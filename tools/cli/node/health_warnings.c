/* SPDX-License-Identifier: Apache-2.0
 *
 * See health_warnings.h. Logs with the same trouble share one warning.
 */
#include "node/health_warnings.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define TEXT_BYTES 512u

static cJSON *member(const cJSON *object, const char *name)
{
    return cJSON_GetObjectItemCaseSensitive(object, name);
}

static cJSON *warning_add(cJSON *warnings, const char *word, const struct cli_ids *nodes)
{
    cJSON *warning = cJSON_CreateObject();
    cJSON_AddStringToObject(warning, "warning", word);
    cli_ids_put(warning, "nodes", nodes);
    cJSON_AddItemToArray(warnings, warning);
    return warning;
}

/* NULL: there is none with this name about these nodes. */
static cJSON *warning_find(const cJSON *warnings, const char *word, const struct cli_ids *nodes)
{
    cJSON *warning;
    cJSON_ArrayForEach(warning, warnings)
    {
        struct cli_ids its = cli_ids_of(warning, "nodes");
        if (cli_ids_equal(&its, nodes) && strcmp(cli_json_string(warning, "warning"), word) == 0)
            return warning;
    }
    return NULL;
}

static void text_set(cJSON *warning, const char *text)
{
    cJSON_DeleteItemFromObjectCaseSensitive(warning, "text");
    cJSON_AddStringToObject(warning, "text", text);
}

static void number_set(cJSON *warning, const char *name, uint64_t value)
{
    cJSON_DeleteItemFromObjectCaseSensitive(warning, name);
    cli_add_number(warning, name, value);
}

/* ---- disks and links ---- */

static void disk_check(cJSON *warnings, const cJSON *node, const struct cli_ids *checked)
{
    const struct cli_ids nodes = {{(uint32_t)cli_json_number(node, "id")}, 1};
    uint64_t write_ns = cli_json_number(node, "disk_write_ns");
    bool stalls = cli_json_number(node, "disk_stalls");
    char text[TEXT_BYTES];
    char time[32];
    if (!cli_json_number(node, "disk_slow") || cli_json_number(node, "disk_stuck") ||
        !cli_json_number(node, "up") || !cli_ids_has(checked, nodes.ids[0]))
        return;
    cJSON *warning = warning_add(warnings, "slow-disk", &nodes);
    cli_add_number(warning, "write_ns", write_ns);
    cJSON_AddBoolToObject(warning, "stalls", stalls);
    if (cli_json_number(node, "disk_steady"))
        (void)snprintf(text, sizeof(text), "node %" PRIu32 ": a write takes %s", nodes.ids[0],
                       cli_about_ns(write_ns, time));
    else
        (void)snprintf(text, sizeof(text), "node %" PRIu32 ": its writes %s", nodes.ids[0],
                       stalls ? "stall again and again" : "were slow a moment ago");
    text_set(warning, text);
}

static void link_check(cJSON *warnings, const cJSON *link, const struct cli_ids *checked)
{
    static const char *const causes[][3] = {
        {"late", "late-link", "its round trip has grown"},
        {"flapping", "flapping-link", "it fails again and again"},
        {"limited", "limited-link", "it loses datagrams under load"}};
    struct cli_ids ends = cli_ids_of(link, "nodes");
    char text[TEXT_BYTES];
    if (!cli_ids_has(checked, ends.ids[0]) || !cli_ids_has(checked, ends.ids[1]))
        return;
    for (size_t i = 0; i < sizeof(causes) / sizeof(causes[0]); i++) {
        if (!cli_json_number(link, causes[i][0]))
            continue;
        (void)snprintf(text, sizeof(text), "between nodes %" PRIu32 " and %" PRIu32 ": %s",
                       ends.ids[0], ends.ids[1], causes[i][2]);
        text_set(warning_add(warnings, causes[i][1], &ends), text);
    }
}

/* ---- logs ---- */

/* Returns the warning about these nodes, which now lists the log too. */
static cJSON *log_add(cJSON *warnings, const char *word, const struct cli_ids *nodes, uint64_t log)
{
    cJSON *warning = warning_find(warnings, word, nodes);
    if (!warning) {
        warning = warning_add(warnings, word, nodes);
        cJSON_AddArrayToObject(warning, "logs");
    }
    number_set(warning, "log_count", cli_json_number(warning, "log_count") + 1);
    cJSON_AddItemToArray(member(warning, "logs"), cJSON_CreateNumber((double)log));
    return warning;
}

/* Names the newest log of the warning, which is less often an internal one than the oldest. */
static void logs_describe(cJSON *warning, uint64_t log, const char *name, const char *trouble)
{
    uint64_t others = cli_json_number(warning, "log_count") - 1;
    char more[40] = "";
    char text[2 * TEXT_BYTES];
    if (others > 0)
        (void)snprintf(more, sizeof(more), ", and %" PRIu64 " more", others);
    (void)snprintf(text, sizeof(text), "log %" PRIu64 ", %s%s: %s", log, name, more, trouble);
    text_set(warning, text);
}

/* The cause is a disk if it has one node, and a link if it has two. The estimate does not include
 * stalls and losses, so the text gives it only for a steady cause. */
static void commits_check(cJSON *warnings, const cJSON *log)
{
    const cJSON *slow = member(log, "slow_commits");
    char trouble[TEXT_BYTES];
    char cause[64];
    char time[32];
    if (!slow)
        return;
    struct cli_ids nodes = cli_ids_of(slow, "nodes");
    cJSON *warning = log_add(warnings, "slow-commits", &nodes, cli_json_number(log, "id"));
    uint64_t commit_ns = cli_json_number(warning, "commit_ns");
    if (commit_ns < cli_json_number(slow, "commit_ns"))
        commit_ns = cli_json_number(slow, "commit_ns");
    if (!member(warning, "cause")) {
        cJSON_AddStringToObject(warning, "cause", cli_json_string(slow, "cause"));
        cJSON_AddBoolToObject(warning, "steady", cli_json_number(slow, "steady") != 0);
    }
    number_set(warning, "commit_ns", commit_ns);
    if (nodes.count == 1)
        (void)snprintf(cause, sizeof(cause), "the disk of node %" PRIu32, nodes.ids[0]);
    else
        (void)snprintf(cause, sizeof(cause), "the link between nodes %" PRIu32 " and %" PRIu32,
                       nodes.ids[0], nodes.ids[1]);
    if (cli_json_number(warning, "steady"))
        (void)snprintf(trouble, sizeof(trouble), "%s %s, mostly because of %s",
                       cli_json_number(warning, "log_count") > 1 ? "the slowest takes about"
                                                                 : "a commit takes about",
                       cli_about_ns(commit_ns, time), cause);
    else
        (void)snprintf(trouble, sizeof(trouble),
                       "commits are held up at times, mostly because of %s", cause);
    logs_describe(warning, cli_json_number(log, "id"), cli_json_string(log, "name"), trouble);
}

void cli_warnings_find(cJSON *warnings, const cJSON *view, const struct cli_ids *checked)
{
    const cJSON *item;
    cJSON_ArrayForEach(item, cli_view_nodes(view)) disk_check(warnings, item, checked);
    cJSON_ArrayForEach(item, member(view, "degraded_links")) link_check(warnings, item, checked);
    cJSON_ArrayForEach(item, cli_view_logs(view)) commits_check(warnings, item);
}

/* ---- what has ended between two looks ---- */

void cli_warn_of_brief_link_fault(cJSON *warnings, const cJSON *finding, const char *problem)
{
    struct cli_ids ends = cli_ids_of(finding, "nodes");
    char text[TEXT_BYTES];
    if (warning_find(warnings, "brief-link-fault", &ends))
        return;
    cJSON *warning = warning_add(warnings, "brief-link-fault", &ends);
    cJSON_AddStringToObject(warning, "problem", problem);
    (void)snprintf(text, sizeof(text),
                   "between nodes %" PRIu32 " and %" PRIu32 ": it failed a moment ago", ends.ids[0],
                   ends.ids[1]);
    text_set(warning, text);
}

void cli_warn_of_brief_stall(cJSON *warnings, const cJSON *finding)
{
    uint64_t log = cli_json_number(finding, "log");
    logs_describe(log_add(warnings, "brief-stall", &(struct cli_ids){.count = 0}, log), log,
                  cli_json_string(finding, "name"), "its appends did not commit a moment ago");
}
