/* SPDX-License-Identifier: Apache-2.0
 *
 * Transactions at the leaders of their logs (docs/internals/transactions.md). There is no
 * coordinator. Each leader tells the others what its log has committed, and decides for itself.
 *
 *   prepare.c  a client's part becomes a PREPARE frame; what must wait for a decision
 *   votes.c    what a leader knows of the other participants, and the notes that carry it
 *   waits.c    when a row asks for the votes that it lacks, and when it insists
 *   decide.c   DECIDE frames, and the leader's step in a pass
 *   route.c    how a note reaches another log's leader
 *   drain.c    log 0's leader asks a log to end its transactions, and then deletes it
 *   fetch.c    PREPARE frames that have left the arena
 *
 * Worker's thread. Tests: tests/sim/, tests/system/topics/test_txn.py.
 */
#ifndef LEAT_NODE_TXN_H
#define LEAT_NODE_TXN_H

#include <stdatomic.h>

#include "logs.h"

#define TXN_QUEUE_NOTES  LEAT_TABLE_SIZE(1024u, 2u) /* a power of two */
#define TXN_MEMOS        LEAT_TABLE_SIZE(2048u, 4u)
#define TXN_DRAINED_LOGS LEAT_TABLE_SIZE(32u, 1u)
#define TXN_QUESTIONS    LEAT_TABLE_SIZE(256u, 2u) /* repeated, and under way on one link */
#define TXN_FETCH_BYTES  (LEAT_SEGMENT_BYTES_MAX / 4 + 3 * LEAT_BLOCK_BYTES)

/* From one worker to another. A note that finds it full is lost, like a datagram. */
struct note_queue {
    _Alignas(128) _Atomic uint32_t tail;
    _Alignas(128) _Atomic uint32_t head;
    struct leat_wire_note notes[TXN_QUEUE_NOTES];
};

/* What is known of a part that has no row. A lost memo costs time, and nothing else. */
struct txn_memo {
    struct leat_txn_name name;
    uint64_t prepared; /* votes that came before the part */
    uint32_t log_id;
    bool is_aborted; /* likewise */
    bool is_gone;    /* a committed frame refused, aborted or forgot it */
};

/* Notes are repeated without end, so they take turns with commits in the fetch buffer. */
enum fetch_purpose { FETCH_FOR_NOTES, FETCH_FOR_COMMIT };

struct txn_fetch {
    uint8_t *buffer; /* TXN_FETCH_BYTES */
    uint32_t log_id; /* 0: the buffer holds nothing */
    struct leat_part_row row;
    struct node_log *reading;  /* whose read is in flight; NULL: none is */
    uint64_t read_pos;         /* the buffer is filled up to here */
    uint64_t kept_until_ns;    /* no other frame replaces it before */
    uint64_t claimed_until_ns; /* only a commit may take the buffer before */
    enum fetch_purpose purpose;
    bool is_whole;
};

/* A log that log 0's leader wants to delete (TX11). */
struct txn_drain {
    uint32_t log_id;
    bool is_drained;
    uint8_t asks;
    uint64_t asked_ns;
    uint64_t kept_until_ns; /* no other log takes the place before */
};

/* How often the bounded tables overflowed, and notes took a detour. */
struct txn_counters {
    uint64_t memos_evicted;
    uint64_t notes_dropped;     /* by a full queue */
    uint64_t questions_dropped; /* by a link that has TXN_QUESTIONS */
    uint64_t notes_relayed;     /* for other nodes */
    uint64_t drains_delayed;
};

struct txn_table {
    struct node_env *env;
    struct log_table *logs;
    uint64_t queued;  /* notes for other workers, ever */
    uint64_t detours; /* relays that were chosen, ever */
    struct txn_counters counters;
    struct note_queue *inbox[LEAT_WORKERS_MAX];
    struct note_queue *outbox[LEAT_WORKERS_MAX];
    struct txn_fetch fetch;
    struct txn_drain drains[TXN_DRAINED_LOGS];
    struct txn_memo memos[TXN_MEMOS];
};

/* What the pass calls stays out of it, or plain appends pay for its registers. */
#define TXN_ENTRY __attribute__((noinline))

/* prepare.c */
/* For a log whose parts.are_present. True: the session's next append waits for a decision. */
TXN_ENTRY bool txn_delays(struct node_log *log, uint32_t session, const struct node_append *append);
/* Seals the log's vote on a part. Returns 0, LEAT_EAGAIN, LEAT_EPROTO or LEAT_ETOOBIG. */
TXN_ENTRY int txn_prepare(struct txn_table *txns, struct node_log *log, uint32_t session,
                          const struct node_append *append);

