/* SPDX-License-Identifier: Apache-2.0
 *
 * The bookmarks that followers leave behind (HI1 to HI4, HI6). They outlive their processes and
 * hosts. Other followers resume at them, and so does a reader after a forced recovery.
 */
#ifndef LEAT_SIM_BOOKMARKS_H
#define LEAT_SIM_BOOKMARKS_H

#include <stdbool.h>
#include <stdint.h>

struct leat_bookmark;
struct leat_reader;
struct leat_record;

/* A durable reader has just given this record. */
void bookmarks_note(uint32_t log, struct leat_reader *reader, const struct leat_record *record);
/* NULL: none was taken of this log. */
const struct leat_bookmark *bookmarks_choose(uint32_t log);
/* No record is lost before a forced recovery. So this fails the run if the check could tell. */
void bookmarks_went_back(unsigned node, uint32_t log, const struct leat_bookmark *bookmark);

/* These two run in a process on that node's host. */
bool bookmarks_log_serves(unsigned node, uint32_t log);
/* After a forced recovery, each bookmark must resume within what is left of the log. */
void bookmarks_audit(unsigned node, uint32_t log);

#endif
