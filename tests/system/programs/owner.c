/* SPDX-License-Identifier: Apache-2.0
 *
 * Uses leat/owner.h on a non-blocking client, for test_owners.py. It waits only on the descriptor,
 * so a lost wake-up fails. Usage: owner SOCKET TOPIC PARTITION, and one of:
 *
 *   define UID               creates the topic, with PARTITION + 1 partitions
 *   own EPOCH [die]          prints the result: its error, offset and detail
 *   batch EPOCH RECORD...    likewise; a RECORD is FLAGS,PRODUCER,DECISION,PADDING,KEY:VALUE
 *   compressed COUNT BYTES   likewise, of the gzip bytes on its input, which nothing checks
 *   read FLAGS OFFSET END    prints each record's offset and stamp, and where it first waits
 *   plain OFFSET END         the same with a plain reader
 *   all OFFSET END           the same with LEAT_READ_UNCOMMITTED
 *   feed                     prints the offsets that a bounded feed of the topic gives
 */
#include <inttypes.h>
#include <leat/bulk.h>
#include <leat/owner.h>
#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LONG_NS  120000000000ull
#define STUCK_MS 60000
#define REPEAT(call)                                                                               \
    while (is_for_later(call))                                                                     \
    pump()

static struct leat_client *client;
static struct leat_topic *topic;
static uint32_t partition;
static struct leat_result result;

static int must(int rc)
{
    if (rc >= 0)
        return rc;
    puts(leat_error_name(rc));
    exit(1);
}

static bool is_for_later(int rc)
{
    return rc == LEAT_EAGAIN || rc == LEAT_EPENDING || rc == LEAT_ENONODE ||
           rc == LEAT_EVERIFYING || must(rc) < 0;
}

static void take_results(void)
{
    while (must(leat_poll(client, &result, 1)) > 0)
        continue;
}

static void pump(void)
{
    if (poll(&(struct pollfd){leat_poll_fd(client), POLLIN, 0}, 1, STUCK_MS) != 1)
        must(LEAT_EDEADLINE);
    take_results();
}

static uint64_t number(const char *text)
{
    return strtoull(text, NULL, 10);
}

static uint64_t field(char **text)
{
    return number(strsep(text, ","));
}

static void result_print(void)
{
    for (take_results(); result.user == 0;)
        pump();
    printf("%s %" PRId64 " %" PRIu64 "\n", leat_error_name(result.error), (int64_t)result.offset,
           result.detail);
}

static void record_add(char *text)
{
    static const char padding[1 << 20];
    struct leat_stamp stamp = {.size = sizeof(stamp), .epoch = -3, .sequence = 5, .count = 7};
    stamp.flags = (uint32_t)field(&text);
    stamp.producer = (int64_t)field(&text);
    stamp.decision = field(&text);
    const struct leat_header header = {"p", 1, padding, field(&text)};
    const char *key = strsep(&text, ":");
    const struct leat_envelope envelope = {.size = sizeof(envelope),
                                           .flags = LEAT_ENVELOPE_TIMED,
                                           .key = key,
                                           .key_length = strlen(key),
                                           .value = text,
                                           .value_length = text ? strlen(text) : 0,
                                           .headers = &header,
                                           .header_count = 1,
                                           .create_time_ns = 11};
    REPEAT(leat_batch_add_stamped(client, &envelope, &stamp));
}

static void compressed_add(uint64_t count, uint64_t expanded_bytes)
{
    static char packed[1 << 16];
    const struct leat_compressed_head head = {(uint16_t)(count - 1), 0, (uint32_t)expanded_bytes,
                                              0};
    const struct leat_stamp stamp = {
        .size = sizeof(stamp), .flags = LEAT_STAMP_COMPRESSED, .codec = 1};
    const struct leat_envelope envelope = {.size = sizeof(envelope),
                                           .key = &head,
                                           .key_length = sizeof(head),
                                           .value = packed,
                                           .value_length = fread(packed, 1, sizeof(packed), stdin)};
    REPEAT(leat_batch_add_stamped(client, &envelope, &stamp));
}

