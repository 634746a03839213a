/* SPDX-License-Identifier: Apache-2.0
 *
 * A service's processes: the loop of leat/server.h around a ledger. See actors.h.
 */
#include <inttypes.h>
#include <stdlib.h>

#include "actors.h"
#include "machine/queue.h"

struct process processes[PROCESSES_MAX];
unsigned process_count;

/* As a binding does it. Sometimes an action does not fit. */
static int process_act(void *context, const struct leat_action *action)
{
    const struct process *process = context;
    struct leat_server_run *run = process->run;
    uint32_t last_kind = process->is_in_query ? LEAT_ACT_REJECT : LEAT_ACT_EMIT;
    if (!run || run->count == 0 || action->kind > last_kind || one_in(8))
        return leat_server_act(process->server, action);
    const struct leat_run_action head = {run->index, action->kind, (uint32_t)action->length,
                                         LEAT_RUN_NO_KEY, action->id};
    uint8_t *to = (uint8_t *)run->actions + run->action_bytes;
    span_put(span_put(to, (struct span){&head, sizeof(head)}),
             (struct span){action->data, action->length});
    run->action_bytes += (uint32_t)queue_extent(sizeof(head) + action->length);
    return LEAT_OK;
}

static void process_observe(struct process *process, const struct leat_input *input)
{
    process->is_in_query = input->kind == LEAT_INPUT_QUERY;
    if (process->is_in_query) {
        process->queries++;
    } else if (input->kind == LEAT_INPUT_ROLE) {
        world_note("role %d %s", input->code, (const char *)input->data);
        process->role = input->code;
    } else if (input->kind == LEAT_INPUT_RESTORE) {
        process->restores++;
        process->role = LEAT_SERVER_LOADING;
        process->base_offset = process->offset = input->code >= 0 ? input->offset + 1 : 0;
        process->is_loading_snapshot = input->code >= 0;
        world_note("restores offset %" PRIu64, process->offset);
        world_sleep(input->code >= 0 ? process->build.load_ns : 0);
        process->is_loading_snapshot = false;
    } else if (input->kind == LEAT_INPUT_SNAPSHOT) {
        world_note("writes a snapshot at offset %" PRIu64, input->offset + 1);
        world_sleep(process->build.write_ns);
    } else if (input->kind == LEAT_INPUT_READ) { /* the id is the total that a caller knew before */
        REQUIRE(input->code != LEAT_OK || process->ledger.total >= input->id, "reads",
                "a read sees the total %" PRIu64 " after a reply with %" PRIu64,
                process->ledger.total, input->id);
    } else if (input->kind != LEAT_INPUT_CONNECTION) {
        process->offset = input->offset + 1;
    }
}

static void require_user(const struct leat_input *input)
{
    struct order order;
    REQUIRE(input->kind != LEAT_INPUT_SESSION_OPEN ||
                span_equals((struct span){input->data, input->length},
                            (struct span){"trader", strlen("trader")}),
            "SN1", "a session that no caller has asked for is opened");
    if (input->kind != LEAT_INPUT_COMMAND || input->length != sizeof(order))
        return;
    memcpy(&order, input->data, sizeof(order));
    REQUIRE(input->user == calls.items[order.id].user, "SN1",
            "the service takes call %" PRIu64 " for one of user %u", order.id, input->user);
}

static void process_take(struct process *process, const struct leat_input *input)
{
    while (world.now_ns < process->stuck_until_ns)
        world_sleep(20 * MILLISECOND);
    process_observe(process, input);
    require_user(input);
    ledger_take(&process->ledger, input);
}

static void process_take_run(struct process *process, const struct leat_input *first)
{
    struct leat_server_run *run = process->run;
    struct leat_input input = *first;
    uint32_t count = run->count;
    for (uint32_t i = 0; i < run->count && (i == 0 || !one_in(16)); i++) {
        run->index = i;
        input.offset = first->offset + i;
        input.data = (const uint8_t *)first->data + run->commands[i].at;
        input.length = run->commands[i].length;
        if (process->callers && first->kind == LEAT_INPUT_COMMAND) {
            input.session = process->callers[i].session;
            input.user = process->callers[i].user;
            paths_reached[PATH_run_of_several_sessions] += input.session != first->session;
        }
        process_take(process, &input);
    }
    if (first->kind == LEAT_INPUT_QUERY) {
        paths_reached[PATH_query_run_given] += count > 1;
        return;
    }
    paths_reached[PATH_run_given] += count > 1;
    paths_reached[PATH_run_cut_short] += run->count < count;
}

