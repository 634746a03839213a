/* SPDX-License-Identifier: Apache-2.0
 *
 * Collects the logged commands of one turn into one record, and answers them when it is applied.
 *
 * Batches are answered in the order of their appends, whatever the order of their outcomes. A batch
 * that a later one overtakes is answered as unknown, and freed when the service reports it.
 */
#include <stdlib.h>

#include "kv.h"

#define BATCH_BYTES (256u << 10) /* a single command may be larger */

struct member {
    struct session *session;
    size_t bytes;
};

struct batch {
    struct batch *next;
    struct gateway_buffer members;
    int error; /* it has failed */
    bool is_answered;
};

static struct batch *first, *last; /* appended, or still open */
static struct batch *open_batch;
static struct gateway_buffer record; /* of the open batch */

static struct member *members_of(const struct batch *batch, size_t *ret_count)
{
    *ret_count = batch->members.length / sizeof(struct member);
    return (struct member *)batch->members.bytes;
}

static void member_end(const struct member *member)
{
    member->session->logged--;
    member->session->logged_bytes -= member->bytes;
    session_settle(member->session);
}

static void batch_free(struct batch *batch)
{
    gateway_buffer_release(&batch->members);
    free(batch);
}

static void first_remove(void)
{
    first = first->next;
    if (!first)
        last = NULL;
}

/* Answers the first batch with its error, or as unknown if it has none yet. */
static void first_refuse(void)
{
    struct batch *batch = first;
    size_t count;
    const struct member *members = members_of(batch, &count);
    first_remove();
    for (size_t i = 0; i < count; i++) {
        struct session *session = members[i].session;
        if (batch->error == LEAT_OK || batch->error == LEAT_EDEADLINE)
            reply_error(session_reply(session),
                        "UNKNOWN the cluster did not confirm the command, which may take effect");
        else
            reply_error(session_reply(session), "TRYAGAIN the command had no effect: %s",
                        leat_error_name(batch->error));
        session_send(session);
        session->waiting.length = 0;
        member_end(&members[i]);
    }
    batch->is_answered = true;
    if (batch->error != LEAT_OK)
        batch_free(batch);
}

static void failures_answer(void)
{
    while (first && first->error != LEAT_OK)
        first_refuse();
}

void batch_failed(void *context, void *user, int error)
{
    struct batch *batch = user;
    (void)context;
    batch->error = error;
    if (batch->is_answered)
        batch_free(batch);
    failures_answer();
}

/* ---- appending ---- */

static bool batch_open(void)
{
    open_batch = calloc(1, sizeof(*open_batch));
    if (!open_batch)
        return false;
    *(last ? &last->next : &first) = open_batch;
    last = open_batch;
    return true;
}

static void batch_append(void)
{
    open_batch->error = record.has_failed ? LEAT_ENOMEM
                                          : leat_service_append(kv.service, record.bytes,
                                                                record.length, open_batch);
    kv.records++;
    open_batch = NULL;
    record.length = 0;
    record.has_failed = false;
}

void batch_flush(void)
{
    if (open_batch)
        batch_append();
    failures_answer();
}

void batch_add(struct session *session, enum code code, const struct text *arguments,
               unsigned count)
{
    struct member member = {session, command_bytes(arguments, count)};
    size_t bytes = record.length + member.bytes;
    if (open_batch && record.length > 0 && (bytes > BATCH_BYTES || bytes > kv.command_bytes))
        batch_append();
    if ((!open_batch && !batch_open()) ||
        !gateway_buffer_reserve(&open_batch->members, sizeof(member))) {
        gateway_close(session->connection);
        return;
    }
    gateway_buffer_add(&open_batch->members, &member, sizeof(member));
    command_encode(&record, code, arguments, count);
    session->logged++;
    session->logged_bytes += member.bytes;
}

void batch_tick(void)
{
    if (!first)
        (void)batch_open();
}

/* ---- applying ---- */

int batch_apply(void *context, const struct leat_command *command)
{
    struct batch *batch = command->user;
    struct text rest = {command->data, command->length};
    const struct member *members = NULL;
    size_t count = 0;
    bool is_whole = true;
    (void)context;
    if (batch && !batch->is_answered) {
        while (first != batch)
            first_refuse();
        first_remove();
        members = members_of(batch, &count);
    }
    uint64_t now_ms = command->time_ns / 1000000;
    store_expire(kv.store, now_ms);
    for (size_t i = 0; rest.length > 0; i++) {
        struct session *session = i < count ? members[i].session : NULL;
        struct call call = {.store = kv.store,
                            .reply = session_reply(session),
                            .now_ms = now_ms,
                            .offset = command->offset};
        is_whole = command_decode(&rest, &call);
        if (!is_whole)
            break;
        command_run(&call);
        if (kv.store->has_failed)
            break;
        if (session) {
            session_conclude(session, &call);
            member_end(&members[i]);
        }
    }
    if (batch)
        batch_free(batch);
    failures_answer();
    return kv.store->has_failed ? LEAT_ENOMEM : is_whole ? LEAT_OK : LEAT_EVERSION;
}

void batches_release(void)
{
    while (first) {
        first->error = LEAT_EDEADLINE;
        first_refuse();
    }
    open_batch = NULL;
    gateway_buffer_release(&record);
}
