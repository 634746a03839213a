/* SPDX-License-Identifier: Apache-2.0
 *
 * Finds a topic and its logs in a copy of the catalogue (topic_private.h). Any thread.
 */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "topic/topic_private.h"

_Static_assert(LEAT_TOPIC_NAME_BYTES == LEAT_STEM_BYTES &&
                   LEAT_CONSUMER_NAME_BYTES == LEAT_NAME_CONSUMER_BYTES,
               "one limit");

int topic_explain(const struct topic_why *why, int error, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    if (why->text && why->bytes > 0)
        (void)vsnprintf(why->text, why->bytes, format, arguments);
    va_end(arguments);
    return error;
}

bool topic_pause(uint64_t deadline_ns)
{
    client_sleep(5 * CLIENT_MS);
    return !client_is_late(client_wait_end_ns(deadline_ns));
}

int topic_catalogue_read(const char *socket, struct topic_catalogue **catalogue)
{
    if (!*catalogue && !(*catalogue = malloc(sizeof(**catalogue))))
        return LEAT_ENOMEM;
    (*catalogue)->marker = NULL;
    return client_catalogue_read(socket, &(*catalogue)->all);
}

const struct leat_log_entry *topic_catalogue_named(const struct topic_catalogue *catalogue,
                                                   const char *name)
{
    for (size_t i = 0; i < catalogue->all.count; i++) {
        if (strcmp(catalogue->all.entries[i].name, name) == 0)
            return &catalogue->all.entries[i];
    }
    return NULL;
}

/* CT1, CP5: by the labels alone. */
static void select_children(struct topic_catalogue *catalogue, const struct leat_label_row *topic)
{
    const struct client_catalogue *all = &catalogue->all;
    memset(catalogue->parts, 0, sizeof(catalogue->parts));
    memset(catalogue->images, 0, sizeof(catalogue->images));
    for (uint32_t i = 0; i < all->count; i++) {
        const struct leat_label_row *label = &all->labels[i];
        if (label->role == LEAT_LABEL_PARTITION && label->index < topic->index &&
            leat_uuid_equal(&label->parent, &topic->uuid))
            catalogue->parts[label->index] = &all->entries[i];
    }
    for (uint32_t i = 0; i < all->count; i++) {
        const struct leat_label_row *label = &all->labels[i];
        const struct leat_log_entry *part =
            label->role == LEAT_LABEL_IMAGE ? catalogue->parts[label->index] : NULL;
        if (part && leat_uuid_equal(&label->parent, &topic_label_of(catalogue, part)->uuid))
            catalogue->images[label->index] = &all->entries[i];
    }
}

bool topic_select_row(struct topic_catalogue *catalogue, uint32_t row)
{
    const struct leat_label_row *topic = &catalogue->all.labels[row];
    catalogue->marker = topic->role == LEAT_LABEL_TOPIC ? &catalogue->all.entries[row] : NULL;
    if (!catalogue->marker)
        return false;
    (void)topic_of_marker(catalogue->marker, catalogue->stem);
    select_children(catalogue, topic);
    catalogue->partitions = topic->index;
    catalogue->missing = 0;
    for (uint32_t i = 0; i < topic->index; i++)
        catalogue->missing += !catalogue->parts[i] ||
                              ((topic->flags & LEAT_LABEL_COMPACTED) && !catalogue->images[i]);
    return true;
}

/* A stem belongs to one topic, and a name to one stem. */
bool topic_select(struct topic_catalogue *catalogue, const char *name)
{
    char stem[LEAT_LOG_NAME_BYTES];
    leat_name_stem(name, stem);
    catalogue->marker = NULL;
    for (uint32_t i = 0; i < catalogue->all.count; i++) {
        if (catalogue->all.labels[i].role != LEAT_LABEL_TOPIC ||
            topic_marker_count(&catalogue->all.entries[i], stem) == 0)
            continue;
        (void)topic_select_row(catalogue, i);
        if (strcmp(name, stem) == 0 || strcmp(name, topic_selected_name(catalogue)) == 0)
            return true;
        catalogue->marker = NULL;
    }
    return false;
}

const char *topic_selected_name(const struct topic_catalogue *catalogue)
{
    const struct leat_title_row *title =
        client_catalogue_title(&catalogue->all, catalogue->marker->log);
    return title ? title->name : catalogue->stem;
}

int topic_catalogue_find(const char *socket, const char *name, struct topic_catalogue **catalogue)
{
    int rc = topic_catalogue_read(socket, catalogue);
    if (rc != LEAT_OK || (topic_select(*catalogue, name) && (*catalogue)->missing == 0))
        return rc;
    client_logs_refresh(socket);
    rc = topic_catalogue_read(socket, catalogue);
    return rc != LEAT_OK || topic_select(*catalogue, name) ? rc : LEAT_ENOTFOUND;
}
