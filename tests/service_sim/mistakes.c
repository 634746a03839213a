/* SPDX-License-Identifier: Apache-2.0
 *
 * One scene for each mistake of an author or an operator that must stay contained (SC1 to SC6).
 */
#include <inttypes.h>

#include "actors.h"

#define RETENTION_BYTES (2 * SEGMENT_BYTES)
#define FOR_EVER_NS     (3600 * SECOND)

static void create(uint64_t snapshot_bytes, uint64_t retention_bytes, uint64_t retention_ns)
{
    static struct control settings = {.format = 2};
    settings.snapshot_bytes = snapshot_bytes;
    settings.retention_bytes = retention_bytes;
    settings.retention_ns = retention_ns;
    service_create(&settings);
}

static void serve_more(struct build build, uint64_t count)
{
    for (; count > 0; count--)
        process_serve(build);
}

static void must_call(enum verb verb, uint64_t amount, const char *rule)
{
    int rc = call_once(verb, amount, NULL);
    REQUIRE(rc == LEAT_OK, rule, "a call ends with %s", leat_error_name(rc));
}

static uint64_t must_snapshot(void)
{
    struct snapshot snapshot;
    REQUIRE(step_snapshot(&operator_store, false, &snapshot) == LEAT_OK, "liveness",
            "no snapshot is taken: %s", operator_store.why);
    return snapshot.progress.offset;
}

static uint64_t first_kept(void)
{
    return cluster.logs[STORE_IN].begin;
}

/* A snapshot becomes due meanwhile, and the first process hears from its node first. */
static void outlast_reports(void)
{
    cluster.outage_until_ns = world.now_ns + random_between(6, 10) * SECOND;
    for (unsigned i = 1; i < process_count; i++)
        processes[i].program.paused_until_ns = cluster.outage_until_ns + random_below(3 * SECOND);
    world_sleep(15 * SECOND);
}

/* SC1: the snapshot omits a field. Checks reload the other processes again and again, and outages
 * make them look dead. */
void scene_forgetful(void)
{
    const struct build build = {.flaws = FLAW_FORGETS_LIMIT, .load_ns = random_below(2 * SECOND)};
    uint64_t limit = 0;
    create(2000, RETENTION_BYTES, 20 * SECOND);
    struct process *senior = process_serve(build);
    serve_more(build, random_between(1, 3));
    must_call(VERB_SET, 500, "liveness");
    caller_start(true);
    cluster_disturb(20 * SECOND);
    outlast_reports();
    AWAIT(first_kept() > 2, 90, "SC4", "nothing is trimmed");
    senior->program.paused_until_ns = world.now_ns + SECOND; /* it misses both steps */
    for (uint64_t count = random_below(3); count > 0; count--)
        (void)step_discard(&operator_store, control_newest(&observed.control).progress.offset);
    world_sleep(5 * SECOND);
    REQUIRE(senior->restores == 1, "SC1", "the senior has replaced its state");
    observed.may_halt = observed.may_dissent = true;
    if (call_once(VERB_GET, 0, &limit) != LEAT_OK || limit != 500)
        AWAIT(health(PROBLEM_HALTED), 10, "SC1", "the limit is lost, and health is good");
    world_sleep(8 * SECOND);
    REQUIRE(senior->error != LEAT_EDIFFERS, "SC2", "damaged states have outvoted the senior");
}

/* SC1: only a second build forgets the field, and has taken every snapshot. Either build may give
 * the reply that shows it. The operator stops that build, and the senior's state must go on. */
void scene_rescue(void)
{
    struct resumption resumption;
    uint64_t limit = 0;
    create(2000, RETENTION_BYTES, 0);
    const struct process *senior = process_serve((struct build){.node = 1});
    must_call(VERB_SET, 500, "liveness");
    struct process *flawed = process_serve((struct build){.flaws = FLAW_FORGETS_LIMIT, .node = 2});
    caller_start(true);
    AWAIT(first_kept() > 2, 90, "SC4", "nothing is trimmed");
    cluster.leader = !one_in(4); /* mostly beside the flawed process, which then publishes */
    world_sleep(random_below(5 * SECOND));
    observed.may_halt = true;
    bool is_published = call_once(VERB_GET, 0, &limit) == LEAT_OK && limit != 500;
    AWAIT(health(PROBLEM_HALTED), 15, "SC2", "the difference halts nothing");
    world_kill(&flawed->program);
    world_sleep(6 * SECOND);
    int rc = step_resume(&operator_store, false, &resumption);
    REQUIRE(!is_published || rc == LEAT_EDIFFERS, "SC1", "a plain resume passes over wrong output");
    if (rc == LEAT_EDIFFERS) {
        REACH(output_voided);
        rc = step_resume(&operator_store, true, &resumption);
    }
    REQUIRE(rc == LEAT_OK, "SC1", "the senior cannot go on: %s", operator_store.why);
    observed.may_halt = false;
    REQUIRE(senior->restores == 1, "SC1", "resume has replaced the senior's state");
    must_snapshot();
    process_serve((struct build){0});
    REQUIRE(call_once(VERB_GET, 0, &limit) == LEAT_OK && limit == 500, "SC1", "the limit is lost");
    require_healthy();
}

