/* SPDX-License-Identifier: Apache-2.0
 *
 * A run: consecutive records of a service's commands or output, as the payload of one COMPRESSED
 * frame (docs/internals/format.md). An entry stores only the fields that do not follow from
 * the entries before it.
 *
 * Any caller can append any bytes, so decoding never fails. An entry that does not fit reads as an
 * empty tick, and so do all behind it. Every offset therefore has a record, which is the same for
 * every reader. Any thread. Tests: tests/fuzz/run.c.
 */
#ifndef LEAT_BASE_RUN_H
#define LEAT_BASE_RUN_H

#include "base/layout/keyed.h"

#define LEAT_RUN_RECORDS     1024u      /* that a writer puts into one run, at most */
#define LEAT_RUN_FIELD_BYTES UINT16_MAX /* the longest key or value */
#define LEAT_RUN_ENTRY_BYTES 40u        /* the most that an entry takes beside them */
#define LEAT_RUN_KIND_TICK   5u

#define LEAT_RUN_INLINE static inline __attribute__((always_inline))

/* Encoding 0 is Kafka's (leat/owner.h). */
enum leat_run_encoding { LEAT_RUN_OF_COMMANDS = 1, LEAT_RUN_OF_OUTPUT = 2 };

/* A keyed record's prefix and key. The entries are its value. */
struct leat_run_head {
    struct leat_keyed_prefix prefix;
    uint16_t last_index; /* the number of records, less one */
    uint16_t encoding;
    uint8_t flags; /* of each command's tag. The leader sets this and `user` (SR4) */
    uint8_t reserved[3];
    uint32_t user;
};

/* The fields that `flags` names follow in the flags' order, then the key, and then the value. */
struct leat_run_entry {
    uint16_t value_bytes;
    uint8_t kind;
    uint8_t flags; /* enum leat_run_flag */
};

enum leat_run_flag {
    /* The number is 0, and so is the session unless it follows. Without this flag, the entry has
     * the session of the last numbered entry, and the next number. */
    LEAT_RUN_UNNUMBERED = 1,
    LEAT_RUN_SESSION = 2,  /* the session (8 bytes), and in a numbered entry the number (8) */
    LEAT_RUN_ERROR = 4,    /* 2 bytes */
    LEAT_RUN_DEADLINE = 8, /* 8 bytes; only commands */
    /* Only output: */
    LEAT_RUN_KEY = 16,  /* its length (2) */
    LEAT_RUN_NEAR = 32, /* a later command: how much later (1), and its hash (8) */
    LEAT_RUN_FAR = 64,  /* any other command: its offset (8) and its hash (8) */
};

/* The value of a record's header. A command's ends before `command_offset`. */
struct leat_run_tag {
    uint8_t kind, flags;
    int16_t error;
    uint32_t user;
    uint64_t session, number;
    uint64_t command_offset, command_hash;
};

_Static_assert(sizeof(struct leat_run_head) == 24 && sizeof(struct leat_run_entry) == 4 &&
                   sizeof(struct leat_run_tag) == 40,
               "stored formats");

struct leat_run_record {
    struct leat_run_tag tag;
    uint64_t deadline_ns; /* 0: none */
    const void *key;      /* NULL: none */
    const void *value;
    size_t key_bytes, value_bytes;
};

/* What the next entry may leave out. A run begins with zeros. */
struct leat_run_context {
    uint64_t session, number, command_offset, command_hash;
};

/* ---- reading ---- */

struct leat_run_reader {
    const uint8_t *at, *end;
    struct leat_run_head head;
    struct leat_run_context context;
};

static inline struct leat_run_head leat_run_head_of(enum leat_run_encoding encoding, uint32_t count)
{
    return (struct leat_run_head){
        .prefix = {.value_at = sizeof(struct leat_run_head),
                   .flags = LEAT_KEYED_HAS_KEY,
                   .key_bytes = sizeof(struct leat_run_head) - sizeof(struct leat_keyed_prefix)},
        .last_index = (uint16_t)(count - 1),
        .encoding = (uint16_t)encoding};
}

/* Returns the number of records, or 0 if the payload is no run. */
static inline uint32_t leat_run_open(struct leat_run_reader *reader, const void *payload,
                                     size_t payload_bytes)
{
    const struct leat_run_head form = leat_run_head_of(LEAT_RUN_OF_COMMANDS, 1);
    struct leat_run_head head;
    if (payload_bytes < sizeof(head))
        return 0;
    memcpy(&head, payload, sizeof(head));
    if (memcmp(&head.prefix, &form.prefix, sizeof(form.prefix)) != 0 ||
        (head.encoding != LEAT_RUN_OF_COMMANDS && head.encoding != LEAT_RUN_OF_OUTPUT))
        return 0;
    *reader = (struct leat_run_reader){.at = (const uint8_t *)payload + sizeof(head),
                                       .end = (const uint8_t *)payload + payload_bytes,
                                       .head = head};
    return head.last_index + 1u;
}

