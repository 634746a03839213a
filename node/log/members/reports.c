/* SPDX-License-Identifier: Apache-2.0
 *
 * See reports.h.
 */
#include "logs.h"

#define REPORTS_REPLICAS_PER_TICK 16384u /* all peers get 1,024 reports within four ticks */
#define REPORTS_PER_MESSAGE       64u
#define REPORTS_LATE_NS           2000000000u /* what takes longer is reported */

/* ---- what there is to report ---- */

static uint64_t report_bytes(uint64_t position, uint64_t base_pos)
{
    return position > base_pos ? position - base_pos : 0;
}

static uint64_t report_commit_pos(const struct leat_core *core)
{
    return core->role == LEAT_FOLLOWER && core->leader_commit_d > core->commit_d
               ? core->leader_commit_d
               : core->commit_d;
}

/* Lag is measured in time, because a busy log's followers are always some bytes behind. A follower
 * that has just found its leader must first get all that is committed. */
static void reports_sample(struct node_log *log)
{
    struct log_samples *samples = &log->samples;
    uint64_t commit_pos = report_commit_pos(&log->core);
    if (log->core.role != LEAT_LEADER && !log->core.reconciled)
        samples->newest_ns = 0;
    else if (samples->newest_ns == 0)
        *samples = (struct log_samples){commit_pos, commit_pos, log->env->now_ns};
    else if (log->env->now_ns - samples->newest_ns >= REPORTS_LATE_NS)
        *samples = (struct log_samples){samples->newest_pos, commit_pos, log->env->now_ns};
}

/* What every voter should have on its disk by now. */
static uint64_t report_due_pos(const struct node_log *log)
{
    return log->samples.newest_ns != 0 ? log->samples.due_pos : report_commit_pos(&log->core);
}

static uint32_t report_leader_flags(const struct node_log *log)
{
    const struct leat_parts *parts = log->committed.parts;
    uint32_t flags = tiering_flags(log);
    if (log->env->clock_is_pending || log_has_no_space(log) || log->pages.is_frozen ||
        (log->core.commit_d < log->chain.position &&
         log->env->now_ns - log->leading.commit_moved_ns > REPORTS_LATE_NS))
        flags |= LEAT_REPLICA_STALLED;
    if (verdict_delays_last(&log->leading.delays, log->env->now_ns))
        flags |= LEAT_REPLICA_SLOW;
    if (log->parts.are_present &&
        leat_parts_position(parts, parts->oldest_undecided) < log->samples.due_pos)
        flags |= LEAT_REPLICA_LOCKED;
    return flags;
}

uint32_t reports_own_flags(const struct node_log *log)
{
    log = log->stand_in.replica ? log->stand_in.replica : log;
    const struct leat_core *core = &log->core;
    uint32_t flags = core->role == LEAT_LEADER ? report_leader_flags(log) : 0;
    bool follows = core->role == LEAT_FOLLOWER && core->leader != LEAT_CORE_NOBODY;
    if (core->name == LEAT_NAME_MIRROR)
        return flags;
    if (core->damaged || core->diverged ||
        leat_storage_damaged_segments(log->env->storage, log->index) > 0)
        flags |= LEAT_REPLICA_DAMAGED;
    if (core->uncertain)
        flags |= LEAT_REPLICA_UNCERTAIN;
    if (core->is_voter &&
        (core->durable_pos < report_due_pos(log) || log->stand_in.cache || log->pages.is_frozen ||
         (follows && (!core->reconciled || core->amnesiac || core->uncertain))))
        flags |= LEAT_REPLICA_BEHIND;
    return flags;
}

/* An idle log hears its followers only through the heartbeats of their nodes. */
static bool report_is_behind(const struct node_log *log, uint8_t member)
{
    const struct leat_core_peer *peer = &log->core.peers[member];
    uint64_t heard_ns = peers_link(log->peers, log->peers->of_member[member], log->id)->answered_ns;
    heard_ns = peer->heard_ns > heard_ns ? peer->heard_ns : heard_ns;
    return !leat_core_peer_counts(peer) || peer->amnesiac ||
           peer->durable_pos < report_due_pos(log) ||
           log->env->now_ns - heard_ns > REPORTS_LATE_NS + log->env->config->election_max_ns;
}

static struct leat_wire_replica report_of_follower(const struct node_log *log, uint8_t member)
{
    const struct leat_core *core = &log->core;
    uint64_t end_pos = core->commit_d;
    uint64_t durable_pos = core->peers[member].misnamed ? 0 : core->peers[member].durable_pos;
    struct leat_wire_replica replica = {.log_id = log->id,
                                        .node_id = peers_node_id(log->peers, member)};
    /* NOLINTNEXTLINE(clang-analyzer-core.BitwiseShift): a member is a bit of a 64-bit set */
    if ((core->voters.mask >> member & 1) && report_is_behind(log, member))
        replica.flags = LEAT_REPLICA_BEHIND;
    /* A newcomer votes before log 0 says that the move has ended, so the voters are listed too. */
    if (!log->group.placement.moving || core->peers[member].name == LEAT_NAME_FOUNDER)
        return replica;
    replica.flags |= LEAT_REPLICA_PROGRESS;
    replica.done_bytes =
        report_bytes(durable_pos < end_pos ? durable_pos : end_pos, core->base_pos);
    replica.total_bytes = report_bytes(end_pos, core->base_pos);
    return replica;
}

