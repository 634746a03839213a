/* SPDX-License-Identifier: Apache-2.0
 *
 * Readers. Some follow logs while everything fails, at either level, from anywhere; at the end one
 * on each node reads all that there is.
 */
#include "reader.h"

#include <string.h>

#include "aim.h"
#include "bookmarks.h"
#include "check.h"
#include "cluster.h"
#include "draw.h"
#include "faults.h"
#include "ledger.h"
#include "leat/leat.h"
#include "read/reader_private.h"
#include "roster.h"
#include "sleep.h"
#include "tiers.h"

#define FOLLOWERS_MAX 4u
#define ATTACH_NS     (300 * SIM_MS)
#define AWAY_NS       (20 * SIM_MS)
#define SHOWN_MAX     256u

#define TORN_PPM 3000

/* K3: it is stopped in the middle, and the node writes on. A task is never stopped, because all
 * simulated threads share libleat's pointer to the current one. */
void __real_reader_memory(void *to, const uint8_t *from, uint64_t length);
void __wrap_reader_memory(void *to, const uint8_t *from, uint64_t length);
void __wrap_reader_memory(void *to, const uint8_t *from, uint64_t length)
{
    uint64_t half = 0;
    /* The simulated threads share libleat's current task, so none may stop within a task. */
    if (faults_are_on() && !sim_current->must_not_wait && !client_task_current() &&
        world_chance(STREAM_READS, TORN_PPM)) {
        half = world_draw(STREAM_READS, length + 1);
        __real_reader_memory(to, from, half);
        fault_counts.torn_read++;
        thread_sleep(world_log_uniform(STREAM_READS, SIM_MS, SIM_S));
    }
    __real_reader_memory((uint8_t *)to + half, from + half, length - half);
}

/* ---- following ---- */

struct shown {
    uint64_t offset, number;
};

struct follower {
    unsigned number;
    unsigned node;
    struct sim_process *process; /* NULL: dead, starts again soon */
    struct leat_client *client;
    uint32_t log;
    uint64_t until_ns; /* then it goes to another log */
    enum leat_ack level;
    uint64_t expected; /* the next offset; LEDGER_NOWHERE: any from `least` on */
    uint64_t least;
    struct shown shown[SHOWN_MAX]; /* at the replicated level, and not proved yet */
    unsigned shown_count;
    struct leat_bookmark resumed; /* offset 0: it was not opened at one, or that is checked */
};

static struct {
    struct follower followers[FOLLOWERS_MAX];
    unsigned count;
    bool stop;
} all;

/* C7: what the node knows to be durable, and all that the reader was shown before it, is the log.
 */
static void shown_look(struct follower *self, const struct leat_record *record)
{
    struct leat_log_info info;
    if (self->shown_count == SHOWN_MAX)
        self->shown_count = 0; /* long behind: what they were is not looked at */
    self->shown[self->shown_count++] =
        (struct shown){record->offset, ledger_record_number(record->data, record->length)};
    if (leat_log_info(self->client, self->log, &info) != LEAT_OK ||
        info.commit_durable <= record->position)
        return;
    for (unsigned i = 0; i < self->shown_count; i++) {
        if (!ledger_has(self->log, self->shown[i].offset, self->shown[i].number))
            world_fail("C7",
                       "a reader of log %u on node %u was shown offset %lu as another record than "
                       "the log has, and not told of a rollback",
                       self->log, self->node + 1, (unsigned long)self->shown[i].offset);
    }
    self->shown_count = 0;
}

static void record_look(struct follower *self, const struct leat_record *record)
{
    reached.followed++;
    if (record->offset < self->least ||
        (self->expected != LEDGER_NOWHERE && record->offset != self->expected))
        world_fail(
            "C3", "a reader of log %u on node %u is given offset %lu, not %lu", self->log,
            self->node + 1, (unsigned long)record->offset,
            (unsigned long)(self->expected != LEDGER_NOWHERE ? self->expected : self->least));
    self->expected = self->least = record->offset + 1;
    if (self->level == LEAT_ACK_REPLICATED)
        shown_look(self, record);
    else if (!ledger_is_record(self->log, record->offset, record->data, record->length))
        world_fail("C7", "a reader of log %u on node %u is shown offset %lu as another record",
                   self->log, self->node + 1, (unsigned long)record->offset);
}

