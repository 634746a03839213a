/* SPDX-License-Identifier: Apache-2.0
 *
 * Exactly-once read-process-write. Copies one topic to another and turns each value into upper
 * case. The output and the group's offsets are committed in one transaction. Kill the program at
 * any time, or run several copies of it: each input record appears in the output exactly once.
 *
 *   cc exactly_once.c $(pkg-config --cflags --libs leat) -o exactly_once
 *   leat topic create words --partitions 4 && leat topic create loud --partitions 4
 *   ./exactly_once words loud shouter
 *
 * It runs until it is stopped. $LEAT_SOCKET selects the node. The output topic has at most 63
 * partitions, because a transaction spans 64 logs and the offsets take one. It stops if input
 * was trimmed before it was read. `leat group reset` then chooses where to go on.
 */
#include <ctype.h>
#include <leat/bulk.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TIMEOUT_NS  10000000000ull
#define LEASE_NS    2000000000ull /* other copies take over this long after a kill */
#define TXN_RECORDS 100u
#define TXN_BYTES   16384u /* a transaction takes no further record beyond this size */

struct pipeline {
    struct leat_client *client;
    struct leat_feed *input;
    struct leat_topic *output;
    unsigned char *records; /* of the next transaction */
    size_t bytes;
};

static int require(const char *what, int rc)
{
    if (rc >= 0)
        return rc;
    (void)fprintf(stderr, "exactly_once: %s: %s\n", what, leat_error_text(rc));
    exit(1); /* what is open ends with the process */
}

static struct leat_answer finish(struct leat_call *call)
{
    struct leat_answer answer = {.size = sizeof(answer)};
    answer.error = leat_call_wait(call, &answer);
    leat_call_close(call);
    return answer;
}

static void *opened(const char *name, struct leat_call *call)
{
    struct leat_answer answer = finish(call);
    require(name, answer.error);
    return answer.handle;
}

/* Adds the output for one input record. The key and the headers stay. */
static int process(struct pipeline *pipeline, const void *input, size_t bytes)
{
    unsigned char *records = realloc(pipeline->records, pipeline->bytes + bytes);
    if (!records)
        return LEAT_ENOMEM;
    struct leat_flat *record = memcpy(records + pipeline->bytes, input, bytes);
    unsigned char *value = (unsigned char *)record + record->size;
    for (size_t i = 0; i < record->value_length; i++)
        value[i] = (unsigned char)toupper(value[i]);
    record->flags &= LEAT_FLAT_KEY | LEAT_FLAT_NULL;
    pipeline->records = records;
    pipeline->bytes += bytes;
    return leat_bulk_route(pipeline->output, record, bytes);
}

/* Processes the input that is there, and commits the output with the offsets. */
static int step(struct pipeline *pipeline)
{
    struct leat_call *call;
    int rc = 1;
    pipeline->bytes = 0;
    for (unsigned i = 0; rc == 1 && i < TXN_RECORDS && pipeline->bytes < TXN_BYTES; i++) {
        const void *record;
        size_t bytes;
        rc = leat_feed_read(pipeline->input, 1, &record, &bytes);
        if (rc == 1)
            require("process", process(pipeline, record, bytes));
    }
    if (rc < 0 || pipeline->bytes == 0)
        return rc;
    rc = leat_bulk_commit_start(pipeline->client, pipeline->records, pipeline->bytes,
                                pipeline->input, 0, TIMEOUT_NS, &call);
    return rc == LEAT_OK ? finish(call).error : rc;
}

/* Another copy of the program came first, or a node or a leader is unavailable. */
static int is_temporary(int error)
{
    return error == LEAT_EREVOKED || error == LEAT_ECONDITION || error == LEAT_ECONFLICT ||
           error == LEAT_EAGAIN || error == LEAT_EDEADLINE || error == LEAT_ENOLEADER ||
           error == LEAT_ENONODE || error == LEAT_ENOSESSION;
}

int main(int argc, char **argv)
{
    struct pipeline pipeline = {0};
    struct leat_call *call;
    if (argc != 4) {
        (void)fputs("usage: exactly_once INPUT_TOPIC OUTPUT_TOPIC GROUP\n", stderr);
        return 2;
    }
    struct leat_feed_options input = {.size = sizeof(input),
                                      .topic = argv[1],
                                      .group = argv[3],
                                      .from = LEAT_FROM_START,
                                      .lease_ns = LEASE_NS};
    require("attach", leat_attach(NULL, &pipeline.client));
    struct pollfd wake = {.fd = require("attach", leat_nonblocking(pipeline.client)),
                          .events = POLLIN};
    require(argv[2], leat_topic_open_start(pipeline.client, argv[2], TIMEOUT_NS, &call));
    pipeline.output = opened(argv[2], call);
    require(argv[1], leat_feed_open_start(pipeline.client, &input, TIMEOUT_NS, &call));
    pipeline.input = opened(argv[1], call);
    for (;;) {
        struct leat_result unused;
        leat_poll(pipeline.client, &unused, 1); /* the library does its work here */
        int rc = step(&pipeline);
        if (rc == LEAT_OK && pipeline.bytes == 0)
            (void)poll(&wake, 1, -1);
        /* Whatever became of the transaction, the stored offsets say which input is done. */
        require("stopped", is_temporary(rc) ? leat_feed_rewind(pipeline.input) : rc);
    }
}
