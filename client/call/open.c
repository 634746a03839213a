/* SPDX-License-Identifier: Apache-2.0
 *
 * Calls that open or refresh a topic, or find a log's end (call_private.h).
 */
#include "call/call_private.h"

struct end_arguments {
    uint32_t log;
    enum leat_ack level;
};

static int end_run(void *argument)
{
    struct leat_call *call = argument;
    const struct end_arguments *given = call_arguments(call);
    int rc;
    do
        rc = leat_tail(call->client, given->log, given->level, NULL, &call->answer.value);
    while (call_retries(call, rc));
    return rc;
}

int leat_log_end_start(struct leat_client *client, uint32_t log, enum leat_ack level,
                       uint64_t timeout_ns, struct leat_call **ret_call)
{
    struct leat_call *call;
    int rc = call_new(client, CALL_LOOKS, sizeof(struct end_arguments), &call);
    if (rc != LEAT_OK)
        return rc;
    *(struct end_arguments *)call_arguments(call) = (struct end_arguments){log, level};
    return call_begin(call, end_run, timeout_ns, ret_call);
}

int call_open_topic(struct leat_call *call, const char *name, struct leat_topic **ret_topic)
{
    const struct topic_why why = {call->explanation, sizeof(call->explanation)};
    int rc;
    do
        rc = leat_topic_open(call->client, name, ret_topic);
    while (call_retries(call, rc));
    return rc == LEAT_ENOTFOUND ? topic_explain(&why, rc, "no topic is named '%s'", name) : rc;
}

static void topic_close(struct client_child *child)
{
    leat_topic_close((struct leat_topic *)child);
}

static int open_run(void *argument)
{
    struct leat_call *call = argument;
    struct leat_topic *topic;
    int rc = call_open_topic(call, call->arguments, &topic);
    if (rc != LEAT_OK)
        return rc;
    call->answer.handle = topic;
    call->close_handle = topic_close;
    return LEAT_OK;
}

int leat_topic_open_start(struct leat_client *client, const char *name, uint64_t timeout_ns,
                          struct leat_call **ret_call)
{
    struct leat_call *call;
    int rc = call_new(client, CALL_LOOKS, LEAT_LONG_NAME_BYTES, &call);
    if (rc != LEAT_OK)
        return rc;
    if (call_copy_name(call->arguments, name))
        return call_begin(call, open_run, timeout_ns, ret_call);
    leat_call_close(call);
    return LEAT_EINVAL;
}

static int refresh_run(void *argument)
{
    struct leat_call *call = argument;
    int rc;
    client_logs_refresh(call->client->path); /* it may have grown through another node */
    do
        rc = leat_topic_refresh(call->subject);
    while (call_retries(call, rc));
    call->answer.value = leat_topic_partitions(call->subject);
    return rc < 0 ? rc : LEAT_OK;
}

int leat_topic_refresh_start(struct leat_topic *topic, uint64_t timeout_ns,
                             struct leat_call **ret_call)
{
    struct leat_call *call;
    int rc = call_new(topic->client, CALL_LOOKS, 0, &call);
    if (rc != LEAT_OK)
        return rc;
    call->subject = topic;
    topic->has_calls = true;
    return call_begin(call, refresh_run, timeout_ns, ret_call);
}
