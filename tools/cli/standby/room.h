/* SPDX-License-Identifier: Apache-2.0
 *
 * The disk space of a promotion, for the verdict (SB13) and for the follower, which keeps it free
 * (SB3). Any thread.
 */
#ifndef LEAT_TOOLS_STANDBY_ROOM_H
#define LEAT_TOOLS_STANDBY_ROOM_H

#include "node/config.h"
#include "standby/directory.h"

struct standby_room {
    uint64_t need_bytes, free_bytes;
    uint64_t spare_bytes;               /* of an unfinished round, which a promotion frees */
    bool can_link;                      /* the standby's directory is on that file system */
    char place[LEAT_CONFIG_TEXT_BYTES]; /* storage.data_dir, or where it will be made */
};

/* Leaves spare_bytes zero. Fails if no node could use that place. */
int standby_room_measure(const struct leat_config *config, struct standby_directory *directory,
                         const struct standby_cut *cut, struct standby_room *ret_room);

#endif
