/* SPDX-License-Identifier: Apache-2.0
 *
 * Whether the gateway can serve. One read barrier at a time probes a log. It passes only if the
 * node runs, the log has a majority, and the gateway has caught up. Its age is counted in ticks, so
 * a gateway that was stopped for a while does not blame the cluster.
 */
#include "gateway_private.h"

static struct leat_service *probed; /* NULL: the users' log */
static bool is_started, is_healthy, is_probing;
static uint64_t waited_ms;

bool gateway_is_healthy(void)
{
    return is_healthy;
}

const char *health_problem(void)
{
    if (!is_healthy)
        return GATEWAY_UNHEALTHY;
    return gateway_program->defect ? gateway_program->defect() : NULL;
}

uint64_t gateway_unhealthy_ms(void)
{
    return gateway_settings.unhealthy_ms;
}

void gateway_probe(struct leat_service *service)
{
    probed = service;
}

void gateway_probe_excuse(void)
{
    waited_ms = 0;
}

static void health_set(bool healthy)
{
    if (healthy == is_healthy || gateway_ending.wants_stop)
        return;
    is_healthy = healthy;
    gateway_say(healthy ? "healthy again" : "unhealthy: " GATEWAY_UNHEALTHY);
    if (gateway_program->health_changed)
        gateway_program->health_changed(healthy);
}

static void on_probed(void *user, int error)
{
    (void)user;
    is_probing = false;
    if (error == LEAT_OK) {
        waited_ms = 0;
        health_set(true);
    }
}

void health_start(void)
{
    is_started = is_healthy = true;
}

void health_tick(void)
{
    if (!is_started)
        return;
    if (waited_ms >= gateway_settings.unhealthy_ms)
        health_set(false);
    waited_ms += GATEWAY_TICK_MS;
    if (!is_probing)
        is_probing = (probed ? leat_service_read(probed, on_probed, NULL)
                             : gateway_users_read(on_probed, NULL)) == LEAT_OK;
}
