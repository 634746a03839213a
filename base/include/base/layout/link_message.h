/* SPDX-License-Identifier: Apache-2.0
 *
 * What the two ends of a link say to each other (replication/link.h). The wire carries the same
 * bytes. Sequences wrap.
 */
#ifndef LEAT_BASE_LINK_MESSAGE_H
#define LEAT_BASE_LINK_MESSAGE_H

#include <stdint.h>

enum leat_link_flag {
    LEAT_LINK_RELIABLE = 1, /* `sequence` is set: the message is repaired, and taken in order */
    LEAT_LINK_ASKS = 2,     /* acknowledge in this pass */
    LEAT_LINK_AGAIN = 4,    /* a repair */
    LEAT_LINK_ACKS = 8,     /* `acked` is set */
    LEAT_LINK_PING = 16,    /* send a report in this pass */
};

/* Ends the body of a message. */
struct leat_link_trailer {
    uint32_t sequence;
    uint32_t floor; /* the sender will repair nothing below it */
    uint32_t acked; /* the next sequence that the sender takes from the receiver */
    uint32_t flags; /* enum leat_link_flag */
};
_Static_assert(sizeof(struct leat_link_trailer) == 16, "no padding");

#define LEAT_LINK_REPORT_WORDS 48u /* fit the shortest datagram */

/* Followed by 64-bit words with a bit for each sequence that waits behind a gap. The first word
 * holds the bit of the trailer's `acked`. */
struct leat_link_report {
    uint32_t newest;     /* the low half of the highest message number that has arrived */
    uint32_t duplicates; /* repairs that were not needed, since the last report */
};
_Static_assert(sizeof(struct leat_link_report) == 8, "no padding");

#endif
