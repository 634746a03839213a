/* SPDX-License-Identifier: Apache-2.0
 *
 * Takes replicas and leaders out of the cluster view (leat_cluster(3)).
 * Any thread. Tests: tests/system/clients/test_async.py.
 */
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "admin/scanner.h"
#include "leat/admin.h"

static void placement_fill(const char *log, struct leat_placement *placement, uint32_t size)
{
    const char *name = scan_member(log, "\"name\":\""), *moving = scan_member(log, "\"moving\":");
    *placement =
        (struct leat_placement){.size = size,
                                .log = scan_number(scan_member(log, "\"id\":")),
                                .leader_node = scan_number(scan_member(log, "\"leader\":")),
                                .is_moving = moving && *moving == 't'};
    size_t length = name ? strcspn(name, "\"") : 0; /* a log's name needs no escapes */
    if (name && length < sizeof(placement->name))
        memcpy(placement->name, name, length);
    for (const char *at = scan_first(scan_member(log, "\"replicas\":"));
         at && placement->replica_count < LEAT_REPLICAS_MAX; at = scan_next(at))
        placement->replicas[placement->replica_count++] = scan_number(at);
}

int leat_placements(const char *socket, struct leat_placement *placements, size_t max,
                    size_t *ret_count)
{
    char *view;
    size_t count = 0;
    uint32_t size = max > 0 ? placements->size : sizeof(*placements);
    int rc = size < sizeof(*placements) ? LEAT_EINVAL : leat_cluster_status(socket, &view);
    if (rc != LEAT_OK)
        return rc;
    const char *logs = scan_member(view, "\"logs\":");
    for (const char *log = scan_first(logs); log; log = scan_next(log), count++) {
        if (count < max)
            placement_fill(log, (void *)((char *)placements + count * size), size);
    }
    if (logs)
        *ret_count = count;
    rc = logs ? LEAT_OK : LEAT_EPROTO;
    free(view);
    return rc;
}
