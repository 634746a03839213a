/* SPDX-License-Identifier: Apache-2.0
 *
 * One log on its worker: the consensus core, the arena, the end of the chain, the session tables
 * and the cursors that go over committed frames. The rooms:
 *
 *   arena.c     the tmpfs file: open, judge (W4), publish
 *   log.c       what a frame does to the state: append, base frames
 *   members.c   its configuration; reconfigure.c changes it
 *   cut.c       truncation
 *   log_client.c what clients want appended: judged, and laid into frames
 *   assemble.c  a follower's half: bytes in any order to verified frames, NAKs
 *   send.c      a leader's half: ranges to datagrams, catch-up from disk
 *   retention.c trims by bytes and age
 *   log_access.c who may do what with it
 *
 * logs.h has what concerns all logs of a worker.
 */
#ifndef LEAT_NODE_LOG_H
#define LEAT_NODE_LOG_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/local/arena.h"
#include "base/assert.h"
#include "base/layout/base_frame.h"
#include "base/layout/frame.h"
#include "base/layout/grants.h"
#include "base/layout/records.h"
#include "base/local/ring.h"
#include "base/local/trace.h"
#include "env.h"
#include "history.h"
#include "forced.h"
#include "log_leading.h"
#include "log_parts.h"
#include "pages.h"
#include "replication/core.h"
#include "replication/leases.h"
#include "replication/sessions.h"
#include "revocation.h"
#include "stand_in.h"

#define NODE_INTERVALS_MAX LEAT_TABLE_SIZE(64u, 2u)
#define NODE_NO_CLIENT     UINT32_MAX
#define NODE_PADS          8u
/* Of the arena, kept free for the BASE and TERM frames of a later leader, whatever else waits. */
#define NODE_ARENA_RESERVE_BYTES (1u << 19)

#define NODE_REFUSED 16u

struct log_table;
struct peer_table;
struct node_user;
struct node_command;
struct boot_log;

struct node_arena {
    struct leat_arena_header *header;
    uint8_t *bytes; /* ring of arena_bytes, or of one segment while it is folded */
    uint64_t ring_mask;
    uint64_t *hints;
    uint64_t hinted_pos; /* its piece has a hint at or below it; UINT64_MAX: not known of any */
    uint64_t arena_bytes;
    uint64_t referable_bytes; /* the card may read so many before the log's end (dma.c) */
    int descriptor;           /* read-write, the worker's */
    bool is_second;           /* of a stand-in: the replica has the usual path */
    bool is_copy;             /* it has yet to take the usual path (H4) */
    char path[320];
};

struct node_interval {
    uint64_t begin;
    uint64_t end;
};

/* Bytes received above the verified end, sorted, disjoint, not touching. */
struct node_assembler {
    /* The end of what is verified: beyond log->chain while a batch is not there to its last frame.
     * Dropped with all that lies above log->chain; valid only when beyond it. */
    struct leat_chain ahead;
    uint32_t count;
    struct node_interval intervals[NODE_INTERVALS_MAX];
    uint64_t gap_since_ns; /* a gap stands since; 0 none */
    uint64_t nak_sent_ns;
    uint64_t nak_begin;   /* what it asked for, */
    uint64_t nak_wait_ns; /* and how long it waits before it asks again */
};

/* What goes to one peer, sliced into datagrams a burst at a time. */
struct node_send {
    struct leat_message header; /* the newest APPEND for that peer */
    struct node_interval range;
    struct node_interval resend;
    uint64_t bulk_end_pos; /* the peer catches up to here: no append waits for these bytes */
    bool reading;          /* a catch-up read from disk is in flight */
    uint64_t retry_ns;     /* not before: the last read failed */
    uint8_t *read_buffer;  /* one of the worker's catch-up buffers, while it is used; else NULL */
    struct node_interval halves[2]; /* what each half of it holds: one is sent, one read ahead */
    uint32_t read_half;             /* of the last read, which began at its `begin` */
    uint64_t again_pos; /* where the peer ended when it needed it, and how often it did */
    uint32_t again_count;
    uint64_t asked_pos;  /* where the peer ended when it was last asked */
    uint32_t asked_mark; /* on the link, behind the question and the bytes before it */
    bool is_asking;      /* those bytes are still leaving */
};

