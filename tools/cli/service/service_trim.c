/* SPDX-License-Identifier: Apache-2.0
 *
 * leat log trim --force on a service's commands (SC6).
 */
#include <stdlib.h>

#include "service/service.h"

static struct store store;

bool cli_service_trim(const struct cli_common *common, uint32_t log, uint64_t position,
                      int *ret_exit_code)
{
    const struct leat_options options = {.socket = common->socket, .ring_bytes = 1u << 20};
    struct listed_service *services;
    size_t count, at = 0;
    int listed = survey_list(common->socket, &services, &count);
    if (listed != LEAT_OK) { /* a plain trim would not keep a service's commands */
        *ret_exit_code = cli_fail_look(common, listed);
        return true;
    }
    while (at < count && (log == 0 || services[at].logs[STORE_IN].log != log))
        at++;
    if (at < count) {
        service_end_on_signal();
        int rc = store_open(&store, &options, services[at].name, SERVICE_STEP_NS);
        if (rc == LEAT_OK)
            rc = step_trim(&store, position);
        *ret_exit_code = rc == LEAT_OK ? cli_operated(common, rc, store.why)
                                       : service_fail(common, rc, store.why);
        store_close(&store);
    }
    free(services);
    return at < count;
}