LEAT_RUN_INLINE bool leat_run_take(struct leat_run_reader *reader, void *to, size_t bytes)
{
    if ((size_t)(reader->end - reader->at) < bytes)
        return false;
    memcpy(to, reader->at, bytes);
    reader->at += bytes;
    return true;
}

/* The fields that most entries lack. */
LEAT_RUN_INLINE bool leat_run_take_rare(struct leat_run_reader *reader, unsigned flags,
                                        struct leat_run_record *record)
{
    struct leat_run_tag *tag = &record->tag;
    if (flags & LEAT_RUN_UNNUMBERED)
        tag->session = tag->number = 0;
    if ((flags & LEAT_RUN_SESSION) &&
        !(leat_run_take(reader, &tag->session, 8) &&
          ((flags & LEAT_RUN_UNNUMBERED) || leat_run_take(reader, &tag->number, 8))))
        return false;
    return (!(flags & LEAT_RUN_ERROR) || leat_run_take(reader, &tag->error, 2)) &&
           (!(flags & LEAT_RUN_DEADLINE) || leat_run_take(reader, &record->deadline_ns, 8));
}

LEAT_RUN_INLINE bool leat_run_take_output(struct leat_run_reader *reader, unsigned flags,
                                          struct leat_run_record *record)
{
    struct leat_run_context *context = &reader->context;
    uint16_t key_bytes = 0;
    uint8_t distance = 0;
    if (((flags & LEAT_RUN_KEY) && !leat_run_take(reader, &key_bytes, 2)) ||
        ((flags & LEAT_RUN_NEAR) && !leat_run_take(reader, &distance, 1)) ||
        ((flags & LEAT_RUN_FAR) && !leat_run_take(reader, &context->command_offset, 8)) ||
        ((flags & (LEAT_RUN_NEAR | LEAT_RUN_FAR)) &&
         !leat_run_take(reader, &context->command_hash, 8)))
        return false;
    record->tag.command_offset = context->command_offset += distance;
    record->tag.command_hash = context->command_hash;
    record->key = flags & LEAT_RUN_KEY ? reader->at : NULL;
    record->key_bytes = key_bytes;
    return true;
}

/* Once for each record. `encoding` is the head's; a constant makes the code shorter. */
LEAT_RUN_INLINE struct leat_run_record leat_run_next(struct leat_run_reader *reader,
                                                     enum leat_run_encoding encoding)
{
    const bool is_output = encoding == LEAT_RUN_OF_OUTPUT;
    const unsigned rare = LEAT_RUN_UNNUMBERED | LEAT_RUN_SESSION | LEAT_RUN_ERROR |
                          (is_output ? 0 : LEAT_RUN_DEADLINE);
    const unsigned known = rare | (is_output ? LEAT_RUN_KEY | LEAT_RUN_NEAR | LEAT_RUN_FAR : 0);
    struct leat_run_entry entry;
    struct leat_run_record record = {.tag = {.flags = is_output ? 0 : reader->head.flags,
                                             .user = is_output ? 0 : reader->head.user,
                                             .session = reader->context.session,
                                             .number = reader->context.number + 1}};
    if (!leat_run_take(reader, &entry, sizeof(entry)) || (entry.flags & ~known) ||
        ((entry.flags & rare) && !leat_run_take_rare(reader, entry.flags, &record)) ||
        (is_output && !leat_run_take_output(reader, entry.flags, &record)) ||
        (size_t)(reader->end - reader->at) < record.key_bytes + entry.value_bytes) {
        reader->at = reader->end;
        return (struct leat_run_record){
            .tag = {.kind = LEAT_RUN_KIND_TICK, .user = record.tag.user}, .value = reader->end};
    }
    if (!(entry.flags & LEAT_RUN_UNNUMBERED)) {
        reader->context.session = record.tag.session;
        reader->context.number = record.tag.number;
    }
    record.tag.kind = entry.kind;
    record.value = reader->at + record.key_bytes;
    record.value_bytes = entry.value_bytes;
    reader->at += record.key_bytes + entry.value_bytes;
    return record;
}

/* ---- writing ---- */

struct leat_run_writer {
    uint8_t *begin, *at, *end;
    uint32_t count;
    struct leat_run_context context;
};

