/* SPDX-License-Identifier: Apache-2.0
 *
 * The four logs of a service in a backup (docs/internals/backup.md). One pass copies them so that
 * they agree. With --until, or after one of them could not be copied, the commands decide: the
 * output and the control record are cut back to them. Tests: tests/apps/test_service_backup.py.
 */
#include <stdio.h>
#include <stdlib.h>

#include "backup/backup.h"
#include "base/layout/run.h"
#include "store/store.h"

#define LACK "a snapshot of its service, with the commands that follow it"

bool backup_service_topic(const struct backup_log *marker, unsigned part,
                          char ret_name[LEAT_TITLE_BYTES])
{
    const char *title = marker->title.name, *dot = strrchr(title, '.');
    if (part >= STORE_LOGS || !dot || !backup_service_flag(marker))
        return false;
    (void)snprintf(ret_name, LEAT_TITLE_BYTES, "%.*s%s", (int)(dot - title), title,
                   store_suffixes[part]);
    return true;
}

/* Finds the selected partitions of the service whose commands are `commands`. A service's logs are
 * created in this order, and before those of a later service with its name. */
static bool service_logs(struct backup *backup, struct backup_log *commands,
                         struct backup_log *logs[STORE_LOGS])
{
    char topic[LEAT_TITLE_BYTES], stem[LEAT_NAME_BYTES];
    if (commands->label.role != LEAT_LABEL_PARTITION ||
        backup_service_flag(commands) != LEAT_LABEL_COMMANDS)
        return false;
    const struct backup_log *marker = backup_parent(backup, commands);
    unsigned part = 0;
    for (struct backup_log *log = commands; log < backup->logs + backup->log_count && marker &&
                                            backup_service_topic(marker, part, topic);
         log++) {
        leat_name_stem(topic, stem);
        if (log != commands && strcmp(log->entry.name, commands->entry.name) == 0)
            break;
        if (log->selected && backup_service_flag(log) &&
            leat_partition_parse(log->entry.name, stem) == 0)
            logs[part++] = log;
    }
    return part == STORE_LOGS;
}

static struct command record_of(const struct leat_record *record)
{
    struct command command = {.time_ns = record->time_ns};
    const uint8_t *bytes = record->data;
    if (record->length >= sizeof(struct tagged)) {
        memcpy(&command.tag, bytes + offsetof(struct tagged, tag), sizeof(command.tag));
        command.value =
            (struct span){bytes + sizeof(struct tagged), record->length - sizeof(struct tagged)};
    }
    return command;
}

/* Applies the records from the last whole one on. If this release cannot read them, the result is
 * zeros and `ret_is_known` is false. */
static int control_read(struct backup *backup, struct backup_log *log, struct control *control,
                        bool *ret_is_known)
{
    struct chunk_reader reader = {.backup = backup, .log = log, .offset = log->end_offset - 1};
    struct leat_record record = {0};
    bool is_known = log->end_offset > log->first_offset;
    int exit_code = is_known ? chunk_read(&reader, &record) : CLI_OK;
    struct command command = record_of(&record);
    uint64_t distance = control_distance(&command.tag);
    chunk_reader_end(&reader);
    is_known &= distance < log->end_offset - log->first_offset;
    reader = (struct chunk_reader){
        .backup = backup, .log = log, .offset = log->end_offset - 1 - distance};
    if (is_known)
        log->oldest_offset = lesser(log->oldest_offset, reader.offset);
    while (is_known && exit_code == CLI_OK && reader.offset < log->end_offset) {
        exit_code = chunk_read(&reader, &record);
        command = record_of(&record);
        is_known = control_decode(control, &command.tag, command.value, command.time_ns);
    }
    chunk_reader_end(&reader);
    if (!is_known)
        memset(control, 0, sizeof(*control));
    *ret_is_known = is_known;
    return exit_code;
}

/* The restore writes this whole record in the place of the last one. */
static void control_replace(struct backup_log *log, struct control *control)
{
    static const struct control zeros;
    static uint8_t encoded[CONTROL_RECORD_BYTES];
    struct tag tag;
    control->format = SERVICE_FORMAT;
    size_t length = control_encode(&zeros, 0, control, &tag, encoded);
    const struct tagged head = tagged_of(tag);
    log->last_bytes = sizeof(head) + length;
    log->last = backup_grow(log->last, log->last_bytes);
    span_put(span_put(log->last, (struct span){&head, sizeof(head)}),
             (struct span){encoded, length});
}

/* ---- logs of one pass ---- */

static bool reach_back(struct backup_log *log, uint64_t offset)
{
    if (offset >= log->first_offset)
        log->oldest_offset = lesser(log->oldest_offset, offset);
    return offset >= log->first_offset;
}

/* Without a cut, the service may have trimmed what an older control record names. A process checks
 * a snapshot against the command before it. */
