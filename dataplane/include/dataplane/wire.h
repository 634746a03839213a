/* SPDX-License-Identifier: Apache-2.0
 *
 * The datagrams between nodes: Ethernet / IPv4 / UDP / struct leat_wire_header / body / payload.
 * The UDP destination port is base + worker. Byte tables: docs/internals/format.md. Little-endian
 * behind the UDP header.
 *
 *   kind        body                       payload
 *   LOG         struct leat_message        APPEND: bytes [begin_pos, end_pos) of the log, without
 *                                          a PAD's body; RECONCILE_REPLY: struct leat_run each
 *   HELLO       struct leat_wire_hello     -
 *   HEARTBEAT   struct leat_wire_heartbeat struct leat_wire_led each (when FULL)
 *   FORWARD     struct leat_wire_forward   bytes of a client's record; in version 15 also a pack
 *   FORWARDED   struct leat_wire_forwarded -
 *   ADMIN       struct leat_wire_admin     struct leat_catalogue_payload: to the leader of log 0;
 *                                          in version 14 also struct leat_cluster_request
 *   ADMINISTERED struct leat_wire_administered  one line of text that explains an error
 *   TAIL        struct leat_wire_tail      -
 *   TAIL_REPLY  struct leat_wire_tail_reply -
 *   REPAIR      struct leat_wire_repair    -
 *   REPAIR_DATA struct leat_wire_repair_data  bytes of the log from begin_pos on
 *   OPERATE     struct leat_wire_operate   SESSION_CLOSE: the client's struct leat_uuid
 *   OPERATED    struct leat_wire_operated  one line of text that explains
 *   PROBE       struct leat_wire_probe     reply: a uint32_t fingerprint per attached client
 *   REPORT      struct leat_wire_report    struct leat_wire_replica each; version 14
 *   NOTE        struct leat_wire_note      -; version 14
 *   CONFLICT    struct leat_wire_conflict  -; version 15
 *   USAGE       struct leat_wire_usage     struct leat_wire_copy each; version 15
 *   LOGS        struct leat_wire_logs      items (wire_items.h); version 15
 *   FETCH       struct leat_wire_repair    -; to a node that reads version 15
 *   CUT         struct leat_wire_cut       see wire_cut.h; version 16
 *   LINK        struct leat_link_report    its words; padding if it is reliable; version 17
 *   FITNESS, TRAIN, RELAY                  see wire_fitness.h; version 18
 *   FIGURES     struct leat_wire_figures   see wire_figures.h; version 18
 *
 * In version 17, a struct leat_link_trailer ends the body, and `body_bytes` includes it.
 *
 * The header's CRC covers header and body. The payload of an APPEND is proved by the chain of
 * frames in it (ADR 0003), every other (RECONCILE_REPLY's runs too) by payload_crc.
 */
#ifndef LEAT_DATAPLANE_WIRE_H
#define LEAT_DATAPLANE_WIRE_H

#include <stddef.h>
#include <stdint.h>

#include "base/local/ring.h"
#include "base/layout/base_frame.h"
#include "base/layout/link_message.h"
#include "base/layout/message.h"
#include "base/uuid.h"

#define LEAT_WIRE_MAGIC           0x5441454cu /* "LEAT" */
#define LEAT_WIRE_VERSION         13u         /* of every message that it can express */
#define LEAT_WIRE_VERSION_NAMES   14u         /* adds replicas' names and requests about nodes */
#define LEAT_WIRE_VERSION_RELAY   15u /* adds relayed notes, packs, CONFLICT, USAGE and LOGS */
#define LEAT_WIRE_VERSION_CUT     16u /* adds CUT */
#define LEAT_WIRE_VERSION_LINK    17u /* adds LINK and the trailer */
#define LEAT_WIRE_VERSION_FITNESS 18u /* adds FITNESS, TRAIN, RELAY and FIGURES */
#define LEAT_WIRE_VERSION_TIMES   19u /* adds estimates to FITNESS */
#define LEAT_WIRE_VERSION_FLOOR   19u /* that a peer must read */
#define LEAT_WIRE_VERSION_MAX     LEAT_WIRE_VERSION_TIMES
#define LEAT_WIRE_NUMBER_BITS     48u
#define LEAT_WIRE_ALIGN           8u /* where a message in a datagram begins: a multiple of it */
#define LEAT_WIRE_TEXT_BYTES_MAX  256u

