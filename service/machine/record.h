/* SPDX-License-Identifier: Apache-2.0
 *
 * The records that the library writes to a service's topics (docs/internals/services.md). Each is a
 * message whose only header is named "leat" and holds a tag. Only an event has a key.
 */
#ifndef LEAT_SERVICE_RECORD_H
#define LEAT_SERVICE_RECORD_H

#include <stdbool.h>
#include <string.h>

#include "base/layout/run.h"
#include "leat/leat.h"

#define MILLISECOND 1000000ull
#define SECOND      (1000 * MILLISECOND)

#define SERVICE_FORMAT 2u /* the newest */

/* The deterministic test shrinks tables and queues, so that their overflows happen. */
#ifdef SERVICE_SMALL_LIMITS
#define SERVICE_LIMIT(normal, small) (small)
#else
#define SERVICE_LIMIT(normal, small) (normal)
#endif

static inline uint64_t lesser(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static inline uint64_t greater(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static inline uint64_t time_after(uint64_t time_ns, uint64_t span_ns)
{
    return time_ns + lesser(span_ns, UINT64_MAX - time_ns);
}

enum tag_kind {
    TAG_PLAIN = 0, /* never stored: a command without a tag */
    /* NAME.in */
    TAG_CALL = 1,      /* number: of the call */
    TAG_OPEN = 2,      /* number: the session's timeout; value: its label; error: OPEN_ flags */
    TAG_CLOSE = 3,     /* number: enum leat_close_reason */
    TAG_KEEPALIVE = 4, /* number: of the last call */
    TAG_TICK = 5,
    TAG_VERSION = 6, /* number: the version. Needs TAG_BY_OWNER. See also tag_of_format */
    TAG_EVICT = 7,   /* closes the session. Needs TAG_BY_OWNER and format 2 */
    TAG_LIST = 8,    /* asks for the open sessions. Needs the same */
    /* Format 2, with direct replies (stream.h): */
    TAG_USE_RING = 9, /* number: the ring's id */
    TAG_ACK = 10,     /* value: struct acknowledgement */
    TAG_USE_LOG = 11, /* likewise */
    /* Format 2, from a gateway (remote.h): */
    TAG_OPEN_REMOTE = 12, /* number: the timeout; value: struct attachment, then the label */
    TAG_RESUME = 13,      /* value: struct attachment */
    TAG_HEARD = 14,       /* session: the gateway's id; value: one bit for each slot */
    /* NAME.out */
    TAG_REPLY = 16, /* number: of the call */
    TAG_EVENT = 17,
    TAG_OPENED = 18,   /* number: the format, or 0 for format 1 */
    TAG_CLOSED = 19,   /* number: with LEAT_ECLOSED, the enum leat_close_reason; with
 LEAT_EDIFFERS, the last call whose reply was right */
    TAG_VOID = 20,     /* the outputs from the offset `number` up to this one do not count (SV9) */
    TAG_LISTED = 21,   /* number: of the session's last call; value: struct listed_session */
    TAG_LIST_END = 22, /* follows the last TAG_LISTED */
    TAG_FORMAT = 23,   /* number: the format from here on */
    TAG_RING_BEGIN = 24, /* number: the ring that has the session's replies and events from here */
    TAG_RING_BYTES = 25, /* value: a piece of its stream; number: that piece's position */
    TAG_RING_END = 26,   /* number: the stream's length. Replies are logged again from here */
    TAG_DIGEST = 27,     /* value: a hash of the direct replies from the command `number` on */
    TAG_RESUMED = 28,    /* number: of the session's last call; value: struct resumed */
    /* NAME.snap and NAME.ctl */
    TAG_PIECE = 32,   /* session: the snapshot's id; number: the piece's first byte */
    TAG_CONTROL = 33, /* number: the format; session: how far back the last whole record is */
};

#define TAG_BY_OWNER    1u /* the writer may administer NAME.in */
#define OPEN_READS_RUNS 1  /* the caller's library is newer than release 0.4 */

/* In NAME.in, the log's leader overwrites `flags` and `user`. */
struct tag {
    uint8_t kind;
    uint8_t flags;
    int16_t error; /* of an output. A remote session's commands and TAG_LISTED: its epoch */
    uint32_t user;
    uint64_t session;
    uint64_t number;
};

/* The record that raises the format. A process of format 1 takes it for a version that its program
 * lacks, and so stops at exactly this offset. */
static inline struct tag tag_of_format(uint64_t format)
{
    return (struct tag){
        .kind = TAG_VERSION, .flags = TAG_BY_OWNER, .session = format, .number = UINT64_MAX};
}

static inline bool tag_is_format(const struct tag *tag)
{
    return tag->kind == TAG_VERSION && tag->number == UINT64_MAX && tag->session != 0;
}

/* The session's label follows. */
struct listed_session {
    uint64_t opened_ns; /* 0: in format 1 */
    uint64_t heard_ns, timeout_ns;
};

struct output_tag {
    struct tag tag;
    uint64_t command_offset; /* of the record that caused it */
    uint64_t command_hash;   /* of all commands up to that one (SV9) */
};

/* A message as a log stores it: this prefix, the key, the header, and the value. */
struct stored_prefix {
    uint32_t value_at;
    uint16_t has_key;
    uint16_t header_count;
    uint32_t key_bytes;
};

struct stored_header {
    uint32_t name_bytes;
    uint32_t value_bytes;
    char name[4];
};

/* What precedes the value in every topic but NAME.out. */
struct tagged {
    struct stored_prefix prefix;
    struct stored_header header;
    struct tag tag;
};

/* In format 2, a call's header can also hold a deadline. */
struct timed {
    struct tagged tagged;
    uint64_t deadline_ns;
};

#define OUTPUT_OVERHEAD (offsetof(struct tagged, tag) + sizeof(struct output_tag))

_Static_assert(sizeof(struct tagged) == 48 && OUTPUT_OVERHEAD == 64, "stored formats");

struct span {
    const void *data;
    size_t length;
};

struct command {
    struct tag tag;
    struct span key, value;
    uint64_t offset, time_ns;
    uint64_t deadline_ns; /* 0: none */
};

struct output {
    struct output_tag head;
    struct span key, value;
};

static inline uint8_t *span_put(uint8_t *to, struct span span)
{
    if (span.data)
        memcpy(to, span.data, span.length);
    return to + span.length;
}

static inline bool span_equals(struct span a, struct span b)
{
    return a.length == b.length && (a.length == 0 || memcmp(a.data, b.data, a.length) == 0);
}

static inline struct tagged tagged_of(struct tag tag)
{
    return (struct tagged){
        {sizeof(struct tagged), 0, 1, 0}, {4, sizeof(tag), {'l', 'e', 'a', 't'}}, tag};
}

static inline struct timed timed_of(struct tag tag, uint64_t deadline_ns)
{
    struct timed timed = {tagged_of(tag), deadline_ns};
    timed.tagged.prefix.value_at += sizeof(deadline_ns);
    timed.tagged.header.value_bytes += sizeof(deadline_ns);
    return timed;
}

/* The record that the reader has just given, if it is a message. Otherwise the span is empty. */
static inline struct span stored_message(const struct leat_reader *reader)
{
    struct span stored;
    return leat_reader_stored(reader, &stored.data, &stored.length) == 1 ? stored
                                                                         : (struct span){0};
}

/* Describes the record that the reader has just given, as a service of this format reads it. */
static inline void command_read(const struct leat_reader *reader, const struct leat_record *record,
                                uint64_t format, struct command *command)
{
    const struct tagged form = tagged_of((struct tag){0});
    const struct timed timed = timed_of((struct tag){0}, 0);
    const size_t tag_at = offsetof(struct tagged, tag);
    struct span stored = stored_message(reader);
    const uint8_t *bytes = stored.data;
    *command = (struct command){.value = {record->data, record->length},
                                .offset = record->offset,
                                .time_ns = record->time_ns};
    if (stored.length >= sizeof(form) && memcmp(bytes, &form, tag_at) == 0) {
        memcpy(&command->tag, bytes + tag_at, sizeof(command->tag));
    } else if (format >= 2 && stored.length >= sizeof(timed) &&
               memcmp(bytes, &timed, tag_at) == 0) {
        memcpy(&command->tag, bytes + tag_at, sizeof(command->tag));
        memcpy(&command->deadline_ns, bytes + sizeof(form), sizeof(command->deadline_ns));
    } else if (stored.length > 0) {
        (void)leat_reader_key(reader, &command->key.data, &command->key.length);
    }
}

static inline size_t output_bytes(const struct output *output)
{
    return OUTPUT_OVERHEAD + output->key.length + output->value.length;
}

static inline void output_encode(const struct output *output, uint8_t *to)
{
    const struct stored_prefix prefix = {(uint32_t)(OUTPUT_OVERHEAD + output->key.length),
                                         output->key.data != NULL, 1, (uint32_t)output->key.length};
    const struct stored_header header = {4, sizeof(output->head), {'l', 'e', 'a', 't'}};
    to = span_put(to, (struct span){&prefix, sizeof(prefix)});
    to = span_put(to, output->key);
    to = span_put(to, (struct span){&header, sizeof(header)});
    to = span_put(to, (struct span){&output->head, sizeof(output->head)});
    span_put(to, output->value);
}

static inline bool output_equals(const struct output *a, const struct output *b)
{
    return memcmp(&a->head, &b->head, sizeof(a->head)) == 0 && !a->key.data == !b->key.data &&
           (!a->key.data || span_equals(a->key, b->key)) && span_equals(a->value, b->value);
}

static inline struct tag tag_of_run(const struct leat_run_tag *tag)
{
    _Static_assert(LEAT_RUN_KIND_TICK == TAG_TICK, "what a malformed entry reads as");
    return (struct tag){tag->kind, tag->flags, tag->error, tag->user, tag->session, tag->number};
}

/* A record of another form gets the kind TAG_PLAIN. */
static inline struct output output_decode(struct span stored)
{
    struct output output = {0};
    struct stored_prefix prefix;
    const uint8_t *bytes = stored.data;
    if (stored.length < OUTPUT_OVERHEAD)
        return output;
    memcpy(&prefix, bytes, sizeof(prefix));
    if (prefix.value_at != OUTPUT_OVERHEAD + prefix.key_bytes || prefix.value_at > stored.length)
        return output;
    memcpy(&output.head, bytes + prefix.value_at - sizeof(output.head), sizeof(output.head));
    output.key =
        prefix.has_key ? (struct span){bytes + sizeof(prefix), prefix.key_bytes} : (struct span){0};
    output.value = (struct span){bytes + prefix.value_at, stored.length - prefix.value_at};
    return output;
}

#endif
