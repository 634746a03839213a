/* SPDX-License-Identifier: Apache-2.0
 *
 * The server of /metrics and /health in leatd, the gateways and leat-keeper, and of leat top's
 * page, and Prometheus' text format. A process has one server, which answers one request at a time.
 */
#ifndef LEAT_BASE_HTTP_H
#define LEAT_BASE_HTTP_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/socket.h>

struct leat_http_request {
    const char *method, *path;
    const char *host;         /* the Host header; NULL: none */
    const char *content_type; /* of the answer */
};

struct leat_http {
    struct sockaddr_storage address;
    /* Each writes the body of an answer, and returns whether its status is 200 and not 503. */
    bool (*metrics)(const void *context, FILE *out);
    bool (*health)(const void *context, FILE *out);
    /* If set, it answers every request in their place, and returns the status. */
    unsigned (*route)(const void *context, struct leat_http_request *request, FILE *out);
    const char *const (*headers)[2]; /* of every answer, up to a NULL name; NULL: none */
    const void *context;
    bool is_dual_stack;    /* [::] takes IPv4 too */
    bool takes_any_method; /* and not only GET and HEAD */
};

/* Without `ret_descriptor` the server has its own thread. With it, call leat_http_run() when that
 * is readable, and every second. False: errno says why. */
bool leat_http_start(const struct leat_http *settings, int *ret_descriptor);
void leat_http_run(void);
void leat_http_stop(void);

/* A name that ends in _total is a counter's, and any other a gauge's. */
void leat_metric_family(FILE *out, const char *name, const char *help);
/* The family PREFIX_NAME with one sample. */
void leat_metric(FILE *out, const char *prefix, const char *name, const char *help, uint64_t value);

#endif
