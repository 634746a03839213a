/* SPDX-License-Identifier: Apache-2.0
 *
 * A correct class under every fault, and under the operator's steps. Nothing may halt or differ,
 * and when the faults end, the service must recover by itself.
 */
#include "actors.h"

#define TRADERS_MAX 8u

static uint64_t random_span_ns(void)
{
    return random_below(one_in(3) ? 12 * SECOND : SECOND);
}

void cluster_disturb_once(bool may_part_nodes)
{
    struct node *node = &cluster.nodes[random_below(NODES)];
    uint64_t kind = random_below(may_part_nodes ? 5 : 3),
             until_ns = world.now_ns + random_span_ns();
    world_note("fault %d of the cluster, until %.3f", (int)kind, (double)until_ns / SECOND);
    if (kind == 0)
        cluster.leader = (uint32_t)random_below(NODES);
    for (unsigned i = 0; kind == 1 && i < 2000; i++, world_sleep(MILLISECOND / 2)) {
        const struct log *log = &cluster.logs[STORE_OUT];
        if (log->committed[LEAT_ACK_REPLICATED] > log->committed[LEAT_ACK_DURABLE] && one_in(2)) {
            cluster_roll_back();
            break;
        }
    }
    if (kind == 2)
        cluster.outage_until_ns = until_ns;
    if (kind == 3)
        node->cut_until_ns = until_ns;
    if (kind == 4)
        node->down_until_ns = until_ns;
    cluster_wake_all();
}

static void cluster_heal(void)
{
    cluster.outage_until_ns = 0;
    for (struct node *node = cluster.nodes; node < cluster.nodes + NODES; node++)
        node->cut_until_ns = node->down_until_ns = 0;
    cluster_wake_all();
}

void cluster_disturb(uint64_t span_ns)
{
    for (uint64_t until_ns = world.now_ns + span_ns; world.now_ns < until_ns;
         world_sleep(random_below(8 * SECOND)))
        cluster_disturb_once(false);
    cluster_heal();
}

static void harm_process(void)
{
    struct process *process = process_any();
    uint64_t kind = random_below(4), until_ns = world.now_ns + random_span_ns();
    if (!process)
        return;
    world_note("fault %d of process %d, until %.3f", (int)kind, process->program.pid,
               (double)until_ns / SECOND);
    if (kind == 0)
        world_kill(&process->program);
    if (kind == 1)
        process->program.paused_until_ns = until_ns;
    if (kind == 2)
        process->stuck_until_ns = until_ns;
    if (kind == 3 && process->server)
        (void)leat_server_ask(process->server, LEAT_ASK_STOP, 0, 0);
}

static void choose_session(const struct open_session *session, void *chosen)
{
    REQUIRE(session->label.length == (session->times.opened_ns != 0 ? strlen("trader") : 0),
            "sessions", "a label has %zu bytes", session->label.length);
    *(uint64_t *)chosen = session->id;
}

/* Any step may fail, because of the faults. */
static void *operator_run(void *is_done)
{
    struct store *store = &operator_store;
    const struct control *control = &observed.control;
    struct snapshot snapshot;
    for (; !calls.are_stopped; world_sleep(random_below(12 * SECOND))) {
        uint64_t kind = random_below(3), session = 0;
        if (kind == 0)
            (void)step_snapshot(store, false, &snapshot);
        if (kind == 1 && control->snapshot_count > 0 && observed.damaged_id == 0) {
            observed.has_discarded = true;
            paths_reached[PATH_snapshot_discarded] +=
                step_discard(store, control_newest(control).progress.offset) == LEAT_OK;
        }
        if (kind == 2 && step_list_sessions(store, choose_session, &session) == LEAT_OK && session)
            (void)step_close_session(store, session);
    }
    *(bool *)is_done = true;
    return NULL;
}

static void harm_once(struct program **traders, unsigned trader_count)
{
    const struct control *control = &observed.control;
    const struct log *output = &cluster.logs[STORE_OUT];
    struct program **trader = &traders[random_below(trader_count)];
    uint64_t kind = random_below(12);
    if (kind < 4) {
        cluster_disturb_once(true);
    } else if (kind < 8) {
        harm_process();
    } else if (kind == 8) {
        world_kill(*trader);
        *trader = caller_start(false);
    } else if (kind == 9) {
        (*trader)->paused_until_ns = world.now_ns + random_span_ns();
    } else if (kind == 10) {
        cluster_trim(STORE_OUT, log_position(output, output->committed[LEAT_ACK_DURABLE]));
    } else if (control->snapshot_count > 0 && !control_needs_loads(control)) {
        snapshot_damage(control->snapshot_count - 1);
    }
}

void scene_faults(void)
{
    static struct control settings;
    static struct program operator;
    static bool is_operator_done;
    struct program *traders[TRADERS_MAX];
    struct snapshot snapshot;
    unsigned trader_count = one_in(6) ? TRADERS_MAX : (unsigned)random_between(1, 3);
    settings.format = one_in(4) ? 0 : 2;
    cluster.raises_from_ns = random_below(50 * SECOND);
    settings.snapshot_bytes = random_between(2000, 20000);
    settings.retention_bytes = one_in(2) ? 4 * SEGMENT_BYTES : 0;
    settings.retention_ns = one_in(4) ? 20 * SECOND : 0;
    service_create(&settings);
    const struct build build = {
        .write_ns = random_below(SECOND), .load_ns = random_below(2 * SECOND), .restarts = true};
    for (uint64_t count = one_in(8) ? CONTROL_LISTED + 1 : random_between(1, 4); count > 0; count--)
        process_start(build);
    for (unsigned i = 0; i < trader_count; i++)
        traders[i] = caller_start(false);
    for (uint64_t count = random_below(3); count > 0; count--)
        querier_start();
    world_spawn(&operator, operator_run, &is_operator_done);
    while (world.now_ns < 60 * SECOND) {
        world_sleep(random_below(3 * SECOND));
        harm_once(traders, trader_count);
    }
    cluster_heal();
    calls.are_stopped = true;
    AWAIT(is_operator_done, 90, "liveness", "an operator's step does not end");
    AWAIT(call_once(VERB_ADD, 1, NULL) == LEAT_OK, 60, "liveness", "the service does not recover");
    world_sleep(15 * SECOND); /* the last pause ends, and the last death shows */
    /* A process that was killed by chance may have cast suspicion on a snapshot. */
    REQUIRE(step_snapshot(&operator_store, true, &snapshot) == LEAT_OK, "liveness",
            "no snapshot is taken: %s", operator_store.why);
    require_healthy();
    require_raised();
    AWAIT(!control_needs_loads(&observed.control) || control_newest(&observed.control).was_loaded,
          60, "SC4", "the newest snapshot is not checked");
    require_reference_output();
}
