/* SPDX-License-Identifier: Apache-2.0
 *
 * Chooses where a backup ends in each log, for an ordinary user, to whom the cluster gives no cut.
 */
#ifndef LEAT_TOOLS_BACKUP_PLAN_H
#define LEAT_TOOLS_BACKUP_PLAN_H

#include "backup/backup.h"

/* Sets the plan of every selected log, if there are several or the backup is full. Prints the
 * errors of those that fail.
 */
void backup_plan(struct backup *backup, bool is_full);

#endif
