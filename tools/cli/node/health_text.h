/* SPDX-License-Identifier: Apache-2.0
 *
 * The findings of a health report (health/health.h) in words, for leat health and leat top.
 * Tests: tests/tools/test_health.c.
 */
#ifndef LEAT_TOOLS_HEALTH_TEXT_H
#define LEAT_TOOLS_HEALTH_TEXT_H

#include <stdio.h>

#include "health/health.h"

#define CLI_FINDING_BYTES 1024u

/* One line without its end. Returns `text`. */
const char *cli_finding_text(enum health_problem problem, const cJSON *finding,
                             char text[CLI_FINDING_BYTES]);

#endif
