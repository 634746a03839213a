/* SPDX-License-Identifier: Apache-2.0
 *
 * leat service replay: runs the user's program, and shows what libleat-service has written to the
 * report (service/server/report.h).
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "launch.h"
#include "server/report.h"
#include "service/history.h"

static const char help[] =
    "usage: leat service replay NAME [OPTION...] -- PROGRAM [ARGUMENT...]\n"
    "\n"
    "Runs a service's program on the stored commands, and compares its output with the published\n"
    "one. It writes nothing to the service. It exits with 1 at the first output that differs, or\n"
    "if the program stops early. The program's stdout goes to stderr. Ctrl-C on a terminal\n"
    "is left to the program, so that can be a debugger.\n"
    "\n"
    "  --from-snapshot OFFSET  start there [the oldest state whose commands are kept]\n"
    "  --backup DIR            read this backup; needs no cluster, but room in $TMPDIR [/var/tmp]\n"
    "  --key-file FILE         the secret of an encrypted backup\n"
    "  --history               print each command with the program's reply, also a direct one.\n"
    "                          --from, --to, --user, --session, --match, --rejected, -n and\n"
    "                          --count choose among them, as for leat service history\n"
    "\n"
    "examples:\n"
    "  leat service replay exchange --history --user 4001 -- java -jar exchange.jar\n"
    "  leat service replay exchange --backup /mnt/backup/leat -- java -jar exchange.jar\n";

static struct store store;

/* ---- showing a record ---- */

static const char *kind_word(const struct tag *tag)
{
    static const char *const words[] = {[TAG_PLAIN] = "plain",
                                        [TAG_CALL] = "call",
                                        [TAG_OPEN] = "open",
                                        [TAG_CLOSE] = "close",
                                        [TAG_KEEPALIVE] = "keepalive",
                                        [TAG_TICK] = "tick",
                                        [TAG_VERSION] = "version",
                                        [TAG_REPLY] = "reply",
                                        [TAG_EVENT] = "event",
                                        [TAG_OPENED] = "opened",
                                        [TAG_CLOSED] = "closed",
                                        [TAG_VOID] = "void",
                                        [TAG_EVICT] = "evict",
                                        [TAG_LIST] = "list",
                                        [TAG_LISTED] = "listed",
                                        [TAG_LIST_END] = "listed",
                                        [TAG_FORMAT] = "format",
                                        [TAG_USE_RING] = "use-ring",
                                        [TAG_ACK] = "acknowledgement",
                                        [TAG_USE_LOG] = "use-log",
                                        [TAG_OPEN_REMOTE] = "open-remote",
                                        [TAG_RESUME] = "resume",
                                        [TAG_HEARD] = "heard",
                                        [TAG_RESUMED] = "resumed",
                                        [TAG_RING_BEGIN] = "ring-begin",
                                        [TAG_RING_BYTES] = "ring-bytes",
                                        [TAG_RING_END] = "ring-end",
                                        [TAG_DIGEST] = "digest"};
    if (tag->kind == TAG_REPLY && tag->error == LEAT_EREJECTED)
        return "rejection";
    return tag->kind < COUNT(words) && words[tag->kind] ? words[tag->kind] : "unknown";
}

static void record_show(bool is_json, const char *name, const struct command *record, size_t from)
{
    printf(is_json ? ",\"%s\":{\"kind\":\"%s\",\"command_offset\":%" PRIu64 ",\"session\":%" PRIu64
                     ","
                   : "%-10s %s, command %" PRIu64 ", session %" PRIu64 ": ",
           name, kind_word(&record->tag), record->offset, record->tag.session);
    if (is_json) {
        if (record->key.data) {
            service_put_bytes("key", record->key);
            putchar(',');
        }
        service_put_bytes("data", record->value);
        putchar('}');
        return;
    }
    service_print_quoted(record->value, from);
    if (record->key.data) {
        printf(" with the key ");
        service_print_quoted(record->key, 0);
    }
    putchar('\n');
}

