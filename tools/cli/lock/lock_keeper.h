/* SPDX-License-Identifier: Apache-2.0
 *
 * The process between leat lock and its command. It stops the command and all its descendants
 * before the lease ends, also if leat lock is killed, stopped or blocked.
 */
#ifndef LEAT_TOOLS_LOCK_KEEPER_H
#define LEAT_TOOLS_LOCK_KEEPER_H

#include <signal.h>
#include <stdatomic.h>

#include "lock/lock_link.h"

#define LOCK_EXIT_NOT_HELD 75 /* EX_TEMPFAIL */

struct lock_keeper {
    const char *name, *token;
    char **command;
    uint64_t lease_ns;
    _Atomic uint64_t *end_ns; /* of the lease, in shared memory; 0: it is lost */
    pid_t parent;
    sigset_t signals, former; /* those that are blocked, and the mask for the command */
};

/* Runs in a child of `parent`. Returns the exit code of leat lock. */
int lock_keeper_run(const struct lock_keeper *keeper);

/* Sleeps until the time, for at most a second. Returns the signal that came, or 0. */
int lock_signal_await(const sigset_t *signals, uint64_t until_ns, siginfo_t *ret_info);

#endif
