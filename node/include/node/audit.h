/* SPDX-License-Identifier: Apache-2.0
 *
 * The audit log, for commands that change a stopped node's files (node/control/audit.c).
 */
#ifndef LEAT_NODE_AUDIT_H
#define LEAT_NODE_AUDIT_H

#include <stdbool.h>

#include "node/config.h"

/* Appends a line to log.audit, if that is configured. False: the file cannot be written. */
bool leat_audit_command(const struct leat_config *config, const char *action, const char *arguments,
                        int exit_code);

#endif