static void rolled_back(struct follower *self, const struct leat_reader *reader)
{
    unsigned kept = 0;
    reached.rolled_back++;
    if (self->resumed.offset > 0)
        bookmarks_went_back(self->node, self->log, &self->resumed);
    else if (self->level == LEAT_ACK_DURABLE)
        world_fail("C7", "a reader of log %u on node %u at the durable level is rolled back",
                   self->log, self->node + 1);
    self->least = leat_reader_offset(reader);
    if (self->expected != LEDGER_NOWHERE && self->least > self->expected)
        world_fail(
            "C3", "a reader of log %u on node %u is sent back to offset %lu, and %lu is next",
            self->log, self->node + 1, (unsigned long)self->least, (unsigned long)self->expected);
    self->expected = LEDGER_NOWHERE;
    for (unsigned i = 0; i < self->shown_count; i++) {
        if (self->shown[i].offset < self->least)
            self->shown[kept++] = self->shown[i];
    }
    self->shown_count = kept;
}

/* C3: the place that a rollback would send it to lies not beyond what it was given. */
static void retreat_look(const struct follower *self, const struct leat_reader *reader,
                         uint64_t offset)
{
    if (reader->durable_is_known && reader->durable.next_offset > offset + 1)
        world_fail("C3",
                   "a reader of log %u on node %u was given offset %lu, and would go back to %lu",
                   self->log, self->node + 1, (unsigned long)offset,
                   (unsigned long)reader->durable.next_offset);
}

static void rest(struct follower *self, const struct leat_reader *reader, uint64_t position)
{
    if (reader_is_within_frame(reader) && aim_at_reader(self->node, self->log, position)) {
        self->until_ns =
            world.now_ns + 2 * AIM_READER_NS; /* what it is given next is to be proved */
        while (reader->arena->epoch.value == reader->epoch &&
               world.now_ns < self->until_ns - AIM_READER_NS)
            thread_sleep(SIM_MS); /* it looks again as soon as that was cut */
    } else if (world_chance(STREAM_RESTS, draw.slow_reader_ppm)) {
        thread_sleep(world_log_uniform(STREAM_RESTS, SIM_MS, SIM_S));
    }
}

/* False: this reader can go on no more. */
static bool follow_once(struct follower *self, struct leat_reader *reader)
{
    struct leat_record record;
    const struct ledger_log *log = &ledger.logs[self->log];
    bool knows_start = reader->arena && reader->arena->commit_d.value >= log->start_end_pos;
    uint64_t start = knows_start ? log->start_offset : 0,
             instance = knows_start ? reader->arena->instance.value : 0,
             attaches = reader->attach_count;
    int rc = leat_reader_next(reader, &record);
    if (rc == LEAT_OK && record.offset < start && reader->attach_count == attaches &&
        reader->arena->instance.value == instance)
        world_fail("TR1",
                   "a reader of log %u on node %u is given offset %lu, and the log starts at %lu",
                   self->log, self->node + 1, (unsigned long)record.offset, (unsigned long)start);
    if (rc == LEAT_EAGAIN && draw_clients_sleep())
        rc = sleep_reader_wait(reader, world_exponential(STREAM_SLEEP, 10 * SIM_MS), &record);
    rc = rc == LEAT_EDEADLINE ? LEAT_EAGAIN : rc;
    if (rc == LEAT_OK) {
        record_look(self, &record);
        retreat_look(self, reader, record.offset);
        if (self->level == LEAT_ACK_DURABLE)
            bookmarks_note(self->log, reader, &record);
        rest(self, reader, record.position);
    } else if (rc == LEAT_EROLLBACK)
        rolled_back(self, reader);
    else if (rc == LEAT_ETRIMMED)
        self->expected = LEDGER_NOWHERE;
    else if (rc == LEAT_ECORRUPT && !check_may_meet_damage(self->node, self->log))
        world_fail("J5", "a reader of log %u on node %u meets damage, and nobody hurt its disk",
                   self->log, self->node + 1);
    else if (rc != LEAT_EAGAIN && rc != LEAT_EVERIFYING && rc != LEAT_ENONODE)
        return false;
    if (self->resumed.offset > 0 && !reader->resume) {
        self->resumed.offset = 0;
        reached.resumed++;
    }
    if (rc != LEAT_OK)
        thread_sleep(world_exponential(STREAM_CLIENTS, 3 * SIM_MS));
    return true;
}