/* A client whose session seems lost at its leader: said only when a round, begun after that was
 * seen, proves that this node leads still (session.c). */
#define NODE_DOUBTS 8u
struct node_doubt {
    struct leat_uuid client;
    uint64_t round; /* 0: free */
    uint64_t begun_ns;
    uint32_t term;
};

/* Retention's checkpoints of the committed end: four per retention age (retention.c). */
#define NODE_MARKS 8u
#define HOLDS_MAX  LEAT_TABLE_SIZE(8u, 2u) /* holds.h */

/* The newest TRIM frame that lies in memory, committed or not; trim_pos 0: none. */
struct node_trim {
    uint64_t frame_pos;
    uint64_t trim_pos;
};

struct node_mark {
    uint64_t ns; /* monotonic */
    uint64_t next_offset;
    uint64_t time_ns; /* log time */
};

struct node_log_counters {
    uint64_t appends; /* records sealed here as leader */
    uint64_t append_bytes;
    uint64_t frames_verified;
    uint64_t frames_refused; /* broke the chain: interval cleared and asked for again */
    uint64_t datagrams_duplicate;
    uint64_t datagrams_window;
    uint64_t naks_sent;
    uint64_t catchup_reads;
    uint64_t catchup_errors;
    uint64_t part_reads; /* of PREPARE frames that had left the arena */
    uint64_t rollbacks;
    uint64_t forwards_in;
    uint64_t forward_gaps;
    uint64_t items_in; /* messages that came inside a LOGS message */
    uint64_t packs_in;
    uint64_t packs_split; /* that began with records which the log had already */
    uint64_t damages;     /* segments found damaged */
    uint64_t repairs;     /* and repaired from peers */
    uint64_t appends_no_space;
    uint64_t appends_denied; /* by log_access.c */
    uint64_t tail_questions; /* of clients here, */
    uint64_t tail_rounds;    /* and rounds that answered them and other nodes' */
    uint64_t commits_timed;  /* as leader, one at a time: from the append to the durable commit */
    uint64_t commits_timed_ns;
};

/* The replicated state of a log as of one position. */
struct replicated_state {
    struct leat_sessions *sessions;
    struct leat_parts *parts;
    uint64_t trim_pos;
    uint64_t start_offset;
    uint64_t fence_epoch; /* writers of a lower epoch are shut out */
    struct leat_log_config config;
    uint64_t owner_epoch;
    struct leat_tier_payload tier;
};

/* Who replicates the log, and who should. */
struct log_group {
    bool changes;   /* a leader has something to do in reconfigure.c */
    bool is_cache;  /* a tail cache: it has no files, and never a name */
    bool leaves;    /* it makes way for another kind of copy, and takes no new client */
    bool is_forced; /* the core uses a recovery's configuration, which is not in the log yet */
    uint64_t
        config_end; /* of the frame that `config` is from, or a position above that is committed */
    struct leat_log_config config; /* the newest in the log (MB1) */
    struct log_placement placement;
    /* For the lifecycle thread: the placement whose final configuration is committed, and when the
     * last client left (0: one is there). */
    _Atomic uint32_t settled_version;
    _Atomic uint64_t unused_ns;
    uint64_t users[NODE_CLIENTS_MAX / 64]; /* attached clients that opened the log, by connection */
};

/* Samples of the log's commitD, by which a replica is found to be behind (reports.c). */
struct log_samples {
    uint64_t due_pos; /* the sample before the newest */
    uint64_t newest_pos;
    uint64_t newest_ns; /* 0: there is none */
};

/* The log's row of the access table (log_access.c). */
struct log_access {
    bool is_known; /* as of this version */
    struct leat_grant_set rights;
    uint64_t version;
    struct logger_rate audit_rate;
};

