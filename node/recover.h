/* SPDX-License-Identifier: Apache-2.0
 *
 * The order of a forced recovery, at a node's start (recover.c).
 */
#ifndef LEAT_NODE_RECOVER_H
#define LEAT_NODE_RECOVER_H

#include "node/config.h"
#include "forced.h"

/* *ret_order is the caller's to free(); NULL: the data directory has none. *ret_is_new: no start
 * has consumed it yet. */
int recover_load(const struct leat_config *config, struct recovery_order **ret_order,
                 bool *ret_is_new, char *error, unsigned error_bytes);
/* When every worker has stored the names that a new order gives, and before any of them serves. */
int recover_consume(const struct leat_config *config, char *error, unsigned error_bytes);

#endif
