/* SPDX-License-Identifier: Apache-2.0
 *
 * Which logs a worker has, and which of them a pass goes over. A log is woken by whatever touches
 * it (a packet, a completion, a client, a command) and stays active while it has something to do;
 * then it sleeps until its core's deadline. So a pass costs what is busy, not what exists.
 *
 * Deadlines lie in one array, in groups. A group is read when its lowest may have come, about once
 * per election timeout. Worker's thread. Tests: tests/system/.
 */
#include <string.h>

#include "base/assert.h"
#include "logs.h"
#include "storage/blocks.h"

#define WAKES_MAX                                                                                  \
    LEAT_TABLE_SIZE(16u, 2u) /* by deadlines in a pass, which must receive their answers */

#define REST_BYTES_MIN   16384u /* on their way to disks; for less a worker keeps looking */
#define REST_NS_PER_BYTE 4u
#define REST_NS_MIN      100000u
#define REST_NS_MAX      1000000u
#define REST_MEMORY_NS   1000000000u /* after a replicated append rests are short for so long */

/* ---- by id: open addressing, index + 1 or 0 ---- */

static uint32_t place_of(uint32_t log_id)
{
    return (log_id * 0x9e3779b1u >> 16) & (NODE_PLACES - 1);
}

static uint32_t place_find(const struct log_table *logs, uint32_t log_id)
{
    uint32_t place = place_of(log_id);
    while (logs->places[place] != 0 && logs->all[logs->places[place] - 1]->id != log_id)
        place = (place + 1) & (NODE_PLACES - 1);
    return place;
}

/* The entries behind it are entered again, so that no search ends at the hole. */
static void place_free(struct log_table *logs, uint32_t place)
{
    logs->places[place] = 0;
    for (place = (place + 1) % NODE_PLACES; logs->places[place] != 0;
         place = (place + 1) % NODE_PLACES) {
        uint16_t entry = logs->places[place];
        logs->places[place] = 0;
        logs->places[place_find(logs, logs->all[entry - 1]->id)] = entry;
    }
}

struct node_log *worker_log(const struct log_table *logs, uint32_t log_id)
{
    uint16_t index = logs->places[place_find(logs, log_id)];
    return index ? logs->all[index - 1] : NULL;
}

void worker_hide_log(struct log_table *logs, struct node_log *log)
{
    LEAT_ASSERT(worker_log(logs, log->id) == log);
    place_free(logs, place_find(logs, log->id));
}

void worker_show_log(struct log_table *logs, struct node_log *log)
{
    LEAT_ASSERT(logs->all[log->index] == log && !worker_log(logs, log->id));
    logs->places[place_find(logs, log->id)] = (uint16_t)(log->index + 1);
    logs->led_changed = true; /* peers may have named it in their sets already */
    worker_wake(log);
}

void worker_add_log(struct log_table *logs, struct node_log *log)
{
    LEAT_ASSERT(log->index < NODE_LOGS_MAX && !logs->all[log->index]);
    logs->all[log->index] = log;
    while (log->index >= logs->count) /* a log with a lower index may still be in creation */
        logs->due_ns[logs->count++] = UINT64_MAX;
    logs->due_ns[log->index] = UINT64_MAX;
    logs->group_due_ns[log->index / NODE_DUE_GROUP] = logs->due_next_ns = 0;
    worker_show_log(logs, log);
}

void worker_remove_log(struct log_table *logs, struct node_log *log)
{
    LEAT_ASSERT(logs->all[log->index] == log);
    worker_hide_log(logs, log);
    logs->all[log->index] = NULL;
    logs_note_reign(log, 0);
    logs->due_ns[log->index] = UINT64_MAX;
    for (uint32_t i = 0; i < logs->active_count; i++) {
        if (logs->active[i] == log)
            logs->active[i] = logs->active[--logs->active_count];
    }
    if (!log->active)
        logs->awaited_bytes -= log->awaited_bytes;
    log->awaited_bytes = 0;
    log->active = false;
}

/* ---- what a pass goes over ---- */

/* What clients wait for to be durable: on a majority's disks where the log leads, else on its own.
 */
static uint64_t log_awaited_bytes(const struct node_log *log)
{
    const struct leat_core *core = &log->core;
    uint64_t durable = core->role == LEAT_LEADER ? core->commit_d : core->durable_pos;
    return log->durable_wanted > durable ? log->durable_wanted - durable : 0;
}

/* Not where somebody waits for memory only, for whom a sleep is long; nor one of several workers,
 * which bring each other what clients wait for. */
uint64_t logs_rest_ns(const struct log_table *logs)
{
    if (logs->awaited_bytes < REST_BYTES_MIN || logs->active_count > 0 ||
        logs->env->config->worker_count > 1 || worker_awaits_memory(logs->env))
        return 0;
    if (logs->env->now_ns - logs->env->memory_ns < REST_MEMORY_NS)
        return REST_NS_MIN;
    uint64_t rest_ns = logs->awaited_bytes * REST_NS_PER_BYTE;
    if (rest_ns > REST_NS_MAX)
        rest_ns = REST_NS_MAX;
    if (rest_ns > logs->env->config->heartbeat_ns / 4)
        rest_ns = logs->env->config->heartbeat_ns / 4;
    return rest_ns > REST_NS_MIN ? rest_ns : REST_NS_MIN;
}

