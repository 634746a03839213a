/* SPDX-License-Identifier: Apache-2.0
 *
 * Every append to a topic is conditional on its offset, and its content follows from its place. So
 * the right record, and the right table of a compacted partition, are known without a ledger.
 *
 *   streams.c            starts the programs, and the producers
 *   streams_catalogue.c  creates, grows and deletes topics (CT)
 *   streams_group.c      members that copy a topic by transactions (CG)
 *   streams_compact.c    keepers, and readers that build a table (CP)
 */
#ifndef LEAT_SIM_STREAMS_PRIVATE_H
#define LEAT_SIM_STREAMS_PRIVATE_H

#include "check.h"
#include "draw.h"
#include "leat/leat.h"

#define STREAM_PARTITIONS_MAX 5u
#define STREAM_KEYS           24u
#define STREAM_VALUE_BYTES    (40u << 10) /* at most; an image splits such an entry */
#define STREAM_CALL_NS        SIM_S

#define STREAM_WORK   "work"   /* the group's input */
#define STREAM_COPIES "copies" /* its output, in one partition */
#define STREAM_GROUP  "copiers"
#define STREAM_TABLE  "table" /* compacted */

enum stream_phase { STREAMS_FOUNDING, STREAMS_RUNNING, STREAMS_FINISHING, STREAMS_AUDITED };

struct sim_streams {
    enum stream_phase phase;
    bool is_healed;
    bool lacks_level; /* the last attempt to define the compacted topic got LEAT_EVERSION */
    uint64_t lag_ns, tombstone_ns, lease_ns;
    const char *awaited; /* by the auditor */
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
/* Fails the run unless the reader's last record is the one of its place. */
void stream_record_check(const struct leat_reader *reader, const struct leat_record *record,
                         uint32_t partition, bool is_table);
/* Like a timeout, these errors say that the same call may succeed later. */
bool stream_may_repeat(int error);

/* ---- streams_catalogue.c ---- */

void stream_operator_begin(void);
void stream_operator_live(struct stream_life *life);

/* ---- streams_group.c ---- */

void stream_group_begin(void);
void stream_member_live(struct stream_life *life);
/* False: the members have not finished, or a call failed. */
bool stream_group_audit(struct stream_life *life);

/* ---- streams_compact.c ---- */

void stream_keeper_live(struct stream_life *life);
void stream_table_live(struct stream_life *life);
bool stream_table_audit(struct stream_life *life);

#endif
