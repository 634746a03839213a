/* SPDX-License-Identifier: Apache-2.0
 *
 * The logs of one worker, and the work that spans them. log.h has a single log.
 *
 *   worker_logs.c  its logs: by id, which are busy, which are due
 *   pool.c         the memory that they lie in
 *   walks.c        housekeeping, a few logs in each pass
 *   links.c        what the links to peers need from the logs
 *   heartbeats.c   which logs lead and who hears them, said for all at once (G4)
 *   fitness.c      which voter should lead
 *   balance.c      leaders that hand over to a fitter voter, or to spread the load
 *   absence.c      what follows when a pass comes late
 *   stand_in.c     and when a follower's disk takes no more
 *   repair.c       damaged segments, fetched from peers
 *   reports.c      damage and rebuilds, for the cluster view of other nodes
 *   usage.c        free disk space and the logs' sizes, of all nodes
 *   history.c      uncertain elections, diverged replicas
 */
#ifndef LEAT_NODE_LOGS_H
#define LEAT_NODE_LOGS_H

#include "base/histogram.h"
#include "campaigns.h"
#include "catalogue_state.h"
#include "fetch.h"
#include "holds.h"
#include "log.h"
#include "peers.h"
#include "pool.h"
#include "reports.h"
#include "tiering.h"
#include "usage.h"
#include "transport.h"
#include "walks.h"

#define NODE_PLACES        (2u * NODE_LOGS_MAX) /* power of two */
#define NODE_CATCHUP_BYTES (1u << 20)           /* two reads */
#define NODE_CATCHUPS_MAX                                                                          \
    LEAT_TABLE_SIZE(16u, 1u) /* peers that are sent bytes from disk at one time, over all logs */
#define NODE_LOGS_MANY  LEAT_TABLE_SIZE(512u, 4u) /* with more, work on all logs is paced */
#define NODE_DUE_GROUP  LEAT_TABLE_SIZE(64u, 2u)  /* logs whose deadlines are read together */
#define NODE_SEND_BURST 256u                      /* datagrams per peer and pass */
#define NODE_LOOK_NS    1000000000u /* a log that leads looks after its sessions as often */

/* A BASE frame that is read to know how old a segment is (retention.c). */
#define NODE_BASE_BLOCKS_BYTES                                                                     \
    ((LEAT_FRAME_HEADER_BYTES + LEAT_BASE_PAYLOAD_BYTES_MAX + LEAT_BLOCK_BYTES - 1) &              \
     ~(uint64_t)(LEAT_BLOCK_BYTES - 1))

struct node_retention {
    struct node_log *log; /* NULL: none */
    uint64_t base_pos;
    uint8_t *block;
};

/* Sealed segments that are repaired from peers (repair.c). */
#define NODE_REPAIRS_MAX 64u

struct node_repair_item {
    uint32_t log_id;
    uint64_t base_pos;
};

struct node_repair {
    uint32_t count;
    struct node_repair_item queue[NODE_REPAIRS_MAX]; /* the first is being repaired */
    bool asking;
    unsigned peer;
    unsigned tries;
    uint64_t position; /* of the next byte */
    uint64_t window_end;
    uint64_t asked_ns;
    uint64_t pause_until_ns;
};

/* What a log that sleeps listens for; neither: it has more to do when it is due. */
struct node_sleeper {
    bool known;                     /* else it was not due since it went to sleep */
    const struct node_link *leader; /* a follower: it campaigns wait_ns after it was last heard */
    bool leads;                     /* it steps down wait_ns after it last heard its followers */
    uint32_t log_id;
    uint64_t followers;
    uint64_t wait_ns;
    uint32_t term, set_at; /* a follower's, and where its leader's set had it */
    uint64_t look_ns;      /* a leader wakes then, whatever it hears */
};

