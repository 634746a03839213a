/* SPDX-License-Identifier: Apache-2.0
 *
 * Exactly-once read-process-write. Copies one topic to another and turns each value into upper
 * case. The output and the consumer's offsets are committed in one transaction. Kill the program at
 * any time, or run several copies of it: each input record appears in the output exactly once.
 *
 *   cc exactly_once.c $(pkg-config --cflags --libs leat) -o exactly_once
 *   leat topic create words --partitions 4 && leat topic create loud --partitions 4
 *   ./exactly_once words loud shouter
 *
 * It runs until it is stopped. $LEAT_SOCKET selects the node. The output topic has at most 63
 * partitions, because a transaction spans 64 logs and the offsets take one.
 */
#include <ctype.h>
#include <leat/leat.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#define TIMEOUT_NS  10000000000ull
#define TXN_RECORDS 100u
#define TXN_BYTES   16384u /* a transaction takes no further record beyond this size */

struct pipeline {
    struct leat_client *client;
    struct leat_topic *input, *output;
    struct leat_consumer *consumer;
};

/* Adds the output for one input record to the open transaction. The key stays. */
static int process(struct pipeline *pipeline, const struct leat_reader *reader,
                   const struct leat_record *record)
{
    struct leat_message message = {0};
    unsigned char *value = malloc(record->length + 1);
    if (!value)
        return LEAT_ENOMEM;
    for (size_t i = 0; i < record->length; i++)
        value[i] = (unsigned char)toupper(((const unsigned char *)record->data)[i]);
    message.value = value;
    message.value_length = record->length;
    (void)leat_reader_key(reader, &message.key, &message.key_length);
    int rc = leat_txn_add_message(pipeline->client, leat_topic_route(pipeline->output, &message),
                                  &message);
    free(value);
    return rc;
}

/* Waits for input, processes what is there, and commits the output with the offsets. */
static int step(struct pipeline *pipeline)
{
    struct leat_topic_reader *reader = leat_consumer_reader(pipeline->consumer);
    struct leat_record record;
    struct leat_result result;
    uint32_t partition;
    size_t bytes = 0;
    int rc = leat_topic_reader_wait(reader, UINT64_MAX, &record, &partition);
    if (rc == LEAT_OK)
        rc = leat_txn_begin(pipeline->client);
    for (unsigned count = 1; rc == LEAT_OK; count++) {
        bytes += record.length;
        rc = process(pipeline, leat_topic_reader_of(reader, partition), &record);
        if (rc != LEAT_OK)
            break;
        if (count < TXN_RECORDS && bytes < TXN_BYTES)
            rc = leat_topic_reader_next(reader, &record, &partition);
        else
            rc = LEAT_EAGAIN;
        if (rc == LEAT_EAGAIN)
            return leat_consumer_commit_txn(pipeline->consumer, TIMEOUT_NS, &result);
    }
    leat_txn_abort(pipeline->client);
    return rc;
}

/* Another copy of the program came first, or a node or a leader is away. */
static int is_temporary(int error)
{
    return error == LEAT_ECONDITION || error == LEAT_ECONFLICT || error == LEAT_EAGAIN ||
           error == LEAT_EDEADLINE || error == LEAT_ENOLEADER || error == LEAT_ENONODE ||
           error == LEAT_EVERIFYING || error == LEAT_ECLOSED || error == LEAT_ENOSESSION;
}

static int fail(const char *what, int error)
{
    (void)fprintf(stderr, "exactly_once: %s: %s\n", what, leat_error_text(error));
    return 1; /* what is open ends with the process */
}

int main(int argc, char **argv)
{
    static struct leat_options options; /* zeros are defaults */
    struct pipeline pipeline;
    char why[256];
    unsigned seed = (unsigned)getpid();
    if (argc != 4) {
        (void)fputs("usage: exactly_once INPUT_TOPIC OUTPUT_TOPIC CONSUMER\n", stderr);
        return 2;
    }
    int rc = leat_attach(&options, &pipeline.client);
    if (rc != LEAT_OK)
        return fail("attach", rc);
    rc = leat_topic_open(pipeline.client, argv[1], &pipeline.input);
    if (rc != LEAT_OK)
        return fail(argv[1], rc);
    rc = leat_topic_open(pipeline.client, argv[2], &pipeline.output);
    if (rc != LEAT_OK)
        return fail(argv[2], rc);
    rc = leat_consumer_open(pipeline.input, argv[3], LEAT_FROM_START, 0, TIMEOUT_NS,
                            &pipeline.consumer, why, sizeof(why));
    if (rc < 0)
        return fail(why[0] ? why : argv[3], rc);
    for (rc = LEAT_OK; rc == LEAT_OK;) {
        rc = step(&pipeline);
        /* Whatever became of the transaction, the stored offsets say which input is done. */
        while (is_temporary(rc)) {
            const struct timespec pause = {0, rand_r(&seed) % 10000000};
            nanosleep(&pause, NULL);
            rc = leat_consumer_rewind(pipeline.consumer, TIMEOUT_NS);
        }
    }
    return fail("stopped", rc);
}
