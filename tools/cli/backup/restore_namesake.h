/* SPDX-License-Identifier: Apache-2.0
 *
 * A Kafka client creates a deleted topic again as soon as it asks for it. That namesake has another
 * UUID, and the gateways keep the groups' offsets under the former one (KF22). So a restore
 * replaces a namesake that has never had a record. Tests: tests/apps/kafka/test_forks.py.
 */
#ifndef LEAT_CLI_RESTORE_NAMESAKE_H
#define LEAT_CLI_RESTORE_NAMESAKE_H

#include "backup/backup.h"

/* Takes the empty namesakes of the selected topics out of the copy. Changes nothing else. */
int restore_overlook_namesakes(const struct backup *backup, struct client_catalogue *catalogue);
/* Deletes the empty namesake that the cluster has now, if `log` is a topic's marker. */
int restore_delete_namesake(const struct backup *backup, const struct backup_log *log);

#endif
