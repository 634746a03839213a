/* SPDX-License-Identifier: Apache-2.0 */
#ifndef LEAT_BASE_DESCRIPTORS_H
#define LEAT_BASE_DESCRIPTORS_H

#include <stdbool.h>
#include <stdint.h>

/* Standard descriptors that are closed are opened the wrong way round: no file or socket of the
 * program takes their numbers, and what is written to one fails and can be told. First of all in a
 * program. */
void leat_descriptors_fill(void);

/* Raises the soft limit of open files (RLIMIT_NOFILE) as far as a node can use it and the hard
 * limit allows, and records the result. A later call picks up a limit changed by prlimit(1). */
void leat_descriptors_raise(void);

/* The recorded limit; 0 before the first leat_descriptors_raise(). Any thread, no system call. */
uint32_t leat_descriptors_limit(void);

/* How many descriptors the process has open. */
uint32_t leat_descriptors_count(void);

/* Whether a socket can be bound to an IPv4 address, in host order. If not, errno says why. */
bool leat_descriptors_can_bind(uint32_t ipv4);

#endif