/* The payload of an ADMIN with a struct leat_topic_request, which omits its last zeros. */
#define LEAT_WIRE_ADMIN_TOPIC_BYTES_MIN 400u
#define LEAT_WIRE_ADMIN_TOPIC_BYTES_MAX 616u
#define LEAT_NET_HEADERS_BYTES          42u /* Ethernet 14, IPv4 20, UDP 8 */

enum leat_wire_kind {
    LEAT_WIRE_LOG = 1,
    LEAT_WIRE_HELLO = 2,
    LEAT_WIRE_HEARTBEAT = 3,
    LEAT_WIRE_FORWARD = 4,
    LEAT_WIRE_FORWARDED = 5,
    LEAT_WIRE_ADMIN = 6,
    LEAT_WIRE_ADMINISTERED = 7,
    LEAT_WIRE_TAIL = 8,
    LEAT_WIRE_TAIL_REPLY = 9,
    LEAT_WIRE_REPAIR = 10,
    LEAT_WIRE_REPAIR_DATA = 11,
    LEAT_WIRE_OPERATE = 12,
    LEAT_WIRE_OPERATED = 13,
    LEAT_WIRE_PROBE = 14,
    LEAT_WIRE_REPORT = 15,
    LEAT_WIRE_NOTE = 16,
    LEAT_WIRE_CONFLICT = 17,
    LEAT_WIRE_USAGE = 18,
    LEAT_WIRE_LOGS = 19,
    LEAT_WIRE_FETCH = 20,
    LEAT_WIRE_CUT = 21,
    LEAT_WIRE_LINK = 22,
    LEAT_WIRE_FITNESS = 23,
    LEAT_WIRE_TRAIN = 24,
    LEAT_WIRE_RELAY = 25,
    LEAT_WIRE_FIGURES = 26,
    LEAT_WIRE_KIND_LAST = LEAT_WIRE_FIGURES,
};

struct leat_wire_header {
    uint32_t magic;
    uint16_t version;
    uint16_t kind;        /* enum leat_wire_kind */
    uint32_t crc;         /* header (this word zero) and body */
    uint32_t payload_crc; /* 0 for an APPEND and without a payload */
    struct leat_uuid cluster;
    uint32_t from_node;
    uint32_t to_node;
    uint64_t from_incarnation;
    uint32_t log_id;         /* LOG, FORWARD, FORWARDED */
    uint32_t log_generation; /* a deleted and re-created log's late packets are dropped by it */
    uint32_t payload_bytes;
    uint16_t body_bytes;
    uint8_t worker;       /* the sender's */
    uint8_t worker_count; /* of the sending node */
    uint64_t number;      /* of the sender's messages to the node in its life: 1, 2, ...; the high
                           * 16 bits are reserved for a key's epoch, and zero */
};
_Static_assert(sizeof(struct leat_wire_header) == 72, "no padding");
_Static_assert(offsetof(struct leat_wire_header, from_incarnation) == 40, "layout");

/* The kinds that may have a trailer. */
#define LEAT_WIRE_LINKED_KINDS                                                                     \
    (1u << LEAT_WIRE_LOG | 1u << LEAT_WIRE_LOGS | 1u << LEAT_WIRE_FORWARD |                        \
     1u << LEAT_WIRE_FORWARDED | 1u << LEAT_WIRE_TAIL | 1u << LEAT_WIRE_TAIL_REPLY |               \
     1u << LEAT_WIRE_REPAIR | 1u << LEAT_WIRE_REPAIR_DATA | 1u << LEAT_WIRE_FETCH |                \
     1u << LEAT_WIRE_NOTE | 1u << LEAT_WIRE_LINK)

/* Of a message of version 17, whose body follows its header. */
static inline const struct leat_link_trailer *
leat_wire_trailer(const struct leat_wire_header *header)
{
    const void *body_end = (const uint8_t *)(header + 1) + header->body_bytes;
    return (const struct leat_link_trailer *)body_end - 1;
}

struct leat_wire_logs {
    uint64_t to_incarnation; /* of every item; the header has the sender's */
};

