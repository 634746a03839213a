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

/* Makes the node's data directory and logs (leat format). One line on failure. */
int leat_node_format(const struct leat_config *config, char *error, unsigned error_bytes);

/* The same for a node that joins a running cluster (leat format --join). LEAT_EINVAL, LEAT_ECLUSTER
 * or LEAT_ENODE: the token is damaged, of another cluster or for another node; nothing is made. */
int leat_node_format_join(const struct leat_config *config, const char *token, char *error,
                          unsigned error_bytes);

/* Opens, recovers, serves until SIGTERM or SIGINT (or SIGHUP without a log file), hands leadership
 * over, drains, stops clean. Returns 0 after a clean stop; LEAT_EFENCED after a failed write; else
 * the error that kept it from starting, explained on the log. */
int leat_node_run(const struct leat_config *config);

#endif
