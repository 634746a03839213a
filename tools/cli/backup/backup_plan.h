/* SPDX-License-Identifier: Apache-2.0
 *
 * The older way to choose where a backup ends in each log. It serves only where the cluster gives
 * no cut: beside nodes of a release before 0.4, and for an ordinary user. Nothing else depends on
 * it.
 */
#ifndef LEAT_TOOLS_BACKUP_PLAN_H
#define LEAT_TOOLS_BACKUP_PLAN_H

#include "backup/backup.h"

/* Sets the plan of every selected log, if there are several or the backup is full. Prints the
 * errors of those that fail.
 */
void backup_plan(struct backup *backup, bool is_full);

#endif
