/* SPDX-License-Identifier: Apache-2.0
 *
 * Gives a program many commands at once (struct leat_server_run). The machine still takes one
 * record at a time: it follows the program when that calls next. So the program may only be shown
 * calls that the machine is sure to give, with no other input between them (SR2).
 * Tests: tests/service_sim, tests/bindings/test_services.py.
 */
#include <assert.h>

#include "server/server_private.h"

#define COMMANDS_MAX SERVICE_LIMIT(LEAT_RUN_COMMANDS, 5u)
#define SLOW_NS      (8 * MILLISECOND) /* a run's first reply waits for its last command */

/* False: another input, or the driver's work, must follow the current command. */
static bool machine_goes_on(const struct machine *machine)
{
    return machine->error == LEAT_OK && queue_bytes(&machine->closing) == 0 &&
           timers_due_ns(&machine->timers) > machine->progress.time_ns &&
           queue_bytes(&machine->outbox) < OUTBOX_BYTES;
}

static uint32_t run_look_ahead(const struct runs *runs, const struct machine *machine)
{
    const struct command *first = &machine->command;
    struct leat_run_reader ahead = runs->cursor->run;
    uint64_t end_offset = lesser(runs->cursor->end_offset, machine->skip_offset);
    uint32_t count = 1, most = (uint32_t)lesser(end_offset - first->offset, runs->limit);
    for (; count < most; count++) {
        const struct leat_run_record next = leat_run_next(&ahead, LEAT_RUN_OF_COMMANDS);
        if (next.tag.kind != TAG_CALL || next.tag.session != first->tag.session ||
            next.tag.number != first->tag.number + count ||
            (next.deadline_ns != 0 && next.deadline_ns < machine->progress.time_ns))
            break;
        runs->shared->commands[count] = (struct leat_run_command){
            (uint32_t)((const uint8_t *)next.value - (const uint8_t *)first->value.data),
            (uint32_t)next.value_bytes};
    }
    return count;
}

void run_begin(struct leat_server *server)
{
    struct runs *runs = &server->runs;
    const struct machine *machine = server->machine;
    struct leat_server_run *run = runs->shared;
    runs->count = 1;
    runs->began_ns = 0;
    run->commands[0] = (struct leat_run_command){0, (uint32_t)machine->command.value.length};
    if (runs->cursor && cursor_is_in_run(runs->cursor) && machine->command.tag.kind == TAG_CALL &&
        machine->progress.format >= 2 && machine_goes_on(machine)) {
        runs->count = run_look_ahead(runs, machine);
        runs->began_ns = system_clock_ns(CLOCK_MONOTONIC_COARSE);
    }
    run->count = runs->count;
    run->data_bytes = run->commands[runs->count - 1].at + run->commands[runs->count - 1].length;
}

/* False: the run has no such command, or the machine has stopped. */
static inline bool run_move_to(struct leat_server *server, uint32_t index)
{
    struct runs *runs = &server->runs;
    struct machine *machine = server->machine;
    if (index < runs->index || index >= runs->count)
        return false;
    for (; runs->index < index && machine_end_call(machine) == LEAT_OK; runs->index++) {
        cursor_run_command(runs->cursor, SERVICE_FORMAT, &machine->command);
        machine_begin_call(machine);
    }
    return machine->error == LEAT_OK;
}

static bool run_take_actions(struct leat_server *server, const uint8_t *at, size_t bytes)
{
    for (const uint8_t *end = at + bytes; at < end;) {
        struct leat_run_action head;
        if ((size_t)(end - at) < sizeof(head))
            return false;
        memcpy(&head, at, sizeof(head));
        at += sizeof(head);
        size_t key_length = head.key_length == LEAT_RUN_NO_KEY ? 0 : head.key_length;
        if (key_length + head.length > (size_t)(end - at) || head.kind > LEAT_ACT_EMIT ||
            !run_move_to(server, head.index))
            return false;
        const struct leat_action action = {.kind = head.kind,
                                           .data = at + key_length,
                                           .length = head.length,
                                           .key = head.key_length == LEAT_RUN_NO_KEY ? NULL : at,
                                           .key_length = key_length,
                                           .id = head.id};
        if (machine_act(server->machine, &action) != LEAT_OK)
            return false;
        at += queue_extent(key_length + head.length);
    }
    return true;
}

static void run_follow(struct leat_server *server)
{
    struct machine *machine = server->machine;
    struct leat_server_run *run = server->runs.shared;
    bool is_valid = machine->error == LEAT_OK && run->action_bytes <= sizeof(run->actions) &&
                    run_take_actions(server, (const uint8_t *)run->actions, run->action_bytes) &&
                    run_move_to(server, run->index);
    run->action_bytes = 0;
    if (is_valid || machine->error != LEAT_OK)
        return;
    fault_write(&machine->fault, FAULT_NONE, machine->command.offset,
                "the program's run has an index or an action that is not allowed");
    machine_fail(machine, LEAT_EINVAL);
}

int run_act(struct leat_server *server, const struct leat_action *action)
{
    struct runs *runs = &server->runs;
    run_follow(server);
    int rc = machine_act(server->machine, action);
    if (!machine_goes_on(server->machine))
        runs->shared->count = runs->count = runs->index + 1;
    return rc;
}

void run_end(struct leat_server *server)
{
    struct runs *runs = &server->runs;
    assert(runs->index < runs->count);
    run_follow(server);
    if (runs->began_ns != 0) {
        uint64_t took_ns = system_clock_ns(CLOCK_MONOTONIC_COARSE) - runs->began_ns;
        runs->limit = took_ns > SLOW_NS
                          ? runs->count * SLOW_NS / took_ns
                          : lesser(greater(runs->limit, 2ull * runs->count), COMMANDS_MAX);
    }
    /* In this order, so that server_offset() is never too high. */
    __atomic_store_n(&runs->shared->index, 0, __ATOMIC_RELAXED);
    atomic_store_explicit(&server->offset, server->machine->command.offset, memory_order_release);
    runs->shared->count = runs->count = runs->index = 0;
}
