/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The storage of a breadth-first search, for all models. Visited states are remembered by a 64-bit
 * hash only, so two different states could be taken for one: with n states the chance is about
 * n * n / 2^65, which is one in 370,000 for ten million. Each remembered state keeps its parent and
 * event for the schedule.
 */
#ifndef LEAT_EXPLORER_STORE_H
#define LEAT_EXPLORER_STORE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* other: the second node. choice: what else the event selects, such as a term or a position. */
struct event {
    uint8_t kind;
    uint8_t node;
    uint8_t other;
    uint8_t choice;
};

struct origin {
    uint32_t parent;
    struct event event;
};

struct frontier {
    uint8_t *bytes;
    uint32_t *ids;
    size_t count;
    size_t capacity;
};

struct visited {
    uint64_t *slots;
    uint64_t mask;
    struct origin *origins;
    size_t count;
    size_t capacity;
};

double clock_seconds(void);
uint64_t state_hash(const void *state, size_t bytes);
void visited_init(struct visited *visited);
/* Returns true if the state is new. */
bool visited_add(struct visited *visited, uint64_t hash, struct origin origin);
void frontier_push(struct frontier *frontier, const void *state, size_t bytes, uint32_t id);

#endif