/* It may have been trimmed meanwhile, or lie behind the last one. */
static void command_show(bool is_json, const struct replay_report *report, uint64_t offset)
{
    const struct leat_options options = {.socket = report->socket, .ring_bytes = 64u << 10};
    struct leat_reader *reader = NULL;
    struct leat_record record;
    struct command command;
    if (offset < report->end_offset &&
        store_open(&store, &options, report->name, SERVICE_STEP_NS) == LEAT_OK &&
        store_seek(&store, STORE_IN, LEAT_FROM_OFFSET, offset, &reader, &record) == LEAT_OK) {
        command_read(reader, &record, SERVICE_FORMAT, &command);
        record_show(is_json, "command", &command, 0);
    }
    leat_reader_close(reader);
    store_close(&store);
}

static struct command output_of(const struct report_output *reported)
{
    const struct output output = output_decode(
        (struct span){reported->stored, lesser(reported->length, sizeof(reported->stored))});
    return (struct command){
        output.head.tag, output.key, output.value, output.head.command_offset, 0, 0};
}

/* Long values are shown from shortly before their first difference. */
static void outputs_show(bool is_json, const struct replay_report *report)
{
    static const char *const names[] = {"published", "replayed"};
    const struct command both[] = {output_of(&report->published), output_of(&report->replayed)};
    const uint8_t *first = both[0].value.data, *second = both[1].value.data;
    size_t same = 0;
    while (same < both[0].value.length && same < both[1].value.length &&
           first[same] == second[same])
        same++;
    printf(is_json ? ",\"output_offset\":%" PRIu64 : "output %" PRIu64 " differs:\n",
           report->fault.output_offset);
    for (size_t i = 0; i < COUNT(both); i++) {
        if (both[i].tag.kind == TAG_PLAIN)
            printf(is_json ? ",\"%s\":null" : "%-10s nothing\n", names[i]);
        else
            record_show(is_json, names[i], &both[i],
                        same > SERVICE_SHOWN_BYTES / 2 ? same - SERVICE_SHOWN_BYTES / 2 : 0);
    }
}

/* ---- the result ---- */

/* The released field "commands" counts every record, like the offsets. */
static void counts_show(bool is_json, const struct replay_file *file)
{
    const struct replay_report *report = &file->report;
    const struct replay_extension *extension = &file->extension;
    uint64_t records = report->offset - report->begin_offset;
    if (is_json)
        printf("{\"commands\":%" PRIu64, records);
    else
        printf("replayed %" PRIu64 " %s", extension->is_known ? extension->commands : records,
               extension->is_known ? "commands" : "records");
    if (is_json && extension->is_known)
        printf(",\"replayed_commands\":%" PRIu64, extension->commands);
    printf(is_json ? ",\"first_offset\":%" PRIu64 ",\"equal\":%" PRIu64 ",\"trimmed\":%" PRIu64
                     ",\"unpublished\":%" PRIu64
                   : " from offset %" PRIu64 ": %" PRIu64 " outputs are equal"
                     " (not compared: %" PRIu64 " trimmed, %" PRIu64 " not published yet)\n",
           report->begin_offset, report->equal, report->trimmed, report->unpublished);
}

