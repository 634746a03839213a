/* SPDX-License-Identifier: Apache-2.0
 *
 * The problem `uncompacted` of leat health. Tests: tests/system/topics/test_compaction.py.
 */
#ifndef LEAT_TOOLS_HEALTH_COMPACTION_H
#define LEAT_TOOLS_HEALTH_COMPACTION_H

#include <stdio.h>

#include "common/leat_cli.h"

/* Fills the report's array "uncompacted", and corrects "healthy". */
void cli_compaction_health(const struct cli_common *common, const cJSON *view, cJSON *report);
/* Prints what follows the log's name. */
void cli_compaction_health_put(const cJSON *finding, FILE *out);

#endif
