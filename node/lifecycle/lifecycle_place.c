/* SPDX-License-Identifier: Apache-2.0
 *
 * The lifecycle thread's part in placement. Its catalogue is never older than the node's start
 * (MB7). Tests: tests/sim/, tests/system/changes/test_placement.py.
 */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "arena_history.h"
#include "lifecycle_private.h"

#include "locality.h"

#define REPORT_RETRY_NS 100000000u
#define EVICT_AFTER_NS  200000000u /* a command that used a mirror may be followed by another */

struct log_placement life_placement(const struct node_lifecycle *life, uint32_t index)
{
    if (!catalogue_has_nodes(&life->catalogue))
        return (struct log_placement){0};
    return placement_resolve(&life->catalogue, &life->catalogue.placements[index]);
}

bool life_is_member(const struct node_lifecycle *life)
{
    if (!catalogue_has_nodes(&life->catalogue))
        return true;
    int row = catalogue_node(&life->catalogue, life->config->node_id);
    return row >= 0 &&
           leat_uuid_equal(&life->catalogue.nodes[row].disk, &life->workers[0]->env.node);
}

/* ---- mirrors ---- */

bool life_has_room(const struct node_lifecycle *life, uint64_t arena_bytes)
{
    for (uint32_t i = 0; i < life->running_count; i++)
        arena_bytes += life->running[i].arena_bytes *
                       (life->running[i].stand_in || life->running[i].is_interim ? 2 : 1);
    return arena_bytes <= life->workers[0]->env.arena_budget_bytes;
}

static bool life_is_mirror(const struct node_lifecycle *life, const struct life_running *running)
{
    return running->log_id != 0 && running->placement.leader_id != 0 && !running->stand_in &&
           placement_name(&running->placement, life->config->node_id) == LEAT_NAME_MIRROR;
}

/* Of the workers in this mask, the mirror that has been without clients for longest; NULL: every
 * mirror has some. */
static const struct life_running *life_spare_mirror(const struct node_lifecycle *life,
                                                    uint32_t workers, uint64_t *ret_unused_ns)
{
    const struct life_running *oldest = NULL;
    *ret_unused_ns = UINT64_MAX;
    for (uint32_t i = 0; i < life->running_count; i++) {
        const struct life_running *running = &life->running[i];
        uint64_t unused_ns =
            atomic_load_explicit(&running->log->group.unused_ns, memory_order_relaxed);
        if ((workers >> running->worker & 1) && life_is_mirror(life, running) && unused_ns != 0 &&
            unused_ns < *ret_unused_ns) {
            oldest = running;
            *ret_unused_ns = unused_ns;
        }
    }
    return oldest;
}

bool life_has_place(const struct node_lifecycle *life, uint32_t worker)
{
    return life->worker_logs[worker] < leat_storage_logs_max(life->workers[worker]->env.storage);
}

bool life_makes_place(struct node_lifecycle *life, uint32_t worker)
{
    uint64_t unused_ns;
    uint32_t bit = 1u << worker;
    if (!catalogue_has_nodes(&life->catalogue) || life_has_place(life, worker))
        return false;
    if (!(life->wanted_workers & bit) && life_spare_mirror(life, bit, &unused_ns))
        life->wanted_workers |= bit;
    return life->wanted_workers & bit;
}

const struct life_running *life_victim(const struct node_lifecycle *life, uint64_t now_ns)
{
    uint64_t unused_ns;
    if (!catalogue_has_nodes(&life->catalogue))
        return NULL;
    uint32_t workers = life_has_room(life, life->wanted_bytes) ? life->wanted_workers : UINT32_MAX;
    const struct life_running *spare =
        workers != 0 ? life_spare_mirror(life, workers, &unused_ns) : NULL;
    return spare && now_ns >= unused_ns + EVICT_AFTER_NS ? spare : NULL;
}

