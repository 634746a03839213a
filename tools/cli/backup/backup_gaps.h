/* SPDX-License-Identifier: Apache-2.0
 *
 * Records that were trimmed before a backup copied them. Each command counts those that concern it
 * in `missed_records`, and its report then fails. Tests:
 * tests/system/backup/test_backup_history.py.
 */
#ifndef LEAT_TOOLS_BACKUP_GAPS_H
#define LEAT_TOOLS_BACKUP_GAPS_H

#include "backup/backup.h"

/* For leat backup --verify: every gap between the spans of a log. */
void backup_gaps_count_all(struct backup *backup);
/* For leat restore: the gap before a log's oldest restored record. A gap that lies further back
 * does not count, because the log had lost the records behind it too. */
void backup_gaps_count_restored(struct backup *backup);
/* Names each log that lacks records which matter, and returns how many there are. */
size_t backup_gaps_report(const struct backup *backup);

#endif
