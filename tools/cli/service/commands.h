/* SPDX-License-Identifier: Apache-2.0
 *
 * What the rest of the tool calls of leat service.
 */
#ifndef LEAT_TOOLS_SERVICE_COMMANDS_H
#define LEAT_TOOLS_SERVICE_COMMANDS_H

int cli_service_create(int count, char **arguments);
int cli_service_rm(int count, char **arguments);

#endif