bool life_wants(struct node_lifecycle *life, uint32_t index)
{
    const struct leat_catalogue_row *row = &life->catalogue.rows[index];
    if (!catalogue_has_nodes(&life->catalogue))
        return row->log_id >= 2;
    const struct log_placement placement = life_placement(life, index);
    if (placement_name(&placement, life->config->node_id) != LEAT_NAME_MIRROR)
        return true;
    uint32_t worker = row->log_id % life->config->worker_count;
    struct node_parked *parked = life->workers[worker]->parked;
    for (unsigned i = 0; i < NODE_PARKED_MAX && life->has_waiters; i++) {
        if (atomic_load_explicit(&parked[i].wanted_log, memory_order_relaxed) != row->log_id)
            continue;
        uint64_t unused_ns;
        bool gets_place = life_has_place(life, worker) || life_makes_place(life, worker);
        if ((gets_place && life_has_room(life, leat_row_memory_bytes(row))) ||
            running_find(life, row->log_id) != UINT32_MAX)
            return true;
        life->wanted_bytes = leat_row_memory_bytes(row);
        if (!gets_place || !life_spare_mirror(life, UINT32_MAX, &unused_ns))
            atomic_store_explicit(&parked[i].refused_log, row->log_id, memory_order_relaxed);
    }
    return false;
}

bool life_has_waiters(const struct node_lifecycle *life)
{
    for (uint32_t w = 0; w < life->config->worker_count; w++) {
        for (unsigned i = 0; i < NODE_PARKED_MAX; i++) {
            if (atomic_load_explicit(&life->workers[w]->parked[i].wanted_log,
                                     memory_order_relaxed) != 0)
                return true;
        }
    }
    return false;
}

bool life_is_idle_mirror(const struct node_lifecycle *life, const struct life_running *running,
                         uint64_t now_ns)
{
    return life_is_mirror(life, running) &&
           log_is_unused(atomic_load_explicit(&running->log->group.unused_ns, memory_order_relaxed),
                         now_ns, life->config);
}

static bool life_wants_cache(const struct node_lifecycle *life, const struct life_running *running)
{
    if (!life_is_mirror(life, running))
        return false;
    int row = catalogue_node(&life->catalogue, life->config->node_id);
    return life->config->placement.mirrors == LEAT_MIRRORS_CACHE ||
           (row >= 0 && leat_node_is_client(&life->catalogue.nodes[row]));
}

static void life_make_cache(struct node_log *log)
{
    log->group.is_cache = true;
    log_dma_close(&log->arena); /* a cache never leads */
    log->arena.header->flags |= LEAT_ARENA_CACHE;
    node_arena_unlink(&log->arena);
}

void life_choose_kind(const struct node_lifecycle *life, struct node_log *log,
                      struct life_running *running)
{
    running->is_cache = running->is_interim || life_wants_cache(life, running);
    if (running->is_cache)
        life_make_cache(log);
}

bool life_prepare_stand_in(struct node_lifecycle *life, struct life_running *running,
                           const struct leat_catalogue_row *row, char *error, unsigned error_bytes)
{
    struct node_worker *worker = life->workers[running->worker];
    if (!life_has_room(life, running->arena_bytes) || !life_has_place(life, running->worker)) {
        life->wanted_bytes = running->arena_bytes;
        (void)life_makes_place(life, running->worker);
        snprintf(error, error_bytes, "no room in memory.budget or among a worker's logs");
        return false;
    }
    locality_enter(life->config, running->worker);
    struct node_log *log = log_new(&worker->logs);
    snprintf(error, error_bytes, "out of memory");
    if (log) {
        log->arena.is_second = true;
        log->stand_in.replica = running->log;
    }
    int rc = log ? log_prepare(log, worker, &life->boot, row, error, error_bytes) : LEAT_ENOMEM;
    locality_leave();
    if (!log)
        return false;
    if (rc != LEAT_OK) {
        unlink(log->arena.path);
        log_free(log);
        return false;
    }
    life_make_cache(log);
    running->stand_in = log;
    life->worker_logs[running->worker]++;
    return true;
}

