/* SPDX-License-Identifier: Apache-2.0
 *
 * See gateways.h.
 */
#include "gateways.h"

#include <stdlib.h>

#include "network.h"

struct gateway *gateways[NODES];
bool gateways_are_patient;

static void put(struct queue *queue, struct message message)
{
    *(struct message *)queue_add(queue, sizeof(message)) = message;
}

static const struct message *first(const struct queue *queue)
{
    return queue_bytes(queue) > 0 ? queue_at(queue, queue->head_pos) : NULL;
}

struct stream *stream_open(unsigned node, struct proxy_request request, int caller_wake)
{
    struct gateway *gateway = gateways[node];
    struct stream *stream = malloc(sizeof(*stream));
    REQUIRE(gateway->stream_count < STREAMS_MAX, "liveness", "the callers keep resuming");
    *stream = (struct stream){.gateway = gateway, .request = request, .caller_wake = caller_wake};
    system_signal(gateway->wake);
    return gateway->streams[gateway->stream_count++] = stream;
}

void stream_send(struct stream *stream, struct message message)
{
    put(&stream->requests, message);
    system_signal(stream->gateway->wake);
}

bool stream_receive(struct stream *stream, struct message *ret_message)
{
    if (!first(&stream->responses))
        return false;
    *ret_message = *first(&stream->responses);
    stream->responses.head_pos += sizeof(*ret_message);
    return true;
}

/* ---- the proxy's handlers ---- */

static void respond(struct stream *stream, struct message message)
{
    REQUIRE(!stream->is_over, "proxy", "a handler runs after its session's end");
    message.position = stream->session ? proxy_position(stream->session) : 0;
    put(&stream->responses, message);
    system_signal(stream->caller_wake);
}

static void hang_up(struct stream *stream)
{
    if (stream->session)
        proxy_detach(stream->session);
    stream->session = NULL;
    stream->is_over = true;
}

/* A gateway pauses or drops a stream whose caller does not read. */
static void maybe_refuse_more(struct stream *stream)
{
    if (gateways_are_patient)
        return;
    if (one_in(400)) {
        respond(stream, (struct message){.kind = MESSAGE_LOST});
        hang_up(stream);
    } else if (one_in(12)) {
        stream->paused_until_ns = world.now_ns + random_below(one_in(4) ? 3 * SECOND : SECOND / 50);
        proxy_pause(stream->session, true);
    }
}

static void on_opened(void *owner, uint64_t session, uint64_t last_number)
{
    struct stream *stream = owner;
    stream->is_open = true;
    respond(stream,
            (struct message){.kind = MESSAGE_OPENED, .session = session, .number = last_number});
    maybe_refuse_more(stream);
}

static void forward(struct stream *stream, struct message message, struct span value)
{
    REQUIRE(stream->is_open, "SN1", "output is delivered before the session is confirmed");
    REQUIRE(stream->paused_until_ns == 0, "proxy", "a paused session gets output");
    memcpy(&message.receipt, value.data, lesser(value.length, sizeof(message.receipt)));
    message.length = value.length;
    respond(stream, message);
    maybe_refuse_more(stream);
}

static void on_reply(void *owner, uint64_t number, uint64_t offset, int error, struct span value)
{
    forward(
        owner,
        (struct message){.kind = MESSAGE_REPLY, .error = error, .number = number, .offset = offset},
        value);
}

static void on_event(void *owner, uint64_t offset, struct span key, struct span value)
{
    (void)key;
    forward(owner, (struct message){.kind = MESSAGE_EVENT, .offset = offset}, value);
}

static void on_ended(void *owner, int error, bool is_resumable, const char *why)
{
    paths_reached[PATH_remote_taken_over] += error == LEAT_EFENCEDOUT;
    paths_reached[PATH_remote_stalled] += error == LEAT_ENOLEADER;
    respond(owner, (struct message){.kind = is_resumable ? MESSAGE_LOST : MESSAGE_ENDED,
                                    .error = error,
                                    .why = why});
    hang_up(owner);
}

/* ---- the gateway's thread ---- */

/* False: the request has to wait. */
static bool take_request(struct stream *stream, const struct message *message)
{
    if (message->kind == MESSAGE_CALL) {
        const struct order *order = &message->call->order;
        int rc = proxy_call(stream->session, message->number, (struct span){order, sizeof(*order)},
                            order->deadline_ns);
        REQUIRE(rc == LEAT_OK || rc == LEAT_EAGAIN || message->call->has_ended, "proxy",
                "a call is refused with %s", leat_error_name(rc));
        return rc != LEAT_EAGAIN;
    }
    if (message->kind == MESSAGE_PING) {
        proxy_heard(stream->session);
        if (stream->is_open)
            respond(stream, *message);
    } else if (message->kind == MESSAGE_WINDOW) {
        proxy_widen(stream->session, message->number);
    } else if (message->kind == MESSAGE_END) {
        proxy_end(stream->session);
    } else {
        hang_up(stream);
    }
    return true;
}

static void serve(struct proxy *proxy, struct stream *stream)
{
    if (!stream->session &&
        proxy_attach(proxy, &stream->request, stream, &stream->session) != LEAT_OK) {
        respond(stream, (struct message){.kind = MESSAGE_LOST});
        hang_up(stream);
    }
    while (!stream->is_over && first(&stream->requests)) {
        const struct message message = *first(&stream->requests);
        if (!take_request(stream, &message))
            break;
        stream->requests.head_pos += sizeof(message);
    }
    if (!stream->is_over && stream->paused_until_ns != 0 &&
        world.now_ns >= stream->paused_until_ns) {
        stream->paused_until_ns = 0;
        proxy_pause(stream->session, false);
    }
}

static struct proxy *proxy_await(const struct gateway *gateway)
{
    static const struct proxy_handlers handlers = {on_opened, on_reply, on_event, on_ended, NULL};
    const char socket[] = {(char)('0' + gateway->node), 0};
    struct proxy *proxy;
    char why[256];
    while (proxy_open(socket, "ledger", &handlers, &proxy, why, sizeof(why)) != LEAT_OK)
        world_sleep(SECOND / 4);
    return proxy;
}

static void *gateway_run(void *context)
{
    struct gateway *gateway = context;
    struct proxy *proxy = proxy_await(gateway);
    for (;;) {
        front_serve(gateway);
        for (unsigned i = 0; i < gateway->stream_count; i++) {
            if (!gateway->streams[i]->is_over)
                serve(proxy, gateway->streams[i]);
        }
        uint64_t wait_ns = proxy_step(proxy);
        if (proxy_error(proxy) == LEAT_EROLLBACK) {
            proxy_close(proxy);
            proxy = proxy_await(gateway);
            continue;
        }
        REQUIRE(proxy_error(proxy) == LEAT_OK, "proxy", "it has failed");
        system_sleep(proxy_descriptor(proxy), gateway->wake, wait_ns);
    }
    return NULL;
}

void gateway_start(unsigned node)
{
    struct gateway *gateway = gateways[node] = calloc(1, sizeof(*gateway));
    gateway->node = node;
    gateway->wake = world_event();
    world_spawn(&gateway->program, gateway_run, gateway);
}
