/* SPDX-License-Identifier: Apache-2.0
 *
 * See usage.h.
 */
#include <string.h>

#include "base/crc.h"

#include "logs.h"

#define USAGE_AGAIN_NS       1000000000u
#define MIB_BITS             20u
#define SPACE_CLEARED_AS_ONE 32u /* logs' figures, for the cost of adding one copy */

/* ---- this node ---- */

static uint64_t usage_of_log(const struct node_log *log)
{
    uint64_t bytes = log_is_cache(log) ? 0 : leat_storage_bytes_held(log->env->storage, log->index);
    return bytes > log->shape.segment_bytes ? (uint64_t)log->id << 32 | bytes >> MIB_BITS : 0;
}

void usage_visit(const struct log_table *logs, uint32_t index)
{
    struct usage_worker *own = &logs->usage->workers[logs->env->number];
    const struct node_log *log = logs->all[index];
    uint64_t word = log ? usage_of_log(log) : 0, bit = UINT64_C(1) << index % 64;
    uint64_t listed = atomic_load_explicit(&own->listed[index / 64], memory_order_relaxed);
    atomic_store_explicit(&own->copies[index], word, memory_order_relaxed);
    atomic_store_explicit(&own->listed[index / 64], word != 0 ? listed | bit : listed & ~bit,
                          memory_order_relaxed);
    if (!log)
        return;
    if (log->shape.segment_bytes > own->round_segment_bytes)
        own->round_segment_bytes = log->shape.segment_bytes;
    own->round_has_damage |= log->core.is_voter && (log->core.damaged || log->core.diverged);
}

static void usage_end_round(struct usage_worker *own)
{
    own->segment_bytes = own->round_segment_bytes;
    own->has_damage = own->round_has_damage;
    own->round_segment_bytes = 0;
    own->round_has_damage = false;
}

static void usage_measure(struct log_table *logs)
{
    struct usage_worker *own = &logs->usage->workers[logs->env->number];
    atomic_store_explicit(&own->count, logs->count, memory_order_relaxed);
    logs->env->disk.segment_bytes = own->segment_bytes;
    verdict_renew(logs->env);
    uint32_t verdict = logs->env->disk.flags;
    bool lags = verdict_delays_last(&logs->env->disk.delays, logs->env->now_ns);
    atomic_store_explicit(&own->flags,
                          (verdict & LEAT_FITNESS_DISK_FULL ? LEAT_DISK_FULL : 0U) |
                              (verdict & LEAT_FITNESS_DISK_STUCK ? LEAT_DISK_STUCK : 0U) |
                              (verdict & LEAT_FITNESS_DISK_SLOW ? LEAT_DISK_SLOW : 0U) |
                              (own->has_damage ? LEAT_DISK_DAMAGED : 0U) |
                              (lags ? LEAT_DISK_LAGS : 0U),
                          memory_order_relaxed);
}

/* Of 64 logs, most of which hold one segment and are not listed. */
static void usage_gather_group(struct usage_node *own, const struct usage_worker *worker,
                               uint32_t first)
{
    uint64_t left = atomic_load_explicit(&worker->listed[first / 64], memory_order_relaxed);
    for (; left != 0 && own->count < NODE_LOGS_MAX; left &= left - 1) {
        uint64_t word = atomic_load_explicit(
            &worker->copies[first + (uint32_t)__builtin_ctzll(left)], memory_order_relaxed);
        if (word != 0)
            own->copies[own->count++] =
                (struct leat_wire_copy){(uint32_t)(word >> 32), (uint32_t)word};
    }
}

static void usage_gather(const struct log_table *logs)
{
    struct usage_node *own = &logs->usage->own;
    uint64_t room_bytes = leat_storage_room_bytes(logs->env->storage);
    own->node_id = logs->env->config->node_id;
    own->count = 0;
    own->disk = (struct node_disk){.free_bytes = room_bytes >> MIB_BITS << MIB_BITS,
                                   .total_bytes = leat_storage_disk_bytes(logs->env->storage)};
    own->disk.is_known = room_bytes != 0 && own->disk.total_bytes != 0;
    for (uint32_t number = 0; number < logs->env->config->worker_count; number++) {
        const struct usage_worker *worker = &logs->usage->workers[number];
        uint32_t count = atomic_load_explicit(&worker->count, memory_order_relaxed);
        own->disk.flags |= atomic_load_explicit(&worker->flags, memory_order_relaxed);
        for (uint32_t first = 0; first < count; first += 64)
            usage_gather_group(own, worker, first);
    }
}

/* ---- messages ---- */

