/* SPDX-License-Identifier: Apache-2.0
 *
 * Between the files of the lifecycle thread:
 *
 *   lifecycle.c           creates, configures and deletes logs
 *   lifecycle_place.c     which logs this node should have, and what it reports to log 0
 *   lifecycle_stand_in.c  tail caches for replicas that the disk holds up
 */
#ifndef LEAT_NODE_LIFECYCLE_PRIVATE_H
#define LEAT_NODE_LIFECYCLE_PRIVATE_H

#include <pthread.h>

#include "held.h"
#include "lifecycle.h"

#define LIFE_REPORTS  (NODE_ADMIN_REQUESTS / 2)
#define LIFE_RETRY_NS 1000000000u
/* Creations that wait for the disk leave a slot for tail caches. */
#define LIFE_CREATIONS LEAT_TABLE_SIZE(NODE_LIFE_COMMANDS - 1, NODE_LIFE_COMMANDS)

struct life_running {
    uint32_t log_id;
    uint32_t worker;
    uint32_t owner_uid;
    bool has_command; /* in one of the slots */
    bool is_cache;    /* as in the log, which would cost each round a cache miss */
    bool is_interim;  /* that cache serves until this node's replica is created */
    uint32_t row_flags;
    uint64_t convert_ns; /* its conversion is not tried again before */
    uint64_t arena_bytes;
    uint64_t retention_bytes, retention_ns; /* as the worker was told, */
    bool is_service;
    struct log_placement placement; /* and so are these */
    struct leat_history history;
    struct node_log *log;      /* only its atomic words are read here */
    struct node_log *stand_in; /* a tail cache for it (stand_in.h); NULL: none */
    bool stands_in;            /* the worker has taken that */
};

struct life_slot {
    struct node_command command;
    struct log_placement placement; /* the command points to these */
    struct leat_placement_row founding;
    struct leat_history history;
    bool busy;
    bool is_aside;             /* it creates a replica that is not in `running` (TC9) */
    struct life_running aside; /* that replica's entry */
};

enum life_creation {
    LIFE_PLAIN,
    LIFE_INTERIM, /* a tail cache, until the replica is created */
    LIFE_ASIDE,   /* the replica, while that cache serves */
};

/* Those that failed are tried again one after another, after a pause each time that one fails: the
 * others need not wait for them, and when the cause is gone all follow at once. */
struct life_retries {
    bool failed[NODE_LOGS_MAX]; /* by log id; ids that share a place are tried a little later */
    uint64_t next_ns;
};

struct node_lifecycle {
    const struct leat_config *config;
    struct node_logger *out;
    struct node_worker *workers[LEAT_WORKERS_MAX];
    struct leat_uuid boot;
    pthread_t thread;
    struct node_pause *pause;
    atomic_bool stop;
    struct node_catalogue catalogue;
    struct node_forks forks;
    uint64_t version; /* of both */
    uint32_t running_count;
    struct life_running
        running[2 * NODE_LOGS_MAX]; /* by id: created, being created or being deleted here */
    struct life_retries creating, deleting;
    struct node_held held;
    struct node_removed *removed;
    uint64_t checked_ns;    /* when the environment was checked last */
    uint32_t checked_limit; /* of open files, at that time */
    uint32_t create_from;   /* the row after the last one that was tried */
    uint64_t next_ns;       /* when there is something to try again */
    bool left;              /* something may be left to be done */
    struct node_command
        command; /* of this thread: a worker may hold it still when the node stops */
    struct node_command report[LIFE_REPORTS]; /* to the leader of log 0; likewise */
    uint32_t reports;                         /* how many of them are in flight */
    uint64_t report_ns;                       /* none is begun before, after one has failed */
    uint32_t report_from;      /* the place in `running` after the last one that was reported */
    bool has_moves;            /* as of the last round: a log here is moving */
    uint64_t wanted_bytes;     /* an arena that the last round could not create */
    uint32_t wanted_workers;   /* a bit for each worker on which it found no place */
    bool has_waiters;          /* as of this round: a client waits for a mirror */
    uint32_t stand_in_changes; /* the sum of the workers' */
    uint32_t arena_changes;    /* likewise */
    uint64_t arenas_ns;        /* when an arena's copy is tried again; 0: none has failed */
    bool has_stand_ins;        /* one may have to be created, or freed */
    bool has_interims;         /* one may be in `running` */
    bool stored_expulsion;
    uint64_t renewed_version; /* of a catalogue with the new history ids (CT4); 0: none has them */
    bool refused_disk;        /* the node table pins another disk for this node, as logged */
    struct life_slot slots[LEAT_WORKERS_MAX][NODE_LIFE_COMMANDS];
    uint32_t busy_slots[LEAT_WORKERS_MAX];
    uint32_t worker_logs[LEAT_WORKERS_MAX]; /* of `running` */
    bool deletes[LEAT_WORKERS_MAX];         /* a worker deletes one log on disk at a time, */
    bool deletes_cache[LEAT_WORKERS_MAX];   /* and beside it one tail cache */
    uint64_t round_ns;                      /* no round begins before */
};