void life_free_stand_in(struct node_lifecycle *life, struct life_running *running)
{
    log_free(running->stand_in);
    running->stand_in = NULL;
    running->stands_in = false;
    life->worker_logs[running->worker]--;
}

bool life_hears_of_stand_ins(struct node_lifecycle *life)
{
    uint32_t before = life->stand_in_changes;
    life->stand_in_changes = 0;
    for (uint32_t w = 0; w < life->config->worker_count; w++)
        life->stand_in_changes += life->workers[w]->logs.stand_in_changes;
    life->has_stand_ins |= life->stand_in_changes != before;
    return life->stand_in_changes != before;
}

bool life_is_misfit(const struct node_lifecycle *life, const struct life_running *running)
{
    const struct node_log *log = running->log;
    if (running->stand_in)
        return running->stands_in && !log->stand_in.is_wanted;
    if (log->stand_in
            .is_wanted) /* its deletion would wait for the disk, and so would its clients */
        return false;
    if (running->is_interim) {
        if (life_aside_is_ready(life, running->log_id))
            return true;
        if (!life_is_mirror(life, running))
            return log_is_unused(atomic_load_explicit(&log->group.unused_ns, memory_order_relaxed),
                                 leat_clock_monotonic_ns(), life->config);
    }
    if (running->placement.leader_id == 0)
        return false;
    bool wants_cache = life_wants_cache(life, running);
    if (running->is_cache != wants_cache)
        return true;
    return wants_cache && atomic_load_explicit(&log->group.unused_ns, memory_order_relaxed) != 0 &&
           (__atomic_load_n(&log->arena.header->flags, __ATOMIC_RELAXED) & LEAT_ARENA_DIVERGED);
}

/* ---- reports ---- */

/* False: the node table describes this node as it is, or belongs to another disk. */
static bool report_description(struct node_lifecycle *life,
                               struct leat_cluster_request *ret_request)
{
    const struct node_env *env = &life->workers[0]->env;
    int index = catalogue_node(&life->catalogue, life->config->node_id);
    struct leat_node_row *own = &ret_request->node;
    if (index < 0)
        return false;
    const struct leat_node_row *row = &life->catalogue.nodes[index];
    if (recovery_disk_version(&env->node, row->node_id) >
        recovery_disk_version(&row->disk, row->node_id))
        return false; /* CN4: log 0 is about to get this disk */
    if (!leat_uuid_is_zero(&row->disk) && !life_is_member(life)) {
        if (!life->refused_disk)
            logger_line(life->out, LEAT_LOG_ERROR,
                        "node %u has joined with another data directory than %s: this one takes no "
                        "replicas; run "
                        "'leat node replace %u' and format with the new token",
                        row->node_id, life->config->data_dir, row->node_id);
        life->refused_disk = true;
        return false;
    }
    ret_request->operation = LEAT_CLUSTER_DESCRIBE;
    peers_describe(life->config, env->self, own);
    own->disk = env->node;
    if (leat_storage_logs_max(env->storage) > LEAT_LOGS_FEW)
        own->worker_logs = leat_storage_logs_max(env->storage);
    own->budget_mib = (uint32_t)(env->arena_budget_bytes >> 20);
    if (own->rack[0] == 0) /* it keeps the one that it was added with */
        memcpy(own->rack, row->rack, sizeof(own->rack));
    return !life_is_member(life) || row->budget_mib != own->budget_mib ||
           row->worker_count != own->worker_count || row->worker_logs != own->worker_logs ||
           memcmp(&row->address, &own->address, sizeof(own->address)) != 0 ||
           memcmp(row->rack, own->rack, sizeof(own->rack)) != 0;
}

static bool report_move(struct node_lifecycle *life, struct leat_cluster_request *ret_request)
{
    for (uint32_t i = 0; i < life->running_count && life->has_moves; i++) {
        uint32_t at = (life->report_from + i) % life->running_count;
        const struct life_running *running = &life->running[at];
        uint32_t version = running->placement.version;
        if (!running->placement.moving || atomic_load_explicit(&running->log->group.settled_version,
                                                               memory_order_relaxed) != version)
            continue;
        const struct leat_placement_row *row =
            catalogue_placement(&life->catalogue, running->log_id);
        if (!row || !row->moving || row->version != version)
            continue;
        *ret_request = (struct leat_cluster_request){
            .operation = LEAT_CLUSTER_MOVED, .log_id = running->log_id, .version = version};
        life->report_from = at + 1;
        return true;
    }
    return false;
}

