/* SPDX-License-Identifier: Apache-2.0
 *
 * What logbench needs to change a cluster that is not its own, and to undo that. Main thread only.
 * Tests: tests/bench/test_calls.py.
 */
#ifndef LEAT_BENCH_DEPLOYED_H
#define LEAT_BENCH_DEPLOYED_H

#include "bench.h"

#define DEPLOYED_NAME_BYTES 32u
#define DEPLOYED_SETUP_NS   60000000000u

/* Prints the error, with `why` unless that is empty. Returns 1. */
int deployed_fail(const char *what, int rc, const char *why);

/* A tail cache or a mirror is none. */
bool deployed_has_replica(const char *socket, uint32_t log);
/* Moves the leadership of one of logbench's logs to this node. Leader balancing may move it away
 * again. Returns 0, or 1 after a line on stderr. */
int deployed_lead_here(const char *socket, uint32_t log);

/* Looks up a log, or with `partitions` the logs of a topic. Returns 0, or 1 after a line. */
int deployed_find(const char *socket, const char *name, uint32_t partitions, uint32_t *ret_logs);

/* The logs that an attached run appends to: those of --target, or else new ones. Call
 * deployed_logs_close() in either case, which deletes the new ones. Both return 0, or 1 after a
 * line. */
int deployed_logs_open(const struct bench_options *options, uint32_t *ret_logs);
int deployed_logs_close(const struct bench_options *options);

/* "logbench-" and random digits. Nobody else has that name, so it is always safe to delete. */
void deployed_name(char name[DEPLOYED_NAME_BYTES]);
bool deployed_is_name(const char *name);

/* While they are held, the signals that end a run wait. A request that one cut off could still
 * take effect after logbench has looked for what to delete. */
void deployed_hold_signals(bool holds);

/* Runs leat to its end, out of reach of the terminal's Ctrl-C. `words` begins with "leat". Returns
 * its status. `ret_output` gets its stdout and stderr, which the caller frees; NULL: none. */
int deployed_run_leat(const char **words, char **ret_output);

#endif