struct leat_wire_hello {
    struct leat_uuid node; /* pinned by the receiver */
    uint64_t incarnation;
    /* the sender's D of logs 0 and 1, or what it had before damage; of a log that its worker does
     * not host: UINT64_MAX */
    uint64_t durable_high[2];
    uint32_t genesis_crc[2]; /* of the genesis frames of logs 0 and 1; 0: not hosted */
    uint32_t flags;          /* 1: please answer; 2: the sender has joined as a client node */
    uint32_t budget_mib;     /* memory.budget */
    uint32_t mark_held;      /* the receiver's newest mark on the sender's disk; 0: none */
    uint32_t recovery;       /* the plan of the sender's newest forced recovery (MB13); 0: none */
};
_Static_assert(sizeof(struct leat_wire_hello) == 64, "no padding");

enum leat_wire_heartbeat_flag {
    LEAT_HEARTBEAT_FULL = 1,  /* of the whole set of led logs the part from led_first on follows */
    LEAT_HEARTBEAT_ASK = 2,   /* the sender lacks the receiver's current set: send it in full */
    LEAT_HEARTBEAT_REPLY = 4, /* answers a heartbeat: not to be answered again */
    LEAT_HEARTBEAT_NO_SPACE = 8, /* the sender's disk is full */
    LEAT_HEARTBEAT_WROTE = 16,   /* its journal was written since it had the newest mark */
};

/* One per peer and pair of workers, whatever the number of logs (rule G4). A set that does not fit
 * one datagram is listed over as many as it takes, in order. */
struct leat_wire_heartbeat {
    uint64_t incarnation;
    uint64_t to_incarnation; /* as known to the sender; 0 unknown */
    uint64_t set_counter;    /* rises whenever the set of led (log, term) changes */
    uint32_t set_hash;       /* CRC32C of the set's struct leat_wire_led in order of log id */
    uint32_t led_count;
    uint64_t heard_counter; /* the newest set_counter of the receiver that the sender holds */
    uint64_t sent_ns;       /* by the monotonic clock of who asks; a reply echoes it */
    uint32_t flags;
    uint32_t led_first;  /* FULL: place of the first that follows */
    uint32_t led_total;  /* of the set */
    uint32_t mark_given; /* the sender's to the receiver, to be written; 0: none */
    uint32_t mark_held;  /* the receiver's newest on the sender's disk; 0: none */
    uint32_t reserved;
};
_Static_assert(sizeof(struct leat_wire_heartbeat) == 72, "no padding");

struct leat_wire_led {
    uint32_t log_id;
    uint32_t term;
};
_Static_assert(sizeof(struct leat_wire_led) == 8, "no padding");

enum leat_wire_forward_flag {
    LEAT_FORWARD_OLDEST = 1,      /* no unended append of this client to this log comes before it */
    LEAT_FORWARD_REPLICATED = 2,  /* asks for the replicated level; else durable */
    LEAT_FORWARD_BATCH = 4,       /* the bytes are a batch's as in the client's ring */
    LEAT_FORWARD_FENCE = 8,       /* asks to fence at writer_epoch; no bytes */
    LEAT_FORWARD_CONDITION = 16,  /* only if the log's next offset is `condition` */
    LEAT_FORWARD_AGAIN = 32,      /* a former node of the client had it */
    LEAT_FORWARD_CLOSE = 64,      /* asks for the session's end; no bytes */
    LEAT_FORWARD_ORIGIN = 128,    /* LEAT_RING_ORIGIN; no bytes */
    LEAT_FORWARD_RESTORED = 256,  /* LEAT_RING_RESTORED */
    LEAT_FORWARD_PART = 512,      /* LEAT_RING_PART */
    LEAT_FORWARD_KEYED = 1024,    /* LEAT_RING_FLAG_KEYED */
    LEAT_FORWARD_WIDE = 2048,     /* LEAT_RING_FLAG_WIDE; the epoch's top is in the highest flags */
    LEAT_FORWARD_OWNED = 1 << 18, /* LEAT_RING_OWNED; with FENCE: LEAT_RING_OWN */
    LEAT_FORWARD_PROVISIONAL = 1 << 19, /* LEAT_RING_PROVISIONAL; without KEYED: also MARKERS */
    /* No bit is left, so feature level 6 uses pairs that were invalid. */
    LEAT_FORWARD_COMPRESSED = LEAT_FORWARD_FENCE | LEAT_FORWARD_CLOSE,
    LEAT_FORWARD_RESTORED_BATCH = LEAT_FORWARD_RESTORED | LEAT_FORWARD_BATCH,
};

