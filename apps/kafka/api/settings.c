/* SPDX-License-Identifier: Apache-2.0
 *
 * The table of topic settings. A setting is carried out, or refused, or cannot affect what clients
 * see.
 */
#include "api/settings.h"

#include <errno.h>
#include <inttypes.h>

#include "protocol/batch.h"

#define UNLIMITED          "9223372036854775807"
#define CENTURY_MS         (36500 * 86400000ll)
#define COMPACT_LAG_MS_MIN 900000     /* a producer's retry must still find its batch (CP2) */
#define SEGMENT_BYTES      (4u << 20) /* of a new topic */
#define VALUE_BYTES_MAX    64u

enum setting_index {
    POLICY,
    RETENTION_MS,
    RETENTION_BYTES,
    COMPACT_LAG,
    TOMBSTONE,
    BATCH_BYTES,
    TIME_TYPE,
    TIME_BEFORE,
    TIME_AFTER,
    IN_SYNC,
    COMPRESSION,
    DIRTY_RATIO
};

static const struct rule {
    const char *name, *otherwise;
    const char *choices; /* separated by " or "; NULL: a number */
    int64_t least;
} rules[] = {
    {"cleanup.policy", "delete", "delete or compact or compact,delete or delete,compact", 0},
    {"retention.ms", "604800000", NULL, -1},
    {"retention.bytes", "-1", NULL, -1},
    {"min.compaction.lag.ms", "900000", NULL, 0},
    {"delete.retention.ms", "86400000", NULL, 0},
    {"max.message.bytes", "1048588", NULL, 0},
    {"message.timestamp.type", "CreateTime", "CreateTime or LogAppendTime", 0},
    {"message.timestamp.before.max.ms", UNLIMITED, NULL, 0},
    {"message.timestamp.after.max.ms", UNLIMITED, NULL, 0},
    {"min.insync.replicas", "1", NULL, 1},
    {"compression.type", "producer", "producer or uncompressed or gzip or snappy or lz4 or zstd",
     0},
    /* These tune Kafka's own storage: */
    {"min.cleanable.dirty.ratio", "0.5", NULL, 0},
    {"file.delete.delay.ms", "60000", NULL, 0},
    {"flush.messages", "1", NULL, 1},
    {"flush.ms", "0", NULL, 0},
    {"index.interval.bytes", "4096", NULL, 0},
    {"preallocate", "false", "false or true", 0},
    {"segment.bytes", "1073741824", NULL, 1 << 20},
    {"segment.index.bytes", "10485760", NULL, 4},
    {"segment.jitter.ms", "0", NULL, 0},
    {"segment.ms", "604800000", NULL, 1},
    /* Any other value would promise what Leat does not do: */
    {"max.compaction.lag.ms", UNLIMITED, UNLIMITED, 0},
    {"remote.storage.enable", "false", "false", 0},
    {"unclean.leader.election.enable", "false", "false", 0},
};
_Static_assert(COUNT_OF(rules) <= SETTINGS_MAX, "each has a value");

static size_t rule_find(const char *name)
{
    size_t index = 0;
    while (index < COUNT_OF(rules) && !is_same(rules[index].name, name))
        index++;
    return index;
}

static const char *text_at(const struct settings *settings, size_t index)
{
    return settings->values[index] ? settings->values[index] : rules[index].otherwise;
}

static int64_t number_at(const struct settings *settings, enum setting_index index)
{
    return strtoll(text_at(settings, index), NULL, 10);
}

const char *settings_get(const struct settings *settings, const char *name)
{
    size_t index = rule_find(name);
    return index < COUNT_OF(rules) ? text_at(settings, index) : NULL;
}

static bool value_is_legal(size_t index, const char *value, struct pool *pool)
{
    char *end;
    if (rules[index].choices)
        return !strchr(value, ' ') && strstr(pool_print(pool, "or %s or", rules[index].choices),
                                             pool_print(pool, "or %s or", value));
    errno = 0;
    double number = index == DIRTY_RATIO ? strtod(value, &end) : (double)strtoll(value, &end, 10);
    return errno == 0 && end != value && !*end && number >= (double)rules[index].least &&
           (index != DIRTY_RATIO || number <= 1);
}

/* Kafka ignores spaces around a value and around the items of a list. */
static const char *value_trim(const char *value, struct pool *pool)
{
    char *trimmed = pool_string(pool, value), *to = trimmed;
    for (; *value; value++) {
        char next = value[strspn(value, " ")];
        if (*value != ' ' || (to > trimmed && to[-1] != ',' && next && next != ','))
            *to++ = *value;
    }
    *to = 0;
    return trimmed;
}

const char *settings_set(struct settings *settings, const char *name, const char *value,
                         struct pool *pool)
{
    size_t index = rule_find(name);
    if (index == COUNT_OF(rules))
        return pool_print(pool, "the topic setting %.200s is unknown, or Leat does not support it",
                          name);
    if (value && (strlen(value) > VALUE_BYTES_MAX ||
                  !value_is_legal(index, value = value_trim(value, pool), pool)))
        return pool_print(
            pool, "%s is '%.64s', expected %s", name, value,
            rules[index].choices ? rules[index].choices
            : index == DIRTY_RATIO
                ? "0 to 1"
                : pool_print(pool, "an integer of at least %" PRId64, rules[index].least));
    settings->values[index] = value;
    return NULL;
}

static uint64_t nanoseconds_of(int64_t duration_ms)
{
    return (uint64_t)MIN(duration_ms, CENTURY_MS) * NS_PER_MS;
}

