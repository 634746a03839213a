/* SPDX-License-Identifier: Apache-2.0
 *
 * Runs leatd again in the same process, for a client node that rejoins (node/rejoin.h). DPDK starts
 * only once in a program. The service manager keeps its process id, its pipes and its locks.
 * Main thread. Tests: tests/system/changes/test_client_nodes.py.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "daemon.h"

#define INHERITED_MAX 64

static struct {
    char **arguments;
    char program[PATH_MAX];
    cpu_set_t cores;
    bool is_inherited[INHERITED_MAX];
} start;

void restart_remember(char **arguments)
{
    start.arguments = arguments;
    (void)!readlink("/proc/self/exe", start.program, sizeof(start.program) - 1);
    (void)sched_getaffinity(0, sizeof(start.cores), &start.cores);
    for (int descriptor = 0; descriptor < INHERITED_MAX; descriptor++)
        start.is_inherited[descriptor] = fcntl(descriptor, F_GETFD) >= 0;
}

void restart_now(void)
{
    for (int descriptor = 0; descriptor < INHERITED_MAX; descriptor++) {
        if (!start.is_inherited[descriptor]) /* DPDK opens its devices without O_CLOEXEC */
            close(descriptor);
    }
    closefrom(INHERITED_MAX);
    (void)sched_setaffinity(0, sizeof(start.cores), &start.cores);
    execv(start.program, start.arguments);
    (void)fprintf(stderr, "leatd: cannot run %s again: %s: start this node again\n", start.program,
                  strerror(errno));
}
