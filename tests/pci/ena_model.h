/* SPDX-License-Identifier: Apache-2.0
 *
 * A model of Amazon's ENA card, for DPDK's own driver. It has the registers, the admin queue with
 * its interrupt, link events, keep-alives and send queues. It receives nothing, computes no
 * checksums and has no low-latency queues. Its layouts follow the driver's headers.
 *
 * DPDK finds the cards in a made-up sysfs, and sees no card of the machine. Each has a thread.
 */
#ifndef LEAT_TESTS_ENA_MODEL_H
#define LEAT_TESTS_ENA_MODEL_H

#include <stdatomic.h>

#define ENA_CARDS 2u

struct ena_card {
    const char *address;
    /* the test's */
    atomic_bool has_link;
    atomic_bool offers_checksums;
    atomic_bool is_hung; /* it sends nothing until it is reset */
    atomic_bool is_mute; /* it sends no keep-alive until it is reset */
    /* the card's */
    atomic_uint keep_alives;
    atomic_uint frames;     /* that it sent; it drops those above its MTU */
    atomic_uint statistics; /* requests for them */
    atomic_uint offloaded;  /* frames that ask for a checksum */
    atomic_uint wrong_df_bits;
};

extern struct ena_card ena_cards[ENA_CARDS];

/* Before the dataplane starts, and after it stops. */
void ena_model_begin(void);
void ena_model_end(void);

#endif
