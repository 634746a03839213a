/* SPDX-License-Identifier: Apache-2.0
 *
 * A log's label in leat log info, and leat log new-history. See topic/leat_topic.h.
 */
#include <inttypes.h>
#include <stdio.h>

#include "topic/leat_topic.h"

static const char help[] =
    "usage: leat log new-history (LOG | --all) [--json] [--socket PATH | --config FILE]\n"
    "\n"
    "Gives a log a new history id, which tells programs that its offsets may have been reused. A\n"
    "restore and leat recover do that by themselves. Run it with --all after putting copies of "
    "the\n"
    "data directories back on hosts that were restarted.\n"
    "\n"
    "example:\n"
    "  leat log new-history --all\n";

static const char *role_text(const struct leat_log_label *label)
{
    static const char *const roles[] = {"plain", "topic", "partition", "consumer",
                                        "group", "image", "service"};
    return label->role < sizeof(roles) / sizeof(roles[0]) ? roles[label->role] : "unknown";
}

void cli_label_print(const struct leat_log_label *label)
{
    printf("uuid           %s\n", label->uuid);
    if (label->history != 0)
        printf("history        %016" PRIx64 "\n", label->history);
    if (label->role == LEAT_LOG_PLAIN)
        return;
    printf("kind           %s", role_text(label));
    if (label->parent_log != 0)
        printf(" of log %" PRIu32, label->parent_log);
    else if (label->role != LEAT_LOG_TOPIC && label->role != LEAT_LOG_SERVICE)
        printf(" of a deleted log");
    putchar('\n');
}

void cli_add_label(cJSON *object, const struct leat_log_label *label)
{
    char history[24];
    cJSON *one = cJSON_AddObjectToObject(object, "label");
    cJSON_AddStringToObject(one, "uuid", label->uuid);
    cJSON_AddStringToObject(one, "kind", role_text(label));
    (void)snprintf(history, sizeof(history), "%016" PRIx64, label->history);
    if (label->history != 0)
        cJSON_AddStringToObject(one, "history", history);
    if (label->parent[0])
        cJSON_AddStringToObject(one, "parent", label->parent);
    if (label->parent_log != 0)
        cli_add_number(one, "parent_log", label->parent_log);
}

int cli_log_new_history(int count, char **arguments)
{
    struct cli_common common = {.name = "log new-history", .help = help, .changes_catalogue = true};
    char explanation[512] = "";
    bool all = false;
    const struct cli_option options[] = {{"all", CLI_FLAG, &all, NULL}};
    uint32_t log = 0;
    int exit_code = cli_read(&common, options, 1, count, arguments);
    if (common.done)
        return exit_code;
    exit_code = all ? cli_operands_at_most(&common, 0, "no LOG besides --all")
                    : cli_only_log(&common, NULL, false, &log);
    if (exit_code != CLI_OK)
        return exit_code;
    if (!all && log == 0)
        return cli_usage(&common,
                         "log 0 is the cluster's catalogue, expected another log or --all");
    int rc = leat_log_new_history(common.socket, log, explanation, sizeof(explanation));
    if (rc == LEAT_OK)
        (void)snprintf(explanation, sizeof(explanation), "%s has a new history id",
                       all ? "every log" : "the log");
    return cli_operated(&common, rc, explanation);
}