/* Sessions that nobody uses end, and what is too old goes. */
static bool log_looks_after_itself(const struct node_log *log)
{
    return log->core.role == LEAT_LEADER &&
           (log->tail.sessions->count > 0 || log->retention.bytes > 0 || log->retention.ns > 0 ||
            log->retention.tier_flags != 0 || log->group.changes || log->parts.are_present);
}

void worker_put_to_sleep(struct node_log *log, uint64_t due_ns)
{
    LEAT_DASSERT(log->active && log->table->due_ns[log->index] == UINT64_MAX);
    log->active = false;
    log->awaited_bytes = log_awaited_bytes(log);
    log->table->awaited_bytes += log->awaited_bytes;
    if (log_looks_after_itself(log) && due_ns > log->env->now_ns + NODE_LOOK_NS)
        due_ns = log->env->now_ns + NODE_LOOK_NS;
    log->table->due_ns[log->index] = due_ns;
    log->table->sleepers[log->index].known = false;
    if (due_ns >= log->table->group_due_ns[log->index / NODE_DUE_GROUP])
        return;
    log->table->group_due_ns[log->index / NODE_DUE_GROUP] = due_ns;
    if (due_ns < log->table->due_next_ns)
        log->table->due_next_ns = due_ns;
}

void worker_catch_up(struct node_log *log)
{
    if (!log->active && log->table->spoken_ns > log->core.now_ns)
        heartbeat_catch_up(log);
}

void worker_wake(struct node_log *log)
{
    if (log->active)
        return;
    LEAT_ASSERT(log->table->active_count < NODE_LOGS_MAX);
    LEAT_DASSERT(log->table->awaited_bytes >= log->awaited_bytes);
    worker_catch_up(log);
    if (log->table->round_trip_ns != 0)
        campaign_adapt(log);
    log->active = true;
    log->table->awaited_bytes -= log->awaited_bytes;
    log->table->active[log->table->active_count++] = log;
    log->table->due_ns[log->index] = UINT64_MAX;
    log->needed_from = log_needed_from(log);
    log->leading.append_limit = log_share(log, true);
}

/* The more logs a worker has, the less often an idle one looks at its sessions and retention. */
static uint64_t log_next_look_ns(const struct node_log *log)
{
    if (!log_looks_after_itself(log))
        return UINT64_MAX;
    if (log->table->count <= NODE_LOGS_MANY || log->group.changes || log->parts.are_present ||
        log->retention.roll_to_pos != 0)
        return 0;
    return log->env->now_ns + (uint64_t)NODE_LOOK_NS * (log->table->count / (2 * NODE_LOGS_MANY));
}

static struct node_sleeper log_sleeper(const struct node_log *log)
{
    const struct leat_core *core = &log->core;
    uint64_t look_ns = log_next_look_ns(log);
    if (!leat_core_rests(core) || look_ns == 0)
        return (struct node_sleeper){.known = true};
    if (core->role == LEAT_LEADER)
        return (struct node_sleeper){.known = true,
                                     .leads = true,
                                     .look_ns = look_ns,
                                     .log_id = log->id,
                                     .followers = core->followers,
                                     .wait_ns = log->env->config->election_max_ns};
    uint64_t wait_ns = core->election_deadline_ns - core->leader_heard_ns;
    uint64_t least_ns = log->env->config->election_min_ns,
             most_ns = log->env->config->election_max_ns;
    if (wait_ns > most_ns) /* an excuse or patience counts once; and each keeps a time of its own */
        wait_ns = least_ns + wait_ns % (most_ns - least_ns + 1);
    return (struct node_sleeper){
        .known = true,
        .leader = peers_link(log->peers, log->peers->of_member[core->leader], log->id),
        .log_id = log->id,
        .term = core->term,
        .wait_ns = wait_ns};
}

/* How long the log may sleep on by what was heard meanwhile; 0: it has more to do than to listen.
 * The log itself is looked at once: a thousand that sleep are in no cache. */
static uint64_t sleeps_until_ns(struct log_table *logs, uint32_t index)
{
    struct node_sleeper *sleeper = &logs->sleepers[index];
    if (!sleeper->known)
        *sleeper = log_sleeper(logs->all[index]);
    if (sleeper->leader) {
        const struct leat_wire_led reign = {sleeper->log_id, sleeper->term};
        bool hears = logs_look_up_sets(logs)
                         ? heartbeat_names(sleeper->leader, reign, &sleeper->set_at)
                         : sleeper->leader->agreed;
        return hears ? sleeper->leader->agreed_ns + sleeper->wait_ns : 0;
    }
    if (!sleeper->leads)
        return 0;
    uint64_t heard_ns = logs->env->now_ns;
    for (uint64_t left = sleeper->followers; left != 0;) {
        unsigned i = logs->peers->of_member[leat_member_take(&left)];
        uint64_t answered_ns = peers_link(logs->peers, i, sleeper->log_id)->answered_ns;
        heard_ns = answered_ns < heard_ns ? answered_ns : heard_ns;
    }
    return heard_ns + sleeper->wait_ns < sleeper->look_ns ? heard_ns + sleeper->wait_ns
                                                          : sleeper->look_ns;
}

