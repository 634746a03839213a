/* SPDX-License-Identifier: Apache-2.0
 *
 * See calls.h. Tests: tests/service_sim, tests/apps/service/test_service_sessions.py.
 */
#include "protocol/calls.h"

#include <assert.h>

#include "leat/server.h"
#include "machine/sessions.h"

bool calls_owe_close(const struct calls *calls)
{
    return calls->state == CALLER_OPENING || calls->state == CALLER_OPEN ||
           calls->state == CALLER_FAILED;
}

void calls_fail(struct calls *calls, int error, const char *why)
{
    assert(error != LEAT_OK);
    if (calls->error != LEAT_OK)
        return;
    calls->error = error;
    calls->why = why;
    caller_move(&calls->state, calls_owe_close(calls) ? CALLER_FAILED : CALLER_CLOSED);
}

void calls_note_close(struct calls *calls)
{
    caller_move(&calls->state, calls->error == LEAT_OK ? CALLER_CLOSING : CALLER_CLOSED);
}

bool calls_need_keepalive(const struct calls *calls, uint64_t silent_ns, uint64_t timeout_ns)
{
    return (calls->state == CALLER_OPENING || calls->state == CALLER_OPEN) &&
           silent_ns >= timeout_ns / SESSION_KEEPALIVE_SHARE;
}

static void take_closed(struct calls *calls, const struct tag *tag)
{
    if (tag->error == LEAT_ESESSIONS)
        calls_fail(calls, tag->error, "the service has too many sessions");
    else if (tag->error == LEAT_EREJECTED)
        calls_fail(calls, tag->error, "an operator has skipped it");
    else if (tag->error == LEAT_EDEADLINE)
        calls_fail(calls, LEAT_ENOSESSION,
                   "it expired, because the service heard nothing for its timeout");
    else if (tag->error == LEAT_ECLOSED)
        calls_fail(calls, LEAT_ENOSESSION,
                   tag->number == LEAT_CLOSED_BY_OPERATOR ? "an operator has closed it"
                                                          : "the service has closed it");
    else
        calls_fail(calls, LEAT_ENOSESSION, "the service has lost it, or some of its calls");
    if (calls->state == CALLER_FAILED)
        calls_note_close(calls);
}

static enum delivery take_tag(struct calls *calls, const struct tag *tag)
{
    if (tag->kind == TAG_VOID && calls->format != 0)
        calls_fail(calls, LEAT_ENOSESSION, "an operator has accepted a loss");
    if (tag->kind == TAG_FORMAT && calls->format != 0)
        calls->format = tag->number;
    if (tag->session != calls->session)
        return DELIVER_NOTHING;
    if (tag->kind == TAG_REPLY && tag->number > calls->ended) {
        if (tag->number == calls->ended + 1 && tag->number <= calls->sent)
            return DELIVER_REPLY;
        calls_fail(calls, LEAT_ENOSESSION, "replies were lost");
    } else if (tag->kind == TAG_OPENED && calls->state == CALLER_OPENING) {
        caller_move(&calls->state, CALLER_OPEN);
        calls->format = greater(tag->number, 1);
    } else if (tag->kind == TAG_CLOSED) {
        take_closed(calls, tag);
    }
    return tag->kind == TAG_EVENT ? DELIVER_EVENT : DELIVER_NOTHING;
}

enum delivery calls_take_output(struct calls *calls, const struct output *output, uint64_t offset)
{
    bool is_new = offset >= calls->output_offset;
    assert(calls->error == LEAT_OK && calls->ended <= calls->sent);
    /* After a forced recovery, other output can lie at a known offset. */
    enum delivery delivery = is_new || output->head.tag.kind != TAG_EVENT
                                 ? take_tag(calls, &output->head.tag)
                                 : DELIVER_NOTHING;
    if (is_new) {
        calls->output_offset = offset + 1;
        calls->command_hash = output->head.command_hash;
    } else if (offset + 1 == calls->output_offset && calls->format != 0 &&
               output->head.command_hash != calls->command_hash) {
        calls_fail(calls, LEAT_ENOSESSION, "the service has lost commands");
    }
    return delivery;
}