struct log_retention {
    uint64_t bytes; /* 0: keeps everything */
    uint64_t ns;
    uint64_t stop_bytes; /* a service's log takes no appends beyond this size; 0: no limit */
    uint64_t looked_ns;
    uint64_t roll_to_pos; /* retention pads the log up to this segment base; 0: it does not */
    uint64_t rolled_ns;   /* when retention last began to close a segment */
    struct node_trim trim_seen;
    struct node_trim tier_seen; /* the same for the local start of TIER frames */
    uint32_t tier_flags;        /* of its catalogue row */
    uint32_t mark_count;
    struct node_mark marks[NODE_MARKS];
    struct leat_chain oldest_end; /* before the BASE behind the oldest segment, once it was read */
    uint64_t later_pos; /* if that has a doubtful time: the base at which to look for a better, */
    struct leat_chain later_end;   /* and the chain before it, once it was read */
    struct leat_chain newest_base; /* before the newest BASE frame in memory; a cut may pass it */
    uint64_t held_pos[HOLDS_MAX];  /* each hold keeps nothing below this */
};

/* What a leader knows of its uploads (tiering.c). */
struct log_tiering {
    uint32_t term;
    uint64_t sample_pos, sample_ns; /* what had to be stored then, for the local budget */
    uint64_t due_pos;               /* the sample before */
    uint64_t doubtful_pos;          /* the BASE frames up to here tell no age */
    uint64_t lost_count;            /* of stored segments, by the keeper's last sweep */
};

/* How a leader decides who gets a session and who loses one (session.c). */
struct log_admission {
    struct node_doubt doubts[NODE_DOUBTS];
    struct leat_uuid refused[NODE_REFUSED]; /* clients that found no place for a session here */
    uint32_t refused_next;
    uint32_t crowd_uid; /* the user that was last refused for its share of sessions, */
    uint64_t crowd_ns;  /* and when; 0: none was */
    struct leat_leases leases;
};

/* What each pass touches comes first, and the large tables lie elsewhere: with hundreds of logs a
 * pass goes over as many of these, and every page of one costs a TLB entry. */
struct node_log {
    struct node_env *env;
    struct peer_table *peers;
    struct log_table *table;
    struct replicated_state committed;
    struct replicated_state tail; /* leader only: as of the log's end */
    uint32_t index;               /* in storage, and the arena's number for the port */
    uint32_t id;
    uint32_t generation;
    uint32_t role_epoch;    /* counts changes of leader: clients submit again */
    uint64_t awaited_bytes; /* while it is not active: what is wanted durable and is not */
    bool active;            /* in the worker's list of logs to be gone over in this pass */
    bool accepts_replicated;
    uint8_t service_flag; /* LEAT_LABEL_OF_SERVICE: see log_service.h */
    bool tail_is_valid;
    bool installing;  /* reset to a base whose frame has not come yet: the chains are not known */
    uint64_t sending; /* the members whose `sends` may have work */
    uint64_t cut_settled;    /* cut epoch that storage is done with; 0 none */
    uint64_t durable_wanted; /* somebody waits for what lies below to be durable */
    uint64_t write_asked;    /* end of the last write asked of storage */
    struct {
        uint64_t leader_pos; /* the leader's end, as its newest APPEND with bytes said */
        uint64_t write_ns;   /* a wanted write waits for the rest until then; 0: none waits */
    } round;                 /* of a follower: rounds.h */
    uint64_t index_due_pos;  /* storage needs the next committed frame from here on */
    uint64_t kept_end;       /* of the BASE frame at which it was cut, which storage keeps */
    uint64_t needed_from;    /* log_needed_from() as of this pass */
    uint64_t told_commit_r;  /* the highest commitR that readers were ever shown here (W6) */
    struct leat_log_shape shape;
    struct leat_chain chain;     /* at the log's end: sealed or verified; a batch's end */
    struct leat_chain applied;   /* at commitD: sessions, base frames, completions */
    struct leat_chain completed; /* at commitR, or behind: completions of that level */
    struct log_pages pages;
    struct log_parts parts;
    struct log_group group;
    struct log_leading leading;
    struct log_access access;
    struct log_retention retention;
    struct node_arena arena;
    struct leat_core core;
    struct node_assembler assembler;
    struct node_send sends[LEAT_NODES_MAX];
    uint64_t traced[LEAT_TRACE_POINTS]; /* how far trace.c saw it */
    struct node_log_counters counters;
    uint64_t pads[NODE_PADS]; /* by segment modulo: where its closing PAD frame lies, 0 none */
    uint32_t owner_count;     /* later sessions have none */
    uint16_t owners[LEAT_SESSIONS_MAX]; /* by session - 1: attached client slot + 1; 0: none */

