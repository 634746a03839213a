/* SPDX-License-Identifier: Apache-2.0
 *
 * A reader: a place in the chain, and bytes from the arena or, behind its horizon, from sealed
 * segment files.
 *
 *   LOST -> PLACED     located (reader_seek.c): `chain` is a frame boundary
 *   PLACED -> LOST     trimmed or rolled back and no boundary is held any more
 *
 * `chain` proves each frame that follows. `durable` is the newest boundary that was read below
 * commit_d: nothing can be rolled back below it, so that is where a rolled back reader goes on. One
 * that was placed beyond commit_d has none at first, and is LOST when it is rolled back.
 */
#ifndef LEAT_CLIENT_READER_PRIVATE_H
#define LEAT_CLIENT_READER_PRIVATE_H

#include <stdlib.h>

#include "base/layout/keyed.h"
#include "base/layout/records.h"
#include "include/client/expansion.h"
#include "include/client/inspect.h"
#include "client_private.h"
#include "leat/bookmark.h"

#define READER_PIECE_BYTES (1u << 20)
#define READER_AHEAD_BYTES (16u << 10) /* of the first read at a new place in a file */
#define READER_NO_SEGMENT  UINT64_MAX
#define READER_PATIENCE_NS (2000 * CLIENT_MS) /* with a node that reads a segment or repairs it */
#define READER_RUN_UNKNOWN UINT64_MAX         /* of a chain that was begun within a run */
#define READER_LOOKS       100u /* in a row at what moves meanwhile; then it is for the next call */
#define READER_UNKNOWN     1    /* a frame of a later version that holds no records */

/* Besides a time, a reader's store_until_ns may be: */
#define READER_STORE_PATIENT 0u         /* it waits as for any segment */
#define READER_STORE_NEVER   1u         /* a time that has passed */
#define READER_STORE_ONCE    UINT64_MAX /* it asks, and does not wait */

struct reader_given {
    uint64_t end_offset; /* behind the record; 0: there is none */
    uint64_t time_ns;
};

struct reader_witness {
    uint64_t end_offset; /* behind the record; 0: there is none */
    uint64_t time_ns;
    uint32_t crc;
};

struct leat_reader {
    struct leat_client *client;
    uint32_t log_id;
    bool is_counted; /* in the client's log */
    bool is_at_end;  /* the last call read all that was committed; `arena` is mapped */
    struct leat_reader *next_open; /* of the client */
    enum leat_ack level;
    bool is_held; /* by a backup (client/cut.h): the log begins at `held_pos` */
    uint64_t held_pos;
    bool heeds_start;                /* it gives no record below the log's start offset */
    client_frame_observer *observer; /* NULL: none */
    void *observer_context;

    const struct leat_arena_header *arena; /* NULL: not mapped */
    const uint8_t *bytes;
    size_t map_bytes;
    uint64_t arena_bytes;
    uint64_t attach_count; /* of the client when it was mapped */
    struct leat_log_shape shape;
    uint64_t epoch;
    uint64_t instance; /* the node's starts, when it was looked at last */

    bool placed;
    enum leat_from from;   /* !placed: where to go */
    uint64_t value;        /* records of lower offsets are passed over */
    uint64_t time_from_ns; /* and those of lower times */
    bool checks_offset;    /* the log is not known yet to reach the offset at which it was opened */
    struct leat_chain chain;
    bool is_proved; /* no cut was told since the chain was last seen to go on */
    struct leat_chain durable;
    bool durable_is_known;   /* else nothing that was read was below commit_d yet: */
    uint64_t placed_offset;  /* a rolled back reader goes back to where it was placed at most */
    struct leat_chain later; /* the next `durable`, when commit_d is there; position 0: none */
    struct leat_chain given; /* where it had come before the node's last start: the log is walked
                                again up to there; position 0: it need not be */
    struct leat_chain sure;  /* `durable` as it was then: where it goes on if that is lost */
    uint64_t committed;   /* durable up to there, as was seen once: that stays, whatever a node that
                             starts again says at first */
    uint64_t batch_end;   /* of the batch that the reader is in, at most: it was committed whole */
    uint64_t unknown_end; /* of the last unknown frame that was skipped */
    struct reader_given last_given;
    /* A consumer's: records below this offset are passed over, until one is later than this time.
     */
    struct reader_given known;
    struct client_task *task; /* of a non-blocking client: it reads up to the next record */
    uint64_t task_offset;     /* leat_reader_offset, until the task's result is taken */
    int pending;              /* an error to be told by the next call */

