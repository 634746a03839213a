/* SPDX-License-Identifier: Apache-2.0
 *
 * The C client for bindings.py: the bench commands of a binding's driver (bindings/README.md), with
 * the plain calls of leat/leat.h.
 */
#include <inttypes.h>
#include <leat/leat.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define TIMEOUT_NS 60000000000ull
#define WORDS      5

static struct leat_client *client;
static char socket_path[256];
static const char value[65536];

static uint64_t now_ns(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000000u + (uint64_t)now.tv_nsec;
}

static int must(int rc)
{
    if (rc >= 0)
        return rc;
    printf("error %s unknown 0\n", leat_error_name(rc));
    exit(1);
}

static void bench_append(uint32_t log, uint64_t count, size_t bytes, uint64_t window)
{
    static struct leat_result results[256];
    uint64_t began_ns = now_ns();
    for (uint64_t started = 0, ended = 0; ended < count;) {
        for (; started < count && started - ended < window; started++) {
            int rc =
                leat_append_start(client, log, value, bytes, LEAT_ACK_DURABLE, TIMEOUT_NS, 0, NULL);
            if (rc == LEAT_EAGAIN)
                break;
            must(rc);
        }
        int taken = must(started > ended ? leat_wait(client, results, 256, TIMEOUT_NS)
                                         : leat_poll(client, results, 256));
        for (int i = 0; i < taken; i++, ended++)
            must(results[i].error);
    }
    printf("ok %" PRIu64 "\n", now_ns() - began_ns);
}

static void bench_read(uint32_t log, uint64_t offset, uint64_t count)
{
    struct leat_reader *reader = NULL;
    struct leat_record record = {0};
    uint64_t began_ns = now_ns(), bytes = 0;
    must(leat_reader_open(client, log, LEAT_FROM_OFFSET, offset, LEAT_ACK_DURABLE, &reader));
    for (uint64_t i = 0; i < count; i++) {
        if (leat_reader_next(reader, &record) != LEAT_OK)
            must(leat_reader_wait(reader, TIMEOUT_NS, &record));
        bytes += record.length;
    }
    leat_reader_close(reader);
    printf("ok %" PRIu64 " %" PRIu64 "\n", now_ns() - began_ns, bytes);
}

static int compare(const void *left, const void *right)
{
    return (*(const uint64_t *)left > *(const uint64_t *)right) -
           (*(const uint64_t *)left < *(const uint64_t *)right);
}

static void bench_latency(uint32_t log, uint64_t count)
{
    struct leat_result result;
    uint64_t *times = calloc(count + 1, sizeof(*times));
    if (!times)
        exit(1);
    for (uint64_t i = 0; i < count; i++) {
        uint64_t began_ns = now_ns();
        must(leat_append(client, log, value, 64, LEAT_ACK_REPLICATED, TIMEOUT_NS, &result));
        times[i] = now_ns() - began_ns;
    }
    qsort(times, count, sizeof(*times), compare);
    printf("ok %" PRIu64 "\n", times[count / 2]);
    free(times);
}

static void command_run(const char *words[WORDS])
{
    struct leat_log_entry entry = {0};
    uint64_t numbers[WORDS];
    for (unsigned i = 0; i < WORDS; i++)
        numbers[i] = strtoull(words[i], NULL, 10);
    if (strcmp(words[0], "attach") == 0 && !client) {
        (void)snprintf(socket_path, sizeof(socket_path), "%s", words[1]);
        must(leat_attach(&(struct leat_options){.socket = socket_path}, &client));
    }
    if (strcmp(words[0], "attach") == 0 || strcmp(words[0], "timeout") == 0) {
        puts("ok");
        return;
    }
    must(client ? leat_log_find(socket_path, words[1], &entry) : LEAT_ECLOSED);
    if (strcmp(words[0], "bench-append") == 0 && numbers[3] <= sizeof(value) && numbers[4] > 0)
        bench_append(entry.log, numbers[2], numbers[3], numbers[4]);
    else if (strcmp(words[0], "bench-read") == 0)
        bench_read(entry.log, numbers[2], numbers[3]);
    else if (strcmp(words[0], "bench-latency") == 0)
        bench_latency(entry.log, numbers[2]);
    else
        must(LEAT_EINVAL);
}

int main(void)
{
    char line[512];
    while (fgets(line, sizeof(line), stdin)) {
        const char *words[WORDS];
        for (unsigned i = 0; i < WORDS; i++) {
            const char *word = strtok(i == 0 ? line : NULL, " \n");
            words[i] = word ? word : "";
        }
        command_run(words);
        (void)fflush(stdout);
    }
    leat_detach(client);
    return 0;
}
