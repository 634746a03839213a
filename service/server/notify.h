/* SPDX-License-Identifier: Apache-2.0
 *
 * What a live server does for the unit leat-service@.service, if $LEAT_NOTIFY is 1. See notify.c.
 */
#ifndef LEAT_SERVICE_NOTIFY_H
#define LEAT_SERVICE_NOTIFY_H

#include "leat/server.h"

void notify_take(struct leat_server *server, const struct leat_input *input);

/* For each input. One of these kinds comes first, and before anything that can take long. */
static inline void notify_input(struct leat_server *server, const struct leat_input *input)
{
    if (input->kind >= LEAT_INPUT_RESTORE && input->kind <= LEAT_INPUT_CONNECTION)
        notify_take(server, input);
}

/* The server has left its service. `why` may be NULL. After SIGTERM, this ends the process. */
void notify_end(struct leat_server *server, const char *why);

#endif
