/* SPDX-License-Identifier: Apache-2.0
 *
 * Finds what became of each command. Outputs are in the order of their commands, so a command has
 * no logged reply once a later one has output, or a process has reported that it is past it. See
 * history.h.
 */
#include <inttypes.h>
#include <stdio.h>

#include "machine/remote.h"
#include "service/history.h"
#include "store/system.h"

#define PATIENCE_NS (2 * SECOND) /* for output that is on its way, and for the next report */
#define LOOK_NS     (50 * MILLISECOND)

int history_read(const struct history *history, struct leat_reader *reader, uint64_t wait_ns,
                 struct leat_record *ret_record)
{
    int rc = leat_reader_next(reader, ret_record);
    if (rc != LEAT_EAGAIN && rc != LEAT_ENONODE && rc != LEAT_EVERIFYING)
        return rc;
    if (rc == LEAT_EAGAIN && wait_ns == 0)
        return LEAT_EDEADLINE;
    uint64_t deadline_ns = system_now_ns() + history->store.timeout_ns;
    (void)fflush(stdout);
    do
        rc = leat_reader_wait(reader, greater(wait_ns, LOOK_NS), ret_record);
    while (rc == LEAT_EVERIFYING ||
           (rc == LEAT_ENONODE && (history->follows || system_now_ns() < deadline_ns)));
    return rc;
}

/* ---- reading the output ---- */

/* The first offset from `offset` on that an operator has not made void. */
static uint64_t past_void(const struct control *control, uint64_t offset)
{
    for (uint64_t i = 0; i < control->amendments.count; i++) {
        const struct amendment *jump = &control->amendments.items[i];
        if (jump->kind == AMEND_JUMP && jump->offset <= offset && offset < jump->value)
            offset = jump->value;
    }
    return offset;
}

static void note_gap(struct history *history)
{
    history->gaps++;
    history->is_in_gap = true;
}

static void note_marker(struct history *history, const struct tag *marker, bool is_known)
{
    if (marker->number < history->taken_end) {
        history->was_voided = true;
        (void)fflush(stdout);
        (void)cli_fail(CLI_FAILED, LEAT_EROLLBACK,
                       "service history: an operator has made the output from offset %" PRIu64
                       " on void, so some replies above no longer count",
                       marker->number);
    }
    if (!is_known) /* it stands for lost output */
        note_gap(history);
}

static void output_note(struct history *history, uint64_t offset)
{
    const struct output output = output_decode(stored_message(history->outputs));
    bool is_void = past_void(&history->store.control, offset) != offset;
    if (output.head.tag.kind == TAG_VOID)
        note_marker(history, &output.head.tag, is_void);
    if (output.head.tag.kind == TAG_VOID || is_void)
        return;
    if (history->is_in_gap)
        history->gap_end = output.head.command_offset;
    history->is_in_gap = false;
    history->next = output;
    history->has_next = true;
}

/* True if all output of the command was read. A process of format 1, or one that has left, reports
 * only how far it has come in the commands, which is enough for a guess. */
static bool is_past(const struct history *history, uint64_t offset, bool may_guess)
{
    uint64_t read_offset = leat_reader_offset(history->outputs);
    bool is_past = false;
    for (unsigned i = 0; i < CONTROL_MEMBERS; i++) {
        const struct member *member = &history->store.control.members[i];
        is_past |= member->progress.format != 0 ? member->progress.offset > offset &&
                                                      member->progress.output_offset <= read_offset
                                                : may_guess && member->offset > offset;
    }
    return is_past;
}

/* Returns 1 with history->next, or 0 if the command has no further output. EAGAIN: it may get some
 * later. */
