/* SPDX-License-Identifier: Apache-2.0
 *
 * The node's state as the control thread gathers it, and its JSON form.
 * Tests: tests/system/, tests/compat/.
 */
#include <cjson/cJSON.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/system/pages.h"
#include "base/text/json.h"
#include "base/local/control.h"
#include "commands.h"
#include "status.h"
#include "base/compare.h"
#include "touch.h"

/* ---- gathering: control thread ---- */

struct node_status *node_status_new(uint64_t scope, uint32_t log_id)
{
    struct node_status *status = leat_pages_map(sizeof(*status));
    if (!status)
        return NULL;
    status->one = scope == LEAT_CONTROL_STATUS_ONE;
    status->cluster = scope == LEAT_CONTROL_STATUS_CLUSTER;
    status->asks_leaders = scope == LEAT_CONTROL_STATUS_LEADERS;
    status->log_id = log_id;
    return status;
}

void node_status_free(struct node_status *status)
{
    leat_pages_unmap(status, sizeof(*status));
}

/* Worker 0 first, for what is of the node; then, of one log, only its own. */
bool node_status_next(struct node_status *status, uint32_t worker_count, uint32_t *ret_worker)
{
    if (status->cursor == STATUS_CURSOR_END) {
        uint32_t home = status->log_id % worker_count;
        status->cursor = 0;
        status->worker++;
        if (status->one)
            status->worker = status->worker <= home ? home : worker_count;
    }
    if (status->worker < worker_count)
        status_touch(status);
    *ret_worker = status->worker;
    return status->worker < worker_count;
}

/* ---- JSON ---- */

static void add(cJSON *object, const char *name, uint64_t value)
{
    leat_json_add_integer(object, name, value);
}

static void status_row_json(cJSON *object, const struct leat_catalogue_row *row)
{
    add(object, "segment", row->segment_bytes);
    add(object, "arena", row->arena_bytes);
    cJSON_AddBoolToObject(object, "sparse", (row->flags & LEAT_BASE_SPARSE) != 0);
    add(object, "largest_entry", row->entry_bytes_max);
    add(object, "retention_bytes", row->retention_bytes);
    add(object, "retention_ns", row->retention_ns);
    add(object, "owner", row->access.owner_uid);
}

static void status_tier_json(cJSON *object, const struct node_status_log *log)
{
    cJSON_AddBoolToObject(object, "cache", log->cache);
    add(object, "start_offset", log->start_offset);
    add(object, "local_start", log->local_start_pos);
    add(object, "stored_end", log->stored_end_pos);
    add(object, "unstored_bytes", log->unstored_bytes);
    cJSON_AddBoolToObject(object, "backlog", (log->flags & LEAT_REPLICA_UNSTORED) != 0);
    cJSON_AddBoolToObject(object, "objects_lost", (log->flags & LEAT_REPLICA_OBJECTS_LOST) != 0);
}

static void status_sessions_json(cJSON *object, const struct node_status *status)
{
    cJSON *rows = cJSON_AddArrayToObject(object, "session_rows");
    for (uint32_t i = 0; i < status->session_count; i++) {
        const struct leat_session_row *row = &status->sessions[i].row;
        char client[LEAT_UUID_TEXT_BYTES];
        cJSON *one = cJSON_CreateObject();
        leat_uuid_format(&row->client, client);
        add(one, "session", row->session);
        cJSON_AddStringToObject(one, "client", client);
        cJSON_AddBoolToObject(one, "attached", status->sessions[i].attached);
        add(one, "last_sequence", row->last_sequence);
        add(one, "last_position", row->last_position);
        add(one, "last_offset", row->last_offset);
        add(one, "last_time_ns", row->last_time_ns);
        cJSON_AddStringToObject(one, "last_error", leat_error_name(row->last_error));
        cJSON_AddItemToArray(rows, one);
    }
}

