/* SPDX-License-Identifier: Apache-2.0
 *
 * The table of topic settings. A setting is carried out, or refused, or cannot affect what clients
 * see.
 */
#include "api/settings.h"

#include <errno.h>
#include <inttypes.h>
#include <strings.h>

#include "protocol/batch.h"

#define UNLIMITED           "9223372036854775807"
#define CENTURY_MS          (36500 * 86400000ll)
#define COMPACT_LAG_MS_MIN  900000     /* a producer's retry must still find its batch (CP2) */
#define SEGMENT_BYTES       (4u << 20) /* of a new topic */
#define VALUE_BYTES_MAX     64u
#define LIST_BYTES_MAX      32000u
#define ENTRY_BYTES         (1u << 20) /* of a new topic */
#define ENTRY_BYTES_MAX     (RING_BYTES - (1u << 20))
#define WINDOW_SPARE_BYTES  (512u << 10) /* beside two entries, in a quarter of the arena */
#define BATCH_SPARE_BYTES   12 /* a batch of one record is larger than its entry by at least this */
#define NUMBER(least, most) NULL, least, most, VALUE_INTEGER
#define AT_LEAST(least)     NUMBER(least, INT64_MAX)
#define ONE_OF(choices)     choices, 0, 0, VALUE_CHOICE
#define OF_KIND(kind, expected) expected, 0, 0, kind
#define BOOLEAN                 OF_KIND(VALUE_BOOLEAN, "false or true")
#define REPLICAS                OF_KIND(VALUE_REPLICAS, "* or a list of PARTITION:BROKER")

enum value_kind {
    VALUE_INTEGER,
    VALUE_RATIO,
    VALUE_CHOICE,
    VALUE_BOOLEAN,
    VALUE_POLICIES,
    VALUE_REPLICAS,
    VALUE_VERSION
};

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
    COMPACT_WITHIN,
    TIME_DIFFERENCE,
    RECORD_BYTES
};

