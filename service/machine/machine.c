/* SPDX-License-Identifier: Apache-2.0
 *
 * See machine.h. Anyone who may append can write any tag, so none of its fields is trusted except
 * the two that the leader sets. Tests: tests/apps/service/.
 */
#include "machine/machine_private.h"

#include <assert.h>
#include <inttypes.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

static const char SKIPPED[] = "an operator has skipped the command";
static const char LATE[] = "the call reached the log after its deadline";

uint64_t command_hash(const struct command *command, uint64_t previous_hash)
{
    const struct {
        uint64_t previous, time_ns, key, value;
        struct tag tag;
    } parts = {previous_hash, command->time_ns,
               command->key.data ? XXH3_64bits(command->key.data, command->key.length) : 0,
               XXH3_64bits(command->value.data, command->value.length), command->tag};
    return command->deadline_ns == 0
               ? XXH3_64bits(&parts, sizeof(parts))
               : XXH3_64bits_withSeed(&parts, sizeof(parts), command->deadline_ns);
}

/* ---- amendments ---- */

static const struct amendment *amendment_from(const struct machine *machine, uint32_t kind,
                                              uint64_t offset)
{
    static const struct amendment none = {.offset = UINT64_MAX};
    const struct amendment *first = &none;
    for (uint64_t i = 0; i < machine->amendments.count; i++) {
        const struct amendment *item = &machine->amendments.items[i];
        if (item->kind == kind && item->offset >= offset && item->offset < first->offset)
            first = item;
    }
    return first;
}

__attribute__((noinline)) static void follow_jumps(struct machine *machine)
{
    uint64_t *offset = &machine->progress.output_offset;
    const struct amendment *jump;
    while ((jump = amendment_from(machine, AMEND_JUMP, *offset))->offset == *offset &&
           jump->value > *offset)
        *offset = jump->value;
    machine->jump_offset = jump->offset;
}

static uint64_t take_output_offset(struct machine *machine)
{
    uint64_t offset = machine->progress.output_offset++;
    if (machine->progress.output_offset == machine->jump_offset)
        follow_jumps(machine);
    return offset;
}

static bool is_skipped(const struct machine *machine, uint32_t input_kind, uint64_t input_id)
{
    if (machine->command.offset != machine->skip_offset)
        return false;
    const struct amendment skip = {AMEND_SKIP, input_kind, input_id, machine->command.offset,
                                   machine->command.time_ns};
    for (uint64_t i = 0; i < machine->amendments.count; i++) {
        if (memcmp(&machine->amendments.items[i], &skip, sizeof(skip)) == 0)
            return true;
    }
    return false;
}

void machine_reset(struct machine *machine, const struct progress *progress)
{
    timers_release(&machine->timers);
    sessions_clear(&machine->sessions);
    machine->direct = (struct direct){0};
    machine->kept_bytes = 0;
    machine->outbox.head_pos = machine->outbox.tail_pos;
    machine->closing.head_pos = machine->closing.tail_pos;
    machine->progress =
        progress ? *progress
                 : (struct progress){.version = 1, .format = greater(machine->first_format, 1)};
    machine->first_ns = 0;
    machine->start_offset = machine->progress.offset;
    machine->phase = MACHINE_IDLE;
    machine->input_kind = 0;
    machine->skip_offset = amendment_from(machine, AMEND_SKIP, 0)->offset;
    follow_jumps(machine);
}

/* True if an amendment that only `some` has would alter the past. */
static bool alters_past(const struct machine *machine, const struct amendments *some,
                        const struct amendments *others)
{
    for (const struct amendment *item = some->items; item < some->items + some->count; item++) {
        bool is_shared = false;
        for (uint64_t i = 0; i < others->count; i++)
            is_shared |= memcmp(item, &others->items[i], sizeof(*item)) == 0;
        if (!is_shared && (item->kind != AMEND_JUMP || item->offset < outbox_offset(machine)))
            return true;
    }
    return false;
}

