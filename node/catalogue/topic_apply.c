/* SPDX-License-Identifier: Apache-2.0
 *
 * What a TOPIC frame changes (topics.h). Tests: tests/node/test_topics.c.
 */
#include <string.h>

#include "base/assert.h"
#include "base/layout/grants.h"
#include "base/layout/log_names.h"
#include "tally.h"
#include "topics.h"

#define FILTER_FROM_LOGS 4u /* for fewer new logs, searches are faster */

/* ---- grants beyond the row's ---- */

/* For a partition or an image without a title. */
static void further_grants_add(struct node_catalogue *catalogue, uint32_t index,
                               struct leat_grant_set set)
{
    if (set.count == 1)
        return;
    for (uint32_t i = 1; i < set.count && catalogue->labels[index].role == LEAT_LABEL_IMAGE; i++)
        set.parts[i] = leat_image_access(&set.parts[i]);
    LEAT_ASSERT(catalogue->title_count < catalogue->count);
    catalogue->titles[catalogue->title_count++] =
        leat_grant_set_title(&set, catalogue->rows[index].log_id);
}

static bool holds_records(const struct node_catalogue *catalogue, size_t index)
{
    unsigned role = catalogue->labels[index].role;
    return role == LEAT_LABEL_PARTITION || role == LEAT_LABEL_IMAGE;
}

static void further_grants_drop(struct node_catalogue *catalogue,
                                const struct leat_label_row *topic)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < catalogue->title_count; i++) {
        const struct leat_catalogue_row *row =
            catalogue_find(catalogue, catalogue->titles[i].log_id);
        uint32_t index = row ? (uint32_t)(row - catalogue->rows) : 0;
        if (!(holds_records(catalogue, index) && catalogue_is_of_topic(catalogue, topic, index)) &&
            kept++ != i)
            catalogue->titles[kept - 1] = catalogue->titles[i];
    }
    catalogue->title_count = kept;
}

/* The last `count` logs get those of the topic's partition 0. */
static void further_grants_inherit(struct node_catalogue *catalogue,
                                   const struct leat_label_row *topic, uint32_t count)
{
    const struct leat_labelled_rows table = catalogue_labelled(catalogue);
    uint32_t first = leat_labels_child(&table, &topic->uuid, LEAT_LABEL_PARTITION, 0);
    if (first == LEAT_NO_ROW)
        return;
    const struct leat_catalogue_row *row = &catalogue->rows[first];
    const struct leat_grant_set set =
        leat_grant_set_of(&row->access, catalogue_title(catalogue, row->log_id));
    for (uint32_t i = catalogue->count - count; i < catalogue->count; i++)
        further_grants_add(catalogue, i, set);
}

/* ---- new logs ---- */

/* A creation's marker gets the id in the frame's row. A growing topic's is the frame's result. */
static const struct leat_label_row *topic_of(const struct node_catalogue *catalogue,
                                             const struct leat_topic_payload *payload)
{
    const struct leat_label_row *topic = catalogue_label(catalogue, payload->result);
    return topic && topic->role == LEAT_LABEL_TOPIC ? topic : NULL;
}

uint32_t topic_new_log_count(const struct node_catalogue *catalogue,
                             const struct leat_topic_payload *payload)
{
    const struct leat_topic_request *change = &payload->change;
    const struct leat_label_row *topic = topic_of(catalogue, payload);
    if (change->operation == LEAT_TOPIC_CREATE)
        return 1 + change->partitions * (change->label.flags & LEAT_LABEL_COMPACTED ? 2 : 1);
    if (change->operation == LEAT_TOPIC_GROW && topic && change->partitions > topic->index)
        return (change->partitions - topic->index) * (topic->flags & LEAT_LABEL_COMPACTED ? 2 : 1);
    return change->operation == LEAT_TOPIC_CREATE_LOG;
}

