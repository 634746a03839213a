/* SPDX-License-Identifier: Apache-2.0
 *
 * The event loop of a non-blocking client, as a binding has it (streams_private.h). Whenever its
 * program waits, the loop also appends flat records and asks for the log's end.
 *
 *   NB1  libleat never blocks the thread.
 *   NB2  The descriptor is readable whenever a task is due, and a call ends by its timeout.
 *   NB3  Each bulk append gets one true result. The appends of calls give none.
 */
#include <poll.h>
#include <string.h>

#include "client_private.h"
#include "streams_private.h"

#define SLEEP_MS      50
#define TURN_NS       2000u
#define BULK_RECORDS  6u
#define BULK_PAUSE_NS (100 * SIM_MS) /* at most */

/* ---- flat records ---- */

size_t stream_flat_put(void *to, struct leat_flat head, const void *value, const void *key)
{
    uint8_t *body = (uint8_t *)to + sizeof(head);
    head.size = sizeof(head);
    head.bytes = (head.size + head.value_length + head.key_length + 7) & ~7u;
    memcpy(to, &head, sizeof(head));
    memcpy(body, value, head.value_length);
    memcpy(body + head.value_length, key, head.key_length);
    return head.bytes;
}

/* An append's `user` is the offset after its last record. */
static size_t bulk_fill(const struct stream_loop *loop, uint8_t *to)
{
    struct leat_flat *first = NULL;
    size_t bytes = 0;
    for (uint64_t i = 0, count = 1 + stream_any(BULK_RECORDS); i < count; i++) {
        uint8_t value[STREAM_WORK_BYTES];
        uint32_t key;
        const struct stream_place place = {loop->partition, loop->next_offset + i};
        const struct leat_envelope envelope = stream_envelope_at(place, false, value, &key);
        bool is_joined = i + 1 < count && stream_any(2) == 0;
        const struct leat_flat head = {
            .flags = envelope.flags | (envelope.key ? LEAT_FLAT_KEY : 0) |
                     (first ? 0 : LEAT_FLAT_AT) | (is_joined ? LEAT_FLAT_JOINED : 0),
            .log = loop->log,
            .value_length = (uint32_t)envelope.value_length,
            .key_length = (uint32_t)envelope.key_length,
            .offset = place.offset,
            .create_time_ns = envelope.create_time_ns};
        first = first ? first : (void *)(to + bytes);
        bytes += stream_flat_put(to + bytes, head, value, &key);
        first->user = place.offset + 1;
        first = is_joined ? first : NULL;
    }
    return bytes;
}

static void bulk_start(struct stream_loop *loop)
{
    _Alignas(8) uint8_t records[BULK_RECORDS * (sizeof(struct leat_flat) + STREAM_WORK_BYTES + 8)];
    size_t used;
    if (loop->owed_results > 0 || world.now_ns < loop->bulk_ns || streams.is_healed)
        return;
    int count = leat_bulk_append(loop->client, records, bulk_fill(loop, records), LEAT_ACK_DURABLE,
                                 STREAM_CALL_NS, &used);
    if (count == LEAT_EINVAL || count == LEAT_EBLOCKS)
        world_fail("NB3", "a bulk append gives %s", leat_error_name(count));
    loop->owed_results = count > 0 ? (unsigned)count : 0;
    loop->bulk_ns = world.now_ns + stream_any(BULK_PAUSE_NS);
}

static void result_take(struct stream_loop *loop, const struct leat_result *result)
{
    if (loop->owed_results-- == 0 || result->user == 0)
        world_fail("NB3", "a program gets a result that it is not owed");
    if (result->error == LEAT_OK && result->offset + 1 != result->user)
        world_fail("NB3", "an append for offset %lu is stored at %lu",
                   (unsigned long)result->user - 1, (unsigned long)result->offset);
    if (result->error == LEAT_OK && result->user > loop->acked_end)
        loop->acked_end = loop->next_offset = result->user;
    if (result->error == LEAT_ECONDITION) {
        loop->next_offset = result->detail;
        loop->bulk_ns = 0;
    }
    reached.bulk_appends += result->error == LEAT_OK;
}

