/* SPDX-License-Identifier: Apache-2.0
 *
 * An uplink's HTTP/2 and what lies below it. These functions fail the link where they return no
 * error. tests/service_sim has a model in their place.
 */
#ifndef LEAT_SERVICE_HTTP_H
#define LEAT_SERVICE_HTTP_H

#include "remote/uplink.h"

/* Sets link->http, which needs http_close also after an error. */
int http_open(struct uplink *link, const struct endpoint *endpoint, char *why);
void http_close(struct uplink *link);
/* Reads a bounded amount into the link and its streams. */
void http_read(struct uplink *link);
void http_flush(struct uplink *link);
bool http_ping(struct uplink *link); /* false: out of memory */

void http_start(struct uplink *link, struct uplink_stream *stream, const struct http_head *head);
/* The stream has more to send. */
void http_resume(struct uplink *link, const struct uplink_stream *stream);
/* Lets the gateway send this much more on the stream. */
void http_credit(struct uplink *link, const struct uplink_stream *stream, size_t bytes);

#endif
