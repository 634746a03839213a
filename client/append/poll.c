/* SPDX-License-Identifier: Apache-2.0
 *
 * The calls that collect results or wait for them. Each drives the connection (attach.c) and then
 * takes what has ended (results.c).
 */
#include "base/assert.h"
#include "client_private.h"

int leat_poll(struct leat_client *client, struct leat_result *results, unsigned max)
{
    if (client_is_forked(client))
        return LEAT_EFORK;
    uint64_t now_ns = client_now_ns();
    if (client->state != CLIENT_FAILED)
        client_take_completions(client, now_ns);
    client_drive(client, now_ns);
    unsigned count = client_take_results(client, results, max, now_ns);
    if (count == 0)
        client_arm(client, now_ns);
    return (int)count;
}

int leat_wait(struct leat_client *client, struct leat_result *results, unsigned max,
              uint64_t timeout_ns)
{
    uint64_t deadline_ns = client_deadline(client_now_ns(), timeout_ns);
    struct client_pace pace = {0};
    if (max == 0)
        return LEAT_EINVAL;
    for (;;) {
        int count = leat_poll(client, results, max);
        if (count != 0)
            return count;
        if (client_now_ns() >= deadline_ns)
            return LEAT_EDEADLINE;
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

int client_run(struct leat_client *client, client_starter *start, uint32_t log, const void *data,
               size_t length, const struct client_wish *wish, struct leat_result *result)
{
    struct client_wish left = *wish;
    uint64_t start_ns = client_now_ns();
    uint64_t deadline_ns = client_deadline(start_ns, wish->timeout_ns);
    struct client_pace pace = {0};
    client_result_begin(result, log, wish);
    for (;;) {
        uint64_t now_ns = client_now_ns();
        left.timeout_ns = now_ns < deadline_ns ? deadline_ns - now_ns : 0;
        int rc = start(client, log, data, length, &left, &result->sequence);
        if (rc == LEAT_OK)
            break;
        result->error = rc;
        result->latency_ns = now_ns - start_ns;
        if (rc != LEAT_EAGAIN || left.timeout_ns == 0 || client->claimed)
            return rc;
        client_await(client, &pace, 0, now_ns + CLIENT_MS); /* or the node was busy */
        (void)leat_poll(client, NULL, 0);
    }
    /* Its own deadline ends it. Others' results stay to be taken. */
    struct client_log *own = client_log_find(client, log);
    struct client_append *append = client_append_find(client, own, result->sequence);
    LEAT_ASSERT(append && !append->taken);
    pace.ticket = pace.spins_since_ns = 0;
    while (!append->ended) {
        client_await(client, &pace, 0, client->deadline_next_ns);
        (void)leat_poll(client, NULL, 0);
    }
    *result = append->result;
    client_append_take(client, own, append);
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

int leat_fence64(struct leat_client *client, uint32_t log, uint64_t epoch, uint64_t timeout_ns,
                 struct leat_result *result)
{
    struct client_wish wish = {
        .kind = LEAT_RING_FENCE,
        .fence_epoch = epoch,
        .ack = LEAT_ACK_DURABLE,
        .timeout_ns = timeout_ns,
    };
    if (epoch != 0) /* its completion sets the epoch that appends carry */
        return client_start_and_wait(client, log, NULL, 0, &wish, result);
    client_result_begin(result, log, &wish);
    result->error = LEAT_EINVAL;
    return LEAT_EINVAL;
}
