/* SPDX-License-Identifier: Apache-2.0
 *
 * leat restore: binds the cluster's consumers to their restored logs and topics. A consumer that is
 * older than its source would otherwise take its offsets for those of a deleted one.
 */
#include <stdlib.h>

#include "backup/backup.h"
#include "client/adopt.h"
#include "leat/admin.h"

struct cluster_logs {
    struct leat_client *client;
    struct client_catalogue *catalogue;
};

/* CT1: the consumer of another log that had the same name. */
static bool is_anothers(const struct leat_label_row *consumer, const struct backup_log *source)
{
    return !((consumer->flags | source->label.flags) & LEAT_LABEL_CONVERTED) &&
           !leat_uuid_equal(&consumer->parent, &source->label.uuid);
}

static int source_adopt(const struct cluster_logs *cluster, const struct backup_log *source)
{
    char topic_name[LEAT_LOG_NAME_BYTES];
    bool is_log = topic_of_marker(&source->entry, topic_name) == 0;
    const char *name = is_log ? source->entry.name : topic_name;
    for (size_t i = 0; i < cluster->catalogue->count; i++) {
        const struct leat_log_entry *entry = &cluster->catalogue->entries[i];
        const struct leat_label_row *label = &cluster->catalogue->labels[i];
        struct leat_topic *topic = NULL;
        if (entry->log > source->restored_id || !consumer_name_of(entry, name, is_log) ||
            leat_is_restoring(entry->retention_ns) || is_anothers(label, source))
            continue;
        int rc = is_log ? leat_topic_open_log(cluster->client, source->restored_id, &topic)
                        : leat_topic_open(cluster->client, name, &topic);
        if (rc == LEAT_ENOLOG && !is_log) /* restore_survey() has warned of the missing partition */
            return CLI_OK;
        if (rc == LEAT_OK)
            rc = consumer_adopt(topic, entry->log, label, BACKUP_PATIENCE_NS);
        leat_topic_close(topic);
        if (rc != LEAT_OK)
            return cli_fail(cli_exit_for(rc), rc, "restore: cannot keep the offsets in '%s': %s",
                            entry->name, leat_error_text(rc));
    }
    return CLI_OK;
}

int restore_adopt_consumers(const struct backup *backup)
{
    const struct cli_common *common = backup->common;
    struct cluster_logs cluster = {.catalogue = backup_grow(NULL, sizeof(*cluster.catalogue))};
    int rc = leat_logs_sync(common->socket);
    if (rc == LEAT_OK)
        rc = client_catalogue_read(common->socket, cluster.catalogue);
    int exit_code = rc == LEAT_OK ? cli_attach(common, &cluster.client) : cli_fail_look(common, rc);
    for (size_t i = 0; i < backup->log_count && exit_code == CLI_OK; i++) {
        const struct backup_log *log = &backup->logs[i];
        if (log->selected && !log->keeps_settings)
            exit_code = source_adopt(&cluster, log);
    }
    leat_detach(cluster.client);
    free(cluster.catalogue);
    return exit_code;
}
