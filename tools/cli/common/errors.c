/* SPDX-License-Identifier: Apache-2.0
 *
 * Prints errors and warnings, and chooses exit codes. Nothing here contacts a node.
 * One thread. Tests: tests/client/test_cli.sh, tests/system/tools/test_cli.py.
 */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/text/printable.h"
#include "common/leat_cli.h"
#include "launch.h"

#define MESSAGE_BYTES 8192u

volatile sig_atomic_t cli_interrupted;
int64_t cli_about_log = -1;

/* What ends the command, for --json. */
static struct {
    int error;
    char text[1024];
} failure;

int cli_say(int exit_code, const char *format, ...)
{
    va_list arguments;
    char text[MESSAGE_BYTES], shown[LEAT_ESCAPE_BYTES * MESSAGE_BYTES];
    va_start(arguments, format);
    vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    size_t bytes = leat_escape(text, strlen(text), LEAT_ESCAPE_ALL, shown, sizeof(shown), NULL);
    (void)fprintf(stderr, "leat: %.*s", (int)bytes, shown);
    /* A node keeps a request that waits for memory, so its client sees only the deadline. */
    if (exit_code == CLI_UNKNOWN && launch_memory_share(1).free_mib == 0)
        (void)fputs(" (/dev/shm is full: free space there)", stderr);
    fputc('\n', stderr);
    return exit_code;
}

int cli_fail(int exit_code, int error, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(failure.text, sizeof(failure.text), format, arguments);
    va_end(arguments);
    failure.error = error;
    return cli_say(exit_code, "%s", failure.text);
}

int cli_usage(const struct cli_common *common, const char *format, ...)
{
    char line[512];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(line, sizeof(line), format, arguments);
    va_end(arguments);
    return cli_fail(CLI_USAGE, LEAT_EINVAL, "%s: %s: see leat %s --help", common->name, line,
                    common->name);
}

void cli_warn(const struct cli_common *common, const char *format, ...)
{
    char line[512];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(line, sizeof(line), format, arguments);
    va_end(arguments);
    cli_say(CLI_OK, "warning: %s: %s", common->name, line);
}

void cli_add_failure(cJSON *object, int error, const char *text)
{
    cJSON_AddStringToObject(object, "error", leat_error_name(error));
    cJSON_AddStringToObject(object, "text", text);
    if (cli_about_log >= 0 && !cJSON_HasObjectItem(object, "log"))
        cli_add_number(object, "log", (uint64_t)cli_about_log);
}

void cli_put_failure(void)
{
    if (!failure.text[0])
        return;
    cJSON *object = cJSON_CreateObject();
    cli_add_failure(object, failure.error, failure.text);
    cli_put_json(object);
}

int cli_exit_for(int error)
{
    switch (error) {
    case LEAT_OK:
        return CLI_OK;
    case LEAT_ESYSTEM:
    case LEAT_ENONODE:
        return CLI_UNREACHABLE;
    case LEAT_ECORRUPT:
    case LEAT_ECHAIN:
    case LEAT_EDAMAGED:
    case LEAT_EDIVERGED:
        return CLI_DAMAGE;
    case LEAT_EDEADLINE:
    case LEAT_ECLOSED:
    case LEAT_ESESSION:
    case LEAT_EDELETED:
    case LEAT_ESTRANDED:
        return CLI_UNKNOWN;
    case LEAT_ECONFLICT: /* certainly not appended, like a failed condition */
    default:
        return CLI_FAILED;
    }
}

const char *cli_advice(int error)
{
    switch (error) {
    case LEAT_EPERM:
        return " (only the node's user, root, and those in clients.uids or clients.gids may "
               "attach)";
    case LEAT_ENOLOG:
        return " (leat log ls lists them)";
    case LEAT_ENOLEADER:
        return " (check with leat status and leat health that a majority is running)";
    case LEAT_ESYSTEM:
        return " (is this process or the node out of open files? see ulimit -n)";
    case LEAT_ELEVEL:
        return " (use --ack durable, or a log that was created with --replicated)";
    default:
        return "";
    }
}
