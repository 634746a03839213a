/* SPDX-License-Identifier: Apache-2.0
 *
 * See label.h.
 */
#include "base/layout/label.h"

#include <string.h>

#include "base/layout/log_names.h"
#include "base/rng.h"

#define TITLE_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

/* ---- checks ---- */

bool leat_label_is_sane(const struct leat_label_row *label)
{
    bool is_numbered = label->role == LEAT_LABEL_PARTITION || label->role == LEAT_LABEL_IMAGE;
    if (label->role > LEAT_LABEL_ROLE_LAST || (label->flags & ~LEAT_LABEL_FLAGS))
        return false;
    if ((label->flags & LEAT_LABEL_OF_SERVICE) && (label->flags & (label->flags - 1)))
        return false;
    if (label->role == LEAT_LABEL_TOPIC)
        return label->index >= 1 && label->index <= LEAT_PARTITIONS_MAX;
    return is_numbered ? label->index < LEAT_PARTITIONS_MAX : label->index == 0;
}

bool leat_title_is_legal(const char *name)
{
    size_t length = strnlen(name, LEAT_TITLE_LENGTH_MAX + 1);
    return length > 0 && length <= LEAT_TITLE_LENGTH_MAX &&
           strspn(name, TITLE_CHARACTERS) == length && strcmp(name, ".") != 0 &&
           strcmp(name, "..") != 0;
}

bool leat_topic_payload_is_sane(const void *payload, uint32_t payload_bytes)
{
    const struct leat_topic_payload *head = payload;
    return payload_bytes >= sizeof(*head) && head->founding_count <= LEAT_FOUNDINGS_MAX &&
           payload_bytes == leat_topic_payload_bytes(head->founding_count) &&
           head->change.partitions <= LEAT_PARTITIONS_MAX &&
           leat_label_is_sane(&head->change.label) &&
           head->row.name[LEAT_CATALOGUE_NAME_BYTES - 1] == 0 &&
           head->change.title.name[LEAT_TITLE_BYTES - 1] == 0;
}

/* ---- settings ---- */

uint64_t leat_title_setting(const struct leat_title_row *title, unsigned key, uint64_t otherwise)
{
    for (unsigned i = 0; title && i < LEAT_TITLE_SETTINGS; i++) {
        if (title->keys[i] == key)
            return title->values[i];
    }
    return otherwise;
}

bool leat_title_set(struct leat_title_row *title, unsigned key, uint64_t value)
{
    unsigned at = LEAT_TITLE_SETTINGS;
    for (unsigned i = 0; i < LEAT_TITLE_SETTINGS; i++) {
        if (title->keys[i] == key ||
            (title->keys[i] == LEAT_SETTING_NONE && at == LEAT_TITLE_SETTINGS))
            at = i;
    }
    if (at == LEAT_TITLE_SETTINGS)
        return false;
    title->keys[at] = (uint16_t)key;
    title->values[at] = value;
    return true;
}

/* ---- new labels ---- */

uint64_t leat_history_next(const struct leat_uuid *random, uint64_t earlier)
{
    uint64_t words[2];
    memcpy(words, random, sizeof(words));
    struct leat_rng rng = {earlier};
    rng.state = leat_rng_next(&rng) ^ words[0];
    rng.state = leat_rng_next(&rng) ^ words[1];
    return leat_rng_next(&rng) | 1;
}

/* A version 8 UUID (RFC 9562). Its last word is the id, so that no two of a cluster are equal. */
struct leat_label_row leat_label_new(const struct leat_catalogue_row *row,
                                     const struct leat_uuid *random)
{
    struct leat_label_row label = {.history = leat_history_next(random, row->log_id)};
    struct leat_rng rng = {row->created_ns};
    rng.state = leat_rng_next(&rng) ^ row->log_id;
    const uint64_t words[2] = {leat_rng_next(&rng), leat_rng_next(&rng)};
    memcpy(label.uuid.bytes, words, sizeof(words));
    /* The UUID ends with the log's id, from which compaction tells that a topic has grown (CP6). */
    for (unsigned i = 0; i < 4; i++)
        label.uuid.bytes[15 - i] = (uint8_t)(row->log_id >> 8 * i);
    label.uuid.bytes[6] = (label.uuid.bytes[6] & 0x0f) | 0x80;
    label.uuid.bytes[8] = (label.uuid.bytes[8] & 0x3f) | 0x80;
    return label;
}

/* ---- relations ---- */

static bool exists(const struct leat_labelled_rows *table, uint32_t row)
{
    return !(table->rows[row].flags & LEAT_CATALOGUE_DELETED);
}

uint32_t leat_labels_find(const struct leat_labelled_rows *table, const struct leat_uuid *uuid)
{
    for (uint32_t i = 0; i < table->count; i++) {
        if (leat_uuid_equal(&table->labels[i].uuid, uuid) && exists(table, i))
            return i;
    }
    return LEAT_NO_ROW;
}

uint32_t leat_labels_child(const struct leat_labelled_rows *table, const struct leat_uuid *parent,
                           enum leat_label_role role, uint32_t index)
{
    for (uint32_t i = 0; i < table->count; i++) {
        const struct leat_label_row *label = &table->labels[i];
        if (label->role == role && label->index == index &&
            leat_uuid_equal(&label->parent, parent) && exists(table, i))
            return i;
    }
    return LEAT_NO_ROW;
}

