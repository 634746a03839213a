/* SPDX-License-Identifier: Apache-2.0
 *
 * An operator who changes the cluster through the control socket. It never asks for fewer than
 * `voters_least` nodes or replicas, so that the fault budget holds in every configuration.
 */
#ifndef LEAT_SIM_RESHAPE_H
#define LEAT_SIM_RESHAPE_H

#include <stdbool.h>
#include <stdint.h>

struct leat_log_entry;

/* The bits of the setting `reshapes`. */
enum reshape_kind {
    RESHAPE_ADD = 1,
    RESHAPE_REPLACE = 2,
    RESHAPE_REMOVE = 4,
    RESHAPE_MOVE = 8,
    RESHAPE_CANCEL = 16,
    RESHAPE_DRAIN = 32,
    RESHAPE_READDRESS = 64,
    RESHAPE_ALL = 127,
};

/* One random request, by a process of its own. */
void reshape_once(void);
/* Creates a log with a random replica count, in the calling process. False: it was not created. */
bool reshape_create(const char *socket, const struct leat_log_entry *settings);

/* Each of these starts the next request that it needs, and returns true when none is left. */
/* Adds `joiners` nodes. */
bool reshape_has_grown(const char **ret_why);
/* Creates `idle_logs` logs with three replicas. */
bool reshape_has_filled(const char **ret_why);
/* After the faults: replaces the nodes that are dead, wiped or unable to start. */
bool reshape_has_mended(const char **ret_why);

/* Its removal or replacement was asked for. */
bool reshape_may_leave(unsigned node);

#endif
