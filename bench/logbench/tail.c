/* SPDX-License-Identifier: Apache-2.0
 *
 * Readers: some that follow the log at its tail while clients append, then one that replays it from
 * the oldest record held. What follows is late by the time between the moment a record was meant to
 * be sent, which it carries, and the moment its reader has it.
 */
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "bench.h"
#include "dataplane/clock.h"
#include "dataplane/idle.h"
#include "leat/leat.h"

#define TAIL_SLEEP_NS 50000u
#define TAIL_WAIT_NS  5000000000u
#define TAIL_REPLAYS  5u /* of what memory holds: it takes some milliseconds each */

struct tail_reader {
    const struct bench_options *options;
    const char *socket;
    uint32_t log;
    int core;
    pthread_t thread;
    atomic_bool ready, *stop;
    struct leat_histogram latency;
    int rc;
};

static enum leat_ack level_of(const struct bench_options *options)
{
    return options->replicated ? LEAT_ACK_REPLICATED : LEAT_ACK_DURABLE;
}

static void tail_take(struct tail_reader *self, const struct leat_record *record)
{
    uint64_t sent_ns, began_ns = atomic_load_explicit(&load_began_ns, memory_order_relaxed);
    if (began_ns == 0 || record->length != self->options->size_bytes)
        return;
    memcpy(&sent_ns, record->data, sizeof(sent_ns));
    uint64_t now_ns = leat_clock_monotonic_ns();
    sent_ns ^= load_stamp_key; /* which makes any other writer's bytes a time outside this run */
    if (sent_ns >= began_ns && sent_ns <= now_ns)
        leat_histogram_record(&self->latency, now_ns - sent_ns);
}

static int tail_follow(struct tail_reader *self, struct leat_reader *reader)
{
    struct leat_idle idle;
    struct leat_record record;
    leat_idle_init(&idle, LEAT_IDLE_YIELD, TAIL_SLEEP_NS, TAIL_SLEEP_NS);
    atomic_store(&self->ready, true);
    for (;;) {
        bool is_stopped = atomic_load(self->stop); /* before the read, which then sees all */
        int rc = leat_reader_next(reader, &record);
        if (rc == LEAT_OK)
            tail_take(self, &record);
        else if (rc != LEAT_EAGAIN && rc != LEAT_EVERIFYING && rc != LEAT_ENONODE)
            return rc;
        else if (rc == LEAT_EAGAIN && (is_stopped || bench_interrupted))
            return LEAT_OK; /* at the tail, and nobody appends any more */
        leat_idle_step(&idle, leat_clock_monotonic_ns(), rc == LEAT_OK, 0);
    }
}

static void *tail_thread(void *context)
{
    struct tail_reader *self = context;
    struct leat_options options = {.socket = self->socket};
    struct leat_client *client;
    struct leat_reader *reader;
    place_pin_this_thread(self->core);
    self->rc = leat_attach(&options, &client);
    if (self->rc == LEAT_OK) {
        self->rc =
            leat_reader_open(client, self->log, LEAT_FROM_END, 0, level_of(self->options), &reader);
        if (self->rc == LEAT_OK) {
            self->rc = tail_follow(self, reader);
            leat_reader_close(reader);
        }
        leat_detach(client);
    }
    atomic_store(&self->ready, true);
    return NULL;
}

/* ---- replay ---- */

/* Reads at one go from *offset on, up to the first record at `end_pos` or beyond, or to the offset
 * `end`. Leaves the offset of the first record that it has not counted. */
static int replay(struct leat_client *client, uint32_t log, const struct bench_options *options,
                  uint64_t *offset, uint64_t end_pos, uint64_t end, struct bench_replay *sum)
{
    struct leat_reader *reader;
    struct leat_record record;
    if (*offset >= end)
        return LEAT_OK;
    int rc = leat_reader_open(client, log, LEAT_FROM_OFFSET, *offset, level_of(options), &reader);
    if (rc != LEAT_OK)
        return rc;
    uint64_t begin_ns = leat_clock_monotonic_ns(), bytes = 0, records = 0, next = *offset;
    while (next < end && !bench_interrupted &&
           (rc = leat_reader_wait(reader, TAIL_WAIT_NS, &record)) == LEAT_OK &&
           record.position < end_pos) {
        records++;
        bytes += record.length;
        next = record.offset + 1;
    }
    sum->seconds += records > 0 ? (double)(leat_clock_monotonic_ns() - begin_ns) / 1e9 : 0;
    sum->records += records;
    sum->bytes += bytes;
    *offset = next;
    leat_reader_close(reader);
    return rc;
}

