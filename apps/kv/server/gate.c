/* SPDX-License-Identifier: Apache-2.0
 *
 * Decides whether a request may start.
 *
 * While the gateway is unhealthy, a request stays in its connection's input, so it never runs if
 * its client gives up. Clients that use Sentinel look for another gateway only when their
 * connection ends, so once they are known to exist, it closes its connections instead.
 *
 * A new keyspace and one of an earlier release can evict any key and repeat tokens. So a write
 * first upgrades it, with records that release 0.6.0 applies alike. That follows a barrier, because
 * another gateway may have just done it. The version is announced first, which stops a forgotten
 * gateway that would ignore it. A user who may not append to gateway-users skips that.
 */
#include "server/kv.h"

#define LOOK_MS 50u

static bool has_held, skips_announcement;
static uint64_t looked_ms;

static bool is_upgraded(void)
{
    return kv.store->forks.is_guarded && kv.store->more.policy != POLICY_OLDEST;
}

static void on_synced(void *user, int error)
{
    struct session *session = user;
    session->sync = error == LEAT_OK ? SYNC_PASSED : SYNC_FAILED;
    session_settle(session);
}

static void on_announced(void *user, int error)
{
    bool is_denied = error == LEAT_EACCESS || error == LEAT_EPERM;
    skips_announcement |= is_denied;
    on_synced(user, is_denied ? LEAT_OK : error);
}

static enum gate health_await(struct session *session, unsigned needs)
{
    uint64_t now_ms = uv_now(gateway_loop());
    if (session->held_until_ms == 0)
        session->held_until_ms = now_ms + (needs & NEEDS_HASTE ? kv.write_ms : kv.timeout_ms);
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

/* Takes the next step, each once for a request. False: none is left. */
static bool upgrade_step(struct session *session)
{
    bool has_version = kv.store->head.version == STORE_VERSION;
    if (session->sync == SYNC_PASSED && !has_version && !gateway_is_announced() &&
        !skips_announcement) {
        int rc = gateway_announce(on_announced, session);
        session->sync = SYNC_ASKED;
        if (rc != LEAT_OK)
            on_announced(session, rc);
    } else if (session->sync == SYNC_PASSED && !has_version) {
        session->sync = SYNC_UPGRADED;
        batch_upgrade(session);
    } else if ((session->sync == SYNC_PASSED || session->sync == SYNC_UPGRADED) && has_version) {
        session->sync = SYNC_SECURED;
        batch_secure(session);
    }
    return !session_is_quiet(session);
}

static enum gate roster_await(struct session *session)
{
    roster_ask();
    if (roster_is_settled())
        return GATE_OPEN;
    has_held = session->is_held = true;
    return GATE_WAIT;
}

/* A write that has used up its time by waiting could only get UNKNOWN. */
static enum gate gate_open(struct session *session, unsigned needs)
{
    if (!(needs & NEEDS_HASTE) || !session_is_quiet(session) || !session_is_overdue(session))
        return GATE_OPEN;
    reply_error(session_reply(session),
                "TRYAGAIN the command had no effect: the cluster did not answer in time");
    return GATE_REFUSED;
}

enum gate gate_check(struct session *session, unsigned needs)
{
    if (needs & NEEDS_ROSTER)
        return roster_await(session);
    bool upgrades = (needs & NEEDS_UPGRADE) && !is_upgraded();
    bool needs_barrier = (needs & NEEDS_BARRIER) || upgrades;
    if (!needs_barrier && (gateway_is_healthy() || !(needs & NEEDS_CLUSTER)))
        return gate_open(session, needs);
    if (!session_is_quiet(session))
        return GATE_WAIT;
    if (!gateway_is_healthy())
        return health_await(session, needs);
    if (session->sync == SYNC_NONE)
        session->sync =
            leat_service_read(kv.service, on_synced, session) == LEAT_OK ? SYNC_ASKED : SYNC_FAILED;
    if (session->sync == SYNC_ASKED || (upgrades && upgrade_step(session)))
        return GATE_WAIT;
    if (!upgrades && session->sync != SYNC_FAILED)
        return gate_open(session, needs);
    reply_error(session_reply(session), "TRYAGAIN the command had no effect: %s",
                upgrades ? "the keyspace's upgrade did not succeed" : "the cluster did not answer");
    return GATE_REFUSED;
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
    batches_give_up();
    for (struct session *session = kv.sessions; session; session = session->next)
        gateway_close(session->connection);
}