bool machine_amend(struct machine *machine, const struct amendments *amendments)
{
    const struct queue *outbox = &machine->outbox;
    assert(machine->phase == MACHINE_IDLE);
    if (alters_past(machine, amendments, &machine->amendments) ||
        alters_past(machine, &machine->amendments, amendments))
        return false;
    machine->progress.output_offset = outbox_offset(machine);
    machine->amendments = *amendments;
    follow_jumps(machine);
    for (uint64_t pos = outbox->head_pos; pos < outbox->tail_pos;) {
        struct produced *entry = queue_at(outbox, pos);
        entry->offset = take_output_offset(machine);
        pos += produced_extent(entry);
    }
    return true;
}

void machine_release(struct machine *machine)
{
    timers_release(&machine->timers);
    sessions_clear(&machine->sessions);
    free(machine->outbox.bytes);
    free(machine->reply.bytes);
    free(machine->closing.bytes);
}

/* ---- outputs ---- */

int machine_produce(struct machine *machine, struct tag tag, struct span key, struct span value)
{
    const struct output output = {
        {tag, machine->command.offset, machine->progress.hash}, key, value};
    struct produced *entry = queue_add(&machine->outbox, sizeof(*entry) + output_bytes(&output));
    if (!entry)
        return out_of_memory(machine);
    entry->offset = take_output_offset(machine);
    machine->direct.output_count++;
    entry->length = output_bytes(&output);
    output_encode(&output, entry->stored);
    return LEAT_OK;
}

static int announce_close(struct machine *machine, struct tag notice, bool reads_runs)
{
    int rc = announce(machine, notice);
    if (!reads_runs)
        machine->old_caller_pos = machine->outbox.tail_pos;
    return rc;
}

static int refuse_session(struct machine *machine, uint64_t session, int16_t error)
{
    const struct tag notice = {.kind = TAG_CLOSED, .error = error, .session = session};
    return announce_close(machine, notice, false);
}

static int answer(struct machine *machine, int16_t error, struct span value)
{
    struct tag tag = {.kind = TAG_REPLY, .error = error};
    if (machine->caller) {
        if (machine->caller->route.ring != 0)
            return direct_reply(machine, machine->caller, error, value);
        tag.session = machine->command.tag.session;
        tag.number = machine->command.tag.number;
    }
    return machine_produce(machine, tag, (struct span){0}, value);
}

/* ---- inputs. Each function returns as machine_next ---- */

static void begin_input(struct machine *machine, uint32_t kind)
{
    machine->input_kind = kind;
    machine->input_pos = machine->outbox.tail_pos;
    machine->input_output_count = machine->direct.output_count;
    machine->has_reply = false;
    machine->reply_error = LEAT_OK;
    machine->reply_value = (struct span){0};
}

static int give(struct machine *machine, struct leat_input *input, uint32_t kind,
                const struct session *session)
{
    *input = machine_input(machine, kind);
    if (session) {
        input->session = session->id;
        input->user = (uint32_t)session->user;
    }
    begin_input(machine, kind);
    machine->input_id = input->session;
    return 1;
}

static int give_record(struct machine *machine, struct leat_input *input, uint32_t kind,
                       const struct session *session)
{
    give(machine, input, kind, session);
    input->data = machine->command.value.data;
    input->length = machine->command.value.length;
    input->key = machine->command.key.data;
    input->key_length = machine->command.key.length;
    return 1;
}

static int refuse_command(struct machine *machine, struct span reason)
{
    machine->rejections++;
    if (machine->observe)
        machine->observe(machine, LEAT_EREJECTED, reason);
    return answer(machine, LEAT_EREJECTED, reason);
}

static int give_command(struct machine *machine, struct leat_input *input, struct session *session)
{
    machine->caller = session;
    machine->commands++;
    if (is_skipped(machine, 0, 0))
        return refuse_command(machine, (struct span){SKIPPED, sizeof(SKIPPED) - 1});
    if (machine->command.deadline_ns != 0 &&
        machine->progress.time_ns > machine->command.deadline_ns)
        return refuse_command(machine, (struct span){LATE, sizeof(LATE) - 1});
    return give_record(machine, input, LEAT_INPUT_COMMAND, session);
}

