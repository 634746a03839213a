/* SPDX-License-Identifier: Apache-2.0
 *
 * Gateways on the real proxy, and the streams between them and remote callers. A stream loses and
 * reorders nothing, but either side may never learn that the other has left.
 */
#ifndef SERVICE_SIM_GATEWAYS_H
#define SERVICE_SIM_GATEWAYS_H

#include "actors.h"
#include "machine/queue.h"
#include "proxy/proxy.h"

#define STREAMS_MAX 4096u /* in a gateway's life */

enum message_kind {
    /* To the gateway: */
    MESSAGE_CALL,
    MESSAGE_PING, /* and back */
    MESSAGE_END,
    MESSAGE_CANCEL,
    MESSAGE_WINDOW,
    /* To the caller: */
    MESSAGE_OPENED,
    MESSAGE_REPLY,
    MESSAGE_EVENT,
    MESSAGE_ENDED,
    MESSAGE_LOST, /* the session can be resumed */
};

struct message {
    enum message_kind kind;
    int error;
    uint64_t number, session, position, offset;
    struct call *call;
    struct receipt receipt;
    size_t length; /* of the value that begins with it */
    const char *why;
};

struct stream {
    struct gateway *gateway;
    struct proxy_request request;
    struct queue requests, responses;
    int caller_wake;
    /* The gateway's: */
    struct proxy_session *session;
    bool is_open, is_over;
    uint64_t paused_until_ns; /* 0: its delivery is not paused */
};

struct gateway {
    struct program program;
    unsigned node;
    int wake;
    struct stream *streams[STREAMS_MAX];
    unsigned stream_count;
    struct connection *connections; /* network.h */
};

extern struct gateway *gateways[NODES]; /* the latest on each node */
extern bool gateways_are_patient;       /* they pause and drop no stream */

void gateway_start(unsigned node);
struct stream *stream_open(unsigned node, struct proxy_request request, int caller_wake);
void stream_send(struct stream *stream, struct message message);
/* False: there is none. */
bool stream_receive(struct stream *stream, struct message *ret_message);

#endif