static void follow(struct follower *self)
{
    static const enum leat_from froms[] = {LEAT_FROM_START, LEAT_FROM_END, LEAT_FROM_OFFSET};
    enum leat_from from = froms[world_draw(STREAM_CLIENTS, 3)];
    struct leat_reader *reader;
    self->until_ns = world.now_ns + world_exponential(STREAM_CLIENTS, SIM_S);
    self->log = 1 + (uint32_t)world_draw(STREAM_CLIENTS, draw.logs);
    self->level = world_chance(STREAM_CLIENTS, 500000) && draw.replicated_ppm > 0
                      ? LEAT_ACK_REPLICATED
                      : LEAT_ACK_DURABLE;
    self->least = from == LEAT_FROM_OFFSET
                      ? world_draw(STREAM_CLIENTS, ledger.logs[self->log].record_count + 1)
                      : 0;
    self->expected = LEDGER_NOWHERE;
    self->shown_count = 0;
    const struct leat_bookmark *bookmark = from == LEAT_FROM_OFFSET &&
                                                   self->level == LEAT_ACK_DURABLE &&
                                                   world_chance(STREAM_READS, 500000)
                                               ? bookmarks_choose(self->log)
                                               : NULL;
    self->resumed = bookmark ? *bookmark : (struct leat_bookmark){0};
    if (bookmark)
        self->expected = self->least = bookmark->offset;
    if ((bookmark ? leat_reader_open_at(self->client, self->log, &self->resumed, &reader)
                  : leat_reader_open(self->client, self->log, from, self->least,
                                     self->level | LEAT_READ_UNCHECKED, &reader)) != LEAT_OK)
        return;
    while (!all.stop && world.now_ns < self->until_ns && follow_once(self, reader))
        leat_poll(self->client, NULL, 0); /* attaches again when the node is back */
    leat_reader_close(reader);
}

static void *follower_main(void *context)
{
    struct follower *self = context;
    struct leat_options options = {.socket = cluster_socket(self->node),
                                   .ring_bytes = 64u << 10,
                                   .in_flight_max = 16, /* it appends nothing */
                                   .attach_timeout_ns = ATTACH_NS};
    if (!options.socket || leat_attach(&options, &self->client) != LEAT_OK) {
        thread_sleep(AWAY_NS);
        return NULL;
    }
    for (unsigned logs = (unsigned)world_between(STREAM_CLIENTS, 1, 8); logs > 0 && !all.stop;
         logs--) {
        follow(self);
        thread_sleep(world_exponential(STREAM_CLIENTS, 3 * SIM_MS));
    }
    leat_detach(self->client);
    return NULL;
}

static void follower_start(void *context, uint64_t argument);

static void follower_dead(struct sim_process *process)
{
    struct follower *self = process->owner;
    self->process = NULL;
    do
        self->node = (unsigned)world_draw(STREAM_CLIENTS, cluster.count);
    while (cluster_is_out(&cluster.nodes[self->node]));
    if (!all.stop)
        world_at(world.now_ns + world_draw(STREAM_CLIENTS, 20 * SIM_MS), follower_start, self, 0);
}

static void follower_ended(struct sim_process *process, void *result)
{
    (void)result;
    follower_dead(process);
}

static void follower_start(void *context, uint64_t argument)
{
    struct follower *self = context;
    (void)argument;
    if (all.stop)
        return;
    world.events[EVENT_ACTION]++;
    self->process = process_start(&cluster.nodes[self->node].host, follower_main, self);
    self->process->owner = self;
    self->process->ended = follower_ended;
    self->process->killed = follower_dead;
}