/* `room_bytes` is more than the head. */
static inline struct leat_run_writer leat_run_begin(uint8_t *room, size_t room_bytes)
{
    return (struct leat_run_writer){
        .begin = room, .at = room + sizeof(struct leat_run_head), .end = room + room_bytes};
}

LEAT_RUN_INLINE uint8_t *leat_run_put(uint8_t *to, const void *from, size_t bytes)
{
    if (bytes > 0)
        memcpy(to, from, bytes);
    return to + bytes;
}

LEAT_RUN_INLINE unsigned leat_run_flags(const struct leat_run_context *context,
                                        enum leat_run_encoding encoding,
                                        const struct leat_run_record *record)
{
    const struct leat_run_tag *tag = &record->tag;
    unsigned flags = tag->error != 0 ? LEAT_RUN_ERROR : 0;
    if (tag->number == 0)
        flags |= LEAT_RUN_UNNUMBERED | (tag->session != 0 ? LEAT_RUN_SESSION : 0);
    else if (tag->session != context->session || tag->number != context->number + 1)
        flags |= LEAT_RUN_SESSION;
    if (encoding == LEAT_RUN_OF_COMMANDS)
        return flags | (record->deadline_ns != 0 ? LEAT_RUN_DEADLINE : 0);
    uint64_t distance = tag->command_offset - context->command_offset;
    if (distance != 0 || tag->command_hash != context->command_hash)
        flags |= distance <= UINT8_MAX ? LEAT_RUN_NEAR : LEAT_RUN_FAR;
    return flags | (record->key ? LEAT_RUN_KEY : 0);
}

/* False: the record does not fit, or has a field that a run cannot hold. */
LEAT_RUN_INLINE bool leat_run_add(struct leat_run_writer *writer, enum leat_run_encoding encoding,
                                  const struct leat_run_record *record)
{
    const struct leat_run_tag *tag = &record->tag;
    struct leat_run_context *context = &writer->context;
    if (writer->count == LEAT_RUN_RECORDS || tag->flags != 0 || tag->user != 0 ||
        (record->key_bytes | record->value_bytes) > LEAT_RUN_FIELD_BYTES ||
        (size_t)(writer->end - writer->at) <
            LEAT_RUN_ENTRY_BYTES + record->key_bytes + record->value_bytes)
        return false;
    const unsigned flags = leat_run_flags(context, encoding, record);
    const struct leat_run_entry entry = {(uint16_t)record->value_bytes, tag->kind, (uint8_t)flags};
    uint8_t *to = leat_run_put(writer->at, &entry, sizeof(entry));
    if (flags & LEAT_RUN_SESSION)
        to = leat_run_put(to, &tag->session, 8);
    if ((flags & (LEAT_RUN_SESSION | LEAT_RUN_UNNUMBERED)) == LEAT_RUN_SESSION)
        to = leat_run_put(to, &tag->number, 8);
    if (flags & LEAT_RUN_ERROR)
        to = leat_run_put(to, &tag->error, 2);
    if (flags & LEAT_RUN_DEADLINE)
        to = leat_run_put(to, &record->deadline_ns, 8);
    if (flags & LEAT_RUN_KEY)
        to = leat_run_put(to, &(uint16_t){(uint16_t)record->key_bytes}, 2);
    if (flags & LEAT_RUN_NEAR)
        *to++ = (uint8_t)(tag->command_offset - context->command_offset);
    if (flags & LEAT_RUN_FAR)
        to = leat_run_put(to, &tag->command_offset, 8);
    if (flags & (LEAT_RUN_NEAR | LEAT_RUN_FAR)) {
        to = leat_run_put(to, &tag->command_hash, 8);
        context->command_offset = tag->command_offset;
        context->command_hash = tag->command_hash;
    }
    if (!(flags & LEAT_RUN_UNNUMBERED)) {
        context->session = tag->session;
        context->number = tag->number;
    }
    if (flags & LEAT_RUN_KEY)
        to = leat_run_put(to, record->key, record->key_bytes);
    writer->count++;
    writer->at = leat_run_put(to, record->value, record->value_bytes);
    return true;
}

/* Writes the head for the records so far, which are at least one. Returns the run's length. */
static inline size_t leat_run_end(const struct leat_run_writer *writer,
                                  enum leat_run_encoding encoding)
{
    const struct leat_run_head head = leat_run_head_of(encoding, writer->count);
    memcpy(writer->begin, &head, sizeof(head));
    return (size_t)(writer->at - writer->begin);
}

#endif
