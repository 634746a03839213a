/* SPDX-License-Identifier: Apache-2.0
 *
 * A call's life (call_private.h).
 */
#include <poll.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "call/call_private.h"

static void call_close(struct client_child *child)
{
    leat_call_close((struct leat_call *)child);
}

int call_new(struct leat_client *client, enum call_effect effect, size_t argument_bytes,
             struct leat_call **ret_call)
{
    if (client_is_forked(client))
        return LEAT_EFORK;
    if (!client->is_nonblocking || argument_bytes > SIZE_MAX / 2)
        return LEAT_EINVAL;
    if (client->tasks.call_count == LEAT_CALLS)
        return LEAT_EAGAIN;
    struct leat_call *call = calloc(1, sizeof(*call) + argument_bytes);
    if (!call)
        return LEAT_ENOMEM;
    call->client = client;
    call->effect = effect;
    client->tasks.call_count++;
    client_child_add(client, &call->child, call_close);
    *ret_call = call;
    return LEAT_OK;
}

int call_begin(struct leat_call *call, int (*run)(void *call), uint64_t timeout_ns,
               struct leat_call **ret_call)
{
    LEAT_ASSERT(!call->task);
    call->deadline_ns = client_deadline(client_now_ns(), timeout_ns);
    const struct client_task task = {.client = call->client,
                                     .run = run,
                                     .argument = call,
                                     .deadline_ns = call->deadline_ns,
                                     .subject = call->subject};
    int rc = client_task_start(&task, &call->task);
    if (rc != LEAT_OK) {
        leat_call_close(call);
        return rc;
    }
    if (call->task->has_ended)
        client_remind(call->client, 0);
    *ret_call = call;
    return LEAT_OK;
}

bool call_retries(struct leat_call *call, int error)
{
    bool is_passing = error == LEAT_EAGAIN || error == LEAT_ENONODE;
    if (call->effect == CALL_LOOKS)
        is_passing |= error == LEAT_ECLOSED || error == LEAT_EDEADLINE || error == LEAT_ENOLEADER ||
                      error == LEAT_EVERIFYING;
    return is_passing && call->client->state != CLIENT_FAILED && topic_pause(call->deadline_ns);
}

void *call_items(struct leat_call *call, size_t count, size_t item_bytes)
{
    free(call->items);
    call->items = calloc(count + 1, item_bytes);
    call->answer.item_count = call->items ? (uint32_t)count : 0;
    call->answer.item_bytes = (uint32_t)item_bytes;
    return call->items;
}

bool call_copy_name(char to[LEAT_LONG_NAME_BYTES], const char *name)
{
    size_t length = name ? strnlen(name, LEAT_LONG_NAME_BYTES) : 0;
    if (length > 0 && length < LEAT_LONG_NAME_BYTES)
        memcpy(to, name, length + 1);
    return length < LEAT_LONG_NAME_BYTES;
}

/* ---- the answer ---- */

static void call_end(struct leat_call *call, int rc)
{
    struct leat_answer *answer = &call->answer;
    bool is_lost = rc == LEAT_EDEADLINE || rc == LEAT_ECLOSED || rc == LEAT_EPROTO;
    if (call->effect == CALL_LOOKS && rc == LEAT_EDEADLINE)
        rc = LEAT_EAGAIN;
    answer->error = rc;
    if (rc == LEAT_OK || call->effect == CALL_APPENDS)
        answer->outcome = leat_outcome(rc);
    else
        answer->outcome = call->effect == CALL_CHANGES && is_lost ? LEAT_END_UNKNOWN : LEAT_END_NO;
    if (rc != LEAT_OK)
        answer->item_count = 0;
    answer->items = call->items;
    answer->explanation = call->explanation;
}

int leat_call_poll(struct leat_call *call, struct leat_answer *answer)
{
    if (client_is_forked(call->client))
        return LEAT_EFORK;
    if (answer->size < sizeof(*answer))
        return LEAT_EINVAL;
    if (call->task && !call->task->has_ended)
        return 0;
    if (call->task)
        call_end(call, client_task_take(&call->task));
    if (call->close_handle)
        client_child_add(call->client, call->answer.handle, call->close_handle);
    call->close_handle = NULL;
    call->answer.size = answer->size;
    *answer = call->answer;
    return 1;
}

int leat_call_wait(struct leat_call *call, struct leat_answer *answer)
{
    struct leat_client *client = call->client;
    struct client_pace pace = {0};
    int rc = leat_call_poll(call, answer);
    while (rc == 0) {
        (void)leat_poll(client, NULL, 0);
        if ((rc = leat_call_poll(call, answer)) != 0)
            break;
        if (client->ready_first != 0 || client_task_current()) /* it stays readable */
            client_pause(&pace);
        else
            (void)poll(&(struct pollfd){.fd = client->wake, .events = POLLIN}, 1, -1);
    }
    if (rc > 0)
        client_remind(client, 0); /* it has consumed the wake-ups of others */
    return rc < 0 ? rc : answer->error;
}

void leat_call_close(struct leat_call *call)
{
    if (!call)
        return;
    client_task_drop(&call->task);
    client_barrier_remove(&call->barrier);
    if (call->close_handle)
        call->close_handle(call->answer.handle);
    client_child_remove(&call->child);
    LEAT_ASSERT(call->client->tasks.call_count > 0);
    call->client->tasks.call_count--;
    free(call->items);
    free(call);
}

/* ---- a function of the application's ---- */

struct function_arguments {
    int (*function)(void *context);
    void *context;
};

static int function_run(void *argument)
{
    struct leat_call *call = argument;
    const struct function_arguments *given = call_arguments(call);
    int rc = given->function(given->context);
    call->answer.value = rc > 0 ? (uint64_t)rc : 0;
    return rc < 0 ? rc : LEAT_OK;
}

int leat_call_start(struct leat_client *client, int (*function)(void *context), void *context,
                    uint64_t timeout_ns, struct leat_call **ret_call)
{
    struct leat_call *call;
    int rc = function ? call_new(client, CALL_APPENDS, sizeof(struct function_arguments), &call)
                      : LEAT_EINVAL;
    if (rc != LEAT_OK)
        return rc;
    *(struct function_arguments *)call_arguments(call) =
        (struct function_arguments){function, context};
    return call_begin(call, function_run, timeout_ns, ret_call);
}
