/* SPDX-License-Identifier: Apache-2.0
 *
 * The fake node and the one client that a test's start() makes, and their teardown.
 */
#ifndef LEAT_TESTS_ATTACHED_H
#define LEAT_TESTS_ATTACHED_H

#include "../unit_test.h"
#include "fake_node.h"

#define SECOND (1000 * FAKE_MS)

static struct fake_node *node;
static struct leat_client *client;

static inline int stop(void **state)
{
    (void)state;
    leat_detach(client);
    fake_node_stop(node);
    return 0;
}

#endif