/* Passes that came late (absence.c). */
struct node_absence {
    uint64_t count; /* how often a pass came later than peers may wait to hear */
    uint64_t max_ns;
    uint64_t away_ns;          /* the end of the last of them, */
    uint64_t excuse_ns;        /* and how long the next one may be excused */
    uint64_t patience_ns;      /* with silent peers, as they taught it, */
    uint64_t patient_until_ns; /* and when that is forgotten */
};

struct log_table {
    struct node_env *env;
    struct peer_table *peers;
    struct catalogue_state *catalogue;
    struct usage_table *usage; /* worker 0's */
    uint32_t count;            /* the highest index ever used, plus one */
    uint32_t active_count;
    /* How many logs this pass's housekeeping may visit, up to NODE_STEP_LOGS. It grows with the
     * time since the last pass: passes that follow closely stay short, and rare ones keep up. */
    uint32_t chore_logs;
    uint32_t due_group;     /* that was read last */
    uint64_t awaited_bytes; /* of all logs that are not active: wanted durable, and not yet */
    uint64_t due_next_ns;   /* not above the lowest of due_ns */
    uint64_t links_due_ns;  /* for peers_tick(); 0: a link has changed */
    uint64_t balanced_ns;   /* when a leader was last handed to its preferred node */
    uint64_t spoken_ns;     /* when a peer last spoke for all logs at once (heartbeats.c) */
    uint64_t prompted_ns;   /* when a worker that blocks last received a heartbeat */
    bool send_backwards;    /* changes when the port was full: another member is the first */
    bool led_changed;
    bool reigns_changed;
    uint64_t round_trip_ns; /* with many logs: the recent peak of the heartbeats'; else 0 */
    uint64_t congested_ns;  /* with many logs: until then their deadlines are served slowly */
    uint64_t wakes_due_ns;  /* meanwhile none wakes before */
    uint64_t led_due_ns;    /* the set is not built again before */
    uint64_t led_counter;   /* of the own set of led logs */
    uint32_t led_hash;
    uint32_t led_count;
    struct walk_table walks;
    struct node_absence absence;
    struct leat_histogram commit_latency; /* sampled: one commit of each led log at a time */
    uint32_t genesis_crc[2];
    uint8_t *base_scratch; /* LEAT_BASE_PAYLOAD_BYTES_MAX */
    uint8_t *catchup;      /* NODE_CATCHUPS_MAX buffers of NODE_CATCHUP_BYTES */
    uint32_t catchup_used; /* one bit each */
    struct node_retention retention;
    struct node_repair repair;
    struct fetch_table fetch;
    struct pages_table pages;
    struct revocation_table revocations;
    struct campaign campaigns[CAMPAIGNS_MAX];
    uint64_t campaigns_full_ns; /* the last pass that found no place among them */

    /* by index in storage; NULL: none. Found by id through `places`, a hash (worker_logs.c). */
    struct node_log *all[NODE_LOGS_MAX];
    uint16_t places[NODE_PLACES];
    /* what the pass goes over: logs with something to do; the others when their time comes */
    struct node_log *active[NODE_LOGS_MAX];
    uint64_t group_due_ns[NODE_LOGS_MAX / NODE_DUE_GROUP]; /* not above the lowest of its logs */
    uint64_t due_ns[NODE_LOGS_MAX];
    struct node_sleeper sleepers[NODE_LOGS_MAX];
    struct leat_wire_led led[NODE_LOGS_MAX];
    struct leat_wire_led reigns[NODE_LOGS_MAX]; /* by index; term 0: the log does not lead */
    struct report_table reports;
    struct hold_table holds;
    _Atomic uint32_t stand_in_changes; /* of any log_stand_in.is_wanted */
    struct log_pool pool;
    /* by connection and index: the logs that may have it among their users */
    uint64_t opened[NODE_CLIENTS_MAX][NODE_LOGS_MAX / 64];
};

