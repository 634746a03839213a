/* SPDX-License-Identifier: Apache-2.0
 *
 * An entry of the client's table of appends. append.c fills it, and results.c ends it. The client's
 * thread.
 *
 * An append has the ordinary end when the node answers that it is stored. Its entry then holds all
 * that its result needs, so it touches one cache line of the table from its start to its result.
 * Every other end (an error, a deadline, a fence, a transaction) writes a whole result into the
 * client's `outcomes`, at the same index.
 */
#ifndef LEAT_CLIENT_TABLE_H
#define LEAT_CLIENT_TABLE_H

#include <stdbool.h>
#include <stdint.h>

enum client_course {
    CLIENT_UNUSUAL,  /* its result is, or will be, in `outcomes` */
    CLIENT_ORDINARY, /* it has not ended, and may have the ordinary end */
    CLIENT_STORED,   /* it has had the ordinary end */
};

/* Who has an append's result. An awaited one is passed over by leat_poll, and keeps its place. */
enum client_taken { CLIENT_UNTAKEN, CLIENT_TAKEN, CLIENT_AWAITED };

/* An append from start until the node answered it and its result was taken. An append that ended
 * by its deadline stays until then: it must go into a new ring too, or the session has a gap. */
struct client_append {
    uint64_t sequence;
    uint64_t user; /* of a transaction's later part: the count of its first */
    union {
        uint64_t start_ns;
        uint64_t latency_ns; /* STORED */
    };
    union {
        uint64_t deadline_ns;
        uint64_t position; /* STORED */
    };
    union {
        struct {              /* until it is answered */
            uint32_t ring_at; /* its record's place in the current ring */
            uint32_t payload_bytes;
        };
        uint64_t offset;          /* STORED */
        uint64_t prepared_offset; /* of an answered part: the log's next offset at its vote */
    };
    uint64_t fence_epoch; /* FENCE: the epoch asked for; else 0 */
    uint32_t log_place;   /* in client.logs */
    uint32_t record_count;
    uint8_t level;  /* asked for; STORED: reached */
    uint8_t course; /* enum client_course */
    bool ended;     /* it has a result */
    bool answered;  /* the node is done with it */
    bool given_up;  /* with the session's end: never sent again */
    uint8_t taken;  /* enum client_taken */
    /* A transaction's first part has its result. The later ones begin as ended and taken. */
    uint8_t part;       /* its index plus one; 0: this is no part */
    uint8_t votes_left; /* of the first part */
};
_Static_assert(sizeof(struct client_append) == 64, "one cache line");

#endif
