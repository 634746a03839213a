/* SPDX-License-Identifier: Apache-2.0
 *
 * leat session ls and close, counters, tail-position: what one looks at closely.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/leat_view.h"

static const char session_help[] =
    "usage: leat session ls [LOG] [--log LOG] [--json] [--socket PATH | --config FILE]\n"
    "\n"
    "Lists the client sessions of a log [1], each with its last durable append. An append that\n"
    "was acknowledged as replicated may be missing for a moment. The column HERE shows whether\n"
    "the client is attached to the local node.\n"
    "\n"
    "examples:\n"
    "  leat session ls\n"
    "  leat session ls orders --json\n";

static const char close_help[] =
    "usage: leat session close [LOG] SESSION [--log LOG] [--json]\n"
    "                          [--socket PATH | --config FILE]\n"
    "\n"
    "Closes a session of a log [1]. SESSION is its number or its CLIENT, as leat session ls\n"
    "prints them. Numbers are reused, so scripts should give the CLIENT. Any node accepts the\n"
    "request. A running client gets LEAT_ENOSESSION; none of its appends is applied twice.\n"
    "Closing another user's session requires the admin right on the log.\n"
    "\n"
    "examples:\n"
    "  leat session close 7\n"
    "  leat session close --log orders 0b9f3c1e-52d7-4a60-8c11-7e2affffffff\n";

static const char counters_help[] =
    "usage: leat counters [--all] [--json] [--socket PATH | --config FILE]\n"
    "\n"
    "Prints the node's counters as `name value` lines: what it received, sent and wrote, and\n"
    "why it dropped or refused anything. Values are sums over all workers. Names that begin\n"
    "with workers.N. or logs.N. belong to one worker or one log.\n"
    "\n"
    "  -a, --all  include counters that are zero\n"
    "  --json     print one JSON object with the same names\n"
    "\n"
    "examples:\n"
    "  leat counters\n"
    "  leat counters --all | grep drop\n";

static const char position_help[] =
    "usage: leat tail-position LOG [--level LEVEL] [--json] [--socket PATH | --config FILE]\n"
    "\n"
    "Prints where LOG ends. The leader confirms this with a quorum, so the result is\n"
    "linearizable: it covers every append that any node has acknowledged at LEVEL.\n"
    "\n"
    "  --level LEVEL  durable or replicated [durable]\n"
    "\n"
    "example:\n"
    "  leat tail-position orders\n";

/* ---- sessions ---- */

static void put_session(const cJSON *row)
{
    char date[32];
    uint64_t time_ns = cli_json_number(row, "last_time_ns");
    const char *error = cli_json_string(row, "last_error");
    printf("%7" PRIu64 "  %-36s  %-4s  %13" PRIu64 "  %11" PRIu64 "  %-20s%s%s\n",
           cli_json_number(row, "session"), cli_json_string(row, "client"),
           cli_json_number(row, "attached") ? "here" : "-", cli_json_number(row, "last_sequence"),
           cli_json_number(row, "last_offset"), time_ns ? cli_date_text(time_ns, date) : "-",
           strcmp(error, "LEAT_OK") == 0 ? "" : "  ", strcmp(error, "LEAT_OK") == 0 ? "" : error);
}

