/* SPDX-License-Identifier: Apache-2.0
 *
 * Processes that use libleat: clients that append, and an operator.
 */
#ifndef LEAT_SIM_CLIENT_H
#define LEAT_SIM_CLIENT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/local/ring.h"

/* By the draw: their processes start, and start again when they die. */
void clients_begin(void);
/* Every process of a client on that host is dead. */
void clients_host_down(unsigned host);
/* These return whether there was one to do it. */
bool clients_kill_one(void);
bool clients_switch_one(void);
/* It starts no append until then. */
bool clients_rest_one(uint64_t until_ns);
bool clients_fence_one(void);
const struct sim_client *clients_dishonest(void);
/* The dishonest client writes what it likes into the words and records that it shares with its
 * node. */
bool clients_scribble_one(void);
/* This client has kept one connection since before its first append. */
bool clients_stayed(const struct leat_uuid *id, unsigned *ret_node);
/* How many hold rings of this node. */
unsigned clients_attached(unsigned node);
/* All append ten times as often until then. */
void clients_rush(uint64_t until_ns);
/* The clients of that node start so many appends at once, beside those of the draw. */
void clients_burst(unsigned node, uint64_t count);
/* Its node refuses to start, and will not be replaced. */
void clients_leave(unsigned node);
/* A node is about to load that: if it is the dishonest client's, now and then it changes it. */
bool clients_scribble_word(const struct leat_ring_word *word);
bool clients_scribble_record(const uint8_t *bytes);
/* A changed bit can make a valid append to a topic's log, whose checks know only the records of the
 * topic's own programs. Such a record is turned to a log that does not exist. */
void clients_confine_record(const uint8_t *bytes);
/* True when all appends of the draw were started and have ended. */
bool clients_are_done(void);
/* What each waits for. */
void clients_trace(void);
/* Start what is left at once: the faults are over. Over slow links it is less. */
void clients_hurry(void);
/* Who is attached appends once more to each log; clients_are_done() waits for it. `is_excused`
 * names the appends to leave out, and may be NULL. */
void clients_close(bool (*is_excused)(unsigned node, uint32_t log));
void clients_stop(void);

enum operator_wish {
    OPERATOR_CREATE_LOGS,
    OPERATOR_TRANSFER,
    OPERATOR_TRIM,
    OPERATOR_TAIL,
    OPERATOR_CLOSE_SESSION,
    OPERATOR_ACCEPT_AMNESIA,
    OPERATOR_ACCEPT_UNCERTAINTY,
};
/* A process of its own on a host; it gives up when the node does not answer. */
void operator_wish(enum operator_wish wish, unsigned node, uint32_t log, uint64_t argument);
void operators_begin(void);
/* With a small ring; NULL: the node does not answer. */
struct leat_client *operator_attach(const char *socket);
/* One durable record that the ledger does not know; false: it was not acknowledged. */
bool operator_append(const char *socket, uint32_t log);
/* All logs were made, as far as that goes. */
bool operators_are_done(void);

#endif
