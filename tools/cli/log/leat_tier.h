/* SPDX-License-Identifier: Apache-2.0
 *
 * --local-bytes, for the commands about logs and topics. Tests:
 * tests/system/storage/test_tiering.py.
 */
#ifndef LEAT_TOOLS_TIER_H
#define LEAT_TOOLS_TIER_H

#include "common/leat_cli.h"

/* These return CLI_OK, or an exit code after its message. */

/* Before a creation, so that it is not left half done. */
int cli_tier_check(const struct cli_common *common, uint64_t local_bytes, uint64_t segment_bytes);
/* `topic` is NULL for a log. */
int cli_tier_set(const struct cli_common *common, uint32_t log, const char *topic,
                 uint64_t local_bytes);

/* Before cli_tier_set, in a command that changes the retention afterwards. */
int cli_tier_check_retention(const struct cli_common *common, const struct leat_log_entry *entry,
                             uint64_t retention_bytes);
/* After that change. Returns the command's exit code. */
int cli_tier_conclude(const struct cli_common *common, int exit_code);

/* Lines of leat log info. `placement` is from the cluster view. Either may be NULL. */
void cli_tier_print(const cJSON *placement, const cJSON *state);

#endif
