/* SPDX-License-Identifier: Apache-2.0
 *
 * event_loop SOCKET LOG LOG: an application that sleeps only on leat_poll_fd(), without a timeout.
 * A lost wake-up shows as a program that does not end. Used by test_block.py.
 */
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>

#include "leat/leat.h"

#define HOUR_NS 3600000000000ull
#define ROUNDS  300u

static void must(int rc, const char *what)
{
    if (rc >= 0)
        return;
    fprintf(stderr, "event_loop: %s: %s\n", what, leat_error_text(rc));
    exit(1);
}

static int readable(int fd, int timeout_ms)
{
    struct pollfd wait = {.fd = fd, .events = POLLIN};
    return poll(&wait, 1, timeout_ms);
}

static unsigned read_all(struct leat_reader *reader)
{
    struct leat_record record;
    unsigned count = 0;
    int rc;
    while ((rc = leat_reader_next(reader, &record)) == LEAT_OK)
        count++;
    must(rc == LEAT_EAGAIN ? LEAT_OK : rc, "read");
    return count;
}

/* The writer waits for results and the follower for records, each on its own descriptor. */
static void alternate(struct leat_client *writer, struct leat_client *follower,
                      struct leat_reader **readers, const uint32_t *logs)
{
    struct leat_result result;
    for (unsigned round = 0; round < ROUNDS; round++) {
        must(leat_append_start(writer, logs[round % 2], "x", 1, LEAT_ACK_DURABLE, HOUR_NS, 0, NULL),
             "append");
        while (read_all(readers[0]) + read_all(readers[1]) == 0)
            must(readable(leat_poll_fd(follower), -1), "poll");
        while (leat_poll(writer, &result, 1) == 0)
            must(readable(leat_poll_fd(writer), -1), "poll");
        must(result.error, "result");
    }
}

/* The first log moves after its reader found nothing. The call for the second reader then consumes
 * the node's wake-up, and the descriptor must become readable all the same. */
static void overtake(struct leat_client *writer, struct leat_client *follower,
                     struct leat_reader **readers, const uint32_t *logs)
{
    struct leat_result result;
    int fd = leat_poll_fd(follower);
    for (unsigned round = 0; round < 20; round++) {
        must(read_all(readers[0]) == 0 ? LEAT_OK : LEAT_EINVAL, "a record too many");
        must(leat_append(writer, logs[0], "y", 1, LEAT_ACK_DURABLE, HOUR_NS, &result), "append");
        must(readable(fd, -1), "poll");
        read_all(readers[1]);
        do
            must(readable(fd, -1), "poll");
        while (read_all(readers[0]) == 0);
    }
}

int main(int count, char **words)
{
    struct leat_client *writer, *follower;
    struct leat_reader *readers[2];
    uint32_t logs[2];
    if (count != 4)
        return 2;
    struct leat_options options = {.socket = words[1]};
    must(leat_attach(&options, &writer), "attach");
    must(leat_attach(&options, &follower), "attach");
    for (unsigned i = 0; i < 2; i++) {
        logs[i] = (uint32_t)strtoul(words[2 + i], NULL, 10);
        must(leat_reader_open(follower, logs[i], LEAT_FROM_END, 0, LEAT_ACK_DURABLE, &readers[i]),
             "open");
    }
    must(leat_poll_fd(writer), "descriptor");
    must(leat_poll_fd(follower), "descriptor");
    alternate(writer, follower, readers, logs);
    overtake(writer, follower, readers, logs);
    leat_reader_close(readers[0]);
    leat_reader_close(readers[1]);
    leat_detach(writer);
    leat_detach(follower);
    return 0;
}
