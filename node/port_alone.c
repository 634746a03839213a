/* SPDX-License-Identifier: Apache-2.0
 *
 * Opens the configured port without a node, for leatd's link test. The main thread.
 */
#include <sched.h>

#include "locality.h"
#include "node/node.h"
#include "port_config.h"
#include "worker.h"

int leat_node_open_port(const struct leat_config *config, uint32_t peer_index,
                        struct leat_port **ret_port, char *error, unsigned error_bytes)
{
    struct leat_dataplane_config dataplane;
    struct leat_port_config port;
    port_config_dataplane(config, &dataplane);
    worker_port_config(config, 0, &port);
    peers_port_peer(config, peer_index, &port.peers[0]);
    port.peer_count = port.worker_count = 1;
    port.bundles = port.sleeps = port.reference_payloads = false;
    port.backup = NULL; /* it would hide a fault of the first interface */
    int rc = leat_dataplane_start(&dataplane, error, error_bytes);
    if (rc == LEAT_OK)
        rc = leat_port_open(&port, ret_port, error, error_bytes);
    int lcore = locality_lcore(config, 0);
    if (rc == LEAT_OK && lcore >= 0) {
        cpu_set_t set;
        CPU_ZERO(&set);
        CPU_SET((unsigned)lcore, &set);
        (void)sched_setaffinity(0, sizeof(set), &set); /* the port works on any core */
    }
    return rc;
}