/* Moves *io_index to the set's first log at or behind it. False: there is none. */
static inline bool log_set_next(const uint64_t set[NODE_LOGS_MAX / 64], uint32_t *io_index)
{
    for (uint32_t index = *io_index; index < NODE_LOGS_MAX; index += 64 - index % 64) {
        uint64_t bits = set[index / 64] >> index % 64;
        if (bits != 0) {
            *io_index = index + (uint32_t)__builtin_ctzll(bits);
            return true;
        }
    }
    return false;
}

/* Gives a new log its worker's state. */
static inline void log_bind(struct node_log *log, struct log_table *logs)
{
    log->env = logs->env;
    log->peers = logs->peers;
    log->table = logs;
}

/* With so many logs, a heartbeat is never told to each. A follower looks itself up in its leader's
 * set instead. All nodes of such a cluster send their sets in order of id. */
static inline bool logs_look_up_sets(const struct log_table *logs)
{
    return logs->count > LEAT_TABLE_SIZE(LEAT_LOGS_FEW, 4u);
}

/* `term` is 0 if the log does not lead. */
static inline void logs_note_reign(const struct node_log *log, uint32_t term)
{
    log->table->reigns_changed |= log->table->reigns[log->index].term != term;
    log->table->reigns[log->index] = (struct leat_wire_led){log->id, term};
}

/* Until cluster time is confirmed, it is judged by the logs' newest timestamp. */
static inline bool logs_bound_clock(const struct log_table *logs)
{
    return logs->peers->cluster_size > 1 && logs->peers->clock.state != LEAT_CLOCK_CONFIRMED;
}

static inline bool logs_link_is_silent(const struct log_table *logs, const struct node_link *link)
{
    return logs->env->now_ns - link->heard_ns > logs->env->config->election_max_ns;
}

/* The least time between two rounds over all logs. */
static inline uint64_t logs_pace_ns(const struct log_table *logs)
{
    uint64_t pace_ns = logs->count > NODE_LOGS_MANY ? (uint64_t)logs->count * 4000 : 0;
    return pace_ns < logs->env->config->heartbeat_ns ? pace_ns : logs->env->config->heartbeat_ns;
}

/* worker_logs.c */
struct node_log *worker_log(const struct log_table *logs, uint32_t log_id);
void worker_add_log(struct log_table *logs, struct node_log *log);
void worker_remove_log(struct log_table *logs, struct node_log *log);
/* A hidden log stays in the table, but is not found by its id. */
void worker_hide_log(struct log_table *logs, struct node_log *log);
void worker_show_log(struct log_table *logs, struct node_log *log);
/* The log shall be gone over in this pass; what depends on the pass is made anew for it. */
void worker_wake(struct node_log *log);
/* Before a core takes an input while its log may sleep. */
void worker_catch_up(struct node_log *log);
/* Until due_ns, if nothing wakes it before. The caller takes it off the list of active ones. */
void worker_put_to_sleep(struct node_log *log, uint64_t due_ns);
/* Wakes the logs whose time has come. */
void worker_wake_due(struct log_table *logs);
/* How long a worker without work may wait for its disk before it looks at packets and clients
 * again: the more is on its way to disks, the longer (ADR 0094). 0: not at all. */
uint64_t logs_rest_ns(const struct log_table *logs);
uint8_t *worker_catchup_take(struct log_table *logs);
void worker_catchup_give(struct log_table *logs, uint8_t *buffer);

/* members.c */
/* After the peers have changed: the logs forget freed member indexes and learn the new ones. */
void logs_follow_peers(struct log_table *logs);
/* This worker hosts log 0 and does not hear a leader of it. */
bool logs_lack_leader(struct log_table *logs);

/* balance.c: for the survey (walks.h) */
void balance_begin(struct log_table *logs);
bool balance_visit(struct log_table *logs, uint32_t index);
void balance_for_disk(struct node_log *log);