/* The new entry comes before another one with this id, so that it is the one that is found. */
uint32_t running_add(struct node_lifecycle *life, struct node_log *log, uint32_t log_id,
                     uint32_t worker);
void running_remove(struct node_lifecycle *life, uint32_t log_id);
/* True: not now, but next_ns is not after its time. */
bool life_waits(struct node_lifecycle *life, const struct life_retries *retries, uint32_t log_id);
/* NULL: all of the worker's are busy. */
struct life_slot *slot_free(struct node_lifecycle *life, uint32_t worker);
void slot_fill_creation(const struct node_lifecycle *life, struct life_slot *slot,
                        const struct leat_catalogue_row *row, struct node_log *log);
void slot_start(struct node_lifecycle *life, struct life_slot *slot);
/* Needs a free slot. */
void life_create_log(struct node_lifecycle *life, const struct leat_catalogue_row *row,
                     enum life_creation kind);

/* Both start what the slots allow. True: something is left to be done. */
bool life_stand_in_some(struct node_lifecycle *life);
bool life_interim_some(struct node_lifecycle *life);
/* Takes the replica that the slot creates out of `running`. */
void life_set_aside(struct node_lifecycle *life, struct life_slot *slot);
/* The slot that has set this log's replica aside; NULL: none. */
struct life_slot *life_aside(const struct node_lifecycle *life, uint32_t log_id);
/* The disk has made the files of the replica that is set aside. */
bool life_aside_is_ready(const struct node_lifecycle *life, uint32_t log_id);
/* Its command is done. True: it has failed, and is to be finished like any other. */
bool life_settle_aside(struct node_lifecycle *life, struct life_slot *slot);

/* lifecycle_arenas.c. The catalogue has caught up, which frozen arenas wait for. */
void life_note_current(struct node_lifecycle *life);
void life_replace_arenas(struct node_lifecycle *life);

bool life_has_room(const struct node_lifecycle *life, uint64_t arena_bytes);
bool life_has_place(const struct node_lifecycle *life, uint32_t worker);
/* Where the catalogue puts the log of rows[index]; all zeros below feature level 2. */
struct log_placement life_placement(const struct node_lifecycle *life, uint32_t index);
/* What the readers of that log are to be told. */
struct leat_history life_history(const struct node_lifecycle *life, uint32_t index);
/* MB10: the node table has this node, with this disk. Always true below feature level 2. */
bool life_is_member(const struct node_lifecycle *life);
/* This node holds the log of rows[index], or a client waits for a mirror that fits. */
bool life_wants(struct node_lifecycle *life, uint32_t index);
/* The worker has as many logs as it can, and the next round evicts an unused mirror from it. */
bool life_makes_place(struct node_lifecycle *life, uint32_t worker);
/* An unused mirror that must go before its time, for its memory or its place; NULL: none. */
const struct life_running *life_victim(const struct node_lifecycle *life, uint64_t now_ns);
uint32_t running_find(const struct node_lifecycle *life, uint32_t log_id);
bool life_has_waiters(const struct node_lifecycle *life);
bool life_is_idle_mirror(const struct node_lifecycle *life, const struct life_running *running,
                         uint64_t now_ns);
/* Makes a new log a tail cache, if that is the copy that this node should have. */
void life_choose_kind(const struct node_lifecycle *life, struct node_log *log,
                      struct life_running *running);
/* Makes the arena of a cache that stands in for the log. False: `error` says why not. */
bool life_prepare_stand_in(struct node_lifecycle *life, struct life_running *running,
                           const struct leat_catalogue_row *row, char *error, unsigned error_bytes);
void life_free_stand_in(struct node_lifecycle *life, struct life_running *running);
/* A worker has changed its mind about a stand-in since the last call. */
bool life_hears_of_stand_ins(struct node_lifecycle *life);
/* The copy that serves is of the wrong kind (caches.c). */
bool life_is_misfit(const struct node_lifecycle *life, const struct life_running *running);
/* Tells log 0 of this node, and of moves that are complete.  */
void life_tell_leader(struct node_lifecycle *life);

#endif
