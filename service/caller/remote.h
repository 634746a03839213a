/* SPDX-License-Identifier: Apache-2.0
 *
 * What a remote caller does in place of its node's client. It shares the lock, the counts, the
 * inbox and the keeper with a local one. Each function but the last needs the lock.
 */
#ifndef LEAT_CALLER_REMOTE_H
#define LEAT_CALLER_REMOTE_H

#include "caller/caller_private.h"
#include "leat/server.h"

/* Sets caller->remote, and waits until the session is open. It explains an error in the store. */
int remote_open(struct leat_caller *caller, const struct leat_caller_remote_options *options);
/* These two take the next call or query, and return 0 or as leat_caller_offer. */
int remote_call(struct leat_caller *caller, struct span value, uint64_t deadline_ns);
int remote_query(struct leat_caller *caller, struct span value, uint64_t until_ns);
/* As caller_await. */
void remote_await(struct leat_caller *caller, bool (*is_done)(const struct leat_caller *),
                  uint64_t timeout_ns);
/* The keeper's turn. It may wait without the lock. True: more is to be received. */
bool remote_keep(struct leat_caller *caller);
/* Closes the session, and waits for that until the deadline. */
void remote_close(struct leat_caller *caller, uint64_t deadline_ns);
void remote_free(struct caller_remote *remote); /* NULL is fine */

#endif
