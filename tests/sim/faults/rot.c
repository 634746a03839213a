/* SPDX-License-Identifier: Apache-2.0 */
#include "rot.h"

#include <stdio.h>

#include "check_private.h"
#include "copies.h"
#include "draw.h"
#include "faults.h"
#include "former.h"
#include "storage/peek.h"
#include "window.h"

#define TRIES 16u

bool rot_at(struct sim_inode *file, uint64_t offset)
{
    uint64_t number = offset / SIM_PAGE_BYTES;
    if (number >= file->page_count || !file->pages[number].now || file->pages[number].dirty ||
        window_has(file, number * SIM_PAGE_BYTES, SIM_PAGE_BYTES))
        return false;
    file->pages[number].now[offset % SIM_PAGE_BYTES] ^=
        (uint8_t)(1u << world_draw(STREAM_FAULTS, 8));
    file->pages[number].was_corrupted = true;
    return true;
}

static bool rot_segment(struct sim_node *node)
{
    struct sim_inode *segment = files_segment(&node->host);
    for (unsigned tries = 0; segment && tries < TRIES; tries++) {
        uint64_t offset = world_draw(STREAM_FAULTS, segment->page_count * SIM_PAGE_BYTES);
        if (!rot_at(segment, offset))
            continue;
        fault_counts.rot++;
        world_trace("a bit changes at %lu of a segment of node %u", (unsigned long)offset,
                    node->host.number + 1);
        return true;
    }
    return false;
}

/* The newest entries of a log that rests: what is left of it says less. */
static bool rot_entries(unsigned node, uint32_t log, struct sim_inode *journal, uint64_t end)
{
    uint32_t count = (uint32_t)world_between(STREAM_FAULTS, 1, 4), hurt = 0;
    for (uint32_t i = 0; i < count; i++) {
        uint64_t at = copies_entry_at(node, log, i);
        hurt += at < end && rot_at(journal, at % draw_journal_bytes());
    }
    if (hurt > 0)
        world_trace("the last %u journal records with log %u of node %u are hurt", hurt, log,
                    node + 1);
    return hurt > 0;
}

/* The newer a record is, the more likely it is that somebody still needs it. */
static bool rot_record(unsigned node, struct sim_inode *journal, uint64_t end)
{
    uint64_t back = world_log_uniform(STREAM_FAULTS, 1, min_u64(end, draw_journal_bytes() / 2));
    if (!rot_at(journal, (end - back) % draw_journal_bytes()))
        return false;
    world_trace("a bit changes in the journal of node %u, %lu bytes before its last %u records",
                node + 1, (unsigned long)back, SIM_RECORDS_LAST);
    return true;
}

static bool rot_journal(struct sim_node *node)
{
    char path[LEAT_PATH_BYTES];
    uint32_t id = (uint32_t)world_draw(STREAM_FAULTS, draw.logs + 1);
    const struct node_log *log = check_replicas[node->host.number][id].log;
    if (!log)
        return false;
    snprintf(path, sizeof(path), "%s/w%u/journal", node->config.data_dir, log->env->number);
    struct sim_inode *journal = path_find(path);
    uint64_t end = journal ? journal_settled_end(journal) : 0;
    bool hurt =
        end > 0 && (world_draw(STREAM_FAULTS, 2) ? rot_entries(node->host.number, id, journal, end)
                                                 : rot_record(node->host.number, journal, end));
    fault_counts.rot_journal += hurt;
    return hurt;
}

static uint64_t vote_round(struct sim_inode *votes, uint32_t slot)
{
    struct leat_vote_slot head;
    inode_read(votes, &head, sizeof(head),
               (uint64_t)slot * (LEAT_VOTE_SLOT_BYTES << draw.journal_doublings));
    return head.sequence;
}

/* The other slot has to have the last round: it may be all that is left of a vote. */
static bool rot_votes(struct sim_node *node)
{
    char path[LEAT_PATH_BYTES];
    cluster_power_cut(node);
    snprintf(path, sizeof(path), "%s/w%u/votes", node->config.data_dir,
             (unsigned)world_draw(STREAM_FAULTS, draw.workers));
    struct sim_inode *votes = path_find(path);
    uint32_t slot = (uint32_t)world_draw(STREAM_FAULTS, 2);
    uint64_t offset = (uint64_t)slot * (LEAT_VOTE_SLOT_BYTES << draw.journal_doublings);
    if (!votes || !check_vote_slot(votes, 0) || !check_vote_slot(votes, 1) ||
        vote_round(votes, 1 - slot) < vote_round(votes, slot))
        return false;
    if (world_draw(STREAM_FAULTS, 2) && former_vote_shows(votes, offset)) {
        fault_counts.lost_votes++;
        world_trace("the last write of vote slot %u of node %u was lost", slot,
                    node->host.number + 1);
        return true;
    }
    if (!rot_at(votes, offset + world_draw(STREAM_FAULTS, SIM_PAGE_BYTES)))
        return false;
    fault_counts.rot_votes++;
    world_trace("a bit changes in vote slot %u of node %u", slot, node->host.number + 1);
    return true;
}

static bool rot_identity(struct sim_node *node)
{
    char path[LEAT_PATH_BYTES];
    snprintf(path, sizeof(path), "%s/identity", node->config.data_dir);
    struct sim_inode *identity = path_find(path);
    if (!identity || !rot_at(identity, world_draw(STREAM_FAULTS, identity->bytes)))
        return false;
    fault_counts.rot++;
    world_trace("a bit changes in the identity of node %u", node->host.number + 1);
    return true;
}

bool rot_anywhere(struct sim_node *node)
{
    uint64_t what = world_draw(STREAM_FAULTS, 64);
    return what < 40   ? rot_segment(node)
           : what < 56 ? rot_journal(node)
           : what < 63 ? rot_votes(node)
                       : rot_identity(node);
}
