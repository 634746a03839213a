/* SPDX-License-Identifier: Apache-2.0
 *
 * Checks leat/topic.h against a running node. Usage: topics SOCKET CASE. Run by test_topics.py.
 */
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/layout/keyed.h"
#include "leat/leat.h"

#define TIMEOUT_NS 30000000000ull
#define MIB        ((uint64_t)1 << 20)

#define EXPECT(actual, expected)                                                                   \
    expect((long long)(actual), (long long)(expected), #actual, __LINE__)
#define OK(call) EXPECT(call, LEAT_OK)

static const char *socket_path;
static struct leat_client *client;

static void expect(long long actual, long long expected, const char *text, int line)
{
    if (actual == expected)
        return;
    (void)fprintf(stderr, "line %d: %s is %lld, expected %lld\n", line, text, actual, expected);
    exit(1);
}

static bool equals(const void *bytes, size_t length, const char *text)
{
    return length == strlen(text) && memcmp(bytes, text, length) == 0;
}

static struct leat_topic *topic_make(const char *name, uint32_t partitions)
{
    struct leat_log_entry settings = {.segment_bytes = MIB, .arena_bytes = 2 * MIB};
    struct leat_topic *topic;
    (void)snprintf(settings.name, sizeof(settings.name), "%s", name);
    OK(leat_topic_create(socket_path, &settings, partitions, 0, TIMEOUT_NS, NULL, 0));
    OK(leat_topic_open(client, name, &topic));
    return topic;
}

static void fill(uint32_t log, unsigned count)
{
    struct leat_result result;
    OK(leat_batch_begin(client, log, 0, 0));
    for (unsigned i = 0; i < count; i++)
        OK(leat_batch_add(client, "x", 1));
    OK(leat_batch_commit(client, LEAT_ACK_DURABLE, TIMEOUT_NS, 0, NULL));
    EXPECT(leat_wait(client, &result, 1, TIMEOUT_NS), 1);
    OK(result.error);
}

/* `key` is NULL for a record without one. */
static void expect_record(struct leat_reader *reader, const char *key, const char *value,
                          int header_count)
{
    struct leat_record record;
    const void *bytes = NULL;
    size_t length = 0;
    OK(leat_reader_wait(reader, TIMEOUT_NS, &record));
    EXPECT(equals(record.data, record.length, value), true);
    EXPECT(leat_reader_key(reader, &bytes, &length), key != NULL);
    EXPECT(!key || equals(bytes, length, key), true);
    EXPECT(leat_reader_headers(reader, NULL, 0), header_count);
}

/* ---- cases ---- */

/* The vectors of Apache Kafka's UtilsTest.testMurmur2. */
static void murmur(void)
{
    static const struct {
        const char *key;
        int32_t hash;
    } vectors[] = {{"21", -973932308},
                   {"foobar", -790332482},
                   {"a-little-bit-long-string", -985981536},
                   {"a-little-bit-longer-string", -1486304829},
                   {"lkjh234lh9fiuh90y23oiuhsafujhadof229phr9h19h89h8", -58897971},
                   {"abc", 479470107}};
    for (size_t i = 0; i < sizeof(vectors) / sizeof(vectors[0]); i++) {
        const char *key = vectors[i].key;
        uint32_t positive = (uint32_t)vectors[i].hash & 0x7fffffff;
        EXPECT(leat_key_partition(key, strlen(key), UINT32_MAX), positive);
        EXPECT(leat_key_partition(key, strlen(key), 12), positive % 12);
    }
}

static void messages(void)
{
    const struct leat_header headers[] = {{"a", 1, "1", 1}, {"a", 1, NULL, 0}};
    const struct leat_message full = {"key", 3, "value", 5, headers, 2};
    const struct leat_message bare = {.value = "bare", .value_length = 4};
    struct leat_topic *topic = topic_make("messages", 1);
    uint32_t log = leat_topic_log(topic, 0);
    struct leat_result result;
    struct leat_reader *reader;
    struct leat_header read[2];
    struct leat_record record;
    OK(leat_message_append(client, log, &full, LEAT_ACK_DURABLE, TIMEOUT_NS, &result));
    OK(leat_message_append(client, log, &(struct leat_message){.key = ""}, LEAT_ACK_DURABLE,
                           TIMEOUT_NS, &result));
    OK(leat_message_append(client, log, &bare, LEAT_ACK_DURABLE, TIMEOUT_NS, &result));
    OK(leat_txn_begin(client));
    OK(leat_txn_add_message(client, log, &full));
    OK(leat_txn_add(client, log, "plain", 5));
    OK(leat_txn_commit(client, TIMEOUT_NS, &result));
    OK(leat_batch_begin(client, log, 0, 0));
    OK(leat_batch_add_message(client, &bare));
    EXPECT(leat_batch_add(client, "mixed", 5), LEAT_EINVAL);
    OK(leat_batch_add_message(client, &full));
    OK(leat_batch_commit(client, LEAT_ACK_DURABLE, TIMEOUT_NS, 0, NULL));
    EXPECT(leat_wait(client, &result, 1, TIMEOUT_NS), 1);
    fill(log, 1); /* the next batch is plain again */

    OK(leat_reader_open(client, log, LEAT_FROM_START, 0, LEAT_ACK_DURABLE, &reader));
    EXPECT(leat_reader_headers(reader, read, 2), LEAT_EINVAL);
    expect_record(reader, "key", "value", 2);
    EXPECT(leat_reader_headers(reader, read, 2), 2);
    EXPECT(equals(read[0].name, read[0].name_length, "a"), true);
    EXPECT(equals(read[0].value, read[0].value_length, "1"), true);
    EXPECT(equals(read[1].name, read[1].name_length, "a") && read[1].value_length == 0, true);
    expect_record(reader, "", "", 0);
    expect_record(reader, NULL, "bare", 0);
    expect_record(reader, "key", "value", 2);
    expect_record(reader, NULL, "plain", 0);
    expect_record(reader, NULL, "bare", 0);
    expect_record(reader, "key", "value", 2);
    expect_record(reader, NULL, "x", 0);
    EXPECT(leat_reader_next(reader, &record), LEAT_EAGAIN);
    EXPECT(leat_reader_headers(reader, read, 2), LEAT_EINVAL);
    leat_reader_close(reader);
    leat_topic_close(topic);
}

static void bad_messages(void)
{
    static char large[MIB];
    const struct {
        struct leat_message message;
        int error;
    } cases[] = {{{.key_length = 1}, LEAT_EINVAL},
                 {{.key = "k", .value_length = 1}, LEAT_EINVAL},
                 {{.header_count = 1}, LEAT_EINVAL},
                 {{.header_count = LEAT_MESSAGE_HEADERS + 1}, LEAT_ETOOBIG},
                 {{.key = large, .key_length = SIZE_MAX}, LEAT_ETOOBIG},
                 {{.key = large, .key_length = sizeof(large)}, LEAT_ETOOBIG}};
    struct leat_topic *topic = topic_make("bad", 1);
    uint32_t log = leat_topic_log(topic, 0);
    struct leat_result result;
    uint64_t end;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        const struct leat_message *message = &cases[i].message;
        EXPECT(leat_message_append(client, log, message, LEAT_ACK_DURABLE, TIMEOUT_NS, &result),
               cases[i].error);
        OK(leat_txn_begin(client));
        OK(leat_txn_add(client, log, "x", 1));
        EXPECT(leat_txn_add_message(client, log, message), cases[i].error);
        EXPECT(leat_txn_commit(client, TIMEOUT_NS, &result), cases[i].error);
    }
    EXPECT(leat_message_start(client, log, &(struct leat_message){.key = ""}, LEAT_ACK_REPLICATED,
                              TIMEOUT_NS, 0, NULL),
           LEAT_ELEVEL);
    fill(log, 1); /* the refused message has left no claim */
    OK(leat_tail(client, log, LEAT_ACK_DURABLE, NULL, &end));
    EXPECT(end, 1);
    leat_topic_close(topic);
}

