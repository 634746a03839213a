/* SPDX-License-Identifier: Apache-2.0
 *
 * The client through which a backup reads. An attach costs the node time for each of its logs, so
 * the node's own replicas share a client. The client ends after any other log, so that the node can
 * drop its mirror or tail cache.
 */
#include <unistd.h>

#include "backup/backup.h"

#define RETRY_US 1000u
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

int backup_reader_next(struct leat_reader *reader, struct leat_record *ret_record)
{
    int rc = leat_reader_next(reader, ret_record);
    if (rc == LEAT_EAGAIN || rc == LEAT_EVERIFYING || rc == LEAT_ENONODE)
        rc = leat_reader_wait(reader, BACKUP_PATIENCE_NS, ret_record);
    return rc;
}

int backup_reader_txn(struct leat_reader *reader, struct leat_txn_info *ret_info)
{
    int rc = leat_reader_txn(reader, ret_info);
    for (uint64_t waited_ns = 0; (rc == LEAT_EVERIFYING || rc == LEAT_ENONODE) &&
                                 waited_ns < BACKUP_PATIENCE_NS && !cli_interrupted;) {
        uint64_t began_ns = backup_now_ns();
        usleep(RETRY_US);
        rc = leat_reader_txn(reader, ret_info);
        waited_ns += backup_now_ns() - began_ns;
    }
    return rc;
}
