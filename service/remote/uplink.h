/* SPDX-License-Identifier: Apache-2.0
 *
 * A gRPC connection to one gateway after another. Nothing here waits. Its owner repeats this:
 *
 *     uplink_receive(link, now_ns);
 *     take the streams' messages, and look at the streams that have ended;
 *     uplink_heed_retirement(link), unless it waits for its streams to end;
 *     if (link->error != LEAT_OK) release all streams, and uplink_drop(link, now_ns);
 *     if (uplink_is_up(link)) start streams, and add messages;
 *     uplink_flush(link);
 */
#ifndef LEAT_SERVICE_UPLINK_H
#define LEAT_SERVICE_UPLINK_H

#include <protobuf-c/protobuf-c.h>

#include "remote/transport.h"
#include "store/system.h"

#define UPLINK_MESSAGE_BYTES (8u << 20) /* the largest that it takes */
#define PREFIX_BYTES         5u         /* of a message: 1 if it is compressed, and its length */

struct uplink {
    const struct gateways *gateways;
    uint64_t patience_ns; /* for a sign of life, at first */
    bool is_wanted;       /* it connects */
    bool is_waiting;      /* for an answer, so it looks after the gateway's life more often */

    struct transport transport;
    struct nghttp2_session *http; /* NULL: there is no connection */
    uint64_t connections;
    const struct gateway_name *name; /* of the present or the last gateway */
    bool has_settings;               /* the gateway speaks HTTP/2, so a password may go there */
    bool has_more;                   /* to receive, whether or not the descriptor is readable */
    bool was_silent;                 /* a gateway of this round was given up for that alone */
    bool is_retired;                 /* by a GOAWAY, or because it has no stream ids left */
    unsigned endpoint;
    unsigned failures; /* connections in a row that have served nothing; the owner resets it */
    uint64_t retry_ns, heard_ns, asked_ns; /* asked_ns 0: no sign of life is awaited */

    int error; /* why it is to be dropped */
    char why[REMOTE_WHY_BYTES];
};

/* One call of a method. */
struct uplink_stream {
    int32_t id; /* 0: not started */
    bool is_unary, has_ended;
    bool was_ignored; /* HTTP/2 guarantees that the gateway has done nothing with it */
    int status;       /* of gRPC; -1: none has come */
    int error;        /* from the trailer leat-error; 0: none */
    struct queue unsent, received;
    size_t message_bytes;  /* that end `unsent`, of a message that is not complete */
    uint64_t credited_pos; /* of `received` */
    char *message;         /* of the status; may be NULL */
};

struct http_head {
    const char *path;
    const char *authorization; /* NULL: no login */
    const char *token;         /* NULL: none */
    uint64_t timeout_ns;       /* 0: none */
};

void uplink_init(struct uplink *link, const struct gateways *gateways, uint64_t patience_ns);
/* Connects if that is due, reads a bounded amount, and notices a gateway that is silent. */
void uplink_receive(struct uplink *link, uint64_t now_ns);
void uplink_flush(struct uplink *link);
/* Sets link->error, unless it has one. */
void uplink_fail(struct uplink *link, int error, const char *why);
/* Fails a link that has got a GOAWAY. Until then, its older streams go on. */
void uplink_heed_retirement(struct uplink *link);
void uplink_close(struct uplink *link);
/* Closes the connection too. The next one goes to the next gateway. */
void uplink_drop(struct uplink *link, uint64_t now_ns);
/* True if the last uplink_drop has ended a round in which every gateway has failed. */
bool uplink_has_tried_all(const struct uplink *link);
/* How often to double a time limit, because whole rounds of gateways have failed. */
unsigned uplink_doublings(const struct uplink *link);
/* Its descriptor goes to this place. */
void uplink_wait(const struct uplink *link, unsigned place, struct system_wait *wait);

static inline bool uplink_is_up(const struct uplink *link)
{
    return link->has_settings && !link->is_retired && link->error == LEAT_OK;
}

/* A unary stream ends with the one message that follows. These fail the link if memory runs
 * out. The stream must stay until it has ended, or until uplink_drop. */
void uplink_start(struct uplink *link, struct uplink_stream *stream, const struct http_head *head);
void uplink_send(struct uplink *link, struct uplink_stream *stream,
                 const ProtobufCMessage *message);
/* For a message in pieces: gives room for the next one, or NULL. End the message before a flush. */
uint8_t *uplink_reserve(struct uplink *link, struct uplink_stream *stream, size_t bytes);
void uplink_end_message(struct uplink *link, struct uplink_stream *stream);

/* This much of the room is used. */
static inline void uplink_commit(struct uplink_stream *stream, size_t bytes)
{
    stream->unsent.tail_pos += bytes;
    stream->message_bytes += bytes;
}

/* The next message, until the next uplink_receive. False: none is complete. */
bool uplink_take(struct uplink *link, struct uplink_stream *stream, struct span *ret_message);
/* For a stream that has ended. True: any gateway would give the same answer. */
bool uplink_stream_is_refused(const struct uplink_stream *stream);
int uplink_stream_error(const struct uplink_stream *stream);
const char *uplink_stream_why(const struct uplink_stream *stream);
void uplink_stream_release(struct uplink_stream *stream);

#endif
