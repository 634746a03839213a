/* SPDX-License-Identifier: Apache-2.0
 *
 * Decides whether a request may start.
 *
 * While the gateway is unhealthy, a request stays in its connection's input, so it never runs if
 * its client gives up. Clients that use Sentinel look for another gateway only when their
 * connection ends, so once they are known to exist, it closes its connections instead.
 *
 * A request that the keyspace's version lacks is refused only after a barrier, because another
 * gateway may have just raised it. Versions 3 and 4 must be announced before they are written,
 * because older gateways would otherwise ignore them.
 */
#include "server/kv.h"

#define LOOK_MS 50u

static bool has_held;
static uint64_t looked_ms;

static bool is_unwritten(void)
{
    return kv.store->head.version < 2 && kv.store->head.revision == 0;
}

static void on_synced(void *user, int error)
{
    struct session *session = user;
    session->sync = error == LEAT_OK ? SYNC_PASSED : SYNC_FAILED;
    session_settle(session);
}

static enum gate health_await(struct session *session)
{
    uint64_t now_ms = uv_now(gateway_loop());
    if (session->held_until_ms == 0)
        session->held_until_ms = now_ms + kv.timeout_ms;
    if (now_ms < session->held_until_ms && !roster_is_used()) {
        has_held = session->is_held = true;
        return GATE_WAIT;
    }
    reply_error(session_reply(session), "TRYAGAIN the command had no effect: " GATEWAY_UNHEALTHY);
    if (roster_is_used()) {
        session_send(session);
        gateway_close(session->connection);
    }
    return GATE_REFUSED;
}

static unsigned version_needed(unsigned needs)
{
    if ((needs & NEEDS_GUARD) && !(needs & NEEDS_ANNOUNCEMENT))
        return 4;
    return needs & NEEDS_SETS ? 3 : needs & NEEDS_VERSION ? 2 : 1;
}

/* The barrier has passed. `sync` is SYNC_UPGRADED once the session has tried an upgrade. */
static enum gate version_await(struct session *session, unsigned needs)
{
    bool upgrades = (needs & (NEEDS_WRITE | NEEDS_VERSION)) && is_unwritten();
    enum gateway_peers wanted = (needs & NEEDS_ANNOUNCEMENT) && (needs & NEEDS_GUARD)
                                    ? PEERS_ANNOUNCED_06
                                    : PEERS_ANNOUNCED;
    bool announces = gateway_peers() < wanted &&
                     ((needs & NEEDS_ANNOUNCEMENT) || (upgrades && gateway_peers() == PEERS_NEW));
    if (announces && !upgrades && !gateway_may_announce(session->connection)) {
        reply_error(session_reply(session),
                    "NOPERM the first keyspace of version %d stops all older "
                    "gateways of the cluster, so it needs an operator's login",
                    wanted == PEERS_ANNOUNCED ? 3 : 4);
        return GATE_REFUSED;
    }
    if (announces && session->sync == SYNC_PASSED)
        session->sync =
            gateway_announce(wanted, on_synced, session) == LEAT_OK ? SYNC_ASKED : SYNC_FAILED;
    if (session->sync == SYNC_ASKED)
        return GATE_WAIT;
    if (upgrades && session->sync == SYNC_PASSED) {
        session->sync = SYNC_UPGRADED;
        batch_upgrade(session, MEMBER_SILENT, gateway_peers() >= PEERS_ANNOUNCED ? "3" : "2");
        return GATE_WAIT;
    }
    if (upgrades || session->sync == SYNC_FAILED)
        reply_error(session_reply(session),
                    "TRYAGAIN the command had no effect: the cluster did not answer");
    else if (kv.store->head.version >= version_needed(needs))
        return GATE_OPEN;
    else if (needs & NEEDS_GUARD)
        reply_error(session_reply(session),
                    "ERR this needs a keyspace of version 4: upgrade every gateway of the cluster, "
                    "of any kind, and then send LEAT.UPGRADE 4");
    else if (needs & NEEDS_SETS)
        reply_error(session_reply(session),
                    "ERR this needs a keyspace of version 3: upgrade every leat-kv, leat-sql and "
                    "leat-kafka of the cluster, and then send LEAT.UPGRADE 3");
    else
        reply_error(session_reply(session),
                    "ERR this needs a keyspace of version 2: upgrade all gateways of the log %s, "
                    "and then send LEAT.UPGRADE",
                    kv.log_name);
    return GATE_REFUSED;
}

static enum gate roster_await(struct session *session)
{
    roster_ask();
    if (roster_is_settled())
        return GATE_OPEN;
    has_held = session->is_held = true;
    return GATE_WAIT;
}

enum gate gate_check(struct session *session, unsigned needs)
{
    if (needs & NEEDS_ROSTER)
        return roster_await(session);
    bool needs_barrier = (needs & NEEDS_BARRIER) || ((needs & NEEDS_WRITE) && is_unwritten()) ||
                         kv.store->head.version < version_needed(needs);
    if (!needs_barrier && (gateway_is_healthy() || !(needs & NEEDS_CLUSTER)))
        return GATE_OPEN;
    if (!session_is_quiet(session))
        return GATE_WAIT;
    if (!gateway_is_healthy())
        return health_await(session);
    if (session->sync == SYNC_NONE)
        session->sync =
            leat_service_read(kv.service, on_synced, session) == LEAT_OK ? SYNC_ASKED : SYNC_FAILED;
    return session->sync == SYNC_ASKED ? GATE_WAIT : version_await(session, needs);
}

void gate_look(void)
{
    uint64_t now_ms = uv_now(gateway_loop());
    if (!has_held || now_ms - looked_ms < LOOK_MS)
        return;
    looked_ms = now_ms;
    has_held = false;
    for (struct session *session = kv.sessions; session; session = session->next) {
        if (session->is_held &&
            (gateway_is_healthy() || roster_is_used() || now_ms >= session->held_until_ms)) {
            session->is_held = false;
            session->held_until_ms = gateway_is_healthy() ? 0 : session->held_until_ms;
            session_settle(session);
        }
        has_held |= session->is_held;
    }
}

void gate_health_changed(bool is_healthy)
{
    if (is_healthy || !roster_is_used())
        return;
    for (struct session *session = kv.sessions; session; session = session->next)
        gateway_close(session->connection);
}