static int report_show(bool is_json, const struct replay_file *file, int status)
{
    const struct replay_report *report = &file->report;
    char ending[64], text[CONTROL_TEXT_BYTES + 128];
    (void)snprintf(ending, sizeof(ending),
                   WIFSIGNALED(status) ? "was ended by signal %d" : "exited with code %d",
                   WIFSIGNALED(status) ? WTERMSIG(status) : WEXITSTATUS(status));
    if (report->state == REPORT_UNOPENED)
        return cli_fail(CLI_FAILED, LEAT_ENOTFOUND,
                        "service replay: the program %s, and never opened the service '%s'", ending,
                        report->name);
    if (file->extension.history_path[0] && !file->extension.is_known)
        return cli_fail(CLI_FAILED, LEAT_EVERSION,
                        "service replay: --history needs a program with libleat-service 0.6");
    bool has_ended = report->state == REPORT_ENDED,
         has_fault = has_ended && report->fault.kind != FAULT_NONE;
    int error = has_ended ? report->error : LEAT_ECLOSED;
    uint64_t offset = has_fault ? report->fault.offset : report->offset;
    if (has_ended)
        (void)snprintf(text, sizeof(text), "service replay: %.*s", (int)CONTROL_TEXT_BYTES,
                       report->fault.text);
    else if (report->fault.input_kind == LEAT_INPUT_TIMER ||
             report->fault.input_kind == LEAT_INPUT_SESSION_CLOSE)
        (void)snprintf(text, sizeof(text),
                       "service replay: the program %s at offset %" PRIu64
                       ". To skip that input, run 'leat service skip %.249s %" PRIu64
                       " --%s %" PRIu64 "'",
                       ending, offset, report->name, offset,
                       report->fault.input_kind == LEAT_INPUT_TIMER ? "timer" : "session",
                       report->fault.input_id);
    else
        (void)snprintf(text, sizeof(text), "service replay: the program %s at offset %" PRIu64,
                       ending, offset);
    counts_show(is_json, file);
    if (has_fault || !has_ended)
        command_show(is_json, report, offset);
    if (has_fault && error == LEAT_EDIFFERS)
        outputs_show(is_json, report);
    if (is_json && error != LEAT_OK) {
        printf(",\"offset\":%" PRIu64 ",\"error\":\"%s\",", offset, leat_error_name(error));
        service_put_bytes("text", (struct span){text, strlen(text)});
    }
    if (is_json)
        puts("}");
    (void)fflush(stdout);
    if (error == LEAT_OK && status != 0)
        cli_say(CLI_OK, "warning: service replay: after the replay, the program %s", ending);
    return error == LEAT_OK ? CLI_OK : cli_say(CLI_FAILED, "%s", text);
}

/* ---- running ---- */

static struct sigaction usual_interrupt;
static volatile sig_atomic_t has_typed_interrupt;

/* A terminal sends Ctrl-C to the program too, which decides whether it ends. A debugger does not.
 */
static void on_interrupt(int number, siginfo_t *info, void *context)
{
    (void)context;
    if (info->si_code == SI_KERNEL)
        has_typed_interrupt = 1;
    else
        usual_interrupt.sa_handler(number);
}

static pid_t program_start(const struct cli_common *common, const char *report_path,
                           const char *socket)
{
    pid_t child = launch_fork(SIGKILL);
    if (child != 0)
        return child;
    char **words = calloc((size_t)common->operand_count, sizeof(*words));
    if (words && setenv(REPORT_VARIABLE, report_path, 1) == 0 &&
        setenv("LEAT_SOCKET", socket, 1) == 0 && dup2(STDERR_FILENO, STDOUT_FILENO) >= 0) {
        memcpy(words, common->operands + 1, (size_t)(common->operand_count - 1) * sizeof(*words));
        execvp(common->operands[1], words);
    }
    _exit(cli_say(127, "service replay: cannot run %s: %s", common->operands[1], strerror(errno)));
}

/* `filter` is NULL without --history. */
static int program_run(const struct cli_common *common, const char *report_path,
                       struct replay_file *file, struct history_filter *filter)
{
    char path[sizeof(file->extension.history_path)];
    int pipe = -1;
    (void)snprintf(path, sizeof(path), "%s.history", report_path);
    if (filter && mkfifo(path, 0600) != 0)
        return cli_fail(CLI_FAILED, LEAT_ESYSTEM, "service replay: cannot create %s: %s", path,
                        strerror(errno));
    if (filter) {
        memcpy(file->extension.history_path, path, sizeof(path));
        pipe = open(path, O_RDWR | O_NONBLOCK | O_CLOEXEC);
    }
    pid_t child =
        !filter || pipe >= 0 ? program_start(common, report_path, file->report.socket) : -1;
    if (filter && !replay_history_print(filter, pipe, child) && child > 0)
        (void)kill(child, SIGKILL);
    int status = scratch_wait(child);
    if (pipe >= 0)
        close(pipe);
    if (filter)
        unlink(path);
    /* main() tells of lost output, unless its reader has gone. */
    return ferror(stdout) ? CLI_OK : report_show(common->json, file, status);
}

