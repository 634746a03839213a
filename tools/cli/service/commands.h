/* SPDX-License-Identifier: Apache-2.0
 *
 * What the rest of the tool calls of leat service.
 */
#ifndef LEAT_TOOLS_SERVICE_COMMANDS_H
#define LEAT_TOOLS_SERVICE_COMMANDS_H

#include "common/leat_cli.h"

/* NULL, or the explanation if a service's log has refused an append with `error`. */
const char *cli_service_refusal(const struct cli_common *common, uint32_t log, int error);

int cli_service_create(int count, char **arguments);
int cli_service_rm(int count, char **arguments);

#endif