/* The flags without LEAT_FORWARD_COMPRESSED, and with RESTORED for a RESTORED_BATCH. */
static inline uint32_t leat_forward_plain_flags(uint32_t flags)
{
    const uint32_t compressed = LEAT_FORWARD_COMPRESSED | LEAT_FORWARD_KEYED;
    if ((flags & (compressed | LEAT_FORWARD_BATCH | LEAT_FORWARD_PART | LEAT_FORWARD_ORIGIN)) ==
        compressed)
        return flags & ~(uint32_t)LEAT_FORWARD_COMPRESSED;
    return flags & LEAT_FORWARD_RESTORED ? flags & ~(uint32_t)LEAT_FORWARD_BATCH : flags;
}

/* A client's append on its way from a follower's host to the leader. Without any of its bytes: what
 * became of it? */
struct leat_wire_forward {
    struct leat_uuid client;
    uint64_t sequence;
    uint32_t total_bytes; /* of the record or batch */
    uint32_t begin_byte;  /* of this piece */
    uint32_t flags;       /* enum leat_wire_forward_flag */
    uint32_t writer_epoch;
    uint64_t condition;   /* as in struct leat_ring_record */
    uint64_t applied_pos; /* what the sender has applied of the log (ADR 0061) */
};
_Static_assert(sizeof(struct leat_wire_forward) == 56, "no padding");

#define LEAT_FORWARD_WIDE_SHIFT 20u
/* A pack holds consecutive plain appends, laid out as in a RECORD frame. These bits of the flags
 * count its records behind the first. Version 15. */
#define LEAT_FORWARD_MORE_SHIFT 12u
#define LEAT_FORWARD_MORE_MASK  (63u << LEAT_FORWARD_MORE_SHIFT)

static inline uint32_t leat_forward_records(const struct leat_wire_forward *forward)
{
    return 1 + ((forward->flags & LEAT_FORWARD_MORE_MASK) >> LEAT_FORWARD_MORE_SHIFT);
}

static inline uint64_t leat_forward_sequence(const struct leat_wire_forward *forward)
{
    return forward->flags & LEAT_FORWARD_WIDE ? forward->sequence & LEAT_WIDE_SEQUENCE_MASK
                                              : forward->sequence;
}

static inline uint64_t leat_forward_epoch(const struct leat_wire_forward *forward)
{
    return forward->flags & LEAT_FORWARD_WIDE
               ? leat_wide_epoch(forward->writer_epoch, forward->sequence,
                                 forward->flags >> LEAT_FORWARD_WIDE_SHIFT)
               : forward->writer_epoch;
}

/* The leader's word on a forwarded append that did not become a frame, or came again. EAGAIN: those
 * below expected_sequence became frames, and are not committed yet. */
struct leat_wire_forwarded {
    struct leat_uuid client;
    uint64_t sequence;
    uint64_t expected_sequence; /* the next that the session takes */
    uint64_t position;
    uint64_t offset; /* ECONDITION, EFENCEDOUT: the detail */
    int32_t error;   /* enum leat_error */
    uint32_t reserved;
};
_Static_assert(sizeof(struct leat_wire_forwarded) == 56, "no padding");

/* A change of the catalogue, from an administrator on a follower's host. */
struct leat_wire_admin {
    struct leat_uuid request; /* names it: a repeated one is the same */
    uint32_t uid;             /* who asks */
    uint32_t reserved;
};
_Static_assert(sizeof(struct leat_wire_admin) == 24, "no padding");

/* The leader's refusal; a change that was made is seen in the catalogue itself. */
struct leat_wire_administered {
    struct leat_uuid request;
    int32_t error; /* enum leat_error */
    uint32_t reserved;
};
_Static_assert(sizeof(struct leat_wire_administered) == 24, "no padding");

/* Where does the log end? Asked of its leader (a read index: Ongaro's thesis, 6.4). */
struct leat_wire_tail {
    uint64_t request; /* the asker's number; the answer holds for all up to it */
    uint64_t reserved;
};
_Static_assert(sizeof(struct leat_wire_tail) == 16, "no padding");

/* What was committed when the question came, said after a round of the leader's that began later.
 */
struct leat_wire_tail_reply {
    uint64_t request;
    uint64_t commit_d;
    uint64_t commit_r;
    uint64_t reserved;
};
_Static_assert(sizeof(struct leat_wire_tail_reply) == 32, "no padding");

/* Bytes [begin_pos, end_pos) of a sealed segment, please: the asker's are damaged. */
struct leat_wire_repair {
    uint64_t begin_pos;
    uint64_t end_pos;
};
_Static_assert(sizeof(struct leat_wire_repair) == 16, "no padding");

