/* SPDX-License-Identifier: Apache-2.0
 *
 * Judges the rate of one direction of a link, or a disk, from samples (docs/internals/fitness.md).
 * Slowness is relative: it needs a reference, which is the best figure that any node reports. Pure.
 * Tests: tests/replication/test_fitness.c, tests/sim/test_sick.py.
 */
#ifndef LEAT_REPLICATION_FITNESS_H
#define LEAT_REPLICATION_FITNESS_H

#include <stdbool.h>
#include <stdint.h>

#define LEAT_FITNESS_SAMPLES 4u /* in a row change a rating */
#define LEAT_FITNESS_TIMES   4u /* worse than the reference is bad; half of that is good again */

#define LEAT_TRAIN_UNIT_BYTES    (32u << 10) /* a train's time is scaled to it */
#define LEAT_TRAIN_BYTES_MAX     (48u << 10)
#define LEAT_TRAIN_DATAGRAMS_MIN 4u

enum leat_link_trouble {
    LEAT_TROUBLE_CUT = 1,
    LEAT_TROUBLE_SLOW = 2,
    LEAT_TROUBLE_LOSSY = 4,
    LEAT_TROUBLE_SMALL_MTU = 8,
    LEAT_TROUBLE_NAMED = 15,    /* the causes that health lists as problems */
    LEAT_TROUBLE_AVOID = 16,    /* its estimate is troubled */
    LEAT_TROUBLE_NO_RELAY = 64, /* the peer has sent no probe, or the link lacks encryption */
    LEAT_TROUBLE_LATE = 256,    /* its round trip has more than doubled */
    LEAT_TROUBLE_FLAPPING = 512,
    LEAT_TROUBLE_LIMITED = 1024, /* it loses more than the link layer tolerates */
    LEAT_TROUBLE_WARNED = 1792,  /* the causes of which health warns */
    LEAT_TROUBLE_SUSPECT = 2048, /* it had one outage, or its trains have begun to be bad */
};

/* All zeros: good. */
struct leat_rating {
    bool is_bad;
    uint8_t against; /* samples in a row that contradict it */
};

/* The best that any node has measured. */
struct leat_reference {
    uint32_t value; /* 0: none is known */
    uint32_t fresh; /* the best among those of the last moments */
};

/* The datagrams that a peer sends back to back on request. */
struct leat_train {
    uint64_t asked_ns; /* 0: none is awaited */
    uint64_t last_ns;  /* of the newest arrival */
    uint64_t gaps_ns, longest_gap_ns;
    uint32_t count, datagram_bytes;
};

/* All zeros at first. */
struct leat_link_health {
    struct leat_rating slow, small_mtu;
    bool was_faster;         /* than the newest sample, by LEAT_FITNESS_TIMES */
    uint32_t train_bytes;    /* to ask for next; 0: the first size */
    uint32_t least_ns;       /* the newest train took at least so long for each unit, */
    uint32_t most_ns;        /* and at most so long; 0: there was none */
    uint32_t best_ns;        /* the lowest most_ns so far */
    uint32_t datagram_bytes; /* the longest that has arrived */
    uint64_t measured_ns;
    struct leat_train train;
};

struct leat_train_limits {
    struct leat_reference reference;
    uint32_t floor_ns;   /* a unit that takes less is never slow */
    uint64_t budget_ns;  /* that a train may occupy its link */
    uint64_t min_rtt_ns; /* of the link */
};

/* FT2: `sample` against a floor and a reference. Only a fresh reference makes a rating bad. */
void leat_rating_compare(struct leat_rating *rating, uint32_t sample, uint32_t floor,
                         struct leat_reference reference);

/* Returns the bytes to ask for. */
uint32_t leat_train_ask(struct leat_link_health *health, uint64_t now_ns);
/* `backlog_ns`: when the receiver last had more datagrams than it could take at once. */
void leat_train_arrive(struct leat_train *train, uint64_t now_ns, uint32_t bytes,
                       uint64_t backlog_ns);
/* `sending_ns`: how long the sender took to hand the train to its port. */
void leat_train_end(struct leat_link_health *health, uint64_t now_ns, uint64_t sending_ns,
                    const struct leat_train_limits *limits);

/* Bits of enum leat_link_trouble. `may_be_slower`: the link is distant, or a client node's. Its
 * slowness is then named only if it once was faster. */
unsigned leat_health_troubles(const struct leat_link_health *health, bool may_be_slower);

/* Further trains would settle a rating. */
static inline bool leat_health_is_in_doubt(const struct leat_link_health *health)
{
    return health->slow.against > 0 || health->small_mtu.against > 0;
}

#endif
