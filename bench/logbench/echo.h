/* SPDX-License-Identifier: Apache-2.0
 *
 * logbench's own service, which replies with the command. Its one process is a child of logbench.
 * Main thread only, while there is no other. Tests: tests/bench/test_calls.py.
 */
#ifndef LEAT_BENCH_ECHO_H
#define LEAT_BENCH_ECHO_H

#include "deployed.h"

struct echo {
    const char *socket;
    char name[DEPLOYED_NAME_BYTES]; /* empty: nothing was created */
    pid_t pid;
};

/* Each returns 0, or 1 after a line on stderr. */

/* With `is_remote`, every login of the gateways may call it. Stop it also if this fails. */
int echo_start(struct echo *echo, const char *socket, bool is_remote, double spin_seconds);
/* Makes this node lead the commands and the output, if it has their replicas. Runs would otherwise
 * differ by where the leaders happen to be. */
int echo_lead_here(const struct echo *echo);
/* Ends the process and deletes the service. */
int echo_stop(struct echo *echo);

/* logbench echo: serves until a signal comes. */
int echo_run(const struct bench_options *options);

#endif