/* A restore can store any bytes as a keyed record. The last prefix is valid. */
static void malformed(void)
{
    const struct {
        struct leat_keyed_prefix prefix;
        struct leat_keyed_header header;
        char rest[4];
    } stored[] = {{.prefix = {.value_at = 25}},
                  {.prefix = {.value_at = 11}},
                  {.prefix = {.value_at = 24, .flags = 1, .key_bytes = UINT32_MAX}},
                  {.prefix = {.value_at = 19, .header_count = 1}},
                  {.prefix = {.value_at = 24, .header_count = 1}, .header = {UINT32_MAX, 1}},
                  {.prefix = {.value_at = 24, .header_count = 2}},
                  {.prefix = {.value_at = 24}}, /* cut to 11 bytes */
                  {.prefix = {.value_at = 21, .flags = 0x8000}, .rest = {'-', 'n', 'e', 'w'}}};
    const unsigned count = sizeof(stored) / sizeof(stored[0]);
    struct leat_topic *topic = topic_make("malformed", 1);
    uint32_t log = leat_topic_log(topic, 0);
    struct leat_reader *reader;
    OK(leat_reader_open(client, log, LEAT_FROM_START, 0, LEAT_ACK_DURABLE, &reader));
    for (unsigned i = 0; i < count; i++) {
        struct leat_record record = {&stored[i], i == count - 2 ? 11 : sizeof(stored[i]), i, 0, 1};
        struct leat_result result;
        const void *bytes;
        size_t length, stored_bytes = record.length;
        OK(leat_restore_append_stored(client, log, &record, 1, TIMEOUT_NS));
        EXPECT(leat_wait(client, &result, 1, TIMEOUT_NS), 1);
        OK(result.error);
        OK(leat_reader_wait(reader, TIMEOUT_NS, &record));
        EXPECT(leat_reader_key(reader, &bytes, &length), 0);
        EXPECT(leat_reader_headers(reader, NULL, 0), 0);
        EXPECT(leat_reader_stored(reader, &bytes, &length), 1);
        EXPECT(length == stored_bytes && memcmp(bytes, &stored[i], length) == 0, true);
        EXPECT(i == count - 1 ? equals(record.data, record.length, "new")
                              : record.data == bytes && record.length == length,
               true);
    }
    leat_reader_close(reader);
    leat_topic_close(topic);
}

