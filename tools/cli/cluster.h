/* SPDX-License-Identifier: Apache-2.0
 *
 * leat cluster: several nodes on this host, managed through one directory.
 *
 *   cluster.c          the commands
 *   cluster_dir.c      the directory: cluster.json, the lock, finding the default cluster
 *   cluster_files.c    creating and deleting the nodes' files
 *   cluster_process.c  starting, finding and stopping the nodes' processes
 *   cluster_status.c   asking the nodes; waiting until they serve
 *
 *   DIR/cluster.json   what `up` made; written first and deleted last
 *   DIR/nodeN.yaml     node N's configuration; the user may edit it
 *   DIR/dataN/         its data directory
 *   DIR/nodeN.log      its stdout and stderr
 *   DIR/nodeN.pid      locked by its process while that runs
 *   DIR/nodeN.sock     its control socket; in the runtime directory if DIR is too long for that
 *   /dev/shm/leat-cluster-UUID/   the runtime directory: arenas and memif sockets
 *
 * Functions that return an int return CLI_OK, or an exit code after they printed the error.
 * One thread. Tests: tests/system/test_cluster.py.
 */
#ifndef LEAT_TOOLS_CLUSTER_H
#define LEAT_TOOLS_CLUSTER_H

#include <sys/types.h>

#include "base/uuid.h"
#include "leat_cli.h"
#include "node/config.h"

/* Room for the longest name in DIR within a path of the configuration. */
#define CLUSTER_DIR_BYTES  (LEAT_CONFIG_TEXT_BYTES - 32u)
#define CLUSTER_PATH_BYTES LEAT_CONFIG_TEXT_BYTES

struct cluster {
    const char *command; /* for messages */
    char dir[CLUSTER_DIR_BYTES];
    bool is_default;

    /* cluster.json */
    struct leat_uuid uuid;
    unsigned node_count;
    uint32_t node_ids[LEAT_MEMBERS_MAX];
    char net[16];
    bool replicated; /* the default log accepts replicated appends */
    bool made_dir;   /* `up` made DIR, so --purge removes it */
    bool complete;   /* every node is formatted */
};

/* A set of nodes: bit i stands for node_ids[i]. */
static inline unsigned cluster_all(const struct cluster *cluster)
{
    return (1u << cluster->node_count) - 1;
}

/* ---- cluster_dir.c ---- */

/* Sets `dir` from --dir, or to the default if `given` is NULL. Touches nothing. */
int cluster_locate(struct cluster *cluster, const char *given);
/* Waits for other commands that change this cluster. The lock lasts until the process ends. */
int cluster_lock(const struct cluster *cluster);
bool cluster_exists(const struct cluster *cluster);
int cluster_load(struct cluster *cluster);
int cluster_save(const struct cluster *cluster);

/* DIR/node<id><suffix> of the node at `index`. */
const char *cluster_node_path(const struct cluster *cluster, unsigned index, const char *suffix,
                              char path[CLUSTER_PATH_BYTES]);
const char *cluster_data_path(const struct cluster *cluster, unsigned index,
                              char path[CLUSTER_PATH_BYTES]);
const char *cluster_state_path(const struct cluster *cluster, char path[CLUSTER_PATH_BYTES]);
/* The control socket that the node's configuration names; "" if that cannot be read. */
const char *cluster_socket(const struct cluster *cluster, unsigned index,
                           char path[CLUSTER_PATH_BYTES]);
/* True if $LEAT_SOCKET or a node at the default socket takes precedence over the default cluster.
 */
bool cluster_default_is_hidden(void);

/* ---- cluster_files.c ---- */

int cluster_make_dir(struct cluster *cluster);
/* Writes and formats a new cluster. Removes what it made if it fails. */
int cluster_create(struct cluster *cluster);
/* Makes the runtime directory, which a reboot removes. */
int cluster_prepare_runtime(const struct cluster *cluster);
/* Removes the nodes' files, the runtime directory and cluster.json, but not DIR. */
int cluster_remove_files(const struct cluster *cluster);

/* ---- cluster_process.c ---- */

/* The node's process, 0 if it has none, or -1 if that runs in another PID namespace. */
pid_t cluster_pid(const struct cluster *cluster, unsigned index);
/* True if a process that `leat cluster` did not start uses the node's data directory. */
bool cluster_is_unmanaged(const struct cluster *cluster, unsigned index);
/* The set of nodes that run, whoever started them. */
unsigned cluster_running(const struct cluster *cluster);
int cluster_spawn(const struct cluster *cluster, unsigned index);
/* Sends SIGTERM or SIGKILL to the running nodes of a set and waits until they have ended. */
int cluster_stop(const struct cluster *cluster, unsigned nodes, int signal_number);
/* Reports that a node ended during its start, with the reason from its log. */
int cluster_fail_start(const struct cluster *cluster, unsigned index);

/* ---- cluster_status.c ---- */

/* Waits until every node of the set answers. */
int cluster_wait_started(const struct cluster *cluster, unsigned nodes, uint64_t timeout_ns);
/* Waits until every log has a leader and the running nodes have caught up with it. */
int cluster_wait_serving(const struct cluster *cluster, uint64_t timeout_ns);
/* Prints the table or the JSON object. Returns true if the default log has a leader. */
bool cluster_put_status(const struct cluster *cluster, bool json);

#endif
