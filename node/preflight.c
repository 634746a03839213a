/* SPDX-License-Identifier: Apache-2.0
 *
 * Checks of the host that a start makes before it opens the data directory.
 */
#include <errno.h>
#include <sched.h>
#include <string.h>

#include "control.h"
#include "node/node.h"
#include "report.h"
#include "worker.h"

/* Each core that a worker is to have, tried by this thread, which goes back to where it was. */
static int node_try_lcores(const struct leat_config *config, struct node_logger *out)
{
    cpu_set_t before, set;
    int rc = LEAT_OK;
    if (sched_getaffinity(0, sizeof(before), &before) != 0)
        return LEAT_OK; /* more cores than a set holds: pinning tells */
    for (uint32_t i = 0; i < config->worker_count && rc == LEAT_OK; i++) {
        int lcore = report_lcore(config, i);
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
    return rc == LEAT_OK ? node_try_lcores(config, out) : rc;
}