/* SC2: a right build replaces the wrong one that has published. The killed process may still count
 * as the senior when the operator voids its output. */
void scene_corrected(void)
{
    struct resumption resumption;
    create(NO_LIMIT, 0, 0);
    struct process *wrong = process_serve((struct build){.flaws = FLAW_SPELLS_WRONG});
    must_call(VERB_SPELL, 0, "liveness");
    for (uint64_t count = random_below(3); count > 0; count--)
        must_call(VERB_ADD, 1, "liveness");
    world_sleep(random_below(2 * SECOND));
    world_kill(&wrong->program);
    observed.may_halt = true;
    for (uint64_t count = random_between(1, 2); count > 0; count--)
        process_start((struct build){0});
    AWAIT(health(PROBLEM_HALTED), 15, "SC2", "the difference halts nothing");
    world_sleep(one_in(4) ? random_below(6 * SECOND) : 0);
    REQUIRE(step_resume(&operator_store, true, &resumption) == LEAT_OK, "SC2",
            "the accepted loss halts the service again: %s", operator_store.why);
    observed.may_halt = false;
    must_call(VERB_ADD, 1, "SC2");
    require_healthy();
}

static void require_lone_stop(const struct process *newcomer)
{
    struct resumption resumption;
    AWAIT(newcomer->error == LEAT_EDIFFERS, 10, "SC2", "the wrong build does not stop");
    observed.forbids_trims = true;
    REQUIRE(health(PROBLEM_DISSENT), "SC2", "health is good although a process has differed");
    REQUIRE(step_trim(&operator_store, UINT32_MAX) == LEAT_EDIFFERS, "SC2",
            "a forced trim is tried");
    caller_start(true);
    for (unsigned i = 0; i < 2; i++) { /* two snapshots that are loaded would allow a trim */
        world_sleep(10 * SECOND);
        must_snapshot();
        world_kill(&process_serve((struct build){0})->program);
    }
    world_sleep(7 * SECOND);
    must_call(VERB_ADD, 1, "SC2");
    observed.forbids_trims = false;
    REQUIRE(step_resume(&operator_store, false, &resumption) == LEAT_OK, "SC2", "resume fails");
    uint64_t kept = first_kept();
    AWAIT(must_snapshot() && first_kept() > kept, 60, "SC2", "trims do not go on after resume");
    REQUIRE(processes[0].restores == 1, "SC1", "resume has replaced the senior's state");
    require_healthy();
    require_reference_output();
}

/* SC2: a wrong build joins. It stops alone only if the senior and another process have compared the
 * output in question. Here the senior may be stuck before it, and others may have loaded a snapshot
 * behind it. */
void scene_newcomer(void)
{
    const struct build right = {0};
    bool is_extra = one_in(3), is_senior_stuck = one_in(3);
    uint64_t early = is_senior_stuck ? 2 : random_below(3), late = !is_extra && one_in(3);
    create(NO_LIMIT, RETENTION_BYTES, 0);
    struct process *senior = process_serve(right);
    serve_more(right, early);
    is_senior_stuck &= !is_extra;
    if (is_senior_stuck)
        senior->stuck_until_ns = FOR_EVER_NS;
    must_call(VERB_SPELL, 0, "liveness");
    if (late > 0) { /* under a retention, one of the early ones checks the snapshot */
        must_snapshot();
        AWAIT(control_newest(&observed.control).was_loaded && observed.control.taker == 0, 20,
              "SC4", "the snapshot is not checked");
        serve_more(right, late);
    }
    world_sleep(is_extra || one_in(3) ? 2 * SECOND : 100 * MILLISECOND);
    unsigned witnesses = 0;
    for (unsigned i = 0; i < process_count; i++)
        witnesses += processes[i].base_offset == 0 && processes[i].offset > 1;
    observed.may_dissent = witnesses >= 2 && !is_senior_stuck;
    observed.may_halt = !observed.may_dissent;
    const struct process *newcomer = process_start((struct build){
        .flaws = FLAW_NO_SNAPSHOTS | (is_extra ? FLAW_EXTRA_EVENT : FLAW_SPELLS_WRONG)});
    if (observed.may_dissent) {
        require_lone_stop(newcomer);
        return;
    }
    AWAIT(health(PROBLEM_HALTED), 15, "SC2", "a difference without two witnesses halts nothing");
    require_reference_output();
}

