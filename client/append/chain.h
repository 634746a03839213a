/* SPDX-License-Identifier: Apache-2.0
 *
 * Chained conditions (LEAT_CHAINED). The client checks that an append continues its previous one.
 * The leader checks that it has stored that one.
 * Tests: tests/client/test_delivery.c, tests/sim/.
 */
#ifndef LEAT_CLIENT_CHAIN_H
#define LEAT_CLIENT_CHAIN_H

#include <stdbool.h>
#include <stdint.h>

struct client_log;

/* The client's newest conditional append to a log. */
struct client_chain {
    uint64_t sequence;   /* 0: none */
    uint64_t end_offset; /* behind its records, if they are stored */
};

/* Notes a conditional append that takes the next sequence. Returns its condition for the node. */
uint64_t client_chain_link(struct client_log *log, uint64_t condition, uint32_t record_count);

#endif
