/* SPDX-License-Identifier: Apache-2.0
 *
 * The client through which a backup reads. An attach costs the node time for each of its logs, so
 * the node's own replicas share a client. The client ends after any other log, so that the node can
 * drop its mirror or tail cache.
 */
#include "backup/backup.h"

#define USES_MAX 128u /* a client maps each log that it has used */

int backup_client_begin(struct backup *backup)
{
    return backup->client ? CLI_OK : cli_attach(backup->common, &backup->client);
}

void backup_client_end(struct backup *backup, const struct backup_log *log, int exit_code)
{
    if (exit_code == CLI_OK && log->is_local && ++backup->client_uses < USES_MAX)
        return;
    leat_detach(backup->client);
    backup->client = NULL;
    backup->client_uses = 0;
}
