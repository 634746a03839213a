/* SPDX-License-Identifier: Apache-2.0
 *
 * `worker.idle: block`: a worker without work spins briefly and then sleeps in one wait over its
 * port, its disk, its clients, its own doorbell and its next deadline
 * (docs/adr/0113-doorbells.md).
 */
#ifndef LEAT_NODE_SLEEP_H
#define LEAT_NODE_SLEEP_H

#include "pause.h"
#include "worker.h"

enum { NODE_BACKGROUND_STORAGE, NODE_BACKGROUND_LIFECYCLE, NODE_BACKGROUND_THREADS };

struct node_sleep {
    _Alignas(128) _Atomic uint32_t bell_state;
    _Alignas(128) struct leat_doorbell bell; /* any thread rings it */
    struct node_worker *worker;
    struct leat_idle *idle;
    const struct leat_doorbell *others[LEAT_WORKERS_MAX]; /* by worker; its own is NULL */
    const struct node_pause *background;                  /* NODE_BACKGROUND_THREADS many */
    uint64_t port_handovers;                              /* as of the last pass */
    uint32_t outbox_tails[LEAT_WORKERS_MAX];              /* as of the last pass */
};

/* After the worker has booted. Returns LEAT_OK, LEAT_ENOMEM, or LEAT_ESYSTEM with errno set. */
int sleep_open(struct node_sleep *sleep, struct node_worker *worker, struct leat_idle *idle);
void sleep_close(struct node_sleep *sleep);

/* After each pass: wakes the other workers that the pass had news for. If `work` is 0, it
 * spins or sleeps. */
void sleep_after_pass(struct node_sleep *sleep, unsigned work);

#endif