void followers_begin(void)
{
    memset(&all, 0, sizeof(all));
    all.count = draw.readers < FOLLOWERS_MAX ? (unsigned)draw.readers : FOLLOWERS_MAX;
    for (unsigned i = 0; i < all.count; i++) {
        all.followers[i].number = i;
        all.followers[i].node = (unsigned)world_draw(STREAM_CLIENTS, cluster.count);
        follower_start(&all.followers[i], 0);
    }
}

void followers_host_down(unsigned host)
{
    for (unsigned i = 0; i < all.count; i++) {
        if (all.followers[i].process && all.followers[i].process->host->number == host)
            process_kill(all.followers[i].process);
    }
}

void followers_stop(void)
{
    all.stop = true;
}

/* ---- the end: everything, on every node ---- */

static unsigned reading;
static const char *why;     /* not yet */
static uint64_t logs_there; /* one that is being made just now, after all, need not be everywhere */

static uint64_t records_read;

/* Reads on from the offset that is expected next; LEAT_EAGAIN: to the log's end. */
static int read_on(struct leat_client *client, unsigned node, uint32_t log, enum leat_from from,
                   uint64_t *expected)
{
    struct leat_reader *reader;
    struct leat_record record;
    int rc = leat_reader_open(client, log, from, *expected, LEAT_ACK_DURABLE | LEAT_READ_UNCHECKED,
                              &reader);
    if (rc != LEAT_OK)
        return rc;
    while ((rc = leat_reader_next(reader, &record)) == LEAT_OK || rc == LEAT_EVERIFYING ||
           (rc == LEAT_ENONODE && !reader->arena)) {
        if (rc != LEAT_OK) { /* READ_NS of run.c bounds it */
            thread_sleep(rc == LEAT_ENONODE ? AWAY_NS : SIM_MS);
            continue;
        }
        if (record.offset != *expected)
            world_fail("C3", "a reader of log %u on node %u is given offset %lu, and %lu is next",
                       log, node + 1, (unsigned long)record.offset, (unsigned long)*expected);
        if (!ledger_is_record(log, record.offset, record.data, record.length))
            world_fail("C6", "offset %lu of log %u is read on node %u as another record",
                       (unsigned long)record.offset, log, node + 1);
        *expected = record.offset + 1;
        records_read++;
    }
    leat_reader_close(reader);
    return rc;
}

static bool whole_is_owed;

/* A node without a replica creates a mirror, which has to catch up. Returns a reader that keeps the
 * mirror in use, or NULL. */
static struct leat_reader *mirror_await(struct leat_client *client, unsigned node, uint32_t log)
{
    struct leat_reader *reader = NULL;
    uint64_t end_pos = check_committed_end(log);
    while (roster_name(log, node) == LEAT_NAME_MIRROR &&
           !(reader && check_has_committed(node, log, end_pos))) {
        why = "a mirror is not created, or does not catch up";
        if (!reader)
            (void)leat_reader_open(client, log, LEAT_FROM_END, 0, LEAT_ACK_DURABLE, &reader);
        thread_sleep(AWAY_NS);
        leat_poll(client, NULL, 0);
    }
    return reader;
}

/* Begins to turn the node's replica into a mirror. Returns a reader that keeps it in use. */
static struct leat_reader *move_away(struct leat_client *client, unsigned node, uint32_t log)
{
    static const uint32_t others[] = {2, 3, 4};
    struct leat_reader *reader = NULL;
    (void)leat_reader_open(client, log, LEAT_FROM_END, 0, LEAT_ACK_DURABLE, &reader);
    while (leat_log_move(cluster_socket(node), log, others, 3, NULL, 0) != LEAT_OK)
        thread_sleep(AWAY_NS);
    return reader;
}

