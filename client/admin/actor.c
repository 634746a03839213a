/* SPDX-License-Identifier: Apache-2.0
 *
 * Tells the node for whom a gateway acts. Each thread and each task has its own actor.
 * Tests: tests/apps/test_gateway_audit.py.
 */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "client_private.h"
#include "leat/owner.h"

static const struct leat_actor **actor_place(void)
{
    static _Thread_local const struct leat_actor *of_thread;
    struct client_task *task = client_task_current();
    return task ? &task->actor : &of_thread;
}

static struct leat_control_actor request_of(const struct leat_actor *actor)
{
    struct leat_control_actor request = {client_request(LEAT_CONTROL_ACTOR, 0), .uid = actor->uid};
    _Static_assert(sizeof(request.login) == sizeof(actor->login), "it is copied whole");
    memcpy(request.login, actor->login, sizeof(request.login));
    return request;
}

/* Returns the connection. */
static int actor_send(const char *socket, const struct leat_control_actor *request)
{
    struct client_reply reply;
    int descriptor = client_connect_node(socket);
    if (descriptor < 0)
        return descriptor;
    int rc = client_exchange(descriptor, &request->head, &reply, NULL, CLIENT_ATTACH_NS);
    if (rc == LEAT_OK) {
        client_reply_close(&reply);
        rc = reply.head.error;
    }
    if (rc == LEAT_OK)
        return descriptor;
    close(descriptor);
    return rc;
}

int client_connect_acting(const char *socket)
{
    const struct leat_actor *actor = *actor_place();
    if (!actor)
        return client_connect_node(socket);
    const struct leat_control_actor request = request_of(actor);
    int descriptor = actor_send(socket, &request);
    return descriptor == LEAT_EPROTO ? client_connect_node(socket) : descriptor; /* a node of 0.6 */
}

int leat_act_for(const struct leat_actor *actor, int (*function)(void *context), void *context)
{
    const struct leat_actor **place = actor_place(), *outer = *place;
    *place = actor;
    int rc = function(context);
    *place = outer;
    return rc;
}

int leat_audit_refusal(const char *socket, const struct leat_actor *actor, const char *action,
                       const char *name, uint32_t count)
{
    struct leat_control_actor request = request_of(actor);
    if (!action[0])
        return LEAT_EINVAL;
    request.count = count;
    (void)snprintf(request.action, sizeof(request.action), "%s", action);
    (void)snprintf(request.name, sizeof(request.name), "%s", name ? name : "");
    int descriptor = actor_send(socket, &request);
    if (descriptor < 0)
        return descriptor;
    close(descriptor);
    return LEAT_OK;
}