    int segment;             /* descriptor; -1 */
    bool is_hurried;         /* it asks for a segment only once */
    bool wants_head;         /* only a segment's BASE frame is read */
    uint64_t store_until_ns; /* from then on it does not ask for segments in the object store */
    uint64_t segment_base;
    uint64_t segment_end; /* its file holds the log up to here */
    uint64_t file_pos;    /* of the last read, if it was from a segment's file; READER_NO_SEGMENT */
    uint64_t repair_pos, repair_until_ns; /* the damage whose repair it awaits; 0 ns: none */
    uint64_t piece_begin, piece_end;      /* positions that `piece` holds */
    uint8_t *piece;                       /* NULL until a file is read */

    uint8_t *buffer; /* one frame */
    uint64_t buffer_bytes;
    struct leat_records records;     /* in it, that are still to be given: */
    struct leat_record next;         /* so is the first of them; `data` and `length` are not set */
    struct leat_chain begin;         /* where that frame begins */
    bool is_keyed;                   /* that frame is */
    bool keeps_batch;                /* it is compressed, and is given as one record */
    bool is_run;                     /* if keeps_batch */
    struct expansion *expansion;     /* it is compressed, and its records are here; else NULL */
    uint32_t keeps;                  /* of leat_reader_keep_compressed */
    struct leat_part stored;         /* the record that the last call gave; bytes NULL: none */
    struct leat_keyed_prefix prefix; /* of `stored`, if is_keyed */
    bool has_image;                  /* a topic reader will fill a trim from it */
    bool is_in_image; /* a topic reader gives compacted records in its place, from this offset: */
    uint64_t image_offset;

    uint32_t heeded;       /* the stamps' flags that make it skip a record or wait; 0: none */
    struct scout *scout;   /* NULL: it has never looked for a verdict */
    uint64_t searched_pos; /* the last call found no verdict up to here; else 0 */
    uint64_t effort_bytes; /* searched or skipped since it last let other work run */

    /* For bookmarks (bookmark/bookmark_private.h): */
    int (*resume)(struct leat_reader *reader); /* checks `resumed`; NULL: that is done */
    struct leat_bookmark resumed;              /* at which it was opened */
    uint64_t resume_offset;                    /* the check's result */
    struct topic_lane *lane;                   /* whose reader it is; NULL: none */
    bool has_begun;                            /* it has been placed, */
    uint64_t begin_offset;                     /* first here */
    uint64_t relied_end; /* what it gave depends on records below this; 0: on no later ones */
    struct reader_witness witness; /* of its last bookmark */
    uint64_t trimmed_end;          /* of the last witness that was found trimmed */
    uint64_t history, history_end; /* that history has what it read below that offset */
    bool is_rewritten;             /* LEAT_ARENA_HISTORY_REWRITTEN was seen */
};

/* It stands at the end of a frame of which some records are still to be given. */
static inline bool reader_is_within_frame(const struct leat_reader *reader)
{
    return reader->records.given < reader->records.count;
}

static inline uint64_t reader_first_pos(const struct leat_reader *reader)
{
    return reader->is_held ? reader->held_pos : client_load(&reader->arena->base_pos.value);
}

/* TR1. The reader is mapped. */
static inline uint64_t reader_start_offset(const struct leat_reader *reader)
{
    return reader->heeds_start ? client_load(&reader->arena->start_offset.value) : 0;
}

