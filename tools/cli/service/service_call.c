/* SPDX-License-Identifier: Apache-2.0
 *
 * leat service call and query. Each sends a request only after the reply to the one before.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/text/line.h"
#include "leat/caller.h"
#include "leat/server.h"
#include "service/service.h"

#define COMMAND_BYTES (1u << 20) /* a little above the largest, so the library judges */

#define REMOTE_HELP                                                                                \
    "  --gateways LIST       go through leat-grpc at HOST:PORT,..., without a node here\n"         \
    "  --user NAME           log in there, with the password in $LEAT_PASSWORD\n"                  \
    "  --password-file FILE  take the password from its first line instead\n"                      \
    "  --tls                 use TLS also on loopback; http://HOST:PORT declines it elsewhere\n"   \
    "  --ca-file FILE        use TLS, and trust these certificates instead of the system's\n"

static const char call_help[] =
    "usage: leat service call NAME [COMMAND] [--raw] [--timeout TIME] [--gateways LIST] [--json]\n"
    "\n"
    "Opens a session, sends COMMAND and prints the reply. Without COMMAND, each line of stdin is\n"
    "one. It stops at the first failure. Exit code 1: the command was rejected or not sent.\n"
    "Exit code 4: it may have been applied. Put -- before a COMMAND that begins with '-'.\n"
    "\n"
    "  --raw                 all of stdin is one command, and the reply gets no newline\n"
    "  --timeout TIME        of each call [30s]\n" REMOTE_HELP "\n"
    "example:\n"
    "  leat service call counter 5\n";

static const char query_help[] =
    "usage: leat service query NAME [QUERY] [--raw] [--timeout TIME] [--gateways LIST] [--json]\n"
    "\n"
    "Sends QUERY to the query handler of a process on this node, and prints the answer. That\n"
    "includes every command which ended before. Nothing is appended. Without QUERY, each line of\n"
    "stdin is one. It stops at the first failure. Put -- before a QUERY that begins with '-'.\n"
    "\n"
    "  --raw                 all of stdin is one query, and the answer gets no newline\n"
    "  --timeout TIME        of each query [30s]\n" REMOTE_HELP "\n"
    "example:\n"
    "  leat service query counter total\n";

struct calling {
    struct cli_common common;
    struct leat_caller_remote_options options;
    struct leat_caller *caller;
    bool is_query, is_raw, has_tls;
    const char *password_file;
    char password[1024];
};

static struct span reason_of(const struct leat_reply *reply, int rc)
{
    const struct span why = {reply->data, lesser(reply->length, CONTROL_TEXT_BYTES)};
    return why.length > 0 && cli_is_utf8(why.data, why.length)
               ? why
               : (struct span){leat_error_text(rc), strlen(leat_error_text(rc))};
}

static int query_fail(const struct leat_reply *reply, int rc)
{
    const struct span why = reason_of(reply, rc);
    if (rc == LEAT_ETOOBIG)
        return cli_fail(CLI_FAILED, rc, "service query: the %s has more than %u bytes",
                        reply->number == 0 ? "query" : "answer", LEAT_OUTPUT_BYTES);
    return cli_fail(rc == LEAT_ENONODE ? CLI_UNREACHABLE : CLI_FAILED, rc, "service query: %s%.*s",
                    rc == LEAT_EREJECTED ? "the query was rejected: " : "", (int)why.length,
                    (const char *)why.data);
}

static int call_fail(const struct leat_reply *reply, int rc)
{
    bool is_unknown = reply->number != 0 && rc != LEAT_EREJECTED;
    const char *what = reply->number == 0     ? "was not sent"
                       : rc == LEAT_EREJECTED ? "was rejected"
                       : rc == LEAT_ETOOBIG   ? "was applied, but its reply is too large"
                                              : "may have been applied";
    const char *limit = reply->number == 0 ? "the limit is 1 MiB less 48 bytes"
                                           : "the limit is 1 MiB less 256 bytes";
    const struct span why =
        rc == LEAT_ETOOBIG ? (struct span){limit, strlen(limit)} : reason_of(reply, rc);
    return cli_fail(is_unknown ? CLI_UNKNOWN : CLI_FAILED, rc, "service call: the command %s: %.*s",
                    what, (int)why.length, (const char *)why.data);
}

static int call(const struct calling *calling, struct span command)
{
    const struct leat_request request = {.size = sizeof(request),
                                         .flags = calling->is_query ? LEAT_REQUEST_QUERY : 0,
                                         .data = command.data,
                                         .length = command.length};
    struct leat_reply reply = {0};
    int rc = (int)leat_caller_submit(calling->caller, &request, &reply);
    if (rc != LEAT_OK)
        return calling->is_query ? query_fail(&reply, rc) : call_fail(&reply, rc);
    if (calling->common.json) {
        putchar('{');
        if (!calling->is_query)
            printf("\"offset\":%" PRIu64 ",", reply.offset);
        service_put_bytes("reply", (struct span){reply.data, reply.length});
        putchar('}');
    } else {
        cli_put_data(reply.data, reply.length, 0);
    }
    if (calling->common.json || !calling->is_raw)
        putchar('\n');
    (void)fflush(stdout);
    return CLI_OK;
}

