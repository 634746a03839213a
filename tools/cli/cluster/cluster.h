/* SPDX-License-Identifier: Apache-2.0
 *
 * leat cluster: several nodes on this host, managed through one directory.
 *
 *   cluster.c          the commands
 *   cluster_change.c   the commands that add and remove nodes
 *   cluster_config.c   writing the nodes' configurations
 *   cluster_dir.c      the directory: cluster.json, the lock, finding the default cluster
 *   cluster_files.c    creating and deleting the nodes' files
 *   cluster_gateways.c the gateways and leat-keeper beside the nodes
 *   cluster_process.c  starting, finding and stopping the nodes' processes
 *   cluster_standby.c  the standby's servers and its follower
 *   cluster_status.c   asking the nodes; waiting until they serve
 *
 *   DIR/cluster.json   what `up` made; written first and deleted last
 *   DIR/nodeN.yaml     node N's configuration; the user may edit it
 *   DIR/nodeN.crt, .key, DIR/ca.crt, ca.key   with --encrypt (leat_cert.h)
 *   DIR/dataN/         its data directory
 *   DIR/nodeN.log      its stdout and stderr
 *   DIR/nodeN.pid      locked by its process while that runs
 *   DIR/nodeN.sock     its control socket; in the runtime directory if DIR is too long for that
 *   DIR/nodeN.sock.path   the path of a socket that is elsewhere
 *   DIR/nodeN.sql*     its leat-sql: the cache, and .pid, .log and .old; likewise nodeN.kv*
 *   DIR/nodeN.keeper.* its leat-keeper: .pid, .log and .old
 *   DIR/nodeN.standby.*  its leat standby serve: .pid and .log
 *   DIR/node101.*, DIR/data101*   with --standby; .pid and .log are the follower's
 *   /dev/shm/leat-cluster-UUID/   the runtime directory: arenas and memif sockets
 *
 * Functions that return an int return CLI_OK, or an exit code after they printed the error.
 * One thread. Tests: tests/system/tools/test_cluster.py.
 */
#ifndef LEAT_TOOLS_CLUSTER_H
#define LEAT_TOOLS_CLUSTER_H

#include <sys/types.h>

#include "base/uuid.h"
#include "client/local.h"
#include "common/leat_cli.h"
#include "launch.h"
#include "node/config.h"

/* Room for the longest name in DIR within a path of the configuration. */
#define CLUSTER_DIR_BYTES     (LEAT_CONFIG_TEXT_BYTES - 32u)
#define CLUSTER_PATH_BYTES    LEAT_CONFIG_TEXT_BYTES
#define CLUSTER_RUNTIME_BYTES 64u
#define CLUSTER_ADDRESS_BYTES 16u

#define CLUSTER_DIR_HELP                                                                           \
    "  --dir DIR       the cluster's directory; default: $XDG_STATE_HOME/leat/cluster, or\n"       \
    "                  ~/.local/state/leat/cluster\n"

/* An unfinished leat cluster add or replace. */
struct cluster_change {
    uint32_t joining;    /* the new node, which is in node_ids already; 0: no change */
    uint32_t replaces;   /* 0: none */
    uint32_t restarting; /* the node that is being restarted for it; 0: none */
    bool is_client;      /* it was added with --client */
    char rack[LEAT_RACK_BYTES];
};

/* The programs beside a node. The keeper is no gateway: it always runs, and has no port. */
enum cluster_gateway_kind {
    CLUSTER_SQL,
    CLUSTER_KV,
    CLUSTER_KAFKA,
    CLUSTER_GRPC,
    CLUSTER_GATEWAY_KINDS,
    CLUSTER_KEEPER = CLUSTER_GATEWAY_KINDS,
    CLUSTER_STANDBY_SERVER,
    CLUSTER_PROGRAM_KINDS,
};

struct cluster_gateway {
    bool is_on;
    unsigned port; /* beside node 1, and one higher for each further id; 0: any free ports */
};

struct cluster {
    const char *command; /* for messages */
    char dir[CLUSTER_DIR_BYTES];
    bool is_default;
    int lock; /* descriptor; 0: not locked */

    /* cluster.json */
    struct leat_uuid uuid;
    unsigned node_count;
    uint32_t node_ids[LEAT_NODES_MAX];
    char net[16];
    bool replicated;   /* the default log accepts replicated appends */
    bool encrypted;    /* `up` made a CA, and each node gets a certificate */
    bool has_standby;  /* it is encrypted then */
    bool made_dir;     /* `up` made DIR, so --purge removes it */
    bool complete;     /* every founder is formatted */
    unsigned grow_to;  /* `up` still has to add nodes until there are so many; 0: none */
    bool small_arenas; /* base/layout/small_arenas.h */
    struct cluster_change change;
    struct cluster_gateway gateways[CLUSTER_GATEWAY_KINDS];
};