bool topic_new_log(const struct node_catalogue *catalogue, const struct leat_topic_payload *payload,
                   uint32_t step, struct leat_new_log *ret_log)
{
    const struct leat_labelled_rows table = catalogue_labelled(catalogue);
    const struct leat_label_row *topic = topic_of(catalogue, payload);
    struct leat_label_row *label = &ret_log->label;
    if (!leat_topic_new_log(payload, step, ret_log))
        return false;
    if (payload->change.operation == LEAT_TOPIC_CREATE_LOG || label->role == LEAT_LABEL_TOPIC)
        return true;
    if (!topic || ((topic->flags ^ payload->change.label.flags) & LEAT_LABEL_COMPACTED))
        return false;
    label->parent = topic->uuid;
    if (label->role != LEAT_LABEL_IMAGE)
        return true;
    uint32_t partition =
        leat_labels_child(&table, &topic->uuid, LEAT_LABEL_PARTITION, label->index);
    if (partition != LEAT_NO_ROW)
        label->parent = catalogue->labels[partition].uuid;
    return partition != LEAT_NO_ROW;
}

int topic_add_log(struct node_catalogue *catalogue, struct catalogue_filter *filter,
                  const struct leat_new_log *log, const struct leat_founding *founding)
{
    const struct leat_catalogue_row *row = &log->row;
    const struct leat_labelled_rows table = catalogue_labelled(catalogue);
    if (founding->nodes == 0 || node_set_count(founding->nodes) > LEAT_MEMBERS_MAX ||
        founding->factor > LEAT_MEMBERS_MAX || !leat_access_is_legal(&row->access) ||
        !leat_log_sizes_are_legal(row->segment_bytes, row->arena_bytes, row->entry_bytes_max) ||
        filter_find_name(filter, catalogue, row->name) ||
        (filter_may_have(filter, &log->label.uuid) &&
         leat_labels_find(&table, &log->label.uuid) != LEAT_NO_ROW))
        return LEAT_ECORRUPT;
    struct leat_placement_row placement =
        placement_found(catalogue, row->log_id, founding->nodes, founding->factor);
    placement.leader_id = founding->leader_id;
    if (!leat_placement_is_sane(&placement, catalogue->nodes))
        return LEAT_ECORRUPT;
    int rc = catalogue_append(catalogue, row, &placement);
    if (rc == LEAT_OK)
        catalogue->labels[catalogue->count - 1] = log->label;
    if (rc == LEAT_OK && filter)
        filter_add(filter, catalogue, catalogue->count - 1);
    return rc;
}

static int apply_new_logs(struct node_catalogue *catalogue,
                          const struct leat_topic_payload *payload)
{
    const struct leat_founding *foundings = (const void *)(payload + 1);
    uint32_t count = payload->founding_count;
    if (count == 0 || count != topic_new_log_count(catalogue, payload) ||
        (payload->change.operation != LEAT_TOPIC_GROW && payload->result != payload->row.log_id))
        return LEAT_ECORRUPT;
    struct catalogue_filter bits, *filter = count >= FILTER_FROM_LOGS ? &bits : NULL;
    if (filter)
        filter_fill(filter, catalogue);
    for (uint32_t step = 0; step < count; step++) {
        struct leat_new_log log;
        if (!topic_new_log(catalogue, payload, step, &log) ||
            topic_add_log(catalogue, filter, &log, &foundings[step]) != LEAT_OK)
            return LEAT_ECORRUPT;
    }
    return LEAT_OK;
}

static int apply_create(struct node_catalogue *catalogue, const struct leat_topic_payload *payload)
{
    struct leat_title_row title = payload->change.title;
    int rc = apply_new_logs(catalogue, payload);
    title.log_id = payload->result;
    if (rc == LEAT_OK && title.name[0] != 0)
        catalogue_put_title(catalogue, &title);
    return rc;
}

