/* SPDX-License-Identifier: Apache-2.0
 *
 * leat top: its options, the choice of a view, and the single snapshot for a pipe. See top.h.
 */
#include <string.h>
#include <unistd.h>

#include "base/text/parse_option.h"
#include "top/top.h"

#define INTERVAL_MIN_NS (CLI_SECOND_NS / 10)
#define INTERVAL_MAX_NS (3600 * CLI_SECOND_NS)

static const char help[] =
    "usage: leat top [--listen [ADDRESS]:PORT] [--interval TIME] [--standby ADDRESS:PORT] "
    "[--json]\n"
    "                [--socket PATH | --config FILE]\n"
    "\n"
    "Shows the nodes, the links to them, the problems of leat health, and a row for each topic,\n"
    "log and service, the busiest first. Arrows, PgUp, PgDn, Home and End scroll, and q quits.\n"
    "With --json, or if stdout is no terminal, it measures for one interval and prints that.\n"
    "\n"
    "  RECORDS/S  committed through all nodes; of a service, commands and keepalives\n"
    "  COMMIT     the mean time from an append to its durable commit, in the slowest partition\n"
    "  REPL LAG   the bytes that the slowest follower lacks\n"
    "  LAG        the records that the slowest group or consumer has not read, or the time that\n"
    "             a service's slowest process is behind\n"
    "\n"
    "Running services also have a line with the figures of their last 10 s:\n"
    "\n"
    "  p50, p99, MAX  the time from a command's arrival at the leader until a process has its "
    "reply\n"
    "  HANDLER        the mean time to apply a command\n"
    "  BUSY           the share of time in which the process works; from 90% on it is saturated\n"
    "\n"
    "'-' means that there is no such figure, as COMMIT of an idle log, or that it is unknown.\n"
    "'*' marks a figure of which a part is unknown. A narrow terminal omits BYTES/S and REPL LAG.\n"
    "\n"
    "  --listen [ADDRESS]:PORT  serve a read-only web page instead; the default is 127.0.0.1\n"
    "  --interval TIME          between two refreshes [1s]\n"
    "  --standby ADDRESS:PORT   also show a standby site, from the --metrics of its follower\n"
    "\n"
    "examples:\n"
    "  leat top\n"
    "  leat top --listen :8080\n";

static void line_print(void *context, enum top_style style, const char *line)
{
    (void)context, (void)style;
    puts(line);
}

static void snapshot_print(const cJSON *snapshot)
{
    const struct top_output output = {.put = line_print};
    top_text_title(snapshot, &output);
    top_text_problems(snapshot, &output);
    putchar('\n');
    top_text_nodes(snapshot, &output);
    putchar('\n');
    top_text_services(snapshot, &output);
    if (cJSON_GetArraySize(cJSON_GetObjectItemCaseSensitive(snapshot, "services")) > 0)
        putchar('\n');
    top_text_rows(snapshot, 0, SIZE_MAX, &output);
    puts("\n" TOP_LEGEND);
}

static void histories_drop(cJSON *snapshot)
{
    cJSON *row;
    cJSON_DeleteItemFromObjectCaseSensitive(snapshot, "history");
    cJSON_ArrayForEach(row, cJSON_GetObjectItemCaseSensitive(snapshot, "rows"))
        cJSON_DeleteItemFromObjectCaseSensitive(row, "history");
}

/* A rate needs two refreshes. */
static int top_once(struct top_model *model)
{
    cJSON *snapshot;
    int rc = top_refresh(model, &snapshot);
    if (rc == LEAT_OK && !cli_interrupted) {
        cJSON_Delete(snapshot);
        (void)nanosleep(&(struct timespec){.tv_sec = (time_t)(model->interval_ns / CLI_SECOND_NS),
                                           .tv_nsec = (long)(model->interval_ns % CLI_SECOND_NS)},
                        NULL);
        rc = top_refresh(model, &snapshot);
    }
    if (rc != LEAT_OK || cli_interrupted) {
        cJSON_Delete(snapshot);
        return cli_interrupted ? CLI_INTERRUPTED : cli_fail_look(model->common, rc);
    }
    histories_drop(snapshot);
    if (!model->common->json)
        snapshot_print(snapshot);
    (model->common->json ? cli_put_json : cJSON_Delete)(snapshot);
    return CLI_OK;
}

/* Unlike the servers' options, it takes a missing address for loopback. */
static bool listen_parse(const char *text, struct sockaddr_storage *ret_address)
{
    char whole[96];
    const char *host = text[0] == ':' ? "127.0.0.1" : strchr(text, ':') ? "" : "127.0.0.1:";
    return snprintf(whole, sizeof(whole), "%s%s", host, text) < (int)sizeof(whole) &&
           leat_parse_listen(whole, 0, ret_address);
}

int cli_top(int count, char **arguments)
{
    /* The collector's thread uses both until the process ends. */
    static struct cli_common common = {.name = "top", .help = help};
    static struct top_model model;
    struct sockaddr_storage address;
    static struct sockaddr_storage follower;
    const char *endpoint = NULL, *standby = NULL;
    uint64_t interval_ns = CLI_SECOND_NS;
    const struct cli_option options[] = {{"listen", CLI_TEXT, &endpoint, NULL},
                                         {"standby", CLI_TEXT, &standby, NULL},
                                         {"interval", CLI_SECONDS, &interval_ns, NULL}};
    int exit_code = cli_read(&common, options, 3, count, arguments);
    if (common.done)
        return exit_code;
    exit_code = cli_operands_at_most(&common, 0, "only options");
    if (exit_code != CLI_OK)
        return exit_code;
    if (interval_ns < INTERVAL_MIN_NS || interval_ns > INTERVAL_MAX_NS)
        return cli_usage(&common, "--interval is out of range, expected 100ms to 1h");
    if (endpoint && !listen_parse(endpoint, &address))
        return cli_usage(&common, "--listen is '%s', expected PORT, :PORT or ADDRESS:PORT",
                         endpoint);
    if (standby && !listen_parse(standby, &follower))
        return cli_usage(
            &common, "--standby is '%s', expected an IP address and a port, such as 10.1.0.1:9470",
            standby);
    top_model_init(&model, &common, interval_ns);
    model.standby = standby ? &follower : NULL;
    if (endpoint)
        return top_web(&model, &address);
    return common.json || !isatty(STDOUT_FILENO) ? top_once(&model) : top_terminal(&model);
}
