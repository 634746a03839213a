/* SPDX-License-Identifier: Apache-2.0
 *
 * See cluster.h.
 */
#include "cluster.h"

#include <stdlib.h>

#include "base/system/pages.h"

#define FRAME_BYTES  32u
#define CONTROL_KEPT 24u /* records */
#define ENTRIES_MAX  (1u << 20)
#define IDLE_NS      (20 * MILLISECOND)

struct cluster cluster;

bool node_is_connected(const struct node *node)
{
    return world.now_ns >=
           greater(greater(node->cut_until_ns, node->down_until_ns), cluster.outage_until_ns);
}

uint64_t log_position(const struct log *log, uint64_t offset)
{
    if (offset == 0)
        return 0;
    const struct entry *last = &log->entries[offset - 1];
    return last->position + last->length + FRAME_BYTES;
}

void cluster_wake_all(void)
{
    for (struct leat_client *client = cluster.clients; client; client = client->next)
        system_signal(client->event);
}

void cluster_trim(enum store_log index, uint64_t position)
{
    struct log *log = &cluster.logs[index];
    uint64_t begin = log->begin;
    position -= position % SEGMENT_BYTES;
    while (begin < log->committed[LEAT_ACK_DURABLE] && log_position(log, begin + 1) <= position)
        begin++;
    if (begin == log->begin)
        return;
    if (index == STORE_IN) {
        REACH(commands_trimmed);
        cluster.on_trim(begin);
        cluster.is_full = false;
    }
    paths_reached[PATH_control_trimmed] += index == STORE_CTL;
    paths_reached[PATH_output_trimmed] += index == STORE_OUT;
    log->begin = begin;
}

void cluster_roll_back(void)
{
    struct log *log = &cluster.logs[STORE_OUT];
    uint64_t durable = log->committed[LEAT_ACK_DURABLE];
    if (log->end == durable)
        return;
    REACH(output_rolled_back);
    log->rollbacks++;
    log->end = log->committed[LEAT_ACK_REPLICATED] = log->rollback_offset = durable;
    for (struct node *node = cluster.nodes; node < cluster.nodes + NODES; node++) {
        uint64_t *seen = &node->seen[STORE_OUT][LEAT_ACK_REPLICATED];
        *seen = lesser(*seen, durable);
    }
    for (struct leat_client *client = cluster.clients; client; client = client->next) {
        for (struct append *append = client->first; append; append = append->next) {
            if (append->log == STORE_OUT && append->is_taken && append->end > durable) {
                append->result.error = LEAT_ESESSION;
                append->end = durable;
            }
        }
    }
    cluster_wake_all();
}

/* ---- the leader ---- */

static void store_entry(enum store_log index, struct entry entry)
{
    static uint64_t time_ns;
    struct log *log = &cluster.logs[index];
    REQUIRE(log->end < ENTRIES_MAX, "limit", "too many records");
    entry.position = log_position(log, log->end);
    if (entry.index == 0)
        time_ns = greater(time_ns + 1, WORLD_EPOCH_NS + world.now_ns);
    entry.time_ns = time_ns;
    paths_reached[PATH_stream_logged] +=
        index == STORE_OUT &&
        output_decode((struct span){entry.stored, entry.length}).head.tag.kind == TAG_RING_BYTES;
    if (index == STORE_IN && entry.is_message) /* every writer is the owner */
        entry.stored[offsetof(struct tagged, tag.flags)] = TAG_BY_OWNER;
    log->entries[log->end++] = entry;
    if (index == STORE_CTL)
        cluster.on_control(&entry);
}

static void take_append(struct leat_client *client, struct append *append)
{
    struct log *log = &cluster.logs[append->log];
    bool is_refused =
        append->condition != UINT64_MAX &&
        ((append->condition & ~LEAT_CHAINED) != log->end ||
         ((append->condition & LEAT_CHAINED) && client->chain_end[append->log] != log->end));
    for (uint32_t i = 0; i < append->count && !is_refused; i++)
        store_entry(append->log, append->entries[i]);
    paths_reached[PATH_condition_failed] += is_refused;
    client->chain_end[append->log] = is_refused ? UINT64_MAX : log->end;
    append->is_taken = true;
    append->end = append->result.detail = log->end;
    append->result.offset = log->end - 1;
    append->result.error = is_refused ? LEAT_ECONDITION : LEAT_OK;
}