static void status_parts_json(cJSON *object, const struct node_status *status)
{
    cJSON *rows = cJSON_AddArrayToObject(object, "transaction_rows");
    for (uint32_t i = 0; i < status->part_count; i++) {
        const struct node_status_part *part = &status->parts[i];
        char client[LEAT_UUID_TEXT_BYTES];
        cJSON *one = cJSON_CreateObject();
        leat_uuid_format(&part->row.name.client, client);
        cJSON_AddStringToObject(one, "client", client);
        add(one, "number", part->row.name.number);
        cJSON_AddStringToObject(one, "state",
                                part->row.flags & LEAT_PART_COMMITTED ? "committed" : "prepared");
        cJSON_AddBoolToObject(one, "locks", part->row.flags == LEAT_PART_LOCKS);
        add(one, "position", part->row.position);
        add(one, "age_ns", part->age_ns);
        add(one, "log_count", part->row.count);
        cJSON *logs = cJSON_AddArrayToObject(one, "logs");
        cJSON *waits_for = cJSON_AddArrayToObject(one, "waits_for");
        for (unsigned at = 0; at < part->row.count && part->log_ids[at] != 0; at++) {
            cJSON_AddItemToArray(logs, cJSON_CreateNumber(part->log_ids[at]));
            if (part->waits_for >> at & 1)
                cJSON_AddItemToArray(waits_for, cJSON_CreateNumber(part->log_ids[at]));
        }
        cJSON_AddItemToArray(rows, one);
    }
}

static cJSON *status_log_json(const struct node_status *status, const struct node_status_log *log)
{
    static const char *const roles[] = {"follower", "pre-candidate", "candidate", "leader"};
    cJSON *object = cJSON_CreateObject();
    const struct leat_catalogue_row *row = catalogue_find(&status->catalogue, log->id);
    add(object, "log", log->id);
    cJSON_AddStringToObject(object, "name", row ? row->name : "");
    add(object, "worker", log->worker);
    cJSON_AddStringToObject(object, "role", roles[log->role]);
    add(object, "term", log->term);
    add(object, "leader", log->leader_node);
    add(object, "memory", log->memory_pos);
    add(object, "durable", log->durable_pos);
    add(object, "commit_replicated", log->commit_r);
    add(object, "commit_durable", log->commit_d);
    add(object, "base", log->base_pos);
    add(object, "next_offset", log->next_offset);
    add(object, "time_ns", log->time_ns);
    add(object, "sessions", log->sessions);
    add(object, "transactions", log->parts);
    add(object, "undecided_transactions", log->undecided_parts);
    add(object, "epoch", log->epoch);
    add(object, "writer_epoch", log->writer_epoch);
    if (row)
        status_row_json(object, row);
    cJSON_AddBoolToObject(object, "accepts_replicated", log->accepts_replicated);
    cJSON_AddBoolToObject(object, "mirror", log->mirror);
    status_tier_json(object, log);
    cJSON_AddBoolToObject(object, "amnesiac", log->amnesiac);
    cJSON_AddBoolToObject(object, "damaged", log->damaged);
    cJSON_AddBoolToObject(object, "uncertain", log->uncertain);
    cJSON_AddBoolToObject(object, "diverged", log->diverged);
    add(object, "damaged_segments", log->damaged_segments);
    cJSON_AddBoolToObject(object, "reconciled", log->reconciled);
    cJSON_AddBoolToObject(object, "has_leader_commit", log->has_leader_commit);
    add(object, "leader_commit_durable", log->leader_commit_d);
    cJSON_AddBoolToObject(object, "behind", (log->flags & LEAT_REPLICA_BEHIND) != 0);
    cJSON_AddBoolToObject(object, "stalled", (log->flags & LEAT_REPLICA_STALLED) != 0);
    cJSON_AddBoolToObject(object, "blocked", (log->flags & LEAT_REPLICA_LOCKED) != 0);
    cJSON *counters = cJSON_AddObjectToObject(object, "counters");
    add(counters, "elections", log->core.elections);
    add(counters, "elections_won", log->core.elections_won);
    add(counters, "won_by_amnesiacs", log->core.won_by_amnesiacs);
    add(counters, "won_without_absent", log->core.uncertainty_accepted);
    add(counters, "amnesia_accepted", log->core.amnesia_accepted);
    add(counters, "damage_accepted", log->core.damage_accepted);
    add(counters, "amnesia_cleared", log->core.amnesia_cleared);
    add(counters, "stepped_down_quorum", log->core.stepped_down_quorum);
    add(counters, "cuts", log->core.cuts);
    add(counters, "resets", log->core.resets);
    add(counters, "retransmits", log->core.retransmits);
    add(counters, "naks_taken", log->core.naks);
    add(counters, "stale_messages", log->core.stale_messages);
    add(counters, "transfers", log->core.transfers);
    add(counters, "appends", log->log.appends);
    add(counters, "append_bytes", log->log.append_bytes);
    add(counters, "frames_verified", log->log.frames_verified);
    add(counters, "frames_refused", log->log.frames_refused);
    add(counters, "datagrams_duplicate", log->log.datagrams_duplicate);
    add(counters, "datagrams_window", log->log.datagrams_window);
    add(counters, "naks_sent", log->log.naks_sent);
    add(counters, "catchup_reads", log->log.catchup_reads);
    add(counters, "catchup_errors", log->log.catchup_errors);
    add(counters, "rollbacks", log->log.rollbacks);
    add(counters, "forwards_in", log->log.forwards_in);
    add(counters, "forward_gaps", log->log.forward_gaps);
    add(counters, "damages", log->log.damages);
    add(counters, "repairs", log->log.repairs);
    add(counters, "appends_no_space", log->log.appends_no_space);
    add(counters, "appends_denied", log->log.appends_denied);
    add(counters, "tail_questions", log->log.tail_questions);
    add(counters, "part_reads", log->log.part_reads);
    add(counters, "tail_rounds", log->log.tail_rounds);
    add(counters, "commits_timed", log->log.commits_timed);
    add(counters, "commits_timed_ns", log->log.commits_timed_ns);
    if (status->one) {
        status_sessions_json(object, status);
        status_parts_json(object, status);
    }
    cJSON *peers = cJSON_AddArrayToObject(object, "followers");
    for (uint32_t i = 0; i < log->peer_count; i++) {
        cJSON *peer = cJSON_CreateObject();
        add(peer, "node", log->peers[i].node_id);
        cJSON_AddBoolToObject(peer, "matched", log->peers[i].matched);
        cJSON_AddBoolToObject(peer, "amnesiac", log->peers[i].amnesiac);
        cJSON_AddBoolToObject(peer, "damaged", log->peers[i].damaged);
        add(peer, "memory", log->peers[i].memory_pos);
        add(peer, "durable", log->peers[i].durable_pos);
        cJSON_AddItemToArray(peers, peer);
    }
    return object;
}

