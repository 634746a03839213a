/* SPDX-License-Identifier: Apache-2.0
 *
 * leat-kafka: Kafka's protocol over Leat's topics. This file has the options, the start and the
 * turn.
 */
#include <malloc.h>

#include "group/group.h"
#include "server/session.h"

#define PASSES_MAX       4          /* before the loop looks at the network again */
#define HEAP_BLOCK_BYTES (16 << 20) /* smaller buffers are reused, not mapped each time */
#define HEAP_TRIM_MS     5000

static uv_poll_t client_watcher;
static uv_timer_t deadline_timer;
static uint64_t input_bytes;
static int64_t ticked_ms, trimmed_ms;

static void on_client_event(uv_poll_t *watcher, int status, int events)
{
    (void)watcher, (void)events;
    if (status != 0)
        gateway_fail("cannot poll the connection to the node: %s", uv_strerror(status));
}

static void on_deadline(uv_timer_t *timer)
{
    (void)timer; /* the turn follows */
}

static void on_fiber_ready(void)
{
    kafka.has_worked = true;
}

/* Large buffers are mostly untouched, and each lies elsewhere. The whole heap would become
 * resident. */
static void heap_trim(void)
{
    if (kafka.now_ms - trimmed_ms < HEAP_TRIM_MS)
        return;
    trimmed_ms = kafka.now_ms;
    (void)malloc_trim(0);
}

static int64_t kafka_pass(void)
{
    kafka.now_ms = (int64_t)(clock_ns() / NS_PER_MS);
    bool is_tick = kafka.now_ms - ticked_ms >= TICK_MS;
    ticked_ms = is_tick ? kafka.now_ms : ticked_ms;
    lease_turn();
    sessions_review();
    assign_turn(is_tick);
    owners_turn(is_tick);
    markers_turn(is_tick);
    groups_turn(is_tick);
    heap_trim();
    return waits_turn();
}

static void kafka_turn(void)
{
    for (int pass = 0; pass < PASSES_MAX; pass++) {
        int64_t due_ms = kafka_pass();
        if (!kafka.has_worked) {
            (void)uv_timer_start(&deadline_timer, on_deadline,
                                 (uint64_t)MIN(TICK_MS, due_ms - kafka.now_ms), 0);
            return;
        }
        kafka.has_worked = false;
    }
    gateway_wake();
}

static int catalogue_await(void)
{
    uint64_t end_ns = clock_ns() + (uint64_t)START_MS * NS_PER_MS;
    int rc;
    while ((rc = leat_logs_sync(gateway_socket())) != LEAT_OK && rc != LEAT_EACCESS &&
           rc != LEAT_EPERM && clock_ns() < end_ns)
        uv_sleep(TICK_MS);
    if (rc == LEAT_EACCESS || rc == LEAT_EPERM)
        gateway_say("run leat-kafka as the node's user");
    else if (rc != LEAT_OK)
        gateway_say("cannot read the catalogue: %s", leat_error_text(rc));
    return rc;
}

static int kafka_start(void)
{
    int rc = catalogue_await();
    if (rc != LEAT_OK || (rc = replica_open()) != LEAT_OK)
        return rc;
    rc = leat_attach(&(struct leat_options){.socket = gateway_socket(), .ring_bytes = RING_BYTES},
                     &kafka.client);
    int descriptor = rc == LEAT_OK ? leat_nonblocking(kafka.client) : rc;
    if (descriptor < 0) {
        gateway_say("cannot attach to %s: %s", gateway_socket(), leat_error_text(descriptor));
        return descriptor;
    }
    (void)mallopt(M_MMAP_THRESHOLD, HEAP_BLOCK_BYTES);
    (void)mallopt(M_TRIM_THRESHOLD, 2 * HEAP_BLOCK_BYTES);
    (void)uv_poll_init(gateway_loop(), &client_watcher, descriptor);
    (void)uv_poll_start(&client_watcher, UV_READABLE, on_client_event);
    (void)uv_timer_init(gateway_loop(), &deadline_timer);
    fibers_init(on_fiber_ready);
    topics_start();
    lease_start();
    return LEAT_OK;
}

/* Every wait now ends at once, so each fiber runs to its end. */
static void kafka_stop(void)
{
    lease_end();
    leat_service_cancel(kafka.service);
    kafka.is_stopping = true;
    do {
        kafka.has_worked = false;
        (void)kafka_pass();
    } while (kafka.has_worked);
    uv_close((uv_handle_t *)&client_watcher, NULL);
    uv_close((uv_handle_t *)&deadline_timer, NULL);
    leat_detach(kafka.client);
    replica_close();
}

