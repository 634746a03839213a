/* SPDX-License-Identifier: Apache-2.0
 *
 * A running node: leatd is a thin shell around this. node_run() owns the process' signals, threads
 * and files until it returns.
 */
#ifndef LEAT_NODE_NODE_H
#define LEAT_NODE_NODE_H

#include "node/config.h"

/* What this host has against a configuration that was read from `path`; touches nothing. Returns 0,
 * or LEAT_ECONFIG and one line like leat_config_read()'s. */
int leat_node_check(const struct leat_config *config, const char *path, char *error,
                    unsigned error_bytes);

/* Checks the files of the `security` section, or that the node may run without one. Returns 0, or
 * LEAT_ECONFIG and one line. */
int leat_node_check_security(const struct leat_config *config, char *error, unsigned error_bytes);

/* False: the node has no `security` section, or has yet to finish its migration. */
bool leat_node_refuses_cleartext(const struct leat_config *config);

/* What a DPDK port of this configuration needs for its packets. */
unsigned leat_node_packet_memory_mib(const struct leat_config *config);

struct leat_port;

/* Starts the dataplane and opens the port of one worker, whose only peer is nodes[peer_index]. Pins
 * this thread to that worker's core. The caller stops the dataplane, also after a failure. */
int leat_node_open_port(const struct leat_config *config, uint32_t peer_index,
                        struct leat_port **ret_port, char *error, unsigned error_bytes);

/* All founders must be formatted alike. */
struct leat_new_cluster {
    uint32_t feature_level; /* 0: the newest. The simulator founds older clusters too */
    bool small_arenas;      /* base/layout/small_arenas.h */
};

/* Makes the node's data directory and logs (leat format). One line on failure. */
int leat_node_format(const struct leat_config *config, struct leat_new_cluster founding,
                     char *error, unsigned error_bytes);

/* The same for a node that joins a running cluster (leat format --join). LEAT_EINVAL, LEAT_ECLUSTER
 * or LEAT_ENODE: the token is damaged, of another cluster or for another node; nothing is made. */
int leat_node_format_join(const struct leat_config *config, const char *token, char *error,
                          unsigned error_bytes);

/* ---- forced recovery, while the node is stopped (leat recover) ---- */

/* Writes what the node's data directory holds to the file `path`. */
int leat_node_report(const struct leat_config *config, const char *path, char *error,
                     unsigned error_bytes);

/* What becomes of one log. */
struct leat_recovery_step {
    uint32_t log_id;
    const char *name;
    uint32_t source_id;   /* whose copy it continues from; 0: none survives */
    bool is_whole;        /* a quorum survives */
    uint64_t next_offset; /* where that copy ends */
    uint64_t changed_pos; /* this node's own copy has only housekeeping from here on; 0: no copy */
    uint32_t voter_count;
    uint32_t voters[LEAT_MEMBERS_MAX];
};

struct leat_recovery {
    const uint32_t *lost; /* node ids, ascending */
    uint32_t lost_count;
    const char *const *reports; /* paths; this node's own may be among them */
    uint32_t report_count;
    void *context;
    void (*show)(void *context, const struct leat_recovery_step *step);
    bool (*confirm)(void *context, uint32_t plan_id); /* after the last step; the id is never 0 */
};

/* Plans the recovery and stores the plan for the node's next start. LEAT_EAGAIN: not confirmed. */
int leat_node_recover(const struct leat_config *config, const struct leat_recovery *recovery,
                      char *error, unsigned error_bytes);

/* Takes the calling thread off the cores of workers that spin, if it has another. Call it before
 * any thread is started. All then inherit that, and none waits behind such a worker. */
void leat_node_leave_lcores(const struct leat_config *config);

/* Opens, recovers, serves until SIGTERM or SIGINT (or SIGHUP without a log file), hands leadership
 * over, drains, stops clean. Returns 0 after a clean stop; LEAT_EFENCED after a failed write; else
 * the error that kept it from starting, explained on the log. LEAT_NODE_RESTART after a clean stop:
 * the caller must run this client node again, in a new program. */
#define LEAT_NODE_RESTART 1
int leat_node_run(const struct leat_config *config);

#endif
