/* SPDX-License-Identifier: Apache-2.0
 *
 * leat-kv: a cache and lock service with the Redis protocol. This file joins the gateway, the
 * service and the store.
 */
#include <inttypes.h>

#include "server/kv.h"

#define TICK_MS  20u   /* between two records that only advance the time */
#define WRITE_MS 2500u /* go-redis sends a command again after 3 or 5 s, and redis-py after 5 s */
#define OUTPUT_BYTES (64u << 20)
#define AHEAD_BYTES  (256u << 20)

static uint64_t budget_bytes, history_bytes = 16u << 20, client_bytes = 1u << 30;
static const uint64_t input_bytes = RESP_REQUEST_BYTES + 64;
static struct store *loading; /* replaces kv.store when its snapshot is complete */
static uint64_t ticked_ms;
static int budget_append; /* its address marks the append of --max-memory */

/* ---- starting ---- */

static void on_caught_up(void *user, int error)
{
    struct gateway_buffer record = {0};
    struct leat_service_info info;
    char digits[24];
    int rc = LEAT_OK;
    (void)user;
    leat_service_info(kv.service, &info);
    if (error == LEAT_OK && info.skipped > 0 && kv.store->head.revision == 0 &&
        kv.store->head.version < 2) {
        gateway_fail(
            "the log %s holds other records, which a trim would delete; give --log a new name",
            kv.log_name);
        leat_service_cancel(kv.service);
    } else if (error == LEAT_EDEADLINE) {
        rc = leat_service_read(kv.service, on_caught_up, NULL);
    } else if (error == LEAT_OK && budget_bytes != 0 && budget_bytes < kv.store->used_bytes &&
               budget_bytes != kv.store->head.budget_bytes &&
               kv.store->more.policy == POLICY_OLDEST) {
        gateway_fail("--max-memory is below the keys' %" PRIu64 " bytes, and would evict some "
                     "although no policy was chosen: start without it, and use CONFIG SET",
                     kv.store->used_bytes);
    } else if (error == LEAT_OK && budget_bytes != 0 &&
               budget_bytes != kv.store->head.budget_bytes) {
        (void)snprintf(digits, sizeof(digits), "%" PRIu64, budget_bytes);
        const struct text argument = text_of(digits);
        command_encode(&record, &(struct order){CODE_BUDGET, 0, &argument, 1});
        rc = record.has_failed
                 ? LEAT_ENOMEM
                 : leat_service_append(kv.service, record.bytes, record.length, &budget_append);
        gateway_buffer_release(&record);
    } else if (error == LEAT_OK) {
        gateway_ready();
    }
    if (rc != LEAT_OK)
        gateway_fail("cannot use the log %s: %s", kv.log_name, leat_error_text(rc));
}

/* ---- the state machine ---- */

static void store_adopt(struct store *store)
{
    store_free(kv.store);
    kv.store = store;
    store->keeps_history = true;
    store->rest = executor_rest;
    history_reset(store->head.revision);
    clock_reset();
    channels_interrupt();
}

static int machine_apply(void *context, const struct leat_command *command)
{
    bool sets_budget = command->user == &budget_append;
    (void)context;
    if (sets_budget)
        gateway_ready();
    return apply_record(command, sets_budget ? NULL : command->user);
}

static void machine_failed(void *context, void *user, int error)
{
    (void)context;
    if (user != &budget_append)
        batch_failed(user, error);
    else if (error == LEAT_EDEADLINE || error == LEAT_ENOLEADER)
        on_caught_up(NULL, LEAT_EDEADLINE);
    else if (error != LEAT_ECLOSED)
        gateway_fail("cannot set --max-memory: %s", leat_error_text(error));
}

static uint64_t machine_bytes(void *context)
{
    (void)context;
    return sizeof(kv.store->head) + kv.store->used_bytes + kv.store->script_bytes +
           kv.store->part_bytes;
}

