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
int cli_service_ls(int count, char **arguments);
int cli_service_info(int count, char **arguments);
int cli_service_call(int count, char **arguments);
int cli_service_query(int count, char **arguments);
int cli_service_events(int count, char **arguments);
int cli_service_history(int count, char **arguments);
int cli_service_configure(int count, char **arguments);
int cli_service_allow(int count, char **arguments);
int cli_service_snapshot(int count, char **arguments);
int cli_service_discard(int count, char **arguments);
int cli_service_skip(int count, char **arguments);
int cli_service_upgrade(int count, char **arguments);
int cli_service_resume(int count, char **arguments);
int cli_service_sessions(int count, char **arguments);
int cli_service_close(int count, char **arguments);
int cli_service_replay(int count, char **arguments);
int cli_service_rm(int count, char **arguments);

/* Trims `log` if it holds a service's commands. False: it does not. */
bool cli_service_trim(const struct cli_common *common, uint32_t log, uint64_t position,
                      int *ret_exit_code);

struct figures;
/* Adds what the processes have measured, under the names of leat(1). An unknown figure is null. */
void cli_service_figures_add(cJSON *object, const struct figures *figures);

/* Adds the array "services" to the report of leat health, and corrects "healthy". */
int cli_service_health(const struct cli_common *common, const cJSON *view, cJSON *report);
void cli_service_health_print(const cJSON *report);

#endif