static void *reader_run(void *context)
{
    struct process *process = context;
    for (; process->server; world_sleep(random_below(2 * SECOND))) {
        for (uint64_t count = random_below(7); count > 0 && process->server; count--)
            paths_reached[PATH_reads_full] +=
                leat_server_ask(process->server, LEAT_ASK_READ, calls.total, SECOND) == LEAT_EAGAIN;
    }
    return NULL;
}

static void *process_run(void *context)
{
    struct process *process = context;
    unsigned node = process->build.node;
    const char socket[] = {(char)('0' + (node != 0 ? node - 1 : random_below(NODES))), 0};
    const struct leat_server_mixed_options options = {
        .runs.base = {.size = sizeof(options),
                      .flags = (process->build.flaws & FLAW_NO_SNAPSHOTS ? LEAT_SERVER_NO_SNAPSHOTS
                                                                         : 0) |
                               (process->build.flaws & FLAW_NO_QUERIES ? 0 : LEAT_SERVER_QUERIES),
                      .socket = socket,
                      .name = "ledger"},
        .runs.run = process->run,
        .callers = process->callers};
    struct leat_server *server;
    struct leat_input input;
    while (leat_server_open(&options.runs.base, &server) != LEAT_OK)
        world_sleep(SECOND);
    process->ledger =
        (struct ledger){.flaws = process->build.flaws, .act = process_act, .context = process};
    process->server = server;
    world_spawn(&process->program, reader_run, process);
    while ((process->error = leat_server_next(server, UINT64_MAX, &input)) >= 0) {
        if (process->run && process->run->count > 0)
            process_take_run(process, &input);
        else
            process_take(process, &input);
    }
    world_note("stops: %s", (const char *)input.data);
    REQUIRE(process->error != LEAT_EDIFFERS || observed.control.dissent.kind != FAULT_NONE, "SC2",
            "a process stops alone, and health does not know");
    process->server = NULL;
    world_sleep(SECOND); /* a read may be under way */
    leat_server_close(server);
    world_kill(&process->program);
    return NULL;
}

static void *supervisor_run(void *context)
{
    const struct process *process = context;
    while (!process->program.is_dead)
        world_sleep(SECOND / 2);
    world_sleep(random_below(3 * SECOND));
    if (process->build.restarts)
        process_start(process->build);
    return NULL;
}

struct process *process_start(struct build build)
{
    static struct program supervisor;
    REQUIRE(process_count < PROCESSES_MAX, "liveness", "the processes keep dying");
    struct process *process = &processes[process_count++];
    process->build = build;
    process->run = one_in(3) ? NULL : malloc(sizeof(*process->run));
    process->callers = one_in(4) ? NULL : malloc(LEAT_RUN_COMMANDS * sizeof(*process->callers));
    process->program.has_no_disk = one_in(5);
    world_spawn(&process->program, process_run, process);
    if (build.restarts)
        world_spawn(&supervisor, supervisor_run, process);
    world_note("starts process %d with the flaws %#x", process->program.pid, build.flaws);
    return process;
}

bool process_serves(const struct process *process)
{
    return !process->program.is_dead && process->server &&
           (process->role == LEAT_SERVER_STANDBY || process->role == LEAT_SERVER_PUBLISHER);
}

struct process *process_serve(struct build build)
{
    struct process *process = process_start(build);
    AWAIT(process_serves(process), 60, "liveness", "a new process does not catch up");
    world_sleep(200 * MILLISECOND); /* its report settles the order of seniority */
    return process;
}

unsigned processes_alive(void)
{
    unsigned count = 0;
    for (unsigned i = 0; i < process_count; i++)
        count += !processes[i].program.is_dead;
    return count;
}

struct process *process_any(void)
{
    struct process *chosen = NULL;
    for (unsigned i = 0, count = 0; i < process_count; i++) {
        if (!processes[i].program.is_dead && one_in(++count))
            chosen = &processes[i];
    }
    return chosen;
}
