/* SPDX-License-Identifier: Apache-2.0
 *
 * A proxy in a caller's own program. Its sessions are local ones: they have the program's uid,
 * cannot be resumed, and are kept alive by the proxy itself. It never sends a call twice: libleat's
 * own session carries an append over a failover, and if that fails, the sessions end (SV7).
 *
 * proxy_attach, proxy_end, proxy_widen, proxy_error and proxy_close serve it too. A session's first
 * events can precede its `opened`.
 */
#ifndef LEAT_SERVICE_PROXY_LOCAL_H
#define LEAT_SERVICE_PROXY_LOCAL_H

#include "machine/sessions.h"
#include "proxy/proxy.h"
#include "store/store.h"
#include "store/system.h"

/* The longest time between two steps. It is that between two keepalives, by default. */
#define LOCAL_REST_NS (SESSION_TIMEOUT_NS / SESSION_KEEPALIVE_SHARE)
#define RING_LOOK_NS  (16 * MILLISECOND) /* between two looks at a ring that has nothing new */

struct local_options {
    bool has_one_session;
    bool is_direct;
    uint32_t in_flight_max;
};

/* It borrows the store, which is open. Errors: ENOMEM, and those of store_end. */
int local_open(struct store *store, const struct local_options *options,
               const struct proxy_handlers *handlers, struct proxy **ret_proxy);

/* Sends the session's next call. Errors, after which nothing was sent: EAGAIN, ETOOBIG, ENOMEM. */
int local_call(struct proxy_session *session, struct span data, uint64_t deadline_ns);
/* The same, but it may leave the call to local_flush or local_step. */
int local_hold_call(struct proxy_session *session, struct span data, uint64_t deadline_ns);
/* Gives room for a call in shared memory. Nothing else is sent until one of the next two functions
 * ends the claim. Errors: as local_call. */
int local_claim(struct proxy *proxy, size_t length, void **ret_bytes);
int local_call_claimed(struct proxy_session *session);
void local_abort_claim(struct proxy *proxy);
void local_flush(struct proxy *proxy);
/* Closes the session, and frees it without a handler. */
void local_leave(struct proxy_session *session);

/* As proxy_step. It keeps the calls that wait if `holds_run`. True: step again before a sleep. */
bool local_step(struct proxy *proxy, uint64_t now_ns, bool holds_run);
/* The first descriptor is the client's, and the second the ring's. */
void local_wait(const struct proxy *proxy, struct system_wait *wait);
/* Before a sleep on those. False: step first. */
bool local_arm(struct proxy *proxy);
/* After it. `has_rung`: the ring's descriptor may be readable. */
void local_disarm(struct proxy *proxy, bool has_rung);
/* Asks the node for a ring, if that is due. It waits without the lock. If `is_first`, the session
 * uses the ring without waiting for the process, so that its first reply is direct. */
void local_connect_ring(struct proxy *proxy, pthread_mutex_t *lock, bool is_first);

/* True while replies that the service has given may still be on their way to this session. */
bool local_has_backlog(const struct proxy_session *session, uint64_t now_ns);
/* True if all that was given to the proxy is in the log, or never will be. */
bool local_is_settled(const struct proxy *proxy);
/* As in LEAT_REPLY_CONNECTION. */
int local_connection(const struct proxy *proxy);
/* Of the service; 0: no session has been open yet. */
uint64_t local_format(const struct proxy *proxy);

#endif
