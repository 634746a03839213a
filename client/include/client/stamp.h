/* SPDX-License-Identifier: Apache-2.0
 *
 * A stamp as a record stores it (base/layout/keyed.h, docs/internals/format.md), for libleat and
 * leat. Tests: tests/client/test_verdicts.c.
 */
#ifndef LEAT_CLIENT_STAMP_H
#define LEAT_CLIENT_STAMP_H

#include <stdbool.h>

#include "leat/owner.h"

#define STAMP_ENDS_TXN      (LEAT_STAMP_COMMIT | LEAT_STAMP_ABORT)
#define STAMP_MARKER        (STAMP_ENDS_TXN | LEAT_STAMP_VOID)
#define STAMP_PROVISIONAL   (LEAT_STAMP_TXN | LEAT_STAMP_SPLIT | STAMP_MARKER)
#define STAMP_OF_COMPRESSED (LEAT_STAMP_FIRST | LEAT_STAMP_TXN)

bool stamp_flags_are_legal(uint32_t flags);
size_t stamp_bytes(uint32_t flags);
/* Writes stamp_bytes() bytes. */
void stamp_encode(const struct leat_stamp *stamp, uint8_t *to);

/* These take a whole record with a prefix. A malformed stamp counts as none. */
struct leat_stamp stamp_parse(const uint8_t *record, size_t record_bytes);
/* Removes the stamp. The record then begins the returned number of bytes later. */
size_t stamp_strip(uint8_t *record, size_t record_bytes);
/* Turns a COMMIT marker into an ABORT marker. */
void stamp_abort(uint8_t *record);

/* From now on the reader treats stamps as a topic reader does. `flags`: enum leat_partition_flag.
 */
void reader_heed_verdicts(struct leat_reader *reader, uint32_t flags);
/* Its last call gave LEAT_EAGAIN, because the record at leat_reader_offset has no verdict yet. */
bool reader_awaits_verdict(const struct leat_reader *reader);

#endif