static uint64_t position_before(uint64_t position, uint64_t bytes)
{
    return position > bytes ? position - bytes : 0;
}

/* What lies two arenas back is in files only, and what lies half an arena back is in memory. The
 * log of --target may have records of any size, so only their positions tell. */
static int replay_all(struct leat_client *client, uint32_t log, const struct bench_options *options,
                      struct bench_tail *tail)
{
    struct leat_log_info info;
    struct leat_reader *reader;
    struct bench_replay between = {0};
    uint64_t end_pos, end;
    int rc = leat_tail(client, log, level_of(options), &end_pos, &end);
    if (rc == LEAT_OK)
        rc = leat_log_info(client, log, &info);
    if (rc == LEAT_OK)
        rc = leat_reader_open(client, log, LEAT_FROM_START, 0, level_of(options), &reader);
    if (rc != LEAT_OK)
        return rc;
    uint64_t offset = leat_reader_offset(reader);
    leat_reader_close(reader);
    rc = replay(client, log, options, &offset, position_before(end_pos, 2 * info.arena_bytes), end,
                &tail->files);
    if (rc == LEAT_OK)
        rc = replay(client, log, options, &offset, position_before(end_pos, info.arena_bytes / 2),
                    end, &between);
    for (unsigned i = 0; i < TAIL_REPLAYS && rc == LEAT_OK; i++)
        rc = replay(client, log, options, &(uint64_t){offset}, end_pos, end, &tail->memory);
    return rc;
}

/* Returns how many follow. */
static unsigned readers_start(struct tail_reader *readers, unsigned count)
{
    unsigned started = 0;
    while (started < count &&
           pthread_create(&readers[started].thread, NULL, tail_thread, &readers[started]) == 0)
        started++;
    for (unsigned i = 0; i < started; i++) {
        while (!atomic_load(&readers[i].ready) && !bench_interrupted)
            usleep(1000);
    }
    return started;
}

/* True: it failed. */
static bool reader_join(struct tail_reader *reader, unsigned number, struct bench_tail *tail)
{
    pthread_join(reader->thread, NULL);
    leat_histogram_add(&tail->latency, &reader->latency);
    if (reader->rc != LEAT_OK)
        fprintf(stderr, "logbench: reader %u: %s\n", number, leat_error_text(reader->rc));
    return reader->rc != LEAT_OK;
}

int tail_run(const struct bench_options *options, const struct bench_cluster *cluster,
             struct bench_result *load, struct bench_tail *ret_tail)
{
    static struct tail_reader readers[BENCH_CLIENTS_MAX];
    struct leat_options attach = {.socket = options->attach ? options->attach
                                                            : cluster->sockets[cluster->leader]};
    struct leat_client *client;
    atomic_bool stop = false;
    memset(ret_tail, 0, sizeof(*ret_tail));
    arc4random_buf(&load_stamp_key, sizeof(load_stamp_key));
    for (unsigned i = 0; i < options->readers; i++)
        readers[i] = (struct tail_reader){.options = options,
                                          .socket = attach.socket,
                                          .log = cluster->log_ids[0],
                                          .core = place_client(options, options->clients + i),
                                          .stop = &stop};
    unsigned started = readers_start(readers, options->readers);
    int failed = started < options->readers || load_run(options, cluster, load);
    atomic_store(&stop, true);
    for (unsigned i = 0; i < started; i++)
        failed = reader_join(&readers[i], i, ret_tail) || failed;
    if (failed || bench_interrupted || leat_attach(&attach, &client) != LEAT_OK)
        return 1;
    progress(options, "replaying");
    int rc = replay_all(client, cluster->log_ids[0], options, ret_tail);
    leat_detach(client);
    return rc == LEAT_OK ? 0 : bench_fail("replay", rc);
}
