/* SPDX-License-Identifier: Apache-2.0
 *
 * A session belongs to the history of NAME.in in which it was opened, and cannot be resumed in
 * another one (HI8 in docs/internals/bookmarks.md). A proxy serves one history. The gateway
 * replaces it when that ends, so its sessions must resume. Tests: tests/service_sim,
 * tests/apps/grpc/test_grpc_forks.py.
 */
#include "machine/stamp.h"
#include "proxy/proxy_private.h"

bool history_check(struct proxy *proxy)
{
    struct leat_log_info info;
    if (leat_log_info(proxy->client, proxy->store->logs[STORE_IN], &info) != LEAT_OK)
        return false;
    if (info.history != 0 && info.history != proxy->history && proxy->error == LEAT_OK)
        proxy->error = LEAT_EROLLBACK;
    proxy->has_seen_history |= info.history != 0;
    /* A node that has just started publishes no history. */
    return info.history == proxy->history || !proxy->has_seen_history;
}

bool history_has_forked(const struct proxy *proxy, uint64_t timeout_ns)
{
    struct leat_log_info info;
    if (timeout_is_stamped(timeout_ns))
        return timeout_ns % MILLISECOND != stamp_of_history(proxy->history);
    /* A gateway of 0.5.0 has opened it, so most likely before any fork that the node knows. */
    return leat_log_info(proxy->client, proxy->store->logs[STORE_IN], &info) == LEAT_OK &&
           info.history != 0 && info.fork_offset != UINT64_MAX;
}
