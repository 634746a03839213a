/* SPDX-License-Identifier: Apache-2.0 */
#include "status.h"

#include <string.h>

#include "conflict.h"
#include "seal.h"
#include "pager.h"
#include "worker.h"

static void status_fill_log(const struct node_log *log, struct node_status_log *out)
{
    const struct leat_core *core = &log->core;
    *out = (struct node_status_log){
        .id = log->id,
        .worker = log->env->number,
        .term = core->term,
        .leader_node = peers_node_id(log->peers, leat_core_reachable_leader(core)),
        .sessions = log->committed.sessions->count,
        .parts = log->committed.parts->count,
        .undecided_parts = log->committed.parts->undecided,
        .role = (uint8_t)core->role,
        .amnesiac = core->amnesiac,
        .damaged = core->damaged,
        .uncertain = core->uncertain,
        .diverged = core->diverged,
        .damaged_segments = leat_storage_damaged_segments(log->env->storage, log->index),
        .flags = reports_own_flags(log),
        .reconciled = core->reconciled,
        .mirror = core->name == LEAT_NAME_MIRROR,
        .accepts_replicated = log->accepts_replicated,
        .memory_pos = core->memory_pos,
        .durable_pos = core->durable_pos,
        .commit_r = core->commit_r,
        .commit_d = core->commit_d,
        .base_pos = log_first_pos(log),
        .cache = log_is_cache(log),
        .has_leader_commit = core->role == LEAT_FOLLOWER && core->leader != LEAT_CORE_NOBODY &&
                             core->reconciled && core->leader_commit_d <= core->memory_pos,
        .leader_commit_d =
            core->leader_commit_d > core->commit_d ? core->leader_commit_d : core->commit_d,
        .local_start_pos = log->committed.tier.local_start_pos,
        .stored_end_pos = log->committed.tier.stored_end_pos,
        .unstored_bytes = tiering_backlog_bytes(log),
        .next_offset = log->applied.next_offset,
        .time_ns = log->applied.last_time_ns,
        .epoch = log->arena.header->epoch.value,
        .start_offset = log->committed.start_offset,
        .writer_epoch = log->committed.fence_epoch,
        .core = core->counters,
        .log = log->counters,
    };
    if (core->role != LEAT_LEADER)
        return;
    for (uint64_t left = core->members & core->followers; left != 0;) {
        uint8_t i = leat_member_take(&left);
        unsigned at = out->peer_count++;
        out->peers[at].node_id = peers_node_id(log->peers, i);
        if (core->peers[i].misnamed)
            continue;
        out->peers[at].matched = core->peers[i].matched;
        out->peers[at].amnesiac = core->peers[i].amnesiac;
        out->peers[at].damaged = core->peers[i].damaged;
        out->peers[at].memory_pos = core->peers[i].memory_pos;
        out->peers[at].durable_pos = core->peers[i].durable_pos;
    }
}

static void status_fill_peers(struct node_worker *worker, struct node_status *status)
{
    for (uint32_t i = 0; i < worker->peers.count; i++) {
        const struct node_peer *peer = &worker->peers.all[i];
        const struct node_link *link = &peer->links[0]; /* there always is one to worker 0 */
        if (peer->node_id == 0)
            continue;
        uint32_t at = status->peer_count++;
        status->peers[at].node_id = peer->node_id;
        status->peers[at].link = (struct node_status_link){0};
        status->peers[at].is_client = peer->is_client;
        status->peers[at].known = link->known;
        status->peers[at].refused = link->refused;
        status->peers[at].heard = link->known && peers_is_live(&worker->peers, peer);
        status->peers[at].feature_level = peer->feature_level;
        status->peers[at].is_too_old = peer->too_old_incarnation != 0;
        status->peers[at].relay_id = peer->via != 0 ? worker->peers.all[peer->via - 1].node_id : 0;
        status->peers[at].worker_count = peer->worker_count;
        status->peers[at].incarnation = link->incarnation;
        status->peers[at].heard_ago_ns = worker->env.now_ns - link->heard_ns;
        status->peers[at].known_ns = peer->met_ns != 0 ? worker->env.now_ns - peer->met_ns : 0;
        status->peers[at].disk = usage_disk(&worker->logs, peer->node_id);
        status->peers[at].mark = marks_kept(&worker->peers, peer->node_id, 0);
        const struct keyring_peer *keys =
            worker->peers.sealer ? seal_keys(&worker->peers, i) : NULL;
        status->peers[at].serial = keys ? atomic_load(&keys->serial) : 0;
        status->peers[at].refusal = keys ? atomic_load(&keys->refusal) : KEYRING_NO_REFUSAL;
    }
}

