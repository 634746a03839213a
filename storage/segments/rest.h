/* SPDX-License-Identifier: Apache-2.0
 *
 * The state behind storage/sparse.h. segments/rest.c is the worker's half, and background/rest.c
 * the background thread's.
 */
#ifndef LEAT_STORAGE_SEGMENTS_REST_H
#define LEAT_STORAGE_SEGMENTS_REST_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

/* A sparse log that grew by this much since its last rest gets segments ahead of need. */
#define REST_BUSY_BYTES (64u << 10)

struct log_rest {
    uint64_t freed_pos;   /* the arena lacks the bytes below */
    uint64_t rested_pos;  /* the log's end at its last rest */
    uint64_t asked_pos;   /* where the read-back in flight ends; 0: there is none */
    uint64_t asked_epoch; /* the cut epoch that compared_pos belongs to */
    /* The files equal the arena below. The background thread's while compare_end is set. */
    uint64_t compared_pos;
    /* The worker sets these two, and the background thread clears them when it is done. */
    _Atomic uint64_t compare_end;
    _Atomic uint64_t retract_pos; /* remove the segments that were prepared from here on */
    _Atomic bool is_resting;      /* worker writes */
    /* The arena as it lay when the read-back began. */
    uint32_t ring_blocks;
    const uint8_t *ring;
};

#endif
