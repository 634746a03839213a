/* SPDX-License-Identifier: Apache-2.0
 *
 * The node's control socket: AF_UNIX, SOCK_SEQPACKET. A client sends a struct leat_control_request,
 * the node answers each with a struct leat_control_reply (and text or descriptors). A connection
 * that attached holds its rings until it is closed.
 */
#ifndef LEAT_BASE_CONTROL_H
#define LEAT_BASE_CONTROL_H

#include <stddef.h>
#include <stdint.h>

#include "base/layout/base_frame.h"
#include "base/local/cut.h"
#include "base/layout/label.h"
#include "base/local/tier_control.h"
#include "base/uuid.h"

#define LEAT_CONTROL_MAGIC          0x4c544354u
#define LEAT_CONTROL_VERSION        4u /* of rings and frames too */
#define LEAT_CONTROL_TEXT_BYTES_MAX (48u << 10)

#define LEAT_CONTROL_CHAINS                                                                        \
    1u /* libleat 0.6 sends a chain without waiting only if it gets this                           \
        */

enum leat_control_kind {
    LEAT_CONTROL_ATTACH = 1,   /* position: the highest feature level that the library reads;
                                  client, ring_bytes, completion_count, log_id: rings served by
                                  the worker that hosts that log (id modulo worker count) -> 2
                                  descriptors: client region, node region; position: the node's
                                  worker count; to be followed by READY */
    LEAT_CONTROL_LOG = 2,      /* log_id -> descriptor of the arena file, read-only; position:
                                  LEAT_CONTROL_CHAINS */
    LEAT_CONTROL_SEGMENT = 3,  /* log_id, position -> descriptor of the sealed segment that holds
                                  position; LEAT_EAGAIN: not sealed, LEAT_ETRIMMED. node_id
                                  LEAT_CONTROL_DOUBT: what it holds there does not verify -> the
                                  node looks: LEAT_EVERIFYING, LEAT_ECORRUPT while it repairs */
    LEAT_CONTROL_STATUS = 4,   /* position 1: of log_id only, else of all -> one JSON object: text,
                                  or, if it is long, a descriptor of a sealed memfd that holds
                                  `position` bytes of it */
    LEAT_CONTROL_TRANSFER = 5, /* log_id, node_id (0: any) */
    LEAT_CONTROL_AMNESIA_ACCEPT = 6, /* log_id */
    LEAT_CONTROL_TRIM = 7,           /* log_id, position: at most, rounded down to a segment */
    LEAT_CONTROL_READY = 8,  /* the client has mapped its region: the node seals it against new
                                writable mappings and holes, and only then looks into it ->
offset: sessions.expire in nanoseconds. With position LEAT_CONTROL_DOORBELLS, the node adds 2
descriptors: the worker's doorbell and the client's (base/local/ring.h) */
    LEAT_CONTROL_CHANGE = 9, /* change -> position: the log's id. Done when this node has applied
                                it; a request repeated under the same uuid is the same */
    LEAT_CONTROL_INDEX = 10, /* log_id, position -> descriptor of the sparse index of the sealed
                                segment that holds position; LEAT_EAGAIN: none yet */
    LEAT_CONTROL_TAIL = 11,  /* log_id, node_id: enum leat_level -> position, offset: where the log
                                ends, linearizable */
    LEAT_CONTROL_LOGS = 12,  /* -> descriptor of a sealed memfd: `position` many struct
                                leat_catalogue_row. offset: the feature level. From the floor
                                on, as many labels follow, and then the titles */
    LEAT_CONTROL_UNUSED = 13,
    LEAT_CONTROL_DAMAGE_ACCEPT = 14, /* log_id */
    LEAT_CONTROL_SESSION_CLOSE = 15, /* log_id, client */
    LEAT_CONTROL_CLUSTER = 16,       /* a struct leat_control_cluster; change.request names it ->
                                        position: the result. Done when this node has applied it */
    LEAT_CONTROL_TOPIC = 17,         /* a struct leat_control_topic; otherwise as CLUSTER */
    LEAT_CONTROL_PARTITIONS = 18,    /* log_id of a topic's marker -> position: their number */
    LEAT_CONTROL_TIER = 19,          /* a struct leat_control_tier -> a struct leat_tier_state */
    LEAT_CONTROL_SUPPLY = 20,    /* node_id: the result of the last order -> once a reader waits, a
                                    struct leat_tier_order and a descriptor to write to */
    LEAT_CONTROL_CUT = 21,       /* a struct leat_control_cut -> for an attempt, the descriptor of a
                                    sealed memfd with `position` many struct leat_cut_row */
    LEAT_CONTROL_EXTENSION = 22, /* attached on demand; position: enum leat_extension_step */
    LEAT_CONTROL_LISTEN = 23,    /* log_id -> a socket that gets a reply for each CONNECT */
    LEAT_CONTROL_CONNECT =
        24, /* log_id, client: a name, ring_bytes -> a memfd and a socket; text: the name, position:
               the size, offset: the user. LEAT_EQUOTA, of both: no room */
    LEAT_CONTROL_ACTOR = 25, /* a struct leat_control_actor; only from the node's user and root */
    LEAT_CONTROL_KIND_LAST = LEAT_CONTROL_ACTOR,
};

