/* SPDX-License-Identifier: Apache-2.0
 *
 * The journal of the storage's own tests: its ring comes round soon, and has room for ten logs.
 */
#ifndef LEAT_BASE_LIMITS_H
#define LEAT_BASE_LIMITS_H

#define LEAT_TABLE_SIZE(size, small) (size)

/* Sessions of a log; and of so many that were closed last it is known whose they were. */
#define LEAT_SESSIONS_MAX    1024u
#define LEAT_SESSIONS_CLOSED 64u

/* Runs above the durable commit; a full table forbids candidacy (G3). */
#define LEAT_PARTS_MAX    1024u
#define LEAT_PARTS_BARRED 64u

#define LEAT_RUNS_MAX 64u

/* A client that has appends on their way in more logs than these fills their frames (ADR 0092). */
#define LEAT_BUSY_LOGS_FEW 16u

/* The journal's smallest ring, a record at its longest, and the logs whose whole entries fit. */
#define LEAT_JOURNAL_BYTES            (1u << 20)
#define LEAT_JOURNAL_RECORD_BYTES_MAX (24u << 10)
#define LEAT_JOURNAL_LOGS             10u
#define LEAT_JOURNAL_DOUBLINGS_MAX    4u /* of the ring */

#endif