struct leat_wire_repair_data {
    uint64_t begin_pos;
    int32_t error; /* enum leat_error: this node has them not either */
    uint32_t reserved;
};
_Static_assert(sizeof(struct leat_wire_repair_data) == 16, "no padding");

enum leat_wire_operation {
    LEAT_OPERATE_TRIM = 1,
    LEAT_OPERATE_TRANSFER = 2,
    LEAT_OPERATE_SESSION_CLOSE = 3,
};

/* An operator's wish, from a follower's host to the log's leader. */
struct leat_wire_operate {
    uint64_t request;   /* the asker's number; a repeated one is the same */
    uint64_t position;  /* TRIM: what is below may go; else zero */
    uint32_t operation; /* enum leat_wire_operation */
    uint32_t to_node;   /* TRANSFER: its id, 0: to the follower that is furthest; else zero */
    uint32_t term;      /* of the leader that is asked */
    uint32_t uid;       /* who wishes it; all ones: an operator */
};
_Static_assert(sizeof(struct leat_wire_operate) == 32, "no padding");

struct leat_wire_operated {
    uint64_t request;
    uint64_t position; /* TRIM: the segment base that it trims to */
    int32_t error;     /* enum leat_error, 0: done */
    uint32_t reserved;
};
_Static_assert(sizeof(struct leat_wire_operated) == 24, "no padding");

#define LEAT_WIRE_CLIENTS_MAX 256u /* of one node */

enum leat_wire_probe_flag {
    LEAT_PROBE_REPLY = 1,
    LEAT_PROBE_CONFIRMED = 2, /* time_ns is confirmed cluster time */
};

/* Asks a peer for its clocks (ADR 0110) and its attached clients (ADR 0111). A request has only
 * the first two fields and what the sender supports. A reply that does not fit one datagram is sent
 * in parts, in order. */
struct leat_wire_probe {
    uint64_t to_incarnation;
    uint64_t asked_ns; /* by the requester's monotonic clock; a reply echoes it */
    uint64_t wall_ns;
    uint64_t time_ns;     /* cluster time; 0: not set */
    uint64_t step_to_ns;  /* cluster time after its newest forward step; 0: none */
    uint64_t step_sum_ns; /* of all forward steps */
    uint32_t flags;       /* enum leat_wire_probe_flag */
    uint16_t client_first;
    uint16_t client_total;
    uint16_t feature_level; /* the highest that the sender supports */
    uint16_t wire_version;  /* the highest that it reads */
    /* The lowest bits are the sender's founding level. Release 0.6.0 uses the others too. */
    uint32_t levels;
};
_Static_assert(sizeof(struct leat_wire_probe) == 64, "no padding");

#define LEAT_PROBE_LEVEL_BITS 5u

/* Damaged and new replicas, for the cluster view. A long list is sent in parts, in order. */
struct leat_wire_report {
    uint64_t to_incarnation;
    uint32_t first; /* place of the first that follows; 0 ends what the worker reported before */
    uint32_t reserved;
};
_Static_assert(sizeof(struct leat_wire_report) == 16, "no padding");

enum leat_wire_replica_flag {
    LEAT_REPLICA_DAMAGED = 1,  /* the sender's own is damaged, diverged, or has damaged segments */
    LEAT_REPLICA_PROGRESS = 2, /* the sender leads the log, which moves: the sizes are set */
    /* The others are sent only to a node that reads version 15. */
    LEAT_REPLICA_BEHIND = 4,  /* that voter lacks what was committed seconds ago, or is not heard */
    LEAT_REPLICA_STALLED = 8, /* the sender leads the log, and its appends do not commit */
    LEAT_REPLICA_LOCKED = 16, /* the sender leads the log, and its appends wait for a transaction */
    LEAT_REPLICA_UNSTORED = 32,     /* the sender leads the log, and its uploads are late */
    LEAT_REPLICA_OBJECTS_LOST = 64, /* likewise, and the object store lacks segments of it */
    LEAT_REPLICA_UNCERTAIN = 128,   /* the sender's own may have lost its newest appends (U1) */
    LEAT_REPLICA_SLOW = 256,        /* the sender leads the log, and its commits keep being slow */
};

