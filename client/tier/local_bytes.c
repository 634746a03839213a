/* SPDX-License-Identifier: Apache-2.0
 *
 * The local budget, which lies in the flags of a log's catalogue row. Any thread.
 * Tests: tests/system/storage/test_tiering.py.
 */
#include <inttypes.h>
#include <stdlib.h>

#include "tier/tier_private.h"
#include "topic/topic_private.h"

/* A change states the retention too. */
static struct leat_catalogue_row row_with(const struct leat_log_entry *entry, uint32_t log,
                                          uint64_t local_bytes)
{
    return (struct leat_catalogue_row){.log_id = log,
                                       .flags = LEAT_ROW_TIERED | (uint32_t)(local_bytes >> 20)
                                                                      << LEAT_ROW_LOCAL_SHIFT,
                                       .retention_bytes = entry->retention_bytes,
                                       .retention_ns = entry->retention_ns};
}

static int set_of_topic(const char *socket, struct topic_catalogue *catalogue, const char *name,
                        uint64_t local_bytes, const struct topic_why *why)
{
    struct leat_topic_info info = {.size = sizeof(info)};
    if (!topic_select(catalogue, name))
        return topic_explain(why, LEAT_ENOTFOUND, "no topic is named '%.249s'", name);
    topic_info_fill(catalogue, &info);
    if (info.flags & LEAT_TOPIC_COMPACTED)
        return topic_explain(why, LEAT_EINVAL, "--local-bytes does not apply to a compacted topic");
    const struct leat_catalogue_row row =
        row_with(&info.settings, catalogue->marker->log, local_bytes);
    return client_topic_ask(socket, &row,
                            &(struct leat_topic_request){.operation = LEAT_TOPIC_CONFIGURE},
                            TOPIC_CHANGE_NS, NULL, why->text, why->bytes);
}

static int set_of_log(const char *socket, const struct client_catalogue *catalogue, uint32_t log,
                      uint64_t local_bytes, const struct topic_why *why)
{
    struct leat_control_request request = client_request(LEAT_CONTROL_CHANGE, 0);
    uint32_t row = client_catalogue_row(catalogue, log);
    if (row == LEAT_NO_ROW)
        return topic_explain(why, LEAT_ENOLOG, "there is no log %" PRIu32, log);
    request.change.operation = LEAT_CATALOGUE_CONFIGURE;
    request.change.row = row_with(&catalogue->entries[row], log, local_bytes);
    return client_cluster_ask(socket, &request, TOPIC_CHANGE_NS, NULL, why->text, why->bytes);
}

int leat_local_bytes_set(const char *socket, uint32_t log, const char *topic, uint64_t local_bytes,
                         char *explanation, size_t explanation_bytes)
{
    const struct topic_why why = {explanation, explanation_bytes};
    struct topic_catalogue *catalogue = NULL;
    if (local_bytes != 0 &&
        (local_bytes < 2 * LEAT_SEGMENT_BYTES_MIN || local_bytes >> 20 > LEAT_ROW_LOCAL_MIB_MAX))
        return topic_explain(&why, LEAT_EINVAL,
                             "--local-bytes is %" PRIu64
                             ", expected two segments at least, and less than 8TiB",
                             local_bytes);
    int rc = leat_logs_sync(socket);
    if (rc == LEAT_OK)
        rc = topic_catalogue_read(socket, &catalogue);
    if (rc == LEAT_OK)
        rc = topic ? set_of_topic(socket, catalogue, topic, local_bytes, &why)
                   : set_of_log(socket, &catalogue->all, log, local_bytes, &why);
    free(catalogue);
    return rc;
}

int leat_local_bytes(const char *socket, uint32_t log, uint64_t *ret_local_bytes)
{
    struct client_catalogue *catalogue = malloc(sizeof(*catalogue));
    int rc = catalogue ? client_catalogue_read(socket, catalogue) : LEAT_ENOMEM;
    uint32_t row = rc == LEAT_OK ? client_catalogue_row(catalogue, log) : LEAT_NO_ROW;
    if (row != LEAT_NO_ROW)
        *ret_local_bytes = leat_row_local_bytes(&catalogue->rows[row]);
    free(catalogue);
    return rc == LEAT_OK && row == LEAT_NO_ROW ? LEAT_ENOLOG : rc;
}