/* CG3: release 0.2.0 would delete the consumers of this topic, so the new name hides it. */
static int apply_grow(struct node_catalogue *catalogue, const struct leat_topic_payload *payload)
{
    char name[LEAT_NAME_BYTES];
    if (apply_new_logs(catalogue, payload) != LEAT_OK)
        return LEAT_ECORRUPT;
    size_t index = (size_t)(topic_of(catalogue, payload) - catalogue->labels);
    leat_name_marker(payload->row.name, payload->change.partitions, true, name);
    if (catalogue_find_name(catalogue, name))
        return LEAT_ECORRUPT;
    memcpy(catalogue->rows[index].name, name, sizeof(name));
    catalogue->labels[index].index = payload->change.partitions;
    further_grants_inherit(catalogue, &catalogue->labels[index], payload->founding_count);
    return LEAT_OK;
}

/* ---- changes of existing logs ---- */

/* Images go first, because their partitions relate them to the topic. */
static void apply_delete(struct node_catalogue *catalogue, const struct leat_label_row *label)
{
    const struct leat_label_row topic = *label;
    for (unsigned pass = 0; pass < 2; pass++) {
        for (uint32_t i = catalogue->count; i-- > 0;) {
            if ((pass > 0 || catalogue->labels[i].role == LEAT_LABEL_IMAGE) &&
                catalogue_is_of_topic(catalogue, &topic, i))
                catalogue->rows[i].flags |= LEAT_CATALOGUE_DELETED;
        }
    }
    catalogue_sweep(catalogue);
}

static int apply_settings(struct node_catalogue *catalogue,
                          const struct leat_topic_payload *payload)
{
    const struct leat_title_row *known = catalogue_title(catalogue, payload->result);
    const struct leat_title_row *given = &payload->change.title;
    struct leat_title_row title = known ? *known : (struct leat_title_row){0};
    if (!known)
        (void)leat_marker_parse(catalogue_find(catalogue, payload->result)->name, title.name);
    title.log_id = payload->result;
    for (unsigned i = 0; i < LEAT_TITLE_SETTINGS; i++) {
        if (given->keys[i] != LEAT_SETTING_NONE &&
            !leat_title_set(&title, given->keys[i], given->values[i]))
            return LEAT_ECORRUPT;
    }
    catalogue_put_title(catalogue, &title);
    return LEAT_OK;
}

static int apply_configure(struct node_catalogue *catalogue, const struct leat_label_row *topic,
                           const struct leat_topic_payload *payload)
{
    for (uint32_t i = 0; i < catalogue->count && !(topic->flags & LEAT_LABEL_COMPACTED); i++) {
        if (catalogue->labels[i].role == LEAT_LABEL_PARTITION &&
            catalogue_is_of_topic(catalogue, topic, i))
            catalogue_configure(catalogue, i, &payload->row, &payload->request);
    }
    return apply_settings(catalogue, payload);
}

static int apply_allow(struct node_catalogue *catalogue, const struct leat_label_row *topic,
                       const struct leat_access *given, const struct leat_title_row *further)
{
    const struct leat_grant_set set = leat_grant_set_of(given, further);
    if (!leat_grant_set_is_legal(&set))
        return LEAT_ECORRUPT;
    if (catalogue->feature_level >= LEAT_FEATURE_LEVEL_GRANTS)
        further_grants_drop(catalogue, topic);
    for (uint32_t i = 0; i < catalogue->count; i++) {
        unsigned role = catalogue->labels[i].role;
        struct leat_access *access = &catalogue->rows[i].access;
        uint32_t owner_uid = access->owner_uid;
        if (role == LEAT_LABEL_CONSUMER || role == LEAT_LABEL_GROUP ||
            !catalogue_is_of_topic(catalogue, topic, i))
            continue;
        *access = role == LEAT_LABEL_IMAGE ? leat_image_access(given) : *given;
        access->owner_uid = owner_uid;
        if (holds_records(catalogue, i))
            further_grants_add(catalogue, i, set);
    }
    return LEAT_OK;
}

