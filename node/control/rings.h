/* SPDX-License-Identifier: Apache-2.0
 *
 * Making, sealing and giving back a client's rings (rule H1, base/local/ring.h). Control thread.
 *
 *   rings_make     both regions sized, filled, sealed SHRINK and GROW; the node region mapped for
 *                  writing here and sealed FUTURE_WRITE before its descriptor goes anywhere
 *   (descriptors passed; the client maps both; it says READY)
 *   rings_seal     the client region sealed FUTURE_WRITE: its one writable mapping stays, no other
 *                  can be made and no hole punched; holes punched before are filled
 *   (the worker attaches, uses, detaches)
 *   rings_free     unmapped
 *
 * The extension of a ring on demand takes the same steps: rings_extension_make, and when the client
 * has mapped it, rings_extension_use. The workers have no part in it. Every address of the ring
 * stays readable, so they need not know whether the extension is there.
 */
#ifndef LEAT_NODE_RINGS_H
#define LEAT_NODE_RINGS_H

#include "commands.h"

struct rings_descriptors {
    int client_region; /* kept until rings_seal */
    int node_region;
};

/* Returns 0, LEAT_EINVAL (a size that ring.h does not allow), LEAT_ENOMEM or LEAT_ESYSTEM. */
int rings_make(const struct leat_uuid *client, const struct node_user *user,
               const struct leat_uuid *instance, uint64_t ring_bytes, uint64_t completion_count,
               uint32_t worker_count, bool is_on_demand, struct node_rings **ret_rings,
               struct rings_descriptors *ret_descriptors);

/* Returns 0, LEAT_ENOMEM or LEAT_ESYSTEM. */
int rings_seal(const struct node_rings *rings, int client_region);

uint64_t rings_extension_bytes(const struct node_rings *rings);
/* These return 0, LEAT_ENOMEM or LEAT_ESYSTEM. */
int rings_extension_make(const struct node_rings *rings, int *ret_descriptor);
int rings_extension_use(const struct node_rings *rings, int descriptor);
/* Maps zeros in its place, which take no memory. */
int rings_extension_release(const struct node_rings *rings);

/* Memory that rings of these sizes take at most; 0 when ring.h does not allow them. */
uint64_t rings_memory_bytes(uint64_t ring_bytes, uint64_t completion_count, uint32_t worker_count);

/* For a node whose workers sleep. The caller sends `ring_fd` and `ret_client_end` to the client,
 * and closes the latter. */
int rings_make_doorbells(struct node_rings *rings, int *ret_client_end);

void rings_free(struct node_rings *rings);

#endif
