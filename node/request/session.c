/* SPDX-License-Identifier: Apache-2.0
 *
 * Sessions at the leader. Every append passes through session_append(), whether its client is on
 * this host or on another. Worker's thread. Tests: tests/system/clients/test_sessions.py,
 * tests/sim/.
 */
#include "clients.h"

#define DOUBT_NS      1000000000u
#define LEASE_SCAN_NS 10000000u /* between scans for clients that wait for a place */
/* A session gives way no sooner: libleat tries to reattach every 500 ms. */
#define LEASE_GRACE_NS  750000000u
#define EXPIRE_BURST    16u         /* sessions closed per look */
#define PROBE_SILENT_NS 5000000000u /* then a peer's clients count as gone */
#define ROLL_FRESH_NS   10000000u
/* Of a log; root and the node's user may have all. */
#define NODE_SESSIONS_PER_USER (LEAT_SESSIONS_MAX / 2)
#define NODE_CROWD_NS          100000000u

/* The client's doubt; else a place for it, or NULL: others' are being settled. A client that does
 * not come back for its answer keeps its place for a while only. */
static struct node_doubt *doubt_of(struct node_log *log, const struct leat_uuid *client)
{
    struct node_doubt *room = NULL;
    for (unsigned i = 0; i < NODE_DOUBTS; i++) {
        struct node_doubt *doubt = &log->admission.doubts[i];
        bool is_void =
            doubt->term != log->core.term || log->env->now_ns - doubt->begun_ns > DOUBT_NS;
        if (doubt->round != 0 && is_void)
            doubt->round = 0;
        if (doubt->round != 0 && leat_uuid_equal(&doubt->client, client))
            return doubt;
        if (doubt->round == 0)
            room = doubt;
    }
    return room;
}

/* A verdict that a session is unknown or lost appends is said only by a leader that proves by a
 * quorum round, begun after the doubt arose, that no other has taken over: else a deposed one would
 * tell it of appends that its successor holds. */
static bool session_verdict_stands(struct node_log *log, const struct leat_uuid *client)
{
    if (!log_rules(log))
        return false; /* a log without this term's TERM frame may still win, and hold more */
    struct node_doubt *doubt = doubt_of(log, client);
    if (!doubt)
        return false;
    if (doubt->round == 0) {
        *doubt = (struct node_doubt){.client = *client,
                                     .round = leat_core_begin_round(&log->core),
                                     .begun_ns = log->env->now_ns,
                                     .term = log->core.term};
        return false;
    }
    if (!leat_core_round_is_answered(&log->core, doubt->round))
        return false;
    doubt->round = 0;
    return true;
}

/* ---- at the leader: the one place where a client's record becomes a frame ---- */

/* Has this user its share of the log's sessions? A refusal is remembered for a while: a client that
 * asks again and again is not to make the leader count each time. */
static bool session_user_has_all(struct node_log *log, const struct leat_uuid *client)
{
    uint32_t uid = node_client_uid(client), held = 0;
    uint64_t now_ns = log->env->now_ns;
    if (uid == NODE_ADMIN_OPERATOR || log->tail.sessions->count < NODE_SESSIONS_PER_USER)
        return false;
    if (log->admission.crowd_uid == uid && log->admission.crowd_ns != 0 &&
        now_ns - log->admission.crowd_ns < NODE_CROWD_NS)
        return true;
    for (uint32_t i = 0; i < LEAT_SESSIONS_MAX; i++)
        held += log->tail.sessions->rows[i].session != 0 &&
                node_client_uid(&log->tail.sessions->rows[i].client) == uid;
    if (held < NODE_SESSIONS_PER_USER)
        return false;
    log->admission.crowd_uid = uid;
    log->admission.crowd_ns = now_ns;
    return true;
}

/* How far the log was committed when the append was begun, or less. (Its own node may have been
 * restarted since, and know of less: the leader's word is the log's.) */
static uint64_t append_began(const struct node_log *log, const struct node_append *append)
{
    bool is_known = !append->conditional && !leat_ring_kind_restores(append->kind) &&
                    append->condition <= log->core.commit_d;
    return is_known ? append->condition : 0;
}

/* Whoever is refused a session goes on under another identity. Copies of what was refused are still
 * on their way, and would take the place that falls free meanwhile: on a long way all places, one
 * after the other, for nobody. */
static bool session_was_refused(const struct node_log *log, const struct leat_uuid *client)
{
    for (unsigned i = 0; i < NODE_REFUSED; i++) {
        if (leat_uuid_equal(&log->admission.refused[i], client))
            return true;
    }
    return false;
}

