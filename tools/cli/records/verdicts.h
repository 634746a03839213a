/* SPDX-License-Identifier: Apache-2.0
 *
 * KF14 in commands: markers and aborted records have offsets, but are never printed or consumed.
 * Where the log cannot be read at once, these functions take every offset for a record.
 * Tests: tests/system/clients/test_owners.py.
 */
#ifndef LEAT_TOOLS_VERDICTS_H
#define LEAT_TOOLS_VERDICTS_H

#include "client/stamp.h"
#include "common/leat_cli.h"

/* Where the last `count` records below `end` begin. */
uint64_t cli_last_records(struct leat_client *client, uint32_t log, uint64_t end, uint64_t count);
/* For a reader that has given LEAT_ECORRUPT. Returns the exit code. */
int cli_fail_damage(uint32_t log, const struct leat_reader *reader);
/* For a reader that has given LEAT_EAGAIN. It may be NULL. */
void cli_warn_if_undecided(const struct cli_common *common, const struct leat_reader *reader,
                           uint32_t log);

#endif
