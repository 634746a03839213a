/* SPDX-License-Identifier: Apache-2.0
 *
 * See queries.h. Tests: tests/apps/grpc/test_remote_caller.py.
 */
#include "remote/queries.h"

#include <assert.h>

#include "leat.pb-c.h"
#include "leat/server.h"

#define KEPT_BYTES  (64u << 20)
#define STARTED_MAX 256u /* which bounds the memory of answers that wait for an earlier one */
#define LOSSES_MAX  2u

struct remote_query {
    struct remote_query *next;
    struct uplink_stream stream;
    uint64_t deadline_ns;
    unsigned losses;
    int loss_error; /* of the last one */
    size_t length, login_bytes;
    uint8_t bytes[]; /* the query, and then its authorization with a zero */
};

int remote_queries_add(struct remote_queries *queries, struct span value, const char *authorization,
                       uint64_t deadline_ns)
{
    if (value.length > LEAT_OUTPUT_BYTES)
        return LEAT_ETOOBIG;
    if (queries->bytes > KEPT_BYTES)
        return LEAT_EAGAIN;
    const struct span login = {authorization, authorization ? strlen(authorization) + 1 : 0};
    struct remote_query *query = malloc(sizeof(*query) + value.length + login.length);
    if (!query)
        return LEAT_ENOMEM;
    *query = (struct remote_query){
        .deadline_ns = deadline_ns, .length = value.length, .login_bytes = login.length};
    span_put(span_put(query->bytes, value), login);
    if (!queries->first && !queries->link.http) /* a new round, and at once */
        queries->link.failures = 0, queries->link.retry_ns = 0;
    *(queries->first ? &queries->last->next : &queries->first) = query;
    queries->last = query;
    queries->unstarted = queries->unstarted ? queries->unstarted : query;
    queries->bytes += value.length;
    queries->link.is_wanted = queries->link.is_waiting = true;
    return LEAT_OK;
}

/* Its stream has ended, or has not started. */
static void forget_first(struct remote_queries *queries)
{
    struct remote_query *query = queries->first;
    assert(queries->bytes >= query->length &&
           (queries->unstarted == query) == (queries->started == 0));
    queries->first = query->next;
    if (queries->unstarted == query)
        queries->unstarted = query->next;
    else
        queries->started--;
    queries->bytes -= query->length;
    assert(queries->first || (queries->bytes == 0 && !queries->unstarted));
    queries->link.is_wanted = queries->first != NULL;
    uplink_stream_release(&query->stream);
    explicit_bzero(query->bytes + query->length, query->login_bytes);
    free(query);
}

/* As its connection is left: a process may have got it, and nobody has told what came of that. It
 * has not got a query that is partly unsent, and has survived one whose answer has begun. */
static bool is_lost(const struct remote_query *query)
{
    const struct uplink_stream *stream = &query->stream;
    return stream->id > 0 && !stream->was_ignored && stream->status != 0 &&
           queue_bytes(&stream->unsent) == 0 && stream->received.tail_pos == 0 &&
           (stream->error == LEAT_OK || stream->error == LEAT_EDEADLINE);
}

/* It goes to no other gateway, and only waits for the queries before it. */
static bool has_failed(const struct remote_query *query)
{
    return query->losses == LOSSES_MAX ||
           (query->stream.has_ended && uplink_stream_is_refused(&query->stream));
}

/* A query that has failed already keeps its own reason. */
static void fail_first(struct remote_queries *queries, int error, const char *why)
{
    const struct remote_query *query = queries->first;
    if (query->losses == LOSSES_MAX) {
        error = query->loss_error;
        why = "the query was sent twice, and its gateway gave no answer. It is not sent again, in "
              "case it ends the process that runs it: see 'leat service info'";
    } else if (has_failed(query)) {
        error = uplink_stream_error(&query->stream);
        why = uplink_stream_why(&query->stream);
    }
    queries->answer(queries->owner, error, (struct span){why, strlen(why)});
    forget_first(queries);
}

static bool has_open_streams(const struct remote_queries *queries)
{
    for (const struct remote_query *query = queries->first; query && query != queries->unstarted;
         query = query->next) {
        if (query->stream.id > 0 && !query->stream.has_ended)
            return true;
    }
    return false;
}

/* False: this gateway has not answered it. */
static bool answer_first(struct remote_queries *queries)
{
    struct uplink_stream *stream = &queries->first->stream;
    Leat__V1__QueryResponse *response = NULL;
    struct span message;
    if (has_failed(queries->first)) {
        fail_first(queries, LEAT_OK, "");
        return true;
    }
    if (!stream->has_ended)
        return false;
    if (stream->status == 0 && uplink_take(&queries->link, stream, &message))
        response = leat__v1__query_response__unpack(NULL, message.length, message.data);
    if (!response)
        return false;
    queries->answer(queries->owner, LEAT_OK,
                    (struct span){response->data.data, response->data.len});
    leat__v1__query_response__free_unpacked(response, NULL);
    forget_first(queries);
    return true;
}

