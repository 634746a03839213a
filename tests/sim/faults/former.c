/* SPDX-License-Identifier: Apache-2.0 */
#include "former.h"

#include <string.h>

#include "draw.h"
#include "faults.h"
#include "storage/peek.h"

#define LOSSES 16u /* at a time, of all journals */
#define SLOTS  64u /* of all vote files that were written last */

/* Of one journal write in so many of those that could be misdirected. */
#define JOURNAL_SHARE 8u

static struct loss {
    struct sim_inode *journal; /* held; NULL: free */
    uint64_t at, offset;
    uint32_t length_bytes;
    uint8_t *former, *elsewhere; /* elsewhere: its bytes, if they land in another place */
} losses[LOSSES];

static bool lost[SIM_HOSTS_MAX];

static struct slot {
    struct sim_inode *votes; /* held; NULL: free */
    uint64_t offset;
    uint8_t bytes[LEAT_VOTE_SLOT_BYTES];
} slots[SLOTS];
static unsigned next_slot;

uint64_t journal_settled_end(const struct sim_inode *journal)
{
    uint64_t end = UINT64_MAX;
    for (unsigned i = 0; i < SIM_RECORDS_LAST; i++)
        end = min_u64(end, journal->recorded_at[i]);
    return end;
}

static void loss_end(struct loss *loss)
{
    inode_release(loss->journal);
    __real_free(loss->former);
    __real_free(loss->elsewhere);
    *loss = (struct loss){0};
}

void former_journal(struct sim_host *host, struct sim_inode *journal, uint64_t offset,
                    const void *bytes, uint32_t length_bytes)
{
    struct leat_journal_record head;
    struct loss *free_loss = NULL;
    for (unsigned i = 0; i < LOSSES; i++) {
        struct loss *loss = &losses[i];
        if (loss->journal == journal && loss->offset < offset + length_bytes &&
            offset < loss->offset + loss->length_bytes)
            loss_end(loss); /* the ring came round */
        free_loss = loss->journal ? free_loss : loss;
    }
    memcpy(&head, bytes, sizeof(head));
    if (!free_loss || head.magic != LEAT_JOURNAL_MAGIC ||
        !host_is_hit(host, host->misdirect_ppm / JOURNAL_SHARE))
        return;
    *free_loss = (struct loss){.journal = inode_hold(journal),
                               .at = head.at,
                               .offset = offset,
                               .length_bytes = length_bytes,
                               .former = sim_new(length_bytes)};
    inode_read(journal, free_loss->former, length_bytes, offset);
    if (!world_chance(STREAM_DISK, 500000))
        return;
    free_loss->elsewhere = sim_new(length_bytes);
    memcpy(free_loss->elsewhere, bytes, length_bytes);
}

/* Over older records: the nearer to the newest, the more likely. */
static void land_elsewhere(const struct loss *loss, uint64_t settled_end)
{
    uint64_t most = min_u64(settled_end, draw_journal_bytes() / 2) / SIM_PAGE_BYTES;
    uint64_t pages = loss->length_bytes / SIM_PAGE_BYTES;
    if (pages >= most)
        return;
    uint64_t back = world_log_uniform(STREAM_DISK, pages, most) * SIM_PAGE_BYTES;
    uint64_t offset = (settled_end - back) % draw_journal_bytes();
    if (offset + loss->length_bytes > draw_journal_bytes())
        return;
    fault_counts.misdirect_journal++;
    inode_write_through(loss->journal, loss->elsewhere, loss->length_bytes, offset);
}

void former_recorded(struct sim_inode *journal)
{
    for (unsigned i = 0; i < LOSSES; i++) {
        struct loss *loss = &losses[i];
        if (loss->journal != journal || loss->at >= journal_settled_end(journal))
            continue;
        world_trace("the journal record at %lu of node %u was lost%s", (unsigned long)loss->at,
                    journal->host->number + 1,
                    loss->elsewhere ? ", and lies in a wrong place" : "");
        fault_counts.lost_journal++;
        lost[journal->host->number] = true;
        inode_write_through(journal, loss->former, loss->length_bytes, loss->offset);
        if (loss->elsewhere)
            land_elsewhere(loss, journal_settled_end(journal));
        loss_end(loss);
    }
}

bool former_lost(struct sim_host *host)
{
    return lost[host->number];
}

static struct slot *slot_of(const struct sim_inode *votes, uint64_t offset)
{
    for (unsigned i = 0; i < SLOTS; i++) {
        if (slots[i].votes == votes && slots[i].offset == offset)
            return &slots[i];
    }
    return NULL;
}

void former_votes(struct sim_inode *votes, uint64_t offset)
{
    struct slot *slot = slot_of(votes, offset);
    if (!slot) {
        slot = &slots[next_slot++ % SLOTS];
        if (slot->votes)
            inode_release(slot->votes);
        slot->votes = inode_hold(votes);
        slot->offset = offset;
    }
    inode_read(votes, slot->bytes, sizeof(slot->bytes), offset);
}

bool former_vote_shows(struct sim_inode *votes, uint64_t offset)
{
    const struct slot *slot = slot_of(votes, offset);
    if (!slot)
        return false;
    inode_write_through(votes, slot->bytes, sizeof(slot->bytes), offset);
    return true;
}

void former_power_cut(struct sim_host *host)
{
    for (unsigned i = 0; i < LOSSES; i++) {
        if (losses[i].journal && losses[i].journal->host == host)
            loss_end(&losses[i]);
    }
}