static void records_print(struct leat_topic_reader *lanes, struct leat_reader *reader, uint64_t end)
{
    struct leat_record record;
    struct leat_stamp stamp = {.size = sizeof(stamp)};
    for (bool has_waited = false; leat_reader_offset(reader) < end;) {
        int rc = lanes ? leat_topic_reader_next(lanes, &record, NULL)
                       : leat_reader_next(reader, &record);
        if (!is_for_later(rc)) {
            must(leat_reader_stamp(reader, &stamp));
            printf("%" PRIu64 " %u %" PRId64 " %d %d %u %" PRIu64 "\n", record.offset, stamp.flags,
                   stamp.producer, stamp.epoch, stamp.sequence, stamp.count, stamp.decision);
        } else if (leat_reader_offset(reader) < end) {
            if (rc == LEAT_EAGAIN && !has_waited)
                printf("waits %" PRIu64 "\n", leat_reader_offset(reader));
            has_waited |= rc == LEAT_EAGAIN;
            pump();
        }
    }
}

static void feed_print(const char *name)
{
    const struct leat_feed_options options = {
        .size = sizeof(options), .topic = name, .from = LEAT_FROM_START};
    struct leat_answer answer = {.size = sizeof(answer)};
    struct leat_call *call;
    const void *flat;
    size_t bytes;
    must(leat_feed_open_start(client, &options, LONG_NS, &call));
    must(leat_call_wait(call, &answer));
    for (int rc; (rc = leat_feed_read(answer.handle, 1, &flat, &bytes)) != LEAT_EEND;) {
        if (must(rc) == 0)
            pump();
        else
            printf("%" PRIu64 "\n", ((const struct leat_flat *)flat)->offset);
    }
}

static void command_run(const char *name, const char *command, char **words)
{
    uint32_t log = leat_topic_log(topic, partition);
    struct leat_topic_reader *lanes = NULL;
    struct leat_reader *reader = NULL;
    if (strcmp(command, "own") == 0) {
        REPEAT(leat_own_start(client, log, number(words[0]), LONG_NS, 1));
        result_print();
        if (words[1])
            _Exit(0); /* its session stays open */
    } else if (strcmp(command, "batch") == 0) {
        REPEAT(leat_batch_begin(client, log, 0, 0));
        for (char **word = words + 1; *word; word++)
            record_add(*word);
        REPEAT(leat_batch_commit_owned(client, number(words[0]), LONG_NS, 1));
        result_print();
    } else if (strcmp(command, "compressed") == 0) {
        REPEAT(leat_batch_begin(client, log, 0, 0));
        compressed_add(number(words[0]), number(words[1]));
        REPEAT(leat_batch_commit(client, LEAT_ACK_DURABLE, LONG_NS, 1, NULL));
        result_print();
    } else if (strcmp(command, "read") == 0) {
        REPEAT(leat_partition_reader_open(topic, partition, number(words[1]),
                                          (uint32_t)number(words[0]), &lanes));
        records_print(lanes, leat_topic_reader_of(lanes, partition), number(words[2]));
    } else if (strcmp(command, "plain") == 0 || strcmp(command, "all") == 0) {
        uint32_t flags = command[0] == 'a' ? LEAT_READ_UNCOMMITTED : 0;
        REPEAT(leat_reader_open(client, log, LEAT_FROM_OFFSET, number(words[0]),
                                LEAT_ACK_DURABLE | flags, &reader));
        records_print(NULL, reader, number(words[1]));
    } else {
        feed_print(name);
    }
    leat_topic_reader_close(lanes);
    leat_reader_close(reader);
}

int main(int argc, char **argv)
{
    if (argc < 5)
        return 2;
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    partition = (uint32_t)number(argv[3]);
    if (strcmp(argv[4], "define") == 0) {
        struct leat_topic_info info = {.size = sizeof(info),
                                       .partitions = partition + 1,
                                       .settings.owner_uid = (uint32_t)number(argv[5])};
        (void)snprintf(info.name, sizeof(info.name), "%s", argv[2]);
        return must(leat_topic_define_for(argv[1], &info, LONG_NS, NULL, 0));
    }
    must(leat_attach(&(struct leat_options){.socket = argv[1]}, &client));
    must(leat_topic_open(client, argv[2], &topic));
    must(leat_nonblocking(client));
    take_results();
    command_run(argv[2], argv[4], argv + 5);
    leat_topic_close(topic);
    leat_detach(client);
    return 0;
}