static int apply_grant(struct node_catalogue *catalogue, const struct leat_label_row *topic,
                       const struct leat_topic_payload *payload)
{
    if (catalogue->feature_level < LEAT_FEATURE_LEVEL_GRANTS)
        return LEAT_ECORRUPT;
    if (topic)
        return apply_allow(catalogue, topic, &payload->row.access, &payload->change.title);
    const struct leat_catalogue_row *row = catalogue_find(catalogue, payload->result);
    const struct leat_title_row *known = catalogue_title(catalogue, payload->result);
    struct leat_grant_set set = leat_grant_set_of(&payload->row.access, &payload->change.title);
    if (!row || (known && known->name[0] != 0) || !leat_grant_set_is_legal(&set))
        return LEAT_ECORRUPT;
    const struct leat_title_row title = leat_grant_set_title(&set, row->log_id);
    set.parts[0].owner_uid = row->access.owner_uid;
    catalogue->rows[row - catalogue->rows].access = set.parts[0];
    catalogue_put_title(catalogue, &title);
    return LEAT_OK;
}

static int apply_relink(struct node_catalogue *catalogue, const struct leat_topic_payload *payload)
{
    const struct leat_label_row *known = catalogue_label(catalogue, payload->result);
    if (!known || known->role != LEAT_LABEL_CONSUMER)
        return LEAT_ECORRUPT;
    struct leat_label_row *label = &catalogue->labels[known - catalogue->labels];
    label->parent = payload->change.label.parent;
    label->flags &= (uint16_t)~LEAT_LABEL_UNPROVEN;
    return LEAT_OK;
}

static int apply_protect(struct node_catalogue *catalogue, uint32_t log_id)
{
    const struct leat_label_row *known = catalogue_label(catalogue, log_id);
    if (!known || (known->role != LEAT_LABEL_PLAIN && known->role != LEAT_LABEL_SERVICE))
        return LEAT_ECORRUPT;
    catalogue->labels[known - catalogue->labels].role = LEAT_LABEL_SERVICE;
    return LEAT_OK;
}

static void apply_new_history(struct node_catalogue *catalogue,
                              const struct leat_topic_payload *payload)
{
    for (uint32_t i = 0; i < catalogue->count; i++) {
        uint64_t *history = &catalogue->labels[i].history;
        if (payload->result == 0 || payload->result == catalogue->rows[i].log_id)
            *history = leat_history_next(&payload->request, *history);
    }
}

int catalogue_apply_topic(struct node_catalogue *catalogue,
                          const struct leat_topic_payload *payload)
{
    const struct leat_label_row *topic = topic_of(catalogue, payload);
    if (!catalogue_has_labels(catalogue))
        return LEAT_ECORRUPT;
    switch (payload->change.operation) {
    case LEAT_TOPIC_CREATE:
    case LEAT_TOPIC_CREATE_LOG:
        return apply_create(catalogue, payload);
    case LEAT_TOPIC_GROW:
        return apply_grow(catalogue, payload);
    case LEAT_TOPIC_DELETE:
        if (topic)
            apply_delete(catalogue, topic);
        return topic ? LEAT_OK : LEAT_ECORRUPT;
    case LEAT_TOPIC_CONFIGURE:
        return topic ? apply_configure(catalogue, topic, payload) : LEAT_ECORRUPT;
    case LEAT_TOPIC_ALLOW:
        return topic ? apply_allow(catalogue, topic, &payload->row.access, NULL) : LEAT_ECORRUPT;
    case LEAT_TOPIC_GRANT:
        return apply_grant(catalogue, topic, payload);
    case LEAT_TOPIC_RELINK:
        return apply_relink(catalogue, payload);
    case LEAT_TOPIC_PROTECT:
        return apply_protect(catalogue, payload->result);
    case LEAT_TOPIC_NEW_HISTORY:
        apply_new_history(catalogue, payload);
        return LEAT_OK;
    default:
        return LEAT_ECORRUPT;
    }
}