/* One worker's counters, or the sums over all of them. */
static void status_counters_json(cJSON *root, const struct node_status_worker *worker)
{
    cJSON *drops = cJSON_AddObjectToObject(root, "drops");
    for (int i = 0; i < LEAT_WIRE_DROP_COUNT; i++)
        add(drops, leat_wire_drop_name((enum leat_wire_drop)i), worker->drops[i]);
    cJSON *port = cJSON_AddObjectToObject(root, "port");
#define STATUS_PORT(name, text) add(port, #name, worker->port.name);
    LEAT_PORT_COUNTERS(STATUS_PORT)
#undef STATUS_PORT
    const struct leat_storage_counters *storage = &worker->storage;
    cJSON *disk = cJSON_AddObjectToObject(root, "disk");
    add(disk, "journal_writes", storage->journal_writes);
    add(disk, "journal_bytes", storage->journal_bytes);
    add(disk, "segment_writes", storage->segment_writes);
    add(disk, "segment_bytes", storage->segment_bytes);
    add(disk, "placing_rounds", storage->placing_rounds);
    add(disk, "recycled_segments", storage->recycled_segments);
    add(disk, "vote_writes", storage->vote_writes);
    add(disk, "floor_records", storage->floor_records);
    add(disk, "reemitted_logs", storage->reemitted_logs);
    add(disk, "submits", storage->submits);
    add(disk, "segment_waits", storage->segment_waits);
    add(disk, "resubmitted", storage->resubmitted);
    add(disk, "logs_created", storage->logs_created);
    add(disk, "logs_deleted", storage->logs_deleted);
    add(disk, "full_waits", storage->full_waits);
    add(disk, "scrubbed_bytes", storage->scrubbed_bytes);
    add(disk, "indexed_bytes", storage->indexed_bytes);
    add(disk, "damages", storage->damages);
    add(disk, "repairs", storage->repairs);
    add(disk, "write_p50_ns", worker->disk_p50_ns);
    add(disk, "write_p99_ns", worker->disk_p99_ns);
    add(disk, "write_max_ns", worker->disk_max_ns);
    add(root, "passes", worker->passes);
    add(root, "busy_passes", worker->busy_passes);
    add(root, "rests", worker->rests);
    add(root, "sleeps", worker->sleeps);
    add(root, "clients", worker->clients);
    add(root, "client_violations", worker->client_violations);
    add(root, "short_paths", worker->short_paths);
    add(root, "relayed", worker->relayed);
    add(root, "train_bytes", worker->train_bytes);
    add(root, "absences", worker->absences);
    add(root, "absence_max_ns", worker->absence_max_ns);
}

