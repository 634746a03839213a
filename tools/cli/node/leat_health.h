/* SPDX-License-Identifier: Apache-2.0
 *
 * The problems of nodes, links and logs that leat health finds, for leat top.
 */
#ifndef LEAT_TOOLS_HEALTH_H
#define LEAT_TOOLS_HEALTH_H

#include <stdio.h>

#include "common/leat_cli.h"

/* Judges a cluster view, and asks the node nothing. The caller deletes the report. Its array
 * "warnings" is as in health_warnings.h. */
cJSON *cli_health_report(const cJSON *view);
/* The report's array for one kind of problem. Kinds count from 0. NULL: there is no such kind. */
const cJSON *cli_health_findings(const cJSON *report, size_t kind, const char **ret_word);
/* Describes an element of that array, without a newline. */
void cli_health_finding_put(size_t kind, const cJSON *finding, FILE *out);

#endif
