/* SPDX-License-Identifier: Apache-2.0
 *
 * Every append to a topic is conditional on its offset, and its content follows from its place. So
 * the right record, and the right table of a compacted partition, are known without a ledger.
 *
 *   streams.c            starts the programs, and the producers
 *   streams_catalogue.c  creates, grows and deletes topics (CT)
 *   streams_group.c      members that copy a topic by transactions (CG)
 *   streams_compact.c    keepers, and readers that build a table (CP, CR)
 *   streams_loop.c       the event loop of a non-blocking client, with bulk appends (NB)
 *   streams_feeds.c      its programs: a member and a reader
 *   streams_service.c    users of a service's topics (SV7, SV10, SV12)
 */
#ifndef LEAT_SIM_STREAMS_PRIVATE_H
#define LEAT_SIM_STREAMS_PRIVATE_H

#include "check.h"
#include "draw.h"
#include "leat/bulk.h"

#define STREAM_PARTITIONS_MAX 5u
#define STREAM_KEYS           24u
#define STREAM_VALUE_BYTES    (40u << 10) /* at most; an image splits such an entry */
#define STREAM_WORK_BYTES     64u         /* of a value in another topic */
#define STREAM_CALL_NS        SIM_S

#define STREAM_WORK   "work"   /* the group's input */
#define STREAM_COPIES "copies" /* its output, in one partition */
#define STREAM_GROUP  "copiers"
#define STREAM_TABLE  "table" /* compacted */

enum stream_phase { STREAMS_FOUNDING, STREAMS_RUNNING, STREAMS_FINISHING, STREAMS_AUDITED };

struct sim_streams {
    enum stream_phase phase;
    bool is_healed;
    uint64_t lag_ns, tombstone_ns, lease_ns;
    const char *awaited;         /* by the auditor */
    uint64_t service_offsets[2]; /* the next to check, of the commands and of the output */
};
extern struct sim_streams streams;

/* One life of a program. It may end after any error. */
struct stream_life {
    const char *socket;
    struct leat_client *client;
    struct leat_topic *topic;
};

struct stream_place {
    uint64_t partition, offset;
};

struct stream_content {
    uint32_t key; /* STREAM_KEYS: none */
    bool is_tombstone;
    uint32_t value_bytes;
};

static inline uint64_t stream_any(uint64_t bound)
{
    return world_draw(STREAM_TOPICS, bound);
}

/* ---- streams.c ---- */

struct stream_content stream_content_at(struct stream_place place, bool is_table);
/* The record of a place. It points to `value` and `key`. */
struct leat_envelope stream_envelope_at(struct stream_place place, bool is_table, uint8_t *value,
                                        uint32_t *key);
/* These fail the run unless the record, or the reader's last one, is the one of its place. */
void stream_envelope_check(const struct leat_envelope *got, struct stream_place place,
                           bool is_table);
void stream_record_check(const struct leat_reader *reader, const struct leat_record *record,
                         uint32_t partition, bool is_table);
/* Like a timeout, these errors say that the same call may succeed later. */
bool stream_may_repeat(int error);

/* ---- streams_catalogue.c ---- */

void stream_operator_begin(void);
void stream_operator_live(struct stream_life *life);

/* ---- streams_group.c ---- */

void stream_group_begin(void);
/* Names a new member. It must set the result before it leaves. */
bool *stream_member_name(char name[LEAT_MEMBER_NAME_BYTES]);
void stream_member_live(struct stream_life *life);
/* False: the members have not finished, or a call failed. */
bool stream_group_audit(struct stream_life *life);

/* ---- streams_compact.c ---- */

/* Each holds a key's newest offset plus one, or 0. The last one counts the records without a key.
 */
struct stream_table {
    uint64_t read[STREAM_KEYS + 1], model[STREAM_KEYS + 1];
    uint64_t next_offset;
    uint64_t first_cut; /* of the image that gave the first record; 0: none did */
};

void stream_table_take(struct stream_table *table, uint32_t partition, uint64_t offset);
/* CR1: the reader has ended, and the partition had reached `end` when it began. */
void stream_table_end(struct stream_table *table, uint32_t partition, uint64_t end);
void stream_keeper_live(struct stream_life *life);
void stream_table_live(struct stream_life *life);
bool stream_table_audit(struct stream_life *life);

/* ---- streams_loop.c ---- */

struct stream_call {
    struct leat_call *handle;
    uint64_t deadline_ns; /* on its host's clock */
    uint64_t stop_ns;     /* it is closed then, although it has not ended */
    struct leat_answer answer;
};

struct stream_loop {
    struct leat_client *client;
    int descriptor;
    uint64_t polled_ns;
    uint32_t copies_log, table_log; /* the first partitions of those topics */
    /* Its appends to one partition of the group's input: */
    uint32_t partition, log;
    uint64_t next_offset, acked_end, bulk_ns;
    unsigned owed_results;
    struct stream_call end_call;
    uint64_t asked_end; /* acked_end when that call began */
};

/* Makes the client non-blocking, and runs the program. */
void stream_loop_run(struct stream_life *life, void (*program)(struct stream_loop *loop));
/* Sleeps on the descriptor, and polls. */
void stream_loop_turn(struct stream_loop *loop);
/* The program does not poll for so long. */
void stream_loop_rest(uint64_t rest_ns);
/* Prepares a call, and draws the timeout for its start. */
uint64_t stream_call_timeout(struct stream_call *call);
/* Returns the error of the start or of the answer. LEAT_ECLOSED: it was stopped. */
int stream_call_wait(struct stream_loop *loop, struct stream_call *call, int started);
/* Returns the bytes that it has written. */
size_t stream_flat_put(void *to, struct leat_flat head, const void *value, const void *key);

/* ---- streams_feeds.c ---- */

void stream_feed_member_live(struct stream_life *life);
void stream_feed_reader_live(struct stream_life *life);

/* ---- streams_service.c ---- */

void stream_service_live(struct stream_life *life);

#endif
