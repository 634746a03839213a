/* SPDX-License-Identifier: Apache-2.0
 *
 * How the threads beside the workers wait for work that no descriptor tells of: they look again
 * after a while, and after PAUSE_ROUNDS looks in vain eight times as seldom. Any thread, its own
 * struct.
 *
 * All their work follows from the workers'. With `worker.idle: block`, a thread whose workers have
 * been idle for a second sleeps until one of them works again.
 */
#ifndef LEAT_NODE_PAUSE_H
#define LEAT_NODE_PAUSE_H

#include <stdbool.h>
#include <stdint.h>
#include <time.h>

#include "dataplane/doorbell.h"

#define PAUSE_ROUNDS 64u
#define PAUSE_LONGER 8u

struct node_pause {
    uint64_t pause_ns; /* below a second / PAUSE_LONGER */
    uint32_t rounds;   /* in vain, in a row */
    uint64_t quiet_ns; /* paused for so long since the doorbell was rung */
    struct leat_doorbell bell;
    _Alignas(128) _Atomic uint32_t bell_state;
};

/* Below a second. */
static inline void node_rest(uint64_t ns)
{
    nanosleep(&(struct timespec){.tv_nsec = (long)ns}, NULL);
}

void node_pause(struct node_pause *pause, bool worked);

/* False: there is no descriptor for the doorbell. */
bool node_pause_open_doorbell(struct node_pause *pause);
void node_pause_close(struct node_pause *pause);

#endif