/* ---- calls ---- */

uint64_t stream_call_timeout(struct stream_call *call)
{
    uint64_t short_ns = 1 + stream_any(draw_append_ns());
    uint64_t timeout_ns = stream_any(8) == 0 ? short_ns : STREAM_CALL_NS;
    *call =
        (struct stream_call){.deadline_ns = client_now_ns() + timeout_ns,
                             .stop_ns = stream_any(8) == 0 ? world.now_ns + short_ns : UINT64_MAX,
                             .answer = {.size = sizeof(call->answer), .error = LEAT_ECLOSED}};
    return timeout_ns;
}

/* It is then closed. */
static bool call_has_ended(const struct stream_loop *loop, struct stream_call *call)
{
    if (leat_call_poll(call->handle, &call->answer) == 0) {
        if (loop->polled_ns >= call->deadline_ns)
            world_fail("NB2", "a call outlasts its timeout");
        if (world.now_ns < call->stop_ns)
            return false;
        reached.calls_stopped++;
    }
    world_trace("a call ends: %s", leat_error_name(call->answer.error));
    leat_call_close(call->handle);
    call->handle = NULL;
    return true;
}

int stream_call_wait(struct stream_loop *loop, struct stream_call *call, int started)
{
    while (started == LEAT_OK && !call_has_ended(loop, call))
        stream_loop_turn(loop);
    return started == LEAT_OK ? call->answer.error : started;
}

static void end_ask(struct stream_loop *loop)
{
    struct stream_call *call = &loop->end_call;
    if (call->handle && call_has_ended(loop, call) && call->answer.error == LEAT_OK &&
        call->answer.value < loop->asked_end)
        world_fail("NB3", "log %u ends at %lu, below an acknowledged append", loop->log,
                   (unsigned long)call->answer.value);
    if (call->handle || loop->asked_end == loop->acked_end)
        return;
    loop->asked_end = loop->acked_end;
    (void)leat_log_end_start(loop->client, loop->log, LEAT_ACK_DURABLE, stream_call_timeout(call),
                             &call->handle);
}

/* ---- the loop ---- */

void stream_loop_rest(uint64_t rest_ns)
{
    sim_current->must_not_wait = false;
    thread_sleep(rest_ns);
    sim_current->must_not_wait = true;
}

void stream_loop_turn(struct stream_loop *loop)
{
    struct pollfd look = {.fd = loop->descriptor, .events = POLLIN};
    struct leat_result result;
    sim_current->must_not_wait = false;
    if (poll(&look, 1, SLEEP_MS) == 0 && poll(&look, 1, 0) == 0) {
        uint64_t due_ns = client_tasks_due_ns(loop->client); /* UINT64_MAX: nothing is due */
        if (due_ns != UINT64_MAX && due_ns + SIM_MS < client_now_ns())
            world_fail("NB2", "a client sleeps while a task is due");
    }
    stream_loop_rest(TURN_NS);
    bulk_start(loop);
    loop->polled_ns = client_now_ns();
    while (leat_poll(loop->client, &result, 1) > 0)
        result_take(loop, &result);
    if (loop->owed_results > 0 && leat_in_flight(loop->client) == 0)
        world_fail("NB3", "a bulk append gets no result");
    end_ask(loop);
}

void stream_loop_run(struct stream_life *life, void (*program)(struct stream_loop *loop))
{
    struct stream_loop loop = {.client = life->client,
                               .partition =
                                   (uint32_t)stream_any(leat_topic_partitions(life->topic))};
    struct leat_topic_entry entry;
    loop.log = leat_topic_log(life->topic, loop.partition);
    if (leat_topic_find(life->socket, STREAM_COPIES, &entry, &loop.copies_log, 1) != LEAT_OK ||
        leat_topic_find(life->socket, STREAM_TABLE, &entry, &loop.table_log, 1) != LEAT_OK)
        return;
    sim_current->must_not_wait = true;
    loop.descriptor = leat_nonblocking(life->client);
    program(&loop);
    sim_current->must_not_wait = false; /* leat_detach closes what is open */
}