/* SC3: writing or loading a snapshot kills the process, as a memory limit does. */
void scene_fatal_snapshot(void)
{
    bool is_load = one_in(2);
    const struct build build = {.flaws = is_load ? FLAW_DIES_LOADING : FLAW_DIES_WRITING,
                                .write_ns = random_below(SECOND),
                                .load_ns = random_below(SECOND)};
    struct snapshot snapshot;
    create(3000, is_load || one_in(2) ? RETENTION_BYTES : 0, 0);
    serve_more(build, random_between(2, 3));
    caller_start(true);
    AWAIT(processes_alive() < process_count, 60, "liveness", "no snapshot is tried");
    AWAIT(health(PROBLEM_SNAPSHOT), 10, "SC3", "health does not name the snapshot");
    AWAIT(processes_alive() <= 1, 100, "liveness", "a second process does not try");
    world_sleep(75 * SECOND);
    REQUIRE(is_load || step_snapshot(&operator_store, false, &snapshot) == LEAT_EREJECTED, "SC3",
            "the last process is asked to repeat a fatal attempt");
    REQUIRE(processes_alive() == 1, "SC3", "the snapshot has killed the last process");
    REQUIRE(health(PROBLEM_SNAPSHOT), "SC3", "health has forgotten the deaths");
    must_call(VERB_ADD, 1, "SC3");
    calls.are_stopped = true;
    if (is_load) { /* once it has tried each snapshot, a restarted process replays all commands */
        struct build supervised = build;
        supervised.restarts = true;
        process_start(supervised);
        AWAIT(process_serves(&processes[process_count - 1]), 60, "SC3",
              "a new process keeps loading snapshots that kill it");
    }
    require_reference_output();
}

/* SV11: a command or a timer kills every process, also directly after a load or a snapshot. */
void scene_fatal_input(void)
{
    const struct build build = {.restarts = true};
    bool is_timer = one_in(2);
    create(NO_LIMIT, 0, 0);
    uint64_t timeout_ns = operator_store.timeout_ns;
    serve_more((struct build){.write_ns = SECOND}, random_between(1, 3));
    must_call(VERB_TIMER, one_in(2) ? SECOND : FOR_EVER_NS, "liveness");
    must_snapshot();
    if (!is_timer && one_in(2)) { /* the command waits behind a snapshot */
        operator_store.timeout_ns = SECOND / 2;
        (void)step_snapshot(&operator_store, false, &(struct snapshot){0});
        operator_store.timeout_ns = timeout_ns;
    }
    if (is_timer) {
        must_call(VERB_FUSE, 4 * SECOND, "liveness");
        world_sleep(2 * SECOND);
        for (unsigned i = 0; i < process_count; i++)
            processes[i].stuck_until_ns = FOR_EVER_NS;
        if (one_in(2))
            AWAIT(health(PROBLEM_LAGGING), 15, "health", "all processes hang, and health is good");
        for (unsigned i = 0; i < process_count; i++)
            world_kill(&processes[i].program);
        AWAIT(health(PROBLEM_UNSERVED), 15, "health", "a timer is overdue, and health is good");
    } else {
        (void)call_once(VERB_POISON, 0, NULL);
    }
    uint64_t offset = cluster.logs[STORE_IN].end;
    process_start(build);
    world_sleep(20 * SECOND);
    REQUIRE(!health(PROBLEM_SNAPSHOT), "SC3", "an innocent snapshot is suspected");
    for (unsigned i = 0; i < process_count; i++) /* as leat service replay would find */
        offset = processes[i].offset > processes[i].base_offset ? processes[i].offset - 1 : offset;
    REQUIRE(step_skip(&operator_store, offset, is_timer ? LEAT_INPUT_TIMER : 0,
                      is_timer ? 99 : 0) == LEAT_OK,
            "SV11", "the skip is refused: %s", operator_store.why);
    AWAIT(call_once(VERB_ADD, 1, NULL) == LEAT_OK, 30, "SV11", "the skip has not helped");
    require_healthy();
    require_reference_output();
}