static int output_peek(struct history *history, const struct command *command)
{
    struct leat_record record;
    uint64_t wait_ns = 0, began_ns = 0;
    bool has_warned = false;
    while (!history->has_next) {
        int rc = history_read(history, history->outputs, wait_ns, &record);
        if (rc == LEAT_OK)
            output_note(history, record.offset);
        else if (rc == LEAT_ETRIMMED)
            note_gap(history);
        else if (rc != LEAT_EDEADLINE)
            return rc;
        if (rc != LEAT_EDEADLINE)
            continue;
        uint64_t now_ns = system_now_ns();
        began_ns = began_ns != 0 ? began_ns : now_ns;
        if (history->follows || history->give_up_ns == 0)
            history->give_up_ns = began_ns + PATIENCE_NS;
        bool is_late = now_ns >= history->give_up_ns;
        if (wait_ns != 0 &&
            store_error_is_final(&history->store, rc = control_follow(&history->store)))
            return rc;
        if (is_past(history, command->offset, is_late && command->tag.kind == TAG_PLAIN))
            return 0;
        if (is_late && !history->follows)
            return LEAT_EAGAIN;
        if (is_late && !has_warned)
            (void)cli_say(CLI_OK,
                          "service history: waiting until a process applies offset %" PRIu64,
                          command->offset);
        has_warned |= is_late;
        wait_ns = LOOK_NS;
    }
    return 1;
}

static void output_take(struct history *history)
{
    const struct tag *tag = &history->next.head.tag;
    bool is_route = tag->kind == TAG_RING_BEGIN || tag->kind == TAG_RING_END;
    struct known_session *session = is_route ? known_find(history, tag->session) : NULL;
    if (session)
        session->has_ring = tag->kind == TAG_RING_BEGIN;
    if (tag->kind == TAG_CLOSED)
        known_remove(history, tag->session);
    history->has_next = false;
    history->taken_end = leat_reader_offset(history->outputs);
}

/* A binary search. Trimmed output counts as early, and a marker of lost output as late. */
int outcomes_seek(struct history *history, uint64_t offset)
{
    struct store *store = &history->store;
    uint64_t low = 0, high = 0;
    int rc = offset > 0 ? store_end(store, STORE_OUT, &high) : LEAT_OK;
    while (rc == LEAT_OK && low < high) {
        struct leat_reader *reader = NULL;
        struct leat_record record;
        uint64_t middle = low + (high - low) / 2, probe = past_void(&store->control, middle);
        bool is_early = false;
        if (probe < high)
            rc = store_seek(store, STORE_OUT, LEAT_FROM_OFFSET, probe, &reader, &record);
        if (probe < high && rc == LEAT_OK) {
            const struct output_tag head = output_decode(stored_message(reader)).head;
            is_early = head.tag.kind != TAG_VOID && head.command_offset < offset;
        }
        leat_reader_close(reader);
        if (is_early || rc == LEAT_ETRIMMED)
            low = probe + 1;
        else
            high = middle;
        rc = rc == LEAT_ETRIMMED ? LEAT_OK : rc;
    }
    leat_reader_close(history->outputs);
    history->outputs = NULL;
    history->has_next = history->is_in_gap = false;
    history->taken_end = history->gap_end = 0;
    history->gaps = 1;
    known_clear(history);
    history->searched_offset = offset;
    /* The output before it shows whether that is trimmed. */
    return rc != LEAT_OK ? rc
                         : leat_reader_open(store->client, store->logs[STORE_OUT], LEAT_FROM_OFFSET,
                                            low - (low > 0), LEAT_ACK_DURABLE, &history->outputs);
}

/* ---- one record ---- */

/* What the output says of a record. */
struct evidence {
    struct known_session session; /* before the record; the id 0: it was not known */
    struct output answer;         /* its REPLY or OPENED; the kind 0: there is none */
    bool is_pending, is_refused;
};

