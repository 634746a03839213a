/* SPDX-License-Identifier: Apache-2.0
 *
 * TR1 in a restore: the records below a log's start offset stay deleted. A backup holds them if
 * their segment was not freed. Tests: tests/apps/kafka/test_deleted.py.
 */
#ifndef LEAT_CLI_RESTORE_START_H
#define LEAT_CLI_RESTORE_START_H

#include "backup/backup.h"

/* Gives each log the start offset of its last backup up to that time (backup_earlier.c). */
int backup_earlier_starts(struct backup *backup, uint64_t until_ns);
/* Lets the selected logs begin as near to their start offset as they can. */
int restore_omit_deleted(struct backup *backup);
/* After the log's records. */
int restore_start_offset(const struct backup *backup, const struct backup_log *log);

#endif
