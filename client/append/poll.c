/* SPDX-License-Identifier: Apache-2.0
 *
 * The calls that collect results or wait for them. Each drives the connection (attach.c) and then
 * takes what has ended (results.c).
 */
#include "base/assert.h"
#include "client_private.h"
#include "leat/owner.h"

/* A program that polls twice without an append between, and gets nothing, is waiting. An event
 * loop may sleep after the first such poll (BU4). */
static void poll_burst(struct leat_client *client, unsigned count)
{
    struct client_rings *rings = &client->rings;
    if (count == 0 && (client->wake >= 0 || rings->tail == rings->doorbells.polled_pos))
        client_burst_end(rings);
    rings->doorbells.polled_pos = rings->tail;
}

/* In a task it only takes results: the leat_poll that resumed the task does the rest. */
static unsigned poll_tasks(struct leat_client *client, struct leat_result *results, unsigned max,
                           bool arms)
{
    uint64_t now_ns = client_now_ns();
    if (client->tasks.running)
        return client_take_results(client, results, max, now_ns);
    if (client->state != CLIENT_FAILED)
        client_take_completions(client, now_ns);
    client_drive(client, now_ns);
    unsigned count = client_take_results(client, results, max, now_ns);
    poll_burst(client, count);
    arms &= count == 0;
    if (arms) /* before the tasks look, so that they miss nothing */
        client_arm(client, now_ns);
    if (!client->tasks.first)
        return count;
    client_tasks_run(client, now_ns);
    if (arms) {
        client_burst_end(&client->rings); /* a task may have begun one */
        client_remind(client, client->ready_first != 0 ? 0 : client_tasks_due_ns(client));
    }
    return count;
}

int leat_poll(struct leat_client *client, struct leat_result *results, unsigned max)
{
    if (client_is_forked(client))
        return LEAT_EFORK;
    if (client->is_nonblocking)
        return (int)poll_tasks(client, results, max, true);
    uint64_t now_ns = client_now_ns();
    if (client->state != CLIENT_FAILED)
        client_take_completions(client, now_ns);
    client_drive(client, now_ns);
    unsigned count = client_take_results(client, results, max, now_ns);
    poll_burst(client, count);
    if (count == 0)
        client_arm(client, now_ns);
    return (int)count;
}

/* Without a node, tasks wait only for their timeouts. */
static uint64_t tasks_look_ns(uint64_t deadline_ns)
{
    uint64_t look_ns = client_now_ns() + CLIENT_LOOK_NS;
    return look_ns < deadline_ns ? look_ns : deadline_ns;
}

int leat_wait(struct leat_client *client, struct leat_result *results, unsigned max,
              uint64_t timeout_ns)
{
    uint64_t deadline_ns = client_deadline(client_now_ns(), timeout_ns);
    uint64_t ended_count = client->tasks.ended_count;
    struct client_pace pace = {.keeps_linger = true};
    if (max == 0)
        return LEAT_EINVAL;
    bool has_tasks = client_check_wait(client) == LEAT_EBLOCKS;
    for (;;) {
        int count = has_tasks ? (int)poll_tasks(client, results, max, false)
                              : leat_poll(client, results, max);
        if (count != 0 || (has_tasks && client->tasks.ended_count != ended_count))
            return count;
        if (client_is_late(deadline_ns))
            return LEAT_EDEADLINE;
        if (has_tasks && client->tasks.first && client->state == CLIENT_DOWN)
            client_await(client, &pace, 0,
                         client_next_deadline(client, tasks_look_ns(deadline_ns)));
        else if (has_tasks && client->tasks.first)
            client_pause(&pace);
        else
            client_await(client, &pace, 0, client_next_deadline(client, deadline_ns));
    }
}

void client_result_begin(struct leat_result *result, uint32_t log, const struct client_wish *wish)
{
    *result = (struct leat_result){
        .position = UINT64_MAX,
        .offset = UINT64_MAX,
        .log = log,
        .ack = wish->ack,
        .record_count = wish->record_count,
    };
}

void client_append_await(struct leat_client *client, struct client_append *append,
                         struct leat_result *result)
{
    struct client_pace pace = {0};
    struct client_task *task = client->tasks.running;
    LEAT_ASSERT(append && !append->taken);
    client_append_take(client, &client->logs[append->log_place], append);
    append->taken = CLIENT_AWAITED;
    client_linger_end(client);
    while (!append->ended && !(task && client_is_late(UINT64_MAX))) {
        if (task) {
            client_task_wait((struct client_wait){
                .until_ns = append->deadline_ns, .descriptor = -1, .condition = &append->ended});
            continue;
        }
        client_await(client, &pace, 0, client->deadline_next_ns);
        (void)leat_poll(client, NULL, 0);
    }
    if (append->ended)
        client_append_result(client, append, result);
    else
        result->error = LEAT_EDEADLINE;
    append->taken = CLIENT_TAKEN;
}

