/* SPDX-License-Identifier: Apache-2.0
 *
 * The nodes: hosts, their configuration, the life of their processes. A node that died starts again
 * after a while by itself, as by a service manager.
 */
#ifndef LEAT_SIM_CLUSTER_H
#define LEAT_SIM_CLUSTER_H

#include "node/config.h"
#include "storage/format.h"
#include "system.h"

struct node_worker;

#define SIM_NO_MISTAKE 0u

struct sim_node {
    struct sim_host host;
    struct leat_config config;
    struct leat_config started_with; /* the same, unless there is a mistake in it (starts.h) */
    unsigned mistake;                /* SIM_NO_MISTAKE, or which */
    struct sim_process *process;     /* NULL: down */
    uint64_t life;                   /* counts starts */
    unsigned failures;               /* lives in a row that ended with an error, unkilled */
    bool formatted;
    bool memory_lost;         /* since its last clean stop or start with a whole arena */
    bool stopping;            /* SIGTERM was sent */
    uint64_t absent_until_ns; /* does not start again before */
    bool victim;              /* of the minority whose disks may be hurt for good */
    bool lost;      /* its disk was replaced or went back: it is to be refused by all, for ever */
    bool removed;   /* from the node table; it may run on for a while */
    bool gone;      /* its host never runs again */
    bool is_client; /* it was added as a client node */
    uint32_t ipv4;
    bool away;          /* of the minority that the others have to do without; it does not start */
    bool stopped_clean; /* its last life ended so */
    bool died_in_pass;  /* its last life ended between two of its calls */
    struct sim_inode *image; /* of its disk, as it was once; NULL: none */
    uint32_t image_marks[SIM_HOSTS_MAX][LEAT_WORKERS_MAX]; /* of the others', in it */
};

struct sim_cluster {
    unsigned count; /* of all nodes that there ever were */
    struct sim_node nodes[SIM_HOSTS_MAX];
    struct sim_node *cloned; /* an old copy of its disk runs there, or will */
    uint64_t starts, fences;
    bool ends;            /* who is down stays down */
    uint64_t refiled_ns;  /* when the operator last restarted a node with new addresses */
    uint64_t accepted_ns; /* when the operator last accepted a loss; 0: never */
};
extern struct sim_cluster cluster;

/* ---- cluster_config.c ---- */

/* Fills node->config. */
void cluster_configure(struct sim_node *node, unsigned number);
/* The row with which an operator adds this node. */
void cluster_describe(unsigned node, struct leat_node_row *ret_row);

/* ---- cluster.c ---- */

/* By the draw: formats all nodes, starts each when it is formatted. */
void cluster_begin(void);
/* The node table has this new row: its host is formatted and started soon. */
void cluster_add(const struct leat_node_row *row);
/* Its row was freed: its host is switched off at once, soon, or never. */
void cluster_remove(struct sim_node *node);
/* Its host is switched off for good. */
void cluster_destroy(struct sim_node *node);
/* It restarts with another address, of which no other node's file knows. */
void cluster_readdress(struct sim_node *node);
/* Its file gains the table's nodes and addresses, and it restarts if that changed anything. */
void cluster_relist(struct sim_node *node);

/* Nothing is expected of it any more. */
static inline bool cluster_is_out(const struct sim_node *node)
{
    return node->lost || node->removed || node->gone;
}

/* What happens to a node; false: it was dead, or there is nothing yet. */
bool cluster_kill(struct sim_node *node);
/* Dies between two calls of its own: within the next few that could be its last. */
void cluster_kill_soon(struct sim_node *node);
/* It does not die of that, after all. */
void cluster_spare(struct sim_node *node);
bool cluster_power_cut(struct sim_node *node);
bool cluster_stop_node(struct sim_node *node);
void cluster_stop_for_good(void);
/* Power cut, an empty disk, formatted anew by somebody who knows no better. False: not while
 * another has not met it. */
bool cluster_wipe(struct sim_node *node);
/* A copy of its disk is kept; it is put back, after a power cut. False: not while another has no
 * newer mark on it than the copy has (ADR 0080), or does not remember that. */
void cluster_image(struct sim_node *node);
bool cluster_roll_back(struct sim_node *node);
/* Likewise, but the copy is started on another host, with the node's id and address; asked again:
 * the clone dies, to start once more. */
bool cluster_clone(struct sim_node *node);
void cluster_clone_end(void);
/* Dead, without power or cut off, whatever else heals, until all are back. */
void cluster_send_away(struct sim_node *node);
bool cluster_anyone_is_away(void);
void cluster_all_back(void);
/* Down ones start now, not only after their pause. */
void cluster_start_all(void);

/* Socket of a node that listens; NULL: it does not now. */
const char *cluster_socket(unsigned node);

#endif
