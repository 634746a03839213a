/* SPDX-License-Identifier: Apache-2.0
 *
 * See dataplane/doorbell.h. Tests: tests/dataplane/test_doorbell.c, tests/sim/.
 */
#include "dataplane/doorbell.h"

#include <unistd.h>

void leat_doorbell_ring(const struct leat_doorbell *bell)
{
    static const uint64_t one = 1;
    /* The exchange releases the producer's work to the worker's next exchange. */
    if (!bell->state || atomic_exchange(bell->state, LEAT_DOORBELL_RUNG) != LEAT_DOORBELL_ASLEEP)
        return;
    ssize_t written = write(bell->fd, &one, sizeof(one)); /* EAGAIN: it is readable already */
    (void)written;
}

bool leat_doorbell_sleep_begin(const struct leat_doorbell *bell)
{
    uint32_t awake = LEAT_DOORBELL_AWAKE;
    if (atomic_compare_exchange_strong(bell->state, &awake, LEAT_DOORBELL_ASLEEP))
        return true;
    (void)leat_doorbell_sleep_end(bell);
    return false;
}

bool leat_doorbell_sleep_end(const struct leat_doorbell *bell)
{
    return atomic_exchange(bell->state, LEAT_DOORBELL_AWAKE) == LEAT_DOORBELL_RUNG;
}
