/* SPDX-License-Identifier: Apache-2.0
 *
 * Grants beyond the four of struct leat_log_entry (base/layout/grants.h). Any thread.
 */
#ifndef LEAT_CLIENT_GRANTS_H
#define LEAT_CLIENT_GRANTS_H

#include "base/layout/grants.h"
#include "leat/admin.h"

/* All grants of a log, without empty ones. `title` is the log's, or NULL. Returns their number. */
unsigned client_grants_of(const struct leat_log_entry *entry, const struct leat_title_row *title,
                          struct leat_grant ret_grants[LEAT_ALLOW_GRANTS]);
/* leat_log_allow with more than four. A marker stands for its topic. */
int client_grants_set(const char *socket, uint32_t log, const struct leat_grant *grants,
                      unsigned count, char *explanation, size_t explanation_bytes);

#endif
