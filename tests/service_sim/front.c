/* SPDX-License-Identifier: Apache-2.0
 *
 * The gateway's end of the real remote caller's connections. See network.h. A session's token is
 * its id. A resume without it must wait for the password's hash, which takes longer than any
 * timeout.
 */
#include <endian.h>
#include <inttypes.h>
#include <stdio.h>

#include "leat.pb-c.h"
#include "network.h"
#include "remote/entries.h"

#define GRPC_ABORTED       10
#define GRPC_UNIMPLEMENTED 12
#define VALUE_BYTES        128u

static bool is_old(const struct connection *connection)
{
    return connection->gateway->node + 1 == network.old_node;
}

/* ---- responses ---- */

static uint8_t *response_add(struct connection *connection, size_t bytes)
{
    const uint32_t length = htobe32((uint32_t)bytes);
    uint8_t *room = queue_add_exactly(&connection->responses, PREFIX_BYTES + bytes);
    room[0] = 0;
    system_signal(connection->descriptor);
    return span_put(room + 1, (struct span){&length, sizeof(length)});
}

static void connection_end(struct connection *connection, int status, int error)
{
    connection->has_ended = true;
    connection->status = status;
    connection->error = error;
    system_signal(connection->descriptor);
    for (unsigned slot = 0; slot < FRONT_SLOTS; slot++) {
        if (connection->slots[slot])
            stream_send(connection->slots[slot], (struct message){.kind = MESSAGE_CANCEL});
        connection->slots[slot] = NULL;
    }
}

static void respond_alone(struct connection *connection, const struct output_entry *output,
                          Leat__V1__Opened *opened, Leat__V1__Closed *closed)
{
    Leat__V1__SessionResponse response = LEAT__V1__SESSION_RESPONSE__INIT;
    Leat__V1__Replies replies = LEAT__V1__REPLIES__INIT;
    Leat__V1__Event event = LEAT__V1__EVENT__INIT;
    event.data = (ProtobufCBinaryData){output->body.length, (uint8_t *)output->body.data};
    event.offset = replies.first_offset = output->position - 1;
    replies.first_number = output->number;
    replies.outcome = outcome_of_error(output->error);
    replies.n_data = 1;
    replies.data = &event.data;
    response.position = output->position;
    /* The kinds have the same order in both methods. */
    response.kind_case = output->kind != OUTPUT_POSITION ? output->kind - 1 : 0;
    response.opened = output->kind == OUTPUT_OPENED  ? opened
                      : output->kind == OUTPUT_REPLY ? (void *)&replies
                      : output->kind == OUTPUT_EVENT ? (void *)&event
                                                     : (void *)closed;
    if (output->kind == OUTPUT_CLOSED && closed->can_resume) {
        connection_end(connection, GRPC_ABORTED, closed->error);
        return;
    }
    leat__v1__session_response__pack(
        &response,
        response_add(connection, leat__v1__session_response__get_packed_size(&response)));
    if (output->kind == OUTPUT_CLOSED)
        connection_end(connection, 0, LEAT_OK);
}

static void respond_shared(struct connection *connection, struct output_entry output,
                           const Leat__V1__Opened *opened, const Leat__V1__Closed *closed)
{
    uint8_t body[4 * VALUE_BYTES], entry[ENTRY_HEAD_BYTES + sizeof(body)];
    if (output.kind == OUTPUT_OPENED)
        output.body = (struct span){body, leat__v1__opened__pack(opened, body)};
    if (output.kind == OUTPUT_CLOSED)
        output.body = (struct span){body, leat__v1__closed__pack(closed, body)};
    size_t bytes = (size_t)(output_put(entry, &output) - entry);
    memcpy(response_add(connection, bytes), entry, bytes);
}

