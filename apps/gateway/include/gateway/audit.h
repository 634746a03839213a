/* SPDX-License-Identifier: Apache-2.0
 *
 * Names a gateway's users in the node's audit log. A gateway that is neither root nor the node's
 * user cannot, and these functions then add nothing to it. Tests: tests/apps/test_gateway_audit.py.
 */
#ifndef LEAT_GATEWAY_AUDIT_H
#define LEAT_GATEWAY_AUDIT_H

#include "gateway.h"
#include "leat/owner.h"

struct gateway_actor {
    bool is_named;
    struct leat_actor user;
};

/* `connection` may be NULL. */
struct gateway_actor gateway_actor_of(const struct gateway_connection *connection);
/* leat_act_for. Any thread. */
int gateway_act(const struct gateway_actor *actor, int (*function)(void *context), void *context);

/* Records a refusal for a lack of rights, without waiting. `connection` and `name` may be NULL. */
void gateway_refused(const struct gateway_connection *connection, const char *action,
                     const char *name);
void gateway_identity_refused(const struct gateway_identity *identity, const char *action,
                              const char *name);

#endif