static int take_timer(struct machine *machine, struct leat_input *input)
{
    const struct timer timer = machine->timers.heap[0];
    timers_cancel(&machine->timers, timer.id);
    if (is_skipped(machine, LEAT_INPUT_TIMER, timer.id))
        return 0;
    give(machine, input, LEAT_INPUT_TIMER, NULL);
    machine->input_id = input->id = timer.id;
    input->deadline_ns = timer.deadline_ns;
    return 1;
}

enum ending {
    END_BY_CALLER,
    END_SILENT,
    END_LOST_CALLS,
    END_DOUBTED,
    END_BY_SERVICE,
    END_BY_OPERATOR
};

static int take_close(struct machine *machine, struct leat_input *input, struct session *session,
                      enum ending ending)
{
    /* What the caller learns, and what the program learns. */
    static const struct {
        int16_t error;
        enum leat_close_reason reason;
    } endings[] = {[END_BY_CALLER] = {LEAT_OK, LEAT_CLOSED_BY_CALLER},
                   [END_SILENT] = {LEAT_EDEADLINE, LEAT_CLOSED_EXPIRED},
                   [END_LOST_CALLS] = {LEAT_ESESSION, LEAT_CLOSED_EXPIRED},
                   [END_DOUBTED] = {LEAT_EDIFFERS, LEAT_CLOSED_EXPIRED},
                   [END_BY_SERVICE] = {LEAT_ECLOSED, LEAT_CLOSED_BY_SERVICE},
                   [END_BY_OPERATOR] = {LEAT_ECLOSED, LEAT_CLOSED_BY_OPERATOR}};
    const struct session closed = *session;
    struct tag notice = {.kind = TAG_CLOSED, .error = endings[ending].error, .session = closed.id};
    if (notice.error == LEAT_ECLOSED)
        notice.number = endings[ending].reason;
    if (ending == END_DOUBTED) {
        notice.number = closed.route.checked_number;
        direct_forget(machine, session);
    }
    int rc = direct_end(machine, session);
    sessions_remove(&machine->sessions, session);
    if (rc == LEAT_OK)
        rc = announce_close(machine, notice, closed.reads_runs);
    if (rc != LEAT_OK || is_skipped(machine, LEAT_INPUT_SESSION_CLOSE, closed.id) ||
        (machine->phase == MACHINE_DONE && is_skipped(machine, 0, 0)))
        return rc;
    give(machine, input, LEAT_INPUT_SESSION_CLOSE, &closed);
    input->code = (int32_t)endings[ending].reason;
    return 1;
}

/* The next session that the program has closed. */
static int take_closing(struct machine *machine, struct leat_input *input)
{
    struct queue *closing = &machine->closing;
    uint64_t id = *(const uint64_t *)queue_at(closing, closing->head_pos);
    struct session *session = sessions_find(&machine->sessions, id);
    assert(session);
    closing->head_pos += sizeof(id);
    return take_close(machine, input, session, END_BY_SERVICE);
}

/* `session` has its user, and what is particular to its kind of caller. */
static int take_open(struct machine *machine, struct leat_input *input, struct session *session,
                     struct span label)
{
    const struct tag *tag = &machine->command.tag;
    if (is_skipped(machine, 0, 0))
        return refuse_session(machine, tag->session, LEAT_EREJECTED);
    if (machine->sessions.count == SESSIONS_MAX)
        return refuse_session(machine, tag->session, LEAT_ESESSIONS);
    session->id = tag->session;
    session->heard_ns = machine->progress.time_ns;
    session->timeout_ns =
        machine->has_lasting_sessions ? UINT64_MAX : session_timeout_ns(tag->number);
    if (machine->progress.format >= 2) { /* a snapshot of format 1 has no place for these */
        session->opened_ns = machine->progress.time_ns;
        session->reads_runs = (tag->error & OPEN_READS_RUNS) || session_is_remote(session);
        session->label_bytes = (uint8_t)lesser(label.length, SESSION_LABEL_BYTES);
        span_put((uint8_t *)session->label, (struct span){label.data, session->label_bytes});
    }
    give_record(machine, input, LEAT_INPUT_SESSION_OPEN,
                sessions_insert(&machine->sessions, session));
    input->data = label.data;
    input->length = label.length;
    return 1;
}

