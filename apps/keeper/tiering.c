/* SPDX-License-Identifier: Apache-2.0
 *
 * See tiering.h.
 */
#include "tiering.h"
#include "base/compare.h"

#include <pthread.h>
#include <sys/resource.h>

#define SUPPLY_WAIT_NS   200000000u
#define NODE_AWAY_MS     100u
#define BUSY_INTERVAL_MS 250u /* after an upload; it doubles up to --interval-ms */
#define SWEEPS_PER_DELAY 24u
#define SWEEP_MS_MAX     3600000u
#define SWEEP_SHARE      10u    /* changes of leader cause sweeps for a tenth of the time at most */
#define FAILING_MS       30000u /* for which a failed download counts */

struct lane {
    pthread_t thread;
    const struct tiering_settings *settings;
    struct keeper *keeper;
    struct s3 s3;
    struct leat_tier *tier;
    uint32_t share;
    uint64_t logs, backlog_bytes, failing; /* its parts of the gauges */
};

static struct lane lanes[2 * TIERING_TRANSFERS_MAX + 1];
static unsigned lane_count;

static void gauge_set(_Atomic uint64_t *gauge, uint64_t *part, uint64_t value)
{
    *gauge += value - *part;
    *part = value;
}

/* A node that is away is reported by keeper_round(). */
static void lane_note(struct lane *lane, int rc, bool has_failed)
{
    if (rc == LEAT_EPERM)
        keeper_warn("tiered storage needs the node's user or root");
    gauge_set(&lane->keeper->counters.store_failing, &lane->failing,
              has_failed || rc == LEAT_EIO || rc == LEAT_EPERM);
}

/* How long a round should last. The pace of catching up never makes a backlog grow. */
static uint64_t round_ms(const struct lane *lane, const struct leat_tier_report *report)
{
    const struct tiering_settings *settings = lane->settings;
    uint64_t gained_bytes = least(
        report->bytes, lane->backlog_bytes - least(lane->backlog_bytes, report->backlog_bytes));
    uint64_t paced_ms =
        settings->catch_up_mib ? (gained_bytes >> 20) * 1000 / settings->catch_up_mib : 0;
    uint64_t limited_ms = settings->upload_mib ? (report->bytes >> 20) * 1000 * settings->uploads /
                                                     settings->upload_mib
                                               : 0;
    return paced_ms > limited_ms ? paced_ms : limited_ms;
}

static void *upload_main(void *context)
{
    struct lane *lane = context;
    const struct tiering_settings *settings = lane->settings;
    struct keeper_counters *counters = &lane->keeper->counters;
    uint64_t idle_ms = BUSY_INTERVAL_MS;
    uint32_t logs_digest = 0;
    (void)setpriority(PRIO_PROCESS, 0, KEEPER_NICENESS);
    while (!*lane->keeper->stops) {
        struct leat_tier_report report = {.size = sizeof(report)};
        uint64_t began_ms = keeper_now_ms();
        int rc = leat_tier_upload(lane->tier, lane->share, (uint32_t)settings->uploads, &report);
        uint64_t due_ms = round_ms(lane, &report);
        lane_note(lane, rc, report.failed_logs > 0);
        gauge_set(&counters->tiered_logs, &lane->logs, report.logs);
        gauge_set(&counters->backlog_bytes, &lane->backlog_bytes, report.backlog_bytes);
        counters->uploaded_bytes += report.bytes;
        if (report.logs_digest != logs_digest)
            lane->keeper->leads_others = true;
        logs_digest = report.logs_digest;
        uint64_t took_ms = keeper_now_ms() - began_ms;
        keeper_rest(lane->keeper, report.segments == 0 ? least(idle_ms, settings->interval_ms)
                                                       : due_ms - least(due_ms, took_ms));
        idle_ms =
            report.segments == 0 ? least(2 * idle_ms, settings->interval_ms) : BUSY_INTERVAL_MS;
    }
    return NULL;
}