static void usage_send(const struct log_table *logs, unsigned index, struct leat_wire_usage usage)
{
    const struct usage_node *own = &logs->usage->own;
    uint32_t room = (path_datagram_bytes(logs->peers, index) -
                     (uint32_t)(sizeof(struct leat_wire_header) + sizeof(usage))) /
                    (uint32_t)sizeof(own->copies[0]);
    usage.to_incarnation = logs->peers->all[index].links[0].incarnation;
    logs->usage->told[index] = usage.to_incarnation;
    do {
        struct leat_wire_header header;
        uint32_t count = own->count - usage.first < room ? own->count - usage.first : room;
        peers_header(logs->peers, index, LEAT_WIRE_USAGE, &header);
        header.version = LEAT_WIRE_VERSION_RELAY;
        peers_send_link(logs->peers, index, 0, &header, &usage, sizeof(usage),
                        own->copies + usage.first, count * (uint32_t)sizeof(own->copies[0]));
        usage.first = (uint16_t)(usage.first + count);
    } while (usage.first < own->count);
}

void usage_tick(struct log_table *logs, bool ends_round)
{
    struct usage_table *table = logs->usage;
    const struct usage_node *own = &table->own;
    if (ends_round)
        usage_end_round(&table->workers[logs->env->number]);
    usage_measure(logs);
    if (logs->env->number != 0)
        return;
    usage_gather(logs);
    struct leat_wire_usage usage = {
        .free_bytes = own->disk.free_bytes,
        .total_bytes = own->disk.is_known ? own->disk.total_bytes : 0,
        .flags = own->disk.flags & ~(uint32_t)LEAT_DISK_SYMPTOMS,
        .count = (uint16_t)own->count,
    };
    uint32_t crc = leat_crc32c(leat_crc32c(0, &usage, sizeof(usage)), own->copies,
                               own->count * sizeof(own->copies[0]));
    usage.flags = own->disk.flags; /* no decision waits for a symptom, so it causes no message */
    if (crc != table->sent_crc || logs->env->now_ns - table->sent_ns >= USAGE_AGAIN_NS) {
        memset(table->told, 0, sizeof(table->told));
        table->sent_crc = crc;
        table->sent_ns = logs->env->now_ns;
    }
    for (unsigned i = 0; i < logs->peers->count; i++) {
        const struct node_peer *peer = &logs->peers->all[i];
        /* Its probe shows that it knows this node, and will not drop the message. */
        if (peer->feature_level != 0 && peer->links[0].known && peers_is_live(logs->peers, peer) &&
            table->told[i] != peer->links[0].incarnation)
            usage_send(logs, i, usage);
    }
}

void usage_take(struct log_table *logs, unsigned peer, const struct leat_wire_view *view)
{
    const struct leat_wire_usage *usage = view->body;
    struct usage_node *node = &logs->usage->peers[peer];
    if (logs->env->number != 0 || view->header->worker != 0) {
        logs->env->drops[LEAT_WIRE_DROP_WORKER]++;
        return;
    }
    if (usage->to_incarnation != logs->env->incarnation) {
        logs->env->drops[LEAT_WIRE_DROP_INCARNATION]++;
        return;
    }
    if (!peers_take_once(logs->peers, &logs->peers->all[peer].links[0], view->header))
        return;
    if (node->node_id != view->header->from_node ||
        node->incarnation != view->header->from_incarnation)
        node->count = 0;
    if (usage->count > node->count) /* a part may be lost */
        memset(node->copies + node->count, 0,
               (usage->count - node->count) * sizeof(node->copies[0]));
    node->node_id = view->header->from_node;
    node->incarnation = view->header->from_incarnation;
    node->disk = (struct node_disk){.is_known = usage->total_bytes != 0,
                                    .flags = usage->flags,
                                    .free_bytes = usage->free_bytes,
                                    .total_bytes = usage->total_bytes};
    node->count = usage->count;
    memcpy(node->copies + usage->first, view->payload, view->payload_bytes);
}

/* ---- questions ---- */

/* NULL: this node, or one that is not heard. */
static const struct node_peer *usage_peer(const struct peer_table *peers, uint32_t node_id)
{
    int member = node_id != 0 ? peers_member_of(peers, node_id) : -1;
    if (member < 0 || member == peers->env->self)
        return NULL;
    const struct node_peer *peer = &peers->all[peers->of_member[member]];
    return peers_is_live(peers, peer) ? peer : NULL;
}