static int machine_snapshot_begin(void *context)
{
    (void)context;
    if (executor_is_busy() || executor_is_held() || kv.store->error != LEAT_OK)
        return LEAT_EAGAIN;
    return store_snapshot_begin(kv.store);
}

static int machine_snapshot_read(void *context, void *buffer, size_t capacity, size_t *ret_length)
{
    (void)context;
    return store_snapshot_read(kv.store, buffer, capacity, ret_length);
}

static void machine_snapshot_end(void *context)
{
    (void)context;
    store_snapshot_end(kv.store);
}

static int machine_restore_begin(void *context)
{
    (void)context;
    store_free(loading);
    loading = store_new();
    return loading ? LEAT_OK : LEAT_ENOMEM;
}

static int machine_restore_write(void *context, const void *data, size_t length)
{
    (void)context;
    return store_load(loading, data, length);
}

static int machine_restore_end(void *context)
{
    (void)context;
    int rc = store_load_end(loading);
    if (rc != LEAT_OK)
        return rc;
    store_adopt(loading);
    loading = NULL;
    return LEAT_OK;
}

static void machine_stopped(void *context, int error)
{
    (void)context;
    gateway_fail("cannot follow the log %s: %s", kv.log_name, leat_error_text(error));
}

static const struct leat_machine machine = {
    .apply = machine_apply,
    .failed = machine_failed,
    .state_bytes = machine_bytes,
    .snapshot_begin = machine_snapshot_begin,
    .snapshot_read = machine_snapshot_read,
    .snapshot_end = machine_snapshot_end,
    .restore_begin = machine_restore_begin,
    .restore_write = machine_restore_write,
    .restore_end = machine_restore_end,
    .stopped = machine_stopped,
};

/* ---- the program ---- */

static int kv_start(void)
{
    struct leat_service_info info;
    int rc = gateway_log_ensure(kv.log_name, 0, &kv.log);
    if (rc != LEAT_OK)
        return rc;
    const struct leat_log_entry *entry = gateway_log_find(kv.log_name);
    sentinel_start(entry->created_ns);
    struct leat_service_options options = gateway_service_options(kv.log);
    options.machine = &machine;
    kv.write_ms = gateway_timeout_ms(WRITE_MS);
    options.append_timeout_ns = kv.write_ms * 1000000;
    struct store *store = store_new();
    if (store)
        store_adopt(store);
    rc = store && history_open(history_bytes) && executor_start()
             ? gateway_service_open(gateway_host(), kv.log_name, &options, &kv.service)
             : LEAT_ENOMEM;
    if (rc == LEAT_OK)
        rc = leat_service_read(kv.service, on_caught_up, NULL);
    if (rc != LEAT_OK) {
        gateway_say("cannot open the log %s: %s", kv.log_name, leat_error_text(rc));
        return rc;
    }
    leat_service_info(kv.service, &info);
    kv.command_bytes = info.command_bytes;
    kv.timeout_ms = options.timeout_ns / 1000000;
    gateway_probe(kv.service);
    kv.started_ms = uv_now(gateway_loop());
    return LEAT_OK;
}

static bool kv_finish(void)
{
    kv.is_stopping = true;
    executor_stop();
    if (kv.store->error != LEAT_OK || !gateway_is_healthy())
        batches_give_up();
    return !batches_are_awaited();
}

static void kv_stop(void)
{
    reads_run(); /* their sessions are closed, and only wait to be freed */
    roster_leave();
    batch_flush();
    leat_service_cancel(kv.service);
    leat_service_close(kv.service);
    batches_release();
    apply_release();
    sessions_release();
    store_free(kv.store);
    store_free(loading);
    history_close();
}

/* The loop turns at least every 20 ms, so expiry and deadlines need no timer. */
static void kv_flush(void)
{
    uint64_t now_ms = uv_now(gateway_loop());
    executor_turn();
    if (kv.store->error != LEAT_OK)
        return;
    reads_run();
    waiters_look();
    gate_look();
    roster_turn();
    if (now_ms - ticked_ms >= TICK_MS && !executor_is_busy() && gateway_is_healthy()) {
        ticked_ms = now_ms;
        batch_tick(clock_wants_record());
    }
    batch_flush();
}

