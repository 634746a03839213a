/* SPDX-License-Identifier: Apache-2.0
 *
 * The helper thread runs the background steps of every worker's storage: it prepares segments,
 * scrubs and repairs. Appends wait for its segments, so it does nothing else.
 */
#ifndef LEAT_NODE_HELPER_H
#define LEAT_NODE_HELPER_H

#include <pthread.h>
#include <stdatomic.h>

#include "node/config.h"
#include "pause.h"
#include "storage/storage.h"

struct node_helper {
    uint32_t count; /* of workers */
    struct leat_storage *storages[LEAT_WORKERS_MAX];
    const struct leat_doorbell *bells[LEAT_WORKERS_MAX];
    struct node_pause *pause;
    atomic_bool stops;
    pthread_t thread;
};

/* The caller fills in the fields up to `pause`. */
int helper_start(struct node_helper *helper);
void helper_stop(struct node_helper *helper);

#endif
