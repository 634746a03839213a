/* SPDX-License-Identifier: Apache-2.0
 *
 * Collects the logged commands of one turn into one record. A large command goes in parts, a few at
 * a time, so that other sessions' commands pass between them.
 *
 * Batches are answered in the order of their appends, whatever the order of their outcomes. A batch
 * that is overdue or overtaken is answered as unknown, and freed when the service reports it.
 */
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "server/kv.h"

#define BATCH_BYTES   (256u << 10) /* a single command may be larger */
#define PARTS_FLYING  4u
#define PROMPT_MS     250u /* between a write's arrival and its append */
#define FRAMING_BYTES 64u  /* of a PART or a USED, with the note's history, at most */

static struct batch *first, *last; /* appended, or still open */
static struct batch *open_batch;
static struct gateway_buffer record; /* of the open batch */
static size_t note_bytes;            /* for which it begins with room; 0: it has no note */
static struct gateway_buffer used;   /* the argument of the next USED */

/* ---- appending ---- */

/* What a record's note holds. The history is there from version 4 on. */
struct note {
    struct clock_note clock;
    uint64_t history;
};

static size_t history_bytes(void)
{
    return kv.store->head.version >= 4 ? sizeof(uint64_t) : 0;
}

uint64_t batch_history(void)
{
    struct leat_service_info info;
    leat_service_info(kv.service, &info);
    return info.history;
}

bool batch_is_large(size_t bytes)
{
    return bytes + KV_NOTE_BYTES + history_bytes() > kv.command_bytes;
}

static size_t piece_bytes(void)
{
    return (kv.command_bytes < BATCH_BYTES ? kv.command_bytes : BATCH_BYTES) - KV_NOTE_BYTES -
           FRAMING_BYTES;
}

static bool batch_open(void)
{
    static const struct note blank;
    open_batch = calloc(1, sizeof(*open_batch));
    if (!open_batch)
        return false;
    *(last ? &last->next : &first) = open_batch;
    last = open_batch;
    note_bytes = kv.store->head.version >= 2 ? sizeof(blank.clock) + history_bytes() : 0;
    if (note_bytes > 0)
        command_encode(
            &record,
            &(struct order){CODE_CLOCK, 0, &(struct text){(const uint8_t *)&blank, note_bytes}, 1});
    return true;
}

static void batch_append(void)
{
    if (note_bytes > 0 && !record.has_failed) {
        const struct note note = {clock_note(), note_bytes == sizeof(note) ? batch_history() : 0};
        memcpy(record.bytes + KV_NOTE_BYTES - sizeof(note.clock), &note, note_bytes);
        open_batch->history = note.history;
    }
    open_batch->sent_ms = clock_now_ms();
    open_batch->error = record.has_failed ? LEAT_ENOMEM
                                          : leat_service_append(kv.service, record.bytes,
                                                                record.length, open_batch);
    kv.records++;
    open_batch = NULL;
    record.length = 0;
    record.has_failed = false;
}

static bool member_add(struct session *session, enum member_kind kind, const struct order *order)
{
    struct member member = {session, command_bytes(order), kind};
    size_t bytes = record.length + member.bytes;
    if (open_batch && open_batch->members.length > 0 &&
        (bytes > BATCH_BYTES || bytes > kv.command_bytes))
        batch_append();
    if ((!open_batch && !batch_open()) ||
        !gateway_buffer_reserve(&open_batch->members, sizeof(member))) {
        if (session && session->connection)
            gateway_close(session->connection);
        return false;
    }
    gateway_buffer_add(&open_batch->members, &member, sizeof(member));
    command_encode(&record, order);
    if (session) {
        session->logged++;
        session->logged_bytes += member.bytes;
    }
    if (session && kind == MEMBER_REPLY && session->has_write) {
        /* The service's own timeout is better, since it can tell that a record was never sent. */
        bool has_waited = uv_now(gateway_loop()) > session->silent_since_ms + PROMPT_MS;
        uint64_t by_ms = has_waited ? session->silent_since_ms + kv.write_ms : UINT64_MAX;
        if (open_batch->answer_by_ms == 0 || by_ms < open_batch->answer_by_ms)
            open_batch->answer_by_ms = by_ms;
    }
    return true;
}

