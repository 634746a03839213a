/* SPDX-License-Identifier: Apache-2.0
 *
 * The commands' options: read by a table per command, so that each has --socket, --config, --json
 * and --help, and a wrong value is told by its option. One thread. Tests: tests/client/test_cli.sh.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/text/suggest.h"
#include "client/deadline.h"
#include "topic/leat_topic.h"
#include "node/config.h"

int cli_operands_at_most(const struct cli_common *common, int most, const char *expected)
{
    if (common->operand_count <= most)
        return CLI_OK;
    return cli_usage(common, "unexpected argument '%s', expected %s%s", common->operands[most],
                     expected, common->split_hint);
}

static int socket_of_config(struct cli_common *common, const char *path)
{
    struct leat_config config;
    char error[512];
    if (leat_config_read(path, &config, error, sizeof(error)) != LEAT_OK)
        return cli_fail(CLI_USAGE, LEAT_ECONFIG, "%s", error);
    memcpy(common->buffer, config.socket, sizeof(config.socket));
    common->socket = common->buffer;
    return CLI_OK;
}

bool cli_asks_for(const char *option, const char *other, int count, char **arguments)
{
    for (int i = 1; i < count && strcmp(arguments[i], "--") != 0; i++) {
        if (strcmp(arguments[i], option) == 0 || (other && strcmp(arguments[i], other) == 0))
            return true;
    }
    return false;
}

/* Every command accepts --socket and --config, so that a wrapper script can always pass them. */
static void warn_of_unused(const struct cli_common *common)
{
    bool formats = strcmp(common->name, "format") == 0;
    if (common->socket && (common->offline || formats))
        cli_warn(common, "--socket has no effect: this command does not contact a node");
    else if (common->config && common->offline)
        cli_warn(common, "--config has no effect: this command reads only DIR");
    else if (common->config && common->socket && !common->local)
        cli_warn(common, "--config has no effect together with --socket");
}

static int common_read(struct cli_common *common, const struct cli_option *options,
                       size_t option_count, int count, char **arguments)
{
    struct cli_option all[CLI_OPTIONS_MAX] = {
        {"socket", CLI_TEXT, &common->socket, NULL},
        {"config", CLI_TEXT, &common->config, NULL},
        {"json", CLI_FLAG, &common->json, NULL},
    };
    if (option_count > CLI_OPTIONS_MAX - 3)
        abort();
    if (option_count > 0)
        memcpy(all + 3, options, option_count * sizeof(*options));
    int exit_code = cli_arguments(common, all, option_count + 3, count, arguments);
    for (size_t i = 0; i < option_count; i++) {
        if (options[i].kind == CLI_SECONDS && strcmp(options[i].name, "timeout") == 0)
            common->timeout_ns = *(const uint64_t *)options[i].to;
    }
    if (exit_code == CLI_OK)
        warn_of_unused(common);
    if (exit_code == CLI_OK && common->config && !common->socket && !common->reads_config_itself)
        exit_code = socket_of_config(common, common->config);
    if (!common->config && !common->socket && !common->local && cli_cluster_socket(common->buffer))
        common->socket = common->buffer;
    return exit_code;
}

int cli_read(struct cli_common *common, const struct cli_option *options, size_t option_count,
             int count, char **arguments)
{
    int exit_code = CLI_OK;
    common->done = cli_asks_for("--help", "-h", count, arguments);
    if (common->done) {
        fputs(common->help, stdout);
        return CLI_OK;
    }
    exit_code = common_read(common, options, option_count, count, arguments);
    common->done = exit_code != CLI_OK;
    return exit_code;
}

/* ---- logs ---- */

const char *cli_log_suggestion(const struct cli_common *common, const char *name)
{
    static struct leat_suggestion suggestion;
    size_t count = 0, most = leat_limits()->logs_max;
    struct leat_log_entry *entries = calloc(most, sizeof(*entries));
    suggestion = (struct leat_suggestion){.typed = name};
    if (entries && leat_logs(common->socket, entries, most, &count) == LEAT_OK) {
        for (size_t i = 0; i < count && i < most; i++)
            leat_suggest(&suggestion, entries[i].name);
    }
    const char *text = leat_suggestion_text(&suggestion, "");
    free(entries);
    return text;
}

bool cli_logs_sync(const struct cli_common *common)
{
    CLIENT_KEEP_DEADLINE(cli_deadline_ns(common));
    return leat_logs_sync(common->socket) == LEAT_OK;
}

int cli_log(const struct cli_common *common, const char *text, uint32_t *ret_log)
{
    uint64_t number;
    struct leat_log_entry entry;
    char cause[CLI_QUORUM_BYTES];
    if (cli_number(text, UINT32_MAX, &number)) {
        *ret_log = (uint32_t)number;
        cli_about_log = *ret_log;
        return CLI_OK;
    }
    if (strlen(text) >= LEAT_LOG_NAME_BYTES)
        return cli_usage(common, "'%s' is too long for a log name, expected at most %u bytes", text,
                         LEAT_LOG_NAME_BYTES - 1);
    int rc = leat_log_find(common->socket, text, &entry);
    if (rc == LEAT_ENOLOG && cli_logs_sync(common)) /* this node may lag */
        rc = leat_log_find(common->socket, text, &entry);
    else if (rc == LEAT_ENOLOG && cli_quorum_problem(common, 0, cause))
        return cli_fail(CLI_FAILED, LEAT_ENOLEADER,
                        "%s: this node knows no log named '%s', but it may be behind: %s",
                        common->name, text, cause);
    if (rc == LEAT_ENOLOG && cli_is_topic(common, text))
        return cli_fail(CLI_FAILED, rc,
                        "%s: '%s' is a topic, not a log: use --topic or leat topic, or name a "
                        "partition such as %s.0",
                        common->name, text, text);
    if (rc == LEAT_ENOLOG)
        return cli_fail(CLI_FAILED, rc, "%s: no log is named '%s'%s: see leat log ls", common->name,
                        text, cli_log_suggestion(common, text));
    if (rc != LEAT_OK)
        return cli_fail_look(common, rc);
    *ret_log = entry.log;
    cli_about_log = *ret_log;
    return CLI_OK;
}

int cli_log_operand(struct cli_common *common, const char *option, uint32_t *ret_log)
{
    if (!option && common->operand_count > 0) {
        option = common->operands[0];
        common->operands++;
        common->operand_count--;
    }
    if (!option)
        return cli_usage(common, "LOG is missing, expected a log's name or number");
    return cli_log(common, option, ret_log);
}

int cli_only_log(struct cli_common *common, const char *option, bool optional, uint32_t *ret_log)
{
    int exit_code =
        cli_operands_at_most(common, option ? 0 : 1, option ? "no LOG besides --log" : "one LOG");
    if (optional && !option && common->operand_count == 0)
        option = CLI_DEFAULT_LOG;
    return exit_code == CLI_OK ? cli_log_operand(common, option, ret_log) : exit_code;
}
