/* SPDX-License-Identifier: Apache-2.0
 *
 * leat service snapshot, discard, skip, upgrade, resume and close. service/store/ does them.
 */
#include <inttypes.h>
#include <stdio.h>

#include "service/service.h"

static const char snapshot_help[] =
    "usage: leat service snapshot NAME [--force] [--timeout TIME] [--json]\n"
    "\n"
    "Waits until a process has stored a snapshot with every command so far.\n"
    "\n"
    "  --force  let even the last process try it, although writing or loading a snapshot has\n"
    "           killed another\n"
    "\n"
    "example:\n"
    "  leat service snapshot exchange\n";

static const char discard_help[] =
    "usage: leat service discard NAME OFFSET [--timeout TIME] [--json]\n"
    "\n"
    "Discards the faulty snapshot at OFFSET. leat service info lists the snapshots. The processes\n"
    "that have started from it, or from a later one, load their state again. The command refuses\n"
    "if no usable state would remain.\n"
    "\n"
    "example:\n"
    "  leat service discard exchange 1048576\n";

static const char skip_help[] =
    "usage: leat service skip NAME OFFSET [--timer ID | --session ID | --command]\n"
    "                         [--timeout TIME] [--json]\n"
    "\n"
    "Skips the command at OFFSET for good, or the timer or session end that has failed there. Its\n"
    "caller gets a rejection. The command refuses if a process has got past OFFSET.\n"
    "\n"
    "  --timer ID, --session ID  skip this timer, or the end of this session, which kills the\n"
    "                            process at OFFSET. leat service replay prints the option\n"
    "  --command                 skip the command, although a timer fires at OFFSET too\n"
    "\n"
    "example:\n"
    "  leat service skip exchange 4711\n";

static const char upgrade_help[] =
    "usage: leat service upgrade NAME VERSION [--force] [--timeout TIME] [--json]\n"
    "\n"
    "Switches the service's logic to VERSION, at one offset for all processes. This is permanent.\n"
    "First restart each process with a program that has VERSION. If an old process was just\n"
    "killed, the command waits a few seconds until it is no longer listed.\n"
    "\n"
    "  --force  switch although no process runs, or one is too old and will stop\n"
    "\n"
    "example:\n"
    "  leat service upgrade exchange 2\n";

static const char resume_help[] =
    "usage: leat service resume NAME [--accept-loss] [--timeout TIME] [--json]\n"
    "\n"
    "Ends a halt, after the faulty process or snapshot is gone. Every process but the senior\n"
    "loads its state, and all compare their output again. The command fails if the service halts\n"
    "again. If only single processes have differed and stopped, it clears that problem instead.\n"
    "\n"
    "  --accept-loss  declare the output void that contradicts the commands, and discard such\n"
    "                 snapshots. Callers and readers may have acted on that output\n"
    "\n"
    "example:\n"
    "  leat service resume exchange\n";

static const char close_help[] =
    "usage: leat service close NAME SESSION [--timeout TIME] [--json]\n"
    "\n"
    "Closes a caller's session. leat service sessions lists them. The service learns of it like "
    "of\n"
    "any other end of a session, and applies none of its later calls.\n"
    "\n"
    "example:\n"
    "  leat service close exchange 4611686018427387904\n";

static struct store store;

struct step {
    struct cli_common common;
    const char *number_name;         /* of the second operand; NULL: there is none */
    struct cli_option options[4];    /* the first is --timeout; a NULL name ends them */
    int (*check)(struct step *step); /* of the options; may be NULL */
    int (*run)(struct step *step);   /* returns a library's error */
    uint64_t number, timeout_ns;
    bool flag;
    bool has_timer, has_session;
    uint64_t timer, session;
    cJSON *result;
    char text[320];
};

#define SAY(step, ...) (void)snprintf((step)->text, sizeof((step)->text), __VA_ARGS__)

static int operands_read(struct step *step)
{
    const struct cli_common *common = &step->common;
    int exit_code = step->check ? step->check(step) : CLI_OK;
    if (exit_code != CLI_OK)
        return exit_code;
    if (!step->number_name)
        return cli_name_operand(common);
    if (common->operand_count != 2)
        return cli_usage(common, "expected NAME and %s", step->number_name);
    if (!cli_number(common->operands[1], INT64_MAX, &step->number))
        return cli_usage(common, "%s is '%s', expected a number", step->number_name,
                         common->operands[1]);
    return CLI_OK;
}

static int step_main(struct step *step, int count, char **arguments)
{
    struct cli_common *common = &step->common;
    size_t option_count = 1;
    step->timeout_ns = 120 * SECOND;
    step->options[0] = (struct cli_option){"timeout", CLI_SECONDS, &step->timeout_ns, NULL};
    while (option_count < COUNT(step->options) && step->options[option_count].name)
        option_count++;
    int exit_code = cli_read(common, step->options, option_count, count, arguments);
    if (common->done || (exit_code = operands_read(step)) != CLI_OK)
        return exit_code;
    step->result = cJSON_CreateObject();
    exit_code = service_open(common, &store, step->timeout_ns);
    int rc = exit_code == CLI_OK ? step->run(step) : LEAT_OK;
    if (rc != LEAT_OK)
        exit_code = service_fail(common, rc, store.why);
    store_close(&store);
    cJSON_AddBoolToObject(step->result, "done", true);
    cJSON_AddStringToObject(step->result, "text", step->text);
    (exit_code == CLI_OK && common->json ? cli_put_json : cJSON_Delete)(step->result);
    if (exit_code == CLI_OK && !common->json)
        puts(step->text);
    return exit_code;
}