/* The extension of a ring on demand (base/local/ring.h). */
enum leat_extension_step {
    LEAT_EXTENSION_CREATE = 1, /* releases the last one -> its descriptor */
    LEAT_EXTENSION_USE = 2,    /* the client has mapped it: the node seals it, and maps it too */
    LEAT_EXTENSION_RELEASE = 3,
};

/* As ATTACH's node_id. The size of the client region tells whether the node has followed it. */
#define LEAT_CONTROL_ON_DEMAND 1u

#define LEAT_CONTROL_STATUS_ONE 1u
#define LEAT_CONTROL_STATUS_CLUSTER                                                                \
    2u /* as STATUS's position: the nodes, and where each log lives */
/* Likewise: the status, and the figures of the logs that other nodes lead. */
#define LEAT_CONTROL_STATUS_LEADERS 3u
/* As TAIL's position: a node without a copy of the log creates none, and only says whether the log
 * has a leader. */
#define LEAT_CONTROL_TAIL_ANY  1u
#define LEAT_CONTROL_DOUBT     1u
#define LEAT_CONTROL_DOORBELLS 1u
/* As SEGMENT's node_id: the BASE frame is enough. */
#define LEAT_CONTROL_HEAD 2u
/* As SEGMENT's ring_bytes, from an operator: a trimmed segment is wanted too (BK1). */
#define LEAT_CONTROL_HELD 1u
/* As LOG's node_id: the client is about to refuse an append, unless the grants have changed. */
#define LEAT_CONTROL_TO_APPEND 1u
/* A node of 0.6.0 takes a library for an old one without these: as LOG's position and ring_bytes,
 * and as the node_id of a request that changes the catalogue. */
#define LEAT_CONTROL_READS_ACTIVE 1u
#define LEAT_CONTROL_READS_FOLDED 2u
#define LEAT_CONTROL_KNOWS_INVOKE 1u
/* As LOG's completion_count: the client asks again when it finds LEAT_ARENA_REPLACED (H4). */
#define LEAT_CONTROL_FOLLOWS_ARENA 1u

struct leat_control_request {
    uint32_t magic;
    uint16_t version;
    uint16_t kind; /* enum leat_control_kind */
    uint32_t log_id;
    uint32_t node_id;
    struct leat_uuid client;
    uint64_t position;
    uint64_t ring_bytes;
    uint64_t completion_count;
    struct leat_catalogue_payload change; /* CHANGE; else zero */
};
_Static_assert(sizeof(struct leat_control_request) == 208, "no padding");

/* The requests that are longer. */
struct leat_control_cluster {
    struct leat_control_request head;
    struct leat_cluster_request cluster;
};
_Static_assert(sizeof(struct leat_control_cluster) == 448, "no padding");

struct leat_control_topic {
    struct leat_control_request head;
    struct leat_topic_request topic;
};
_Static_assert(sizeof(struct leat_control_topic) == 672, "no padding");

struct leat_control_tier {
    struct leat_control_request head;
    struct leat_tier_request tier;
};

struct leat_control_cut {
    struct leat_control_request head;
    struct leat_cut_request cut;
};

/* A gateway's user, for the audit log. Without an action, the connection's later requests are this
 * user's. With one, the gateway has refused it `count` times. The texts need not end. */
struct leat_control_actor {
    struct leat_control_request head;
    uint32_t uid, count;
    char login[48], action[48];
    char name[LEAT_TITLE_BYTES];
};
_Static_assert(sizeof(struct leat_control_actor) == 568, "no padding");

union leat_control_packet {
    struct leat_control_request head;
    struct leat_control_cluster of_cluster;
    struct leat_control_topic of_topic;
    struct leat_control_tier of_tier;
    struct leat_control_cut of_cut;
    struct leat_control_actor of_actor;
};

static inline size_t leat_control_bytes(unsigned kind)
{
    return kind == LEAT_CONTROL_CLUSTER ? sizeof(struct leat_control_cluster)
           : kind == LEAT_CONTROL_TOPIC ? sizeof(struct leat_control_topic)
           : kind == LEAT_CONTROL_TIER  ? sizeof(struct leat_control_tier)
           : kind == LEAT_CONTROL_ACTOR ? sizeof(struct leat_control_actor)
           : kind == LEAT_CONTROL_CUT   ? sizeof(struct leat_control_cut)
                                        : sizeof(struct leat_control_request);
}

struct leat_control_reply {
    uint32_t magic;
    uint16_t version;
    uint16_t kind;
    int32_t error; /* enum leat_error */
    uint32_t node_id;
    struct leat_uuid instance;
    uint64_t position;
    uint64_t offset;
    uint32_t text_bytes; /* behind this struct, in the same packet; errors explain themselves */
    uint32_t descriptor_count;
};
_Static_assert(sizeof(struct leat_control_reply) == 56, "no padding");

#endif