static void turns(void)
{
    struct leat_topic *topic = topic_make("turns", 3);
    struct leat_topic_reader *reader;
    struct leat_record record;
    uint64_t next[3] = {0};
    uint32_t partition;
    fill(leat_topic_log(topic, 0), 1000);
    fill(leat_topic_log(topic, 2), 100);
    OK(leat_topic_reader_open(topic, LEAT_FROM_START, 0, LEAT_ACK_DURABLE, &reader));
    for (unsigned i = 0; i < 1100; i++) {
        OK(leat_topic_reader_next(reader, &record, &partition));
        EXPECT(record.offset, next[partition]++);
        EXPECT(next[0] <= 128 || next[2] == 100, true);
    }
    EXPECT(leat_topic_reader_wait(reader, 0, &record, NULL), LEAT_EDEADLINE);
    OK(leat_topic_reader_seek(reader, 2, 99));
    OK(leat_topic_reader_next(reader, &record, &partition));
    EXPECT(partition == 2 && record.offset == 99, true);
    EXPECT(leat_topic_reader_seek(reader, 3, 0), LEAT_EINVAL);
    leat_topic_reader_close(reader);

    const struct leat_message keyless = {.value_length = 1016}; /* 16 of them make a turn */
    uint32_t previous = 0;
    for (unsigned i = 0; i < 64; i++) {
        uint32_t log = leat_topic_route(topic, &keyless);
        EXPECT(log != previous, i % 16 == 0);
        previous = log;
    }
    leat_topic_close(topic);
}

static struct leat_consumer *consumer_open(struct leat_topic *topic, const char *name, int is_new)
{
    struct leat_consumer *consumer;
    EXPECT(leat_consumer_open(topic, name, LEAT_FROM_START, 0, TIMEOUT_NS, &consumer, NULL, 0),
           is_new);
    return consumer;
}

