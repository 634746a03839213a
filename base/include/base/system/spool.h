/* SPDX-License-Identifier: Apache-2.0
 *
 * A spool takes lines of text from any thread, and a thread of its own writes them to one
 * descriptor. A full pipe or a hung disk therefore stops only that thread.
 *
 * A spool may have a fallback. It gets each line that finds no room or cannot be written, and a
 * copy of those that wait behind a write that has hung for a second. Without a fallback, such lines
 * are counted, and the count is written once the output works again.
 *
 * Tests: tests/unit/test_spool.c, tests/system/tools/test_metrics.py.
 */
#ifndef LEAT_BASE_SPOOL_H
#define LEAT_BASE_SPOOL_H

#include <stdbool.h>
#include <stddef.h>

#define LEAT_SPOOL_BYTES      (256u << 10)
#define LEAT_SPOOL_LINE_BYTES 4096u /* PIPE_BUF: the lines of several processes do not mix */

struct leat_spool;

/* Runs under the spool's lock, on any thread. It must not block. */
typedef void leat_spool_fallback(void *context, const char *line, size_t bytes);

/* Appends to the file at `path`, or to stderr if that is NULL. A file that was renamed or deleted
 * is created again for the next line. NULL: errno says why. */
struct leat_spool *leat_spool_open(const char *path, leat_spool_fallback *fallback, void *context);

/* Starts the thread. Until then, leat_spool_put() itself writes. False: errno says why. */
bool leat_spool_start(struct leat_spool *spool);

/* `line` includes its newline. An empty one only creates a rotated file again. */
void leat_spool_put(struct leat_spool *spool, const char *line, size_t bytes);

/* Notices a write that hangs. Call it about once a second if there is a fallback. */
void leat_spool_tick(struct leat_spool *spool);

/* Waits for the lines to be written, but not for a write that hangs. False: some are left. */
bool leat_spool_drain(struct leat_spool *spool);

/* Drains and frees a spool, which may be NULL. A thread that hangs keeps its memory. */
void leat_spool_close(struct leat_spool *spool);

/* ---- the process's spool for stderr ---- */

/* Called once, before other threads exist. exit() drains it. Without it, or if there is no thread
 * to be had, lines are written at once. */
void leat_stderr_start(void);
void leat_stderr_put(const char *line, size_t bytes);
/* "PROGRAM: TEXT" and a newline. It is one line, whatever a client has put into the text. */
void leat_stderr_say(const char *program, const char *text);
/* Before _exit() and exec. */
void leat_stderr_drain(void);

#endif
