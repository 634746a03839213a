/* SPDX-License-Identifier: Apache-2.0
 *
 * Reads the output at the replicated level (SV8) or from a ring, and copies this session's part to
 * the inbox. Tests: tests/apps/service/.
 */
#include <assert.h>
#include <stdio.h>

#include "caller/caller_private.h"
#include "caller/remote.h"
#include "leat/async.h"

#define PUMP_RECORDS SERVICE_LIMIT(4096u, 16u)
#define RESULTS      64u
#define HOLD_NS      (MILLISECOND / 5)
#define REOPEN_NS    (10 * MILLISECOND)
#define MISSES_MAX   20u /* of the output log in a row; they take about 2 s */

/* Once the session has ended, so do its pending calls. */
static void settle_end(struct leat_caller *caller)
{
    struct calls *calls = &caller->calls;
    if (calls->error == LEAT_OK || caller->why[0])
        return;
    caller->run.count = 0;
    snprintf(caller->why, sizeof(caller->why), "the session %s: %.280s",
             calls->format != 0 ? "has ended" : "was not opened", calls->why);
    while (calls->ended < calls->sent)
        caller_end_call(caller, LEAT_ENOSESSION, UINT64_MAX,
                        (struct span){caller->why, strlen(caller->why)});
    queries_end(caller, LEAT_ENOSESSION, caller->why);
}

void caller_end(struct leat_caller *caller, int error, const char *why)
{
    calls_fail(&caller->calls, error, why);
    settle_end(caller);
}

bool caller_is_forked(struct leat_caller *caller)
{
    if (caller->pid != getpid())
        caller_end(caller, LEAT_EFORK, leat_error_text(LEAT_EFORK));
    return caller->calls.error == LEAT_EFORK;
}

static inline void deliver(struct leat_caller *caller, enum delivery delivery,
                           const struct output *output, uint64_t offset)
{
    if (delivery == DELIVER_REPLY)
        caller_end_call(caller, output->head.tag.error, offset, output->value);
    else if (delivery == DELIVER_EVENT && caller->wants_events)
        caller_post(caller, (struct queued_reply){.kind = LEAT_REPLY_EVENT, .offset = offset},
                    output->key, output->value);
}

static void take_stream(struct leat_caller *caller)
{
    const struct stream_item *item;
    enum delivery delivery;
    while (!caller->has_lost_reply && (item = calls_take_item(&caller->calls, &delivery))) {
        const uint8_t *key = (const uint8_t *)(item + 1);
        const struct output output = {.head.tag.error = item->error,
                                      .key = item->has_key ? (struct span){key, item->key_bytes}
                                                           : (struct span){0},
                                      .value = {key + item->key_bytes, item->value_bytes}};
        deliver(caller, delivery, &output,
                delivery == DELIVER_EVENT ? caller->calls.ring_offset + item->number : UINT64_MAX);
    }
}

static bool may_read(const struct leat_caller *caller)
{
    return caller->calls.error == LEAT_OK && !caller->has_lost_reply && caller_has_room(caller);
}

static void reader_failed(struct leat_caller *caller, int error)
{
    if (error == LEAT_ETRIMMED &&
        (caller->wants_events || caller->calls.ended < caller->calls.sent)) {
        caller_end(caller, LEAT_ENOSESSION, "the output was trimmed before this caller read it");
    } else if (error == LEAT_ETRIMMED) {
        route_pass_trim(caller);
    } else if (client_error_is_final(error)) {
        caller_end(caller, error, leat_error_text(error));
    } else if (error == LEAT_ENOLOG || error == LEAT_ECLOSED) { /* the replica may have moved */
        cursor_close(&caller->output);
        caller->reopen_ns = system_now_ns() + caller->misses * REOPEN_NS;
        if (error == LEAT_ENOLOG && ++caller->misses == MISSES_MAX)
            caller_end(caller, error, "the service was removed");
    } else if (error == LEAT_EAGAIN && caller->output.reader) {
        caller->misses = 0;
    }
}