/* SC4: a load takes long. Replies must go on, also if the senior has just died. */
void scene_slow_load(void)
{
    const struct build build = {.load_ns = random_between(6, 12) * SECOND};
    uint64_t variant = random_below(3);
    create(variant == 1 ? NO_LIMIT : 3000, RETENTION_BYTES, 0);
    struct process *senior = process_serve(build);
    serve_more(build, variant == 0 ? random_between(1, 2) : 1);
    caller_start(true);
    if (variant == 1) {
        must_snapshot();
        AWAIT(control_newest(&observed.control).was_loaded, 30, "SC4", "no check is made");
        world_sleep(15 * SECOND);
        world_kill(&senior->program);
        process_start(build);
        must_snapshot();
        AWAIT(control_newest(&observed.control).was_loaded, 40, "SC4", "no check is made");
        must_snapshot();
    } else if (variant == 2) {
        world_kill(&processes[1].program);
        process_start(build)->stuck_until_ns = FOR_EVER_NS;
        AWAIT(health(PROBLEM_OVERDUE), 90, "SC4", "health does not report the overdue snapshot");
        processes[2].stuck_until_ns = 0;
    }
    if (variant == 2 && one_in(2)) { /* the next senior gets its own time */
        world_kill(&senior->program);
        world_kill(&processes[2].program);
        world_sleep(6 * SECOND);
        process_serve(build);
        process_start(build)->stuck_until_ns = world.now_ns + 5 * SECOND;
        REQUIRE(!health(PROBLEM_OVERDUE), "SC4", "a snapshot is overdue at once after a restart");
        return;
    }
    for (uint64_t until_ns = world.now_ns + 120 * SECOND; first_kept() == 0;) {
        unsigned loading = 0;
        for (unsigned i = 0; i < process_count; i++)
            loading += processes[i].is_loading_snapshot && !processes[i].program.is_dead;
        REQUIRE(loading <= 1, "SC4", "%u processes load a snapshot at once", loading);
        REQUIRE(world.now_ns < until_ns, "SC4", "nothing is trimmed");
        REQUIRE(variant != 0 || !health(PROBLEM_LAGGING), "SC4", "a check makes health fail");
        world_sleep(100 * MILLISECOND);
    }
    world_sleep(build.load_ns);
    REQUIRE(calls.longest_ns < SECOND, "SC4", "a reply has taken %.1f s",
            (double)calls.longest_ns / SECOND);
    require_healthy();
    require_reference_output();
}

/* SC5: a service falls quiet. Its commands must go when they are older than the retention. */
void scene_quiet(void)
{
    create(0, 0, random_between(20, 40) * SECOND);
    serve_more((struct build){0}, random_between(1, 3));
    while (cluster.logs[STORE_IN].end < 120)
        must_call(VERB_ADD, 1, "liveness");
    AWAIT(first_kept() > 80, 70, "SC5", "a quiet service keeps its old commands");
    uint64_t end = cluster.logs[STORE_IN].end;
    world_sleep(30 * SECOND);
    REQUIRE(cluster.logs[STORE_IN].end == end, "SC5", "a quiet service keeps appending");
    require_healthy();
    require_reference_output();
}

/* SC6: the commands have filled the disk, and one snapshot may be damaged. */
void scene_full_disk(void)
{
    create(NO_LIMIT, 0, 0);
    serve_more((struct build){0}, random_between(1, 2));
    caller_start(true);
    for (unsigned i = 0; i < CONTROL_SNAPSHOTS; i++) {
        uint64_t end = cluster.logs[STORE_IN].end;
        AWAIT(cluster.logs[STORE_IN].end > end + 60, 60, "liveness", "the calls do not go on");
        must_snapshot();
    }
    if (one_in(2))
        snapshot_damage(random_below(CONTROL_SNAPSHOTS));
    cluster.is_full = observed.is_forcing_trim = true;
    world_sleep(random_below(10 * SECOND));
    int rc = step_trim(&operator_store,
                       log_position(&cluster.logs[STORE_IN], cluster.logs[STORE_IN].end));
    REQUIRE(!cluster.is_full, "SC6", "the trim has freed nothing: %s", operator_store.why);
    REQUIRE(rc == LEAT_ETRIMMED, "SC6", "a partial trim reports %s", leat_error_name(rc));
    observed.is_forcing_trim = false;
    REQUIRE(observed.control.floor_offset >= first_kept(), "SC6", "the floor is not recorded");
    for (unsigned i = 0; i < process_count; i++)
        world_kill(&processes[i].program);
    process_serve((struct build){0});
    must_call(VERB_ADD, 1, "SC6");
    require_reference_output();
}
