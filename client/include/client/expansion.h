/* SPDX-License-Identifier: Apache-2.0
 *
 * The records of a compressed batch or a run, as keyed records (ADR 0127). For libleat and leat.
 * Tests: tests/fuzz/compressed.c, tests/fuzz/run.c.
 */
#ifndef LEAT_CLIENT_EXPANSION_H
#define LEAT_CLIENT_EXPANSION_H

#include "base/layout/compressed.h"
#include "base/layout/records.h"

struct expansion;

/* Decompresses and checks the payload of a COMPRESSED frame. Errors: LEAT_EMALFORMED, also for a
 * record above `record_bytes_max`; LEAT_ENOMEM. A run is never malformed, and is read in place: its
 * payload must stay until the last record. */
int expansion_open(struct leat_decompressor *decompressor, const struct leat_frame *frame,
                   const void *payload, uint32_t record_bytes_max,
                   struct expansion **ret_expansion);
/* Once for each of the frame's records. The bytes are the caller's until the next call. */
struct leat_part expansion_next(struct expansion *expansion);
size_t expansion_bytes(const struct expansion *expansion); /* of its memory */
void expansion_close(struct expansion *expansion);         /* takes NULL */

#endif