struct leat_wire_replica {
    uint32_t log_id;
    uint32_t node_id;
    uint32_t flags; /* enum leat_wire_replica_flag; a receiver ignores others */
    uint32_t reserved;
    uint64_t done_bytes;  /* durable at that node */
    uint64_t total_bytes; /* from the leader's base to its commitD */
};
_Static_assert(sizeof(struct leat_wire_replica) == 32, "no padding");

enum leat_wire_disk_flag {
    LEAT_DISK_FULL = 1,    /* it has no room for the next segment of some log */
    LEAT_DISK_STUCK = 2,   /* a write has been in flight for seconds */
    LEAT_DISK_DAMAGED = 4, /* some replica on it is damaged or has diverged */
    LEAT_DISK_SLOW = 8,    /* its writes take much longer than they did, or than another node's */
    LEAT_DISK_LAGS = 16,   /* they keep being slow, whatever the timers: health names it */
    LEAT_DISK_STALLS = 32, /* likewise; only release 0.6 sends it */
};

#define LEAT_DISK_SYMPTOMS (LEAT_DISK_LAGS | LEAT_DISK_STALLS)

/* A node's disk, from its worker 0 to the other nodes' worker 0. A long list is sent in parts. */
struct leat_wire_usage {
    uint64_t to_incarnation;
    uint64_t free_bytes;
    uint64_t total_bytes;
    uint32_t flags; /* enum leat_wire_disk_flag; a receiver ignores others */
    uint16_t first; /* place of the first copy that follows */
    uint16_t count; /* of the whole list */
};
_Static_assert(sizeof(struct leat_wire_usage) == 32, "no padding");

/* A replica or mirror that has more than one segment file. */
struct leat_wire_copy {
    uint32_t log_id;
    uint32_t size_mib;
};
_Static_assert(sizeof(struct leat_wire_copy) == 8, "no padding");

enum leat_wire_note_kind {
    LEAT_NOTE_VOTES = 1,   /* what the sender knows of a transaction */
    LEAT_NOTE_ABSENT = 2,  /* the sender's log has no row of it, and will get none */
    LEAT_NOTE_CLOSE = 3,   /* from log 0: refuse all parts, the log is to be deleted */
    LEAT_NOTE_DRAINED = 4, /* to log 0: the log refuses all parts, and has none */
    LEAT_NOTE_RESUME = 5,  /* to a follower: forward the appends again that waited for a decision */
};

enum leat_wire_note_flag {
    LEAT_NOTE_ABORTED = 1,
    LEAT_NOTE_ASKS = 2,    /* answer if you know more */
    LEAT_NOTE_INSISTS = 4, /* bar the part if it has not arrived */
};

#define LEAT_NOTE_NO_POSITION UINT64_MAX /* no floor covers it */

/* Between the leaders of two logs (docs/internals/transactions.md). `from`, `to` and the bits of
 * the masks are indexes of the transaction's participants. */
struct leat_wire_note {
    struct leat_txn_name name;
    uint32_t from_log;
    uint32_t to_log;
    uint64_t prepared;  /* their PREPARE frames are committed */
    uint64_t published; /* their DECIDE frames are committed */
    uint64_t began_pos; /* of the receiver's part, or LEAT_NOTE_NO_POSITION */
    uint8_t kind;       /* enum leat_wire_note_kind */
    uint8_t flags;      /* enum leat_wire_note_flag */
    uint8_t count;
    uint8_t from;
    uint8_t to;
    uint8_t reach; /* how many nodes may relay the note, and its answer; version 15 */
    uint8_t hops;  /* how many still may, the receiver included */
    uint8_t reserved;
};
_Static_assert(sizeof(struct leat_wire_note) == 64, "no padding");

/* Why one node will not work with another. The first three can expel a node (MB15). */
enum leat_conflict {
    LEAT_CONFLICT_NONE = 0,
    LEAT_CONFLICT_REMOVED = 1,    /* the node table has freed its row */
    LEAT_CONFLICT_BANNED = 2,     /* a forced recovery has declared it lost */
    LEAT_CONFLICT_NOT_JOINED = 3, /* it was to join, and has founded a cluster instead */
    LEAT_CONFLICT_FOREIGN = 4,    /* its cluster has this UUID, but was founded differently */
    LEAT_CONFLICT_OTHER_DISK = 5, /* another data directory is known under its id */
    LEAT_CONFLICT_OTHER_PLAN = 6, /* it survived a forced recovery, and lacks the plan */
    LEAT_CONFLICT_OUTDATED = 7,   /* a client node from before one; the payload is its new disk */
    LEAT_CONFLICT_LAST = LEAT_CONFLICT_OUTDATED,
};

