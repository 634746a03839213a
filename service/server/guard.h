/* SPDX-License-Identifier: Apache-2.0
 *
 * A process that vanishes while it writes or loads a snapshot casts suspicion on that (SC3). An
 * operator's SIGTERM must not. So if that signal would kill the process during such a time, the
 * agent first leaves the service, and the signal follows. A program's own handler is left alone.
 * Only one server of a process is guarded at a time.
 */
#ifndef LEAT_SERVICE_GUARD_H
#define LEAT_SERVICE_GUARD_H

struct agent;

/* The program's thread. guard_end may also come without guard_begin. */
void guard_begin(struct agent *agent);
void guard_end(struct agent *agent);
/* The agent's thread, after its last report. */
void guard_finish(const struct agent *agent);

#endif
