/* SPDX-License-Identifier: Apache-2.0
 *
 * The driver under `leat service replay`. It applies the commands that exist at its start, compares
 * each output with the published one, and writes only to the report (report.h).
 */
#include <fcntl.h>
#include <inttypes.h>
#include <sys/mman.h>
#include <unistd.h>

#include "leat/owner.h"
#include "server/report.h"
#include "server/server_private.h"

#define REPLAY_STEP_NS (60 * SECOND)

struct replay {
    struct leat_server server;
    struct replay_report *report;
    struct replay_extension *extension; /* NULL: the tool is older */
    int history;                        /* the extension's pipe, if machine.observe is set */
    struct leat_reader *commands, *outputs;
    uint64_t output_end;
    struct store store;
};

static struct replay_report *report_map(bool *ret_is_extended)
{
    const char *path = secure_getenv(REPORT_VARIABLE);
    int file = path ? open(path, O_RDWR | O_CLOEXEC) : -1;
    void *bytes = MAP_FAILED;
    if (file < 0)
        return NULL;
    off_t length = lseek(file, 0, SEEK_END);
    *ret_is_extended = length >= (off_t)sizeof(struct replay_file);
    if (length >= (off_t)sizeof(struct replay_report))
        bytes = mmap(NULL, sizeof(struct replay_file), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    close(file);
    return bytes != MAP_FAILED ? bytes : NULL;
}

/* Nothing is buffered, so the tool has every earlier command when the program crashes or pauses. */
static void history_write(struct machine *machine, int16_t error, struct span reply)
{
    const struct replay *replay =
        (const struct replay *)((const char *)machine - offsetof(struct replay, server.first));
    const struct command *command = &machine->command;
    const struct session *caller = machine->caller;
    const struct replayed_command head = {.offset = command->offset,
                                          .time_ns = command->time_ns,
                                          .session = caller ? caller->id : 0,
                                          .user = caller ? (uint32_t)caller->user : 0,
                                          .error = error,
                                          .has_key = command->key.data != NULL,
                                          .has_reply = caller || reply.data,
                                          .key_bytes = (uint32_t)command->key.length,
                                          .command_bytes = (uint32_t)command->value.length,
                                          .reply_bytes = (uint32_t)reply.length};
    const struct span parts[] = {{&head, sizeof(head)}, command->key, command->value, reply};
    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++)
        (void)image_write(replay->history, parts[i]); /* it fails only if the tool has gone */
}

static int extension_open(struct replay *replay)
{
    struct replay_extension *extension = &((struct replay_file *)replay->report)->extension;
    replay->extension = extension;
    extension->is_known = 1;
    if (!extension->history_path[0])
        return LEAT_OK;
    replay->history = open(extension->history_path, O_WRONLY | O_CLOEXEC);
    if (replay->history < 0)
        return server_explain(&replay->server, LEAT_ESYSTEM, "cannot open the pipe for --history");
    replay->server.first.observe = history_write;
    return LEAT_OK;
}

static int replay_open(struct leat_server *server, const struct leat_server_options *options)
{
    struct replay *replay = (struct replay *)server;
    bool is_extended = false;
    struct replay_report *report = replay->report = report_map(&is_extended);
    if (!report || report->format != REPORT_FORMAT)
        return server_explain(server, LEAT_EINVAL,
                              "$" REPORT_VARIABLE
                              " names no report of this release's 'leat service replay'");
    if (!options->name || strcmp(options->name, report->name) != 0 ||
        report->state != REPORT_UNOPENED) {
        fault_write(&server->fault, FAULT_NONE, 0, "this replay serves only '%s', and only once",
                    report->name);
        return LEAT_EINVAL;
    }
    const struct leat_options attach = {.socket =
                                            report->socket[0] ? report->socket : options->socket};
    int rc = store_open(&replay->store, &attach, report->name, REPLAY_STEP_NS);
    if (rc != LEAT_OK)
        return server_explain(server, rc, store_why(&replay->store, rc));
    if (is_extended && (rc = extension_open(replay)) != LEAT_OK)
        return rc;
    report->state = REPORT_RUNNING;
    server->trace = &report->fault;
    return LEAT_OK;
}

static int choose_base(struct replay *replay, struct snapshot *base)
{
    struct store *store = &replay->store;
    uint64_t wanted = replay->report->snapshot_offset;
    for (uint64_t i = 0; i <= (replay->server.has_snapshots ? store->control.snapshot_count : 0);
         i++) {
        *base = i > 0 ? store->control.snapshots[i - 1] : (struct snapshot){0};
        int rc = wanted == 0 || wanted == base->progress.offset
                     ? store_has_history(store, &base->progress)
                     : 0;
        if (rc != 0 && rc != LEAT_ETRIMMED)
            return rc < 0 ? rc : LEAT_OK;
    }
    if (wanted == 0)
        return store_explain(store, LEAT_ETRIMMED,
                             "the first commands are trimmed, and no snapshot can be used");
    return store_explain(store, LEAT_ENOTFOUND, "there is no usable snapshot at offset %" PRIu64,
                         wanted);
}

