/* SPDX-License-Identifier: Apache-2.0
 *
 * A certificate directory holds ca.crt and ca.key, and nodeN.crt and nodeN.key for each node.
 * `leat cert`, `leat config init` and `leat cluster` share this layout. Functions that return an
 * int return CLI_OK, or an exit code after they printed the error. One thread.
 */
#ifndef LEAT_TOOLS_CERT_H
#define LEAT_TOOLS_CERT_H

#include "base/uuid.h"

int cert_create_authority(const char *command, const char *dir, const struct leat_uuid *cluster);
/* With the directory's CA. */
int cert_issue_node(const char *command, const char *dir, const struct leat_uuid *cluster,
                    uint32_t node_id);

int cli_cert_init(int count, char **arguments);
int cli_cert_issue(int count, char **arguments);
int cli_cert_ls(int count, char **arguments);
int cli_cert_revoke(int count, char **arguments);

#endif
