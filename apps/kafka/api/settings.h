/* SPDX-License-Identifier: Apache-2.0
 *
 * Kafka's topic settings. Retention and compaction map to the topic in the catalogue, which
 * decides. The state keeps the values as they were given.
 */
#ifndef LEAT_KAFKA_SETTINGS_H
#define LEAT_KAFKA_SETTINGS_H

#include "server/topics.h"

#define SETTINGS_MAX      48u
#define CODEC_OF_PRODUCER (-1)

enum setting_source { SOURCE_TOPIC = 1, SOURCE_OPTION = 4, SOURCE_DEFAULT = 5 };

/* All zeros is Kafka's defaults. */
struct settings {
    const char *values[SETTINGS_MAX];
};

struct produce_settings {
    int64_t batch_bytes, record_bytes, before_ms, after_ms;
    bool uses_log_time;
};

struct produce_settings settings_for_produce(const struct leat_topic_info *topic);
/* For Fetch: an enum codec, or CODEC_OF_PRODUCER. */
int settings_codec(const struct leat_topic_info *topic);
/* What holds for the topic now, also after a change with Leat's own tools. */
struct settings settings_of(const struct leat_topic_info *topic, struct pool *pool);
const char *settings_get(const struct settings *settings,
                         const char *name); /* NULL: there is no such setting */
bool settings_are_same(const struct settings *one, const struct settings *other);
bool setting_is_list(const char *name);

/* The next three return why they refuse, or NULL. A NULL `value` restores the default. */
const char *settings_set(struct settings *settings, const char *name, const char *value,
                         struct pool *pool);
/* Whether an existing topic takes records of a changed max.message.bytes. */
const char *settings_fit(const struct settings *settings, const struct leat_topic_info *topic,
                         struct pool *pool);
/* Writes the flags, the retention and the times of `topic`. */
const char *settings_apply(const struct settings *settings, size_t replicas,
                           struct leat_topic_info *topic);

/* Gives a new topic's logs the sizes that max.message.bytes needs, up to `most_bytes`. */
void settings_size(const struct settings *settings, int64_t most_bytes, struct leat_log_entry *log);
struct topic_row settings_row(const struct settings *settings, const char *uuid, struct pool *pool);
struct described_setting *settings_describe(const struct settings *settings, struct pool *pool,
                                            size_t *ret_count);

#endif
