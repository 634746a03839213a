/* SPDX-License-Identifier: Apache-2.0
 *
 * The connections, as the gateway library sees them.
 */
#ifndef LEAT_KAFKA_SESSION_H
#define LEAT_KAFKA_SESSION_H

#include "gateway.h"

void *session_open(struct gateway_connection *connection);
size_t session_input(void *session, const uint8_t *data, size_t length);
bool session_is_working(void *session);
size_t session_held_bytes(void *session);
void session_closed(void *session);

/* Closes the connections of a lease that has ended, and all of an unhealthy gateway (KF15). */
void sessions_review(void);

#endif