    void *map;             /* the mapping of its tables */
    uint32_t pool_slot;    /* pool.h */
    uint64_t visited_pos;  /* its end at the last pool_visit() */
    struct boot_log *boot; /* what recovery found, until the log serves */
    struct {
        struct leat_uuid uuid;
        struct leat_base_head head;
        struct leat_base_member members[LEAT_MEMBERS_MAX];
    } genesis; /* what does not change, from the genesis frame */
    struct log_samples samples;
    struct log_tiering tiering;
    struct node_term_search search;
    struct log_admission admission;
    struct log_stand_in stand_in;
    struct log_replacement replacement;
};

/* Of log_group.unused_ns; 1: no client ever used the log. */
static inline bool log_is_unused(uint64_t unused_ns, uint64_t now_ns,
                                 const struct leat_config *config)
{
    return unused_ns == 1 ||
           (unused_ns != 0 && now_ns >= unused_ns + config->placement.mirror_idle_ns);
}

static inline uint8_t *log_at(const struct node_log *log, uint64_t position)
{
    return log->arena.bytes + (position & log->arena.ring_mask);
}

/* LG4, H4: may the arena be written up to end_pos? Asks for more pages in time. */
static inline bool log_has_pages(struct node_log *log, uint64_t end_pos)
{
    if (!log->pages.has_holes && !log->pages.is_frozen)
        return true;
    return (end_pos <= log->pages.ask_pos && !log->pages.is_frozen) || pages_admit(log, end_pos);
}

/* The slot of the attached client that has the session, or NODE_NO_CLIENT. */
static inline uint32_t log_owner(const struct node_log *log, uint32_t session)
{
    return (uint32_t)log->owners[session - 1] - 1;
}

static inline void log_set_owner(struct node_log *log, uint32_t session, uint32_t owner)
{
    log->owners[session - 1] = (uint16_t)(owner + 1);
    log->owner_count = session > log->owner_count ? session : log->owner_count;
}

static inline void log_clear_owners(struct node_log *log)
{
    while (log->owner_count > 0)
        log->owners[--log->owner_count] = 0;
}

/* log_access.c. LEAT_EAGAIN: not known just now, as for a moment after a start. */
int log_user_verbs(struct node_log *log, const struct node_user *user, unsigned *ret_verbs);
/* Brings log->access up to date. False: the table is being written. */
bool log_read_access(struct node_log *log);
/* Or LEAT_EACCESS. */
int log_judge_access(struct node_log *log, const struct node_user *user,
                     enum leat_access_verb verb);