/* The output's end is asked for first, so that all of it stems from the commands that are read. */
static int replay_begin(struct replay *replay, struct leat_input *input)
{
    struct store *store = &replay->store;
    struct snapshot base = {0};
    int file = -1, rc = control_load(store);
    if (rc == LEAT_OK)
        rc = store_end(store, STORE_OUT, &replay->output_end);
    if (rc == LEAT_OK)
        rc = store_end(store, STORE_IN, &replay->report->end_offset);
    if (rc == LEAT_OK)
        rc = choose_base(replay, &base);
    if (rc == LEAT_OK)
        rc = leat_reader_open(store->client, store->logs[STORE_IN], LEAT_FROM_OFFSET,
                              base.progress.offset, LEAT_ACK_DURABLE | LEAT_READ_UNCHECKED,
                              &replay->commands);
    if (rc == LEAT_OK)
        rc = leat_reader_open(store->client, store->logs[STORE_OUT], LEAT_FROM_OFFSET,
                              base.progress.output_offset, LEAT_ACK_DURABLE | LEAT_READ_UNCHECKED,
                              &replay->outputs);
    if (rc == LEAT_OK && base.id != 0)
        rc = file = snapshot_fetch(store, &base, (struct store_pulse){0}, (struct store_pulse){0});
    if (rc < 0)
        return server_explain(&replay->server, rc, store_why(store, rc));
    replay->report->begin_offset = replay->report->offset = base.progress.offset;
    replay->server.first.amendments = store->control.amendments;
    replay->server.first.first_format = store->control.first_format;
    return server_give_restore(&replay->server, file, base.is_marked, input);
}

static void report_output(struct report_output *to, struct span stored)
{
    to->length = stored.length = lesser(stored.length, sizeof(to->stored));
    span_put(to->stored, stored);
}

/* Compares the published output at the outbox's offset. Returns 0 if that is trimmed, or 1. */
static int compare_first(struct replay *replay)
{
    const struct machine *machine = &replay->server.first;
    uint64_t offset = outbox_offset(machine);
    struct leat_record record;
    int rc;
    do {
        if (leat_reader_offset(replay->outputs) > offset)
            return 0;
        rc = leat_reader_wait(replay->outputs, REPLAY_STEP_NS, &record);
    } while (rc == LEAT_ETRIMMED || (rc == LEAT_OK && record.offset != offset));
    if (rc != LEAT_OK)
        return rc;
    struct span published = stored_message(replay->outputs),
                own = produced_span(outbox_first(machine));
    if (own.length > 0 && span_equals(published, own))
        return 1;
    fault_of_mismatch(&replay->server.fault, machine, output_decode(published), "in the log");
    report_output(&replay->report->published, published);
    report_output(&replay->report->replayed, own);
    return LEAT_EDIFFERS;
}

static int replay_drain(struct leat_server *server)
{
    struct replay *replay = (struct replay *)server;
    struct replay_report *report = replay->report;
    struct machine *machine = server->machine;
    int rc;
    for (; outbox_first(machine); outbox_drop_first(machine)) {
        if (outbox_offset(machine) >= replay->output_end)
            report->unpublished++;
        else if ((rc = compare_first(replay)) < 0)
            return rc;
        else
            ++*(rc == 1 ? &report->equal : &report->trimmed);
    }
    return 1;
}

static int replay_next(struct leat_server *server, struct leat_input *input)
{
    struct replay *replay = (struct replay *)server;
    struct replay_report *report = replay->report;
    struct machine *machine = server->machine;
    struct leat_record record;
    int rc;
    if (!replay->commands)
        return replay_begin(replay, input);
    if ((rc = replay_drain(server)) < 0)
        return rc;
    report->offset = machine->progress.offset;
    if (replay->extension)
        replay->extension->commands = machine->commands;
    if (report->offset >= report->end_offset) {
        if (outbox_offset(machine) >= replay->output_end)
            return server_explain(server, LEAT_EEND, "the replay is complete");
        rc = compare_first(replay);
        return rc < 0 ? rc
                      : server_explain(server, LEAT_EDIFFERS,
                                       "the replay gives fewer outputs than were published");
    }
    if ((rc = leat_reader_wait(replay->commands, REPLAY_STEP_NS, &record)) != LEAT_OK)
        return rc;
    command_read(replay->commands, &record, machine->progress.format, &machine->command);
    machine_begin(machine);
    return DRIVER_BEGAN;
}

static int replay_file_done(struct leat_server *server, uint32_t kind, const struct fault *fault)
{
    (void)server;
    (void)kind;
    return fault ? LEAT_EREJECTED : LEAT_OK;
}

static void replay_stopping(struct leat_server *server)
{
    struct replay_report *report = ((struct replay *)server)->report;
    if (!server->fault.text[0])
        server_explain(server, server->error, leat_error_text(server->error));
    report->fault = server->fault;
    report->error = server->error;
    if (server->error == LEAT_EEND)
        report->error = atomic_load(&server->is_asked_to_stop) ? LEAT_ECLOSED : LEAT_OK;
    report->state = REPORT_ENDED;
}

static void replay_close(struct leat_server *server)
{
    struct replay *replay = (struct replay *)server;
    leat_reader_close(replay->commands);
    leat_reader_close(replay->outputs);
    store_close(&replay->store);
    if (server->first.observe)
        close(replay->history);
    if (replay->report)
        munmap(replay->report, sizeof(struct replay_file));
}

const struct driver replay_driver = {.server_bytes = sizeof(struct replay),
                                     .open = replay_open,
                                     .next = replay_next,
                                     .drain = replay_drain,
                                     .file_done = replay_file_done,
                                     .stopping = replay_stopping,
                                     .close = replay_close};