int cli_session_ls(int count, char **arguments)
{
    struct cli_common common = {.name = "session ls", .help = session_help};
    const char *option = NULL;
    uint32_t log = LEAT_DEFAULT_LOG;
    const struct cli_option options[] = {{"log", CLI_TEXT, &option, NULL}};
    const cJSON *row;
    cJSON *root;
    int exit_code = cli_read(&common, options, 1, count, arguments);
    if (common.done)
        return exit_code;
    exit_code = cli_only_log(&common, option, true, &log);
    if (exit_code == CLI_OK)
        exit_code = cli_state(&common, &log, &root, NULL);
    if (exit_code != CLI_OK)
        return exit_code;
    cJSON *state = cJSON_GetArrayItem(cJSON_GetObjectItemCaseSensitive(root, "logs"), 0);
    cJSON *rows = cJSON_DetachItemFromObjectCaseSensitive(state, "session_rows");
    cJSON_Delete(root);
    if (common.json) {
        cJSON *object = cJSON_CreateObject();
        cli_add_number(object, "log", log);
        cJSON_AddItemToObject(object, "sessions", rows ? rows : cJSON_CreateArray());
        cli_put_json(object);
        return CLI_OK;
    }
    printf("%7s  %-36s  %-4s  %13s  %11s  %s\n", "SESSION", "CLIENT", "HERE", "LAST SEQUENCE",
           "LAST OFFSET", "LAST APPEND");
    cJSON_ArrayForEach(row, rows) put_session(row);
    cJSON_Delete(rows);
    return CLI_OK;
}

/* The client of the session that `name` is the number or the client of; NULL: there is none. */
static const char *session_client(const cJSON *root, const char *name)
{
    const cJSON *state = cJSON_GetArrayItem(cJSON_GetObjectItemCaseSensitive(root, "logs"), 0);
    const cJSON *row;
    uint64_t number;
    bool is_number = cli_number(name, UINT32_MAX, &number);
    cJSON_ArrayForEach(row, cJSON_GetObjectItemCaseSensitive(state, "session_rows"))
    {
        const char *client = cli_json_string(row, "client");
        if (is_number ? cli_json_number(row, "session") == number : strcasecmp(client, name) == 0)
            return client;
    }
    return NULL;
}

/* The log's sessions are read from a copy on this node, which may have to be a mirror. */
static int session_state(const struct cli_common *common, uint32_t log, cJSON **ret_root)
{
    cJSON *state = NULL;
    int exit_code = cli_copy_state(common, log, &state);
    if (exit_code == CLI_OK && !state)
        exit_code = cli_log_end(common, log, NULL);
    cJSON_Delete(state);
    return exit_code == CLI_OK ? cli_state(common, &log, ret_root, NULL) : exit_code;
}

int cli_session_close(int count, char **arguments)
{
    struct cli_common common = {.name = "session close", .help = close_help};
    const char *option = NULL;
    char explanation[512] = "";
    uint32_t log = LEAT_DEFAULT_LOG;
    const struct cli_option options[] = {{"log", CLI_TEXT, &option, NULL}};
    cJSON *root;
    int exit_code = cli_read(&common, options, 1, count, arguments);
    if (common.done)
        return exit_code;
    if (common.operand_count == 0)
        return cli_usage(&common,
                         "SESSION is missing, expected a number or a CLIENT from leat session ls");
    if (common.operand_count > (option ? 1 : 2))
        return cli_operands_at_most(&common, option ? 1 : 2, "one LOG and one SESSION");
    if (option || common.operand_count == 2)
        exit_code = cli_log_operand(&common, option, &log);
    if (exit_code == CLI_OK)
        exit_code = session_state(&common, log, &root);
    if (exit_code != CLI_OK)
        return exit_code;
    const char *client = session_client(root, common.operands[0]);
    if (client) {
        int rc = leat_session_close(common.socket, log, client, explanation, sizeof(explanation));
        exit_code = cli_operated(&common, rc, explanation);
    } else {
        exit_code =
            cli_fail(CLI_FAILED, LEAT_ENOSESSION,
                     "session close: log %" PRIu32 " has no session '%s': give a SESSION or "
                     "a CLIENT from leat session ls",
                     log, common.operands[0]);
    }
    cJSON_Delete(root);
    return exit_code;
}

/* ---- counters ---- */

struct counters {
    bool all;
    cJSON *json; /* NULL: to be printed */
};

static void counter_put(const struct counters *counters, const char *name, uint64_t value)
{
    if (value == 0 && !counters->all)
        return;
    if (counters->json)
        cli_add_number(counters->json, name, value);
    else
        printf("%s %" PRIu64 "\n", name, value);
}

