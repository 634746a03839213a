/* SPDX-License-Identifier: Apache-2.0
 *
 * Takes consecutive calls of any sessions without going through the driver. A program gets them one
 * by one, or all at once (struct leat_server_run). In the second case the machine follows when the
 * program calls next. So a run holds only calls that the machine is sure to give, with no other
 * input between them (SR2). Tests: tests/service_sim, tests/bindings/test_services.py.
 */
#include <assert.h>

#include "server/server_private.h"

#define COMMANDS_MAX SERVICE_LIMIT(LEAT_RUN_COMMANDS, 5u)
#define CLOCK_CALLS  SERVICE_LIMIT(16u, 2u) /* between two looks at the clock */
#define SLOW_NS      (8 * MILLISECOND)      /* a run's first reply waits for its last command */

/* False: another input, or the driver's work, must follow the current command. */
static bool machine_goes_on(const struct machine *machine)
{
    return machine->error == LEAT_OK && queue_bytes(&machine->closing) == 0 &&
           timers_due_ns(&machine->timers) > machine->progress.time_ns &&
           queue_bytes(&machine->outbox) < OUTBOX_BYTES;
}

/* False: the entry at `at` does not continue the run. `previous` has made the call before it. */
LEAT_RUN_INLINE bool run_peek(const struct leat_server *server, const uint8_t *at,
                              struct session *previous, struct next_call *ret_call)
{
    struct call_entry entry;
    struct session *session = previous;
    if (!run_peek_call(at, server->runs.cursor->run.end, &entry))
        return false;
    if (entry.has_session) {
        session = sessions_find(&server->machine->sessions, entry.session);
        if (!session || entry.number != session->number + 1)
            return false;
    }
    *ret_call = (struct next_call){session, entry.value.data, entry.deadline_ns,
                                   (uint16_t)entry.value.length, entry.error};
    return machine_admits_call(server->machine, ret_call, previous);
}

/* A session may call several times in a run. So each call takes its number for the time of this
 * function, and the machine takes it again when it follows. No session moves before the run ends.
 */
static void run_show(struct leat_server *server)
{
    struct runs *runs = &server->runs;
    struct leat_server_run *run = runs->shared;
    struct leat_run_caller *callers = runs->callers;
    struct session *session = server->machine->caller;
    const struct span value = server->machine->command.value;
    const uint8_t *first = value.data, *end = first + value.length;
    uint32_t count = 1;
    run->commands[0] = (struct leat_run_command){0, (uint32_t)value.length};
    if (callers)
        callers[0] = session ? (struct leat_run_caller){session->id, (uint32_t)session->user, 0}
                             : (struct leat_run_caller){0};
    for (struct next_call call; count < runs->count && run_peek(server, end, session, &call) &&
                                (callers || call.session == session);
         count++) {
        session = call.session;
        session->number++;
        runs->calls[count] = call;
        run->commands[count] =
            (struct leat_run_command){(uint32_t)(call.value - first), call.value_bytes};
        if (callers)
            callers[count] = (struct leat_run_caller){session->id, (uint32_t)session->user, 0};
        end = call.value + call.value_bytes;
    }
    for (uint32_t i = 1; i < count; i++)
        runs->calls[i].session->number--;
    run->count = runs->count = count;
    run->data_bytes = (uint32_t)(end - first);
}

void run_begin(struct leat_server *server)
{
    struct runs *runs = &server->runs;
    const struct machine *machine = server->machine;
    runs->count = 1;
    runs->began_ns = 0;
    if (runs->cursor && cursor_follows(runs->cursor, machine->command.value) && machine->caller &&
        machine->progress.format >= 2 && machine_goes_on(machine)) {
        uint64_t end_offset = lesser(runs->cursor->end_offset, machine->skip_offset);
        runs->count =
            (uint32_t)greater(lesser(end_offset - machine->command.offset, runs->limit), 1);
        runs->began_ns = system_clock_ns(CLOCK_MONOTONIC_COARSE);
    }
    if (runs->shared)
        run_show(server);
}

/* False: the machine has stopped. */
static inline bool run_advance(struct leat_server *server, const struct next_call *call)
{
    cursor_pass_call(server->runs.cursor, (struct span){call->value, call->value_bytes},
                     call->session->id, call->session->number + 1);
    server->runs.index++;
    return machine_next_call(server->machine, call) == LEAT_OK;
}

__attribute__((flatten)) bool run_give_next(struct leat_server *server, struct leat_input *input)
{
    const struct machine *machine = server->machine;
    const struct command *command = &machine->command;
    struct next_call call;
    if (server->runs.index + 1 >= server->runs.count || !machine_goes_on(machine) ||
        (server->runs.index % CLOCK_CALLS == CLOCK_CALLS - 1 &&
         system_clock_ns(CLOCK_MONOTONIC_COARSE) != server->runs.began_ns) ||
        !run_peek(server, server->runs.cursor->run.at, machine->caller, &call) ||
        !run_advance(server, &call))
        return false;
    atomic_store_explicit(&server->offset, command->offset, memory_order_relaxed);
    *input = (struct leat_input){.kind = LEAT_INPUT_COMMAND,
                                 .data = command->value.data,
                                 .length = command->value.length,
                                 .offset = command->offset,
                                 .time_ns = machine->progress.time_ns,
                                 .version = machine->progress.version,
                                 .session = command->tag.session,
                                 .user = (uint32_t)machine->caller->user};
    return true;
}

static inline bool run_move_to(struct leat_server *server, uint32_t index)
{
    struct runs *runs = &server->runs;
    while (runs->index < index) {
        if (runs->index + 1 >= runs->count || !run_advance(server, &runs->calls[runs->index + 1]))
            return false;
    }
    return runs->index == index;
}

static int run_take_action(struct machine *machine, const struct leat_run_action *head,
                           const uint8_t *key, size_t key_length)
{
    const struct leat_action action = {.kind = head->kind,
                                       .data = key + key_length,
                                       .length = head->length,
                                       .key = head->key_length == LEAT_RUN_NO_KEY ? NULL : key,
                                       .key_length = key_length,
                                       .id = head->id};
    return machine_act(machine, &action);
}

/* The program may use the buffer again during its current command, so that one's reply is copied.
 */
static bool run_take_actions(struct leat_server *server, const uint8_t *at, size_t bytes)
{
    for (const uint8_t *end = at + bytes; at < end;) {
        struct leat_run_action head;
        size_t key_length;
        if (!(at = run_action_read(at, end, &head, &key_length)) || head.kind > LEAT_ACT_EMIT ||
            !run_move_to(server, head.index))
            return false;
        bool is_lent =
            head.kind == LEAT_ACT_REPLY && head.index < server->runs.shared->index &&
            machine_lend_reply(server->machine, (struct span){at + key_length, head.length});
        if (!is_lent && run_take_action(server->machine, &head, at, key_length) != LEAT_OK)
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
    if (runs->shared) {
        run_follow(server);
        runs->shared->count = 0;
        /* In this order, so that server_offset() is never too high. */
        __atomic_store_n(&runs->shared->index, 0, __ATOMIC_RELAXED);
        atomic_store_explicit(&server->offset, server->machine->command.offset,
                              memory_order_release);
    }
    if (runs->began_ns != 0) {
        uint64_t took_ns = system_clock_ns(CLOCK_MONOTONIC_COARSE) - runs->began_ns;
        uint64_t count = runs->index + 1;
        runs->limit = took_ns > SLOW_NS ? count * SLOW_NS / took_ns
                                        : lesser(greater(runs->limit, 2 * count), COMMANDS_MAX);
    }
    runs->count = runs->index = 0;
}
