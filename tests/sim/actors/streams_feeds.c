/* SPDX-License-Identifier: Apache-2.0
 *
 * Programs that read through feeds (streams_private.h): a member of the group, and a reader of a
 * log and of the compacted topic.
 *
 *   NB4  A feed of a log gives each record once, in order, up to the end that the log had.
 */
#include "streams_private.h"

#define READ_RECORDS 6u
#define READ_NS      (200 * SIM_MS) /* that a read waits */

struct batch {
    const struct leat_flat *records[READ_RECORDS];
    uint64_t buffer[48]; /* some reads overflow it */
};

static struct leat_feed *feed_open(struct stream_loop *loop, struct leat_feed_options options)
{
    struct stream_call call;
    options.size = sizeof(options);
    int rc = leat_feed_open_start(loop->client, &options, stream_call_timeout(&call), &call.handle);
    return stream_call_wait(loop, &call, rc) == LEAT_OK ? call.answer.handle : NULL;
}

/* Returns as leat_feed_read. */
static int batch_read(struct stream_loop *loop, struct leat_feed *feed, struct batch *batch)
{
    const void *overflow = NULL;
    size_t bytes;
    int count;
    for (uint64_t until_ns = world.now_ns + READ_NS;; stream_loop_turn(loop)) {
        count = leat_feed_read_into(feed, 1 + (unsigned)stream_any(READ_RECORDS), batch->buffer,
                                    sizeof(batch->buffer), &overflow, &bytes);
        if (count != 0 || world.now_ns >= until_ns)
            break;
    }
    if (count == LEAT_ETRIMMED || count == LEAT_EINVAL || count == LEAT_EBLOCKS ||
        (count == LEAT_ECORRUPT && !sim_current->process->host->hurt))
        world_fail("NB4", "a feed gives %s", leat_error_name(count));
    const uint8_t *at = overflow ? overflow : batch->buffer;
    for (int i = 0; i < count; at += batch->records[i++]->bytes)
        batch->records[i] = (const void *)at;
    return count;
}

static void flat_check(const struct leat_flat *flat, uint32_t partition, bool is_table)
{
    const uint8_t *value = (const uint8_t *)(flat + 1);
    const struct leat_envelope envelope = {
        .flags = flat->flags,
        .key = flat->flags & LEAT_FLAT_KEY ? value + flat->value_length : NULL,
        .key_length = flat->key_length,
        .value = value,
        .value_length = flat->value_length,
        .create_time_ns = flat->create_time_ns};
    stream_envelope_check(&envelope, (struct stream_place){partition, flat->offset}, is_table);
    reached.feed_records++;
}

/* ---- a member ---- */

/* It ignores the answer, like a program that renews in another thread. */
static void work_slowly(struct stream_loop *loop, struct leat_feed *feed)
{
    struct stream_call call;
    stream_loop_rest(stream_any(2 * streams.lease_ns) * !streams.is_healed);
    if (stream_any(4) == 0)
        return;
    int rc = leat_feed_renew_start(feed, stream_call_timeout(&call), &call.handle);
    reached.leases_renewed += stream_call_wait(loop, &call, rc) == LEAT_OK;
}

/* One transaction has the copies of two reads. */
static int copy_once(struct stream_loop *loop, struct leat_feed *feed)
{
    _Alignas(8)
        uint8_t copies[(sizeof(struct leat_flat) + sizeof(struct stream_place)) * 2 * READ_RECORDS];
    struct stream_call call;
    struct batch batch;
    size_t bytes = 0;
    for (unsigned reads = 0; reads < 2; reads++) {
        int count = batch_read(loop, feed, &batch);
        if (count == LEAT_EREVOKED)
            return count;
        for (int i = 0; i < count; i++) {
            const struct stream_place place = {batch.records[i]->partition,
                                               batch.records[i]->offset};
            flat_check(batch.records[i], batch.records[i]->partition, false);
            bytes += stream_flat_put(
                copies + bytes,
                (struct leat_flat){.log = loop->copies_log, .value_length = sizeof(place)}, &place,
                "");
        }
        if (bytes == 0)
            return count;
        if (stream_any(16) == 0)
            work_slowly(loop, feed);
    }
    int rc = leat_bulk_commit_start(loop->client, copies, bytes, feed,
                                    (uint32_t)stream_any(2) * LEAT_COMMIT_LOCATE,
                                    stream_call_timeout(&call), &call.handle);
    if (rc != LEAT_OK)
        world_fail("NB2", "a commit cannot start: %s", leat_error_name(rc));
    if (stream_any(2) == 0) /* a commit would cover what another thread reads now */
        stream_loop_turn(loop);
    if (rc == LEAT_OK && leat_call_poll(call.handle, &call.answer) == 0 &&
        leat_feed_read(feed, 1, &(const void *){NULL}, &bytes) > 0)
        world_fail("CG1", "a feed is read during its commit");
    return stream_call_wait(loop, &call, rc);
}