uint32_t leat_labels_image(const struct leat_labelled_rows *table, uint32_t partition_row)
{
    const struct leat_label_row *partition = &table->labels[partition_row];
    return leat_labels_child(table, &partition->uuid, LEAT_LABEL_IMAGE, partition->index);
}

/* ---- what names mean ---- */

static uint32_t topic_with_stem(const struct leat_labelled_rows *table, const char *stem,
                                size_t length)
{
    char other[LEAT_NAME_BYTES];
    for (uint32_t i = 0; i < table->count; i++) {
        if (table->labels[i].role == LEAT_LABEL_TOPIC && exists(table, i) &&
            strncmp(table->rows[i].name, stem, length) == 0 &&
            leat_marker_parse(table->rows[i].name, other) > 0 && strlen(other) == length)
            return i;
    }
    return LEAT_NO_ROW;
}

/* A partition has the owner of its marker. */
static void adopt_partition(const struct leat_labelled_rows *table, uint32_t topic, uint32_t row)
{
    char stem[LEAT_NAME_BYTES];
    const struct leat_label_row *parent = &table->labels[topic];
    struct leat_label_row *label = &table->labels[row];
    if (label->role != LEAT_LABEL_PLAIN || !exists(table, row) ||
        table->rows[row].access.owner_uid != table->rows[topic].access.owner_uid)
        return;
    (void)leat_marker_parse(table->rows[topic].name, stem);
    uint32_t number = leat_partition_parse(table->rows[row].name, stem);
    if (number >= parent->index ||
        (parent->flags & (LEAT_LABEL_COMPACTED | LEAT_LABEL_OF_SERVICE)) ||
        leat_labels_child(table, &parent->uuid, LEAT_LABEL_PARTITION, number) != LEAT_NO_ROW)
        return;
    label->role = LEAT_LABEL_PARTITION;
    label->parent = parent->uuid;
    label->index = number;
}

/* Of several markers with one stem, the first counts. */
static void adopt_marker(const struct leat_labelled_rows *table, uint32_t row)
{
    char stem[LEAT_NAME_BYTES], name[LEAT_NAME_BYTES];
    uint32_t count = leat_marker_parse(table->rows[row].name, stem);
    if (count == 0 || !exists(table, row))
        return;
    leat_name_marker(stem, count, false, name);
    if (strcmp(name, table->rows[row].name) != 0 ||
        topic_with_stem(table, stem, strlen(stem)) != LEAT_NO_ROW)
        return;
    table->labels[row].role = LEAT_LABEL_TOPIC;
    table->labels[row].index = count;
    for (uint32_t i = 0; i < table->count; i++)
        adopt_partition(table, row, i);
}

static bool is_consumer_of(const struct leat_labelled_rows *table, uint32_t source,
                           const char *log_name, const char *consumer)
{
    char stem[LEAT_NAME_BYTES], expected[LEAT_NAME_BYTES];
    bool is_log = consumer[-3] == 'l';
    if (!exists(table, source) || (!is_log && table->labels[source].role != LEAT_LABEL_TOPIC))
        return false;
    if (!is_log)
        (void)leat_marker_parse(table->rows[source].name, stem);
    leat_name_consumer(is_log ? table->rows[source].name : stem, is_log, consumer, expected);
    return strcmp(expected, log_name) == 0;
}

static void adopt_consumer(const struct leat_labelled_rows *table, uint32_t row)
{
    const struct leat_catalogue_row *log = &table->rows[row];
    struct leat_label_row *label = &table->labels[row];
    const char *consumer = leat_consumer_parse(log->name, log->segment_bytes, log->entry_bytes_max);
    if (!consumer || label->role != LEAT_LABEL_PLAIN || !exists(table, row))
        return;
    label->role = LEAT_LABEL_CONSUMER;
    for (uint32_t i = 0; i < table->count; i++) {
        if (table->rows[i].name[0] != log->name[0] ||
            !is_consumer_of(table, i, log->name, consumer))
            continue;
        label->parent = table->labels[i].uuid;
        label->flags |= i > row ? LEAT_LABEL_UNPROVEN : 0;
    }
}

void leat_labels_adopt(const struct leat_labelled_rows *table, uint32_t row)
{
    const char *name = table->rows[row].name, *dot = strrchr(name, '.');
    uint32_t topic = dot ? topic_with_stem(table, name, (size_t)(dot - name)) : LEAT_NO_ROW;
    if (topic != LEAT_NO_ROW)
        adopt_partition(table, topic, row);
    adopt_marker(table, row);
    adopt_consumer(table, row);
}

void leat_labels_convert(const struct leat_labelled_rows *table, const struct leat_uuid *random)
{
    for (uint32_t i = 0; i < table->count; i++) {
        table->labels[i] = leat_label_new(&table->rows[i], random);
        table->labels[i].flags = LEAT_LABEL_CONVERTED;
    }
    for (uint32_t i = 0; i < table->count; i++)
        adopt_marker(table, i);
    for (uint32_t i = 0; i < table->count; i++)
        adopt_consumer(table, i);
}
