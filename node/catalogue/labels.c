/* SPDX-License-Identifier: Apache-2.0
 *
 * See topics.h. Tests: tests/node/test_topics.c.
 */
#include <string.h>

#include "base/assert.h"
#include "base/crc.h"
#include "topics.h"

struct leat_labelled_rows catalogue_labelled(const struct node_catalogue *catalogue)
{
    union {
        const struct leat_label_row *given;
        struct leat_label_row *writable;
    } labels = {catalogue->labels};
    return (struct leat_labelled_rows){catalogue->rows, labels.writable, catalogue->count};
}

const struct leat_label_row *catalogue_label(const struct node_catalogue *catalogue,
                                             uint32_t log_id)
{
    const struct leat_catalogue_row *row = catalogue_find(catalogue, log_id);
    return row && catalogue_has_labels(catalogue) ? &catalogue->labels[row - catalogue->rows]
                                                  : NULL;
}

const struct leat_title_row *catalogue_title(const struct node_catalogue *catalogue,
                                             uint32_t log_id)
{
    for (uint32_t i = 0; i < catalogue->title_count; i++) {
        if (catalogue->titles[i].log_id == log_id)
            return &catalogue->titles[i];
    }
    return NULL;
}

void catalogue_put_title(struct node_catalogue *catalogue, const struct leat_title_row *title)
{
    const struct leat_title_row *known = catalogue_title(catalogue, title->log_id);
    LEAT_ASSERT(catalogue_find(catalogue, title->log_id)); /* so the table has room */
    catalogue->titles[known ? (uint32_t)(known - catalogue->titles) : catalogue->title_count++] =
        *title;
}

/* It mostly lies shortly before. */
static uint32_t partition_of_image(const struct node_catalogue *catalogue, uint32_t index)
{
    const struct leat_labelled_rows table = catalogue_labelled(catalogue);
    const struct leat_uuid *parent = &catalogue->labels[index].parent;
    for (uint32_t i = index; i-- > 0;) {
        if (memcmp(&catalogue->labels[i].uuid, parent, sizeof(*parent)) == 0)
            return i;
    }
    return leat_labels_find(&table, parent);
}

bool catalogue_is_of_topic(const struct node_catalogue *catalogue,
                           const struct leat_label_row *topic, uint32_t index)
{
    const struct leat_label_row *label = &catalogue->labels[index];
    if (catalogue->rows[index].flags & LEAT_CATALOGUE_DELETED)
        return false;
    if (label->role == LEAT_LABEL_IMAGE) {
        uint32_t partition = index - topic->index; /* if all were created at once */
        if (partition >= index ||
            !leat_uuid_equal(&catalogue->labels[partition].uuid, &label->parent))
            partition = partition_of_image(catalogue, index);
        return partition != LEAT_NO_ROW &&
               leat_uuid_equal(&catalogue->labels[partition].parent, &topic->uuid);
    }
    return leat_uuid_equal(&label->uuid, &topic->uuid) ||
           leat_uuid_equal(&label->parent, &topic->uuid);
}

struct leat_base_digest catalogue_digest(const struct node_catalogue *catalogue)
{
    uint32_t count = catalogue->count;
    uint32_t crc = leat_crc32c(0, catalogue->rows, count * sizeof(catalogue->rows[0]));
    crc = leat_crc32c(crc, catalogue->placements, count * sizeof(catalogue->placements[0]));
    crc = leat_crc32c(crc, catalogue->labels, count * sizeof(catalogue->labels[0]));
    crc =
        leat_crc32c(crc, catalogue->titles, catalogue->title_count * sizeof(catalogue->titles[0]));
    return (struct leat_base_digest){.row_count = count, .crc = crc};
}
