/* SPDX-License-Identifier: Apache-2.0
 *
 * What the program can do during an input. See machine.h. Tests: tests/apps/service/.
 */
#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

#include "machine/machine_private.h"

static int act_reply(struct machine *machine, struct span value, int16_t error)
{
    if (machine->input_kind != LEAT_INPUT_COMMAND || (machine->has_reply && error == LEAT_OK))
        return LEAT_EINVAL;
    if (value.length > LEAT_OUTPUT_BYTES) {
        value.length = error == LEAT_OK ? 0 : LEAT_OUTPUT_BYTES;
        error = (int16_t)(error == LEAT_OK ? LEAT_ETOOBIG : error);
    }
    if (value.length >= machine->reply.capacity &&
        !queue_make_room(&machine->reply, value.length + 1))
        return out_of_memory(machine);
    span_put(machine->reply.bytes, value);
    if (error != LEAT_OK && machine->reply_error == LEAT_OK)
        machine->rejections++;
    machine->has_reply = true;
    machine->reply_error = error;
    machine->reply_value = (struct span){machine->reply.bytes, value.length};
    return LEAT_OK;
}

static int act_close(struct machine *machine, uint64_t session)
{
    if (!sessions_find(&machine->sessions, session) || is_closing(machine, session))
        return 0;
    uint64_t *entry = queue_add(&machine->closing, sizeof(session));
    if (!entry)
        return out_of_memory(machine);
    *entry = session;
    return 1;
}

void machine_fail(struct machine *machine, int error)
{
    assert(machine->outbox.head_pos <= machine->input_pos);
    if (machine->input_pos != machine->outbox.tail_pos) { /* after a skip, others get its offsets */
        const struct produced *first = queue_at(&machine->outbox, machine->input_pos);
        machine->progress.output_offset = first->offset;
    }
    machine->outbox.tail_pos = machine->input_pos;
    machine->error = error;
}

/* Records why the current input failed. It gets no output, and its process stops (SV11). */
__attribute__((noinline)) static int act_fail(struct machine *machine, struct span reason)
{
    char timer[32];
    snprintf(timer, sizeof(timer), "timer %" PRIu64, machine->input_id);
    const char *const names[] = {[LEAT_INPUT_COMMAND] = "the command",
                                 [LEAT_INPUT_TIMER] = timer,
                                 [LEAT_INPUT_SESSION_OPEN] = "the opening of a session",
                                 [LEAT_INPUT_SESSION_CLOSE] = "the closing of a session",
                                 [LEAT_INPUT_VERSION] = "the change of version"};
    fault_write(&machine->fault, FAULT_INPUT, machine->command.offset,
                "%s at offset %" PRIu64 " failed: %.*s", names[machine->input_kind],
                machine->command.offset, (int)lesser(reason.length, 200),
                (const char *)reason.data);
    machine->fault.input_kind = machine->input_kind;
    machine->fault.input_id = machine->input_id;
    machine_fail(machine, LEAT_EREJECTED);
    return LEAT_OK;
}

int machine_act(struct machine *machine, const struct leat_action *action)
{
    const struct span value = {action->data ? action->data : "", action->length};
    if (machine->input_kind == 0 || machine->error != LEAT_OK)
        return LEAT_EINVAL;
    switch (action->kind) {
    case LEAT_ACT_REPLY:
        return act_reply(machine, value, LEAT_OK);
    case LEAT_ACT_REJECT:
        return act_reply(machine, value, LEAT_EREJECTED);
    case LEAT_ACT_EMIT:
        if (value.length > LEAT_OUTPUT_BYTES ||
            action->key_length > LEAT_OUTPUT_BYTES - value.length)
            return LEAT_ETOOBIG;
        return machine_produce(machine, (struct tag){.kind = TAG_EVENT, .session = action->id},
                               (struct span){action->key, action->key_length}, value);
    case LEAT_ACT_SCHEDULE: {
        /* A timer that sets itself into the past must not hold up the commands. */
        uint64_t earliest_ns = machine->phase == MACHINE_TIMERS ? machine->progress.time_ns + 1 : 0;
        const struct timer timer = {greater(action->deadline_ns, earliest_ns), action->id};
        int rc = timers_set(&machine->timers, timer);
        return rc < 0 ? out_of_memory(machine) : rc;
    }
    case LEAT_ACT_CANCEL:
        return timers_cancel(&machine->timers, action->id);
    case LEAT_ACT_CLOSE:
        return act_close(machine, action->id);
    case LEAT_ACT_FAIL:
        return act_fail(machine, value);
    default:
        return LEAT_EINVAL;
    }
}
