/* SPDX-License-Identifier: Apache-2.0
 *
 * What check.c keeps and converge.c looks at.
 */
#ifndef LEAT_SIM_CHECK_PRIVATE_H
#define LEAT_SIM_CHECK_PRIVATE_H

#include "check.h"
#include "cluster.h"
#include "configs.h"
#include "ledger.h"
#include "roster.h"
#include "worker.h"

/* A node's replica of a log, as it was after its last pass. */
struct replica {
    bool is_cache;
    struct node_log *log; /* NULL: not running */
    bool known;           /* it ran once */
    bool deleted;         /* its node has let go of it since */
    uint32_t birth;       /* counts the copies of this log that the node has created */
    uint32_t name;
    uint32_t newest_name;  /* the highest that any copy has spoken under, plus one */
    struct leat_run floor; /* as of its last truncation: the term and the position (MB8) */
    const struct leat_log_config *config;
    bool amnesiac;
    enum leat_role role;
    uint32_t term;
    uint64_t memory_pos, durable_pos, commit_d, commit_r;
    uint64_t held_pos; /* had in memory once, that outlives its process, and never cut */
    /* never cut since, whatever became of disk and memory: as it had, or said in mid-pass */
    uint64_t once_durable_pos, once_memory_pos;
    uint64_t walked_pos; /* the frames below were looked at */
    uint32_t walked_crc; /* of the last of them */
    bool walked_known;
    uint64_t applied_pos, applied_place; /* what it committed last, which was compared */
    uint64_t cuts, resets; /* resets count as cuts as well, and only later where they install */
    uint64_t plain_cuts;   /* without them */
    uint8_t voted_for;
    uint64_t shown_pos, shown_epoch; /* to readers at the replicated level; of rollbacks told */
    struct leat_run last_run;
    uint64_t sealed_pos;
    bool hands_over;
    bool cut_settling, installing, damaged, uncertain;
    /* what it said to others, in any life */
    uint32_t granted_term;
    unsigned granted_to; /* a host */
    uint64_t said_memory_pos, said_durable_pos;
    uint32_t said_durable_term; /* in which it said that last */
};

void check_had(struct replica *replica, uint64_t memory_pos, uint64_t durable_pos);

#define TERMS_MAX 512u

struct truth {
    struct leat_chain end;           /* of what any replica has committed at the durable level */
    uint64_t end_by_term[TERMS_MAX]; /* as the first who knew it was in that term, or a later one */
    uint64_t commit_d, commit_r;
};

extern struct replica check_replicas[SIM_HOSTS_MAX][LEDGER_LOGS_MAX];
extern struct truth check_truths[LEDGER_LOGS_MAX];
extern struct node_worker
    *check_workers[SIM_HOSTS_MAX][LEAT_WORKERS_MAX]; /* as of their last pass */

/* The host of a member index; beyond all hosts if the index is free. */
static inline unsigned check_host_of(const struct node_log *log, unsigned member)
{
    return member < LEAT_NODES_MAX ? log->peers->node_ids[member] - 1 : UINT32_MAX;
}

/* check.c */
/* Follows what a replica holds and has committed. */
void check_held(struct replica *replica, const struct leat_core *core);
void check_commit(unsigned node, const struct node_log *log);
void check_log(unsigned node, struct node_log *log);
/* W5: call it when a replica loses its memory, and when a configuration appears. */
void check_memory_majority(uint32_t log);

/* check_lives.c */
/* Any log of a running node, also one that the ledger does not follow; NULL: it has none. */
const struct node_log *check_log_of(unsigned node, uint32_t log);

/* check_names.c */
/* A worker has booted with this log, or without it (NULL). */
void check_names_boot(unsigned node, uint32_t log_id, const struct node_log *log);
/* A running worker has created the log, or has let go of it. */
void check_names_created(unsigned node, const struct node_log *log);
void check_names_deleted(unsigned node, uint32_t log_id);
/* After a pass. */
void check_names(unsigned node, const struct replica *before, const struct node_log *log);
void check_names_said(unsigned node, const struct leat_message *message, uint32_t log_id);
/* MB8: the node asks for votes with this log, or grants one to it. */
void check_floor(unsigned node, uint32_t log_id, uint64_t last_term, uint64_t memory_pos);

/* check_frames.c */
void check_frames_begin(void);
/* Ends at `ret_end`. Both the log's memory holds. */
const struct leat_frame *check_frame_at(const struct node_log *log, uint64_t position,
                                        uint64_t *ret_end);
bool check_in_arena(const struct node_log *log, uint64_t position);
/* What lies below is known to be good. */
void check_frames_from(struct replica *replica, const struct leat_chain *chain);
/* A node comes back: what it recovered is looked at as well, from the lowest segment that its
 * memory holds whole. */
void check_frames_anew(struct replica *replica, const struct node_log *log);
/* After a pass: those since the last one. */
void check_frames(unsigned node, struct replica *replica, const struct node_log *log);

/* A BASE frame is committed. */
void check_base_time(uint32_t log, uint64_t position, uint64_t time_ns);
/* After each pass: which peers it takes for unreachable. */
void check_silence(unsigned node, const struct node_worker *worker);

/* check_said.c */
void check_said_begin(void);
/* A worker has booted. */
void check_life(unsigned node, const struct node_worker *worker);
/* After a pass. */
void check_flush_told(unsigned node, const struct node_worker *worker);
void check_links(unsigned node, const struct node_worker *worker);
/* Its disk was replaced. */
void check_said_forget(unsigned node);

/* check_journal.c */
/* The node is about to acknowledge something of this log. */
void check_cut_recorded(unsigned node, const struct node_log *log);

/* check_rules.c */
void check_rules_begin(void);
/* After each pass, of a log that sleeps too. */
void check_hearing(unsigned node, const struct node_log *log);
/* After a pass; `before`: as of the pass before. */
void check_rules(unsigned node, const struct replica *before, const struct node_log *log);
void check_vote_spoken(unsigned node, const struct node_log *log, uint32_t term);
void check_trimmed(uint32_t log, uint64_t trim_pos);
void check_majority_amnesiac(uint32_t log);
/* Known as replicated, since a majority lost its memory last. */
uint64_t check_replicated(uint32_t log);

/* check_base.c */
void check_base_begin(void);
/* The frame at `position` is committed: each one, in order. */
void check_base(unsigned node, uint32_t log, uint64_t position, const struct leat_frame *frame);

/* check_words.c */
void check_words_begin(void);
/* Here and in check_names_said(), `message->to` is a host. */
void check_word(unsigned node, const struct leat_message *message, uint32_t log_id);
/* The node has created a new, empty copy. */
void check_words_created(unsigned node, uint32_t log_id);
/* After a pass. */
void check_words(unsigned node, const struct replica *before, const struct node_log *log);
/* A node comes back; so much was known as replicated. */
void check_words_life(unsigned node, uint32_t log_id, uint64_t replicated_pos,
                      const struct replica *said);
/* A node's commits are the first that go as far. */
void check_words_committed(uint32_t log_id, const struct leat_core *core);
void check_words_forgiven(uint32_t log_id);

/* converge.c: adds what a log's life reached. */
void check_log_reached(const struct node_log *log);

/* overflows.c: after a pass. */
void check_overflows(struct node_worker *worker);
/* `before`: the queues before the pass, if the node was closing or expelled then; otherwise NULL.
 */
void check_waiting(const struct node_worker *worker, const struct wait_queue *before);

/* G3: a replica of this log has a full table of runs. */
bool check_runs_are_full(uint32_t id);

#endif
