/* SPDX-License-Identifier: Apache-2.0
 *
 * gRPC's health service. It needs no login, so it tells only of the gateway, and not of services.
 */
#include "grpc.h"
#include "health.pb-c.h"

static struct streams watchers, unknown_watchers;

static void status_send(struct stream *stream, bool is_known)
{
    Health__Response response = HEALTH__RESPONSE__INIT;
    response.status = !is_known ? HEALTH__RESPONSE__STATUS__SERVICE_UNKNOWN
                      : gateway_is_healthy() && !grpc.is_stopping
                          ? HEALTH__RESPONSE__STATUS__SERVING
                          : HEALTH__RESPONSE__STATUS__NOT_SERVING;
    stream_send(stream, &response.base);
}

void health_serve(struct stream *stream)
{
    const Health__Request *request = stream_peek(stream, &health__request__descriptor);
    if (!request)
        return;
    bool is_known = !request->service[0] || strcmp(request->service, "leat.v1.Services") == 0;
    if (stream->head.method == METHOD_WATCH) {
        status_send(stream, is_known);
        stream_ignore_input(stream);
        stream->patience_ms = NEVER;
        stream_park(stream, is_known ? &watchers : &unknown_watchers);
    } else if (is_known) {
        status_send(stream, true);
        stream_succeed(stream);
    } else {
        stream_refuse(stream, LEAT_ENOTFOUND, "ask for the empty name, or for leat.v1.Services");
    }
}

void health_publish(void)
{
    struct stream *stream;
    for (stream = watchers.first; stream; stream = stream->queue_next)
        status_send(stream, true);
    while (grpc.is_stopping && (stream = watchers.first ? watchers.first : unknown_watchers.first))
        stream_refuse(stream, LEAT_ECLOSED, "the gateway stops");
}
