/* SPDX-License-Identifier: Apache-2.0
 *
 * The state of the vote file.
 */
#ifndef LEAT_STORAGE_VOTES_VOTES_STATE_H
#define LEAT_STORAGE_VOTES_VOTES_STATE_H

#include "storage/format.h"

#define PIN_WRITE_NS 500000000ull

/* The log's row in the vote file. */
struct log_vote {
    uint32_t term;
    uint32_t voted_for;
    uint64_t seq; /* the highest asked for */
    bool wanted;  /* waits for the next round */
    bool flying;
    bool report; /* round done, not reported yet */
    uint64_t flying_seq;
    struct leat_vote_replica replica;
    uint64_t name_round; /* a new log is not journalled before this round is in both slots */
};

/* The vote file (votes.c). */
struct storage_votes {
    uint8_t *slot;  /* the image being written */
    unsigned stage; /* 0: none in flight, 1: a round's first slot, 2: its second one */
    uint32_t first; /* the slot that rounds begin with: not the one that was read at open */
    uint32_t bytes;
    uint32_t slot_bytes; /* in the file */
    uint64_t sequence;
    uint64_t sequence_written;
    unsigned wanted; /* logs that wait for a round */
    unsigned to_report;
    struct leat_peer_pin pins[LEAT_NODES_MAX];
    unsigned pin_count;
    struct leat_peer_pin pins_written[LEAT_NODES_MAX]; /* as in both slots */
    unsigned pins_written_count;
    bool pins_changed;
    uint64_t pins_changed_ns;
    uint64_t issued_ns;
};

#endif