/* 10 microseconds to 10 seconds, in steps of 1, 2.5 and 5. */
const uint64_t status_latency_bounds_ns[STATUS_LATENCY_BOUNDS] = {
    10000,     25000,      50000,      100000,     250000,     500000,    1000000,
    2500000,   5000000,    10000000,   25000000,   50000000,   100000000, 250000000,
    500000000, 1000000000, 2500000000, 5000000000, 10000000000};

static void status_latency_json(cJSON *list, const char *name,
                                const struct node_status_latency *latency)
{
    cJSON *object = cJSON_CreateObject();
    cJSON_AddStringToObject(object, "name", name);
    add(object, "count", latency->count);
    add(object, "sum_ns", latency->sum_ns);
    cJSON *buckets = cJSON_AddArrayToObject(object, "buckets");
    for (unsigned i = 0; i < STATUS_LATENCY_BOUNDS; i++) {
        cJSON *bucket = cJSON_CreateObject();
        add(bucket, "within_ns", status_latency_bounds_ns[i]);
        add(bucket, "count", latency->within[i]);
        cJSON_AddItemToArray(buckets, bucket);
    }
    cJSON_AddItemToArray(list, object);
}

static void latency_add(struct node_status_latency *sum, const struct node_status_latency *one)
{
    sum->count += one->count;
    sum->sum_ns += one->sum_ns;
    for (unsigned i = 0; i < STATUS_LATENCY_BOUNDS; i++)
        sum->within[i] += one->within[i];
}

/* Counters add up; of latencies the largest is told. */
static void status_sum(const struct node_status *status, struct node_status_worker *sum)
{
    memset(sum, 0, sizeof(*sum));
    for (uint32_t w = 0; w < status->worker_count; w++) {
        const struct node_status_worker *one = &status->workers[w];
        const uint64_t *port = (const uint64_t *)&one->port;
        const uint64_t *storage = (const uint64_t *)&one->storage;
        sum->passes += one->passes;
        sum->busy_passes += one->busy_passes;
        sum->rests += one->rests;
        sum->sleeps += one->sleeps;
        sum->clients += one->clients;
        sum->client_violations += one->client_violations;
        sum->short_paths += one->short_paths;
        sum->relayed += one->relayed;
        sum->train_bytes += one->train_bytes;
        sum->unsent_without_key += one->unsent_without_key;
        sum->absences += one->absences;
        sum->absence_max_ns = larger(sum->absence_max_ns, one->absence_max_ns);
        for (unsigned i = 0; i < LEAT_WIRE_DROP_COUNT; i++)
            sum->drops[i] += one->drops[i];
        for (unsigned i = 0; i < sizeof(one->port) / sizeof(*port); i++)
            ((uint64_t *)&sum->port)[i] += port[i];
        for (unsigned i = 0; i < sizeof(one->storage) / sizeof(*storage); i++)
            ((uint64_t *)&sum->storage)[i] += storage[i];
        sum->disk_p50_ns = larger(sum->disk_p50_ns, one->disk_p50_ns);
        sum->disk_p99_ns = larger(sum->disk_p99_ns, one->disk_p99_ns);
        sum->disk_max_ns = larger(sum->disk_max_ns, one->disk_max_ns);
        latency_add(&sum->commit_latency, &one->commit_latency);
        latency_add(&sum->disk_latency, &one->disk_latency);
    }
}
_Static_assert(sizeof(struct leat_port_counters) % sizeof(uint64_t) == 0 &&
                   sizeof(struct leat_storage_counters) % sizeof(uint64_t) == 0,
               "counters are words");