#define LEAT_CONFLICT_ASKS 1u /* a flag: the receiver shall answer with its own */

/* Between the workers 0 of two nodes that do not share a history. */
struct leat_wire_conflict {
    struct leat_uuid node; /* the sender's, like the next two as in a HELLO */
    uint32_t genesis_crc[2];
    uint32_t recovery;
    uint8_t finding;  /* enum leat_conflict: what the sender holds against the receiver */
    uint8_t expelled; /* enum leat_conflict: why the sender has stopped serving */
    uint16_t flags;
    uint64_t to_incarnation; /* of the message that is answered; 0: none is */
};
_Static_assert(sizeof(struct leat_wire_conflict) == 40, "no padding");

/* Fills magic, version (if it is zero), crc and payload_crc of a datagram whose other header
 * fields, body and payload are in place. */
void leat_wire_seal(struct leat_wire_header *header, const void *body, const void *payload);

/* Why a datagram was refused; each is counted by name. */
#define LEAT_WIRE_DROPS(X)                                                                         \
    X(SHORT, "shorter than its header says")                                                       \
    X(LONG, "longer than its header says")                                                         \
    X(MAGIC, "not a Leat datagram")                                                                \
    X(VERSION, "of another protocol version")                                                      \
    X(KIND, "of an unknown kind or the wrong length")                                              \
    X(CRC, "corrupt in its header or body")                                                        \
    X(PAYLOAD_CRC, "corrupt in its payload")                                                       \
    X(CLUSTER, "from another cluster")                                                             \
    X(TO, "for another node")                                                                      \
    X(FROM, "from a node that is not a member or not at this address")                             \
    X(WORKER, "from a worker out of range")                                                        \
    X(INCARNATION, "from or to a past incarnation")                                                \
    X(IDENTITY, "from another node under a member's id")                                           \
    X(ROLLED_BACK, "from a node whose disk was rolled back")                                       \
    X(REPLAYED, "a duplicate, or too old to check")                                                \
    X(LOG, "for an unknown log or generation")                                                     \
    X(BODY, "invalid: a field is out of range")                                                    \
    X(UNRECONCILED, "log data that arrived before reconciliation")                                 \
    X(WINDOW, "outside the replication window")                                                    \
    X(CLEARTEXT, "not encrypted, although the link must be")                                       \
    X(SESSION, "sealed with an unknown session or key")                                            \
    X(TAG, "sealed, but forged, modified or truncated")                                            \
    X(HANDSHAKE, "a handshake that is malformed, lacks the token, or exceeds the rate")

enum leat_wire_drop {
#define LEAT_WIRE_DROP_ENUM(name, text) LEAT_WIRE_DROP_##name,
    LEAT_WIRE_DROPS(LEAT_WIRE_DROP_ENUM)
#undef LEAT_WIRE_DROP_ENUM
        LEAT_WIRE_DROP_COUNT
};

const char *leat_wire_drop_name(enum leat_wire_drop drop);

/* A checked view of one message in a received datagram; valid as long as the packet is held. */
struct leat_wire_view {
    const struct leat_wire_header *header;
    const void *body;
    const uint8_t *payload;
    uint32_t payload_bytes;
    uint32_t extent_bytes; /* where the next message begins, of a refused one too; the given length:
                            * there is none, or it cannot be told */
};

/* The message at the beginning of `bytes`. Checks everything that can be known without state:
 * lengths, magic, version, kind, body length, CRCs, cluster, destination. `bytes` is 8-byte
 * aligned. Returns -1 and the view when it may be used, else the reason. Any thread. */
int leat_wire_parse(const void *bytes, uint32_t length_bytes, const struct leat_uuid *cluster,
                    uint32_t self_node, struct leat_wire_view *ret_view);

/* Holds any message of a datagram at the largest MTU. */
struct leat_wire_room {
    _Alignas(LEAT_WIRE_ALIGN) uint8_t bytes[9000];
};

/* The same for `bytes` at any address. The view's header and body are copies in `room`, and so are
 * the tables that some kinds have as their payload. Log bytes and records stay where they are. */
int leat_wire_parse_unaligned(const void *bytes, uint32_t length_bytes,
                              const struct leat_uuid *cluster, uint32_t self_node,
                              struct leat_wire_room *room, struct leat_wire_view *ret_view);

#endif