static int snapshot_run(struct step *step)
{
    struct snapshot snapshot = {0};
    char size[32];
    int rc = step_snapshot(&store, step->flag, &snapshot);
    cli_add_number(step->result, "offset", snapshot.progress.offset);
    cli_add_number(step->result, "bytes", snapshot.bytes);
    SAY(step, "the snapshot at offset %" PRIu64 " has %s", snapshot.progress.offset,
        cli_about_bytes(snapshot.bytes, size));
    return rc;
}

static int discard_run(struct step *step)
{
    SAY(step, "the snapshot at offset %" PRIu64 " is discarded", step->number);
    return step_discard(&store, step->number);
}

static int skip_check(struct step *step)
{
    return step->has_timer + step->has_session + step->flag > 1
               ? cli_usage(&step->common, "expected only one of --timer, --session and --command")
               : CLI_OK;
}

static int skip_run(struct step *step)
{
    SAY(step, "offset %" PRIu64 " is skipped: restart the processes that stopped there",
        step->number);
    uint32_t kind = step->has_timer     ? LEAT_INPUT_TIMER
                    : step->has_session ? LEAT_INPUT_SESSION_CLOSE
                    : step->flag        ? LEAT_INPUT_COMMAND
                                        : 0;
    return step_skip(&store, step->number, kind, step->has_timer ? step->timer : step->session);
}

static int upgrade_run(struct step *step)
{
    uint64_t offset = 0;
    int rc = step_upgrade(&store, step->number, step->flag, &offset);
    cli_add_number(step->result, "offset", offset);
    SAY(step, "version %" PRIu64 " applies from offset %" PRIu64, step->number, offset);
    return rc;
}

static int resume_run(struct step *step)
{
    struct resumption done = {0};
    char loss[160] = "";
    int rc = step_resume(&store, step->flag, &done);
    cli_add_number(step->result, "void_begin", done.void_begin);
    cli_add_number(step->result, "void_end", done.void_end);
    cli_add_number(step->result, "discarded_snapshots", done.discarded_snapshots);
    cJSON_AddBoolToObject(step->result, "running", done.has_process);
    if (step->flag && done.was_halted)
        (void)snprintf(loss, sizeof(loss),
                       "; void outputs: %" PRIu64 " from offset %" PRIu64
                       "; discarded snapshots: %" PRIu64,
                       done.void_end - done.void_begin, done.void_begin, done.discarded_snapshots);
    SAY(step, "%s%s",
        !done.was_halted   ? "the difference is cleared, and trims go on"
        : done.has_process ? "the service runs again"
                           : "the halt has ended, but no process runs",
        loss);
    return rc;
}

static int close_run(struct step *step)
{
    SAY(step, "session %" PRIu64 " is closed", step->number);
    return step_close_session(&store, step->number);
}

int cli_service_snapshot(int count, char **arguments)
{
    struct step step = {.common = {.name = "service snapshot", .help = snapshot_help},
                        .options = {[1] = {"force", CLI_FLAG, &step.flag, NULL}},
                        .run = snapshot_run};
    return step_main(&step, count, arguments);
}

int cli_service_discard(int count, char **arguments)
{
    struct step step = {.common = {.name = "service discard", .help = discard_help},
                        .number_name = "OFFSET",
                        .run = discard_run};
    return step_main(&step, count, arguments);
}

int cli_service_skip(int count, char **arguments)
{
    struct step step = {.common = {.name = "service skip", .help = skip_help},
                        .number_name = "OFFSET",
                        .options = {[1] = {"timer", CLI_NUMBER, &step.timer, &step.has_timer},
                                    {"session", CLI_NUMBER, &step.session, &step.has_session},
                                    {"command", CLI_FLAG, &step.flag, NULL}},
                        .check = skip_check,
                        .run = skip_run};
    return step_main(&step, count, arguments);
}

int cli_service_upgrade(int count, char **arguments)
{
    struct step step = {.common = {.name = "service upgrade", .help = upgrade_help},
                        .number_name = "VERSION",
                        .options = {[1] = {"force", CLI_FLAG, &step.flag, NULL}},
                        .run = upgrade_run};
    return step_main(&step, count, arguments);
}

int cli_service_resume(int count, char **arguments)
{
    struct step step = {.common = {.name = "service resume", .help = resume_help},
                        .options = {[1] = {"accept-loss", CLI_FLAG, &step.flag, NULL}},
                        .run = resume_run};
    return step_main(&step, count, arguments);
}

int cli_service_close(int count, char **arguments)
{
    struct step step = {.common = {.name = "service close", .help = close_help},
                        .number_name = "SESSION",
                        .run = close_run};
    return step_main(&step, count, arguments);
}
