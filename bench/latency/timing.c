/* SPDX-License-Identifier: Apache-2.0
 *
 * The timed windows. The leader has one core. The other runs whoever is next on the path: the
 * client, one follower, the service's process, the client. Every hop therefore crosses cores, and
 * no task is switched. The second follower runs in the pause between two requests.
 */
#include <stdlib.h>

#include "latency.h"
#include "worker.h"

#define WARM_UP_REQUESTS 2500u /* more than a lap of memif's rings */
#define WINDOW_SKIPPED   50u   /* while the caches fill */
#define WINDOW_REQUESTS  300u
#define HOP_REQUESTS     1500u
#define WINDOW_MAX_NS    (520 * MS) /* two probes */
#define PATIENCE_NS      100000u    /* then the request may need someone else's pass */
#define TURNS_PER_LOOK   64u        /* at the clock, while waiting */

enum row { ROW_REPLICATED, ROW_DURABLE, ROW_CALL, ROW_FLOOR, ROW_IDLE_CLIENTS, ROWS };

static const char *const row_names[ROWS] = {
    [ROW_REPLICATED] = "replicated append",
    [ROW_DURABLE] = "durable append",
    [ROW_CALL] = "call with a direct reply",
    [ROW_FLOOR] = "floor",
    [ROW_IDLE_CLIENTS] = "replicated append, 100 idle clients",
};

static const struct hop append_hops[] = {
    {"client submits", LEADER, POINT_SUBMITTED},
    {"ring, and leader up to its transmit", LEADER, POINT_TX_BEGIN},
    {"memif to the follower", FOLLOWER, POINT_RX_END},
    {"follower, receive to acknowledgement", FOLLOWER, POINT_TX_BEGIN},
    {"memif to the leader", LEADER, POINT_RX_END},
    {"leader completes, and client returns", LEADER, POINT_RESULT},
};

static const struct hop call_hops[] = {
    {"caller submits", LEADER, POINT_SUBMITTED},
    {"ring, and leader up to its transmit", LEADER, POINT_TX_BEGIN},
    {"memif to the follower", FOLLOWER, POINT_RX_END},
    {"follower, receive to disk submission", FOLLOWER, POINT_DISK_SUBMIT},
    {"journal write", FOLLOWER, POINT_DISK_REAP},
    {"follower, disk completion to acknowledgement", FOLLOWER, POINT_TX_BEGIN},
    {"memif to the leader", LEADER, POINT_RX_END},
    {"leader commits, and process reads the call", LEADER, POINT_COMMAND},
    {"process replies, and caller returns", LEADER, POINT_RESULT},
};

static const int *cpus;
static uint32_t service_log;

static bool is_patient(unsigned turn, uint64_t start_ns)
{
    return turn % TURNS_PER_LOOK != 0 || clock_now_ns() < start_ns + PATIENCE_NS;
}

static void step_others(enum request request)
{
    cluster_step(SECOND_FOLLOWER);
    cluster_step(FOLLOWER);
    if (request == REQUEST_CALL)
        users_serve();
}

/* Returns its latency, or 0 for a call whose reply was not direct. */
static uint64_t time_request(enum request request, const struct leat_core *follower)
{
    const uint64_t *reached_pos =
        request == REQUEST_REPLICATED ? &follower->memory_pos : &follower->durable_pos;
    uint64_t end_pos = follower->memory_pos, start_ns = clock_now_ns();
    enum outcome outcome;
    events_note(LEADER, POINT_START);
    users_start(request);
    events_note(LEADER, POINT_SUBMITTED);
    for (unsigned turn = 1; *reached_pos <= end_pos && is_patient(turn, start_ns); turn++)
        cluster_step(FOLLOWER);
    for (unsigned turn = 1; request == REQUEST_CALL && is_patient(turn, start_ns); turn++) {
        if (users_serve())
            break;
    }
    for (unsigned turn = 1; (outcome = users_poll(request)) == OUTCOME_PENDING; turn++) {
        if (!is_patient(turn, start_ns))
            step_others(request);
    }
    events_note(LEADER, POINT_RESULT);
    return outcome == OUTCOME_DONE ? clock_now_ns() - start_ns : 0;
}

/* Its length varies, so that requests do not keep in step with the leader's passes. */
static uint64_t pause_end_ns(uint64_t pause_ns)
{
    uint64_t now_ns = clock_now_ns();
    return now_ns + pause_ns + now_ns * 7919 % (pause_ns / 2);
}

static bool window_goes_on(unsigned done_count, unsigned count, uint64_t start_ns)
{
    return done_count < 2 * WINDOW_SKIPPED ||
           (done_count < count && clock_now_ns() - start_ns < WINDOW_MAX_NS);
}