/* A reader waits for these, so they keep their priority. */
static void *supply_main(void *context)
{
    struct lane *lane = context;
    uint64_t ended_ms = 0;
    while (!*lane->keeper->stops) {
        struct leat_tier_report report = {.size = sizeof(report)};
        int rc = leat_tier_supply(lane->tier, SUPPLY_WAIT_NS, &report);
        lane->keeper->counters.downloaded_bytes += report.bytes;
        if (report.lost_segments > 0)
            lane->keeper->wants_sweep = true;
        if (rc == LEAT_EDEADLINE && keeper_now_ms() - ended_ms < FAILING_MS)
            continue;
        ended_ms = keeper_now_ms();
        lane_note(lane, rc, false);
        if (rc != LEAT_OK && rc != LEAT_EDEADLINE)
            keeper_rest(lane->keeper, NODE_AWAY_MS);
    }
    return NULL;
}

/* A new leader knows of no lost objects until a sweep tells it. */
static void *sweep_main(void *context)
{
    struct lane *lane = context;
    const struct tiering_settings *settings = lane->settings;
    uint64_t period_ms = least(settings->delete_after_s * 1000 / SWEEPS_PER_DELAY, SWEEP_MS_MAX),
             due_ms = 0, rested_ms = 0;
    (void)setpriority(PRIO_PROCESS, 0, KEEPER_NICENESS);
    for (; !*lane->keeper->stops; keeper_rest(lane->keeper, settings->interval_ms)) {
        struct leat_tier_report report = {.size = sizeof(report)};
        uint64_t began_ms = keeper_now_ms();
        if (began_ms >= rested_ms && atomic_exchange(&lane->keeper->leads_others, false))
            due_ms = 0;
        if (!atomic_exchange(&lane->keeper->wants_sweep, false) && began_ms < due_ms)
            continue;
        int rc = leat_tier_sweep(lane->tier, settings->delete_after_s * 1000000000, &report);
        lane_note(lane, rc, false);
        rested_ms = began_ms + SWEEP_SHARE * (keeper_now_ms() - began_ms);
        lane->keeper->counters.deleted_bytes += report.bytes;
        due_ms = rc != LEAT_OK
                     ? 0
                     : keeper_now_ms() +
                           (report.lost_segments > 0 ? least(period_ms, FAILING_MS) : period_ms);
        if (rc == LEAT_OK)
            lane->keeper->counters.lost_segments = report.lost_segments;
        lane->keeper->counters.sweeps += rc == LEAT_OK;
    }
    return NULL;
}

static bool lanes_start(struct keeper *keeper, const struct tiering_settings *settings,
                        void *(*run)(void *), uint64_t count)
{
    for (uint32_t i = 0; i < count; i++, lane_count++) {
        struct lane *lane = &lanes[lane_count];
        *lane = (struct lane){.settings = settings,
                              .keeper = keeper,
                              .s3 = {.settings = &settings->store, .keeper = keeper},
                              .share = i};
        const struct leat_store store = s3_store(&lane->s3);
        int rc = leat_tier_open(keeper->socket, &store, &lane->tier);
        if (rc == LEAT_OK && pthread_create(&lane->thread, NULL, run, lane) != 0)
            rc = LEAT_ENOMEM;
        if (rc != LEAT_OK) {
            keeper_say("tiered storage cannot start: %s", leat_error_text(rc));
            return false;
        }
    }
    return true;
}

bool tiering_start(struct keeper *keeper, const struct tiering_settings *settings)
{
    return lanes_start(keeper, settings, supply_main, settings->downloads) &&
           (settings->is_read_only ||
            (lanes_start(keeper, settings, upload_main, settings->uploads) &&
             lanes_start(keeper, settings, sweep_main, 1)));
}

void tiering_stop(void)
{
    for (unsigned i = 0; i < lane_count; i++) {
        pthread_join(lanes[i].thread, NULL);
        leat_tier_close(lanes[i].tier);
        s3_close(&lanes[i].s3);
    }
}