/* A retention or a lag is a minimum, so it may be raised to what Leat can do. */
const char *settings_apply(const struct settings *settings, size_t replicas,
                           struct leat_topic_info *topic)
{
    bool compacts = strstr(text_at(settings, POLICY), "compact"),
         deletes = strstr(text_at(settings, POLICY), "delete");
    int64_t age_ms = deletes ? number_at(settings, RETENTION_MS) : -1,
            bytes = deletes ? number_at(settings, RETENTION_BYTES) : -1;
    uint64_t segment_bytes =
        topic->settings.segment_bytes ? topic->settings.segment_bytes : SEGMENT_BYTES;
    topic->flags = compacts ? LEAT_TOPIC_COMPACTED : 0;
    if (compacts) {
        uint64_t lag_ns = nanoseconds_of(number_at(settings, COMPACT_LAG));
        if (lag_ns / NS_PER_MS != topic->compact_lag_ns / NS_PER_MS)
            topic->compact_lag_ns = MAX(lag_ns, nanoseconds_of(COMPACT_LAG_MS_MIN));
        topic->tombstone_ns = nanoseconds_of(number_at(settings, TOMBSTONE));
    }
    topic->settings.retention_ns =
        age_ms < 0 || age_ms >= CENTURY_MS
            ? 0
            : MAX(nanoseconds_of(age_ms),
                  compacts ? MAX(topic->compact_lag_ns, NS_PER_MS) : NS_PER_MS);
    topic->settings.retention_bytes = bytes < 0 ? 0 : MAX((uint64_t)bytes, 2 * segment_bytes);
    if (compacts && bytes >= 0)
        return "a compacted topic cannot have retention.bytes";
    if (number_at(settings, IN_SYNC) > (int64_t)(replicas / 2 + 1))
        return "min.insync.replicas is above a majority of the replicas, which is what Leat waits "
               "for";
    return NULL;
}

static struct settings settings_stored(const struct leat_topic_info *topic)
{
    const struct topic_row *row = table_find(&kafka.state, TABLE_TOPICS, topic->uuid);
    struct settings settings = {0};
    for (size_t i = 0; row && i < row->settings_count; i++) {
        size_t index = rule_find(row->settings[i].name);
        if (index < COUNT_OF(rules))
            settings.values[index] = row->settings[i].value;
    }
    return settings;
}

struct produce_settings settings_for_produce(const struct leat_topic_info *topic)
{
    const struct settings settings = settings_stored(topic);
    return (struct produce_settings){
        number_at(&settings, BATCH_BYTES), number_at(&settings, TIME_BEFORE),
        number_at(&settings, TIME_AFTER), is_same(settings.values[TIME_TYPE], "LogAppendTime")};
}

int settings_codec(const struct leat_topic_info *topic)
{
    static const char *const names[] = {[CODEC_NONE] = "uncompressed",
                                        [CODEC_GZIP] = "gzip",
                                        [CODEC_SNAPPY] = "snappy",
                                        [CODEC_LZ4] = "lz4",
                                        [CODEC_ZSTD] = "zstd"};
    const char *given = settings_stored(topic).values[COMPRESSION];
    for (size_t i = 0; given && i < COUNT_OF(names); i++) {
        if (is_same(given, names[i]))
            return (int)i;
    }
    return CODEC_OF_PRODUCER;
}

static const char *limit_text(struct pool *pool, uint64_t limit, uint64_t unit)
{
    return limit == 0 ? "-1" : pool_print(pool, "%" PRIu64, limit / unit);
}

struct settings settings_of(const struct leat_topic_info *topic, struct pool *pool)
{
    struct settings settings = settings_stored(topic);
    struct leat_topic_info implied = *topic;
    const char **values = settings.values, *policy = text_at(&settings, POLICY);
    for (size_t i = 0; i < COUNT_OF(rules); i++)
        values[i] = pool_string(pool, values[i]);
    if ((topic->flags & LEAT_TOPIC_COMPACTED) &&
        !strstr(policy, topic->settings.retention_ns ? "," : "compact"))
        values[POLICY] = topic->settings.retention_ns ? "compact,delete" : "compact";
    (void)settings_apply(&settings, 0, &implied);
    if (implied.settings.retention_ns != topic->settings.retention_ns)
        values[RETENTION_MS] = limit_text(pool, topic->settings.retention_ns, NS_PER_MS);
    if (implied.settings.retention_bytes != topic->settings.retention_bytes)
        values[RETENTION_BYTES] = limit_text(pool, topic->settings.retention_bytes, 1);
    if (implied.compact_lag_ns != topic->compact_lag_ns)
        values[COMPACT_LAG] = pool_print(pool, "%" PRIu64, topic->compact_lag_ns / NS_PER_MS);
    if (implied.tombstone_ns != topic->tombstone_ns)
        values[TOMBSTONE] = pool_print(pool, "%" PRIu64, topic->tombstone_ns / NS_PER_MS);
    return settings;
}

struct topic_row settings_row(const struct settings *settings, const char *uuid, struct pool *pool)
{
    struct topic_row row = {uuid, POOL_NEW(pool, struct setting, COUNT_OF(rules)), 0};
    for (size_t i = 0; i < COUNT_OF(rules); i++) {
        if (settings->values[i])
            row.settings[row.settings_count++] =
                (struct setting){rules[i].name, settings->values[i]};
    }
    return row;
}

struct described_setting *settings_describe(const struct settings *settings, struct pool *pool,
                                            size_t *ret_count)
{
    struct described_setting *all = POOL_NEW(pool, struct described_setting, COUNT_OF(rules));
    for (size_t i = 0; i < COUNT_OF(rules); i++)
        all[i] = (struct described_setting){rules[i].name, text_at(settings, i), false,
                                            !settings->values[i],
                                            settings->values[i] ? SOURCE_TOPIC : SOURCE_DEFAULT};
    *ret_count = COUNT_OF(rules);
    return all;
}