/* Logs that only listen are put off together, so that the group is seldom due. */
static uint64_t group_wake_due(struct log_table *logs, uint32_t first, uint32_t active_max)
{
    uint64_t next_ns = UINT64_MAX, now_ns = logs->env->now_ns;
    uint64_t soon_ns = now_ns + logs->env->config->election_min_ns / 2;
    /* A pass may stop within the group, so each begins elsewhere. */
    uint32_t turn =
        logs->count > NODE_LOGS_MANY ? (uint32_t)(now_ns * UINT64_C(0x9e3779b97f4a7c15) >> 40) : 0;
    for (uint32_t step = 0; step < NODE_DUE_GROUP; step++) {
        uint32_t i = first + (turn + step) % NODE_DUE_GROUP;
        if (i >= logs->count && turn == 0)
            break;
        if (i >= logs->count)
            continue;
        if (logs->active_count >= active_max)
            return now_ns;
        if (logs->due_ns[i] <= now_ns || (logs->due_ns[i] <= soon_ns && logs->sleepers[i].known)) {
            uint64_t due_ns = sleeps_until_ns(logs, i);
            if (due_ns > logs->due_ns[i])
                logs->due_ns[i] = due_ns;
            if (logs->due_ns[i] <= now_ns && logs->count > NODE_LOGS_MANY) {
                worker_catch_up(logs->all[i]);
                logs->due_ns[i] = campaign_delay_ns(logs->all[i]);
            }
            if (logs->due_ns[i] <= now_ns)
                worker_wake(logs->all[i]);
        }
        if (logs->due_ns[i] < next_ns)
            next_ns = logs->due_ns[i];
    }
    return next_ns;
}

__attribute__((noinline)) static void groups_wake_due(struct log_table *logs)
{
    uint32_t count = (logs->count + NODE_DUE_GROUP - 1) / NODE_DUE_GROUP;
    uint32_t wakes = logs->count > NODE_LOGS_MANY ? WAKES_MAX : NODE_STEP_LOGS;
    uint32_t group = logs->due_group, groups_left = count, skips_most = count;
    /* Heartbeats come back late: retransmissions and campaigns would only lengthen the queues. */
    if (logs->env->now_ns < logs->congested_ns) {
        if (logs->env->now_ns < logs->wakes_due_ns) {
            logs->due_next_ns = logs->wakes_due_ns;
            return;
        }
        logs->wakes_due_ns = logs->env->now_ns + logs->env->config->heartbeat_ns / 3;
    } else if (logs->chore_logs < NODE_STEP_LOGS) {
        groups_left = (logs->chore_logs + 1) / 2;
        skips_most = 16 * groups_left;
        wakes = (uint32_t)min_u64(wakes, groups_left);
    }
    uint32_t active_max = logs->active_count + wakes;
    logs->due_next_ns = UINT64_MAX;
    for (uint32_t i = 0; i < count; i++) {
        group = group + 1 < count ? group + 1 : 0;
        if (logs->group_due_ns[group] <= logs->env->now_ns) {
            if (groups_left-- == 0 || i > skips_most || logs->active_count >= active_max) {
                logs->due_group = (group + count - 1) % count; /* the next pass begins here */
                logs->due_next_ns = logs->env->now_ns;
                return;
            }
            logs->group_due_ns[group] = group_wake_due(logs, group * NODE_DUE_GROUP, active_max);
            logs->due_group = group;
            if (groups_left == 0 && skips_most < count) {
                logs->due_next_ns = logs->env->now_ns;
                return;
            }
        }
        if (logs->group_due_ns[group] < logs->due_next_ns)
            logs->due_next_ns = logs->group_due_ns[group];
    }
}

void worker_wake_due(struct log_table *logs)
{
    if (logs->env->now_ns >= logs->due_next_ns)
        groups_wake_due(logs);
}

/* ---- catch-up buffers ---- */

uint8_t *worker_catchup_take(struct log_table *logs)
{
    uint32_t free_bits = ~logs->catchup_used & ((1u << NODE_CATCHUPS_MAX) - 1);
    if (free_bits == 0)
        return NULL;
    unsigned i = (unsigned)__builtin_ctz(free_bits);
    logs->catchup_used |= 1u << i;
    return logs->catchup + (size_t)i * NODE_CATCHUP_BYTES;
}

void worker_catchup_give(struct log_table *logs, uint8_t *buffer)
{
    size_t i = (size_t)(buffer - logs->catchup) / NODE_CATCHUP_BYTES;
    LEAT_ASSERT(i < NODE_CATCHUPS_MAX && (logs->catchup_used & 1u << i));
    logs->catchup_used &= ~(1u << i);
}
