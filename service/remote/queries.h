/* SPDX-License-Identifier: Apache-2.0
 *
 * A remote caller's queries. Each is a unary request, which goes to the next gateway if this one
 * fails or has no process on its node. They have a connection of their own, so that the session
 * stays where it is meanwhile. Answers come in the order of the queries. Nothing here waits.
 *
 * A query may end the process that runs it, so it must not visit one process after another (SQ4).
 * The gateway refuses a query whose process has died. If the gateway leaves the outcome unknown,
 * the query is *lost*. That is usually the gateway's own fault, so it is sent once more.
 */
#ifndef LEAT_SERVICE_REMOTE_QUERIES_H
#define LEAT_SERVICE_REMOTE_QUERIES_H

#include "remote/uplink.h"

struct remote_query;

struct remote_queries {
    struct uplink link;
    /* The owner sets these, and keeps the string. `value` is the answer, or why there is none. */
    char *service;
    void *owner;
    void (*answer)(void *owner, int error, struct span value);

    struct remote_query *first, *last;
    struct remote_query *unstarted; /* the first that is not on the present connection */
    uint64_t started;               /* how many precede it */
    bool has_answered;              /* the present connection */
    size_t bytes;
    int error; /* the most telling failure of this round of gateways */
    char why[REMOTE_WHY_BYTES];
};

/* Copies a query, and its login if it has one. Errors: ETOOBIG, ENOMEM, EAGAIN (many bytes wait).
 */
int remote_queries_add(struct remote_queries *queries, struct span value, const char *authorization,
                       uint64_t deadline_ns);
/* Runs the handler, and moves to the next gateway if this one has failed. */
void remote_queries_receive(struct remote_queries *queries, uint64_t now_ns);
void remote_queries_send(struct remote_queries *queries, uint64_t now_ns);
/* For both of these. It takes the second descriptor's place. */
void remote_queries_wait(const struct remote_queries *queries, struct system_wait *wait);
void remote_queries_release(struct remote_queries *queries);

#endif
