/* SPDX-License-Identifier: Apache-2.0
 *
 * The options and the output that the commands of leat standby share. A function returns CLI_OK, or
 * an exit code after its message. The main thread.
 */
#ifndef LEAT_TOOLS_STANDBY_OPTIONS_H
#define LEAT_TOOLS_STANDBY_OPTIONS_H

#include "base/system/http.h"
#include "common/leat_cli.h"
#include "node/config.h"
#include "standby/verdict.h"

#define STANDBY_DIR_HELP                                                                           \
    "  --dir DIR               the standby's directory, on the file system of storage.data_dir\n"  \
    "                          [that path with .standby appended]\n"
#define STANDBY_METRICS_HELP "  --metrics ADDRESS:PORT  where to serve /metrics and /health [off]\n"

/* Reads --config, and refuses operands. `needs_tls` also checks the certificate. */
int standby_option_config(const struct cli_common *common, bool needs_tls,
                          struct leat_config *ret_config);
/* `path` is --dir, or NULL. */
int standby_option_directory(const struct cli_common *common, const struct leat_config *config,
                             const char *path, bool creates, struct standby_directory *directory);
/* `address` is --metrics, or NULL. */
int standby_option_metrics(const struct cli_common *common, const char *address,
                           struct leat_http *http);
/* Reports an error whose line is `text`. */
int standby_command_fail(const struct cli_common *common, int rc, const char *text);

/* Adds the array "faults". */
void standby_faults_put(cJSON *root, const struct standby_verdict *verdict);
/* Prints a line for each fault from `first` on. */
void standby_faults_print(const struct standby_verdict *verdict, enum standby_fault first);

#endif
