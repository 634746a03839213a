/* SPDX-License-Identifier: Apache-2.0
 *
 * Checks of the host that a start makes before it opens the data directory.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <ifaddrs.h>
#include <sched.h>
#include <string.h>

#include "control.h"
#include "locality.h"
#include "node/node.h"
#include "worker.h"

/* Each core that a worker is to have, tried by this thread, which goes back to where it was. */
static int node_try_lcores(const struct leat_config *config, struct node_logger *out)
{
    cpu_set_t before, set;
    int rc = LEAT_OK;
    if (sched_getaffinity(0, sizeof(before), &before) != 0)
        return LEAT_OK; /* more cores than a set holds: pinning tells */
    for (uint32_t i = 0; i < config->worker_count && rc == LEAT_OK; i++) {
        int lcore = locality_lcore(config, i);
        CPU_ZERO(&set);
        if (lcore >= 0)
            CPU_SET((unsigned)lcore, &set);
        if (lcore < 0 || sched_setaffinity(0, sizeof(set), &set) == 0)
            continue;
        logger_line(out, LEAT_LOG_ERROR,
                    "worker %u: lcore %d cannot be used: %s; change worker.lcore or worker.lcores",
                    i, lcore, strerror(errno));
        rc = LEAT_ESYSTEM;
    }
    sched_setaffinity(0, sizeof(before), &before);
    return rc;
}

static bool interface_has_address(const char *interface, uint32_t ipv4)
{
    struct ifaddrs *all;
    size_t length = strlen(interface);
    bool found = false;
    if (getifaddrs(&all) != 0)
        return false;
    for (const struct ifaddrs *one = all; one != NULL && !found; one = one->ifa_next) {
        const struct sockaddr_in *address = (const void *)one->ifa_addr;
        found = address != NULL && address->sin_family == AF_INET &&
                ntohl(address->sin_addr.s_addr) == ipv4 &&
                strcspn(one->ifa_name, ":") == length && /* eth0:1 is a label of eth0 */
                strncmp(one->ifa_name, interface, length) == 0;
    }
    freeifaddrs(all);
    return found;
}

static void warn_of_shared_address(const struct leat_config *config, struct node_logger *out)
{
    uint32_t ipv4 = 0;
    for (uint32_t i = 0; i < config->node_count; i++) {
        if (config->nodes[i].id == config->node_id)
            ipv4 = config->nodes[i].ipv4;
    }
    if (config->net == LEAT_NET_AF_XDP && interface_has_address(config->interface, ipv4))
        logger_line(
            out, LEAT_LOG_WARNING,
            "the host uses this node's ip on %s, and af_xdp takes all traffic to it: give the "
            "node an address of its own, or use net.kind udp",
            config->interface);
}

/* What would end the start later on, when the directory's clean stop is used up. */
int node_look_around(const struct leat_config *config, struct node_logger *out)
{
    char error[512];
    int rc = node_control_look(config, error, sizeof(error));
    if (rc == LEAT_EINUSE && leat_storage_is_locked(config->data_dir))
        return LEAT_OK; /* this node itself runs: the directory's lock names its process */
    if (rc == LEAT_OK)
        rc = node_arena_place(config->arena_dir, error, sizeof(error));
    if (rc != LEAT_OK)
        logger_line(out, LEAT_LOG_ERROR, "%s", error);
    else
        warn_of_shared_address(config, out);
    return rc == LEAT_OK ? node_try_lcores(config, out) : rc;
}