static void kafka_metrics(FILE *out)
{
    const struct kafka_counters *counters = &kafka.counters;
    uint64_t owned = 0, unowned = 0;
    HASH_EACH (cluster.partitions, partition) {
        owned += owner_of(partition) != NULL;
        unowned += !partition_gateway(partition);
    }
    gateway_metric(out, "requests_total", "Requests from clients.", counters->requests);
    gateway_metric(out, "malformed_requests_total", "Requests that closed their connection.",
                   counters->malformed);
    gateway_metric(out, "produced_records_total", "Records appended.", counters->produced_records);
    gateway_metric(out, "produced_bytes_total", "Their bytes, as sent.", counters->produced_bytes);
    gateway_metric(out, "fetched_records_total", "Records sent to consumers.",
                   counters->fetched_records);
    gateway_metric(out, "fetched_bytes_total", "Their bytes.", counters->fetched_bytes);
    gateway_metric(out, "duplicate_batches_total", "Retries that were not appended again.",
                   counters->duplicates);
    gateway_metric(out, "refused_batches_total", "Batches that got an error.",
                   counters->refused_batches);
    gateway_metric(out, "claims_total", "Owner epochs that this gateway raised.", counters->claims);
    gateway_metric(out, "markers_total", "Markers that this gateway appended.", counters->markers);
    gateway_metric(out, "checkpoints_total", "Checkpoints of partitions.", counters->checkpoints);
    gateway_metric(out, "rebalances_total", "Rebalances of groups.", counters->rebalances);
    gateway_metric(out, "owned_partitions", "Partitions that this gateway serves.", owned);
    gateway_metric(out, "offline_partitions", "Partitions that no gateway serves.", unowned);
    gateway_metric(out, "brokers", "Gateways with a lease.",
                   table_count(&kafka.state, TABLE_GATEWAYS));
    gateway_metric(out, "groups", "Groups in the cluster.",
                   table_count(&kafka.state, TABLE_GROUPS));
    gateway_metric(out, "active_transactions", "Transactions that are open or lack markers.",
                   table_count(&kafka.state, TABLE_ACTIVE_TXNS));
    gateway_metric(out, "state_bytes", "Size of the replicated state.", kafka.state.bytes);
}

static bool options_check(void)
{
    input_bytes = kafka.options.request_bytes + 4;
    return gateway_is_yes_or_no("auto-create", kafka.options.auto_create) &&
           gateway_is_yes_or_no("strict", kafka.options.strict) && lease_options_check();
}

int main(int argc, char **argv)
{
    static const struct gateway_option options[] = {
        {"advertise", "HOST:PORT  where clients reach this gateway (that of --listen)",
         .text = &kafka.options.advertise},
        {"auto-create", "yes|no  create a topic when a client first uses it (yes)",
         .text = &kafka.options.auto_create},
        {"strict", "yes|no  refuse a topic's setting that is met only in part (no)",
         .text = &kafka.options.strict},
        {"partitions", "COUNT  the default number of partitions of a new topic (1)", NULL,
         &kafka.options.partitions, 1, LEAT_TOPIC_PARTITIONS_MAX},
        {"user-partitions", "COUNT  the most partitions that one user may create (256)", NULL,
         &kafka.options.user_partitions, 0, 1u << 20},
        {"lease-ms", "MS  how long a silent gateway keeps its partitions (3000)", NULL,
         &kafka.options.lease_ms, 300, 600000},
        {"rebalance-delay-ms", "MS  how long an empty group waits for more members (0)", NULL,
         &kafka.options.rebalance_delay_ms, 0, 600000},
        {"transaction-max-timeout-ms", "MS  the longest timeout of a transaction (900000)", NULL,
         &kafka.options.txn_timeout_ms, 1, INT32_MAX},
        {"request-bytes", "BYTES  the largest request, also when decompressed (100MiB)", NULL,
         &kafka.options.request_bytes, 64u << 10, 1u << 30},
        {"client-memory", "BYTES  the memory for all connections' buffers (1GiB)", NULL,
         &kafka.options.client_bytes, 4u << 20, 1ull << 50},
        {0},
    };
    static const struct gateway_program program = {
        .name = "leat-kafka",
        .prefix = "leat_kafka",
        .port = 9092,
        .options = options,
        .input_bytes = &input_bytes,
        .memory_bytes = &kafka.options.client_bytes,
        .options_check = options_check,
        .start = kafka_start,
        .stop = kafka_stop,
        .flush = kafka_turn,
        .metrics = kafka_metrics,
        .defect = lease_defect,
        .opened = session_open,
        .input = session_input,
        .is_working = session_is_working,
        .held_bytes = session_held_bytes,
        .closed = session_closed,
    };
    kafka.options = (struct kafka_options){.auto_create = "yes",
                                           .strict = "no",
                                           .partitions = 1,
                                           .user_partitions = 256,
                                           .lease_ms = 3000,
                                           .txn_timeout_ms = 900000,
                                           .request_bytes = 100u << 20,
                                           .client_bytes = 1u << 30};
    return gateway_main(&program, argc, argv);
}
