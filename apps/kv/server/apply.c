/* SPDX-License-Identifier: Apache-2.0
 *
 * Applies a record as a job of the executor, and answers the commands of this gateway's sessions.
 */
#include <inttypes.h>

#include "server/kv.h"

const struct call_hooks apply_hooks = {.publish = channels_publish, .read = batch_note_read};

static struct {
    struct gateway_buffer bytes; /* a copy, because the job may outlast the service's callback */
    struct batch *batch;
    uint64_t offset, log_ns;
    uint64_t history; /* of the log, if the batch has noted one */
} present;

/* Only a restore of an older keyspace makes a gateway's own record malformed. */
static void members_refuse(const struct member *members, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        struct session *session = members[i].kind == MEMBER_REPLY ? members[i].session : NULL;
        if (session) {
            reply_error(session_reply(session),
                        "TRYAGAIN the command had no effect: the keyspace was replaced");
            session_send(session);
            session->waiting.length = 0;
        }
        member_end(&members[i], false);
    }
}

/* Anyone who may append can write an upgrade to a later version. A real one is first announced in
 * the users' log, which only operators write, by a record that stops this program. So a gateway
 * that outlives a barrier on that log may ignore the upgrade. */
static void on_users_read(void *user, int error)
{
    if (error == LEAT_EDEADLINE)
        error = gateway_users_read(on_users_read, user);
    else if (error == LEAT_OK)
        executor_hold(false);
    if (error != LEAT_OK)
        gateway_fail("the keyspace in the log %s may have a later version: %s", kv.log_name,
                     leat_error_text(error));
}

static void later_version_check(void)
{
    executor_hold(true);
    on_users_read(NULL, LEAT_EDEADLINE);
}

/* HI5. A record that was written before a fork can be appended after it, and raises no token. The
 * fork may also have lost the guard. */
static bool token_may_repeat(void)
{
    uint64_t noted = present.batch->history;
    return !kv.store->forks.is_guarded || (noted != 0 && noted != present.history);
}

/* Nobody could free the lock, so the gateway does. True: it has also asked for it again, which no
 * later request of the session would overtake. Otherwise it has written the reply. */
static bool token_withhold(struct session *session, const struct call *call)
{
    char digits[24];
    if (call->code == CODE_LOCK) {
        (void)snprintf(digits, sizeof(digits), "%" PRIu64, kv.store->head.token);
        const struct text arguments[] = {call->arguments[0], text_of(digits)};
        batch_add_silent(&(struct order){CODE_UNLOCK, 0, arguments, 2});
    }
    if (call->code == CODE_LOCK && session->connection && session->logged == 1 &&
        kv.store->forks.is_guarded) {
        batch_add(session, &(struct order){CODE_LOCK, call->db, call->arguments, call->count});
        return true;
    }
    reply_error(session_reply(session), "UNKNOWN the command ran while the node restarted, "
                                        "so its lock's token is withheld");
    return false;
}

static void record_apply(void)
{
    struct store *store = kv.store;
    uint64_t former_log_ns = store->more.log_ns;
    struct record record;
    size_t count, done = 0;
    const struct member *members = batch_take(present.batch, &count);
    record_begin(&record, store, (struct text){present.bytes.bytes, present.bytes.length},
                 present.log_ns);
    clock_observe(former_log_ns, present.batch ? present.batch->sent_ms : 0);
    for (; record.rest.length > 0; done++) {
        struct session *session =
            done < count && members[done].kind == MEMBER_REPLY ? members[done].session : NULL;
        struct call call = {.store = store,
                            .hooks = &apply_hooks,
                            .reply = session_reply(session),
                            .offset = present.offset,
                            .is_own = session != NULL};
        uint64_t token = store->head.token, policy = store->more.policy;
        if (!record_run(&record, &call)) {
            kv.malformed_records += store->error == LEAT_OK;
            break;
        }
        if (call.code == CODE_ECHO)
            roster_observe(call.arguments[0]);
        /* An operator's choice at another gateway has overtaken this one's batch_secure. */
        if (done < count && members[done].kind == MEMBER_SILENT && members[done].session &&
            policy != POLICY_OLDEST && policy != store->more.policy)
            batch_set_policy(NULL, (enum policy)policy);
        bool is_repeated = session && store->head.token != token && token_may_repeat() &&
                           token_withhold(session, &call);
        if (session && !is_repeated)
            waiter_conclude(session, &call);
        if (done < count)
            member_end(&members[done], true);
    }
    record_end(&record);
    if (record.has_later_version)
        later_version_check();
    if (store->error != LEAT_OK)
        gateway_fail("cannot follow the log %s: %s", kv.log_name, leat_error_text(store->error));
    else if (done < count)
        members_refuse(members + done, count - done);
    if (present.batch)
        batch_free(present.batch);
}

int apply_record(const struct leat_command *command, struct batch *batch)
{
    present.bytes.length = 0;
    gateway_buffer_add(&present.bytes, command->data, command->length);
    if (present.bytes.has_failed || kv.store->error != LEAT_OK)
        return present.bytes.has_failed ? LEAT_ENOMEM : kv.store->error;
    present.batch = batch;
    present.history = batch && batch->history != 0 ? batch_history() : 0;
    present.offset = command->offset;
    present.log_ns = command->time_ns;
    executor_run(record_apply);
    return kv.store->error;
}

void apply_release(void)
{
    gateway_buffer_release(&present.bytes);
}