/* A node whose disk was hurt says so, gives nothing that is wrong, and has repaired it soon. */
static void read_log(struct leat_client *client, unsigned node, uint32_t log)
{
    uint64_t count = ledger.logs[log].record_count;
    bool moves = draw.late_move && node == 0 && log == 1;
    struct leat_reader *keeper = moves           ? move_away(client, node, log)
                                 : whole_is_owed ? mirror_await(client, node, log)
                                                 : NULL;
    uint64_t expected = check_first_offset(node, log);
    if (expected < ledger.logs[log].origin)
        expected = ledger.logs[log].origin;
    if (expected < ledger.logs[log].start_offset)
        expected = ledger.logs[log].start_offset;
    bool was_full = check_has_full_copy(node, log);
    while (moves && !draw.full_mirrors && check_has_full_copy(node, log))
        thread_sleep(SIM_S / 2); /* the reader opens when the mirror is gone */
    int rc = read_on(client, node, log, LEAT_FROM_START, &expected);
    /* A reader that opens while the copy is replaced gets the new one before it has caught up. */
    bool is_replaced = rc == LEAT_ENONODE || (rc == LEAT_EAGAIN && expected < count && was_full &&
                                              !check_has_full_copy(node, log));
    if (is_replaced && keeper && !draw.full_mirrors) { /* a tail cache replaces the mirror */
        leat_reader_close(keeper);
        thread_sleep(SIM_S);
        keeper = mirror_await(client, node, log);
        rc = read_on(client, node, log, LEAT_FROM_OFFSET, &expected);
    }
    while (rc == LEAT_ECORRUPT && cluster.nodes[node].host.hurt && !world.failed) {
        if (draw.beyond)
            return; /* there may be nobody who has it */
        why = "a damaged log is not repaired";
        thread_sleep(AWAY_NS);
        leat_poll(client, NULL, 0);
        rc = read_on(client, node, log, LEAT_FROM_OFFSET, &expected);
    }
    if (keeper)
        leat_reader_close(keeper);
    why = "a reader waits";
    /* what ended as unknown may be taken still, while it is read */
    bool whole = expected >= count && expected <= ledger.logs[log].record_count;
    if (whole_is_owed && (rc != LEAT_EAGAIN || !whole))
        world_fail("C3", "a reader of log %u on node %u ends at offset %lu of %lu: %s", log,
                   node + 1, (unsigned long)expected, (unsigned long)count, leat_error_name(rc));
}

static void *reader_main(void *context)
{
    unsigned node = (unsigned)(uintptr_t)context;
    struct leat_options options = {
        .socket = cluster_socket(node), .ring_bytes = 64u << 10, .in_flight_max = 16};
    struct leat_client *client;
    int rc = options.socket ? leat_attach(&options, &client) : LEAT_ESYSTEM;
    if (rc != LEAT_OK) {
        if (whole_is_owed)
            world_fail("L1", "a healed node %u takes no client: %s", node + 1, leat_error_text(rc));
        reading--;
        return NULL;
    }
    for (uint32_t log = 1; log <= draw.logs && !world.failed; log++) {
        if (logs_there >> log & 1)
            read_log(client, node, log);
    }
    leat_detach(client);
    reading--;
    return NULL;
}

static void reader_ended(struct sim_process *process, void *result)
{
    (void)process, (void)result;
}

void readers_begin(bool whole)
{
    whole_is_owed = whole;
    reading = 0;
    why = "a reader waits";
    logs_there = 0;
    for (uint32_t log = 1; log <= draw.logs; log++)
        logs_there |= (uint64_t)check_log_exists(log) << log;
    for (unsigned i = 0; i < cluster.count; i++) {
        bool tries = cluster.nodes[i].host.hurt && !cluster_socket(i); /* to start, in vain */
        if (cluster_is_out(&cluster.nodes[i]) || !cluster.nodes[i].process || tries)
            continue; /* excused, or it would not have converged */
        reading++;
        struct sim_process *process =
            process_start(&cluster.nodes[i].host, reader_main, (void *)(uintptr_t)i);
        process->ended = reader_ended;
    }
}

uint64_t readers_records(void)
{
    return records_read;
}

bool readers_are_done(const char **ret_why)
{
    *ret_why = why;
    return reading == 0;
}
