/* SPDX-License-Identifier: Apache-2.0
 *
 * See helper.h.
 */
#include "helper.h"

#include "dataplane/clock.h"
#include "leat/error.h"

#define HELPER_IDLE_NS       3000000
#define HELPER_REST_NS       10000000u
#define HELPER_REST_PIECE_NS 1000000u

/* A step of each worker's storage; the most pressing of what they did. */
static enum leat_storage_step helper_step(struct node_helper *helper)
{
    enum leat_storage_step did = LEAT_STORAGE_IDLE;
    for (uint32_t i = 0; i < helper->count; i++) {
        enum leat_storage_step step = leat_storage_prepare_step(helper->storages[i]);
        if (step != LEAT_STORAGE_IDLE)
            leat_doorbell_ring(helper->bells[i]);
        if (did == LEAT_STORAGE_IDLE || step == LEAT_STORAGE_WORKED)
            did = step;
    }
    return did;
}

/* What nobody waits for gets a quarter of the time, or half where a step takes long: on the disk,
 * and on cores that the workers share with it, it comes between appends (ADR 0071). */
static void helper_rest(const struct node_helper *helper, uint64_t rest_ns)
{
    bool pressed = false;
    rest_ns = rest_ns < HELPER_REST_NS ? rest_ns : HELPER_REST_NS;
    while (rest_ns > 0 && !pressed) {
        uint64_t piece_ns = rest_ns < HELPER_REST_PIECE_NS ? rest_ns : HELPER_REST_PIECE_NS;
        node_rest(piece_ns);
        rest_ns -= piece_ns;
        for (uint32_t i = 0; i < helper->count; i++)
            pressed |= leat_storage_is_pressed(helper->storages[i]);
    }
}

static void *helper_run(void *context)
{
    struct node_helper *helper = context;
    struct node_pause *pause = helper->pause;
    pause->pause_ns = HELPER_IDLE_NS;
    while (!atomic_load(&helper->stops)) {
        uint64_t begin_ns = leat_clock_monotonic_ns();
        enum leat_storage_step did = helper_step(helper);
        if (did == LEAT_STORAGE_IDLE) {
            node_pause(pause, false);
            continue;
        }
        pause->rounds = 0;
        if (did == LEAT_STORAGE_AHEAD)
            helper_rest(helper, 3 * (leat_clock_monotonic_ns() - begin_ns));
    }
    return NULL;
}

int helper_start(struct node_helper *helper)
{
    return pthread_create(&helper->thread, NULL, helper_run, helper) == 0 ? LEAT_OK : LEAT_ENOMEM;
}

void helper_stop(struct node_helper *helper)
{
    atomic_store(&helper->stops, true);
    leat_doorbell_ring(&helper->pause->bell);
    pthread_join(helper->thread, NULL);
}
