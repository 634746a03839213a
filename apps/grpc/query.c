/* SPDX-License-Identifier: Apache-2.0
 *
 * The method Query. All queries to a service share one asker, which answers in their order.
 */
#include <stdlib.h>

#include "grpc.h"
#include "query/asker.h"

#define OPEN_NS      (2 * SECOND)
#define USER_QUERIES 64u /* of one login in the asker. Its others wait */

struct queries {
    struct asker *asker;
    struct streams asked; /* in the order of their ids */
    uint64_t count;       /* an id is this count and a login's share */
};

static void answer_send(struct stream *stream, const struct asker_answer *answer)
{
    Leat__V1__QueryResponse response = LEAT__V1__QUERY_RESPONSE__INIT;
    char why[TEXT_BYTES] = "";
    if (answer->error == LEAT_OK) {
        response.data = (ProtobufCBinaryData){answer->data.length, (uint8_t *)answer->data.data};
        stream_send(stream, &response.base);
        stream_succeed(stream);
        return;
    }
    (void)span_put((uint8_t *)why,
                   (struct span){answer->data.data, lesser(answer->data.length, sizeof(why) - 1)});
    if (answer->is_suspect) /* SQ4: clients and proxies send on what ends with UNAVAILABLE */
        stream_fail(stream, STATUS_FAILED_PRECONDITION, answer->error, "%s", why);
    else if (answer->error == LEAT_ETOOBIG)
        stream_refuse(stream, answer->error, "the answer is larger than a service may give");
    else
        stream_refuse(stream, answer->error, why);
}

static int queries_open(struct target *target, bool is_impatient)
{
    struct queries *queries = calloc(1, sizeof(*queries));
    const char *why = "";
    int rc = queries ? (is_impatient ? asker_open_impatient : asker_open)(
                           gateway_socket(), target->log, OPEN_NS, &queries->asker, &why)
                     : LEAT_ENOMEM;
    if (rc != LEAT_OK) {
        (void)snprintf(target->why, sizeof(target->why), "%s", why);
        free(queries);
        return rc;
    }
    target->handle = queries;
    target->descriptor = asker_descriptor(queries->asker);
    return LEAT_OK;
}

static int target_open(struct target *target)
{
    return queries_open(target, false);
}

static int target_open_impatient(struct target *target)
{
    return queries_open(target, true);
}

static void target_release(void *handle)
{
    struct queries *queries = handle;
    asker_close(queries->asker);
    free(queries);
}

static uint64_t target_step(struct target *target)
{
    struct queries *queries = target->handle;
    struct asker_answer answer;
    asker_step(queries->asker, target->is_readable);
    while (asker_take(queries->asker, &answer)) {
        struct stream *stream = queries->asked.first;
        LEAT_ASSERT(target->shares[answer.id % SHARES].waiting > 0);
        target->shares[answer.id % SHARES].waiting--;
        target->answered_ms = now_ms();
        if (stream && stream->query_id == answer.id) /* else its stream has ended */
            answer_send(stream, &answer);
    }
    target->error = asker_error(queries->asker);
    if (target->error != LEAT_OK)
        (void)snprintf(target->why, sizeof(target->why), "%s", asker_why(queries->asker));
    return target->error == LEAT_OK && asker_may_sleep(queries->asker) ? NEVER : 0;
}

static bool has_room(const struct stream *stream)
{
    const struct queries *queries = stream->target->handle;
    uint32_t place = login_share(stream->client, &stream->identity);
    return stream->target->shares[place].waiting < USER_QUERIES && asker_has_room(queries->asker);
}

void query_serve(struct stream *stream)
{
    static const struct target_kind kinds[] = {
        {.open = target_open, .close = target_release, .step = target_step},
        {.open = target_open_impatient, .close = target_release, .step = target_step}};
    /* Each step wakes all that wait for room, and unpacking would copy each one's query. */
    if (stream->target && stream->target->is_open && !has_room(stream)) {
        stream_park(stream, &stream->target->starved);
        return;
    }
    const Leat__V1__QueryRequest *request =
        stream_peek(stream, &leat__v1__query_request__descriptor);
    if (!request || !target_find(stream, &kinds[request->prefers_refusal != 0], request->service))
        return;
    struct queries *queries = stream->target->handle;
    uint32_t place = login_share(stream->client, &stream->identity);
    struct share *share = &stream->target->shares[place];
    uint64_t id = (queries->count + 1) * SHARES + place;
    int rc = !has_room(stream)
                 ? LEAT_EAGAIN
                 : asker_send(queries->asker, id, gateway_identity_uid(&stream->identity),
                              (struct span){request->data.data, request->data.len});
    if (rc == LEAT_EAGAIN) {
        stream_park(stream, &stream->target->starved);
    } else if (rc != LEAT_OK) {
        stream_refuse(stream, rc,
                      rc == LEAT_ETOOBIG ? "the query is larger than the service takes" : NULL);
    } else {
        grpc.counters.queries++;
        queries->count++;
        share->waiting++;
        stream->query_id = id;
        stream->target->is_due = true;
        if (stream->head.has_timeout)
            stream->patience_ms = NEVER;
        stream_ignore_input(stream);
        stream_park(stream, &queries->asked);
    }
}