static void status_peers_json(cJSON *root, const struct node_status *status)
{
    cJSON *peers = cJSON_AddArrayToObject(root, "peers");
    for (uint32_t i = 0; i < status->peer_count; i++) {
        cJSON *peer = cJSON_CreateObject();
        add(peer, "node", status->peers[i].node_id);
        cJSON_AddBoolToObject(peer, "link", status->peers[i].heard);
        cJSON_AddBoolToObject(peer, "client", status->peers[i].is_client);
        cJSON_AddBoolToObject(peer, "known", status->peers[i].known);
        cJSON_AddBoolToObject(peer, "refused", status->peers[i].refused);
        cJSON_AddBoolToObject(peer, "encrypted", status->peers[i].serial != 0);
        add(peer, "serial", status->peers[i].serial);
        add(peer, "workers", status->peers[i].worker_count);
        add(peer, "incarnation", status->peers[i].incarnation);
        add(peer, "mark", status->peers[i].mark);
        add(peer, "heard_ms_ago", status->peers[i].heard_ago_ns / 1000000);
        add(peer, "relay", status->peers[i].relay_id);
        add(peer, "round_trip_ns", status->peers[i].link.round_trip_ns);
        add(peer, "window_bytes", status->peers[i].link.window_bytes);
        add(peer, "messages_sent", status->peers[i].link.sent);
        add(peer, "messages_lost", status->peers[i].link.lost);
        cJSON_AddItemToArray(peers, peer);
    }
}

static void status_encryption_json(cJSON *root, const struct node_status *status, uint64_t unsent)
{
    cJSON_AddBoolToObject(root, "encrypted", status->encryption.is_required);
    cJSON *object = cJSON_AddObjectToObject(root, "encryption");
    cJSON_AddStringToObject(object, "state",
                            status->encryption.is_required     ? "required"
                            : status->encryption.is_configured ? "migrating"
                                                               : "off");
    add(object, "serial", status->encryption.serial);
#define STATUS_KEYRING(name) add(object, #name, status->encryption.counters[KEYRING_##name]);
    KEYRING_COUNTERS(STATUS_KEYRING)
#undef STATUS_KEYRING
    add(object, "unsent_without_key", unsent);
}

static void status_memory_json(cJSON *root, const struct node_status *status)
{
    cJSON *object = cJSON_AddObjectToObject(root, "memory");
    add(object, "budget_bytes", status->memory.budget_bytes);
    add(object, "whole_bytes", status->memory.whole_bytes);
    add(object, "sparse_bytes", status->memory.sparse_bytes);
    add(object, "sparse_arenas", status->memory.sparse_count);
    add(object, "waits", status->memory.refusals);
    add(object, "folded", status->memory.folded_count);
    add(object, "allocated_bytes", status->memory.allocated_bytes);
}

/* A gateway admits the same local users. */
static void status_admitted_json(cJSON *root, const struct leat_config *config)
{
    cJSON *object = cJSON_AddObjectToObject(root, "admitted");
    cJSON *uids = cJSON_AddArrayToObject(object, "uids");
    cJSON *gids = cJSON_AddArrayToObject(object, "gids");
    for (uint32_t i = 0; i < config->client.uid_count; i++)
        cJSON_AddItemToArray(uids, cJSON_CreateNumber(config->client.uids[i]));
    for (uint32_t i = 0; i < config->client.gid_count; i++)
        cJSON_AddItemToArray(gids, cJSON_CreateNumber(config->client.gids[i]));
}

