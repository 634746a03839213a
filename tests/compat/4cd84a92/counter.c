/* SPDX-License-Identifier: Apache-2.0
 *
 * A replicated counter on libleat-service. Each argument is a number to add, or "snapshot".
 * The program then prints the total, read linearizably.
 *
 *     cc counter.c $(pkg-config --cflags --libs leat-service) -o counter
 *     leat log create counter && ./counter counter 5 7
 */
#include <errno.h>
#include <inttypes.h>
#include <leat/service.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static int64_t total, frozen;
static bool frozen_is_read;
static int waiting; /* appends and reads */

static void require(int error)
{
    if (error == LEAT_OK)
        return;
    fprintf(stderr, "counter: %s\n", leat_error_text(error));
    exit(1);
}

static int apply(void *context, const struct leat_command *command)
{
    int64_t amount;
    (void)context;
    if (command->length != sizeof(amount)) /* an error would stop every process, at each start */
        return LEAT_OK;
    memcpy(&amount, command->data, sizeof(amount));
    total = (int64_t)((uint64_t)total + (uint64_t)amount);
    if (command->user) /* this process appended it */
        waiting--;
    return LEAT_OK;
}

static void failed(void *context, void *user, int error)
{
    (void)context, (void)user;
    fprintf(stderr, "counter: the number %s\n",
            error == LEAT_EDEADLINE ? "may have been added" : "was not added");
    waiting--;
}

static uint64_t state_bytes(void *context)
{
    (void)context;
    return sizeof(total);
}

static int snapshot_begin(void *context)
{
    (void)context;
    frozen = total;
    frozen_is_read = false;
    return LEAT_OK;
}

static int snapshot_read(void *context, void *buffer, size_t capacity, size_t *ret_length)
{
    (void)context, (void)capacity;
    memcpy(buffer, &frozen, sizeof(frozen));
    *ret_length = frozen_is_read ? 0 : sizeof(frozen);
    frozen_is_read = true;
    return LEAT_OK;
}

static void snapshot_end(void *context)
{
    (void)context;
}

static int restore_begin(void *context)
{
    (void)context;
    total = 0;
    return LEAT_OK;
}

static int restore_write(void *context, const void *data, size_t length)
{
    (void)context;
    if (length != sizeof(total))
        return LEAT_ECORRUPT;
    memcpy(&total, data, length);
    return LEAT_OK;
}

static int restore_end(void *context)
{
    (void)context;
    return LEAT_OK;
}

static void stopped(void *context, int error)
{
    (void)context;
    require(error);
}

static void print_total(void *user, int error)
{
    (void)user;
    require(error);
    printf("%" PRId64 "\n", total);
    waiting--;
}

static void run(struct leat_host *host, const struct leat_service *service, uint64_t snapshots)
{
    for (;;) {
        struct leat_service_info info;
        int wait_ms = leat_host_step(host);
        leat_service_info(service, &info);
        if (waiting == 0 && info.snapshots >= snapshots)
            return;
        poll(&(struct pollfd){.fd = leat_host_fd(host), .events = POLLIN}, 1, wait_ms);
    }
}

int main(int argc, char **argv)
{
    static const struct leat_machine machine = {
        apply,        failed,        state_bytes,   snapshot_begin, snapshot_read,
        snapshot_end, restore_begin, restore_write, restore_end,    stopped};
    struct leat_log_entry log;
    struct leat_host *host;
    struct leat_service *service;
    uint64_t snapshots = 0;
    if (argc < 2) {
        fputs("usage: counter LOG [NUMBER | snapshot]...\n", stderr);
        return 2;
    }
    require(leat_log_find(NULL, argv[1], &log));
    require(leat_host_open(NULL, &host));
    require(leat_service_open(
        host, &(struct leat_service_options){.log = log.log, .machine = &machine}, &service));
    for (int i = 2; i < argc; i++) {
        char *end;
        errno = 0;
        int64_t amount = strtoll(argv[i], &end, 10);
        if (strcmp(argv[i], "snapshot") == 0) {
            leat_service_snapshot(service);
            snapshots++;
        } else if (errno != 0 || end == argv[i] || *end != 0) {
            fprintf(stderr, "counter: '%s' is no 64-bit number, and was not added\n", argv[i]);
            exit(2);
        } else {
            require(leat_service_append(service, &amount, sizeof(amount), argv[i]));
            waiting++;
        }
        run(host, service, snapshots);
    }
    require(leat_service_read(service, print_total, NULL));
    waiting++;
    run(host, service, snapshots);
    leat_host_close(host);
    return 0;
}