static bool has_named(struct backup_log *const logs[STORE_LOGS], const struct control *control)
{
    return reach_back(logs[STORE_IN], control->floor_offset - (control->floor_offset > 0)) &&
           (control->snapshot_count == 0 ||
            reach_back(logs[STORE_SNAP], control->snapshots[0].piece_offset));
}

/* ---- logs of different times ---- */

static int output_cut(struct backup *backup, struct backup_log *log, uint64_t command_end)
{
    struct chunk_reader reader = {.backup = backup, .log = log, .offset = log->oldest_offset};
    struct leat_record record;
    uint64_t end = reader.offset;
    int exit_code = CLI_OK;
    while (reader.offset < log->end_offset &&
           (exit_code = chunk_read(&reader, &record)) == CLI_OK) {
        struct leat_run_reader run;
        uint32_t count =
            reader.traits.is_compressed ? leat_run_open(&run, record.data, record.length) : 0;
        for (uint32_t i = 0; i < count; i++) {
            if (leat_run_next(&run, LEAT_RUN_OF_OUTPUT).tag.command_offset < command_end)
                end = record.offset + i + 1;
        }
        if (count == 0 &&
            output_decode((struct span){record.data, record.length}).head.command_offset <
                command_end)
            end = reader.offset;
    }
    chunk_reader_end(&reader);
    log->end_offset = end;
    return exit_code;
}

static bool snapshot_fits(struct backup_log *const logs[STORE_LOGS],
                          const struct snapshot *snapshot)
{
    uint64_t pieces = (snapshot->bytes + STORE_PIECE_BYTES - 1) / STORE_PIECE_BYTES;
    return snapshot->progress.offset <= logs[STORE_IN]->end_offset &&
           snapshot->progress.output_offset <= logs[STORE_OUT]->end_offset &&
           snapshot->piece_offset + pieces <= logs[STORE_SNAP]->end_offset &&
           reach_back(logs[STORE_IN], snapshot->progress.offset - 1) &&
           reach_back(logs[STORE_SNAP], snapshot->piece_offset);
}

/* The processes find a fault again if its cause is restored. False: no state can be loaded. */
static bool control_cut(struct backup_log *const logs[STORE_LOGS], struct control *control)
{
    struct amendments *all = &control->amendments;
    uint64_t kept = 0;
    for (uint64_t i = control->snapshot_count; i-- > 0;) {
        if (!snapshot_fits(logs, &control->snapshots[i]))
            control_drop_snapshot(control, i);
    }
    for (const struct amendment *item = all->items; item < all->items + all->count; item++) {
        if (item->kind == AMEND_SKIP ? item->offset < logs[STORE_IN]->end_offset
                                     : item->value <= logs[STORE_OUT]->end_offset)
            all->items[kept++] = *item;
    }
    all->count = kept;
    control->halt = control->failure = control->trouble = (struct fault){0};
    control->dissent = control->fatal_take = control->fatal_load = (struct fault){0};
    control->wanted_offset = control->taker = control->due_ns = control->rest_ns = 0;
    control->timer_offset = control->timer_ns = 0;
    memset(control->members, 0, sizeof(control->members));
    bool has_all = reach_back(logs[STORE_IN], 0);
    control->floor_offset = has_all ? 0 : control->snapshots[0].progress.offset;
    return has_all || control->snapshot_count > 0;
}

static int service_join(struct backup *backup, struct backup_log *commands, bool may_cut,
                        const char **ret_lack)
{
    static struct control control;
    struct backup_log *logs[STORE_LOGS];
    bool is_one_pass = !backup->has_until;
    if (!service_logs(backup, commands, logs))
        return CLI_OK;
    for (unsigned i = 0; i < STORE_LOGS; i++)
        is_one_pass &= logs[i]->copied_ns == commands->copied_ns;
    bool is_known;
    int exit_code = control_read(backup, logs[STORE_CTL], &control, &is_known);
    if (exit_code != CLI_OK || (is_one_pass && (!is_known || has_named(logs, &control))))
        return exit_code;
    if (!may_cut) { /* the state at a cut is the cluster's, however poor */
        *ret_lack = is_one_pass && backup->lacks_cut ? LACK : NULL;
        return CLI_OK;
    }
    exit_code = output_cut(backup, logs[STORE_OUT], commands->end_offset);
    *ret_lack = control_cut(logs, &control) ? NULL : LACK;
    if (is_known)
        control_replace(logs[STORE_CTL], &control);
    return exit_code;
}

/* A snapshot's commands can begin within a run, which is restored whole. */
int backup_join_service(struct backup *backup, struct backup_log *commands, bool may_cut,
                        const char **ret_lack)
{
    uint64_t oldest_offset = commands->oldest_offset;
    int exit_code = service_join(backup, commands, may_cut, ret_lack);
    return exit_code == CLI_OK && commands->oldest_offset < oldest_offset
               ? backup_begin_at(backup, commands, commands->oldest_offset)
               : exit_code;
}
