/* SPDX-License-Identifier: Apache-2.0
 *
 * Takes a session's consecutive calls without going through the driver. A program gets them one by
 * one, or all at once (struct leat_server_run). In the second case the machine follows when the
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

/* False: the entry at `at` does not continue the run. */
static inline bool run_peek(const struct leat_server *server, const uint8_t *at,
                            struct span *ret_value, uint64_t *ret_deadline_ns)
{
    return run_peek_call(at, server->runs.cursor->run.end, ret_value, ret_deadline_ns) &&
           (*ret_deadline_ns == 0 || *ret_deadline_ns >= server->machine->progress.time_ns);
}

static void run_show(struct leat_server *server)
{
    struct leat_server_run *run = server->runs.shared;
    struct span value = server->machine->command.value;
    const uint8_t *first = value.data, *end;
    uint64_t deadline_ns;
    uint32_t count = 0;
    do {
        run->commands[count++] = (struct leat_run_command){
            (uint32_t)((const uint8_t *)value.data - first), (uint32_t)value.length};
        end = (const uint8_t *)value.data + value.length;
    } while (count < server->runs.count && run_peek(server, end, &value, &deadline_ns));
    run->count = server->runs.count = count;
    run->data_bytes = (uint32_t)(end - first);
}

void run_begin(struct leat_server *server)
{
    struct runs *runs = &server->runs;
    const struct machine *machine = server->machine;
    runs->count = 1;
    runs->began_ns = 0;
    if (runs->cursor && cursor_is_in_run(runs->cursor) && machine->caller &&
        machine->command.tag.error == 0 && machine->progress.format >= 2 &&
        machine_goes_on(machine)) {
        uint64_t end_offset = lesser(runs->cursor->end_offset, machine->skip_offset);
        runs->count =
            (uint32_t)greater(lesser(end_offset - machine->command.offset, runs->limit), 1);
        runs->began_ns = system_clock_ns(CLOCK_MONOTONIC_COARSE);
    }
    if (runs->shared)
        run_show(server);
}

/* False: the run has no further call, or the machine has stopped. */
static inline bool run_advance(struct leat_server *server)
{
    struct runs *runs = &server->runs;
    struct span value;
    uint64_t deadline_ns;
    if (runs->index + 1 >= runs->count ||
        !run_peek(server, runs->cursor->run.at, &value, &deadline_ns))
        return false;
    cursor_pass(runs->cursor, value);
    runs->index++;
    return machine_next_call(server->machine, value, deadline_ns) == LEAT_OK;
}

__attribute__((flatten)) bool run_give_next(struct leat_server *server, struct leat_input *input)
{
    const struct machine *machine = server->machine;
    const struct command *command = &machine->command;
    if (!machine_goes_on(machine) ||
        (server->runs.index % CLOCK_CALLS == CLOCK_CALLS - 1 &&
         system_clock_ns(CLOCK_MONOTONIC_COARSE) != server->runs.began_ns) ||
        !run_advance(server))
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
    while (server->runs.index < index) {
        if (!run_advance(server))
            return false;
    }
    return server->runs.index == index;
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
