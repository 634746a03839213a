/* SPDX-License-Identifier: Apache-2.0
 *
 * How many packet buffers a DPDK port has, and how large they are. Private to dataplane/.
 */
#ifndef LEAT_DATAPLANE_BUFFERS_H
#define LEAT_DATAPLANE_BUFFERS_H

#include "dataplane/port.h"

#define BUFFERS_RING 1024u /* descriptors of a device's queue */
/* A worker's mbufs for payloads in arenas: a ring, the queue and a cache. They have no buffer. */
#define BUFFERS_TAILS (BUFFERS_RING + 255u)

/* Of buffers_rx_count(), those that may be retained. */
#define BUFFERS_RETAINED 512u

unsigned buffers_slot_bytes(unsigned mtu_bytes);

/* Of one pool. */
unsigned buffers_rx_count(enum leat_port_kind kind, unsigned worker_count, bool has_backup);
unsigned buffers_tx_count(bool has_backup);
/* What a receive pool needs beyond BUFFERS_RETAINED to retain `retained_bytes`. */
unsigned buffers_spare_count(const struct leat_port_config *config);

#endif
