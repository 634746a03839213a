/* SPDX-License-Identifier: Apache-2.0
 *
 * gRPC's health service. It needs no login, so it tells only of the gateway, and not of services.
 */
#include "grpc.h"
#include "health.pb-c.h"

#define SERVING_STATUS(name) GRPC__HEALTH__V1__HEALTH_CHECK_RESPONSE__SERVING_STATUS__##name

static struct streams watchers, unknown_watchers;

static void status_send(struct stream *stream, bool is_known)
{
    Grpc__Health__V1__HealthCheckResponse response = GRPC__HEALTH__V1__HEALTH_CHECK_RESPONSE__INIT;
    response.status = !is_known                                   ? SERVING_STATUS(SERVICE_UNKNOWN)
                      : gateway_is_healthy() && !grpc.is_stopping ? SERVING_STATUS(SERVING)
                                                                  : SERVING_STATUS(NOT_SERVING);
    stream_send(stream, &response.base);
}

void health_serve(struct stream *stream)
{
    const Grpc__Health__V1__HealthCheckRequest *request =
        stream_peek(stream, &grpc__health__v1__health_check_request__descriptor);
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
