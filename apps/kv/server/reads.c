/* SPDX-License-Identifier: Apache-2.0
 *
 * Reads outside the log. They wait for a barrier, and then run as a job of the executor, while the
 * client takes the replies.
 */
#include "server/kv.h"

static struct session *queued, **queued_end = &queued;

void reads_add(struct session *session, const struct order *order)
{
    command_encode(&session->reads, order);
    if (session->reads.has_failed)
        gateway_close(session->connection);
    else
        session->read_count++;
}

/* ---- running ---- */

void reads_resume(struct session *session)
{
    if (session->is_queued || session->reads_cleared == 0)
        return;
    session->is_queued = true;
    session->next_queued = NULL;
    *queued_end = session;
    queued_end = &session->next_queued;
}

/* HI5. Only a record can raise the revisions, so reads are logged until one has. */
static bool jump_is_due(void)
{
    uint64_t history = kv.store->forks.is_guarded ? batch_history() : 0;
    return history != 0 && history != kv.store->forks.history;
}

static void session_serve(struct session *session, const struct call *blank)
{
    static struct text arguments[ANY];
    struct text rest = {session->reads.bytes, session->reads.length};
    while (session->reads_cleared > 0 && session->connection &&
           !gateway_is_congested(session->connection)) {
        struct call call = *blank;
        call.reply = session_reply(session);
        if (!command_decode(&rest, &call, arguments)) { /* an older keyspace was restored */
            gateway_abort(session->connection);
            return;
        }
        const struct order order = {call.code, call.db, call.arguments, call.count};
        bool is_logged = session->logged > 0 || jump_is_due();
        if (!is_logged)
            command_run(&call);
        if (kv.store->error != LEAT_OK) {
            gateway_fail("cannot run a script: %s", leat_error_text(kv.store->error));
            return;
        }
        if (is_logged || call.met_due)
            batch_add(session, &order);
        else
            waiter_conclude(session, &call);
        session->reads_cleared--;
        session->read_count--;
    }
    gateway_buffer_drop(&session->reads, session->reads.length - rest.length);
}

/* Sessions that come meanwhile wait for the next job, so that records get their turn. */
static void queued_serve(void)
{
    struct call blank = {.store = kv.store, .hooks = &apply_hooks, .is_own = true};
    struct session *list = queued;
    queued = NULL;
    queued_end = &queued;
    while (list) {
        struct session *session = list;
        list = session->next_queued;
        clock_estimate(&blank);
        session->is_running = true;
        if (kv.store->error == LEAT_OK)
            session_serve(session, &blank);
        session->is_running = session->is_queued = false;
        session_settle(session);
    }
}

void reads_run(void)
{
    if (queued && !executor_is_busy())
        executor_run(queued_serve);
    if (queued)
        gateway_wake();
}

/* ---- barriers ---- */

/* An error reply must not overtake earlier replies. If it would, the connection is closed. */
static void reads_refuse(struct session *session, unsigned count, int error)
{
    static struct text arguments[ANY];
    struct text rest = {session->reads.bytes, session->reads.length};
    if (session->logged > 0 || session->reads_cleared > 0) {
        gateway_close(session->connection);
        return;
    }
    for (; count > 0; count--, session->read_count--) {
        if (!command_decode(&rest, &(struct call){.store = kv.store}, arguments))
            gateway_close(session->connection);
        reply_error(session_reply(session), "TRYAGAIN the cluster did not confirm the read: %s",
                    leat_error_name(error));
        session_send(session);
    }
    session->waiting.length = 0;
    gateway_buffer_drop(&session->reads, session->reads.length - rest.length);
}

static void reads_cleared(void *user, int error)
{
    struct session *session = user;
    unsigned count = session->reads_asked;
    session->reads_asked = 0;
    if (session->connection) {
        if (error == LEAT_OK)
            session->reads_cleared += count;
        else
            reads_refuse(session, count, error);
        reads_resume(session);
        reads_ask(session);
    }
    session_settle(session);
}

void reads_ask(struct session *session)
{
    if (session->reads_asked != 0 || session->read_count == session->reads_cleared)
        return;
    if (leat_service_read(kv.service, reads_cleared, session) == LEAT_OK)
        session->reads_asked = session->read_count - session->reads_cleared;
    else
        gateway_close(session->connection);
}