static const struct rule {
    const char *name, *otherwise;
    const char *expected; /* choices are separated by " or "; NULL: an integer */
    int64_t least, most;
    enum value_kind kind;
} rules[] = {
    {"cleanup.policy", "delete", OF_KIND(VALUE_POLICIES, "delete or compact")},
    {"retention.ms", "-1", AT_LEAST(-1)},
    {"retention.bytes", "-1", AT_LEAST(INT64_MIN)},
    {"min.compaction.lag.ms", "900000", AT_LEAST(0)},
    {"delete.retention.ms", "86400000", AT_LEAST(0)},
    {"max.message.bytes", "1048588", NUMBER(0, INT32_MAX)},
    {"message.timestamp.type", "CreateTime", ONE_OF("CreateTime or LogAppendTime")},
    {"message.timestamp.before.max.ms", UNLIMITED, AT_LEAST(0)},
    {"message.timestamp.after.max.ms", UNLIMITED, AT_LEAST(0)},
    {"min.insync.replicas", "1", AT_LEAST(1)},
    {"compression.type", "producer",
     ONE_OF("producer or uncompressed or gzip or snappy or lz4 or zstd")},
    {"max.compaction.lag.ms", UNLIMITED, AT_LEAST(1)},
    {"message.timestamp.difference.max.ms", UNLIMITED, AT_LEAST(0)},
    {"max.decompressed.message.bytes", "2147483639", NUMBER(1, 2147483639)},
    /* These tune Kafka's own storage and replication: */
    {"compression.gzip.level", "-1", NUMBER(-1, 9)},
    {"compression.lz4.level", "9", NUMBER(1, 17)},
    {"compression.zstd.level", "3", NUMBER(-131072, 22)},
    {"file.delete.delay.ms", "60000", AT_LEAST(0)},
    {"flush.messages", "1", AT_LEAST(1)},
    {"flush.ms", "0", AT_LEAST(0)},
    {"follower.replication.throttled.replicas", "", REPLICAS},
    {"index.interval.bytes", "4096", NUMBER(0, INT32_MAX)},
    {"leader.replication.throttled.replicas", "", REPLICAS},
    {"message.format.version", "3.0-IV1", OF_KIND(VALUE_VERSION, "a version of Kafka")},
    {"min.cleanable.dirty.ratio", "0.5", OF_KIND(VALUE_RATIO, "0 to 1")},
    {"preallocate", "false", BOOLEAN},
    {"segment.bytes", "1073741824", NUMBER(14, INT32_MAX)},
    {"segment.index.bytes", "10485760", NUMBER(0, INT32_MAX)},
    {"segment.jitter.ms", "0", AT_LEAST(0)},
    {"segment.ms", "604800000", AT_LEAST(1)},
    /* These permit what Leat never does: */
    {"errors.deadletterqueue.group.enable", "false", BOOLEAN},
    {"message.downconversion.enable", "false", BOOLEAN},
    {"unclean.leader.election.enable", "false", BOOLEAN},
    /* Ignoring the first would fill the disks. The others act only together with it: */
    {"remote.storage.enable", "false", OF_KIND(VALUE_BOOLEAN, "false")},
    {"local.retention.bytes", "-2", AT_LEAST(-2)},
    {"local.retention.ms", "-2", AT_LEAST(-2)},
    {"remote.copy.lag.bytes", "-1", AT_LEAST(-1)},
    {"remote.copy.lag.ms", "0", AT_LEAST(-1)},
    {"remote.log.copy.disable", "false", BOOLEAN},
    {"remote.log.delete.on.disable", "false", BOOLEAN},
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

bool setting_is_list(const char *name)
{
    size_t index = rule_find(name);
    return index < COUNT_OF(rules) &&
           (rules[index].kind == VALUE_POLICIES || rules[index].kind == VALUE_REPLICAS);
}

static bool is_choice(const struct rule *rule, const char *value, struct pool *pool)
{
    const char *all = pool_print(pool, "or %s or", rule->expected),
               *one = pool_print(pool, "or %s or", value);
    return !strchr(value, ' ') &&
           (rule->kind == VALUE_BOOLEAN ? strcasestr(all, one) : strstr(all, one));
}

static bool value_is_legal(const struct rule *rule, const char *value, struct pool *pool)
{
    char *end = NULL;
    bool is_legal = true;
    errno = 0;
    switch (rule->kind) {
    case VALUE_INTEGER: {
        int64_t number = strtoll(value, &end, 10);
        return errno == 0 && end != value && !*end && number >= rule->least && number <= rule->most;
    }
    case VALUE_RATIO: {
        double ratio = strtod(value, &end);
        return end != value && !*end && ratio >= 0 && ratio <= 1;
    }
    case VALUE_POLICIES:
        for (end = value[0] ? pool_string(pool, value) : NULL; end;)
            is_legal &= is_choice(rule, strsep(&end, ","), pool);
        return is_legal;
    case VALUE_REPLICAS:
        return is_same(value, ANY_NAME) || !value[strspn(value, "0123456789:,")];
    case VALUE_VERSION:
        return strchr(value, '.') && !value[strspn(value, "0123456789.-IV")];
    default:
        return is_choice(rule, value, pool);
    }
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
    const struct rule *rule = &rules[index];
    if (value &&
        (strlen(value) > (rule->kind == VALUE_REPLICAS ? LIST_BYTES_MAX : VALUE_BYTES_MAX) ||
         !value_is_legal(rule, value = value_trim(value, pool), pool)))
        return pool_print(pool, "%s is '%.64s', expected %s", name, value,
                          rule->expected
                              ? rule->expected
                              : pool_print(pool, "an integer from %" PRId64 " to %" PRId64,
                                           rule->least, rule->most));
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
    int64_t within_ms = number_at(settings, COMPACT_WITHIN);
    uint64_t segment_bytes =
        topic->settings.segment_bytes ? topic->settings.segment_bytes : SEGMENT_BYTES;
    topic->flags = compacts ? LEAT_TOPIC_COMPACTED : 0;
    if (compacts) {
        uint64_t lag_ns = nanoseconds_of(number_at(settings, COMPACT_LAG));
        if (lag_ns / NS_PER_MS != topic->compact_lag_ns / NS_PER_MS)
            topic->compact_lag_ns = MAX(lag_ns, nanoseconds_of(COMPACT_LAG_MS_MIN));
        topic->tombstone_ns = nanoseconds_of(number_at(settings, TOMBSTONE));
        topic->compact_within_s =
            within_ms / 1000 > UINT32_MAX ? 0 : (uint32_t)MAX(within_ms / 1000, 1);
    }
    topic->settings.retention_ns =
        age_ms < 0 || age_ms >= CENTURY_MS
            ? 0
            : MAX(nanoseconds_of(age_ms),
                  compacts ? MAX(topic->compact_lag_ns, NS_PER_MS) : NS_PER_MS);
    topic->settings.retention_bytes = bytes < 0 ? 0 : MAX((uint64_t)bytes, 2 * segment_bytes);
    if (compacts && (uint64_t)within_ms < topic->compact_lag_ns / NS_PER_MS)
        return "max.compaction.lag.ms is below min.compaction.lag.ms, which acts as at least "
               "900000";
    if (number_at(settings, IN_SYNC) > (int64_t)(replicas / 2 + 1))
        return "min.insync.replicas is above a majority of the replicas, which is what Leat waits "
               "for";
    return NULL;
}

static struct settings settings_stored(const struct leat_topic_info *topic)
{
    const struct topic_row *row = table_find(&kafka.state, TABLE_TOPICS, topic->uuid);
    struct settings settings = {0};
    for (size_t i = 0, index = 0; row && i < row->settings_count; i++, index++) {
        if (index >= COUNT_OF(rules) || !is_same(rules[index].name, row->settings[i].name))
            index = rule_find(row->settings[i].name); /* a migrated topic has most, in order */
        if (index < COUNT_OF(rules))
            settings.values[index] = row->settings[i].value;
    }
    return settings;
}

void settings_size(const struct settings *settings, int64_t most_bytes, struct leat_log_entry *log)
{
    int64_t bytes = MIN(number_at(settings, BATCH_BYTES), MIN(most_bytes, ENTRY_BYTES_MAX));
    log->segment_bytes = log->arena_bytes = log->entry_bytes_max = 0;
    if (bytes <= ENTRY_BYTES + BATCH_SPARE_BYTES)
        return;
    log->entry_bytes_max = (uint32_t)bytes;
    log->segment_bytes = SEGMENT_BYTES;
    while (log->segment_bytes < 4 * (uint64_t)bytes)
        log->segment_bytes *= 2;
    bool is_tight = log->segment_bytes / 2 < 2 * (uint64_t)bytes + WINDOW_SPARE_BYTES;
    log->arena_bytes = log->segment_bytes * (is_tight ? 4 : 2);
}

const char *settings_fit(const struct settings *settings, const struct leat_topic_info *topic,
                         struct pool *pool)
{
    const char *given = settings->values[BATCH_BYTES];
    int64_t most = MIN(topic->settings.entry_bytes_max, ENTRY_BYTES_MAX) + BATCH_SPARE_BYTES;
    if (!given || number_at(settings, BATCH_BYTES) <= most ||
        is_same(given, settings_stored(topic).values[BATCH_BYTES]))
        return NULL;
    return pool_print(pool,
                      "max.message.bytes is %s, but one record can have at most %" PRId64
                      " bytes: a topic's largest record is fixed at its creation",
                      given, most);
}

/* Kafka 3's one limit holds where the newer setting has none. */
static int64_t time_limit(const struct settings *settings, enum setting_index index)
{
    int64_t limit_ms = number_at(settings, index);
    return limit_ms == INT64_MAX && settings->values[TIME_DIFFERENCE]
               ? number_at(settings, TIME_DIFFERENCE)
               : limit_ms;
}

struct produce_settings settings_for_produce(const struct leat_topic_info *topic)
{
    const struct settings settings = settings_stored(topic);
    return (struct produce_settings){
        number_at(&settings, BATCH_BYTES), number_at(&settings, RECORD_BYTES),
        time_limit(&settings, TIME_BEFORE), time_limit(&settings, TIME_AFTER),
        is_same(settings.values[TIME_TYPE], "LogAppendTime")};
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
    bool compacts = topic->flags & LEAT_TOPIC_COMPACTED;
    bool deletes = topic->settings.retention_ns != 0 || topic->settings.retention_bytes != 0;
    if ((compacts && !strstr(policy, "compact")) || (deletes && !strstr(policy, "delete")))
        values[POLICY] = !compacts ? "delete" : deletes ? "compact,delete" : "compact";
    (void)settings_apply(&settings, 0, &implied);
    if (implied.settings.retention_ns != topic->settings.retention_ns)
        values[RETENTION_MS] = limit_text(pool, topic->settings.retention_ns, NS_PER_MS);
    if (implied.settings.retention_bytes != topic->settings.retention_bytes)
        values[RETENTION_BYTES] = limit_text(pool, topic->settings.retention_bytes, 1);
    if (implied.compact_lag_ns != topic->compact_lag_ns)
        values[COMPACT_LAG] = pool_print(pool, "%" PRIu64, topic->compact_lag_ns / NS_PER_MS);
    if (implied.compact_within_s != topic->compact_within_s)
        values[COMPACT_WITHIN] = topic->compact_within_s
                                     ? pool_print(pool, "%" PRIu32 "000", topic->compact_within_s)
                                     : NULL;
    if (implied.tombstone_ns != topic->tombstone_ns)
        values[TOMBSTONE] = pool_print(pool, "%" PRIu64, topic->tombstone_ns / NS_PER_MS);
    return settings;
}

bool settings_are_same(const struct settings *one, const struct settings *other)
{
    bool are_same = true;
    for (size_t i = 0; i < COUNT_OF(rules); i++)
        are_same &= one->values[i] == other->values[i] || is_same(one->values[i], other->values[i]);
    return are_same;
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
