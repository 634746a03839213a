/* SPDX-License-Identifier: Apache-2.0
 *
 * What the kernel knows about a network interface. Private to dataplane/. Any thread but a worker.
 */
#ifndef LEAT_DATAPLANE_INTERFACE_H
#define LEAT_DATAPLANE_INTERFACE_H

#include <stdbool.h>
#include <stdint.h>

/* In bytes; 0 if there is no such interface. */
unsigned interface_mtu(const char *interface);

/* How many receive queues it spreads packets over, and how many of them can also send. */
void interface_queues(const char *interface, unsigned *ret_rx, unsigned *ret_combined);

bool interface_is_up(const char *interface);

#endif