static void status_add_links(const struct peer_table *peers, struct node_status *status)
{
    for (uint32_t i = 0; i < status->peer_count; i++) {
        struct node_status_link *out = &status->peers[i].link;
        int member = peers_member_of(peers, status->peers[i].node_id);
        const struct node_peer *peer = member >= 0 ? &peers->all[peers->of_member[member]] : NULL;
        for (unsigned other = 0; peer && other < peer->worker_count; other++) {
            const struct node_link *link = &peer->links[other];
            if (!link->layer)
                continue;
            if (out->round_trip_ns < transport_rtt_ns(link))
                out->round_trip_ns = transport_rtt_ns(link);
            if (link->is_reliable && link->layer->sent_total >= out->sent_most) {
                out->window_bytes = link->layer->window.bytes;
                out->sent_most = link->layer->sent_total;
            }
            out->sent += link->layer->sent_total;
            out->lost += link->layer->lost_total;
        }
    }
}

static void status_fill_encryption(const struct keyring *keyring, struct node_status *status)
{
    memset(&status->encryption, 0, sizeof(status->encryption));
    if (!keyring)
        return;
    status->encryption.is_configured = true;
    status->encryption.is_required = atomic_load(&keyring->required);
    status->encryption.serial = atomic_load(&keyring->own_serial);
    for (unsigned i = 0; i < KEYRING_COUNTER_COUNT; i++)
        status->encryption.counters[i] = atomic_load(&keyring->counters[i]);
}

static void status_fill_latency(const struct leat_histogram *histogram,
                                struct node_status_latency *out)
{
    out->count = histogram->count;
    out->sum_ns = histogram->sum_ns;
    leat_histogram_cumulate(histogram, status_latency_bounds_ns, STATUS_LATENCY_BOUNDS,
                            out->within);
}

static void status_fill_worker(struct node_worker *worker, struct node_status_worker *out)
{
    out->passes = worker->passes;
    out->busy_passes = worker->busy_passes;
    out->rests = worker->rests;
    out->sleeps = worker->sleeps;
    out->client_violations = worker->clients.violations;
    out->relayed = worker->peers.monitor.relayed;
    out->train_bytes = worker->peers.monitor.train_bytes;
    out->short_paths = worker->peers.short_paths;
    out->unsent_without_key = worker->peers.sealer ? worker->peers.sealer->unsent : 0;
    out->absences = worker->logs.absence.count;
    out->absence_max_ns = worker->logs.absence.max_ns;
    for (uint32_t i = 0; i < worker->clients.high; i++)
        out->clients += worker->clients.all[i].rings != NULL;
    memcpy(out->drops, worker->env.drops, sizeof(out->drops));
    out->port = *leat_port_counters(worker->env.port);
    out->storage = *leat_storage_counters(worker->env.storage);
    const struct leat_histogram *latency = leat_storage_latency(worker->env.storage);
    out->disk_p50_ns = leat_histogram_at(latency, 0.5);
    out->disk_p99_ns = leat_histogram_at(latency, 0.99);
    out->disk_max_ns = latency->max_ns;
    status_fill_latency(latency, &out->disk_latency);
    status_fill_latency(&worker->logs.commit_latency, &out->commit_latency);
}

/* False: there are more rows. A question about one log costs the same beside any number of others.
 * A catalogue that has changed between two slices is copied at once, so that the request ends. */
static bool status_fill_catalogue(const struct catalogue_state *state, struct node_status *status)
{
    const struct node_catalogue *catalogue = state->committed;
    uint32_t first = status->rows_copied;
    if (status->one) {
        const struct leat_catalogue_row *row = catalogue_find(catalogue, status->log_id);
        if (row)
            catalogue_load(&status->catalogue, row, 1);
        return true;
    }
    if (first > 0 &&
        (status->rows_version != state->version || status->rows_total != catalogue->count)) {
        catalogue_copy(&status->catalogue, catalogue);
        status->rows_copied = status->rows_total;
        return true;
    }
    status->rows_version = state->version;
    status->rows_total = catalogue->count;
    status->rows_copied += first == 0 ? STATUS_LOGS_PER_PASS : STATUS_ROWS_PER_PASS;
    return catalogue_copy_rows(&status->catalogue, catalogue, first, status->rows_copied);
}

static void status_fill_node(struct node_worker *worker, struct node_status *status)
{
    const struct leat_identity *identity = leat_storage_identity(worker->env.storage);
    status->config = worker->env.config;
    status->founder_count = identity->member_count;
    memcpy(status->founders, identity->member_ids, sizeof(status->founders));
    status->node_id = worker->env.config->node_id;
    status->net = worker->env.config->net;
    status->node = worker->env.node;
    status->incarnation = worker->env.incarnation;
    status->uptime_ns = worker->env.now_ns - worker->started_ns;
    status->cluster_time_ns = worker->env.stamp_ns;
    status->is_client = worker->peers.is_client;
    status->draining = worker->env.draining;
    status->recovery = worker->env.recovery;
    status->expelled = (uint8_t)peers_expulsion(&worker->peers);
    status->conflict_count = conflict_list(&worker->peers, status->conflicts);
    status->worker_count = worker->env.config->worker_count;
    status->disk = usage_disk(&worker->logs, status->node_id);
    if (status->cluster)
        usage_space(&worker->logs, &status->catalogue, &status->space);
    status_fill_peers(worker, status);
    status_fill_encryption(worker->env.keyring, status);
}