/* Makes `count` requests, or fewer if they take too long. Returns their median latency. */
static uint64_t run_window(enum request request, enum leader_task task, unsigned count)
{
    static uint64_t samples_ns[WARM_UP_REQUESTS];
    uint32_t log_id = request == REQUEST_CALL ? service_log : DEFAULT_LOG;
    size_t sample_count = 0;
    cluster_lead(log_id);
    const struct leat_core *follower = &cluster_log(FOLLOWER, log_id)->core;
    pin_thread(cpus[0], cpus[0]);
    leader_thread_begin(task);
    uint64_t start_ns = clock_now_ns();
    for (unsigned i = 0; window_goes_on(i, count, start_ns); i++) {
        uint64_t end_ns = pause_end_ns(request == REQUEST_REPLICATED ? PAUSE_NS : 2 * PAUSE_NS);
        do
            step_others(request);
        while (clock_now_ns() < end_ns);
        uint64_t took_ns = time_request(request, follower);
        if (took_ns > 0 && i >= WINDOW_SKIPPED && sample_count < COUNT_OF(samples_ns))
            samples_ns[sample_count++] = took_ns;
    }
    leader_thread_end();
    pin_thread(cpus[0], cpus[1]);
    cluster_run(2 * MS);
    return median(samples_ns, sample_count);
}

static uint64_t time_window(enum request request, unsigned count)
{
    return run_window(request, LEADER_STEPS, count);
}

static uint64_t time_floor(void)
{
    uint64_t samples_ns[WINDOW_SKIPPED + WINDOW_REQUESTS];
    floor_prepare();
    pin_thread(cpus[0], cpus[0]);
    leader_thread_begin(LEADER_IS_FLOOR);
    for (size_t i = 0; i < COUNT_OF(samples_ns); i++) {
        for (uint64_t end_ns = pause_end_ns(PAUSE_NS); clock_now_ns() < end_ns;)
            continue;
        samples_ns[i] = floor_round_trip_ns();
    }
    leader_thread_end();
    pin_thread(cpus[0], cpus[1]);
    cluster_run(2 * MS);
    return median(samples_ns + WINDOW_SKIPPED, WINDOW_REQUESTS);
}

static void detach_idle_clients(void)
{
    users_keep_idle(0);
    cluster_run(10 * MS);
}

static void run_round(uint64_t medians_ns[ROWS])
{
    const unsigned count = WINDOW_SKIPPED + WINDOW_REQUESTS;
    medians_ns[ROW_DURABLE] = time_window(REQUEST_DURABLE, count);
    medians_ns[ROW_CALL] = time_window(REQUEST_CALL, count);
    medians_ns[ROW_FLOOR] = time_floor();
    medians_ns[ROW_REPLICATED] = time_window(REQUEST_REPLICATED, count);
    users_keep_idle(IDLE_CLIENTS);
    medians_ns[ROW_IDLE_CLIENTS] = time_window(REQUEST_REPLICATED, count);
    detach_idle_clients();
}

/* The machine's speed drifts, so a ratio is taken within each round. */
static double median_ratio(uint64_t rounds[][ROWS], unsigned count, enum row row, enum row base)
{
    uint64_t percent[ROUNDS_MAX];
    for (unsigned i = 0; i < count; i++)
        percent[i] = (100 * rounds[i][row] + rounds[i][base] / 2) / rounds[i][base];
    return (double)median(percent, count) / 100;
}

static void report_rounds(unsigned count)
{
    static uint64_t rounds[ROUNDS_MAX][ROWS];
    for (unsigned i = 0; i < count; i++)
        run_round(rounds[i]);
    report_section("median_ns", "One request of 64 bytes at a time, median ns");
    for (enum row row = 0; row < ROWS; row++) {
        uint64_t medians_ns[ROUNDS_MAX];
        for (unsigned i = 0; i < count; i++)
            medians_ns[i] = rounds[i][row];
        report_row(row_names[row], (double)median(medians_ns, count));
    }
    report_section("ratio_to_floor", "Ratio to the floor, which has no journal write");
    for (enum row row = 0; row < ROW_FLOOR; row++)
        report_row(row_names[row], median_ratio(rounds, count, row, ROW_FLOOR));
    report_section("ratio_to_no_idle_clients", "Ratio to no idle clients");
    report_row(row_names[ROW_IDLE_CLIENTS],
               median_ratio(rounds, count, ROW_IDLE_CLIENTS, ROW_REPLICATED));
}

static void report_hops(enum request request, const struct hop *hops, unsigned hop_count)
{
    events_record(true);
    time_window(request, HOP_REQUESTS);
    events_record(false);
    events_report(hops, hop_count);
}

void timing_run(const struct options *options)
{
    cpus = options->cpus;
    cluster_start(options, NODES_MAX);
    users_open();
    service_log = users_open_service();
    leader_thread_start(cpus[1]);
    time_window(REQUEST_REPLICATED, WARM_UP_REQUESTS);
    report_rounds(options->round_count);

    wire_watch(true); /* this costs time, so the rounds run without it */
    report_section("append_hops_ns", "Hops of the replicated append, median ns");
    report_hops(REQUEST_REPLICATED, append_hops, COUNT_OF(append_hops));
    report_section("call_hops_ns", "Hops of the call, median ns");
    report_hops(REQUEST_CALL, call_hops, COUNT_OF(call_hops));
    run_window(REQUEST_REPLICATED, LEADER_TIMES_PASSES, UINT32_MAX);
    leader_thread_report_passes();
    report_note("left_out",
                "Left out: the wire, the network card and the disk. The links are memif, "
                "and a journal write is modelled as 15 us with no system call.");
}
