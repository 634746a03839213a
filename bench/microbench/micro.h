/* SPDX-License-Identifier: Apache-2.0
 *
 * Between these two it is measured: ticks are added up, callgrind collects.
 */
#ifndef LEAT_BENCH_MICRO_H
#define LEAT_BENCH_MICRO_H

#include <stdbool.h>
#include <stdint.h>
#include <valgrind/callgrind.h>
#include <x86intrin.h>

extern uint64_t micro_begin_ticks, micro_ticks;
extern volatile uint64_t micro_copied_bytes, micro_measured_bytes; /* micro_rack.c */
extern bool micro_disk_keeps_segments;                             /* micro_disk.c */

/* Set before the first micro_node_ call. */
extern uint32_t micro_payload_bytes;
extern const char *micro_certificates;  /* a folder of leat cert; NULL: cleartext */
extern unsigned micro_port_shift_bytes; /* micro_rack: how far received datagrams are misaligned */

/* micro_rack.c: copies what a card would move, outside the measurement. */
void micro_wire_copy(void *to, const void *from, size_t bytes);

#define MICRO_BEGIN()                                                                              \
    do {                                                                                           \
        CALLGRIND_TOGGLE_COLLECT;                                                                  \
        micro_begin_ticks = __rdtsc();                                                             \
    } while (0)

#define MICRO_END()                                                                                \
    do {                                                                                           \
        micro_ticks += __rdtsc() - micro_begin_ticks;                                              \
        CALLGRIND_TOGGLE_COLLECT;                                                                  \
    } while (0)

/* micro_core.c: three cores in one process, nothing lost, all at once durable. `appends` appends
 * come in one pass; what the leader's, or one follower's, core takes for them is measured: its
 * steps, or its polls. */
void micro_core_leader_steps(uint32_t appends);
void micro_core_leader_polls(uint32_t appends);
void micro_core_follower_steps(uint32_t appends);
void micro_core_follower_polls(uint32_t appends);

/* micro_node.c: three nodes' passes in turn. `appends` records of 64 bytes lie in the leader's
 * client's ring; what the passes of the leader, or of one follower, take until all have ended is
 * measured: at one and at many in a pass. Also a pass that finds nothing to do. */
void micro_node_leader(uint32_t appends);
void micro_node_leader_replicated(uint32_t appends);
void micro_node_leader_forwarded(uint32_t appends); /* the client is at a follower */
void micro_node_follower(uint32_t appends);
void micro_node_leader_many(uint32_t appends); /* over 64 logs by turns */
void micro_node_leader_many_replicated(uint32_t appends);
void micro_node_follower_many(uint32_t appends);
/* The passes of all three, for up to 4,096 appends over up to 256 logs. */
void micro_node_all(uint32_t appends, bool replicated, uint32_t logs);
void micro_node_idle(uint32_t unused);

#endif
