/* SPDX-License-Identifier: Apache-2.0
 *
 * The control socket's server: one thread, poll(2) over the listening socket and all connections.
 * Checks peer credentials and every field, makes and seals the rings, passes commands to the
 * workers, detaches a client whose connection ends (killed at any point: its rings go back).
 */
#ifndef LEAT_NODE_CONTROL_H
#define LEAT_NODE_CONTROL_H

#include "commands.h"
#include "node/config.h"

struct node_control;

/* Could the socket be bound? Makes its directory, which may have lain in memory. Before anything of
 * the node's is opened, so that a start that is refused for it changes nothing. LEAT_OK or
 * LEAT_EINUSE, LEAT_ESYSTEM with one line in `error`. */
int node_control_look(const struct leat_config *config, char *error, unsigned error_bytes);

/* Binds the socket (replacing one that nobody listens on any more; one in use is refused), starts
 * the thread. `error`: one line. */
/* `queues`: one per worker of the configuration. */
int node_control_start(const struct leat_config *config, const struct leat_uuid *instance,
                       struct node_commands *const *queues, struct node_control **ret_control,
                       char *error, unsigned error_bytes);

/* From now on the control thread passes its warnings to `warn`. Called once. */
void node_control_warn_by(struct node_control *control, void (*warn)(void *, const char *),
                          void *context);

/* From now on audit lines go to `out`, unless log.audit takes them. Called once. */
struct node_logger;
void node_control_audit_to(struct node_control *control, struct node_logger *out);

/* Stops taking connections and closes every one: attached clients see LEAT_ECLOSED. The worker
 * must still be running (it confirms each DETACH). Removes the socket. */
void node_control_stop(struct node_control *control);

#endif