/* Makes a reader go on at `offset`, as if it had been opened there. */
static inline void reader_move(struct leat_reader *reader, uint64_t offset)
{
    reader->from = LEAT_FROM_OFFSET;
    reader->placed = reader->checks_offset = false;
    reader->pending = LEAT_OK;
    reader->value = reader->image_offset = reader->begin_offset = offset;
}

/* See client_reader_expect(). */
static inline void reader_expect(struct leat_reader *reader, uint64_t position)
{
    if (reader->committed < position)
        reader->committed = position;
}

/* The offset at which it was opened may lie beyond the log's end. */
static inline bool reader_may_be_ahead(const struct leat_reader *reader)
{
    return reader->checks_offset && reader->value == reader->resumed.offset &&
           (!reader->placed || reader->chain.next_offset < reader->value);
}

/* It may still give LEAT_EROLLBACK for the place at which it was opened, also as a task's result.
 */
static inline bool reader_is_unchecked(const struct leat_reader *reader)
{
    return reader->resume || reader->task || reader_may_be_ahead(reader);
}

/* A durable place in the reader's mapping, for reader_locate() and reader_step(). The caller frees
 * its buffer, which is NULL if there is no memory, and calls reader_leave_files(). */
static inline struct leat_reader reader_second_place(const struct leat_reader *reader)
{
    return (struct leat_reader){.client = reader->client,
                                .log_id = reader->log_id,
                                .level = LEAT_ACK_DURABLE,
                                .arena = reader->arena,
                                .bytes = reader->bytes,
                                .arena_bytes = reader->arena_bytes,
                                .shape = reader->shape,
                                .segment = -1,
                                .segment_base = READER_NO_SEGMENT,
                                .file_pos = READER_NO_SEGMENT,
                                .buffer = malloc(reader->buffer_bytes),
                                .buffer_bytes = reader->buffer_bytes};
}

/* ---- watch.c ---- */

struct leat_history client_arena_history(const struct leat_arena_header *header);

/* ---- reader_bytes.c ---- */

/* Maps the log's arena, again when the client attached anew. 0, EAGAIN, ENOLOG, ... */
int reader_map(struct leat_reader *reader);
void reader_unmap(struct leat_reader *reader);
/* The next read asks for the segment's file anew: the node may have put a repaired one in its
 * place. */
void reader_forget_segment(struct leat_reader *reader);
/* Also returns the memory of the read-ahead to the kernel. */
void reader_leave_files(struct leat_reader *reader);

/* What was read last, from a segment's file, does not hold: the node is told, looks, and repairs
 * it. False: it was not from a file. */
bool reader_tell_damage(struct leat_reader *reader);

/* Up to where this reader's level may read. */
uint64_t reader_commit(const struct leat_reader *reader);

/* Copies [position, position + length), which lies in one segment and below the commit, from where
 * it is: arena (checked after the copy, H3) or a sealed segment's file. 0, EAGAIN (a cut was made
 * while we looked: look again), ENONODE (the node is to give the file, and does not just now),
 * ETRIMMED, EIO, ENOMEM, ECLOSED. */
int reader_copy(struct leat_reader *reader, uint64_t position, uint64_t length, void *to);

/* The arena holds it, and what lies behind it. */
bool reader_in_arena(const struct leat_reader *reader, uint64_t position);

/* What it read last, or tried to, lies only in the object store. */
bool reader_is_in_store(const struct leat_reader *reader);

/* ---- reader_wait.c ---- */

/* Returns `run`'s result, or LEAT_EPENDING while it runs as the reader's task. */
int reader_in_task(struct leat_reader *reader, int (*run)(void *reader));
/* Runs what may wait, as *task if the client may not. Errors: as leat_reader_next. */
int reader_run_task(struct leat_client *client, struct client_task **task, int (*run)(void *),
                    void *argument);

/* ---- reader_ahead.c ---- */

/* For a reader with `checks_offset` at the end of its node's copy. LEAT_OK: read again. Errors:
 * EROLLBACK (it has moved to offset 0), ENONODE (there is no answer yet), and as leat_tail. */