/* votes.c */
/* The log's votes, reset if this term is new to them. NULL: the log is not led here. */
struct log_votes *votes_of(struct node_log *log);
/* A row was sealed. */
void votes_begin(struct txn_table *txns, struct node_log *log, const struct leat_part_row *row);
/* The participants that are known to have prepared the row of the tail, and to have published it.
 */
uint64_t votes_prepared(const struct node_log *log, const struct leat_part_row *row);
uint64_t votes_published(const struct node_log *log, const struct leat_part_row *row);
void votes_mark(struct node_log *log, uint32_t slot, unsigned duties);
void votes_tell(struct txn_table *txns, struct node_log *log, const struct leat_part_row *row,
                const struct leat_participant *participants);
void votes_ask(struct txn_table *txns, struct node_log *log, const struct leat_part_row *row,
               const struct leat_participant *participants);
/* A PREPARE or DECIDE frame was committed and applied. */
TXN_ENTRY void txn_applied(struct txn_table *txns, struct node_log *log,
                           const struct leat_frame *frame, const void *payload);
TXN_ENTRY void txn_take(struct txn_table *txns, struct node_log *log,
                        const struct leat_wire_note *note);
/* False: the note asks nothing of a log that is known to be deleted. */
bool votes_answer_for_deleted(struct txn_table *txns, const struct leat_wire_note *note);

/* waits.c */
/* How long nothing must progress before a row insists. */
uint64_t waits_patience_ns(const struct leat_config *config);
/* The row was sealed. */
void waits_begin(struct node_log *log, const struct leat_part_row *row);
/* Its PREPARE frame was committed. */
void waits_note_vote(struct node_log *log, const struct leat_part_row *row);
/* Its records were sealed. */
void waits_note_commit(struct node_log *log, const struct leat_part_row *row);
/* It is about to be removed. */
void waits_note_abort(struct node_log *log, const struct leat_part_row *row);
/* Marks the rows whose question is due, and sets `due_ns`. */
void waits_mark_due(struct node_log *log);

/* drain.c */
/* The log has said that it is drained. */
void drain_take(struct txn_table *txns, uint32_t log_id);
/* For log 0's leader. True: the log refuses parts for good, and has none. Otherwise it is asked. */
TXN_ENTRY bool txn_drain(struct txn_table *txns, uint32_t log_id);

/* decide.c */
/* Once in a pass, for an active log whose parts.are_present. Returns the work done. */
TXN_ENTRY unsigned txn_lead(struct txn_table *txns, struct node_log *log);
/* When txn_lead() has work next, or `due_ns` if that is sooner. */
TXN_ENTRY uint64_t txn_deadline_ns(const struct node_log *log, uint64_t due_ns);

/* route.c */
void note_send(struct txn_table *txns, const struct leat_wire_note *note);
/* The `reach` of a question that was asked so often before. */
uint8_t note_reach(const struct txn_table *txns, uint8_t asks);
/* A note from that peer, other than RESUME. */
TXN_ENTRY void note_receive(struct txn_table *txns, const struct leat_wire_note *note,
                            unsigned from_peer);
/* Notes from this node's other workers. Returns how many. */
TXN_ENTRY unsigned notes_poll(struct txn_table *txns);

/* fetch.c */
/* The row's PREPARE frame if the arena has it, else NULL. */
const struct leat_frame *part_in_arena(const struct node_log *log, const struct leat_part_row *row);
/* The row's PREPARE frame, valid until the next call. It survives the sealing of its records. NULL:
 * it is being read, and the log is woken afterwards. */
const struct leat_frame *part_fetch(struct txn_table *txns, struct node_log *log,
                                    const struct leat_part_row *row, enum fetch_purpose purpose);
TXN_ENTRY void part_read_done(struct txn_table *txns, int64_t result);

/* A closing node seals no DECIDE frame, because it may have reported its disk as complete. */
static inline bool may_decide(const struct node_log *log)
{
    return leat_core_may_append(&log->core) && !log->env->closing;
}

/* The sets have VOTES_SESSION_WORDS. */
static inline bool sessions_have(const uint64_t *set, const struct leat_part_row *row)
{
    return set[(row->session - 1) / 64] >> (row->session - 1) % 64 & 1;
}

static inline void sessions_add(uint64_t *set, const struct leat_part_row *row)
{
    set[(row->session - 1) / 64] |= 1ull << (row->session - 1) % 64;
}

static inline const struct leat_participant *part_participants(const struct leat_frame *frame)
{
    return (const void *)((const char *)(frame + 1) + sizeof(struct leat_part_head));
}

#endif
