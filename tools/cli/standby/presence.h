/* SPDX-License-Identifier: Apache-2.0
 *
 * SB17: how leat health learns of a standby that has stopped following. A follower tells every
 * server that it follows. A server tells whoever connects to its abstract Unix socket. So nothing
 * is stored (SB6), and the warning ends with the server. Tests: tests/system/standby/test_watch.py.
 */
#ifndef LEAT_TOOLS_STANDBY_PRESENCE_H
#define LEAT_TOOLS_STANDBY_PRESENCE_H

#include "common/leat_cli.h"
#include "node/config.h"

/* A server's answer is one packet, with a row for each id of --allow. */
struct standby_presence {
    uint32_t node_id;
    uint32_t has_followed; /* since the server's start */
    uint64_t silent_ns;    /* since it last did, or since that start */
};

/* Returns the socket, or -1 while another server of this node has it. */
int standby_presence_listen(const struct leat_config *config);
/* Accepts one caller. Never blocks. */
void standby_presence_answer(int listener, const struct standby_presence *rows, uint32_t count);

/* Asks the server beside the view's node, if one runs. `warnings` is a health report's. */
void standby_presence_warn(cJSON *warnings, const cJSON *view);

#endif
