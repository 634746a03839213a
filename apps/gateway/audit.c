/* SPDX-License-Identifier: Apache-2.0
 *
 * See gateway/audit.h.
 */
#include "gateway/audit.h"

#include <stdio.h>
#include <unistd.h>

#include "gateway_private.h"

static struct gateway_actor actor_of(const struct gateway_identity *identity)
{
    struct gateway_actor actor = {logs_is_operator(geteuid()),
                                  {.uid = gateway_identity_uid(identity)}};
    if (identity->is_user && gateway_identity_is_valid(identity))
        (void)snprintf(actor.user.login, sizeof(actor.user.login), "%s",
                       users_at(identity->slot)->record.name);
    return actor;
}

struct gateway_actor gateway_actor_of(const struct gateway_connection *connection)
{
    return connection ? actor_of(&connection->identity) : (struct gateway_actor){0};
}

int gateway_act(const struct gateway_actor *actor, int (*function)(void *context), void *context)
{
    return actor->is_named ? leat_act_for(&actor->user, function, context) : function(context);
}

void gateway_identity_refused(const struct gateway_identity *identity, const char *action,
                              const char *name)
{
    const struct gateway_actor actor = actor_of(identity);
    if (actor.is_named)
        refusals_add(&actor.user, action, name);
}

void gateway_refused(const struct gateway_connection *connection, const char *action,
                     const char *name)
{
    if (connection)
        gateway_identity_refused(&connection->identity, action, name);
}