static void status_led_json(cJSON *root, const struct node_status *status)
{
    cJSON *logs = cJSON_AddArrayToObject(root, "led_elsewhere");
    for (const struct node_status_led *led = status->led;
         led < status->led + status->catalogue.count; led++) {
        if (led->node_id == 0)
            continue;
        cJSON *object = cJSON_CreateObject();
        add(object, "log", led->figure.log_id);
        add(object, "leader", led->node_id);
        add(object, "term", led->figure.term);
        add(object, "uptime_ms", led->uptime_ns / 1000000);
        add(object, "next_offset", led->figure.next_offset);
        add(object, "commit_replicated", led->figure.commit_r);
        add(object, "commits_timed", led->figure.commits_timed);
        add(object, "commits_timed_ns", led->figure.commits_timed_ns);
        if (led->figure.lag_bytes != LEAT_FIGURE_NO_LAG)
            add(object, "lag_bytes", led->figure.lag_bytes);
        cJSON_AddItemToArray(logs, object);
    }
}

static int status_by_id(const void *a, const void *b)
{
    const struct node_status_log *x = a, *y = b;
    return (x->id > y->id) - (x->id < y->id);
}

char *node_status_json(struct node_status *status)
{
    char uuid[LEAT_UUID_TEXT_BYTES];
    struct node_status_worker sum;
    if (status->cluster)
        return status_cluster_json(status);
    cJSON *root = cJSON_CreateObject();
    leat_uuid_format(&status->node, uuid);
    add(root, "node", status->node_id);
    cJSON_AddStringToObject(root, "uuid", uuid);
    cJSON_AddStringToObject(root, "net", leat_config_net_name(status->net));
    cJSON_AddStringToObject(root, "profile", status->config->is_rack ? "rack" : "development");
    cJSON_AddStringToObject(root, "storage_io", status->has_disk_threads ? "threads" : "io_uring");
    add(root, "incarnation", status->incarnation);
    add(root, "uptime_ms", status->uptime_ns / 1000000);
    add(root, "cluster_time_ns", status->cluster_time_ns);
    cJSON_AddBoolToObject(root, "client", status->is_client);
    cJSON_AddBoolToObject(root, "draining", status->draining);
    cJSON_AddBoolToObject(root, "left_cluster", status->expelled != LEAT_CONFLICT_NONE);
    cJSON_AddBoolToObject(root, "disk_full", (status->disk.flags & LEAT_DISK_FULL) != 0);
    cJSON_AddBoolToObject(root, "disk_stuck", (status->disk.flags & LEAT_DISK_STUCK) != 0);
    cJSON_AddBoolToObject(root, "disk_slow", (status->disk.flags & LEAT_DISK_SYMPTOMS) != 0);
    qsort(status->logs, status->log_count, sizeof(status->logs[0]), status_by_id);
    cJSON *logs = cJSON_AddArrayToObject(root, "logs");
    for (uint32_t i = 0; i < status->log_count; i++)
        cJSON_AddItemToArray(logs, status_log_json(status, &status->logs[i]));
    if (status->asks_leaders)
        status_led_json(root, status);
    status_peers_json(root, status);
    status_memory_json(root, status);
    status_admitted_json(root, status->config);
    status_sum(status, &sum);
    status_encryption_json(root, status, sum.unsent_without_key);
    status_counters_json(root, &sum);
    cJSON *latencies = cJSON_AddArrayToObject(root, "latencies");
    status_latency_json(latencies, "commit", &sum.commit_latency);
    status_latency_json(latencies, "disk_write", &sum.disk_latency);
    cJSON *workers = cJSON_AddArrayToObject(root, "workers");
    for (uint32_t w = 0; w < status->worker_count && status->worker_count > 1; w++) {
        cJSON *worker = cJSON_CreateObject();
        add(worker, "worker", w);
        add(worker, "logs", status->workers[w].log_count);
        status_counters_json(worker, &status->workers[w]);
        cJSON_AddItemToArray(workers, worker);
    }
    char *text = leat_json_print(root);
    cJSON_Delete(root);
    return text;
}