/* The numbers in `object`, and in the objects in it, under their path. */
static void counters_walk(const struct counters *counters, const char *path, const cJSON *object)
{
    const cJSON *item;
    cJSON_ArrayForEach(item, object)
    {
        char name[160];
        uint64_t value;
        snprintf(name, sizeof(name), "%s%s%s", path, path[0] ? "." : "",
                 item->string ? item->string : "");
        if (cJSON_IsObject(item))
            counters_walk(counters, name, item);
        else if (leat_json_integer(item, &value))
            counter_put(counters, name, value);
    }
}

static void counters_of(const struct counters *counters, cJSON *root)
{
    static const char *const not_counters[] = {"node", "incarnation", "uptime_ms",
                                               "cluster_time_ns"};
    cJSON *logs = cJSON_DetachItemFromObjectCaseSensitive(root, "logs");
    cJSON *workers = cJSON_DetachItemFromObjectCaseSensitive(root, "workers");
    cJSON *item;
    char path[64];
    for (size_t i = 0; i < sizeof(not_counters) / sizeof(not_counters[0]); i++)
        cJSON_DeleteItemFromObjectCaseSensitive(root, not_counters[i]);
    counters_walk(counters, "", root); /* peers are an array: state, not counters */
    cJSON_ArrayForEach(item, workers)
    {
        snprintf(path, sizeof(path), "workers.%" PRIu64, cli_json_number(item, "worker"));
        cJSON_DeleteItemFromObjectCaseSensitive(item, "worker");
        counters_walk(counters, path, item);
    }
    cJSON_ArrayForEach(item, logs)
    {
        snprintf(path, sizeof(path), "logs.%" PRIu64, cli_json_number(item, "log"));
        counters_walk(counters, path, cJSON_GetObjectItemCaseSensitive(item, "counters"));
    }
    cJSON_Delete(logs);
    cJSON_Delete(workers);
}

int cli_counters(int count, char **arguments)
{
    struct cli_common common = {.name = "counters", .help = counters_help};
    struct counters counters = {0};
    const struct cli_option options[] = {{"all", CLI_FLAG, &counters.all, NULL}};
    cJSON *root;
    int exit_code = cli_read(&common, options, 1, count, arguments);
    if (common.done)
        return exit_code;
    if (common.operand_count != 0)
        return cli_operands_at_most(&common, 0, "only options");
    exit_code = cli_state(&common, NULL, &root, NULL);
    if (exit_code != CLI_OK)
        return exit_code;
    counters.json = common.json ? cJSON_CreateObject() : NULL;
    counters_of(&counters, root);
    if (counters.json)
        cli_put_json(counters.json);
    cJSON_Delete(root);
    return CLI_OK;
}

/* ---- where a log ends ---- */

int cli_tail_position(int count, char **arguments)
{
    struct cli_common common = {.name = "tail-position", .help = position_help};
    const char *option = NULL;
    enum leat_ack level = LEAT_ACK_DURABLE;
    struct leat_client *client;
    uint64_t position, offset;
    uint32_t log;
    const struct cli_option options[] = {
        {"log", CLI_TEXT, &option, NULL},
        {"level", CLI_LEVEL, &level, NULL},
        {"ack", CLI_LEVEL, &level, NULL},
    };
    int exit_code = cli_read(&common, options, 3, count, arguments);
    if (common.done)
        return exit_code;
    exit_code = cli_only_log(&common, option, false, &log);
    if (exit_code == CLI_OK)
        exit_code = cli_attach(&common, &client);
    if (exit_code != CLI_OK)
        return exit_code;
    int rc = cli_ask_end(client, log, level, &position, &offset);
    leat_detach(client);
    if (rc != LEAT_OK)
        return cli_fail_look(&common, rc);
    printf(common.json ? "{\"log\":%" PRIu32 ",\"position\":%" PRIu64 ",\"next_offset\":%" PRIu64
                         "}\n"
                       : "log %" PRIu32 " ends at position %" PRIu64 ", next offset %" PRIu64 "\n",
           log, position, offset);
    return CLI_OK;
}
