/* SPDX-License-Identifier: Apache-2.0
 *
 * The end of a node's copy need not be the end of the log. So a reader that stops there first asks
 * the leader, and waits for a copy that is behind. Without the leader's answer, it goes by what the
 * node has last heard. One thread. Tests: tests/system/storage/test_sick_host.py and test_space.py.
 */
#ifndef LEAT_TOOLS_TAIL_END_H
#define LEAT_TOOLS_TAIL_END_H

#include "common/leat_view.h"

#define TAIL_PATIENCE_NS (10 * CLI_SECOND_NS) /* with a node that does not give what there is */

/* Of all logs that a command reads. All zeros at first. */
struct tail_end {
    bool is_unconfirmed; /* a leader has not answered in time, so no other is waited for */
    bool is_short;       /* the copy of `short_log` lacks committed records, and stands still */
    uint32_t short_log;
};

/* Returns when this node's copy has all that was committed before the call, or `end` says why not.
 */
void tail_end_await(const struct cli_common *common, struct leat_client *client, uint32_t log,
                    enum leat_ack level, struct tail_end *end);
/* CLI_OK, or an exit code after the message that records are missing. */
int tail_end_check(const struct cli_common *common, const struct tail_end *end);

#endif