/* CT4: the other nodes may have been rolled back with this one. */
static bool needs_new_histories(const struct node_lifecycle *life)
{
    bool was_restored = false;
    for (uint32_t w = 0; w < life->config->worker_count; w++)
        was_restored |= life->workers[w]->env.was_restored;
    return was_restored && catalogue_has_labels(&life->catalogue);
}

struct leat_history life_history(const struct node_lifecycle *life, uint32_t index)
{
    bool is_renewed = life->renewed_version != 0 && life->version >= life->renewed_version;
    return is_renewed || !needs_new_histories(life)
               ? forks_history(&life->forks, &life->catalogue, index)
               : history_pending;
}

/* A request without an operation asks for new history ids. */
static bool report_start(struct node_lifecycle *life, const struct leat_cluster_request *request)
{
    struct node_command *command = &life->report[life->reports];
    *command = (struct node_command){
        .kind = NODE_COMMAND_CHANGE, .uid = NODE_ADMIN_OPERATOR, .cluster = *request};
    if (request->operation == 0)
        command->topic.operation = LEAT_TOPIC_NEW_HISTORY;
    if (leat_uuid_random(&command->change.request) != LEAT_OK ||
        !node_commands_push(&life->workers[0]->commands[NODE_QUEUE_LIFECYCLE], command))
        return false;
    life->reports++;
    return true;
}

static void reports_settle(struct node_lifecycle *life)
{
    for (; life->reports > 0; life->reports--) {
        const struct node_command *command = &life->report[life->reports - 1];
        if (!atomic_load_explicit(&command->done, memory_order_acquire))
            return;
        if (command->topic.operation != 0 && command->error == LEAT_OK) {
            life->renewed_version = atomic_load(&life->workers[0]->catalogue.version);
            life->left = true;
        }
        if (command->cluster.operation == LEAT_CLUSTER_UPGRADE && command->error == LEAT_EINVAL) {
            static struct logger_rate rate;
            logger_limited(life->out, &rate, leat_clock_monotonic_ns(), LEAT_LOG_WARNING,
                           "the leader of log 0 runs 0.6.0, and does not raise the feature level "
                           "to %u while a node is down: start every node",
                           LEAT_FEATURE_LEVEL_FLOOR);
        }
        if (command->error != LEAT_OK)
            life->report_ns = leat_clock_monotonic_ns() + REPORT_RETRY_NS;
    }
}

void life_tell_leader(struct node_lifecycle *life)
{
    struct leat_cluster_request request = {0};
    if (life->reports > 0) {
        reports_settle(life);
        return; /* the catalogue is taken again first */
    }
    if (leat_clock_monotonic_ns() < life->report_ns)
        return;
    if (life->catalogue.feature_level < LEAT_FEATURE_LEVEL_FLOOR) {
        /* A leader of 0.6.0 raises only when it is asked. The count overrides its old clients. */
        report_start(life, &(struct leat_cluster_request){.operation = LEAT_CLUSTER_UPGRADE,
                                                          .version = LEAT_FEATURE_LEVEL_FLOOR,
                                                          .count = 1});
        return;
    }
    if (report_description(life, &request)) {
        report_start(life, &request);
        return;
    }
    while (life->reports < LIFE_REPORTS && report_move(life, &request)) {
        bool is_first_again = life->reports > 0 && life->report[0].cluster.log_id == request.log_id;
        if (is_first_again || !report_start(life, &request))
            return;
    }
    if (life->reports == 0 && life->renewed_version == 0 && needs_new_histories(life))
        report_start(life, &(struct leat_cluster_request){0});
}
