/* SPDX-License-Identifier: Apache-2.0
 *
 * Carries a remote caller's sessions from gateway to gateway (SN2), and its queries. It serves the
 * caller as proxy/local.h serves a local one, with the same handlers. Those must not call it.
 * Only remote_open and remote_resolve wait.
 */
#ifndef LEAT_SERVICE_REMOTE_REMOTE_H
#define LEAT_SERVICE_REMOTE_REMOTE_H

#include "leat/caller.h"
#include "proxy/proxy.h"
#include "store/system.h"

#define REMOTE_WHY_BYTES 280u

struct remote_link;
struct remote_session;

struct remote_handlers {
    struct proxy_handlers session;
    void *owner; /* for the next one, which gets a query's answer or why there is none */
    void (*answer)(void *owner, int error, struct span value);
};

/* It connects at the first session or query. `why` has REMOTE_WHY_BYTES, and explains an error:
 * EINVAL, ENOMEM, or ENONODE if no name resolves. */
int remote_open(const struct leat_caller_remote_options *options, uint64_t session_timeout_ns,
                const struct remote_handlers *handlers, struct remote_link **ret_remote, char *why);
/* Frees the remaining sessions without a handler. */
void remote_close(struct remote_link *remote);

/* Opens a new session, with the caller's login if `user` and `password` are NULL. Errors, which
 * `why` explains: EINVAL, ENOMEM, ESESSIONS. */
int remote_add(struct remote_link *remote, const struct proxy_request *request, const char *user,
               const char *password, void *owner, struct remote_session **ret_session, char *why);
/* Copies the session's next call. Errors: ETOOBIG, ENOMEM, and EAGAIN if `count_max` calls or many
 * bytes are not applied yet. */
int remote_call(struct remote_session *session, struct span value, uint64_t deadline_ns,
                uint64_t count_max);
/* Closes it behind its calls, or behind their replies. */
void remote_end(struct remote_session *session, bool awaits_replies);
/* As proxy_widen and local_leave. */
void remote_widen(struct remote_session *session, uint64_t window);
void remote_leave(struct remote_session *session);
/* Copies a query, which has the session's login, or with NULL the caller's. Errors: as a call. */
int remote_query(struct remote_link *remote, const struct remote_session *session,
                 struct span value, uint64_t until_ns);

/* Sends what waits, and signs of life if they are due. */
void remote_flush(struct remote_link *remote, uint64_t now_ns);
/* Runs the handlers, moves to the next gateway if this one has failed, and flushes. True: more is
 * to be received. */
bool remote_step(struct remote_link *remote, uint64_t now_ns, bool takes_answers);
void remote_wait(const struct remote_link *remote, bool takes_answers, struct system_wait *wait);
/* Looks the gateways' names up again, if that is due. It waits without the lock. */
void remote_resolve(struct remote_link *remote, pthread_mutex_t *lock);

/* True if so many calls wait that they should leave now. */
bool remote_has_batch(const struct remote_link *remote);
/* True if no session is left. */
bool remote_is_settled(const struct remote_link *remote);
/* As in LEAT_REPLY_CONNECTION. */
int remote_connection(const struct remote_link *remote);
/* True if a gateway has the session, or its request to open. */
bool remote_has_gateway(const struct remote_session *session);
/* Why the last gateway has failed. */
const char *remote_why(const struct remote_link *remote);

#endif