/* Opens a session for the user whose login a gateway has reported (SN1). */
static int take_remote_open(struct machine *machine, struct leat_input *input,
                            const struct tag *tag)
{
    const struct span value = machine->command.value;
    struct session session = {0};
    uint32_t user;
    if (!remote_attach(machine, &session.remote, &user) ||
        sessions_find(&machine->sessions, tag->session))
        return 0;
    if (remote_user_is_full(&machine->sessions, user))
        return announce(machine, (struct tag){.kind = TAG_CLOSED,
                                              .error = LEAT_ESESSIONS,
                                              .session = tag->session,
                                              .number = REFUSED_FOR_USER});
    session.user = user;
    return take_open(machine, input, &session,
                     (struct span){(const uint8_t *)value.data + sizeof(struct attachment),
                                   value.length - sizeof(struct attachment)});
}

/* A session's record counts only with its user, and a call only with its next number (SV7). */
static int take_session_record(struct machine *machine, struct leat_input *input,
                               const struct tag *tag)
{
    struct session *session = sessions_find(&machine->sessions, tag->session);
    if (tag->session == 0 || tag->session > INT64_MAX)
        return 0;
    if (tag->kind == TAG_OPEN)
        return session ? 0
                       : take_open(machine, input, &(struct session){.user = tag->user},
                                   machine->command.value);
    if (!session)
        return tag->kind == TAG_CLOSE ? 0 : refuse_session(machine, tag->session, LEAT_ENOSESSION);
    if (session_is_remote(session) ? !remote_admits(machine, session) : session->user != tag->user)
        return 0;
    if (tag->kind == TAG_CLOSE)
        return take_close(machine, input, session,
                          tag->number == LEAT_CLOSED_BY_CALLER ? END_BY_CALLER : END_LOST_CALLS);
    session->heard_ns = machine->progress.time_ns;
    if (tag->kind == TAG_KEEPALIVE)
        queue_shrink(&session->kept);
    if (tag->number <= session->number)
        return 0;
    if (tag->kind == TAG_KEEPALIVE || tag->number > session->number + 1)
        return take_close(machine, input, session, END_LOST_CALLS);
    session->number = tag->number;
    return give_command(machine, input, session);
}

/* In format 1 these records are ticks. */
static int take_route_record(struct machine *machine, struct leat_input *input,
                             const struct tag *tag)
{
    struct session *session = sessions_find(&machine->sessions, tag->session);
    if (machine->progress.format < 2 ||
        (session && (session->user != tag->user || session_is_remote(session))))
        return 0;
    if (!session)
        return refuse_session(machine, tag->session, LEAT_ENOSESSION);
    session->heard_ns = machine->progress.time_ns;
    if (tag->kind == TAG_USE_RING)
        return direct_begin(machine, session, tag->number);
    int rc = direct_acknowledge(machine, session);
    return rc == LEAT_EDIFFERS ? take_close(machine, input, session, END_DOUBTED) : rc;
}

/* Only the owner's version record counts. A program that lacks the version stops at it (SV10). */
static int take_version(struct machine *machine, struct leat_input *input, const struct tag *tag)
{
    if (!(tag->flags & TAG_BY_OWNER) || tag->number <= machine->progress.version ||
        is_skipped(machine, 0, 0))
        return 0;
    if (tag->number > machine->version_max) {
        fault_write(&machine->fault, FAULT_TOO_OLD, machine->command.offset,
                    "the service has version %" PRIu64 " from offset %" PRIu64
                    " on, and the program has only version %" PRIu64,
                    tag->number, machine->command.offset, machine->version_max);
        return machine->error = LEAT_EVERSION;
    }
    machine->progress.version = tag->number;
    return give(machine, input, LEAT_INPUT_VERSION, NULL);
}