static int replay_run(const struct cli_common *common, const char *socket, uint64_t snapshot_offset,
                      struct history_filter *filter)
{
    char path[] = "/dev/shm/leat-replay-XXXXXX";
    struct replay_file *shared = MAP_FAILED;
    int file = mkstemp(path), exit_code;
    if (file >= 0 && ftruncate(file, sizeof(*shared)) == 0)
        shared = mmap(NULL, sizeof(*shared), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    if (shared == MAP_FAILED) {
        exit_code = cli_fail(CLI_FAILED, LEAT_ESYSTEM, "service replay: cannot create %s: %s", path,
                             strerror(errno));
    } else {
        struct replay_report *report = &shared->report;
        report->format = REPORT_FORMAT;
        report->snapshot_offset = snapshot_offset;
        (void)snprintf(report->name, sizeof(report->name), "%s", common->operands[0]);
        (void)snprintf(report->socket, sizeof(report->socket), "%s", socket);
        const struct sigaction action = {.sa_sigaction = on_interrupt,
                                         .sa_flags = SA_SIGINFO | SA_RESTART};
        (void)sigaction(SIGINT, &action, &usual_interrupt);
        exit_code = program_run(common, path, shared, filter);
        (void)sigaction(SIGINT, &usual_interrupt, NULL);
        cli_interrupted |= has_typed_interrupt && report->fault.kind == FAULT_NONE;
        munmap(shared, sizeof(*shared));
    }
    if (file >= 0) {
        close(file);
        unlink(path);
    }
    return cli_interrupted && exit_code != CLI_OK ? CLI_INTERRUPTED : exit_code;
}

int cli_service_replay(int count, char **arguments)
{
    struct cli_common common = {.name = "service replay", .help = help};
    struct scratch scratch = {0};
    struct listed_service service;
    const char *backup = NULL, *key_file = NULL;
    uint64_t snapshot_offset = 0;
    struct history_filter filter = {0};
    bool has_history = false;
    const struct cli_option options[] = {{"backup", CLI_TEXT, &backup, NULL},
                                         {"key-file", CLI_TEXT, &key_file, NULL},
                                         {"from-snapshot", CLI_NUMBER, &snapshot_offset, NULL},
                                         {"history", CLI_FLAG, &has_history, NULL},
                                         HISTORY_FILTER_OPTIONS(filter)};
    int exit_code = cli_read(&common, options, COUNT(options), count, arguments);
    if (common.done)
        return exit_code;
    if (common.operand_count < 2)
        return cli_usage(&common, "expected NAME, then -- and a PROGRAM");
    if (key_file && !backup)
        return cli_usage(&common, "--key-file needs --backup");
    if (history_filter_is_given(&filter) && !has_history)
        return cli_usage(
            &common, "--from, --to, --user, --session, --match, --rejected, -n and --count need "
                     "--history. --from-snapshot sets where the replay starts");
    if ((exit_code = history_filter_finish(&common, &filter)) != CLI_OK)
        return exit_code;
    if (filter.from.kind == CLI_START_END)
        return cli_usage(&common, "--from is end, expected start, an offset or a time");
    exit_code = backup ? scratch_restore(&scratch, common.operands[0], backup, key_file)
                       : service_find(&common, &service);
    if (exit_code == CLI_OK)
        exit_code = replay_run(&common, backup ? scratch.socket : cli_socket_path(&common),
                               snapshot_offset, has_history ? &filter : NULL);
    scratch_end(&scratch);
    return exit_code;
}