static int evidence_gather(struct history *history, const struct command *command,
                           struct evidence *evidence)
{
    const struct output_tag *head = &history->next.head;
    int rc;
    while ((rc = output_peek(history, command)) == 1 && head->command_offset < command->offset)
        output_take(history);
    const struct known_session *known = known_find(history, command->tag.session);
    *evidence = (struct evidence){.session = known ? *known : (struct known_session){0}};
    for (; rc == 1 && head->command_offset == command->offset; rc = output_peek(history, command)) {
        output_take(history);
        if (head->tag.kind == TAG_REPLY || head->tag.kind == TAG_OPENED) {
            evidence->answer = history->next;
            return LEAT_OK;
        }
        evidence->is_refused |=
            head->tag.kind == TAG_CLOSED && head->tag.session == command->tag.session &&
            (head->tag.error == LEAT_ENOSESSION || head->tag.error == LEAT_ESESSION);
        if (evidence->is_refused)
            return LEAT_OK;
    }
    evidence->is_pending = rc == LEAT_EAGAIN;
    return rc < 0 && rc != LEAT_EAGAIN ? rc : LEAT_OK;
}

/* A local call without a logged reply has a direct one, unless it did not count (SV7). */
static enum outcome outcome_of(const struct history *history, const struct command *command,
                               const struct evidence *evidence)
{
    const struct known_session *session = &evidence->session;
    const struct tag *tag = &command->tag;
    if (evidence->answer.head.tag.kind == TAG_REPLY)
        return outcome_of_reply(evidence->answer.head.tag.error);
    if (evidence->is_pending)
        return OUTCOME_PENDING;
    if (history->is_in_gap || command->offset < history->gap_end)
        return OUTCOME_GONE;
    if (tag->kind == TAG_PLAIN)
        return OUTCOME_NONE;
    if (evidence->is_refused || session->is_remote || tag->session == 0 || tag->session > INT64_MAX)
        return OUTCOME_IGNORED;
    bool counts =
        session->gaps != history->gaps ||
        (session->has_ring && session->user == tag->user && session->number + 1 == tag->number);
    return counts ? OUTCOME_DIRECT : OUTCOME_IGNORED;
}

static int opening_take(struct history *history, const struct command *command,
                        struct known_session opened, const struct evidence *evidence)
{
    if (evidence->answer.head.tag.kind == TAG_OPENED)
        opened.gaps = history->gaps;
    else if (evidence->session.id != 0 || command->tag.user != GATEWAY_USER ||
             !(evidence->is_pending || history->is_in_gap || command->offset < history->gap_end))
        return LEAT_OK;
    return known_put(history, opened);
}

int outcomes_take(struct history *history, const struct command *command,
                  struct history_line *ret_line)
{
    const struct tag *tag = &command->tag;
    struct known_session opened;
    struct evidence evidence;
    bool is_opening = opening_read(command, &opened), is_call = tag->kind == TAG_CALL;
    if (!is_opening && !is_call && tag->kind != TAG_PLAIN)
        return 0;
    int rc = evidence_gather(history, command, &evidence);
    if (rc != LEAT_OK || is_opening)
        return rc != LEAT_OK ? rc : opening_take(history, command, opened, &evidence);
    bool needs_session = is_call && tag->user == GATEWAY_USER;
    if (needs_session && evidence.session.id == 0 && !evidence.is_refused &&
        (rc = known_search(history, tag->session)) != LEAT_OK)
        return rc;
    struct known_session *session = is_call ? known_find(history, tag->session) : NULL;
    if (session && evidence.session.id == 0)
        evidence.session = *session;
    bool is_remote = needs_session && evidence.session.is_remote;
    *ret_line =
        (struct history_line){.offset = command->offset,
                              .time_ns = command->time_ns,
                              .session = is_call ? tag->session : 0,
                              .user = is_remote ? evidence.session.user : tag->user,
                              .has_user = is_call && (!needs_session || evidence.session.id != 0),
                              .outcome = outcome_of(history, command, &evidence),
                              .key = command->key,
                              .command = command->value,
                              .reply = evidence.answer.value};
    if (session && ret_line->outcome != OUTCOME_IGNORED)
        session->number = tag->number;
    return 1;
}