static void member_run(struct stream_loop *loop)
{
    char name[LEAT_MEMBER_NAME_BYTES];
    bool *has_left = stream_member_name(name);
    *has_left = true; /* a call that is stopped may leave */
    struct leat_feed *feed =
        feed_open(loop, (struct leat_feed_options){.topic = STREAM_WORK,
                                                   .group = STREAM_GROUP,
                                                   .member = name,
                                                   .from = LEAT_FROM_START,
                                                   .lease_ns = streams.lease_ns});
    if (!feed) {
        stream_loop_rest(stream_any(streams.lease_ns));
        return;
    }
    *has_left = false;
    for (uint64_t left = 1 + stream_any(100); left > 0 && streams.phase != STREAMS_AUDITED;
         left--) {
        if (copy_once(loop, feed) < 0 && stream_any(16) == 0)
            break;
    }
    *has_left = true;
    leat_feed_close(feed);
}

void stream_feed_member_live(struct stream_life *life)
{
    stream_loop_run(life, member_run);
}

/* ---- a reader ---- */

/* 0 if the call fails. */
static uint64_t log_end(struct stream_loop *loop, uint32_t log)
{
    struct stream_call call;
    int rc = leat_log_end_start(loop->client, log, LEAT_ACK_DURABLE, stream_call_timeout(&call),
                                &call.handle);
    return stream_call_wait(loop, &call, rc) == LEAT_OK ? call.answer.value : 0;
}

static void log_read(struct stream_loop *loop)
{
    struct batch batch;
    uint64_t end = log_end(loop, loop->log), offset = stream_any(end + 1);
    struct leat_feed *feed = feed_open(
        loop,
        (struct leat_feed_options){.log = loop->log, .from = LEAT_FROM_OFFSET, .value = offset});
    int count = 0;
    while (feed && (count = batch_read(loop, feed, &batch)) > 0) {
        for (int i = 0; i < count; i++) {
            flat_check(batch.records[i], loop->partition, false);
            if (batch.records[i]->offset != offset++)
                world_fail("NB4", "a feed does not give offset %lu next",
                           (unsigned long)offset - 1);
        }
    }
    if (count == LEAT_EEND && offset < end)
        world_fail("NB4", "a feed ends at offset %lu of %lu", (unsigned long)offset,
                   (unsigned long)end);
    leat_feed_close(feed);
}

static void table_read(struct stream_loop *loop)
{
    struct stream_table tables[STREAM_PARTITIONS_MAX] = {0};
    struct batch batch;
    uint64_t end = log_end(loop, loop->table_log);
    struct leat_feed *feed =
        feed_open(loop, (struct leat_feed_options){.topic = STREAM_TABLE, .from = LEAT_FROM_START});
    int count = 0;
    while (feed && !streams.is_healed && (count = batch_read(loop, feed, &batch)) > 0) {
        for (int i = 0; i < count; i++) {
            const struct leat_flat *flat = batch.records[i];
            flat_check(flat, flat->partition, true);
            stream_table_take(&tables[flat->partition], flat->partition, flat->offset);
        }
        if (stream_any(32) == 0) /* so that a compaction overtakes it */
            stream_loop_rest(stream_any(SIM_S));
    }
    for (uint32_t i = 0; count == LEAT_EEND && i < STREAM_PARTITIONS_MAX; i++)
        stream_table_end(&tables[i], i, i == 0 ? end : 0);
    leat_feed_close(feed);
}

static void reader_run(struct stream_loop *loop)
{
    for (unsigned i = 0; i < 4 && !streams.is_healed; i++) {
        log_read(loop);
        table_read(loop);
        stream_loop_rest(stream_any(READ_NS));
    }
}

void stream_feed_reader_live(struct stream_life *life)
{
    stream_loop_run(life, reader_run);
}