static void respond(struct connection *connection, unsigned slot, const struct message *message)
{
    static const enum output_kind kinds[] = {[MESSAGE_OPENED] = OUTPUT_OPENED,
                                             [MESSAGE_REPLY] = OUTPUT_REPLY,
                                             [MESSAGE_EVENT] = OUTPUT_EVENT,
                                             [MESSAGE_ENDED] = OUTPUT_CLOSED,
                                             [MESSAGE_LOST] = OUTPUT_CLOSED};
    Leat__V1__Opened opened = LEAT__V1__OPENED__INIT;
    Leat__V1__Closed closed = LEAT__V1__CLOSED__INIT;
    uint8_t value[VALUE_BYTES] = {0};
    char token[24];
    bool has_data = message->kind == MESSAGE_REPLY || message->kind == MESSAGE_EVENT;
    const struct output_entry output = {
        .kind = kinds[message->kind],
        .error = message->kind == MESSAGE_REPLY ? message->error : LEAT_OK,
        .slot = slot,
        .position = has_data ? message->offset + 1 : message->position,
        .number = message->number,
        .body = {memcpy(value, &message->receipt, sizeof(message->receipt)), message->length}};
    snprintf(token, sizeof(token), "%" PRIu64, message->session);
    opened.session = message->session;
    opened.last_number = message->number;
    opened.token = connection->slots[slot]->request.session == 0 ? token : opened.token;
    closed.error = message->error;
    closed.reason = message->why ? (char *)message->why : closed.reason;
    closed.can_resume = message->kind == MESSAGE_LOST;
    if (output.kind == OUTPUT_CLOSED)
        connection->slots[slot] = NULL;
    paths_reached[PATH_slot_taken_over] += connection->is_shared && closed.error == LEAT_EFENCEDOUT;
    if (connection->is_shared)
        respond_shared(connection, output, &opened, &closed);
    else
        respond_alone(connection, &output, &opened, &closed);
}

/* ---- requests ---- */

static void take_open(struct connection *connection, unsigned slot, const Leat__V1__Open *open,
                      uint32_t user, uint64_t token, uint64_t window)
{
    const struct proxy_request request = {.user = user,
                                          .wants_events = open->events,
                                          .label = {"trader", strlen("trader")},
                                          .timeout_ns = open->timeout_ns,
                                          .session = open->session,
                                          .position = open->position,
                                          .window = window};
    REQUIRE(!connection->slots[slot], "SN5", "a slot is attached twice");
    REQUIRE(token == open->session, "SN6", "a resume has to wait for its password's hash");
    connection->answers_early =
        (connection->is_shared || open->answers_early) && !is_old(connection);
    if (open->session != 0 && user == network.refused_user) {
        static struct stream refused;
        connection->slots[slot] = &refused;
        respond(connection, slot, &(struct message){.kind = MESSAGE_LOST, .error = LEAT_ESESSIONS});
        return;
    }
    connection->slots[slot] =
        stream_open(connection->gateway->node, request, connection->gateway->wake);
    if (open->session != 0 && one_in(12)) { /* as from a stream that the caller has given up */
        struct stream *late =
            stream_open((unsigned)random_below(NODES), request, connection->gateway->wake);
        late->request.window = 1;
    }
}

static void take_call(struct stream *stream, uint64_t number, struct span data,
                      uint64_t deadline_ns)
{
    struct order order;
    REQUIRE(data.length == sizeof(order), "SN2", "a call has %zu bytes", data.length);
    memcpy(&order, data.data, sizeof(order));
    REQUIRE(order.deadline_ns == deadline_ns, "SN2", "a call has another one's deadline");
    stream_send(
        stream,
        (struct message){.kind = MESSAGE_CALL, .number = number, .call = &calls.items[order.id]});
}

