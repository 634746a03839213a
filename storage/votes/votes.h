/* SPDX-License-Identifier: Apache-2.0
 *
 * Reading and writing the vote file.
 */
#ifndef LEAT_STORAGE_VOTES_VOTES_H
#define LEAT_STORAGE_VOTES_VOTES_H

#include "storage/storage.h"

/* votes.c */
struct vote_state {
    struct leat_vote_slot head;
    struct leat_peer_pin pins[LEAT_NODES_MAX];
    struct leat_vote votes[LEAT_LOGS_MAX];
    struct leat_vote_replica replicas[LEAT_LOGS_MAX]; /* zero in version 8 */
    struct leat_vote_witness witness;                 /* as decoded; zero: the slot has none */
};
uint32_t votes_encode(uint8_t *slot_bytes, const struct vote_state *state, uint32_t slot);
/* Of a slot of the smallest size. */
bool votes_decode(const uint8_t *slot_bytes, uint32_t slot, const struct leat_uuid *node,
                  struct vote_state *ret_state);
int votes_read(struct leat_storage *storage, char *error, unsigned error_bytes);
/* The least time between two rounds, each of which goes over all logs. */
uint64_t votes_pace_ns(const struct leat_storage *storage);
void votes_issue(struct leat_storage *storage, uint64_t now_ns);
void votes_written(struct leat_storage *storage);
unsigned votes_report(struct leat_storage *storage, struct leat_storage_event *events,
                      unsigned max);

#endif
