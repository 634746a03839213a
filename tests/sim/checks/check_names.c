/* SPDX-License-Identifier: Apache-2.0
 *
 * The life of one node's copy of a log: its creation, its names, its floor and its deletion (MB5 to
 * MB8, MB10). A name is judged against the simulator's own copy of log 0 (roster.h).
 */
#include "aim.h"
#include "check_private.h"
#include "copies.h"

static bool is_named(uint32_t name)
{
    return name != LEAT_NAME_MIRROR;
}

/* ---- creation and deletion ---- */

/* What the former copy had and promised is void. */
static void replica_forget(unsigned node, uint32_t log_id)
{
    struct replica *replica = &check_replicas[node][log_id];
    *replica = (struct replica){
        .birth = replica->birth + 1, .name = LEAT_NAME_MIRROR, .newest_name = replica->newest_name};
    check_words_created(node, log_id);
}

void check_names_created(unsigned node, const struct node_log *log)
{
    struct replica *replica = &check_replicas[node][log->id];
    if (replica->known)
        replica_forget(node, log->id);
    world_trace("node %u creates log %u under the name %d", node + 1, log->id, (int)log->core.name);
    replica->name = LEAT_NAME_MIRROR;
    reached.caches += log_is_cache(log);
    reached.interim_caches += log_is_cache(log) && log->arena.is_second;
    reached.mirrors += !is_named(log->core.name);
}

/* MB7, MB9: a copy goes only when the placement has dropped it. */
void check_names_deleted(unsigned node, uint32_t log_id)
{
    struct replica *replica = &check_replicas[node][log_id];
    world_trace("node %u deletes log %u", node + 1, log_id);
    if (is_named(replica->name) && roster_name(log_id, node) == replica->name &&
        !cluster.nodes[node].lost)
        world_fail("MB7", "node %u has lost its replica %u of log %u, which it is to hold",
                   node + 1, replica->name, log_id);
    reached.replicas_deleted++;
    replica->log = NULL;
    replica->role = LEAT_FOLLOWER;
    replica->deleted = true;
}

static bool is_below(uint64_t term, uint64_t position, const struct leat_run *floor)
{
    return term < floor->term || (term == floor->term && position < floor->first_pos);
}

void check_names_boot(unsigned node, uint32_t log_id, const struct node_log *log)
{
    struct replica *replica = &check_replicas[node][log_id];
    if (!log && replica->known && !replica->deleted)
        check_names_deleted(node, log_id);
    if (!log) {
        copies_forget(node, log_id);
        return;
    }
    /* Its deletion, or the creation of the next one, was interrupted. Or a cache has ended with
     * the process, and this is the replica that was created beside it (TC9). */
    if (replica->deleted || replica->is_cache)
        replica_forget(node, log_id);
    if (!replica->known)
        replica->name = LEAT_NAME_MIRROR;
    if (is_below(log->core.floor_term, log->core.floor_pos, &replica->floor))
        world_fail("MB8", "node %u comes back without its floor at %lu of log %u", node + 1,
                   (unsigned long)replica->floor.first_pos, log_id);
}

/* ---- names ---- */

/* MB7: a name is used by one copy, without a pause, and is dropped only after the placement has. */
static void rename_look(unsigned node, uint32_t log_id, uint32_t name)
{
    struct replica *replica = &check_replicas[node][log_id];
    if (name == replica->name)
        return;
    world_trace("node %u has log %u under the name %d", node + 1, log_id, (int)name);
    reached.renames += is_named(replica->name);
    if (cluster.nodes[node].lost && is_named(name) && name != LEAT_NAME_FOUNDER)
        world_fail("MB10", "node %u takes a replica of log %u on another disk than the pinned one",
                   node + 1, log_id);
    if (is_named(name) && name < replica->newest_name)
        world_fail("MB7", "node %u takes the name %u in log %u, and has given up the name %u",
                   node + 1, name, log_id, replica->newest_name - 1);
    if (is_named(replica->name) && roster_name(log_id, node) == replica->name)
        world_fail("MB7", "node %u gives up its name %u in log %u, which its placement has",
                   node + 1, replica->name, log_id);
    replica->name = name;
}

void check_names_said(unsigned node, const struct leat_message *message, uint32_t log_id)
{
    struct replica *replica = &check_replicas[node][log_id];
    if (message->kind == LEAT_MESSAGE_VOTE_REQUEST && !is_named(message->from_name))
        world_fail("MB5", "node %u campaigns with its mirror of log %u", node + 1, log_id);
    if (!replica->log || !is_named(message->from_name) ||
        message->from_name != replica->log->core.name)
        return;
    rename_look(node, log_id, message->from_name);
    replica->newest_name = message->from_name + 1;
}

/* ---- the floor ---- */

void check_floor(unsigned node, uint32_t log_id, uint64_t last_term, uint64_t memory_pos)
{
    const struct leat_run *floor = &check_replicas[node][log_id].floor;
    if (is_below(last_term, memory_pos, floor))
        world_fail("MB8",
                   "node %u supports a log %u that ends at %lu in term %lu, below its floor at %lu "
                   "in term %u",
                   node + 1, log_id, (unsigned long)memory_pos, (unsigned long)last_term,
                   (unsigned long)floor->first_pos, floor->term);
}

/* MB8: an install drops committed frames. The floor covers all of them. */
static void truncation_look(unsigned node, const struct replica *before, const struct node_log *log)
{
    const struct leat_core *core = &log->core;
    if (before->log != log || core->counters.cuts + core->counters.resets == before->cuts)
        return;
    if (core->counters.resets != before->resets && before->config->epoch > 1 &&
        core->floor_pos < min_u64(before->memory_pos, core->cut_pos))
        world_fail("MB8", "node %u installs log %u at %lu, had it to %lu, and has its floor at %lu",
                   node + 1, log->id, (unsigned long)core->cut_pos,
                   (unsigned long)before->memory_pos, (unsigned long)core->floor_pos);
    reached.floors += core->floor_pos != before->floor.first_pos;
    check_replicas[node][log->id].floor =
        (struct leat_run){.term = core->floor_term, .first_pos = core->floor_pos};
}

void check_names(unsigned node, const struct replica *before, const struct node_log *log)
{
    rename_look(node, log->id, log->core.name);
    truncation_look(node, before, log);
    if (before->installing && !log->core.installing && log->core.memory_pos < log->core.floor_pos)
        aim_at_floor(check_host_of(log, log->core.leader));
    if (before->log == log && !is_named(before->name) && !is_named(log->core.name) &&
        log->core.voted_for < LEAT_NODES_MAX &&
        (log->core.term != before->term || before->voted_for == LEAT_CORE_NOBODY))
        world_fail("MB6", "node %u votes with its mirror of log %u", node + 1, log->id);
}
