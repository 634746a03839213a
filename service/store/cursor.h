/* SPDX-License-Identifier: Apache-2.0
 *
 * Reads a service's commands or output, and takes each run from libleat in one piece. It gives the
 * same records as an ordinary reader (SR1). Tests: tests/service_sim.
 */
#ifndef LEAT_SERVICE_CURSOR_H
#define LEAT_SERVICE_CURSOR_H

#include "leat/owner.h"
#include "machine/record.h"

struct cursor {
    struct leat_reader *reader; /* NULL: closed */
    struct leat_run_reader run;
    uint64_t offset, end_offset; /* what is left of the run */
    uint64_t time_ns;
};

static inline int cursor_open(struct cursor *cursor, struct leat_client *client, uint32_t log,
                              uint64_t offset, enum leat_ack level)
{
    int rc = leat_reader_open(client, log, LEAT_FROM_OFFSET, offset, level | LEAT_READ_UNCHECKED,
                              &cursor->reader);
    if (rc == LEAT_OK)
        leat_reader_keep_compressed(cursor->reader, LEAT_KEEP_RUNS);
    return rc;
}

static inline void cursor_close(struct cursor *cursor)
{
    leat_reader_close(cursor->reader);
    *cursor = (struct cursor){0};
}

static inline bool cursor_is_in_run(const struct cursor *cursor)
{
    return cursor->offset < cursor->end_offset;
}

/* The run's next entry follows these bytes, which it would not do for a copy of them. */
static inline bool cursor_follows(const struct cursor *cursor, struct span value)
{
    return cursor_is_in_run(cursor) && cursor->run.at == (const uint8_t *)value.data + value.length;
}

/* Reads an ordinary record, or enters a run. */
static inline int cursor_read(struct cursor *cursor, struct leat_record *record)
{
    struct span stored;
    int rc = leat_reader_next(cursor->reader, record);
    if (rc != LEAT_OK ||
        leat_reader_stored(cursor->reader, &stored.data, &stored.length) != LEAT_READ_RUN)
        return rc;
    uint32_t count = leat_run_open(&cursor->run, stored.data, stored.length);
    cursor->offset = record->offset;
    cursor->end_offset = leat_reader_offset(cursor->reader);
    cursor->time_ns = record->time_ns;
    for (; count > cursor->end_offset - cursor->offset; count--)
        (void)leat_run_next(&cursor->run, cursor->run.head.encoding);
    return LEAT_OK;
}

/* The next command of the run, as command_read would give it. */
LEAT_RUN_INLINE void cursor_run_command(struct cursor *cursor, uint64_t format,
                                        struct command *command)
{
    const struct leat_run_record record = leat_run_next(&cursor->run, LEAT_RUN_OF_COMMANDS);
    *command = (struct command){.tag = tag_of_run(&record.tag),
                                .value = {record.value, record.value_bytes},
                                .offset = cursor->offset++,
                                .time_ns = cursor->time_ns,
                                .deadline_ns = record.deadline_ns};
    if (record.deadline_ns != 0 && format < 2) {
        command->tag = (struct tag){0};
        command->deadline_ns = 0;
    }
}

/* These two return as leat_reader_next. */
static inline int cursor_command(struct cursor *cursor, uint64_t format, struct command *command)
{
    struct leat_record record;
    if (!cursor_is_in_run(cursor)) {
        int rc = cursor_read(cursor, &record);
        if (rc == LEAT_OK && !cursor_is_in_run(cursor))
            command_read(cursor->reader, &record, format, command);
        if (rc != LEAT_OK || !cursor_is_in_run(cursor))
            return rc;
    }
    cursor_run_command(cursor, format, command);
    return LEAT_OK;
}

static inline int cursor_output(struct cursor *cursor, struct output *output, uint64_t *ret_offset)
{
    struct leat_record record;
    if (!cursor_is_in_run(cursor)) {
        int rc = cursor_read(cursor, &record);
        if (rc != LEAT_OK)
            return rc;
        if (!cursor_is_in_run(cursor)) {
            *output = output_decode(stored_message(cursor->reader));
            *ret_offset = record.offset;
            return LEAT_OK;
        }
    }
    const struct leat_run_record next = leat_run_next(&cursor->run, LEAT_RUN_OF_OUTPUT);
    *output =
        (struct output){{tag_of_run(&next.tag), next.tag.command_offset, next.tag.command_hash},
                        {next.key, next.key_bytes},
                        {next.value, next.value_bytes}};
    *ret_offset = cursor->offset++;
    return LEAT_OK;
}

/* ---- short cuts for the usual entries. They return false for any other ---- */

struct call_entry {
    bool has_session; /* false: it has the session of the call before it, and the next number */
    int16_t error;
    uint64_t session, number, deadline_ns;
    struct span value;
};

/* Describes the call at `at` of a run. The next entry follows its value. */
LEAT_RUN_INLINE bool run_peek_call(const uint8_t *at, const uint8_t *end,
                                   struct call_entry *ret_call)
{
    struct leat_run_reader run = {.at = at, .end = end};
    struct leat_run_record record = {0};
    struct leat_run_entry entry;
    if (!leat_run_take(&run, &entry, sizeof(entry)) || entry.kind != TAG_CALL ||
        (entry.flags & ~(LEAT_RUN_SESSION | LEAT_RUN_ERROR | LEAT_RUN_DEADLINE)) ||
        (entry.flags != 0 && !leat_run_take_rare(&run, entry.flags, &record)) ||
        (size_t)(end - run.at) < entry.value_bytes)
        return false;
    *ret_call = (struct call_entry){.has_session = entry.flags & LEAT_RUN_SESSION,
                                    .error = record.tag.error,
                                    .session = record.tag.session,
                                    .number = record.tag.number,
                                    .deadline_ns = record.deadline_ns,
                                    .value = {run.at, entry.value_bytes}};
    return true;
}

static inline void cursor_pass_call(struct cursor *cursor, struct span value, uint64_t session,
                                    uint64_t number)
{
    cursor->run.at = (const uint8_t *)value.data + value.length;
    cursor->run.context.session = session;
    cursor->run.context.number = number;
    cursor->offset++;
}

static inline void cursor_pass(struct cursor *cursor, struct span value)
{
    cursor->run.at = (const uint8_t *)value.data + value.length;
    cursor->run.context.number++;
    cursor->offset++;
}

/* Takes a reply without an error, with the session of the one before it and the next number. */
static inline bool cursor_take_reply(struct cursor *cursor, struct span *ret_value)
{
    struct leat_run_reader *run = &cursor->run;
    struct leat_run_entry entry;
    const size_t head_bytes = sizeof(entry) + 1 + sizeof(uint64_t);
    if (!cursor_is_in_run(cursor) || (size_t)(run->end - run->at) < head_bytes)
        return false;
    memcpy(&entry, run->at, sizeof(entry));
    if (entry.kind != TAG_REPLY || entry.flags != LEAT_RUN_NEAR ||
        (size_t)(run->end - run->at) < head_bytes + entry.value_bytes)
        return false;
    run->context.command_offset += run->at[sizeof(entry)];
    memcpy(&run->context.command_hash, run->at + sizeof(entry) + 1, sizeof(uint64_t));
    *ret_value = (struct span){run->at + head_bytes, entry.value_bytes};
    cursor_pass(cursor, *ret_value);
    return true;
}

#endif
