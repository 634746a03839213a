/* SPDX-License-Identifier: Apache-2.0
 *
 * What tests of appends to a fake node have in common.
 */
#ifndef LEAT_TESTS_APPENDS_H
#define LEAT_TESTS_APPENDS_H

#include "../unit_test.h"
#include "fake_node.h"

#define SECOND (1000 * FAKE_MS)

static inline int start_node(void **state)
{
    *state = fake_node_start(true);
    return 0;
}

static inline int stop_node(void **state)
{
    fake_node_stop(*state);
    return 0;
}

static inline uint64_t start_append(struct leat_client *client, const char *text, enum leat_ack ack,
                                    uint64_t timeout_ns)
{
    uint64_t sequence = 0;
    int rc = leat_append_start(client, 1, text, strlen(text), ack, timeout_ns, 77, &sequence);
    if (rc != LEAT_OK)
        fail_msg("append: %s", leat_error_name(rc));
    return sequence;
}

static inline struct leat_result next_result(struct leat_client *client)
{
    struct leat_result result;
    memset(&result, 0, sizeof(result));
    int rc = leat_wait(client, &result, 1, 10 * SECOND);
    if (rc != 1)
        fail_msg("no result: %s", leat_error_name(rc));
    return result;
}

#define WITH_NODE(name) cmocka_unit_test_setup_teardown(name, start_node, stop_node)

#endif