unsigned reports_of_log(const struct node_log *log,
                        struct leat_wire_replica ret_replicas[LEAT_HOLDERS_MAX])
{
    const struct leat_core *core = &log->core;
    ret_replicas[0] = (struct leat_wire_replica){
        .log_id = log->id, .node_id = log->env->config->node_id, .flags = reports_own_flags(log)};
    unsigned count = ret_replicas[0].flags != 0;
    if (core->role != LEAT_LEADER)
        return count;
    for (uint64_t left = core->members & ~leat_member_bit(core->config.self);
         left != 0 && count < LEAT_HOLDERS_MAX;) {
        ret_replicas[count] = report_of_follower(log, leat_member_take(&left));
        count += ret_replicas[count].flags != 0;
    }
    return count;
}

bool reports_visit(struct log_table *logs, uint32_t index, bool is_sampled)
{
    struct report_table *table = &logs->reports;
    uint64_t *watched = &table->watched[index / 64], bit = UINT64_C(1) << index % 64;
    if (is_sampled) {
        reports_sample(logs->all[index]);
        *watched |= bit;
    }
    if (!(*watched & bit) || table->own_count + LEAT_HOLDERS_MAX > NODE_REPORTS_MAX)
        return is_sampled;
    unsigned count = reports_of_log(logs->all[index], table->own + table->own_count);
    table->own_count += count;
    if (count == 0)
        *watched &= ~bit;
    return true;
}

/* ---- sending ---- */

static void reports_send_part(struct peer_table *peers, unsigned index, unsigned other,
                              struct leat_wire_report *report,
                              const struct leat_wire_replica *replicas, uint32_t count)
{
    struct leat_wire_header header;
    peers_header(peers, index, LEAT_WIRE_REPORT, &header);
    header.version = LEAT_WIRE_VERSION_NAMES;
    peers_send_link(peers, index, other, &header, report, sizeof(*report), replicas,
                    count * (uint32_t)sizeof(*replicas));
    report->first += count;
}

/* A worker of the peer gets the reports about the logs that it would host. */
static void reports_send(struct log_table *logs, unsigned index, unsigned other)
{
    const struct report_table *table = &logs->reports;
    const struct node_peer *peer = &logs->peers->all[index];
    struct leat_wire_report report = {.to_incarnation = peer->links[other].incarnation};
    struct leat_wire_replica part[REPORTS_PER_MESSAGE];
    uint32_t room = (path_datagram_bytes(logs->peers, index) -
                     (uint32_t)(sizeof(struct leat_wire_header) + sizeof(report))) /
                    (uint32_t)sizeof(part[0]);
    uint32_t count = 0;
    for (uint32_t i = 0; i < table->own_count; i++) {
        if (peers_worker_of(peer, table->own[i].log_id) != other)
            continue;
        if (count == room || count == REPORTS_PER_MESSAGE) {
            reports_send_part(logs->peers, index, other, &report, part, count);
            count = 0;
        }
        part[count++] = table->own[i];
    }
    reports_send_part(logs->peers, index, other, &report, part, count);
}

void reports_tick(struct log_table *logs)
{
    struct report_table *table = &logs->reports;
    uint32_t sent = 0;
    for (uint32_t i = 0; i < logs->peers->count && sent < REPORTS_REPLICAS_PER_TICK; i++) {
        unsigned index = table->next_peer = (table->next_peer + 1) % logs->peers->count;
        const struct node_peer *peer = &logs->peers->all[index];
        uint64_t bit = leat_member_bit(index);
        if ((table->own_count == 0 && (table->told & bit) == 0) ||
            !peers_is_live(logs->peers, peer))
            continue;
        for (unsigned other = 0; other < peer->worker_count; other++) {
            if (peer->links[other].known && link_is_needed(logs->peers, peer, other))
                reports_send(logs, index, other);
        }
        table->told = table->own_count > 0 ? table->told | bit : table->told & ~bit;
        sent += table->own_count;
    }
}

/* ---- receiving ---- */

/* Forgets the sender's last round, and all that have expired. */
static void reports_forget(struct report_table *table, const struct leat_wire_header *sender,
                           uint64_t now_ns)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < table->heard_count; i++) {
        const struct node_report *report = &table->heard[i];
        if (report_is_current(report, now_ns) &&
            (report->from_node != sender->from_node || report->from_worker != sender->worker))
            table->heard[kept++] = *report;
    }
    table->heard_count = kept;
}

void reports_take(struct log_table *logs, unsigned index, const struct leat_wire_view *view)
{
    struct report_table *table = &logs->reports;
    const struct leat_wire_header *header = view->header;
    const struct leat_wire_report *report = view->body;
    const struct leat_wire_replica *replicas = (const void *)view->payload;
    if (report->to_incarnation != logs->env->incarnation) {
        logs->env->drops[LEAT_WIRE_DROP_INCARNATION]++;
        return;
    }
    if (!peers_take_once(logs->peers, &logs->peers->all[index].links[header->worker], header))
        return;
    if (report->first == 0)
        reports_forget(table, header, logs->env->now_ns);
    for (uint32_t i = 0;
         i < view->payload_bytes / sizeof(*replicas) && table->heard_count < NODE_REPORTS_MAX; i++)
        table->heard[table->heard_count++] = (struct node_report){.replica = replicas[i],
                                                                  .heard_ns = logs->env->now_ns,
                                                                  .from_node = header->from_node,
                                                                  .from_worker = header->worker};
}
