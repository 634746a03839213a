/* SPDX-License-Identifier: Apache-2.0
 *
 * leat-sql: a replicated SQL database with the MySQL protocol. This file ties its fibers and
 * databases to the gateway's event loop.
 */
#include <sched.h>

#include "server/session.h"

#define TICK_MS        10u
#define TICKS_PER_SCAN 25u

static const char *strict = "no";
static const struct gateway_option options[] = {
    {"max-packet", "BYTES  the largest packet, value and row (16MiB)", NULL, &settings.packet_bytes,
     64u << 10, 256u << 20},
    {"statement-ms", "MS  the longest that a statement runs, or waits to write (30000)", NULL,
     &settings.statement_ms, 10, 86400000},
    {"statement-memory", "BYTES  the memory of a statement (256MiB)", NULL,
     &settings.statement_bytes, 8u << 20, 64ull << 30},
    {"idle-write-ms", "MS  the longest that an idle writer keeps another waiting (10000)", NULL,
     &settings.idle_write_ms, 10, 86400000},
    {"cache", "BYTES  the memory for the pages of all databases (128MiB)", NULL,
     &settings.cache_bytes, 1u << 20, 1ull << 40},
    {"strict", "yes|no  refuse a clause that is met only in part, instead of warning (no)",
     .text = &strict},
    {0},
};

static bool options_check(void)
{
    settings.is_strict = strict[0] == 'y';
    return gateway_is_yes_or_no("strict", strict);
}

static const uint64_t input_bytes = 1u << 20; /* that a client sends ahead of a running statement */
static const char busy[] = "\x17\0\0\0\xff\x10\x04Too many connections";

static uv_idle_t awake; /* active while a fiber is ready, so that the loop does not sleep */
static uv_timer_t ticker;
static bool is_running, is_polling;

static void stay_awake(uv_idle_t *handle)
{
    (void)handle;
    if (is_polling)
        sched_yield(); /* the awaited client may need this core */
}

static void on_ready(void)
{
    if (is_running)
        uv_idle_start(&awake, stay_awake);
}

static void flush(void)
{
    if (!is_running)
        return;
    bool has_ready = fibers_run();
    is_polling = !has_ready && fibers_want_polling();
    if (has_ready || is_polling)
        on_ready();
    else
        uv_idle_stop(&awake);
    catalog_flush(false);
}

static void tick(uv_timer_t *handle)
{
    static unsigned ticks;
    (void)handle;
    waits_watch(clock_ns());
    fibers_expire(clock_ns());
    locks_renew(clock_ns());
    if (ticks++ % TICKS_PER_SCAN == 0)
        catalog_flush(true);
}

static int start(void)
{
    counters.start_ns = clock_ns();
    store_cache_init(settings.cache_bytes);
    fibers_init(on_ready);
    if (!engines_init(gateway_dir()) || catalog_start() != 0) {
        gateway_say("cannot start SQLite");
        return 1;
    }
    uv_idle_init(gateway_loop(), &awake);
    uv_timer_init(gateway_loop(), &ticker);
    uv_timer_start(&ticker, tick, 0, TICK_MS);
    is_running = true;
    gateway_ready();
    return 0;
}

static void stop(void)
{
    if (!is_running)
        return;
    is_running = false;
    catalog_stop();
    while (fibers_run())
        continue;
    catalog_free();
    store_cache_free();
    engines_free();
    login_free();
    uv_close((uv_handle_t *)&awake, NULL);
    uv_close((uv_handle_t *)&ticker, NULL);
}

static void metrics(FILE *out)
{
    gateway_metric(out, "statements_total", "Statements executed.", counters.statements);
    gateway_metric(out, "errors_total", "Statements that failed.", counters.errors);
    gateway_metric(out, "commits_total", "Local commits that changed pages.", counters.commits);
    gateway_metric(out, "records_total", "Records appended for them.", counters.records);
    gateway_metric(out, "conflicts_total", "Transactions that ended with error 1213.",
                   counters.conflicts);
    gateway_metric(out, "reruns_total", "Autocommit statements that ran again.", counters.reruns);
    catalog_metrics(out);
}

int main(int argc, char **argv)
{
    static const struct gateway_program program = {
        .name = "leat-sql",
        .prefix = "leat_sql",
        .port = 3306,
        .needs_dir = true,
        .starts_tls = true,
        .options = options,
        .options_check = options_check,
        .input_bytes = &input_bytes,
        .busy = busy,
        .busy_bytes = sizeof(busy) - 1,
        .start = start,
        .stop = stop,
        .flush = flush,
        .metrics = metrics,
        .defect = catalog_defect,
        .opened = session_opened,
        .input = session_input,
        .drained = session_drained,
        .closed = session_closed,
    };
    return gateway_main(&program, argc, argv);
}
