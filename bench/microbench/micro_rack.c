/* SPDX-License-Identifier: Apache-2.0
 *
 * What a durable append costs one worker, with a modelled disk and jumbo frames. bench/rack.py runs
 * it. Usage: micro_rack RECORD_BYTES [CERTIFICATES]. Prints a line for the leader and for a
 * follower: the median nanoseconds, and the bytes that went through memcpy or memmove.
 *
 * micro_rack received SHIFT [CERTIFICATES] prints the same for what a node receives: records that
 * span several datagrams, which lie SHIFT bytes behind an aligned address.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "micro.h"

#define ROUNDS           21u
#define APPENDS          1024u /* of a round */
#define RECORD_BYTES_MAX 320u  /* all rounds fit one segment */
#define LARGE_BYTES      60000u
#define LARGE_APPENDS    2u

uint64_t micro_begin_ticks, micro_ticks;
volatile uint64_t micro_copied_bytes, micro_measured_bytes;

void *__real_memcpy(void *to, const void *from, size_t bytes);
void *__wrap_memcpy(void *to, const void *from, size_t bytes);

__attribute__((used)) void *__wrap_memcpy(void *to, const void *from, size_t bytes)
{
    micro_copied_bytes += bytes;
    return __real_memcpy(to, from, bytes);
}

void *__real_memmove(void *to, const void *from, size_t bytes);
void *__wrap_memmove(void *to, const void *from, size_t bytes);

__attribute__((used)) void *__wrap_memmove(void *to, const void *from, size_t bytes)
{
    micro_copied_bytes += bytes;
    return __real_memmove(to, from, bytes);
}

void micro_wire_copy(void *to, const void *from, size_t bytes)
{
    _mm_mfence(); /* the node's own stores stay inside the measurement */
    uint64_t begin_ticks = __rdtsc();
    __real_memcpy(to, from, bytes);
    _mm_mfence();
    micro_begin_ticks += __rdtsc() - begin_ticks;
}

static double now_ns(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec * 1e9 + (double)now.tv_nsec;
}

static int ticks_compare(const void *left, const void *right)
{
    return (*(const double *)left > *(const double *)right) -
           (*(const double *)left < *(const double *)right);
}

static void measure(const char *role, void (*run)(uint32_t appends), uint32_t appends)
{
    double ticks[ROUNDS], begin_ns = now_ns();
    uint64_t begin_ticks = __rdtsc();
    run(appends);
    micro_measured_bytes = 0;
    for (unsigned i = 0; i < ROUNDS; i++) {
        micro_ticks = 0;
        run(appends);
        ticks[i] = (double)micro_ticks;
    }
    double tick_ns = (now_ns() - begin_ns) / (double)(__rdtsc() - begin_ticks);
    qsort(ticks, ROUNDS, sizeof(*ticks), ticks_compare);
    printf("%s %.1f %.1f\n", role, ticks[ROUNDS / 2] * tick_ns / appends,
           (double)micro_measured_bytes / ROUNDS / appends);
}

static int measure_received(const char *shift, const char *certificates)
{
    micro_payload_bytes = LARGE_BYTES;
    micro_port_shift_bytes = (unsigned)strtoul(shift, NULL, 10) % 8;
    micro_certificates = certificates;
    /* A log's first two rounds also go through the journal, and measure() leaves out one. */
    micro_node_leader_forwarded(LARGE_APPENDS);
    measure("leader", micro_node_leader_forwarded, LARGE_APPENDS);
    micro_node_follower(LARGE_APPENDS);
    measure("follower", micro_node_follower, LARGE_APPENDS);
    return 0;
}

int main(int argc, char **argv)
{
    if (argc > 2 && strcmp(argv[1], "received") == 0)
        return measure_received(argv[2], argv[3]);
    unsigned long bytes = argc > 1 ? strtoul(argv[1], NULL, 10) : 0;
    if (bytes == 0 || bytes > RECORD_BYTES_MAX) {
        (void)fprintf(stderr, "usage: micro_rack RECORD_BYTES [CERTIFICATES], with 1 to %u bytes\n",
                      RECORD_BYTES_MAX);
        return 2;
    }
    micro_payload_bytes = (uint32_t)bytes;
    micro_certificates = argv[2];
    measure("leader", micro_node_leader, APPENDS);
    measure("follower", micro_node_follower, APPENDS);
    return 0;
}
