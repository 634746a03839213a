/* SPDX-License-Identifier: Apache-2.0
 *
 * What libleat and the command leat share of a log's history (docs/internals/bookmarks.md). The
 * shared library exports none of this.
 */
#ifndef LEAT_CLIENT_HISTORY_H
#define LEAT_CLIENT_HISTORY_H

#include "base/layout/fork.h"
#include "base/local/arena.h"
#include "leat/leat.h"

/* As the log's copy on this node shows it. Errors: as leat_log_info. */
int client_log_history(struct leat_client *client, uint32_t log_id,
                       struct leat_history *ret_history);

/* leat_log_new_history for a log that a restore has filled (HI3). */
int client_log_fork(const char *socket, uint32_t log, const struct leat_fork *fork,
                    char *explanation, size_t explanation_bytes);

#endif
