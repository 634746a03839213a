/* SPDX-License-Identifier: Apache-2.0
 *
 * A doorbell wakes one sleeping worker (`worker.idle: block`). Any number of trusted producers
 * ring it, from this process or another. Clients are not trusted and use base/local/ring.h instead.
 *
 *   producer: publish the work; leat_doorbell_ring()
 *   worker:   take all work; leat_doorbell_sleep_begin(); wait for the descriptor;
 *             leat_doorbell_sleep_end()
 *
 * Both sides exchange one word, so one of them sees the other: the producer sees ASLEEP and writes
 * to the descriptor, or the worker sees RUNG and runs another pass. A producer makes no system
 * call while the worker is awake. Rule WK1 in docs/adr/0113-doorbells.md.
 */
#ifndef LEAT_DATAPLANE_DOORBELL_H
#define LEAT_DATAPLANE_DOORBELL_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

enum leat_doorbell_state { LEAT_DOORBELL_AWAKE, LEAT_DOORBELL_RUNG, LEAT_DOORBELL_ASLEEP };

struct leat_doorbell {
    _Atomic uint32_t *state; /* NULL: the worker never sleeps on this doorbell */
    int fd;                  /* an eventfd or a FIFO, non-blocking */
};

void leat_doorbell_ring(const struct leat_doorbell *bell);

/* False: the doorbell was rung since the last call, and the worker is still awake. */
bool leat_doorbell_sleep_begin(const struct leat_doorbell *bell);

/* True: the doorbell was rung. */
bool leat_doorbell_sleep_end(const struct leat_doorbell *bell);

#endif