/* A gateway that works is left only when all its streams have ended, so that no query is lost. */
static void consider_leaving(struct remote_queries *queries, uint64_t now_ns)
{
    struct uplink *link = &queries->link;
    const struct remote_query *first = queries->first;
    bool is_unanswered = first && first->stream.has_ended;
    /* This comes first, because the gateway reports the same deadline in other words. */
    if (first && first->deadline_ns < now_ns && link->http)
        uplink_fail(link, LEAT_EDEADLINE, "no answer came in time");
    if ((is_unanswered && is_lost(first)) || !has_open_streams(queries)) {
        uplink_heed_retirement(link);
        if (is_unanswered)
            uplink_fail(link, uplink_stream_error(&first->stream),
                        uplink_stream_why(&first->stream));
    }
}

/* In the first round, a gateway whose process is busy with a snapshot may refuse (SQ3). If no other
 * one answers, the second round waits. `failures` is the number of gateways that were left. */
static bool prefers_refusal(const struct uplink *link, uint64_t failures)
{
    return link->gateways->endpoints.count > 1 && failures < link->gateways->endpoints.count;
}

static bool may_have_refused(const struct remote_queries *queries, uint64_t failures)
{
    return failures > 0 && prefers_refusal(&queries->link, failures - 1) &&
           queries->error == LEAT_ENOPROCESS;
}

static void leave_gateway(struct remote_queries *queries, uint64_t now_ns)
{
    struct uplink *link = &queries->link;
    int error = link->error;
    bool keeps_refusal =
        prefers_refusal(link, link->failures) && may_have_refused(queries, link->failures);
    if (!keeps_refusal &&
        (link->failures == 0 || error != LEAT_ENONODE || queries->error == LEAT_ENONODE))
        queries->error = remote_explain(queries->why, error, "%s", link->why);
    bool is_failure = !link->is_retired || !queries->has_answered;
    uplink_drop(link, now_ns);
    if (!is_failure) /* a proxy retires a connection after some number of requests */
        link->failures = 0, link->retry_ns = 0;
    queries->has_answered = false;
    for (struct remote_query *query = queries->first; query; query = query->next) {
        if (has_failed(query))
            continue;
        query->losses += is_lost(query);
        query->loss_error = error == LEAT_EDEADLINE ? error : LEAT_ENONODE;
        uplink_stream_release(&query->stream);
    }
    queries->unstarted = queries->first;
    queries->started = 0;
}

void remote_queries_receive(struct remote_queries *queries, uint64_t now_ns)
{
    struct uplink *link = &queries->link;
    link->is_waiting = queries->first != NULL;
    uplink_receive(link, now_ns);
    while (queries->first && answer_first(queries))
        link->failures = 0, queries->has_answered = true;
    consider_leaving(queries, now_ns);
    if (link->error != LEAT_OK) {
        leave_gateway(queries, now_ns);
        /* A gateway that was only slow gets more patience in the next round. */
        while (queries->first && uplink_has_tried_all(link) && !link->was_silent &&
               !may_have_refused(queries, link->failures))
            fail_first(queries, queries->error, queries->why);
    }
    while (queries->first && (has_failed(queries->first) || queries->first->deadline_ns < now_ns))
        fail_first(queries, LEAT_EDEADLINE, "no answer came in time: see 'leat service info'");
}

/* If the first query has ended here, this gateway is being left. */
static bool may_start(const struct remote_queries *queries)
{
    return queries->unstarted && queries->started < STARTED_MAX && uplink_is_up(&queries->link) &&
           !queries->first->stream.has_ended;
}

void remote_queries_send(struct remote_queries *queries, uint64_t now_ns)
{
    for (; may_start(queries); queries->started++) {
        Leat__V1__QueryRequest request = LEAT__V1__QUERY_REQUEST__INIT;
        struct remote_query *query = queries->unstarted;
        queries->unstarted = query->next;
        if (has_failed(query))
            continue;
        request.service = queries->service;
        request.data = (ProtobufCBinaryData){query->length, query->bytes};
        request.prefers_refusal = prefers_refusal(&queries->link, queries->link.failures);
        query->stream.is_unary = true;
        /* SQ6. Without a timeout, a gateway whose process is stuck makes way for the next one. */
        uint64_t left_ns = greater(query->deadline_ns, now_ns + 1) - now_ns;
        const struct http_head head = {
            .timeout_ns = request.prefers_refusal ? 0 : left_ns,
            .path = "/leat.v1.Services/Query",
            .authorization = query->login_bytes > 0 ? (char *)query->bytes + query->length : NULL};
        uplink_start(&queries->link, &query->stream, &head);
        uplink_send(&queries->link, &query->stream, &request.base);
    }
    uplink_flush(&queries->link);
}

void remote_queries_wait(const struct remote_queries *queries, struct system_wait *wait)
{
    uplink_wait(&queries->link, 1, wait);
    wait->needs_watching |= queries->first != NULL;
    if (queries->first)
        wait->due_ns = lesser(wait->due_ns, time_after(queries->first->deadline_ns, 1));
}

void remote_queries_release(struct remote_queries *queries)
{
    uplink_close(&queries->link);
    while (queries->first)
        forget_first(queries);
}
