/* SPDX-License-Identifier: Apache-2.0
 *
 * The warnings of leat health: slowness and brief faults, which fail it only with --strict. A
 * warning is an object with its name in "warning", its "text", and the figures that leat(1) lists.
 * Tests: tests/tools/test_health.c.
 */
#ifndef LEAT_TOOLS_HEALTH_WARNINGS_H
#define LEAT_TOOLS_HEALTH_WARNINGS_H

#include "common/leat_view.h"

/* Adds the warnings of one cluster view to the array. Only the `checked` nodes are blamed. */
void cli_warnings_find(cJSON *warnings, const cJSON *view, const struct cli_ids *checked);
/* For problems that an earlier look found, and the last one did not. */
void cli_warn_of_brief_link_fault(cJSON *warnings, const cJSON *finding, const char *problem);
void cli_warn_of_brief_stall(cJSON *warnings, const cJSON *finding);

#endif