int client_run(struct leat_client *client, client_starter *start, uint32_t log, const void *data,
               size_t length, const struct client_wish *wish, struct leat_result *result)
{
    struct client_wish left = *wish;
    uint64_t start_ns = client_now_ns();
    uint64_t deadline_ns = client_deadline(start_ns, wish->timeout_ns);
    CLIENT_KEEP_DEADLINE(deadline_ns);
    struct client_pace pace = {0};
    client_result_begin(result, log, wish);
    if (!client_may_wait(client))
        return result->error = LEAT_EBLOCKS;
    for (;;) {
        uint64_t now_ns = client_now_ns();
        left.timeout_ns = now_ns < deadline_ns ? deadline_ns - now_ns : 0;
        int rc = start(client, log, data, length, &left, &result->sequence);
        if (rc == LEAT_OK)
            break;
        result->error = rc;
        result->latency_ns = now_ns - start_ns;
        if (rc != LEAT_EAGAIN || left.timeout_ns == 0 || client->claimed ||
            client_is_late(UINT64_MAX))
            return rc;
        /* A node that was busy does not wake the client. */
        client_await(client, &pace, 0,
                     client->state == CLIENT_DOWN ? deadline_ns : now_ns + CLIENT_MS);
        (void)leat_poll(client, NULL, 0);
    }
    /* Its own deadline ends it. Others' results stay to be taken. */
    struct client_log *own = client_log_find(client, log);
    client_append_await(client, client_append_find(client, own, result->sequence), result);
    client_retire(client);
    return result->error;
}

int client_start_and_wait(struct leat_client *client, uint32_t log, const void *data, size_t length,
                          const struct client_wish *wish, struct leat_result *result)
{
    return client_run(client, client_start, log, data, length, wish, result);
}

int leat_append(struct leat_client *client, uint32_t log, const void *data, size_t length,
                enum leat_ack ack, uint64_t timeout_ns, struct leat_result *result)
{
    struct client_wish wish = wish_of_one(ack, timeout_ns, 0);
    return client_start_and_wait(client, log, data, length, &wish, result);
}

int leat_append_if(struct leat_client *client, uint32_t log, uint64_t offset, const void *data,
                   size_t length, enum leat_ack ack, uint64_t timeout_ns,
                   struct leat_result *result)
{
    struct client_wish wish = wish_of_one(ack, timeout_ns, 0);
    wish.conditional = true;
    wish.condition = offset;
    return client_start_and_wait(client, log, data, length, &wish, result);
}

int leat_fence(struct leat_client *client, uint32_t log, uint32_t epoch, uint64_t timeout_ns,
               struct leat_result *result)
{
    return leat_fence64(client, log, epoch, timeout_ns, result);
}

static struct client_wish wish_of_fence(uint64_t epoch, uint64_t timeout_ns, uint64_t user)
{
    return (struct client_wish){.kind = LEAT_RING_FENCE,
                                .fence_epoch = epoch,
                                .ack = LEAT_ACK_DURABLE,
                                .timeout_ns = timeout_ns,
                                .user = user};
}

int leat_fence_start(struct leat_client *client, uint32_t log, uint64_t epoch, uint64_t timeout_ns,
                     uint64_t user, uint64_t *ret_sequence)
{
    const struct client_wish wish = wish_of_fence(epoch, timeout_ns, user);
    return epoch != 0 ? client_start(client, log, NULL, 0, &wish, ret_sequence) : LEAT_EINVAL;
}

int leat_fence64(struct leat_client *client, uint32_t log, uint64_t epoch, uint64_t timeout_ns,
                 struct leat_result *result)
{
    const struct client_wish wish = wish_of_fence(epoch, timeout_ns, 0);
    if (epoch != 0) /* its completion sets the epoch that appends carry */
        return client_start_and_wait(client, log, NULL, 0, &wish, result);
    client_result_begin(result, log, &wish);
    result->error = LEAT_EINVAL;
    return LEAT_EINVAL;
}

int leat_own_start(struct leat_client *client, uint32_t log, uint64_t epoch, uint64_t timeout_ns,
                   uint64_t user)
{
    const struct client_wish wish = {.kind = LEAT_RING_OWN,
                                     .traits = LEAT_RING_OWNED,
                                     .owner_epoch = epoch,
                                     .ack = LEAT_ACK_DURABLE,
                                     .timeout_ns = timeout_ns,
                                     .user = user};
    return client_start(client, log, NULL, 0, &wish, NULL);
}
