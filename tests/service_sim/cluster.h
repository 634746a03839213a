/* SPDX-License-Identifier: Apache-2.0
 *
 * A model of a cluster that holds one service's four logs. cluster.c moves appends into the logs,
 * commits them, and shows them to each node a little later. libleat.c is the part of libleat that
 * libleat-service uses. A socket's name is the node's index, as one digit.
 */
#ifndef SERVICE_SIM_CLUSTER_H
#define SERVICE_SIM_CLUSTER_H

#include "leat/channel.h"
#include "store/store.h"
#include "world.h"

#define NODES         3u
#define SEGMENT_BYTES 2048u
#define BATCH_MAX     1024u

struct entry {
    uint8_t *stored;
    size_t length;
    bool is_message;
    uint64_t position, time_ns;
    struct span run;       /* that it has come in; empty: none */
    uint32_t index, count; /* in that run; of its records */
};

/* Indexed by enum leat_ack. */
typedef uint64_t ends_by_level[3];

struct log {
    struct entry *entries; /* the trimmed ones too */
    uint64_t begin, end;
    ends_by_level committed;
    uint64_t rollbacks, rollback_offset;
};

struct node {
    uint64_t cut_until_ns, down_until_ns;
    ends_by_level seen[STORE_LOGS];
    int tail_error; /* with which it ends every tail query; 0: none */
};

struct append {
    struct append *next;
    enum store_log log;
    enum leat_ack ack;
    struct entry *entries;
    uint32_t count, count_max;
    size_t bytes_left;
    uint64_t condition; /* UINT64_MAX: none */
    uint64_t deadline_ns;
    bool is_taken; /* by the leader. Its result is due when `end` is committed */
    bool has_result_given;
    uint64_t end;
    struct leat_result result;
};

struct leat_client {
    struct leat_client *next;
    struct program *program;
    struct node *node;
    int event;
    bool is_attached;
    struct append *open, *first; /* being built; started */
    uint64_t chain_end[STORE_LOGS];
    uint64_t tails[STORE_LOGS]; /* TAIL_NONE, TAIL_ASKED, or the answer */
};

#define TAIL_NONE  UINT64_MAX
#define TAIL_ASKED (UINT64_MAX - 1)

struct cluster {
    struct log logs[STORE_LOGS];
    struct node nodes[NODES];
    struct leat_client *clients;
    uint32_t leader; /* a node's index */
    uint64_t outage_until_ns;
    uint64_t forks; /* each gives all logs a new history id */
    bool is_full;   /* it takes no appends until commands are trimmed */
    int event;
    uint64_t raises_from_ns; /* format records are void until then, as if nobody wrote them */
    struct leat_channel last_channel;
    bool lacks_shared_rings; /* its processes are of release 0.5 */
    /* The checks hear of these: */
    void (*on_control)(const struct entry *entry);
    void (*on_trim)(uint64_t begin);
};

extern struct cluster cluster;

static inline struct node *node_of(const char *socket)
{
    return &cluster.nodes[socket[0] - '0'];
}

static inline bool node_is_up(const struct node *node)
{
    return world.now_ns >= node->down_until_ns;
}

void cluster_start(void);
/* The node runs, and reaches a leader. */
bool node_is_connected(const struct node *node);
uint64_t log_position(const struct log *log, uint64_t offset);
/* Deletes the whole segments below `position`. */
void cluster_trim(enum store_log log, uint64_t position);
/* A majority loses its memory, and with it the output that is not durable. */
void cluster_roll_back(void);
/* Clients look at their state again. */
void cluster_wake_all(void);

/* A reader at `offset` that ignores trims, for the checks. */
struct leat_reader *history_open(enum store_log log, uint64_t offset);

#endif