/* After a reply to this caller, takes those that follow it directly in its run. */
static void take_more_replies(struct leat_caller *caller)
{
    struct calls *calls = &caller->calls;
    struct cursor *cursor = &caller->output;
    struct span value;
    if (cursor->offset != calls->output_offset || !cursor_is_in_run(cursor))
        return;
    while (calls->ended < calls->sent && !caller->has_lost_reply &&
           cursor_take_reply(cursor, &value))
        caller_end_call(caller, LEAT_OK, cursor->offset - 1, value);
    calls->output_offset = cursor->offset;
    calls->command_hash = cursor->run.context.command_hash;
}

/* These two return 0 if more may be waiting, and otherwise why not. */
static int read_output(struct leat_caller *caller)
{
    struct calls *calls = &caller->calls;
    struct output output;
    uint64_t offset;
    int rc = LEAT_OK;
    if (!caller->output.reader && (calls->error != LEAT_OK || system_now_ns() < caller->reopen_ns))
        return LEAT_EAGAIN;
    if (!caller->output.reader)
        rc = cursor_open(&caller->output, caller->client, caller->store.logs[STORE_OUT],
                         calls->output_offset, LEAT_ACK_REPLICATED);
    for (unsigned i = 0; i < PUMP_RECORDS && rc == LEAT_OK && calls->route != ROUTE_RING; i++) {
        if (!may_read(caller))
            return LEAT_EBUSY;
        rc = cursor_output(&caller->output, &output, &offset);
        if (rc != LEAT_OK)
            break;
        enum delivery delivery = calls_take_output(calls, &output, offset);
        deliver(caller, delivery, &output, offset);
        if (delivery == DELIVER_REPLY && calls->error == LEAT_OK)
            take_more_replies(caller);
        if (calls->route == ROUTE_LEAVING)
            take_stream(caller);
    }
    reader_failed(caller, rc);
    if (calls->route == ROUTE_RING) /* so that the others' output does not wake this caller */
        cursor_close(&caller->output);
    return rc == LEAT_EROLLBACK || rc == LEAT_ETRIMMED ? LEAT_OK : rc;
}

static int read_ring(struct leat_caller *caller, uint64_t now_ns)
{
    if (!may_read(caller))
        return LEAT_EBUSY;
    int rc = route_read(caller, now_ns);
    take_stream(caller);
    return rc;
}

static void take_results(struct leat_caller *caller)
{
    struct leat_result results[RESULTS];
    int count;
    while ((count = leat_poll(caller->client, results, RESULTS)) > 0) {
        for (int i = 0; i < count; i++) {
            if (results[i].error != LEAT_OK)
                caller_end(caller, results[i].error, leat_error_text(results[i].error));
            caller->durable = greater(caller->durable, results[i].user);
        }
    }
    if (count < 0)
        caller_end(caller, count, leat_error_text(count));
}

static void watch_connection(struct leat_caller *caller)
{
    struct leat_log_info log;
    int connection = LEAT_ENONODE;
    if (leat_state(caller->client, LEAT_STATE_ATTACHED) &&
        leat_log_info(caller->client, caller->store.logs[STORE_IN], &log) == LEAT_OK)
        connection = log.leader_node != 0 ? LEAT_OK : LEAT_ENOLEADER;
    const struct queued_reply head = {
        .kind = LEAT_REPLY_CONNECTION, .error = connection, .offset = UINT64_MAX};
    if (connection != caller->connection)
        caller_post(caller, head, (struct span){0}, (struct span){0});
    caller->connection = connection;
}

/* Returns 0 if more output may be waiting. */
static int pump_session(struct leat_caller *caller, bool holds_run, uint64_t now_ns)
{
    static const char late[] = "no reply came in time: see 'leat service info'";
    bool is_flushed = holds_run || caller_flush(caller) == LEAT_OK;
    take_results(caller);
    if (!is_flushed) /* the client may have attached again */
        (void)caller_flush(caller);
    caller->pumped = caller->calls.sent;
    int rc = caller->calls.route == ROUTE_RING ? read_ring(caller, now_ns) : read_output(caller);
    settle_end(caller);
    if (caller->is_direct)
        route_step(caller, now_ns);
    /* A reply that this caller was too slow to read is not late. */
    while (rc != LEAT_OK && rc != LEAT_EBUSY && caller_deadline_ns(caller) < now_ns &&
           caller->route.backlog_ns < now_ns)
        caller_end_call(caller, LEAT_EDEADLINE, UINT64_MAX, (struct span){late, sizeof(late) - 1});
    if (caller->wants_events && caller->calls.state == CALLER_OPEN)
        watch_connection(caller);
    return rc;
}

