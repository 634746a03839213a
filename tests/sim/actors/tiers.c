/* SPDX-License-Identifier: Apache-2.0
 *
 * See tiers.h. Every host runs two processes that make the calls of leat-keeper's threads.
 */
#include "tiers.h"

#include "check.h"
#include "client_private.h"
#include "cluster.h"
#include "disaster.h"
#include "faults.h"
#include "leat/tier.h"
#include "ledger.h"
#include "scenes.h"
#include "storage/blocks.h"

#define LOOK_NS         (50 * SIM_MS)
#define REGROWN_RECORDS 150u
#define UNSTORED_NS     (20 * SIM_S) /* a reader waits for a segment that nobody has */

static struct {
    struct sim_process *keepers[SIM_HOSTS_MAX][2], *auditor;
    uint32_t tiered_count, audited_count; /* of the run's logs */
} all;

static uint64_t any(uint64_t bound)
{
    return world_draw(STREAM_TIERS, bound);
}

/* A sparse log, and nodes that have only a tail cache of it. The default log is never sparse. */
static void combination_draw(void)
{
    draw.logs = 2;
    draw.idle_after_ms = world_log_uniform(STREAM_TIERS, 5, 500);
    draw.no_pages_ppm = any(2) * world_log_uniform(STREAM_TIERS, 10000, 500000);
    draw.full_mirrors = 0;
    draw.voters_least = min_u64(draw.voters_least, 3);
    if (draw.nodes + draw.joiners <= 3)
        draw.joiners++;
}

void tiers_draw(void)
{
    draw.tier_ms = world_log_uniform(STREAM_TIERS, 50, 1000);
    draw.payload_bytes = LEDGER_BYTES_MAX;
    draw.entry_kib = max_u64(draw.entry_kib, 65);
    draw.window_kib = max_u64(draw.window_kib, 400);
    draw.segment_kib = LEAT_SEGMENT_BYTES_MIN >> 10;
    draw.logs = min_u64(draw.logs, 2);
    draw.appends = min_u64(max_u64(draw.appends, 1000), 2000);
    draw.readers = 4;
    draw.trim_ms = any(2) * world_log_uniform(STREAM_TIERS, 300, 3000);
    if (any(3) != 0 || draw.disaster)
        combination_draw();
    if (draw.disaster) /* time to store segments */
        draw.safety_ms = max_u64(draw.safety_ms, 6000);
    if (any(2) == 0) {
        draw.restore_ppm = world_log_uniform(STREAM_TIERS, 50000, 500000);
        draw.fence_ms = 0;
    }
}

uint64_t tiers_draw_scene(uint64_t drawn)
{
    uint64_t disaster;
    return any(4) == 0 && scene_find("disaster", &disaster) ? disaster : drawn;
}

/* A forced recovery may lose a trim, which is what the delay is for. */
uint64_t tiers_delay_ns(void)
{
    return draw.disaster ? UINT64_MAX : SIM_S;
}

/* ---- keepers ---- */

static void tier_next_log(const char *socket)
{
    uint32_t id = all.tiered_count + 1;
    if (id <= draw.logs && check_segment_bytes(id) != 0 && faults_are_on() &&
        leat_local_bytes_set(socket, id, NULL, 2 * check_segment_bytes(id), NULL, 0) == LEAT_OK)
        all.tiered_count = (uint32_t)max_u64(all.tiered_count, id);
}

static void upload(struct leat_tier *tier, const char *socket)
{
    struct leat_tier_report report = {.size = sizeof(report)};
    const char *why;
    tier_next_log(socket);
    /* A deletion takes up to three sweeps, which the faults seldom let finish. */
    bool awaits_deletion = draw.trim_ms > 0 && !draw.disaster && reached.objects_deleted == 0;
    if ((faults_are_on() || awaits_deletion) && any(4) == 0)
        (void)leat_tier_sweep(tier, tiers_delay_ns(), &report);
    if (faults_are_on() && all.tiered_count > 0 && any(200) == 0)
        (void)leat_log_new_history(socket, 1 + (uint32_t)any(all.tiered_count), NULL, 0);
    if (faults_are_on() || ledger.is_closed || !check_tiers_are_stored(&why))
        (void)leat_tier_upload(tier, 0, 1, &report);
    if (report.segments == 0)
        thread_sleep(any(3 * LOOK_NS));
}

static void supply(struct leat_tier *tier)
{
    struct leat_tier_report report = {.size = sizeof(report)};
    int rc = leat_tier_supply(tier, SIM_S, &report);
    reached.objects_supplied += report.segments;
    if (rc != LEAT_OK && rc != LEAT_EDEADLINE)
        thread_sleep(LOOK_NS);
}

static void *keeper_main(void *context)
{
    unsigned node = sim_current->process->host->number;
    const char *socket = cluster_socket(node);
    struct leat_tier *tier;
    if (!socket || leat_tier_open(socket, &sim_store_calls, &tier) != LEAT_OK)
        return NULL;
    while (!cluster.ends) {
        if (context == &all.keepers[node][0])
            upload(tier, socket);
        else
            supply(tier);
    }
    leat_tier_close(tier);
    return NULL;
}