static void kv_metrics(FILE *out)
{
    const struct store *store = kv.store;
    struct leat_service_info info;
    leat_service_info(kv.service, &info);
    gateway_metric(out, "commands_total", "Requests from clients.", kv.commands);
    gateway_metric(out, "records_total", "Batches of commands appended.", kv.records);
    gateway_metric(out, "tails_total", "Tail queries, shared by reads.", info.tails);
    gateway_metric(out, "malformed_records_total", "Records that were ignored in whole or in part.",
                   kv.malformed_records);
    gateway_metric(out, "keyspace_version", "The version of the keyspace.", store->head.version);
    gateway_metric(out, "scripts", "Scripts that are loaded.", store->heaps[HEAP_SCRIPTS].count);
    gateway_metric(out, "channels", "Channels and patterns with subscribers on this gateway.",
                   channels_count(false) + channels_count(true));
    gateway_metric(out, "keys", "Keys.", store->key_count);
    gateway_metric(out, "locks", "Locks that are held.", store->lock_count);
    gateway_metric(out, "waiters", "Requests that wait for a lock or a change.", waiters_count());
    gateway_metric(out, "used_bytes", "Size of keys and locks.", store->used_bytes);
    gateway_metric(out, "budget_bytes", "The memory budget.", store->head.budget_bytes);
    gateway_metric(out, "expired_keys_total", "Keys that expired.", store->head.expired);
    gateway_metric(out, "evicted_keys_total", "Keys that were evicted.", store->head.evicted);
    gateway_metric(out, "applied_offset", "The next record to apply.", info.offset);
    gateway_metric(out, "snapshot_offset", "Offset of the newest snapshot.", info.snapshot_offset);
    gateway_metric(out, "snapshots_total", "Snapshots that this gateway wrote.", info.snapshots);
    gateway_metric(out, "restores_total", "Snapshots that this gateway loaded.", info.restores);
}

int main(int argc, char **argv)
{
    static const char busy[] = "-ERR max number of clients reached\r\n";
    static const struct gateway_option options[] = {
        {"log", "NAME  the log that holds the keys; created if missing (kv)", .text = &kv.log_name},
        {"max-memory", "BYTES  sets the budget for all gateways of the log (at first 256MiB)", NULL,
         &budget_bytes, 64u << 10, 1ull << 50},
        {"history-bytes", "BYTES  how much history to keep for LEAT.WATCH (16MiB)", NULL,
         &history_bytes, 4096, 1ull << 36},
        {"client-memory", "BYTES  the memory for all connections' buffers (1GiB)", NULL,
         &client_bytes, 4u << 20, 1ull << 50},
        {"master-name", "NAME  the name for Sentinel clients (the log's name, and mymaster)",
         .text = &sentinel_options.name},
        {"announce", "HOST:PORT  the address for Sentinel clients (that of --listen)",
         .text = &sentinel_options.announce},
        {0},
    };
    static const struct gateway_program program = {
        .name = "leat-kv",
        .prefix = "leat_kv",
        .port = 6379,
        .options = options,
        .input_bytes = &input_bytes,
        .busy = busy,
        .busy_bytes = sizeof(busy) - 1,
        .output_bytes = OUTPUT_BYTES,
        .ahead_bytes = AHEAD_BYTES,
        .memory_bytes = &client_bytes,
        .options_check = sentinel_options_check,
        .start = kv_start,
        .finish = kv_finish,
        .stop = kv_stop,
        .flush = kv_flush,
        .metrics = kv_metrics,
        .health_changed = gate_health_changed,
        .opened = session_open,
        .input = requests_input,
        .drained = requests_drained,
        .is_working = requests_are_working,
        .held_bytes = requests_held_bytes,
        .closed = requests_close,
    };
    return gateway_main(&program, argc, argv);
}
