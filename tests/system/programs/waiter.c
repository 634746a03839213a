/* SPDX-License-Identifier: Apache-2.0
 *
 * waiter SOCKET LOG CALL: waits for an hour in one call of libleat. It prints "waiting" before, and
 * the name of the call's error afterwards. Used by test_histories.py.
 */
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "leat/leat.h"

#define HOUR_NS 3600000000000ull

static struct leat_client *client;
static struct leat_reader *reader;
static uint32_t log_id;

static int wait_reader(void)
{
    struct leat_record record;
    int rc = LEAT_OK;
    while (rc == LEAT_OK)
        rc = leat_reader_wait(reader, HOUR_NS, &record);
    return rc;
}

static int wait_position(void)
{
    return leat_wait_position(client, log_id, 1ull << 40, LEAT_ACK_DURABLE, HOUR_NS);
}

static int sleep_on_descriptor(void)
{
    struct pollfd wake = {.fd = leat_poll_fd(client), .events = POLLIN};
    struct leat_result result;
    return leat_poll(client, &result, 1) == 0 && poll(&wake, 1, -1) == 1 ? LEAT_OK : LEAT_ESYSTEM;
}

static int wait_poll(void)
{
    struct leat_record record;
    int rc = LEAT_OK;
    while (rc == LEAT_OK) {
        rc = leat_reader_next(reader, &record);
        if (rc == LEAT_EAGAIN)
            rc = sleep_on_descriptor();
    }
    return rc;
}

static int wait_events(void)
{
    struct leat_event event;
    leat_reader_close(reader);
    int rc = leat_watch(client, log_id);
    while (rc >= 0) {
        rc = leat_events(client, &event, 1);
        if (rc == 0)
            rc = sleep_on_descriptor();
    }
    return rc;
}

/* The record is handed to the node before "waiting" is printed. */
static int wait_append(void)
{
    struct leat_result result;
    int rc = leat_wait(client, &result, 1, HOUR_NS);
    return rc == 1 ? result.error : rc;
}

static const struct {
    const char *name;
    int (*wait)(void);
} calls[] = {{"reader", wait_reader},
             {"position", wait_position},
             {"poll", wait_poll},
             {"events", wait_events},
             {"append", wait_append}};

int main(int argc, char **argv)
{
    if (argc != 4)
        return 2;
    log_id = (uint32_t)strtoul(argv[2], NULL, 10);
    int rc = leat_attach(&(struct leat_options){.socket = argv[1]}, &client);
    if (rc == LEAT_OK)
        rc = leat_reader_open(client, log_id, LEAT_FROM_START, 0, LEAT_ACK_DURABLE, &reader);
    if (rc == LEAT_OK && strcmp(argv[3], "append") == 0)
        rc = leat_append_start(client, log_id, "x", 1, LEAT_ACK_DURABLE, HOUR_NS, 0, NULL);
    for (size_t i = 0; i < sizeof(calls) / sizeof(calls[0]) && rc == LEAT_OK; i++) {
        if (strcmp(argv[3], calls[i].name) == 0 && puts("waiting") >= 0 && fflush(stdout) == 0)
            rc = calls[i].wait();
    }
    return puts(leat_error_name(rc)) < 0;
}