/* At most one append is on a detour. */
static const struct append *late_append;
static uint64_t late_ns;

static void fail_append(struct append *append)
{
    append->is_taken = true;
    append->end = cluster.logs[append->log].end + random_below(4); /* later ones can pass it */
    append->result.error = LEAT_ESESSION;
    if (!late_append && one_in(2)) {
        late_append = append;
        late_ns = world.now_ns + random_below(SECOND);
    } else {
        REACH(append_lost);
    }
}

static void take_late_append(void)
{
    if (!late_append || world.now_ns < late_ns)
        return;
    REACH(append_late);
    for (uint32_t i = 0; i < late_append->count; i++)
        store_entry(late_append->log, late_append->entries[i]);
    late_append = NULL;
}

/* What a dead program has started may still arrive. Returns true if work is left. */
static bool serve_client(struct leat_client *client)
{
    bool is_late = one_in(3), has_more = false;
    for (struct append *append = client->first; append && !cluster.is_full; append = append->next) {
        if (!append->is_taken && !is_late) {
            if (world.now_ns < client->program->failing_until_ns && one_in(3))
                fail_append(append);
            else
                take_append(client, append);
            system_signal(client->event);
        }
        has_more |= !append->is_taken;
        is_late |= one_in(16);
    }
    for (enum store_log log = 0; log < STORE_LOGS; log++) {
        if (client->tails[log] == TAIL_ASKED) {
            client->tails[log] = cluster.logs[log].committed[LEAT_ACK_DURABLE];
            system_signal(client->event);
        }
    }
    return has_more;
}

static bool commit(struct log *log)
{
    uint64_t *committed = log->committed;
    if (!one_in(3))
        committed[LEAT_ACK_DURABLE] = committed[LEAT_ACK_REPLICATED];
    committed[LEAT_ACK_REPLICATED] = log->end;
    return committed[LEAT_ACK_DURABLE] < log->end;
}

static bool update_node(struct node *node)
{
    bool is_behind = false, has_moved = false;
    for (enum store_log log = 0; log < STORE_LOGS; log++) {
        if (memcmp(node->seen[log], cluster.logs[log].committed, sizeof(ends_by_level)) == 0)
            continue;
        if (node != &cluster.nodes[cluster.leader] && one_in(3)) {
            is_behind = true;
        } else {
            memcpy(node->seen[log], cluster.logs[log].committed, sizeof(ends_by_level));
            has_moved |= log == STORE_IN || log == STORE_OUT;
        }
    }
    for (struct leat_client *client = cluster.clients; client; client = client->next) {
        if (client->node == node && (has_moved || client->first))
            system_signal(client->event);
    }
    return is_behind;
}

static bool cluster_round(void)
{
    struct log *control = &cluster.logs[STORE_CTL];
    bool has_more = false;
    take_late_append();
    for (struct leat_client **link = &cluster.clients; *link;) {
        struct leat_client *client = *link;
        has_more |= node_is_connected(client->node) && serve_client(client);
        if (client->program->is_dead && one_in(2))
            *link = client->next;
        else
            link = &client->next;
    }
    for (enum store_log log = 0; log < STORE_LOGS; log++)
        has_more |= commit(&cluster.logs[log]);
    for (struct node *node = cluster.nodes; node < cluster.nodes + NODES; node++)
        has_more |= node_is_connected(node) && update_node(node);
    if (control->end > CONTROL_KEPT)
        cluster_trim(STORE_CTL, log_position(control, control->end - CONTROL_KEPT));
    return has_more;
}

static void *cluster_run(void *unused)
{
    for (;;) {
        if (world.now_ns < cluster.outage_until_ns || !cluster_round())
            system_sleep(-1, cluster.event, IDLE_NS);
        world_sleep(random_between(MILLISECOND / 20, MILLISECOND));
    }
    return unused;
}

void cluster_start(void)
{
    static struct program program;
    for (enum store_log log = 0; log < STORE_LOGS; log++)
        cluster.logs[log].entries = leat_pages_map(ENTRIES_MAX * sizeof(struct entry));
    cluster.event = world_event();
    cluster.leader = (uint32_t)random_below(NODES);
    world_spawn(&program, cluster_run, NULL);
}