/* A set of nodes: bit i stands for node_ids[i]. */
static inline uint64_t cluster_all(const struct cluster *cluster)
{
    return cluster->node_count < 64 ? (UINT64_C(1) << cluster->node_count) - 1 : UINT64_MAX;
}

/* ---- cluster.c ---- */

struct cluster_request {
    struct cli_common common;
    struct cluster cluster;
    const char *dir;
    uint64_t timeout_ns;      /* for nodes to start, and then to serve */
    uint64_t data_timeout_ns; /* for replicas to be copied; 0: no limit */
};

/* Reads the options and locates DIR. If `common.done` is set, the command ends with the result. */
int cluster_request_read(struct cluster_request *request, const struct cli_option *options,
                         size_t option_count, int operand_count, int count, char **arguments);
/* Locks and loads an existing cluster in order to change it. */
int cluster_request_open(struct cluster_request *request);
/* As above, for a command whose operand is a node. */
int cluster_request_open_node(struct cluster_request *request, unsigned *ret_index);
/* Starts the stopped nodes of a set. If one of them fails, they are all stopped again. */
int cluster_request_start(const struct cluster_request *request, uint64_t nodes);

/* ---- cluster_change.c ---- */

/* Adds a node, or resumes the recorded join, and returns when the node holds its replicas.
 * `replaces` may be 0 and `rack` NULL. */
int cluster_join(struct cluster_request *request, uint32_t replaces, bool is_client,
                 const char *rack, uint32_t *ret_id);

/* ---- cluster_config.c ---- */

/* The IPv4 address that a new node with this id gets. */
const char *cluster_address(const struct cluster *cluster, uint32_t id,
                            char text[CLUSTER_ADDRESS_BYTES]);
int cluster_config_read(const struct cluster *cluster, unsigned index,
                        struct leat_config *ret_config);
/* Writes a node's file. It takes its tuning from `model`, or the defaults if that is NULL. */
int cluster_config_create(const struct cluster *cluster, unsigned index,
                          const struct leat_config *model);
/* Makes `nodes` in a node's file list the cluster's nodes, and keeps the rest of the file. */
int cluster_config_update(const struct cluster *cluster, unsigned index);

/* ---- cluster_dir.c ---- */

/* Sets `dir` from --dir, or to the default if `given` is NULL. Touches nothing. */
int cluster_locate(struct cluster *cluster, const char *given);
/* Waits for other commands that change this cluster. The lock lasts until the process ends. */
int cluster_lock(struct cluster *cluster);
void cluster_unlock(struct cluster *cluster);
bool cluster_exists(const struct cluster *cluster);
int cluster_load(struct cluster *cluster);
int cluster_save(const struct cluster *cluster);

bool cluster_uses_udp(const struct cluster *cluster);
/* The place of an id in node_ids, or -1. */
int cluster_node_index(const struct cluster *cluster, uint32_t id);
/* The set of this one node. Empty if the cluster has no such node. */
uint64_t cluster_node_set(const struct cluster *cluster, uint32_t id);

/* DIR/node<id><suffix> of the node at `index`. */
const char *cluster_node_path(const struct cluster *cluster, unsigned index, const char *suffix,
                              char path[CLUSTER_PATH_BYTES]);
const char *cluster_data_path(const struct cluster *cluster, unsigned index,
                              char path[CLUSTER_PATH_BYTES]);
const char *cluster_state_path(const struct cluster *cluster, char path[CLUSTER_PATH_BYTES]);
/* The control socket that the node's configuration names; "" if that cannot be read. */
const char *cluster_socket(const struct cluster *cluster, unsigned index,
                           char path[CLUSTER_PATH_BYTES]);
/* Records a socket other than DIR/nodeN.sock for libleat, which reads no configuration. */
int cluster_note_socket(const struct cluster *cluster, unsigned index, bool is_starting);

/* ---- cluster_files.c ---- */

int cluster_make_dir(struct cluster *cluster);
/* Writes and formats a new cluster. Removes what it made if it fails. */
int cluster_create(struct cluster *cluster);
/* Refuses a node whose files' names are taken. */
int cluster_check_names(const struct cluster *cluster, unsigned index);
/* Formats a founder, or with a token a node that joins. */
int cluster_format_node(const struct cluster *cluster, unsigned index, const char *token);
bool cluster_is_formatted(const struct cluster *cluster, unsigned index);
/* Removes a stopped node's files and arenas. */
int cluster_remove_node(const struct cluster *cluster, unsigned index);
const char *cluster_runtime_path(const struct cluster *cluster, char path[CLUSTER_RUNTIME_BYTES]);
/* Makes the runtime directory, which a reboot removes. */
int cluster_prepare_runtime(const struct cluster *cluster);
/* Removes the nodes' files, the runtime directory and cluster.json, but not DIR. */
int cluster_remove_files(const struct cluster *cluster);