/* Reads the record at `offset`, and commits it with one output record. */
static int consume(struct leat_consumer *consumer, uint64_t offset, uint32_t output)
{
    struct leat_record record;
    struct leat_result result;
    OK(leat_topic_reader_wait(leat_consumer_reader(consumer), TIMEOUT_NS, &record, NULL));
    EXPECT(record.offset, offset);
    OK(leat_txn_begin(client));
    OK(leat_txn_add(client, output, "out", 3));
    return leat_consumer_commit_txn(consumer, TIMEOUT_NS, &result);
}

static void rivals(void)
{
    struct leat_topic *topic = topic_make("rivals", 1), *output = topic_make("output", 1);
    uint32_t log = leat_topic_log(output, 0);
    uint64_t offset;
    fill(leat_topic_log(topic, 0), 5);
    struct leat_consumer *one = consumer_open(topic, "same", 1);
    struct leat_consumer *two = consumer_open(topic, "same", 0);
    struct leat_consumer *other = consumer_open(topic, "other", 1);
    OK(consume(one, 0, log));
    OK(consume(other, 0, log));
    OK(consume(one, 1, log));
    OK(leat_tail(client, log, LEAT_ACK_DURABLE, NULL, NULL));
    EXPECT(consume(two, 0, log), LEAT_ECONDITION);
    EXPECT(consume(two, 1, log), LEAT_EINVAL);
    EXPECT(leat_consumer_commit(two, TIMEOUT_NS), LEAT_EINVAL);
    OK(leat_consumer_rewind(two, TIMEOUT_NS));
    OK(consume(two, 2, log));
    EXPECT(consume(one, 2, log), LEAT_ECONDITION);
    OK(leat_consumer_describe(topic, "same", TIMEOUT_NS, &offset, 1));
    EXPECT(offset, 3);
    OK(leat_tail(client, log, LEAT_ACK_DURABLE, NULL, &offset));
    EXPECT(offset, 4);
    EXPECT(leat_consumer_describe(topic, "nobody", TIMEOUT_NS, &offset, 1), LEAT_ENOTFOUND);
    leat_consumer_close(one);
    leat_consumer_close(two);
    leat_consumer_close(other);
    leat_topic_close(topic);
    leat_topic_close(output);
}

/* Aborted transactions fill a consumer's log until it is trimmed. The offsets must survive. */
static void bounded(void)
{
    static char padding[15000];
    struct leat_topic *topic = topic_make("bounded", 1);
    struct leat_log_entry entry;
    struct leat_log_info info = {0};
    struct leat_result result;
    uint32_t log = leat_topic_log(topic, 0);
    uint64_t offset;
    fill(log, 5);
    struct leat_consumer *consumer = consumer_open(topic, "slow", 1);
    OK(consume(consumer, 0, LEAT_DEFAULT_LOG));
    OK(leat_log_find(socket_path, "bounded.tc.slow", &entry));
    while (info.begin_position < 2 * MIB) {
        OK(leat_txn_begin(client));
        OK(leat_txn_expect(client, log, 0));
        OK(leat_txn_add(client, entry.log, padding, sizeof(padding)));
        EXPECT(leat_outcome(leat_consumer_commit_txn(consumer, TIMEOUT_NS, &result)), LEAT_END_NO);
        OK(leat_consumer_rewind(consumer, TIMEOUT_NS));
        OK(leat_log_info(client, entry.log, &info));
    }
    OK(leat_consumer_describe(topic, "slow", TIMEOUT_NS, &offset, 1));
    EXPECT(offset, 1);
    leat_consumer_close(consumer);
    leat_topic_close(topic);
}

int main(int count, char **arguments)
{
    static const struct {
        const char *name;
        void (*run)(void);
    } cases[] = {{"murmur", murmur},       {"messages", messages}, {"bad_messages", bad_messages},
                 {"malformed", malformed}, {"turns", turns},       {"rivals", rivals},
                 {"bounded", bounded}};
    for (size_t i = 0; count == 3 && i < sizeof(cases) / sizeof(cases[0]); i++) {
        if (strcmp(arguments[2], cases[i].name) != 0)
            continue;
        socket_path = arguments[1];
        OK(leat_attach(&(struct leat_options){.socket = socket_path}, &client));
        cases[i].run();
        leat_detach(client);
        return 0;
    }
    return 2;
}
