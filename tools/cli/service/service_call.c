/* SPDX-License-Identifier: Apache-2.0
 *
 * leat service call. It sends a command only after the reply to the one before.
 */
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "leat/caller.h"
#include "service/service.h"

#define COMMAND_BYTES (1u << 20) /* a little above the largest, so the library judges */

static const char help[] =
    "usage: leat service call NAME [COMMAND] [--raw] [--timeout TIME] [--json]\n"
    "\n"
    "Opens a session, sends COMMAND and prints the reply. Without COMMAND, each line of stdin is\n"
    "one. It stops at the first failure. Exit code 1: the command was rejected or not sent.\n"
    "Exit code 4: it may have been applied. Put -- before a COMMAND that begins with '-'.\n"
    "\n"
    "  --raw           all of stdin is one command, and the reply gets no newline\n"
    "  --timeout TIME  of each call [30s]\n"
    "\n"
    "example:\n"
    "  leat service call counter 5\n";

static int call_fail(const struct leat_reply *reply, int rc)
{
    bool is_unknown = reply->number != 0 && rc != LEAT_EREJECTED;
    const char *what = reply->number == 0     ? "was not sent"
                       : rc == LEAT_EREJECTED ? "was rejected"
                       : rc == LEAT_ETOOBIG   ? "was applied, but its reply is too large"
                                              : "may have been applied";
    struct span why = {reply->data, lesser(reply->length, CONTROL_TEXT_BYTES)};
    if (why.length == 0 || !cli_is_utf8(why.data, why.length))
        why = (struct span){leat_error_text(rc), strlen(leat_error_text(rc))};
    return cli_fail(is_unknown ? CLI_UNKNOWN : CLI_FAILED, rc, "service call: the command %s: %.*s",
                    what, (int)why.length, (const char *)why.data);
}

static int call(const struct cli_common *common, struct leat_caller *caller, struct span command,
                bool is_raw)
{
    struct leat_reply reply = {0};
    int rc = leat_caller_call(caller, command.data, command.length, &reply);
    if (rc != LEAT_OK)
        return call_fail(&reply, rc);
    if (common->json) {
        printf("{\"offset\":%" PRIu64 ",", reply.offset);
        service_put_bytes("reply", (struct span){reply.data, reply.length});
        putchar('}');
    } else if (reply.length > 0) {
        (void)fwrite(reply.data, 1, reply.length, stdout);
    }
    if (common->json || !is_raw)
        putchar('\n');
    (void)fflush(stdout);
    return CLI_OK;
}

static int input_call(const struct cli_common *common, struct leat_caller *caller, bool is_raw)
{
    static char command[COMMAND_BYTES];
    int exit_code = CLI_OK;
    for (int byte = 0; byte != EOF && exit_code == CLI_OK;) {
        size_t length = 0;
        while (length < sizeof(command) && (byte = getchar()) != EOF && (is_raw || byte != '\n'))
            command[length++] = (char)byte;
        if (ferror(stdin))
            return cli_fail(CLI_FAILED, LEAT_EIO, "service call: cannot read stdin");
        if (is_raw || length > 0 || byte != EOF)
            exit_code = call(common, caller, (struct span){command, length}, is_raw);
    }
    return exit_code;
}

int cli_service_call(int count, char **arguments)
{
    struct cli_common common = {.name = "service call", .help = help};
    struct listed_service service;
    struct leat_caller *caller;
    char why[2 * CONTROL_TEXT_BYTES] = "";
    bool is_raw = false;
    struct leat_caller_options session = {.size = sizeof(session),
                                          .name = service.name,
                                          .label = "leat service call",
                                          .explanation = why,
                                          .explanation_bytes = sizeof(why)};
    const struct cli_option options[] = {{"raw", CLI_FLAG, &is_raw, NULL},
                                         {"timeout", CLI_SECONDS, &session.timeout_ns, NULL}};
    int exit_code = cli_read(&common, options, COUNT(options), count, arguments);
    if (common.done ||
        (exit_code = cli_operands_at_most(&common, 2, "NAME and one COMMAND, in quotes")) !=
            CLI_OK ||
        (exit_code = service_find(&common, &service)) != CLI_OK)
        return exit_code;
    service_end_on_signal();
    session.socket = common.socket;
    int rc = leat_caller_open(&session, &caller, NULL);
    if (rc != LEAT_OK) {
        exit_code = service_fail(&common, rc, why);
        return exit_code == CLI_UNKNOWN ? CLI_FAILED : exit_code; /* no command was sent */
    }
    const char *command = common.operand_count > 1 ? common.operands[1] : NULL;
    exit_code = command ? call(&common, caller, (struct span){command, strlen(command)}, is_raw)
                        : input_call(&common, caller, is_raw);
    (void)leat_caller_close(caller);
    return exit_code;
}