/* ---- cluster_process.c ---- */

/* A node or a gateway. */
struct cluster_process {
    char name[40]; /* for messages */
    char pid_path[CLUSTER_PATH_BYTES];
    char log_path[CLUSTER_PATH_BYTES];
    bool is_keeper; /* no other process inherits the object store's credentials */
};

/* 0 if it does not run, or -1 if it runs in another PID namespace, or may run. */
pid_t cluster_process_pid(const struct cluster_process *process);
/* `remedy` says what to do if the program cannot be run. */
int cluster_process_spawn(const struct cluster *cluster, const struct cluster_process *process,
                          const char **words, const char *remedy);
int cluster_process_fail_start(const struct cluster *cluster,
                               const struct cluster_process *process);

/* Sends SIGTERM if it runs, and waits until it has ended. */
int cluster_process_stop(const struct cluster *cluster, const struct cluster_process *process);

/* The same for a node's process. */
pid_t cluster_pid(const struct cluster *cluster, unsigned index);
/* True if a process that `leat cluster` did not start uses the node's data directory. */
bool cluster_is_unmanaged(const struct cluster *cluster, unsigned index);
int cluster_refuse_unmanaged(const struct cluster *cluster, uint64_t nodes);
/* The same before their files are deleted. It also fails if an unknown process holds a lock. */
int cluster_guard_deletion(const struct cluster *cluster, uint64_t nodes);
/* The set of nodes that run, whoever started them. */
uint64_t cluster_running(const struct cluster *cluster);
int cluster_spawn(const struct cluster *cluster, unsigned index);
/* Sends SIGTERM or SIGKILL to a set of nodes and their gateways, and waits until they have ended.
 */
int cluster_stop(const struct cluster *cluster, uint64_t nodes, int signal_number);
/* Reports that a node ended during its start, with the reason from its log. */
int cluster_fail_start(const struct cluster *cluster, unsigned index);

/* ---- cluster_gateways.c ---- */

/* The options of `up` for one kind. */
struct gateway_wish {
    bool is_on, has_port;
    uint64_t port;
};

int cluster_gateways_check(const struct cli_common *common, const struct gateway_wish *wishes);
/* Turns on the kinds that are asked for, and saves that. */
int cluster_gateways_adopt(struct cluster *cluster, const struct gateway_wish *wishes);
void cluster_gateways_parse(struct cluster *cluster, const cJSON *root);
void cluster_gateways_print(const struct cluster *cluster, cJSON *root);
void cluster_gateway_process(const struct cluster *cluster, unsigned index, unsigned kind,
                             struct cluster_process *ret_process);
/* Starts the missing keepers of the nodes that run, and the gateways of those that serve. Waits
 * until the gateways are ready. */
int cluster_gateways_start(const struct cluster *cluster, uint64_t timeout_ns);
void cluster_gateways_add_status(const struct cluster *cluster, unsigned index, cJSON *row);
void cluster_gateways_put_status(const struct cluster *cluster);
/* Prints a client's command for each kind. */
void cluster_gateways_put_next(const struct cluster *cluster);

/* ---- cluster_standby.c: all but the first two do nothing for a cluster without a standby ---- */

/* Gives the cluster a standby if it has none, and saves that. */
int cluster_standby_adopt(struct cluster *cluster);
const char *cluster_standby_config(const struct cluster *cluster, char path[CLUSTER_PATH_BYTES]);
/* Fails after a promotion. */
int cluster_standby_refuse_start(const struct cluster *cluster);
/* Starts the missing servers and the follower. If all nodes run, waits for a new cut. */
int cluster_standby_start(const struct cluster *cluster, uint64_t timeout_ns);
/* Stops the follower. With `purges`, it fails while the promoted node runs. */
int cluster_standby_stop(const struct cluster *cluster, bool purges);
int cluster_standby_remove(const struct cluster *cluster);
/* For cluster_put_status(). */
cJSON *cluster_standby_status(const struct cluster *cluster);

/* ---- cluster_status.c ---- */

/* Sleeps between two looks. Fails if the command was interrupted. */
int cluster_wait_step(const struct cluster *cluster);
/* The set of nodes that run and are members. Empty if log 0 has no running majority. */
uint64_t cluster_serving(const struct cluster *cluster);
/* Waits until every node of the set answers. */
int cluster_wait_started(const struct cluster *cluster, uint64_t nodes, uint64_t timeout_ns);
/* Waits until every log with a running majority has a leader, and its running replicas have caught
 * up. Returns at once if log 0 has no running majority. */
int cluster_wait_serving(const struct cluster *cluster, uint64_t timeout_ns);
/* Prints the table or the JSON object, and deletes `standby`, which may be NULL. Returns true if
 * the default log has a leader. */
bool cluster_put_status(const struct cluster *cluster, cJSON *standby, bool json);

#endif