void batch_add_silent(const struct order *order)
{
    (void)member_add(NULL, MEMBER_SILENT, order);
}

void batch_upgrade(struct session *session)
{
    uint8_t secret[sizeof(kv.store->more.secret)];
    _Static_assert(STORE_VERSION == 4, "the argument");
    const struct text arguments[] = {text_of("4"), {secret, sizeof(secret)}};
    if (getrandom(secret, sizeof(secret), 0) == sizeof(secret))
        (void)member_add(session, MEMBER_SILENT, &(struct order){CODE_UPGRADE, 0, arguments, 2});
    else
        gateway_close(session->connection);
}

void batch_set_policy(struct session *session, enum policy policy)
{
    const struct text arguments[] = {text_of(""), text_of(policy_names[policy])};
    (void)member_add(session, MEMBER_SILENT, &(struct order){CODE_CONFIGURE, 0, arguments, 2});
}

void batch_secure(struct session *session)
{
    const struct text yes = text_of("yes");
    if (open_batch && note_bytes < sizeof(struct note)) /* the guard's record notes the history */
        batch_append();
    if (kv.store->more.policy == POLICY_OLDEST)
        batch_set_policy(session, POLICY_NOEVICTION);
    (void)member_add(session, MEMBER_SILENT, &(struct order){CODE_GUARD, 0, &yes, 1});
}

/* ---- reads that count for eviction ---- */

/* When the buffer is full, recency only gets less exact. */
void batch_note_read(const struct entry *entry)
{
    uint8_t db = entry_db(entry);
    if (used.length + 1 + sizeof(uint32_t) + entry->key_bytes > piece_bytes())
        return;
    gateway_buffer_add(&used, &db, 1);
    text_add(&used, entry_key(entry));
}

static void used_add(void)
{
    if (used.length == 0)
        return;
    batch_add_silent(&(struct order){CODE_USED, 0, &(struct text){used.bytes, used.length}, 1});
    used.length = 0;
}

void batch_tick(bool needs_record)
{
    if (first)
        return;
    used_add();
    if (needs_record && !first)
        (void)batch_open();
}

/* ---- large commands ---- */

static void upload_close(struct upload *upload)
{
    gateway_buffer_release(&upload->head);
    gateway_buffer_release(&upload->body);
    upload->is_open = false;
}

/* Adds the next parts, and the JOIN behind the last. That answers for them, also if one fails. */
static void upload_continue(struct session *session)
{
    struct upload *upload = &session->upload;
    struct text arguments[] = {{(const uint8_t *)&upload->name, sizeof(upload->name)}, {0}};
    upload->has_failed |= session->has_write && session_is_overdue(session);
    while (upload->is_open && !upload->has_failed && upload->flying < PARTS_FLYING) {
        bool in_head = upload->sent_bytes < upload->head.length;
        const struct gateway_buffer *source = in_head ? &upload->head : &upload->body;
        size_t at = upload->sent_bytes - (in_head ? 0 : upload->head.length),
               left = source->length - at;
        if (left == 0) {
            (void)member_add(session, MEMBER_REPLY, &(struct order){CODE_JOIN, 0, arguments, 1});
            upload_close(upload);
            return;
        }
        arguments[1] =
            (struct text){source->bytes + at, left < piece_bytes() ? left : piece_bytes()};
        upload->has_failed =
            !member_add(session, MEMBER_PART, &(struct order){CODE_PART, 0, arguments, 2});
        upload->flying += !upload->has_failed;
        upload->sent_bytes += arguments[1].length;
        upload->name.number++;
    }
    if (upload->is_open && upload->has_failed && upload->flying == 0) {
        upload_close(upload);
        session->waiting.length = 0;
        reply_error(session_reply(session),
                    "TRYAGAIN the command had no effect: its parts were not appended in time");
        session_send(session);
    }
}