/* A slice of the log's session table; false when there is more. */
static bool status_fill_sessions(const struct client_table *clients, const struct node_log *log,
                                 uint32_t first, struct node_status *status)
{
    uint32_t end = first + STATUS_SESSIONS_PER_PASS;
    if (end > LEAT_SESSIONS_MAX)
        end = LEAT_SESSIONS_MAX;
    for (uint32_t i = first; i < end; i++) {
        const struct leat_session_row *row = leat_sessions_row(log->committed.sessions, i + 1);
        if (row && status->session_count < LEAT_SESSIONS_MAX)
            status->sessions[status->session_count++] = (struct node_status_session){
                .row = *row, .attached = clients_find(clients, &row->client) != NODE_NO_CLIENT};
    }
    return end == LEAT_SESSIONS_MAX ||
           (first == 0 && status->session_count == log->committed.sessions->count);
}

static void status_fill_part(const struct node_log *log, const struct leat_part_row *row,
                             struct node_status_part *out)
{
    const struct leat_frame *prepare = part_in_arena(log, row);
    const struct log_votes *votes = log->parts.votes;
    bool leads =
        log->core.role == LEAT_LEADER && log->tail_is_valid && votes->term == log->core.term;
    const struct leat_part_row *newest =
        leads ? leat_parts_find(log->tail.parts, &row->name) : NULL;
    uint64_t heard = leads ? UINT64_MAX : 1ull << row->self;
    if (newest)
        heard = row->flags & LEAT_PART_COMMITTED ? votes_published(log, newest)
                                                 : votes_prepared(log, newest);
    *out = (struct node_status_part){
        .row = *row,
        .age_ns = newest ? log->env->now_ns - votes->of[newest->slot].since_ns : 0,
        .waits_for = leat_txn_everyone(row->count) & ~heard,
    };
    for (unsigned i = 0; prepare && i < row->count; i++)
        out->log_ids[i] = part_participants(prepare)[i].log_id;
}

static void status_fill_parts(const struct node_log *log, struct node_status *status)
{
    const struct leat_parts *parts = log->committed.parts;
    for (const struct leat_part_row *row = leat_parts_linked(parts, parts->oldest);
         row && status->part_count < STATUS_PARTS_MAX; row = leat_parts_newer(parts, row))
        status_fill_part(log, row, &status->parts[status->part_count++]);
}

static void status_fill_one(const struct node_worker *worker, struct node_status *status)
{
    const struct node_log *log = worker_log(&worker->logs, status->log_id);
    uint32_t first = status->cursor > 0 ? status->cursor - 1 : 0;
    if (log && status->cursor == 0) {
        status_fill_log(log, &status->logs[status->log_count++]);
        status->workers[worker->env.number].log_count++;
        status_fill_parts(log, status);
    }
    bool whole = !log || status_fill_sessions(&worker->clients, log, first, status);
    status->cursor = whole ? STATUS_CURSOR_END : 1 + first + STATUS_SESSIONS_PER_PASS;
}

static void status_fill_all(const struct node_worker *worker, struct node_status *status)
{
    uint32_t filled = 0, i = status->cursor;
    for (; i < worker->logs.count && filled < STATUS_LOGS_PER_PASS; i++) {
        const struct node_log *log = worker->logs.all[i];
        if (!log || log->stand_in.cache || status->log_count == NODE_LOGS_MAX)
            continue;
        status_fill_log(log, &status->logs[status->log_count++]);
        status->workers[worker->env.number].log_count++;
        filled++;
    }
    status->cursor = i < worker->logs.count ? i : STATUS_CURSOR_END;
}

static void status_fill_memory(const struct node_env *env, struct node_status *status)
{
    status->memory.budget_bytes = env->arena_budget_bytes;
    status->memory.whole_bytes = env->pager->whole_bytes;
    status->memory.sparse_bytes = env->pager->sparse_bytes;
    status->memory.sparse_count = env->pager->sparse_count;
    status->memory.allocated_bytes = env->pager->allocated_bytes;
    status->memory.folded_count = env->pager->folded_count;
    status->memory.refusals = env->pager->refusals;
}

void node_status_fill(struct node_worker *worker, struct node_status *status)
{
    if (status->cursor == 0 && worker->env.number == 0) {
        if (!status_fill_catalogue(&worker->catalogue, status))
            return;
        status_fill_node(worker, status);
    }
    if (status->cluster) {
        node_view_fill(worker, status);
        return;
    }
    if (status->cursor == 0 && worker->env.pager)
        status_fill_memory(&worker->env, status);
    if (status->cursor == 0) {
        status_fill_worker(worker, &status->workers[worker->env.number]);
        status_add_links(&worker->peers, status);
        status->has_disk_threads |=
            leat_storage_disk_choice(worker->env.storage).io == LEAT_DISK_THREADS;
    }
    if (status->one)
        status_fill_one(worker, status);
    else
        status_fill_all(worker, status);
}