int command_judge_access(struct node_log *log, struct node_command *command);
#define LOG_USER_NAME_BYTES 24u
/* Who that is, for people; `name` may be written. */
const char *log_user_name(uint32_t uid, char name[LOG_USER_NAME_BYTES]);
/* Who did what with the log, for who asks later; a line a second at most for each log. */
void log_audit(struct node_log *log, uint32_t uid, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* arena.c */
/* H2: on a disk it would outlive the machine's life, and its pages would be written back. One that
 * is not there yet is judged by where it would be. */
int node_arena_place(const char *directory, char *error, unsigned error_bytes);
/* memory.budget, or less if memory.arena_dir never holds that much. */
uint64_t node_arena_budget(const struct leat_config *config);
/* The node's own directory below `directory`, made and judged. */
int node_arena_directory(const char *directory, const struct leat_uuid *node, char *path,
                         size_t path_bytes, char *error, unsigned error_bytes);
int node_arena_open(struct node_arena *arena, const char *directory, const struct leat_uuid *node,
                    const struct leat_storage_log_info *info, const struct leat_uuid *boot,
                    bool *ret_valid, char *error, unsigned error_bytes);
/* H4: the copy gets the header and the path, and the two change places. False: errno says why not.
 */
bool node_arena_exchange(struct node_arena *arena, struct node_arena *other);
/* Begins a new arena in the file: all state dropped, a new id. */
void node_arena_reset(struct node_arena *arena, const struct leat_storage_log_info *info,
                      const struct leat_uuid *boot);
/* LG7. All bytes in use lie in the segment at base_pos. */
void node_arena_fold(struct node_arena *arena, uint64_t base_pos);
/* Copies the bytes in use to their own places, which are reserved. */
void node_arena_unfold(struct node_arena *arena, uint64_t begin_pos, uint64_t end_pos);
/* The file then ends with the last process that has it. `path` still opens it. */
void node_arena_unlink(struct node_arena *arena);
void node_arena_close(struct node_arena *arena);
void node_arena_horizon(struct node_arena *arena, uint64_t end_pos);
/* A frame begins at `position`: noted when it is its piece's first. */
void node_arena_hint(struct node_arena *arena, uint64_t position);
/* [position, end_pos) is cut. */
void node_arena_unhint(struct node_arena *arena, uint64_t position, uint64_t end_pos);
static inline uint64_t node_arena_low(const struct node_arena *arena)
{
    return arena->header->horizon.value;
}

static inline void store_release(struct leat_arena_word *word, uint64_t value)
{
    __atomic_store_n(&word->value, value, __ATOMIC_RELEASE); /* pairs with readers' acquire */
}

static inline bool at_segment_base(const struct node_log *log, uint64_t position)
{
    return (position & (log->shape.segment_bytes - 1)) == 0;
}

/* The header of a frame that was sealed or verified here and is still in the arena. */
static inline const struct leat_frame *log_frame(const struct node_log *log, uint64_t position)
{
    LEAT_DASSERT(position >= node_arena_low(&log->arena) && position < log->chain.position);
    return (const struct leat_frame *)(const void *)log_at(log, position);
}

static inline void chain_step(const struct node_log *log, struct leat_chain *chain,
                              const struct leat_frame *frame)
{
    leat_chain_advance(chain, frame,
                       leat_frame_extent(&log->shape, chain->position, frame->length_bytes));
}

/* log.c */
/* Who leads, for clients: written when it changed (base/local/arena.h). */
void node_arena_leadership(struct node_arena *arena, uint32_t term, uint32_t leader_node,
                           enum leat_arena_role role);

/* What a client wants appended, wherever it came from. */
struct node_append {
    uint64_t sequence;
    enum leat_level level;
    enum leat_ring_kind kind; /* APPEND, BATCH, FENCE */
    bool conditional;
    bool again; /* a former node had it */
    bool keyed;
    uint8_t traits; /* enum leat_ring_trait */
    uint64_t writer_epoch;
    uint64_t condition; /* conditional: the offset that the log must be at */
    const void *payload;
    const struct leat_scatter *scatter; /* replaces `payload` in a reassembled record; else NULL */
    uint32_t payload_bytes;
    /* Several: as many plain appends, of this sequence and those that follow, whose records are the
     * parts; payload_bytes is what they take in one frame. */
    uint32_t records;
    const struct leat_part *parts;
};

/* Makes the log's end a place where frames of `exact` bytes fit one segment, and `spare` behind
 * them: what must come before (a closing PAD, a BASE) is sealed. LEAT_EAGAIN: nothing changed.
 * A TRIM frame does not wait behind a full window: it may be what commits wait for (ADR 0079). */
int log_make_room(struct node_log *log, unsigned type, uint64_t exact, uint64_t spare);
/* Seals a frame where there is room for it. */
void log_seal(struct node_log *log, uint32_t type_flags, uint32_t session, uint64_t sequence,
              const void *payload, uint32_t payload_bytes);
static inline void log_count_appends(struct node_log *log, uint32_t records, uint64_t payload_bytes)
{
    log->counters.appends += records;
    log->counters.append_bytes += payload_bytes;
}
/* Seals one frame (and what must come before it: a closing PAD, a BASE) at the end of a led log.
 * Returns 0, LEAT_EAGAIN (window or arena full: nothing changed), LEAT_ETOOBIG. */
int log_append(struct node_log *log, uint32_t type_flags, uint32_t session, uint64_t sequence,
               const void *payload, uint32_t payload_bytes);
/* log_client.c. Seals a client's append of `session`: its frame, a batch's frames, or the REFUSED
 * frame that its condition or its writer's epoch earned it. Also LEAT_EPROTO: not a batch. */
int log_append_client(struct node_log *log, uint32_t session, const struct node_append *append);

static inline bool log_is_being_restored(const struct node_log *log)
{
    return log->retention.ns == LEAT_ROW_RESTORING;
}

/* A batch's records: their lengths (room for LEAT_BATCH_RECORDS_MAX), and what they take in the
 * log. Returns 0, LEAT_EPROTO or LEAT_ETOOBIG. */
int log_batch_parse(const struct node_log *log, const struct node_append *append, uint32_t *lengths,
                    uint32_t *ret_count, uint64_t *ret_frames_bytes);
/* The same for a transaction's part. */
int log_part_parse(const struct node_log *log, const struct node_append *append,
                   struct leat_part_view *ret_view);
/* Has this node heard that the cluster reached the feature level? */
bool log_has_level(const struct node_log *log, uint32_t level);
/* FL3: nothing of a client's is written before this node has applied the floor. */
static inline bool log_serves(const struct node_log *log)
{
    return log_has_level(log, LEAT_FEATURE_LEVEL_FLOOR);
}
/* `memory` is zeroed. */
static inline void log_give_parts(struct node_log *log, struct log_parts_memory *memory)
{
    log->committed.parts = &memory->committed;
    log->tail.parts = &memory->tail;
    log->parts.votes = &memory->votes;
}
/* After either table of parts has changed. */
static inline void log_note_parts(struct node_log *log)
{
    log->parts.are_present = log->committed.parts->count > 0 ||
                             (log->core.role == LEAT_LEADER && log->tail.parts->count > 0);
}
/* TX10: a leader trims no further than this. UINT64_MAX: no transaction is in the way. */
uint64_t log_trim_limit(const struct node_log *log);
/* What is told of an append whose sequence is in the session's committed row or below. Of an older
 * one only: LEAT_EUNKNOWN, recorded, or LEAT_ECLOSED when it may have been refused at that time. */
int log_recorded_error(const struct node_log *log, const struct leat_session_row *row,
                       const struct node_append *append);
/* Pads the segment that ends at end_pos by one PAD frame; the last one is followed by the next
 * segment's BASE frame. LEAT_EAGAIN: the window or the arena is full. */
int log_pad_segment(struct node_log *log, uint64_t end_pos);
void log_append_term(struct node_log *log);
/* Tells clients who leads now. */
void log_tell_leadership(struct node_log *log);
/* The arena's header has changed: clients that sleep on the log are woken after this pass. */
static inline void log_wake_readers(struct node_log *log)
{
    log->env->moved_logs |= leat_ring_log_bit(log->id);
}
/* Publishes what was sealed in this pass and tells the core. */
void log_publish(struct node_log *log);
/* Takes over what a BASE frame says: sessions, trim, the chains at its position. No session has an
 * owner afterwards: the caller finds them among its clients. */
void log_load_base(struct node_log *log, const struct leat_chain *chain, const void *payload);
/* Is the BASE frame at the applied position what this replica would have written there? */
bool log_base_matches(struct node_log *log, const struct leat_frame *frame);
/* How far clients of this host, or those of others, may fill the window as it is now: half, while
 * the others find no room and it is their turn. Either come at their own time in a pass, and would
 * never find what the first ones leave. */
uint64_t log_share(const struct node_log *log, bool here);
void log_rebuild_tail(struct node_log *log);
/* fitness.c. The furthest among the fittest voting followers, by member index; -1: none has
 * reconciled. */
int log_best_follower(const struct node_log *log);
/* Asks the core to hand leadership to a member. */
void log_transfer(struct node_log *log, int member);
/* The lowest position whose arena bytes are still needed by disk, port or cursors. */
uint64_t log_needed_from(struct node_log *log);
/* Bytes of frames may be laid below this: beyond, the arena still holds what is needed. */
static inline uint64_t log_arena_limit(const struct node_log *log)
{
    return log->needed_from + log->arena.arena_bytes - NODE_ARENA_RESERVE_BYTES;
}
/* This node leads the log, and its TERM frame is committed: no log without it can win any more, so
 * what this one lacks is not going to be committed. */
bool log_rules(const struct node_log *log);
/* Appends cannot go on for want of space on this node's disk, and no majority commits without. A
 * leader that has not committed its TERM frame for that very reason says so too: log_rules() is
 * another matter. */
bool log_has_no_space(const struct node_log *log);
/* A frame was sealed, verified or found at `position`. */
void log_note_frame(struct node_log *log, uint64_t position, const struct leat_frame *frame,
                    const void *payload);

/* dma.c. Opening and closing block, so they run at the start or on the lifecycle thread. */
void log_dma_open(const struct node_log *log, struct node_arena *arena);
void log_dma_close(struct node_arena *arena);
/* The card holds older bytes than anything else needs. Returns `held_pos`. */
uint64_t log_dma_hold(struct node_log *log, uint64_t held_pos);

/* members.c */
struct leat_log_config log_config_of_base(const struct leat_base *base);
/* What a forced recovery ordered for the replica of that name; NULL: nothing. */
const struct recovery_log *log_recovery(const struct node_log *log, uint32_t name);
/* Makes it the newest configuration. */
void log_use_config(struct node_log *log, const struct leat_log_config *config, uint64_t end_pos);
void log_note_config(struct node_log *log, uint64_t position, const struct leat_frame *frame,
                     const void *payload);
/* Tells the core the newest configuration, by the present member indexes and name. */
void log_set_members(struct node_log *log);
/* Takes the catalogue's placement, and the name that it gives this copy. */
void log_place(struct node_log *log, const struct log_placement *placement);

/* reconfigure.c; leader only */
void log_reconfigure(struct node_log *log);
void log_report_settled(struct node_log *log);

/* cut.c. The result says what the caller must do for the log's clients. */
enum log_cut_result {
    LOG_CUT_PLAIN,
    LOG_CUT_COMPLETED, /* frames that clients were told of are gone: sessions' owners are stale */
    LOG_CUT_RESET,     /* the log begins anew, above frames that were not applied here */
};
enum log_cut_result log_cut(struct node_log *log, const struct leat_core_effects *effects);

/* assemble.c */
void log_receive(struct node_log *log, const struct leat_message *message, const uint8_t *payload,
                 uint32_t payload_bytes);
/* Verifies what became contiguous. Returns LEAT_OK, or LEAT_EVERSION: an unknown frame, halt. */
int log_verify(struct node_log *log);
bool assembler_add(struct node_assembler *assembler, uint64_t begin, uint64_t end);
void assembler_drop_below(struct node_assembler *assembler, uint64_t position);
void log_assembler_clear(struct node_log *log);

/* send.c */
void log_send_append(struct node_log *log, const struct leat_message *message);
/* Sends up to a burst per peer of what is queued. Returns the work done. */
unsigned log_send_burst(struct node_log *log);
void log_send_message(struct node_log *log, const struct leat_message *message);
void log_send_read_done(struct node_log *log, unsigned member,
                        const struct leat_storage_event *event);
void log_send_clear(struct node_log *log);
void log_send_forget(struct node_log *log, unsigned member);
/* Something is still to be sent, or read to be sent. */
bool log_send_pending(const struct node_log *log);

#endif