static void upload_open(struct session *session, const struct order *order)
{
    struct upload *upload = &session->upload;
    *upload = (struct upload){.is_open = true};
    if (order->code == CODE_EXEC && order->arguments[1].bytes == session->multi.bytes) {
        const struct text arguments[] = {order->arguments[0], {0}};
        uint32_t length = (uint32_t)session->multi.length;
        command_encode(&upload->head, &(struct order){CODE_EXEC, order->db, arguments, 2});
        if (!upload->head.has_failed)
            memcpy(upload->head.bytes + upload->head.length - sizeof(length), &length,
                   sizeof(length));
        upload->body = session->multi;
        session->multi = (struct gateway_buffer){0};
    } else {
        command_encode(&upload->head, order);
    }
    upload->has_failed =
        upload->head.has_failed ||
        getrandom(upload->name.id, sizeof(upload->name.id), 0) != sizeof(upload->name.id);
    upload_continue(session);
}

void batch_add(struct session *session, const struct order *order)
{
    used_add(); /* a write may evict, so it must see the earlier reads */
    if (kv.store->head.version >= 2 && batch_is_large(command_bytes(order)))
        upload_open(session, order);
    else
        (void)member_add(session, MEMBER_REPLY, order);
}

/* ---- outcomes ---- */

void member_end(const struct member *member, bool has_run)
{
    struct session *session = member->session;
    if (!session)
        return;
    if (member->kind == MEMBER_PART) {
        session->upload.flying--;
        session->upload.has_failed |= !has_run;
        upload_continue(session);
    }
    session->logged--;
    session->logged_bytes -= member->bytes;
    session_settle(session);
}

void batch_free(struct batch *batch)
{
    gateway_buffer_release(&batch->members);
    free(batch);
}

static const struct member *first_remove(size_t *ret_count)
{
    const struct batch *batch = first;
    first = first->next;
    if (!first)
        last = NULL;
    *ret_count = batch->members.length / sizeof(struct member);
    return (const struct member *)batch->members.bytes;
}

/* Answers the first batch with its error, or as unknown if it has none yet. */
static void first_refuse(void)
{
    struct batch *batch = first;
    size_t count;
    const struct member *members = first_remove(&count);
    for (size_t i = 0; i < count; i++) {
        struct session *session = members[i].session;
        if (members[i].kind == MEMBER_REPLY) {
            if (batch->error == LEAT_OK || batch->error == LEAT_EDEADLINE)
                reply_error(
                    session_reply(session),
                    "UNKNOWN the cluster did not confirm the command, which may take effect");
            else
                reply_error(session_reply(session), "TRYAGAIN the command had no effect: %s",
                            leat_error_name(batch->error));
            session_send(session);
            session->waiting.length = 0;
        }
        member_end(&members[i], false);
    }
    batch->is_answered = true;
    if (batch->error != LEAT_OK)
        batch_free(batch);
}

static bool any_is_due(uint64_t at_ms)
{
    for (const struct batch *batch = first; batch && batch != open_batch; batch = batch->next) {
        if (batch->answer_by_ms != 0 && batch->answer_by_ms <= at_ms)
            return true;
    }
    return false;
}

/* The executor may be answering an earlier batch, and a failure must not overtake that. */
static void failures_answer(uint64_t now_ms)
{
    while (!executor_is_busy() && first && (first->error != LEAT_OK || any_is_due(now_ms)))
        first_refuse();
}

const struct member *batch_take(struct batch *batch, size_t *ret_count)
{
    *ret_count = 0;
    if (!batch || batch->is_answered)
        return NULL;
    while (first != batch)
        first_refuse();
    return first_remove(ret_count);
}

void batch_failed(struct batch *batch, int error)
{
    batch->error = error;
    if (batch->is_answered)
        batch_free(batch);
    failures_answer(uv_now(gateway_loop()));
}

void batch_flush(void)
{
    if (open_batch)
        batch_append();
    failures_answer(uv_now(gateway_loop()));
}

bool batches_are_awaited(void)
{
    return any_is_due(UINT64_MAX);
}

void batches_give_up(void)
{
    batch_flush();
    failures_answer(UINT64_MAX);
}

void batches_release(void)
{
    while (first) {
        first->error = LEAT_EDEADLINE;
        first_refuse();
    }
    open_batch = NULL;
    gateway_buffer_release(&record);
    gateway_buffer_release(&used);
}