int reader_check_offset(struct leat_reader *reader);

/* ---- reader_compressed.c ---- */

/* Prepares `records` for the COMPRESSED frame in `buffer`. After LEAT_EMALFORMED the reader stands
 * behind the frame, and after LEAT_ENOMEM before it. */
int reader_enter_compressed(struct leat_reader *reader, const struct leat_frame *frame);

static inline bool reader_gave_run(const struct leat_reader *reader)
{
    return reader->keeps_batch && reader->is_run && !reader->is_in_image;
}

static inline void reader_leave_frame(struct leat_reader *reader)
{
    reader->keeps_batch = false;
    if (reader->expansion) {
        expansion_close(reader->expansion);
        reader->expansion = NULL;
    }
}

static inline bool reader_next_part(struct leat_reader *reader, struct leat_part *ret_part)
{
    if (!reader->expansion || !reader_is_within_frame(reader))
        return leat_records_next(&reader->records, ret_part);
    reader->records.given++;
    *ret_part = expansion_next(reader->expansion);
    return true;
}

/* ---- scout.c ---- */

/* For the PROVISIONAL frame in `buffer`, which begins at the reader's chain and ends at `behind`.
 * Returns 1 if its record is to be given, and 0 if not. LEAT_EAGAIN: it has no verdict yet. Other
 * errors: EPENDING, ENOMEM, and as reader_step(). */
int scout_judge(struct leat_reader *reader, const struct leat_chain *behind);
void scout_close(struct scout *scout);

/* ---- reader_memory.c ---- */

/* Copies from the arena, where the node may be writing: what was copied is looked at afterwards. */
void reader_memory(void *to, const uint8_t *from, uint64_t length);

/* ---- reader_seek.c ---- */

/* Finds `from` and `value`. 0, EAGAIN (nothing is committed yet), ENONODE (something is, and cannot
 * be had just now), or another error. */
int reader_locate(struct leat_reader *reader);

/* ---- reader_open.c ---- */

/* Has the client's descriptor follow the reader's log. Errors: as client_log(). */
int reader_count(struct leat_reader *reader);
/* leat_reader_open of a reader with this store_until_ns. */
int reader_open(struct leat_client *client, uint32_t log, enum leat_from from, uint64_t value,
                enum leat_ack level, uint64_t store_until_ns, struct leat_reader **ret_reader);
/* The same. `held_pos` is NULL unless it reads for a backup. */
int reader_open_held(struct leat_client *client, uint32_t log, enum leat_from from, uint64_t value,
                     enum leat_ack level, uint64_t store_until_ns, const uint64_t *held_pos,
                     struct leat_reader **ret_reader);

/* ---- reader.c ---- */

/* leat_reader_next without its waits for a repair. With NULL it stops before the record. */
int reader_advance(struct leat_reader *reader, struct leat_record *ret_record);
/* The next record of the frame that the last call gave one of. False: there is none. */
bool reader_give(struct leat_reader *reader, struct leat_record *ret_record);

/* Nothing is wrong with the log: a later call goes on. */
static inline bool reader_is_for_later(int rc)
{
    return rc == LEAT_EAGAIN || rc == LEAT_EVERIFYING || rc == LEAT_ENONODE || rc == LEAT_EPENDING;
}

static inline bool reader_is_damage(int rc)
{
    return rc == LEAT_ECORRUPT || rc == LEAT_EIO;
}

/* leat_frame_check() of the frame in `buffer`. It also passes an unknown frame that holds no
 * records, and then returns READER_UNKNOWN. */
int reader_check(const struct leat_reader *reader, struct leat_chain *chain, uint64_t extent);

/* Reads, checks and passes the frame at the chain; it then lies in `buffer`, but for a PAD, of
 * which the header does. EAGAIN: at the tail, and nowhere else. ENONODE: there is more, which
 * cannot be had just now. ECHAIN: whole, but not a continuation. */
int reader_step(struct leat_reader *reader, struct leat_frame *ret_frame);

#endif
