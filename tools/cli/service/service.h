/* SPDX-License-Identifier: Apache-2.0
 *
 * leat service (docs/operate/service-operations.md).
 *
 *   service_common.c   finds and opens a service
 *   service_admin.c    create, configure, allow and rm
 *   service_show.c     ls and info, and the services in leat health
 *   service_figures.c  a service's speed, for info and leat top
 *   service_call.c     call, query
 *   service_events.c   events
 *   service_history.c  history; history.h lists its other files
 *   service_steps.c    snapshot, discard, skip, upgrade, resume and close
 *   service_sessions.c sessions
 *   service_trim.c     leat log trim --force on a service's commands
 *   service_replay.c   replay; service_scratch.c has the private node for a backup
 *
 * Functions that return an int return CLI_OK, or an exit code after they printed the error.
 * One thread. Tests: tests/apps/test_service_cli.py.
 */
#ifndef LEAT_TOOLS_SERVICE_H
#define LEAT_TOOLS_SERVICE_H

#include <limits.h>

#include "service/commands.h"
#include "store/survey.h"
#include "topic/leat_topic.h"

#define SERVICE_STEP_NS     (30 * SECOND)
#define SERVICE_SHOWN_BYTES 200u
#define COUNT(array)        (sizeof(array) / sizeof((array)[0]))

/* ---- service_common.c: the service is that of the first operand ---- */

/* The library's waits do not watch cli_interrupted, and each step is safe to interrupt. */
void service_end_on_signal(void);
/* It may be incomplete. */
int service_find(const struct cli_common *common, struct listed_service *ret_service);
/* Close the store also after an error. */
int service_open(const struct cli_common *common, struct store *store, uint64_t timeout_ns);
/* `why` may be empty. */
int service_fail(const struct cli_common *common, int error, const char *why);
/* Prints "name":"text", or "name_base64":"..." for bytes that are not UTF-8. */
void service_put_bytes(const char *name, struct span bytes);
/* Prints up to SERVICE_SHOWN_BYTES from the byte `from` on, in quotes and with escapes. */
void service_print_quoted(struct span span, size_t from);

/* ---- service_figures.c ---- */

const char *service_busy_text(const struct figures *figures, char text[32]);
void service_figures_print(const struct survey *survey);

/* ---- service_scratch.c ---- */

struct scratch {
    char directory[PATH_MAX - 32]; /* on a disk */
    char memory[64];               /* for the arenas and the socket */
    char socket[96];
    pid_t node;
};

/* Starts a private node, and restores the service into it. `key_file` may be NULL. Call
 * scratch_end also after an error. */
int scratch_restore(struct scratch *scratch, const char *name, const char *backup,
                    const char *key_file);
void scratch_end(const struct scratch *scratch);
/* Returns the child's status. An interruption ends the child. */
int scratch_wait(pid_t child);

#endif