static int take_format(struct machine *machine, const struct tag *tag)
{
    if (!(tag->flags & TAG_BY_OWNER) || tag->session <= machine->progress.format)
        return 0;
    if (tag->session > SERVICE_FORMAT) {
        fault_write(&machine->fault, FAULT_TOO_OLD, machine->command.offset,
                    "the service has format %" PRIu64 " from offset %" PRIu64
                    " on, and this libleat-service has only format %u",
                    tag->session, machine->command.offset, SERVICE_FORMAT);
        return machine->error = LEAT_EVERSION;
    }
    machine->progress.format = tag->session;
    return announce(machine, (struct tag){.kind = TAG_FORMAT, .number = tag->session});
}

static int list_sessions(struct machine *machine)
{
    int rc = LEAT_OK;
    for (uint32_t i = 0; i < machine->sessions.count && rc == LEAT_OK; i++) {
        const struct session *session = &machine->sessions.items[i];
        const struct tag tag = {.kind = TAG_LISTED,
                                .error = (int16_t)session->remote.epoch,
                                .user = (uint32_t)session->user,
                                .session = session->id,
                                .number = session->number};
        struct {
            struct listed_session head;
            char label[SESSION_LABEL_BYTES];
        } row = {.head = {session->opened_ns, session->heard_ns, session->timeout_ns}};
        memcpy(row.label, session->label, session->label_bytes);
        rc = machine_produce(machine, tag, (struct span){0},
                             (struct span){&row, sizeof(row.head) + session->label_bytes});
    }
    return rc == LEAT_OK ? announce(machine, (struct tag){.kind = TAG_LIST_END}) : rc;
}

/* In format 1 these records are ticks, like every unknown kind. */
static int take_operator_record(struct machine *machine, struct leat_input *input,
                                const struct tag *tag)
{
    if (!(tag->flags & TAG_BY_OWNER) || machine->progress.format < 2)
        return 0;
    if (tag->kind == TAG_LIST)
        return list_sessions(machine);
    struct session *session = sessions_find(&machine->sessions, tag->session);
    return session ? take_close(machine, input, session, END_BY_OPERATOR)
                   : refuse_session(machine, tag->session, LEAT_ENOSESSION);
}

static int take_record(struct machine *machine, struct leat_input *input)
{
    const struct tag *tag = &machine->command.tag;
    switch (tag->kind) {
    case TAG_PLAIN:
        return give_command(machine, input, NULL);
    case TAG_CALL:
    case TAG_OPEN:
    case TAG_CLOSE:
    case TAG_KEEPALIVE:
        return take_session_record(machine, input, tag);
    case TAG_USE_RING:
    case TAG_ACK:
    case TAG_USE_LOG:
        return take_route_record(machine, input, tag);
    case TAG_OPEN_REMOTE:
        return take_remote_open(machine, input, tag);
    case TAG_RESUME:
        return remote_resume(machine);
    case TAG_HEARD:
        remote_hear(machine);
        return 0;
    case TAG_VERSION:
        return tag_is_format(tag) ? take_format(machine, tag) : take_version(machine, input, tag);
    case TAG_EVICT:
    case TAG_LIST:
        return take_operator_record(machine, input, tag);
    default:
        return 0;
    }
}

static inline void count_command(struct machine *machine)
{
    const struct command *command = &machine->command;
    struct progress *progress = &machine->progress;
    progress->offset = command->offset + 1;
    progress->previous_hash = progress->hash;
    progress->hash = command_hash(command, progress->hash);
    progress->command_bytes += sizeof(struct tagged) + command->key.length + command->value.length;
    machine->hashes[command->offset % MACHINE_HASHES] = progress->hash;
}

void machine_begin(struct machine *machine)
{
    const struct command *command = &machine->command;
    struct progress *progress = &machine->progress;
    assert(machine->phase == MACHINE_IDLE && command->offset >= progress->offset);
    if (machine->first_ns == 0)
        machine->first_ns = command->time_ns;
    if (command->time_ns > progress->time_ns) {
        sessions_pass_time(&machine->sessions, progress->time_ns, command->time_ns);
        progress->time_ns = command->time_ns;
    }
    count_command(machine);
    if (machine->direct.digest_ns != 0 && machine->direct.digest_ns <= progress->time_ns)
        (void)direct_digest(machine); /* machine_next returns the error */
    if (machine->skip_offset < command->offset)
        machine->skip_offset = amendment_from(machine, AMEND_SKIP, command->offset)->offset;
    machine->phase = MACHINE_TIMERS;
}

