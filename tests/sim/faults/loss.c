/* SPDX-License-Identifier: Apache-2.0 */
#include "loss.h"

#include <stdio.h>
#include <string.h>

#include "check_private.h"
#include "draw.h"
#include "faults.h"
#include "files.h"
#include "storage/peek.h"

#define FILLED_BYTES     (2u << 20)
#define LOST_RECORDS_MAX 24u

/* Ids of the arenas that outlived a restore. */
static struct leat_uuid leftovers[SIM_HOSTS_MAX][LEDGER_LOGS_MAX];

void loss_begin(void)
{
    memset(leftovers, 0, sizeof(leftovers));
}

/* ---- a segment ---- */

bool loss_of_segment(struct sim_node *node)
{
    char path[LEAT_PATH_BYTES];
    const struct node_log *log =
        check_replicas[node->host.number][world_draw(STREAM_FAULTS, draw.logs + 1)].log;
    if (!log || log->installing)
        return false;
    const struct leat_storage *storage = log->env->storage;
    const struct log *stored = leat_peek_log_at(storage, log->index);
    uint64_t count = (leat_peek_log(stored).durable_pos - leat_peek_log(stored).start_pos) /
                         log->shape.segment_bytes +
                     1;
    uint64_t base_pos = leat_peek_log(stored).start_pos +
                        world_draw(STREAM_FAULTS, count) * log->shape.segment_bytes;
    leat_peek_segment_path(storage, stored, base_pos, path);
    if (base_pos >= leat_peek_log(stored).sealed_end || world_draw(STREAM_FAULTS, 2))
        cluster_power_cut(node);
    if (path_remove(path, false) != 0)
        return false;
    world_trace("node %u loses %s", node->host.number + 1, path);
    *strrchr(path, '/') = 0;
    inode_flush(path_find(path));
    fault_counts.lost_file++;
    return true;
}

/* ---- the journal's newest records ---- */

/* The head of the newest record below `sequence`; all zero if there is none. */
static struct leat_journal_record record_below(struct sim_inode *journal, uint64_t sequence)
{
    struct leat_journal_record newest = {0};
    for (uint64_t page = 0; page < journal->page_count; page++) {
        const struct leat_journal_record *head = (const void *)journal->pages[page].now;
        if (head && head->magic == LEAT_JOURNAL_MAGIC && head->sequence < sequence &&
            head->sequence > newest.sequence &&
            head->at % draw_journal_bytes() == page * SIM_PAGE_BYTES)
            newest = *head;
    }
    return newest;
}

bool loss_drops_filler(const uint8_t *bytes, uint64_t length_bytes, uint64_t offset)
{
    return offset >= FILLED_BYTES && length_bytes == SIM_PAGE_BYTES &&
           bytes[0] == LEAT_JOURNAL_FILLER && memcmp(bytes, bytes + 1, length_bytes - 1) == 0;
}

static void record_lose(struct sim_inode *journal, const struct leat_journal_record *head,
                        bool zeroes)
{
    static const uint8_t zeros[SIM_PAGE_BYTES];
    uint64_t offset = head->at % draw_journal_bytes();
    uint32_t reserved = UINT32_MAX; /* no entry count is */
    for (uint32_t at = 0; zeroes && at < head->record_bytes; at += SIM_PAGE_BYTES)
        inode_write_through(journal, zeros, sizeof(zeros), offset + at);
    if (!zeroes)
        inode_write_through(journal, &reserved, sizeof(reserved),
                            offset + offsetof(struct leat_journal_record, entry_count));
}

bool loss_of_newest_records(struct sim_node *node)
{
    struct leat_journal_record lost[LOST_RECORDS_MAX];
    char directory[LEAT_PATH_BYTES], path[LEAT_PATH_BYTES + 8];
    if (!node->process || !cluster_power_cut(node))
        return false;
    snprintf(directory, sizeof(directory), "%s/w%u", node->config.data_dir,
             (unsigned)world_draw(STREAM_FAULTS, draw.workers));
    snprintf(path, sizeof(path), "%s/journal", directory);
    struct sim_inode *journal = path_find(path);
    uint64_t wanted = world_log_uniform(STREAM_FAULTS, 1, LOST_RECORDS_MAX), sequence = UINT64_MAX;
    unsigned count = 0;
    for (; journal && count < wanted; count++) {
        lost[count] = record_below(journal, sequence);
        if (lost[count].sequence <= 1)
            break;
        sequence = lost[count].sequence;
    }
    if (count == 0)
        return false;
    bool zeroes = world_draw(STREAM_FAULTS, 2) != 0;
    for (unsigned i = 0; i < count; i++)
        record_lose(journal, &lost[i], zeroes);
    world_trace("the journal records from %lu on of node %u are %s", (unsigned long)sequence,
                node->host.number + 1, zeroes ? "zeroed" : "corrupt");
    fault_counts.lost_newest++;
    return true;
}

/* ---- a restore ---- */

void loss_restore_under_arenas(struct sim_node *node)
{
    struct leat_uuid boot = node->host.boot;
    struct sim_inode *arenas = path_find(node->config.arena_dir);
    for (uint32_t id = 0; id < LEDGER_LOGS_MAX; id++) {
        const struct node_log *log = check_replicas[node->host.number][id].log;
        if (log)
            leftovers[node->host.number][id] = log->arena.header->arena;
    }
    if (arenas)
        inode_hold(arenas);
    cluster_power_cut(node);
    files_restore(&node->host, node->image);
    node->host.boot = boot;
    if (!arenas)
        return;
    path_link(node->config.arena_dir, arenas);
    inode_release(arenas);
}

/* ---- rules ---- */

void loss_check(unsigned node, const struct node_log *log)
{
    /* No run lets an election give up acknowledged appends, so no replica has a reason. */
    if (log->core.diverged)
        world_fail("U2", "node %u takes its replica of log %u for diverged", node + 1, log->id);
    if (leat_uuid_equal(&log->arena.header->arena, &leftovers[node][log->id]))
        world_fail("U3", "node %u runs log %u from an arena that is newer than its restored disk",
                   node + 1, log->id);
}
