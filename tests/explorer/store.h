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

struct store {
    size_t state_bytes;
    struct visited visited;
    struct frontier now, next;
    size_t taken;   /* of `now` */
    unsigned depth; /* the layers that are finished */
};

double clock_seconds(void);
uint64_t state_hash(const void *state, size_t bytes);
void store_init(struct store *store, const void *start, size_t state_bytes, uint64_t hash);
/* Queues the state, unless one with this hash was added before. */
void store_add(struct store *store, const void *state, uint64_t hash, struct origin origin);
/* Takes the oldest queued state. False if the search is exhausted. */
bool store_take(struct store *store, void *ret_state, uint32_t *ret_id);
/* Writes the events that lead to the state taken last. Returns their number, below `room`. */
unsigned store_schedule(const struct store *store, uint32_t id, struct event *ret, unsigned room);
/* Returns the number of visited states. */
size_t store_free(struct store *store);

#endif