static void process_killed(struct sim_process *process)
{
    *(struct sim_process **)process->owner = NULL;
}

static void process_ended(struct sim_process *process, void *result)
{
    (void)result;
    process_killed(process);
}

static void keep_running(struct sim_process **place, unsigned node, void *(*run)(void *context))
{
    if (*place || !cluster_socket(node))
        return;
    *place = process_start(&cluster.nodes[node].host, run, place);
    (*place)->owner = place;
    (*place)->ended = process_ended;
    (*place)->killed = process_killed;
}

/* Also beside nodes that were removed or lost. */
static void keepers_start(void *context, uint64_t argument)
{
    for (unsigned i = 0; i < 2 * cluster.count && !cluster.ends; i++)
        keep_running(&all.keepers[i / 2][i % 2], i / 2, keeper_main);
    if (faults_are_on())
        sim_store_decay();
    world_at(world.now_ns + LOOK_NS, keepers_start, context, argument);
}

void tiers_begin(void)
{
    if (draw.tier_ms == 0)
        return;
    if (client_process() == 0) /* so that no simulated process owns its page */
        world_fail("SIM", "libleat cannot mark its process");
    keepers_start(NULL, 0);
}

void tiers_disturb(void)
{
    uint64_t node = any(cluster.count);
    struct sim_process *process = all.keepers[node][any(2)];
    if (any(4) == 0)
        sim_store.down_until_ns = world.now_ns + any(2 * draw.tier_ms * SIM_MS);
    else if (process && any(2) == 0)
        process_kill(process);
    else if (process)
        process_pause(process, world.now_ns + any(4 * draw.tier_ms * SIM_MS));
}

void tiers_power_cut(const struct sim_host *host)
{
    for (unsigned i = 0; i < 2 && host->number < cluster.count; i++) {
        struct sim_process *process = all.keepers[host->number][i];
        if (process && process->host == host)
            process_kill(process);
    }
}

/* ---- after a forced recovery ---- */

/* A reader checks that each segment continues the one before, so it would see two histories mixed.
 */
static bool log_audit(struct leat_client *client, uint32_t id)
{
    static const uint8_t payload[LEDGER_BYTES_MAX];
    struct leat_reader *reader;
    struct leat_record record;
    struct leat_result result;
    int rc = LEAT_OK;
    for (unsigned i = 0; i < REGROWN_RECORDS && rc == LEAT_OK; i++)
        rc = leat_append(client, id, payload, draw.payload_bytes, LEAT_ACK_DURABLE, SIM_S, &result);
    thread_sleep(SIM_S);
    if (rc != LEAT_OK ||
        leat_reader_open(client, id, LEAT_FROM_START, 0, LEAT_ACK_DURABLE, &reader) != LEAT_OK)
        return rc == LEAT_ENOLOG;
    for (uint64_t until_ns = world.now_ns + UNSTORED_NS;
         (rc = leat_reader_next(reader, &record)) == LEAT_OK || rc == LEAT_ETRIMMED ||
         (rc == LEAT_EVERIFYING && (world.now_ns < until_ns || check_lost_trim_pos(id) == 0));) {
        if (rc != LEAT_OK)
            thread_sleep(SIM_MS);
    }
    uint64_t trim_pos = rc == LEAT_ECORRUPT || rc == LEAT_EVERIFYING ? check_lost_trim_pos(id) : 0;
    if (trim_pos != 0) {
        world_trace("log %u cannot be read (%s), and is trimmed again", id, leat_error_name(rc));
        (void)leat_trim(cluster_socket(sim_current->process->host->number), id, trim_pos, NULL, 0);
    } else if (rc == LEAT_ECORRUPT) {
        world_fail("TS3", "after a forced recovery, log %u cannot be read at offset %lu", id,
                   (unsigned long)leat_reader_offset(reader));
    }
    leat_reader_close(reader);
    return rc == LEAT_EAGAIN;
}

static void *auditor_main(void *context)
{
    const struct leat_options options = {.socket =
                                             cluster_socket(sim_current->process->host->number),
                                         .ring_bytes = 256u << 10,
                                         .in_flight_max = 16};
    struct leat_client *client;
    (void)context;
    if (!options.socket || leat_attach(&options, &client) != LEAT_OK)
        return NULL;
    all.audited_count +=
        !disaster_has_kept(all.audited_count + 1) || log_audit(client, all.audited_count + 1);
    leat_detach(client);
    return NULL;
}

bool tiers_are_recovered(const char **ret_why)
{
    unsigned node = (unsigned)any(cluster.count);
    *ret_why = "a tiered log does not grow again, or cannot be read";
    if (all.audited_count < all.tiered_count && !disaster_has_lost(node))
        keep_running(&all.auditor, node, auditor_main);
    return all.audited_count >= all.tiered_count;
}