static int input_call(const struct calling *calling)
{
    static char command[COMMAND_BYTES];
    bool is_raw = calling->is_raw;
    int exit_code = CLI_OK;
    bool is_first = true;
    for (int byte = 0; byte != EOF && exit_code == CLI_OK; is_first = false) {
        size_t length = 0;
        while (length < sizeof(command) && (byte = getchar()) != EOF && (is_raw || byte != '\n'))
            command[length++] = (char)byte;
        if (ferror(stdin))
            return cli_fail(CLI_FAILED, LEAT_EIO, "%s: cannot read stdin", calling->common.name);
        if (!is_raw && byte == '\n' && length < sizeof(command))
            command[length++] = '\n';
        const char *problem = is_raw ? NULL : leat_line_problem(command, length, is_first, true);
        if (problem)
            return cli_fail(CLI_FAILED, LEAT_EINVAL, "%s: stdin %s, or send its bytes with --raw",
                            calling->common.name, problem);
        const char *text = is_raw ? command : leat_line_text(command, &length);
        if (is_raw || length > 0 || byte != EOF)
            exit_code = call(calling, (struct span){text, length});
    }
    return exit_code;
}

/* A byte order mark stays, because a login of 0.5.0 may include it. The gateway tries both. */
static int read_password(struct calling *calling)
{
    FILE *file = fopen(calling->password_file, "re");
    if (!file)
        return cli_fail(CLI_FAILED, LEAT_EIO, "%s: cannot read %s: %s", calling->common.name,
                        calling->password_file, strerror(errno));
    bool has_line = fgets(calling->password, sizeof(calling->password), file);
    (void)fclose(file);
    if (!has_line)
        return cli_fail(CLI_FAILED, LEAT_EIO, "%s: %s has no password", calling->common.name,
                        calling->password_file);
    if (leat_is_utf16(calling->password, strlen(calling->password) + 1))
        cli_warn(&calling->common, "%s " LEAT_UTF16_ADVICE, calling->password_file);
    calling->password[strcspn(calling->password, "\r\n")] = 0;
    calling->options.password = calling->password;
    return CLI_OK;
}

static int take_login(struct calling *calling)
{
    const struct cli_common *common = &calling->common;
    struct leat_caller_remote_options *options = &calling->options;
    if (!options->gateways && (options->user || options->ca_file || calling->has_tls))
        return cli_usage(common, "--user, --tls and --ca-file need --gateways");
    if (calling->password_file)
        return options->user ? read_password(calling)
                             : cli_usage(common, "--password-file needs --user");
    if (options->user && !(options->password = getenv("LEAT_PASSWORD")))
        return cli_usage(common, "--user needs --password-file, or the password in $LEAT_PASSWORD");
    return CLI_OK;
}

static int open_caller(struct calling *calling)
{
    const struct cli_common *common = &calling->common;
    struct leat_caller_options *base = &calling->options.base;
    struct listed_service service;
    char why[2 * CONTROL_TEXT_BYTES] = "";
    int exit_code = take_login(calling);
    /* Without gateways, the node's list may suggest a name. Without NAME, it is not asked. */
    if (exit_code == CLI_OK && (!calling->options.gateways || common->operand_count == 0))
        exit_code = service_find(common, &service);
    if (exit_code != CLI_OK)
        return exit_code;
    service_end_on_signal();
    *base =
        (struct leat_caller_options){.size = sizeof(calling->options),
                                     .flags = (calling->is_query ? LEAT_CALLER_QUERIES_ONLY : 0) |
                                              (calling->has_tls ? LEAT_CALLER_TLS : 0),
                                     .socket = common->socket,
                                     .name = common->operands[0],
                                     .label = "leat service call",
                                     .timeout_ns = base->timeout_ns,
                                     .explanation = why,
                                     .explanation_bytes = sizeof(why)};
    int rc = leat_caller_open(base, &calling->caller, NULL);
    base->explanation = NULL;
    if (rc == LEAT_OK)
        return CLI_OK;
    exit_code = calling->options.gateways ? cli_fail(cli_exit_for(rc), rc, "%s: %s", common->name,
                                                     why[0] ? why : leat_error_text(rc))
                                          : service_fail(common, rc, why);
    return exit_code == CLI_UNKNOWN ? CLI_FAILED : exit_code; /* no command was sent */
}

static int calling_run(struct calling *calling, int count, char **arguments)
{
    struct cli_common *common = &calling->common;
    const struct cli_option options[] = {
        {"raw", CLI_FLAG, &calling->is_raw, NULL},
        {"timeout", CLI_SECONDS, &calling->options.base.timeout_ns, NULL},
        {"gateways", CLI_TEXT, &calling->options.gateways, NULL},
        {"user", CLI_TEXT, &calling->options.user, NULL},
        {"password-file", CLI_TEXT, &calling->password_file, NULL},
        {"tls", CLI_FLAG, &calling->has_tls, NULL},
        {"ca-file", CLI_TEXT, &calling->options.ca_file, NULL}};
    const char *operands =
        calling->is_query ? "NAME and one QUERY, in quotes" : "NAME and one COMMAND, in quotes";
    int exit_code = cli_read(common, options, COUNT(options), count, arguments);
    if (common->done || (exit_code = cli_operands_at_most(common, 2, operands)) != CLI_OK ||
        (exit_code = open_caller(calling)) != CLI_OK)
        return exit_code;
    const char *command = common->operand_count > 1 ? common->operands[1] : NULL;
    exit_code =
        command ? call(calling, (struct span){command, strlen(command)}) : input_call(calling);
    (void)leat_caller_close(calling->caller);
    return exit_code;
}

int cli_service_call(int count, char **arguments)
{
    struct calling calling = {.common = {.name = "service call", .help = call_help}};
    return calling_run(&calling, count, arguments);
}

int cli_service_query(int count, char **arguments)
{
    struct calling calling = {.common = {.name = "service query", .help = query_help},
                              .is_query = true};
    return calling_run(&calling, count, arguments);
}