/* The clients that are attached to this node or to a reachable peer. */
static const struct leat_roll *session_roll(struct client_table *clients)
{
    uint32_t fingerprints[NODE_CLIENTS_MAX];
    if (clients->env->now_ns - clients->roll_ns < ROLL_FRESH_NS)
        return &clients->roll;
    clients->roll_ns = clients->env->now_ns;
    leat_roll_begin(&clients->roll, clients->env->now_ns, fingerprints,
                    handover_fingerprints(clients, fingerprints));
    for (unsigned i = 0; i < clients->logs->peers->count; i++) {
        uint64_t ttl_ns = clients->env->config->session_ttl_ns;
        if (clients->logs->peers->all[i].node_id == 0)
            continue;
        leat_roll_add(&clients->roll, &clients->logs->peers->all[i].presence,
                      ttl_ns < PROBE_SILENT_NS ? ttl_ns : PROBE_SILENT_NS);
    }
    return &clients->roll;
}

static void session_scan(struct client_table *clients, struct node_log *log)
{
    leat_leases_scan(&log->admission.leases, log->tail.sessions, session_roll(clients),
                     log->env->now_ns, log->chain.position);
}

/* Closes a session whose client is gone, and logs why. */
static int session_reclaim(struct node_log *log, uint32_t session, const char *why)
{
    static _Thread_local struct logger_rate rate;
    int rc = session_close(log, session);
    if (rc == LEAT_OK)
        logger_limited(log->env->out, &rate, log->env->now_ns, LEAT_LOG_INFO,
                       "log %u: closing session %u: its client is not attached and %s", log->id,
                       session, why);
    return rc;
}

void session_expire(struct client_table *clients, struct node_log *log)
{
    session_scan(clients, log);
    for (unsigned i = 0; i < EXPIRE_BURST; i++) {
        uint32_t session = leat_leases_oldest(&log->admission.leases, log->tail.sessions, NULL);
        if (session == 0 ||
            !leat_lease_lapsed(&log->admission.leases, session, log->env->config->session_ttl_ns) ||
            session_reclaim(log, session, "sessions.expire has passed") != LEAT_OK)
            return;
    }
}

/* Makes sure that the client can have a session, at the cost of one whose client is gone.
 * LEAT_EAGAIN: one may turn out to be gone. LEAT_ESESSIONS: all their clients are attached. */
static int session_make_room(struct client_table *clients, struct node_log *log,
                             const struct leat_uuid *client)
{
    uint32_t uid = node_client_uid(client);
    bool has_share = session_user_has_all(log, client);
    if (!has_share && leat_sessions_free(log->tail.sessions) != 0)
        return LEAT_OK;
    if (log->admission.leases.scanned_ns == 0 ||
        log->env->now_ns - log->admission.leases.scanned_ns > LEASE_SCAN_NS)
        session_scan(clients, log);
    uint32_t session =
        leat_leases_oldest(&log->admission.leases, log->tail.sessions, has_share ? &uid : NULL);
    if (session == 0)
        return LEAT_ESESSIONS;
    if (!leat_lease_lapsed(&log->admission.leases, session, LEASE_GRACE_NS))
        return LEAT_EAGAIN;
    return session_reclaim(log, session, "a new client needs its place");
}

/* Undecided parts delay the appends of their session's number (TX9), also after that is closed. */
static uint32_t session_choose(const struct node_log *log)
{
    const struct leat_parts *parts = log->tail.parts;
    for (uint32_t i = 0; parts->undecided > 0 && i < LEAT_SESSIONS_MAX; i++) {
        if (log->tail.sessions->rows[i].session == 0 && parts->undecided_of[i] == 0)
            return i + 1;
    }
    return leat_sessions_free(log->tail.sessions);
}

/* Never a silent new session for an old one, in which the append may be already: not for a later
 * sequence; and where this client's may have been closed since it began, not for an append that a
 * former node had, and not for a node that has not applied that close (it ends the closed session's
 * appends when it does; an old datagram's never will; ADR 0061, ADR 0076). */
static enum append_verdict session_open(struct client_table *clients, struct node_log *log,
                                        const struct leat_uuid *client,
                                        const struct node_append *append, uint64_t applied_pos,
                                        bool oldest, uint32_t *ret_session, int *ret_error)
{
    uint64_t closed_pos =
        leat_sessions_closed(log->tail.sessions, client, append_began(log, append));
    if (append->sequence != 1 || (append->again && closed_pos != 0)) {
        *ret_error = LEAT_ENOSESSION;
        return oldest && session_verdict_stands(log, client) ? APPEND_REFUSED : APPEND_WAIT;
    }
    if (closed_pos != 0 && applied_pos <= closed_pos)
        return APPEND_WAIT;
    bool was_refused = session_was_refused(log, client);
    int room = was_refused ? LEAT_ESESSIONS : session_make_room(clients, log, client);
    if (room == LEAT_EAGAIN)
        return APPEND_WAIT;
    if (room != LEAT_OK) {
        *ret_error = LEAT_ESESSIONS;
        if (!log_rules(log))
            return APPEND_WAIT;
        if (!was_refused)
            log->admission.refused[log->admission.refused_next++ % NODE_REFUSED] = *client;
        return APPEND_REFUSED;
    }
    struct leat_session_payload payload = {.client = *client, .session = session_choose(log)};
    leat_lease_reset(&log->admission.leases, payload.session);
    *ret_error =
        log_append(log, LEAT_FRAME_SESSION_OPEN, payload.session, 0, &payload, sizeof(payload));
    if (*ret_error != LEAT_OK)
        return APPEND_WAIT;
    *ret_session = payload.session;
    return APPEND_SEALED;
}

