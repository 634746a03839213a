/* SPDX-License-Identifier: Apache-2.0
 *
 * Notices files that are removed or replaced under a running node: arenas, memif sockets, lock
 * files and the identity. The identity is written again. Each of the others gets one warning that
 * names the path, the consequence and the remedy. The control thread watches the control socket
 * (control_socket.c), and storage watches the journal, the vote slots and the segments.
 *
 * A finding is reported at the second check that sees it. A cleanup of many files then gets one
 * warning, and nothing is written into a data directory that is being deleted.
 * Lifecycle thread. Tests: tests/system/tools/test_environment.py.
 */
#ifndef LEAT_NODE_REMOVED_H
#define LEAT_NODE_REMOVED_H

#include <stdint.h>

#include "node/config.h"

struct node_removed;

typedef void removed_warn(void *context, const char *line);

/* Records the files that exist now. NULL: out of memory. */
struct node_removed *removed_new(const struct leat_config *config, removed_warn *warn,
                                 void *context);
/* NULL is fine. */
void removed_free(struct node_removed *removed);

void removed_watch_arena(struct node_removed *removed, const char *path, int descriptor);
/* Before the node itself removes the arena. */
void removed_forget_arena(struct node_removed *removed, const char *path);

/* Calls stat(2) for each file. */
void removed_check(struct node_removed *removed);

#endif