/* NULL: the node has not reported in its present incarnation, or is not heard. */
static const struct usage_node *usage_node(const struct log_table *logs, uint32_t node_id)
{
    if (node_id == logs->env->config->node_id)
        return &logs->usage->own;
    const struct node_peer *peer = usage_peer(logs->peers, node_id);
    const struct usage_node *node = peer ? &logs->usage->peers[peer - logs->peers->all] : NULL;
    return node && node->node_id == node_id && node->incarnation == peer->links[0].incarnation
               ? node
               : NULL;
}

struct node_disk usage_disk(const struct log_table *logs, uint32_t node_id)
{
    const struct usage_node *node = usage_node(logs, node_id);
    const struct node_peer *peer = usage_peer(logs->peers, node_id);
    if (node || !peer)
        return node ? node->disk : (struct node_disk){0};
    struct node_disk disk = {.is_awaited = true};
    for (unsigned other = 0; other < peer->worker_count; other++)
        disk.flags |= peer->links[other].no_space ? LEAT_DISK_FULL : 0U;
    return disk;
}

/* `row` is -1 in a cluster without a node table. */
static void space_add_copy(struct node_space *space, const struct node_catalogue *catalogue,
                           struct leat_wire_copy copy, int row)
{
    const struct leat_catalogue_row *log = catalogue_find(catalogue, copy.log_id);
    uint64_t bytes = (uint64_t)copy.size_mib << MIB_BITS;
    if (!log || bytes == 0)
        return;
    size_t index = (size_t)(log - catalogue->rows);
    const struct leat_placement_row *placement = &catalogue->placements[index];
    uint64_t bit = row >= 0 ? node_bit((unsigned)row) : 0;
    if (bytes > space->log_bytes[index])
        space->log_bytes[index] = bytes;
    if (row < 0 || (placement_nodes(placement, placement->settled) & bit))
        return;
    if (placement_nodes(placement, placement->target) & bit) {
        space->free_bytes[row] += bytes;
    } else {
        space->mirror_bytes[row] += bytes;
        space->mirrors[index] |= bit;
        if (space->mirrored_bytes[index] == 0 || bytes < space->mirrored_bytes[index])
            space->mirrored_bytes[index] = bytes;
    }
}

/* Adds up to `count` of the node's copies, from `first` on. True: those were its last. */
static bool space_add_node(struct node_space *space, const struct node_catalogue *catalogue,
                           const struct usage_node *node, uint32_t first, uint32_t count)
{
    if (!node || !node->disk.is_known)
        return true;
    int row = catalogue_node(catalogue, node->node_id);
    if (row >= 0 && first == 0) {
        space->known |= node_bit((unsigned)row);
        space->free_bytes[row] = node->disk.free_bytes;
        space->total_bytes[row] = node->disk.total_bytes;
    }
    for (; first < node->count && count > 0; first++, count--)
        space_add_copy(space, catalogue, node->copies[first], row);
    return first >= node->count;
}

/* The logs of a topic that is being judged come behind the catalogue's, and find zeros. True: all
 * are cleared. */
static bool space_clear_logs(struct node_space *space, uint64_t most)
{
    size_t count = space->log_count < most ? space->log_count : most;
    space->log_count -= (uint32_t)count;
    memset(space->log_bytes + space->log_count, 0, count * sizeof(uint64_t));
    memset(space->mirrors + space->log_count, 0, count * sizeof(uint64_t));
    memset(space->mirrored_bytes + space->log_count, 0, count * sizeof(uint64_t));
    return space->log_count == 0;
}

bool usage_space_step(const struct log_table *logs, const struct node_catalogue *catalogue,
                      struct space_cursor *cursor, uint32_t rows, struct node_space *space)
{
    if (!cursor->is_cleared) {
        cursor->is_cleared = space_clear_logs(space, (uint64_t)rows * SPACE_CLEARED_AS_ONE);
        if (cursor->is_cleared) {
            memset(space, 0, offsetof(struct node_space, log_bytes));
            space->log_count = catalogue->count;
        }
        return false;
    }
    const struct usage_node *node =
        cursor->node == 0 ? &logs->usage->own
                          : usage_node(logs, logs->peers->all[cursor->node - 1].node_id);
    bool has_ended = space_add_node(space, catalogue, node, cursor->next_copy, rows);
    cursor->next_copy = has_ended ? 0 : cursor->next_copy + rows;
    cursor->node += has_ended;
    return cursor->node > logs->peers->count;
}

void usage_space(const struct log_table *logs, const struct node_catalogue *catalogue,
                 struct node_space *ret_space)
{
    struct space_cursor cursor = {0};
    while (!usage_space_step(logs, catalogue, &cursor, UINT32_MAX, ret_space))
        continue;
}
