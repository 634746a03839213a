/* SPDX-License-Identifier: Apache-2.0
 *
 * Chained conditions (LEAT_CHAINED). The client checks that an append continues its previous one.
 * The leader checks that it has stored that one. An older leader cannot, and would refuse every
 * chained append. The client then waits for each answer, and sends a plain condition.
 * Tests: tests/client/test_delivery.c, tests/sim/.
 */
#ifndef LEAT_CLIENT_CHAIN_H
#define LEAT_CLIENT_CHAIN_H

#include <stdbool.h>
#include <stdint.h>

struct client_log;
struct leat_client;

/* The client's newest conditional append to a log. */
struct client_chain {
    uint64_t sequence;   /* 0: none */
    uint64_t end_offset; /* behind its records, if they are stored */
    uint64_t asked_ns;   /* when it last had the node asked about chains */
    bool is_answered, is_stored;
};

/* For a conditional append. LEAT_EAGAIN: it must wait for its predecessor's answer. */
int client_chain_admit(const struct leat_client *client, struct client_log *log,
                       uint64_t condition);
/* Notes a conditional append that takes the next sequence. Returns its condition for the node. */
uint64_t client_chain_link(const struct leat_client *client, struct client_log *log,
                           uint64_t condition, uint32_t record_count);

#endif
