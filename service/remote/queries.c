/* SPDX-License-Identifier: Apache-2.0
 *
 * See queries.h. Tests: tests/apps/grpc/test_remote_caller.py.
 */
#include "remote/queries.h"

#include "leat.pb-c.h"
#include "leat/server.h"

#define KEPT_BYTES  (64u << 20)
#define STARTED_MAX 256u /* which bounds the memory of answers that wait for an earlier one */

struct remote_query {
    struct remote_query *next;
    struct uplink_stream stream;
    uint64_t deadline_ns;
    size_t length;
    uint8_t bytes[];
};

int remote_queries_add(struct remote_queries *queries, struct span value, uint64_t deadline_ns)
{
    if (value.length > LEAT_OUTPUT_BYTES)
        return LEAT_ETOOBIG;
    if (queries->bytes > KEPT_BYTES)
        return LEAT_EAGAIN;
    struct remote_query *query = malloc(sizeof(*query) + value.length);
    if (!query)
        return LEAT_ENOMEM;
    *query = (struct remote_query){.deadline_ns = deadline_ns, .length = value.length};
    span_put(query->bytes, value);
    if (!queries->first && !queries->link.http) /* a new round, and at once */
        queries->link.failures = 0, queries->link.retry_ns = 0;
    *(queries->first ? &queries->last->next : &queries->first) = query;
    queries->last = query;
    queries->unstarted = queries->unstarted ? queries->unstarted : query;
    queries->bytes += value.length;
    queries->link.is_wanted = true;
    return LEAT_OK;
}

/* Its stream has ended, or has not started. */
static void forget_first(struct remote_queries *queries)
{
    struct remote_query *query = queries->first;
    queries->first = query->next;
    if (queries->unstarted == query)
        queries->unstarted = query->next;
    else
        queries->started--;
    queries->bytes -= query->length;
    queries->link.is_wanted = queries->first != NULL;
    uplink_stream_release(&query->stream);
    free(query);
}

static void fail_first(struct remote_queries *queries, int error, const char *why)
{
    queries->answer(queries->owner, error, (struct span){why, strlen(why)});
    forget_first(queries);
}

/* False: this gateway has not answered it. */
static bool answer_first(struct remote_queries *queries)
{
    struct uplink_stream *stream = &queries->first->stream;
    Leat__V1__QueryResponse *response = NULL;
    struct span message;
    if (uplink_stream_is_refused(stream)) {
        fail_first(queries, uplink_stream_error(stream), uplink_stream_why(stream));
        return true;
    }
    if (stream->status == 0 && uplink_take(&queries->link, stream, &message))
        response = leat__v1__query_response__unpack(NULL, message.length, message.data);
    if (!response) {
        uplink_fail(&queries->link, uplink_stream_error(stream), uplink_stream_why(stream));
        return false;
    }
    queries->answer(queries->owner, LEAT_OK,
                    (struct span){response->data.data, response->data.len});
    leat__v1__query_response__free_unpacked(response, NULL);
    forget_first(queries);
    return true;
}

static void leave_gateway(struct remote_queries *queries, uint64_t now_ns)
{
    struct uplink *link = &queries->link;
    if (link->failures == 0 || link->error != LEAT_ENONODE || queries->error == LEAT_ENONODE)
        queries->error = remote_explain(queries->why, link->error, "%s", link->why);
    bool has_failed = !link->is_retired || !queries->has_answered;
    uplink_drop(link, now_ns);
    if (!has_failed) /* a proxy retires a connection after some number of requests */
        link->failures = 0, link->retry_ns = 0;
    queries->has_answered = false;
    for (struct remote_query *query = queries->first; query; query = query->next)
        uplink_stream_release(&query->stream);
    queries->unstarted = queries->first;
    queries->started = 0;
}

void remote_queries_receive(struct remote_queries *queries, uint64_t now_ns)
{
    struct uplink *link = &queries->link;
    link->is_waiting = queries->first != NULL;
    uplink_receive(link, now_ns);
    while (queries->first && queries->first->stream.has_ended && answer_first(queries))
        link->failures = 0, queries->has_answered = true;
    bool is_late = queries->first && queries->first->deadline_ns < now_ns;
    if (is_late && link->http)
        uplink_fail(link, LEAT_EDEADLINE, "no answer came in time");
    if (link->error != LEAT_OK) {
        leave_gateway(queries, now_ns);
        /* A gateway that was only slow gets more patience in the next round. */
        while (queries->first && uplink_has_tried_all(link) && !link->was_silent)
            fail_first(queries, queries->error, queries->why);
    }
    while (queries->first && queries->first->deadline_ns < now_ns)
        fail_first(queries, LEAT_EDEADLINE, "no answer came in time: see 'leat service info'");
}

static bool may_start(const struct remote_queries *queries)
{
    return queries->unstarted && queries->started < STARTED_MAX && uplink_is_up(&queries->link);
}

void remote_queries_send(struct remote_queries *queries)
{
    for (; may_start(queries); queries->started++) {
        Leat__V1__QueryRequest request = LEAT__V1__QUERY_REQUEST__INIT;
        struct remote_query *query = queries->unstarted;
        request.service = queries->service;
        request.data = (ProtobufCBinaryData){query->length, query->bytes};
        query->stream.is_unary = true;
        uplink_start(&queries->link, &query->stream, "/leat.v1.Services/Query");
        uplink_send(&queries->link, &query->stream, &request.base);
        queries->unstarted = query->next;
    }
    uplink_flush(&queries->link);
}

uint64_t remote_queries_wait(const struct remote_queries *queries, struct pollfd *ret_wait)
{
    uint64_t due_ns = uplink_wait(&queries->link, ret_wait);
    return queries->first ? lesser(due_ns, queries->first->deadline_ns + 1) : due_ns;
}

void remote_queries_release(struct remote_queries *queries)
{
    uplink_close(&queries->link);
    while (queries->first)
        forget_first(queries);
}
