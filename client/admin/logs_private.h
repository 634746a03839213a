/* SPDX-License-Identifier: Apache-2.0
 *
 * What logs.c shares with the other requests about the catalogue. Any thread.
 */
#ifndef LEAT_CLIENT_LOGS_PRIVATE_H
#define LEAT_CLIENT_LOGS_PRIVATE_H

#include "client_private.h"

int client_logs_ask(const char *socket, const struct leat_control_request *request, char *text,
                    uint64_t timeout_ns, struct client_reply *ret_reply);
int client_access_fill(const struct leat_grant *grants, unsigned count, struct leat_access *access);
struct leat_grant client_grant_of(const struct leat_access *access, unsigned index);
/* All but the name and the access. */
void client_row_fill(const struct leat_log_entry *settings, struct leat_catalogue_row *row);
void client_entry_fill(const struct leat_catalogue_row *row, struct leat_log_entry *entry);
/* Waits until the log has a leader. Errors: EDEADLINE. */
int client_log_await(const char *socket, uint32_t log, uint64_t deadline_ns);

/* client_logs_ask for a request that may be repeated. It asks again while the node's backlog, its
 * connections or a worker's queue are full, and then returns the last LEAT_EAGAIN or LEAT_ECLOSED.
 */
int client_ask_with_retries(const char *socket, const struct leat_control_request *request,
                            uint64_t timeout_ns, struct client_reply *ret_reply);

#endif
