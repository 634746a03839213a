/* SPDX-License-Identifier: Apache-2.0
 *
 * The rows of a TOPIC frame's new logs, which all follow from one (label.h).
 * Tests: tests/node/test_topics.c.
 */
#include <string.h>

#include "base/layout/label.h"
#include "base/layout/log_names.h"

#define IMAGE_ENTRY_BYTES (64u << 10)

struct leat_access leat_image_access(const struct leat_access *partition)
{
    struct leat_access access = {.owner_uid = partition->owner_uid};
    for (unsigned i = 0; i < LEAT_GRANTS_MAX; i++) {
        unsigned verbs = partition->grants[i] & LEAT_ACCESS_VERBS;
        unsigned who = partition->grants[i] & ~(unsigned)LEAT_ACCESS_VERBS;
        if (!(verbs & ~(unsigned)LEAT_ACCESS_TRIM))
            continue;
        access.grants[i] =
            (uint8_t)(who | (verbs & LEAT_ACCESS_ADMIN ? LEAT_ACCESS_ADMIN : LEAT_ACCESS_READ));
        access.ids[i] = partition->ids[i];
    }
    return access;
}

static void make_marker(const struct leat_topic_payload *payload, struct leat_new_log *log)
{
    leat_name_marker(payload->row.name, payload->change.partitions,
                     log->label.flags & LEAT_LABEL_COMPACTED, log->row.name);
    log->row.flags &= LEAT_BASE_SPARSE;
    log->row.entry_bytes_max = LEAT_ENTRY_BYTES_MIN;
    log->row.segment_bytes = LEAT_SEGMENT_BYTES_MIN;
    log->row.arena_bytes = log->row.retention_bytes = LEAT_ARENA_BYTES_MIN;
    log->row.retention_ns = 0;
    log->label.role = LEAT_LABEL_TOPIC;
    log->label.index = payload->change.partitions;
}

static void make_image(const char *stem, struct leat_new_log *log)
{
    leat_name_image(stem, log->label.index, log->row.name);
    log->row.flags &= LEAT_BASE_SPARSE;
    log->row.arena_bytes = 2 * log->row.segment_bytes;
    if (log->row.entry_bytes_max > IMAGE_ENTRY_BYTES)
        log->row.entry_bytes_max = IMAGE_ENTRY_BYTES;
    log->row.access = leat_image_access(&log->row.access);
    log->label.role = LEAT_LABEL_IMAGE;
    log->label.flags = 0;
}

/* CT2: a restored log keeps its UUID. CT4: it gets a new history. */
static void make_labelled(const struct leat_label_row *given, struct leat_new_log *log)
{
    const struct leat_label_row fresh = log->label;
    log->label = *given;
    log->label.history = fresh.history;
    if (leat_uuid_is_zero(&given->uuid))
        log->label.uuid = fresh.uuid;
}

bool leat_topic_new_log(const struct leat_topic_payload *payload, uint32_t step,
                        struct leat_new_log *ret_log)
{
    const struct leat_topic_request *change = &payload->change;
    const char *stem = payload->row.name;
    uint32_t markers = change->operation == LEAT_TOPIC_CREATE;
    ret_log->row = payload->row;
    ret_log->row.log_id += step;
    ret_log->label = leat_label_new(&ret_log->row, &payload->request);
    if (change->label.role != LEAT_LABEL_TOPIC)
        ret_log->row.flags |= change->label.flags & LEAT_LABEL_OF_SERVICE;
    if (change->operation == LEAT_TOPIC_CREATE_LOG) {
        make_labelled(&change->label, ret_log);
        return true;
    }
    ret_log->label.flags = change->label.flags & LEAT_LABEL_COMPACTED;
    uint32_t added = (payload->founding_count - markers) / (ret_log->label.flags ? 2 : 1);
    ret_log->label.flags |= change->label.flags & LEAT_LABEL_OF_SERVICE;
    if (strlen(stem) >= LEAT_STEM_BYTES || added == 0 || added > change->partitions)
        return false;
    if (step < markers) {
        make_marker(payload, ret_log);
        return true;
    }
    ret_log->label.role = LEAT_LABEL_PARTITION;
    ret_log->label.index = change->partitions - added + (step - markers) % added;
    leat_name_partition(stem, ret_log->label.index, ret_log->row.name);
    if (step - markers >= added)
        make_image(stem, ret_log);
    return true;
}
