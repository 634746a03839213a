/* SPDX-License-Identifier: Apache-2.0
 *
 * micro_client SOCKET MODE APPENDS: keeps 4,096 durable appends of 64 bytes in flight to log 1, and
 * checks the order and the offset of each result. tests/bench/test_client.py counts the whole
 * process's instructions. MODE has any of these words:
 *
 *   bulk         leat_bulk_append, instead of leat_append_start
 *   keyed        bulk records have a key
 *   nonblocking  an event loop, instead of leat_wait
 */
#include <leat/async.h>
#include <leat/bulk.h>
#include <leat/leat.h>
#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define IN_FLIGHT  4096u
#define PIECE      256u /* appends or results between two polls */
#define TIMEOUT_NS 60000000000ull

struct record {
    struct leat_flat head;
    uint64_t value[8];
    uint64_t key;
};

static struct leat_client *client;
static struct record records[PIECE];
static struct leat_result results[PIECE];

static int must(int rc)
{
    if (rc >= 0)
        return rc;
    (void)fprintf(stderr, "micro_client: %s\n", leat_error_name(rc));
    exit(1);
}

/* Both return how many they have started. */
static unsigned start_each(uint64_t first, unsigned count)
{
    uint64_t *value = records[0].value;
    for (unsigned i = 0; i < count; i++) {
        value[0] = value[7] = first + i;
        int rc = leat_append_start(client, 1, value, sizeof(records[0].value), LEAT_ACK_DURABLE,
                                   TIMEOUT_NS, first + i, NULL);
        if (rc == LEAT_EAGAIN)
            return i;
        must(rc);
    }
    return count;
}

static unsigned start_bulk(uint64_t first, unsigned count)
{
    size_t used;
    for (unsigned i = 0; i < count; i++)
        records[i].head.user = records[i].value[0] = records[i].value[7] = first + i;
    int rc = leat_bulk_append(client, records, count * sizeof(records[0]), LEAT_ACK_DURABLE,
                              TIMEOUT_NS, &used);
    return rc == LEAT_EAGAIN ? 0 : (unsigned)must(rc);
}

/* `descriptor` is that of a non-blocking client, or -1. Such a client sleeps only if a start has
 * failed since its last poll, which may have opened the log. */
static unsigned collect(int descriptor, bool is_stuck)
{
    static int count = 1;
    if (is_stuck && descriptor >= 0 && count == 0)
        (void)poll(&(struct pollfd){.fd = descriptor, .events = POLLIN}, 1, -1);
    count = is_stuck && descriptor < 0 ? leat_wait(client, results, PIECE, TIMEOUT_NS)
                                       : leat_poll(client, results, PIECE);
    return (unsigned)must(count);
}

static void run(uint64_t appends, bool is_bulk, int descriptor)
{
    uint64_t first_offset = 0;
    for (uint64_t started = 0, ended = 0; ended < appends;) {
        uint64_t room = IN_FLIGHT - (started - ended);
        room = room < appends - started ? room : appends - started;
        unsigned count = room < PIECE ? (unsigned)room : PIECE;
        if (count > 0)
            count = is_bulk ? start_bulk(started, count) : start_each(started, count);
        started += count;
        count = collect(descriptor, count < PIECE);
        for (unsigned i = 0; i < count; i++, ended++) {
            must(results[i].error);
            first_offset = ended > 0 ? first_offset : results[i].offset;
            if (results[i].user != ended || results[i].offset != first_offset + ended)
                must(LEAT_EPROTO);
        }
    }
}

int main(int argc, char **argv)
{
    if (argc != 4) {
        (void)fprintf(stderr, "usage: micro_client SOCKET MODE APPENDS\n");
        return 2;
    }
    bool is_keyed = strstr(argv[2], "keyed") != NULL;
    for (unsigned i = 0; i < PIECE; i++)
        records[i].head = (struct leat_flat){.size = sizeof(struct leat_flat),
                                             .bytes = sizeof(struct record),
                                             .flags = is_keyed ? LEAT_FLAT_KEY : 0,
                                             .log = 1,
                                             .value_length = sizeof(records[i].value),
                                             .key_length = is_keyed ? sizeof(records[i].key) : 0};
    const struct leat_options options = {
        .socket = argv[1], .ring_bytes = 2u << 20, .in_flight_max = IN_FLIGHT};
    must(leat_attach(&options, &client));
    int descriptor = strstr(argv[2], "nonblocking") ? must(leat_nonblocking(client)) : -1;
    run(strtoull(argv[3], NULL, 10), strstr(argv[2], "bulk") != NULL, descriptor);
    leat_detach(client);
    return 0;
}
