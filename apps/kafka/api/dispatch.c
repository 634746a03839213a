/* SPDX-License-Identifier: Apache-2.0
 *
 * Reads a request, runs its handler and writes its reply. As a Kafka broker does, it closes the
 * connection after a request that it cannot read.
 */
#include "api/request.h"
#include "protocol/numbers.h"

enum api_key {
#define X(name, key, highest, flexible) API_##name = (key),
    KAFKA_APIS(X)
#undef X
};

static const struct api apis[] = {
#define X(name, key, highest, flexible)                                                            \
    {key, highest, flexible, &name##_request_layout, &name##_response_layout, #name},
    KAFKA_APIS(X)
#undef X
};

void handle_api_versions(struct request *request, const struct api_versions_request *asked,
                         struct api_versions_response *answer)
{
    (void)asked;
    POOL_ARRAY(&request->pool, answer->apis, COUNT_OF(apis));
    for (size_t i = 0; i < COUNT_OF(apis); i++)
        answer->apis[i] = (struct api_range){apis[i].key, apis[i].highest};
}

static struct dialect dialect_of(const struct request *request)
{
    return (struct dialect){request->head.version, request->head.version >= request->api->flexible};
}

static void request_refuse(struct request *request, const char *reason)
{
    if (kafka_may_complain())
        gateway_say("closed the connection from %s: request %d, version %d, %s",
                    request->session->host + 1, request->head.key, request->head.version, reason);
    kafka.counters.malformed++;
    request->session->is_closing = true;
}

static bool request_is_allowed(const struct request *request)
{
    int16_t key = request->head.key;
    return key == API_api_versions || key == API_sasl_handshake || key == API_sasl_authenticate ||
           gateway_is_logged_in(request->session->connection);
}

static void request_run(struct request *request, struct cursor *in)
{
    if (dialect_of(request).is_flexible)
        codec_skip_tags(in);
    const void *asked = codec_read(request->api->request, dialect_of(request), in, &request->pool);
    if (!asked) {
        request_refuse(request, "is malformed or has too many items");
        return;
    }
    request->response = pool_take(&request->pool, request->api->response->bytes);
    if (request->head.key != API_produce && request->head.key != API_fetch)
        request->actor = gateway_actor_of(request->session->connection);
    switch ((enum api_key)request->head.key) {
#define X(name, key, highest, flexible)                                                            \
    case API_##name:                                                                               \
        handle_##name(request, asked, request->response);                                          \
        break;
        KAFKA_APIS(X)
#undef X
    }
}

static void bare_token_handle(struct request *request)
{
    struct sasl_authenticate_response *answer = pool_take(&request->pool, sizeof(*answer));
    handle_sasl_authenticate(request, &(struct sasl_authenticate_request){request->bytes}, answer);
    request->response = answer->error ? NULL : &answer->token;
}

void request_handle(struct request *request)
{
    struct cursor in = {request->bytes.bytes, request->bytes.length, false};
    kafka.counters.requests++;
    request->deadline_ms = kafka_deadline();
    if (request->session->sasl.is_bare && sasl_is_running(&request->session->sasl)) {
        bare_token_handle(request);
        return;
    }
    const struct request_head *head =
        codec_read(&request_head_layout, (struct dialect){0}, &in, &request->pool);
    request->head = head ? *head : (struct request_head){.key = -1};
    for (size_t i = 0; i < COUNT_OF(apis); i++)
        request->api = apis[i].key == request->head.key ? &apis[i] : request->api;
    if (request->api && request->head.version >= 0 &&
        request->head.version <= request->api->highest) {
        if (request_is_allowed(request))
            request_run(request, &in);
        else
            request_refuse(request, "needs a login with SASL");
    } else if (request->head.key == API_api_versions) {
        struct api_versions_response *answer = pool_take(&request->pool, sizeof(*answer));
        handle_api_versions(request, NULL, answer);
        answer->error = KAFKA_UNSUPPORTED_VERSION;
        request->head.version = 0;
        request->response = answer;
    } else {
        request_refuse(request, "is not supported");
    }
}

static void reply_send(struct gateway_connection *connection, const struct gateway_buffer *out,
                       const struct codec_holes *holes)
{
    static uv_buf_t pieces[2 * CODEC_HOLES_MAX + 1];
    unsigned count = 0;
    size_t at = 0;
    for (size_t i = 0; i < holes->count; i++) {
        const struct codec_hole *hole = &holes->each[i];
        pieces[count++] = (uv_buf_t){.base = (char *)out->bytes + at, .len = hole->at - at};
        pieces[count++] = (uv_buf_t){.base = (char *)hole->blob.bytes, .len = hole->blob.length};
        at = hole->at;
    }
    pieces[count++] = (uv_buf_t){.base = (char *)out->bytes + at, .len = out->length - at};
    gateway_write_pieces(connection, pieces, count);
}

void request_reply(const struct request *request)
{
    static struct gateway_buffer out;
    static struct codec_holes holes;
    holes.count = holes.bytes = 0;
    codec_put_number(&out, 0, 4);
    if (request->api) {
        codec_put_number(&out, request->head.correlation, 4);
        if (dialect_of(request).is_flexible && request->head.key != API_api_versions)
            codec_put_number(&out, 0, 1);
        codec_write_sparse(request->api->response, dialect_of(request), request->response, &out,
                           &holes);
    } else {
        const struct blob *token = request->response;
        buffer_put(&out, token->bytes, token->length);
    }
    number_write(out.bytes, (int64_t)(out.length + holes.bytes) - 4, 4);
    reply_send(request->session->connection, &out, &holes);
    gateway_buffer_drop(&out, out.length);
}
