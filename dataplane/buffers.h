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

unsigned buffers_slot_bytes(unsigned mtu_bytes);

/* Of one pool. */
unsigned buffers_rx_count(enum leat_port_kind kind, unsigned worker_count, bool has_backup);
unsigned buffers_tx_count(bool has_backup);

#endif
