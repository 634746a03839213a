/* SPDX-License-Identifier: Apache-2.0
 *
 * The traffic and memory of an idle cluster, measured in runs with `idle_logs`.
 */
#ifndef LEAT_SIM_FOOTPRINT_H
#define LEAT_SIM_FOOTPRINT_H

#include <stdint.h>
#include <stdio.h>

/* Means for one node. */
struct sim_footprint {
    unsigned nodes; /* 0: not measured */
    uint64_t replicas;
    uint64_t datagrams_per_s, bytes_per_s;  /* sent; UDP payloads */
    uint64_t private_bytes, resident_bytes; /* allocated, and touched of that */
    uint64_t shared_bytes;                  /* arenas */
};
extern struct sim_footprint footprint;

/* Runs the world for a few seconds. */
void footprint_measure(void);
void footprint_print(const struct sim_footprint *measured, FILE *to);

#endif
