/* SPDX-License-Identifier: Apache-2.0
 *
 * base/layout/log_names.h for a struct leat_log_entry. The tools use these to choose logs from a
 * backup, which may have no labels. They are not part of the public API. Any thread.
 */
#ifndef LEAT_CLIENT_TOPIC_NAMES_H
#define LEAT_CLIENT_TOPIC_NAMES_H

#include <string.h>

#include "base/layout/log_names.h"
#include "leat/leat.h"

/* The number of partitions if the log is any topic's marker, else 0. Writes the topic's stem. */
static inline uint32_t topic_of_marker(const struct leat_log_entry *entry,
                                       char ret_stem[LEAT_LOG_NAME_BYTES])
{
    return leat_marker_parse(entry->name, ret_stem);
}

/* The number of partitions if the log is a marker with this stem, else 0. */
static inline uint32_t topic_marker_count(const struct leat_log_entry *entry, const char *stem)
{
    char found[LEAT_LOG_NAME_BYTES];
    uint32_t count = leat_marker_parse(entry->name, found);
    return strcmp(found, stem) == 0 ? count : 0;
}

/* The consumer's name if the log looks like that of any consumer, else NULL. */
static inline const char *consumer_name_in(const struct leat_log_entry *entry)
{
    return leat_consumer_parse(entry->name, entry->segment_bytes, entry->entry_bytes_max);
}

/* The consumer's name if the log has the name of a consumer of `source`, else NULL. */
static inline const char *consumer_name_of(const struct leat_log_entry *entry, const char *source,
                                           bool is_log)
{
    char expected[LEAT_LOG_NAME_BYTES];
    const char *consumer = consumer_name_in(entry);
    if (!consumer)
        return NULL;
    leat_name_consumer(source, is_log, consumer, expected);
    return strcmp(expected, entry->name) == 0 ? consumer : NULL;
}

#endif
