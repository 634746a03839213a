/* SPDX-License-Identifier: Apache-2.0
 *
 * Bookmarks (leat/bookmark.h; the rules are in docs/internals/bookmarks.md). The client's thread.
 *
 *   witness.c  identifies a record, so that it can be told from another one at its offset
 *   take.c     the bookmark of a reader
 *   rules.c    where a bookmark resumes, given what the log has now; pure
 *   resume.c   opens readers at bookmarks, and finds what the rules need
 *
 * Tests: tests/client/test_bookmark_rules.c, tests/system/topics/test_bookmarks.py.
 */
#ifndef LEAT_CLIENT_BOOKMARK_PRIVATE_H
#define LEAT_CLIENT_BOOKMARK_PRIVATE_H

#include "bookmark/rules.h"
#include "read/reader_private.h"

/* ---- witness.c ---- */

/* Of a record as a log or an image stores it. A restore and a compaction keep the result. */
uint32_t witness_hash(const uint8_t *bytes, size_t length, bool is_keyed);

/* The record before `end`, as this node has it. The reader must be mapped, and stays where it is.
 * Errors: EAGAIN (it is not committed here), ETRIMMED, ENOMEM, and as leat_reader_next. */
int witness_read(const struct leat_reader *reader, uint64_t end, uint64_t store_until_ns,
                 struct reader_witness *ret_witness);

/* ---- take.c ---- */

/* A bookmark from before the LEAT_ETRIMMED or LEAT_EROLLBACK that the reader gave last. */
void bookmark_before_error(const struct leat_reader *reader, int error,
                           struct leat_bookmark *bookmark);

#endif