static bool pump(struct leat_caller *caller, bool holds_run)
{
    uint64_t now_ns = system_clock_ns(CLOCK_MONOTONIC_COARSE), inbox_pos = caller->inbox.tail_pos;
    uint64_t ended = caller->calls.ended, answered = caller->queries.ended;
    enum caller_state state = caller->calls.state;
    int rc = caller->has_no_session ? LEAT_EAGAIN : pump_session(caller, holds_run, now_ns);
    if (caller->queries.asker && (queries_are_waiting(caller) || caller->queries.has_rung) &&
        caller_has_room(caller) && !caller_is_forked(caller))
        queries_pump(caller, now_ns);
    if (caller->has_lost_reply)
        caller_end(caller, LEAT_ENOMEM, leat_error_text(LEAT_ENOMEM));
    /* This thread has consumed the sleeper's wake-up. */
    if (caller->is_sleeping &&
        (rc == LEAT_OK || caller->calls.error != LEAT_OK || caller->calls.ended != ended ||
         caller->queries.ended != answered || caller->calls.state != state ||
         caller->inbox.tail_pos != inbox_pos))
        system_signal(caller->sleeper_wake);
    return rc == LEAT_OK;
}

bool caller_pump(struct leat_caller *caller)
{
    return pump(caller, false);
}

/* A program that polls in a tight loop would send runs of a few calls. While its earlier calls are
 * not durable yet, a later poll of that loop sends the run instead. */
static bool may_hold_run(struct leat_caller *caller)
{
    if (caller->run.count == 0 || !caller->is_direct)
        return false;
    uint64_t now_ns = system_now_ns(), gap_ns = now_ns - caller->peeked_ns;
    caller->peeked_ns = now_ns;
    if (caller->held_ns == 0)
        caller->held_ns = now_ns;
    return now_ns - caller->held_ns + gap_ns < HOLD_NS && leat_in_flight(caller->client) > 0;
}

void caller_await(struct leat_caller *caller, bool (*is_done)(const struct leat_caller *),
                  uint64_t timeout_ns)
{
    uint64_t start_ns = 0;
    caller_note(caller, CALLER_POLLED);
    caller->polls_soon |= caller->calls.sent > caller->pumped + 1;
    if (caller->remote) {
        remote_await(caller, is_done, timeout_ns);
        return;
    }
    for (bool goes_on = true; goes_on;) {
        bool has_more = pump(caller, timeout_ns == 0 && may_hold_run(caller));
        if (is_done(caller) || timeout_ns == 0)
            return;
        uint64_t now_ns = system_now_ns();
        start_ns = start_ns != 0 ? start_ns : now_ns;
        uint64_t waited_ns = now_ns - start_ns;
        if (waited_ns >= timeout_ns)
            return;
        /* Another thread may offer meanwhile, so an idle caller stays alert for a while. */
        uint64_t due_ns = lesser(caller_deadline_ns(caller), queries_deadline_ns(caller));
        bool is_waiting = caller->calls.ended < caller->calls.sent || queries_are_waiting(caller);
        uint64_t idle_ns = is_waiting && waited_ns < SECOND ? waited_ns : now_ns - caller->sent_ns;
        uint64_t most_ns =
            lesser(timeout_ns - waited_ns, greater(due_ns, now_ns + MILLISECOND) - now_ns);
        uint64_t sleep_ns =
            lesser(system_patience_ns(caller->client, idle_ns, caller->spin_ns), most_ns);
        caller->is_sleeping = true;
        if (caller->calls.route == ROUTE_RING && may_read(caller) && !has_more && sleep_ns > 0) {
            goes_on = route_sleep(caller, waited_ns, most_ns);
        } else if (!has_more) {
            bool has_rung;
            goes_on = caller_sleep(caller, -1, caller->descriptor, sleep_ns, &has_rung);
        } else { /* lets other threads offer */
            pthread_mutex_unlock(&caller->lock);
            pthread_mutex_lock(&caller->lock);
        }
        caller->is_sleeping = false;
    }
}
