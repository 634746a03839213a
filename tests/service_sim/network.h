/* SPDX-License-Identifier: Apache-2.0
 *
 * The connections of the real remote caller. network.c stands in for service/remote/http.h and
 * gateways.h, and front.c is the gateway's end. It speaks the real messages of both methods, and
 * turns each session into a stream of gateways.h.
 *
 * A gateway's address is its node's digit, and a login's name is its uid.
 */
#ifndef SERVICE_SIM_NETWORK_H
#define SERVICE_SIM_NETWORK_H

#include "gateways.h"
#include "remote/uplink.h"

#define HTTP_WINDOW_BYTES 700u /* in each direction */
#define FRONT_SLOTS       16u

struct connection {
    struct connection *next; /* of its gateway */
    struct gateway *gateway;
    int descriptor;
    struct queue requests, responses;
    bool has_ping, has_pong; /* the first stands for the settings */
    bool is_closed;          /* by the caller */
    bool is_lost;            /* nothing arrives any more, and nobody is told */
    /* Its one stream: */
    struct uplink_stream *stream;
    bool is_shared, has_ended;
    uint32_t user;
    uint64_t token;
    size_t window_bytes; /* for responses */
    int status, error;
    struct stream *slots[FRONT_SLOTS];
    bool answers_early;
};

struct network {
    bool has_proxy;        /* which answers the pings for a gateway that hangs */
    unsigned old_node;     /* from 1: its gateway is of release 0.5; 0: none is */
    unsigned moved_by;     /* a name now resolves to the node that many further on */
    uint32_t refused_user; /* whose resumes meet a limit at every gateway; 0: none */
    uint64_t connections;
};

extern struct network network;

/* On the gateway's thread: serves its connections as far as they can go. */
void front_serve(struct gateway *gateway);

#endif