/* For each log that a pass leads. */
static inline void balance_watch_disk(struct node_log *log)
{
    if (log->env->disk.hangs || log->env->disk.lacks_space ||
        log->core.memory_pos - log->core.durable_pos > log->arena.arena_bytes / 2)
        balance_for_disk(log);
}

/* absence.c. This pass comes `absence_ns` after the last: long beside an election timeout. */
void absence_note(struct log_table *logs, uint64_t absence_ns);
/* For leat_core_be_patient(): 0 where the worker spins and no pass was late, or the link to the
 * leader is down. */
uint64_t absence_patience_ns(const struct node_log *log);

/* links.c */
void peers_tick(struct log_table *logs);
/* When peers_tick() next has something to send. */
uint64_t links_deadline_ns(const struct log_table *logs);
/* conflict_hear(), with what this worker's logs say of the cluster's founding. */
bool links_hear_conflict(struct log_table *logs, const struct leat_packet *packet,
                         const struct leat_wire_view *view);
bool peers_take_hello(struct log_table *logs, unsigned index, const struct leat_wire_view *view);
/* Of a datagram of a life that this link does not know: counted, and asked about if it may be
 * newer. */
void peers_hear_stranger(struct log_table *logs, unsigned index,
                         const struct leat_wire_header *header);
/* Sends a datagram about a log to the worker of `peer` that hosts it: header fields but kind, log
 * and generation are filled here. */
void peers_send(struct node_log *log, unsigned peer, unsigned kind, const void *body,
                uint16_t body_bytes, const void *payload, uint32_t payload_bytes);
/* peers_probe(); the first call starts cluster time at the logs' newest timestamp or later. */
void links_probe(struct log_table *logs, uint64_t wall_ns);

/* heartbeats.c */
/* The set of logs that lead here, if some role changed. */
void heartbeat_update_led(struct log_table *logs);
/* Did the peer claim this reign at link->agreed_ns or later? *io_at: where to look first. */
bool heartbeat_names(const struct node_link *link, struct leat_wire_led reign, uint32_t *io_at);
void heartbeat_send(struct log_table *logs, unsigned peer, unsigned other, uint32_t flags,
                    uint64_t sent_ns);
void heartbeat_take(struct log_table *logs, unsigned peer, const struct leat_wire_view *view);
/* The log takes what peers said of all their logs at once since it was last gone over: before
 * anything else happens to one that slept. */
void heartbeat_catch_up(struct node_log *log);
/* Before what was said of all logs ends to hold for all. */
void heartbeat_catch_up_all(struct log_table *logs);
/* The peer's worker lives anew, as it said: every log that it hosts too learns of it, since one
 * that is damaged and has no leader would ask for its vote by its former name for ever. */
void heartbeat_new_life(struct log_table *logs, unsigned peer, unsigned other,
                        uint64_t incarnation);

/* retention.c */
void retention_tick(struct node_log *log);
/* What the log was trimmed of is let go only as far as it is all on this replica's own disk, and
 * the BASE frame behind it: no log is without one. Others may have committed it long before, and
 * what becomes durable later makes the log busy again. */
void retention_let_go(struct node_log *log);
/* Trims the log below `end` if the records there have expired. */
void retention_judge_age(struct node_log *log, const struct leat_chain *end);
void retention_read_done(struct log_table *logs, int64_t result);

/* repair.c */
void repair_note(struct node_log *log, uint64_t begin_pos, uint64_t end_pos);
void repair_tick(struct log_table *logs);
void repair_done(struct node_log *log, uint64_t base_pos, int64_t result);
void repair_take(struct node_log *log, unsigned peer, const struct leat_wire_view *view);
void repair_take_data(struct log_table *logs, struct node_log *log, unsigned peer,
                      const struct leat_wire_view *view);

static inline struct node_link *log_link(const struct node_log *log, unsigned member)
{
    return peers_link(log->peers, log->peers->of_member[member], log->id);
}

/* send.c; its context is the table. */
transport_rebuild log_send_rebuild;

#endif
