/* SPDX-License-Identifier: Apache-2.0
 *
 * leat tail --follow says when its node is hung or cut off, which looks like a quiet log.
 * Tests: tests/system/storage/test_sick_host.py.
 */
#include "base/system/now.h"
#include "topic/leat_topic.h"

#define LOOK_NS  100000000u
#define GRACE_NS 2000000000u /* an election or a restart is no news */

void cli_watch_contact(const struct cli_common *common, const struct leat_client *client,
                       struct cli_contact *contact)
{
    uint64_t now_ns = leat_now_ns(CLOCK_MONOTONIC);
    if (now_ns - contact->looked_ns < LOOK_NS)
        return;
    contact->looked_ns = now_ns;
    unsigned state = leat_state(client, LEAT_STATE_NODE_SILENT | LEAT_STATE_NO_LEADER);
    if (state == 0) {
        if (contact->has_warned)
            cli_say(CLI_OK, "%s: the node is in contact with the cluster again", common->name);
        *contact = (struct cli_contact){.looked_ns = now_ns};
        return;
    }
    if (contact->lost_ns == 0)
        contact->lost_ns = now_ns;
    if (contact->has_warned || now_ns - contact->lost_ns < GRACE_NS)
        return;
    contact->has_warned = true;
    cli_warn(common, "newer records may be missing (%s); still waiting",
             state & LEAT_STATE_NODE_SILENT
                 ? "the node hangs or is down"
                 : "the node knows no leader: it is cut off, or the log has no majority");
}