static void take_inputs(struct connection *connection, struct wire wire)
{
    struct input_entry input;
    for (int rc; (rc = input_take(&wire, &input)) != 0;) {
        REQUIRE(rc == 1 && input.slot < FRONT_SLOTS, "SN5", "a request is malformed");
        struct stream *stream = connection->slots[input.slot];
        if (input.kind == INPUT_ATTACH) {
            Leat__V1__Attach *attach =
                leat__v1__attach__unpack(NULL, input.body.length, input.body.data);
            take_open(connection, (unsigned)input.slot, attach->open,
                      (uint32_t)strtoul(attach->user, NULL, 10), strtoull(attach->token, NULL, 10),
                      attach->window);
            leat__v1__attach__free_unpacked(attach, NULL);
        } else if (stream && input.kind == INPUT_CALL) {
            take_call(stream, input.number, input.body, input.deadline_ns);
        } else if (stream) {
            stream_send(stream, (struct message){.kind = input.kind == INPUT_WINDOW ? MESSAGE_WINDOW
                                                                                    : MESSAGE_END,
                                                 .number = input.number});
        }
    }
}

static void take_request_alone(struct connection *connection, struct span message)
{
    Leat__V1__SessionRequest *request =
        leat__v1__session_request__unpack(NULL, message.length, message.data);
    if (request->open)
        take_open(connection, 0, request->open, connection->user, connection->token, 0);
    for (size_t i = 0; i < request->n_calls; i++)
        take_call(connection->slots[0], request->first_number + i,
                  (struct span){request->calls[i].data, request->calls[i].len},
                  request->deadline_ns);
    if (request->close)
        stream_send(connection->slots[0], (struct message){.kind = MESSAGE_END});
    leat__v1__session_request__free_unpacked(request, NULL);
}

/* A call is a sign of life for its own session, and here only an empty request is one for all. */
static void take_request(struct connection *connection, struct span message)
{
    for (unsigned slot = 0; slot < FRONT_SLOTS && message.length == 0; slot++) {
        if (connection->slots[slot])
            stream_send(connection->slots[slot], (struct message){.kind = MESSAGE_PING});
    }
    if (message.length == 0 && connection->answers_early)
        (void)response_add(connection, 0);
    if (connection->is_shared && is_old(connection))
        connection_end(connection, GRPC_UNIMPLEMENTED, LEAT_OK);
    else if (connection->is_shared)
        take_inputs(connection, wire_of(message));
    else
        take_request_alone(connection, message);
}

/* ---- the turn ---- */

static bool request_next(struct queue *requests, struct span *ret_message)
{
    uint32_t length;
    if (queue_bytes(requests) < PREFIX_BYTES)
        return false;
    const uint8_t *prefix = queue_at(requests, requests->head_pos);
    memcpy(&length, prefix + 1, sizeof(length));
    *ret_message = (struct span){prefix + PREFIX_BYTES, be32toh(length)};
    REQUIRE(ret_message->length + PREFIX_BYTES <= HTTP_WINDOW_BYTES, "model", "a request is large");
    if (queue_bytes(requests) < PREFIX_BYTES + ret_message->length)
        return false;
    requests->head_pos += PREFIX_BYTES + ret_message->length;
    return true;
}

static void connection_serve(struct connection *connection)
{
    struct message message;
    struct span request;
    if (connection->has_ping || queue_bytes(&connection->requests) == HTTP_WINDOW_BYTES)
        system_signal(connection->descriptor);
    connection->has_pong |= connection->has_ping;
    connection->has_ping = false;
    while (!connection->has_ended && request_next(&connection->requests, &request))
        take_request(connection, request);
    for (unsigned slot = 0; slot < FRONT_SLOTS; slot++) {
        while (connection->slots[slot] && stream_receive(connection->slots[slot], &message))
            respond(connection, slot, &message);
    }
    if (connection->is_closed)
        connection_end(connection, GRPC_ABORTED, LEAT_OK);
}

void front_serve(struct gateway *gateway)
{
    for (struct connection **link = &gateway->connections, *connection; (connection = *link);) {
        if (!connection->is_lost)
            connection_serve(connection);
        if (connection->is_closed)
            *link = connection->next;
        else
            link = &connection->next;
    }
}
