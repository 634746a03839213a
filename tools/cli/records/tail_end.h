/* SPDX-License-Identifier: Apache-2.0
 *
 * The end of a node's copy need not be the end of the log. So a reader that stops there first asks
 * the leader, and waits for a copy that is behind. Without the leader's answer, the command
 * fails. One thread. Tests: tests/system/storage/test_sick_host.py and test_space.py.
 */
#ifndef LEAT_TOOLS_TAIL_END_H
#define LEAT_TOOLS_TAIL_END_H

#include "common/leat_view.h"

#define TAIL_PATIENCE_NS (10 * CLI_SECOND_NS) /* with a node that does not give what there is */

/* Of all logs that a command reads. */
struct tail_end {
    bool follows;   /* it will print newer records anyway, so it waits only for a copy that lags */
    bool is_short;  /* the copy of `short_log` may lack records, and no other log is waited for */
    bool is_behind; /* it is known to lack some, and stands still */
    uint32_t short_log;
    uint64_t position; /* the last durable end that a leader has confirmed; 0: none */
};

/* Returns when this node's copy has all that was committed before the call, or `end` says why not.
 */
void tail_end_await(const struct cli_common *common, struct leat_client *client, uint32_t log,
                    enum leat_ack level, struct tail_end *end);
/* CLI_OK, or an exit code after the message that records are missing. */
int tail_end_check(const struct cli_common *common, const struct tail_end *end);
/* For the LEAT_EROLLBACK of a reader that was opened at `offset`. Returns the exit code. */
int tail_fail_beyond(struct leat_client *client, uint32_t log, enum leat_ack level,
                     uint64_t offset);
/* For a reader that has given LEAT_ENONODE for too long. CLI_OK, or an exit code after the message
 * that a leader is missing, and not the node. */
int tail_explain_wait(const struct leat_client *client);

#endif
