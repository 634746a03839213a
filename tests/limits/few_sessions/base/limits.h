/* SPDX-License-Identifier: Apache-2.0
 *
 * A simulator in which sessions and terms are all taken now and then.
 */
#ifndef LEAT_BASE_LIMITS_H
#define LEAT_BASE_LIMITS_H

#define LEAT_TABLE_SIZE(size, small) (small)

/* Sessions of a log; and of so many that were closed last it is known whose they were. */
#define LEAT_SESSIONS_MAX    8u
#define LEAT_SESSIONS_CLOSED 4u

/* Runs above the durable commit; a full table forbids candidacy (G3). */
#define LEAT_PARTS_MAX    8u
#define LEAT_PARTS_BARRED 2u

#define LEAT_RUNS_MAX 8u

/* A client that has appends on their way in more logs than these fills their frames (ADR 0092). */
#define LEAT_BUSY_LOGS_FEW 1u

/* The journal's smallest ring, a record at its longest, and the logs whose whole entries fit. */
#define LEAT_JOURNAL_BYTES            (32u << 20)
#define LEAT_JOURNAL_RECORD_BYTES_MAX (1u << 20)
#define LEAT_JOURNAL_LOGS             1024u
#define LEAT_JOURNAL_DOUBLINGS_MAX    4u /* of the ring */

#endif