int session_close(struct node_log *log, uint32_t session)
{
    log->admission.crowd_ns = 0; /* its user may have room again */
    struct leat_session_payload payload = {
        .client = leat_sessions_row(log->tail.sessions, session)->client, .session = session};
    return log_append(log, LEAT_FRAME_SESSION_CLOSE, session, 0, &payload, sizeof(payload));
}

/* A fence shuts out everybody else, for good: it is for who administers the log. */
static int session_fence(struct node_log *log, const struct leat_uuid *client, uint32_t session,
                         const struct node_append *append)
{
    uint32_t uid = node_client_uid(client);
    const struct node_user user = {.uid = uid, .operates = uid == NODE_ADMIN_OPERATOR};
    int rc = log_judge_access(log, &user, LEAT_ACCESS_ADMIN);
    if (rc == LEAT_OK)
        rc = log_append_client(log, session, append);
    if (rc == LEAT_OK && log->service_flag == 0)
        log_audit(log, uid, "writers below epoch %llu are fenced out",
                  (unsigned long long)append->writer_epoch);
    if (rc != LEAT_EACCESS)
        return rc;
    struct leat_refused_payload refused = {.error = LEAT_EPERM,
                                           .detail = log->access.rights.parts[0].owner_uid};
    return log_append(log, LEAT_FRAME_REFUSED, session, append->sequence, &refused,
                      sizeof(refused));
}

static int session_seal(struct client_table *clients, struct node_log *log,
                        const struct leat_uuid *client, uint32_t session,
                        const struct node_append *append)
{
    if (append->kind == LEAT_RING_CLOSE)
        return session_close(log, session);
    if (append->kind == LEAT_RING_PART)
        return txn_prepare(clients->txns, log, session, append);
    if (append->kind == LEAT_RING_FENCE)
        return session_fence(log, client, session, append);
    return log_append_client(log, session, append);
}

/* A restore sets the log's fence itself. */
static bool append_disturbs_restore(const struct node_append *append)
{
    return !leat_ring_kind_restores(append->kind) && append->kind != LEAT_RING_CLOSE &&
           append->kind != LEAT_RING_FENCE;
}

enum append_verdict session_append(struct client_table *clients, struct node_log *log,
                                   const struct leat_uuid *client, const struct node_append *append,
                                   uint64_t applied_pos, bool oldest,
                                   struct leat_session_row *ret_row, int *ret_error)
{
    if (log->env->clock_is_pending)
        return APPEND_WAIT; /* a record needs a timestamp */
    uint32_t session = leat_sessions_find(log->tail.sessions, client);
    bool full = log_has_no_space(log); /* what is sealed now would end as unknown: it is refused */
    if (session == 0 && (full || leat_sessions_find(log->committed.sessions, client) != 0))
        return APPEND_WAIT; /* in the latter case its close is on its way to be committed */
    if (session == 0) {
        enum append_verdict opened =
            session_open(clients, log, client, append, applied_pos, oldest, &session, ret_error);
        if (opened != APPEND_SEALED)
            return opened;
    }
    *ret_row = *leat_sessions_row(log->tail.sessions, session);
    switch (leat_sessions_judge(log->tail.sessions, session, append->sequence)) {
    case LEAT_SESSION_NEXT:
        if (full)
            return APPEND_WAIT;
        if (log->parts.are_present && txn_delays(log, session, append))
            return APPEND_DELAYED;
        if (log_is_being_restored(log) && append_disturbs_restore(append))
            return APPEND_DELAYED;
        if (log_exceeds_limit(log) && append->kind != LEAT_RING_CLOSE)
            return APPEND_DELAYED;
        break;
    case LEAT_SESSION_LAST:
    case LEAT_SESSION_OLDER:
        return APPEND_RECORDED;
    case LEAT_SESSION_GAP:
        return oldest && session_verdict_stands(log, client) ? APPEND_GAP : APPEND_WAIT;
    case LEAT_SESSION_UNKNOWN:
        LEAT_ASSERT(!"the session was found or opened");
    }
    uint64_t wanted = log->durable_wanted;
    int rc = session_seal(clients, log, client, session, append);
    if (append->level == LEAT_LEVEL_REPLICATED) {
        log->durable_wanted = wanted; /* nobody waits for the disk */
        log->env->memory_ns = log->env->now_ns;
    }
    if (rc == LEAT_OK)
        return APPEND_SEALED;
    *ret_error = rc;
    return rc == LEAT_EAGAIN ? APPEND_WAIT : APPEND_REFUSED;
}