static inline int end_input(struct machine *machine)
{
    uint32_t kind = machine->input_kind;
    machine->input_kind = 0;
    if (kind == 0 ||
        (machine->input_pos != machine->outbox.tail_pos && direct_events(machine) != LEAT_OK))
        return machine->error;
    if (kind == LEAT_INPUT_COMMAND && (machine->has_reply || machine->caller))
        return answer(machine, machine->reply_error, machine->reply_value);
    if (kind == LEAT_INPUT_SESSION_OPEN && !is_closing(machine, machine->input_id)) {
        uint64_t format = machine->progress.format;
        return announce(machine, (struct tag){.kind = TAG_OPENED,
                                              .session = machine->input_id,
                                              .number = format >= 2 ? format : 0});
    }
    return LEAT_OK;
}

int machine_end_input(struct machine *machine)
{
    if (machine->observe && machine->error == LEAT_OK && machine->input_kind == LEAT_INPUT_COMMAND)
        machine->observe(machine, machine->reply_error, machine->reply_value);
    return machine->error != LEAT_OK ? machine->error : end_input(machine);
}

int machine_next(struct machine *machine, struct leat_input *input)
{
    uint64_t now_ns = machine->progress.time_ns;
    int rc = machine_end_input(machine);
    while (rc == 0 && queue_bytes(&machine->closing) > 0)
        rc = take_closing(machine, input);
    while (rc == 0 && machine->phase == MACHINE_TIMERS) {
        if (machine->timers.count > 0 && timers_due_ns(&machine->timers) <= now_ns)
            rc = take_timer(machine, input);
        else
            machine->phase = MACHINE_EXPIRY;
    }
    while (rc == 0 && machine->phase == MACHINE_EXPIRY) {
        struct session *expired = sessions_expired(&machine->sessions, now_ns);
        if (!expired)
            machine->phase = MACHINE_DONE;
        rc =
            expired ? take_close(machine, input, expired, END_SILENT) : take_record(machine, input);
    }
    if (rc == 0)
        machine->phase = MACHINE_IDLE;
    return rc;
}

__attribute__((flatten)) int machine_next_call(struct machine *machine,
                                               const struct next_call *call)
{
    struct command *command = &machine->command;
    struct session *session = call->session;
    assert(machine->input_kind == LEAT_INPUT_COMMAND && machine->caller);
    int rc = end_input(machine);
    if (rc != LEAT_OK)
        return rc;
    machine->caller = session;
    machine->input_id = command->tag.session = session->id;
    command->tag.number = ++session->number;
    /* After such a narrow store, the hash's load of the tag would wait for all earlier stores. */
    if (command->tag.error != call->epoch)
        command->tag.error = call->epoch;
    command->value = (struct span){call->value, call->value_bytes};
    command->deadline_ns = call->deadline_ns;
    command->offset++;
    session->heard_ns = machine->progress.time_ns;
    if (session_is_remote(session))
        session->remote.call_distance = command->offset - session->number;
    count_command(machine);
    machine->commands++;
    begin_input(machine, LEAT_INPUT_COMMAND);
    return LEAT_OK;
}

uint64_t machine_tick_ns(const struct machine *machine)
{
    uint64_t quiet_ns = machine->sessions.count > 0
                            ? machine->sessions.shortest_ns / SESSION_TICK_SHARE
                            : UINT64_MAX;
    uint64_t digest_ns = machine->direct.digest_ns != 0 ? machine->direct.digest_ns : UINT64_MAX;
    return lesser(lesser(timers_due_ns(&machine->timers), digest_ns),
                  time_after(machine->progress.time_ns, quiet_ns));
}
