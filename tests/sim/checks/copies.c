/* SPDX-License-Identifier: Apache-2.0 */
#include "copies.h"

#include <stdlib.h>
#include <string.h>

#include "check_private.h"
#include "former.h"

/* Of a complete record that is still there: it holds [begin, end) of the log. */
struct tail {
    uint64_t at;       /* the record's, in a ring that never ends */
    uint64_t bytes_at; /* of `begin`, in the file */
    uint64_t begin, end;
};

static struct copies {
    struct tail *tails; /* ascending by `at` */
    uint32_t first, count, room;
    uint64_t cut_epoch, cut_pos;
    uint64_t newest_at; /* of the record that `installed` is from */
    bool installed;
    uint64_t corrupt_pos; /* the first corrupt block that the last start found in a tail */
} all[SIM_HOSTS_MAX][LEDGER_LOGS_MAX];

void copies_begin(void)
{
    memset(all, 0, sizeof(all));
}

void copies_forget(unsigned node, uint32_t log)
{
    __real_free(all[node][log].tails);
    all[node][log] = (struct copies){0};
}

/* ---- what the journal has ---- */

static struct tail *tail_room(struct copies *copies)
{
    if (copies->count == copies->room) {
        copies->room = copies->room ? 2 * copies->room : 64;
        copies->tails = __real_realloc(copies->tails, copies->room * sizeof(struct tail));
        if (!copies->tails)
            abort();
    }
    return &copies->tails[copies->count++];
}

/* Records may complete before older ones do. The parts of a long tail come newest first. */
static void tail_add(struct copies *copies, const struct tail *tail)
{
    struct tail *to = tail_room(copies);
    for (; to > &copies->tails[copies->first] &&
           (to[-1].at > tail->at || (to[-1].at == tail->at && to[-1].end > tail->end));
         to--)
        *to = to[-1];
    *to = *tail;
}

static struct tail tail_of(const struct leat_journal_entry *entry, uint64_t record_at,
                           uint64_t entry_at)
{
    return (struct tail){.at = record_at,
                         .bytes_at = record_at % draw_journal_bytes() + entry_at + sizeof(*entry),
                         .begin = entry->end_pos - entry->tail_bytes,
                         .end = entry->end_pos};
}

/* What a cut took away of the log is no copy of what comes there; an install leaves nothing. */
static void entry_complete(struct copies *copies, const struct leat_journal_entry *entry,
                           uint64_t record_at, uint64_t entry_at)
{
    struct tail tail = tail_of(entry, record_at, entry_at);
    bool installed = entry->flags & LEAT_JOURNAL_INSTALLED;
    if (entry->flags & LEAT_JOURNAL_DELETED) { /* the node may create the log again */
        *copies = (struct copies){.tails = copies->tails, .room = copies->room};
        return;
    }
    /* Otherwise it completes after a newer one, such as that of a cut or an install. */
    if (entry->cut_epoch > copies->cut_epoch ||
        (entry->cut_epoch == copies->cut_epoch && record_at >= copies->newest_at)) {
        if (installed && !copies->installed)
            copies->first = copies->count;
        copies->installed = installed;
        copies->newest_at = record_at;
    }
    if (entry->cut_epoch > copies->cut_epoch) {
        for (uint32_t i = copies->first; i < copies->count; i++)
            copies->tails[i].end = min_u64(copies->tails[i].end, entry->end_pos);
        copies->cut_epoch = entry->cut_epoch;
        copies->cut_pos = entry->end_pos;
    } else if (entry->cut_epoch < copies->cut_epoch) {
        tail.end = min_u64(tail.end, copies->cut_pos);
    }
    tail_add(copies, &tail);
}

/* Where the record that ends at `end` begins; UINT64_MAX: none does. */
static uint64_t record_before(struct sim_inode *journal, uint64_t end,
                              struct leat_journal_record *ret_head)
{
    for (uint64_t at = end; at > 0 && end - at < LEAT_JOURNAL_RECORD_BYTES_MAX;) {
        at -= LEAT_BLOCK_BYTES;
        inode_read(journal, ret_head, sizeof(*ret_head), at);
        if (ret_head->magic == LEAT_JOURNAL_MAGIC && ret_head->at % draw_journal_bytes() == at)
            return at + ret_head->record_bytes == end ? at : UINT64_MAX;
    }
    return UINT64_MAX;
}

void copies_recorded(unsigned node, struct sim_inode *journal, uint64_t end)
{
    struct leat_journal_record head;
    uint64_t begin = record_before(journal, end, &head), at = sizeof(head);
    if (begin != UINT64_MAX)
        journal->recorded_at[journal->writes % SIM_RECORDS_LAST] = head.at;
    for (uint32_t i = 0; begin != UINT64_MAX && i < head.entry_count; i++) {
        struct leat_journal_entry entry;
        inode_read(journal, &entry, sizeof(entry), begin + at);
        if (ledger_follows(entry.log_id))
            entry_complete(&all[node][entry.log_id], &entry, head.at, at);
        at += leat_peek_entry_bytes(&entry);
    }
}

static bool block_was_corrupted(const struct leat_storage *storage, const struct log *log,
                                uint64_t position)
{
    char path[LEAT_PATH_BYTES];
    const struct leat_log_shape shape = leat_peek_log(log).shape;
    uint64_t base_pos = leat_segment_base(&shape, position);
    uint64_t number = (position - base_pos) / SIM_PAGE_BYTES;
    leat_peek_segment_path(storage, log, base_pos, path);
    const struct sim_inode *segment = path_find(path);
    return segment && number < segment->page_count && segment->pages[number].was_corrupted;
}

/* Recovery overlays the tails from `placed_pos` on. UINT64_MAX: no block there is corrupt. */
static uint64_t first_corrupt_block(const struct copies *copies, const struct leat_storage *storage,
                                    const struct log *log, uint64_t placed_pos)
{
    uint64_t first = UINT64_MAX;
    for (uint32_t i = copies->first; i < copies->count; i++) {
        const struct tail *tail = &copies->tails[i];
        for (uint64_t at = max_u64(block_of(tail->begin), placed_pos);
             at < min_u64(tail->end, first); at += SIM_PAGE_BYTES) {
            if (block_was_corrupted(storage, log, at))
                first = at;
        }
    }
    return first;
}

void copies_found(unsigned node, const struct leat_storage *storage, const struct log *log)
{
    uint32_t count = leat_peek_entries(storage, log, NULL, 0);
    if (!ledger_follows(leat_peek_log(log).log_id))
        return;
    struct copies *copies = &all[node][leat_peek_log(log).log_id];
    copies->corrupt_pos = UINT64_MAX;
    if (count == 0)
        return;
    struct leat_peek_entry *found = sim_new(count * sizeof(*found));
    leat_peek_entries(storage, log, found, count);
    copies->first = copies->count = 0;
    copies->cut_epoch = copies->newest_at = 0;
    copies->installed = false;
    while (count-- > 0)
        entry_complete(copies, found[count].entry, found[count].record_at, found[count].offset);
    copies->corrupt_pos = first_corrupt_block(copies, storage, log, found[0].entry->placed_pos);
    __real_free(found);
}

uint64_t copies_entry_at(unsigned node, uint32_t log, uint32_t newer)
{
    const struct copies *copies = &all[node][log];
    return newer < copies->count - copies->first ? copies->tails[copies->count - 1 - newer].at
                                                 : UINT64_MAX;
}

uint64_t copies_cut_epoch(unsigned node, uint32_t log)
{
    return all[node][log].cut_epoch;
}

/* From where on records have all up to `end`; at least `begin`. */
static uint64_t recorded_from(const struct copies *copies, uint64_t begin, uint64_t end)
{
    for (uint32_t i = copies->count; i-- > copies->first && end > begin;) {
        const struct tail *tail = &copies->tails[i];
        if (tail->begin < end && tail->end >= end)
            end = tail->begin;
    }
    return max_u64(begin, end);
}

/* ---- what is written ---- */

/* As far as it told others, or will; less after a cut. */
static uint64_t acknowledged(unsigned node, const struct log *log)
{
    return min_u64(check_replicas[node][leat_peek_log(log).log_id].durable_pos,
                   leat_peek_log(log).durable_pos);
}

/* V1's exception: a start restores a corrupt block from the journal, and writes on from there. */
static bool repairs_corruption(unsigned node, const struct leat_storage *storage,
                               const struct leat_peek_request *request)
{
    const struct copies *copies = &all[node][leat_peek_log(request->placed).log_id];
    return !leat_peek(storage).serving && cluster.nodes[node].host.hurt &&
           request->begin_pos >= copies->corrupt_pos;
}

static void place_look(unsigned node, const struct log *log, uint64_t begin, uint64_t end)
{
    if (former_lost(&cluster.nodes[node].host))
        return; /* it was recorded, as far as the node can know */
    begin = max_u64(
        begin, leat_peek_log(log).start_pos); /* the log began anew: the rest of a short write */
    end = min_u64(end, acknowledged(node, log));
    if (begin >= end)
        return;
    uint64_t from = recorded_from(&all[node][leat_peek_log(log).log_id], begin, end);
    if (from > begin)
        world_fail(
            "V1",
            "node %u writes log %u in place from %lu on, where it is acknowledged as durable "
            "to %lu, and no journal record has it below %lu",
            node + 1, leat_peek_log(log).log_id, (unsigned long)begin, (unsigned long)end,
            (unsigned long)from);
}

/* A disk that is hurt has other bytes than it should. */
static bool is_in_place(const struct leat_storage *storage, const struct log *log,
                        struct sim_inode *journal, const struct tail *tail)
{
    static uint8_t recorded[SIM_PAGE_BYTES], placed[SIM_PAGE_BYTES];
    char path[LEAT_PATH_BYTES];
    const struct leat_log_shape shape = leat_peek_log(log).shape;
    for (uint64_t at = tail->begin; at < tail->end;) {
        uint64_t base_pos = leat_segment_base(&shape, at);
        uint64_t bytes =
            min_u64(tail->end, min_u64(block_of(at) + SIM_PAGE_BYTES,
                                       base_pos + leat_peek_log(log).shape.segment_bytes)) -
            at;
        leat_peek_segment_path(storage, log, base_pos, path);
        struct sim_inode *segment = path_find(path);
        memset(placed, 0, sizeof(placed));
        if (segment)
            inode_read(segment, placed, bytes, at - base_pos);
        inode_read(journal, recorded, bytes, tail->bytes_at + (at - tail->begin));
        if (memcmp(recorded, placed, bytes) != 0)
            return false;
        at += bytes;
    }
    return true;
}

/* The ring comes round: records that begin below `floor_at` are gone. */
static void ring_look(unsigned node, const struct leat_storage *storage, const struct log *log,
                      struct sim_inode *journal, uint64_t floor_at)
{
    struct copies *copies = &all[node][leat_peek_log(log).log_id];
    while (copies->first < copies->count && copies->tails[copies->first].at < floor_at) {
        struct tail tail = copies->tails[copies->first++];
        uint64_t begin = max_u64(tail.begin, leat_peek_log(log).start_pos);
        tail.bytes_at += begin - tail.begin;
        tail.begin = begin;
        tail.end = min_u64(tail.end, acknowledged(node, log));
        if (tail.end <= begin || cluster.nodes[node].host.hurt)
            continue;
        tail.end = recorded_from(copies, begin, tail.end);
        if (!is_in_place(storage, log, journal, &tail))
            world_fail("V1",
                       "node %u writes over the journal record that alone has [%lu, %lu) of log "
                       "%u, which is acknowledged as durable",
                       node + 1, (unsigned long)begin, (unsigned long)tail.end,
                       leat_peek_log(log).log_id);
    }
}

void copies_look(unsigned node, const struct leat_storage *storage, uint64_t tag)
{
    const struct leat_peek_request request = leat_peek_request(storage, tag);
    const struct leat_peek peek = leat_peek(storage);
    if (request.placed) {
        /* A start completes a torn block, whose whole sectors are all that is left of a rotten
         * record: the disk took the other copy (docs/internals/recovery.md). */
        bool salvages = !peek.serving && cluster.nodes[node].host.hurt && peek.gap_sequence != 0;
        if (ledger_follows(leat_peek_log(request.placed).log_id) && !salvages &&
            !repairs_corruption(node, storage, &request))
            place_look(node, request.placed, request.begin_pos, request.end_pos);
    }
    for (uint32_t i = 0; i < peek.log_count && request.record_end_at > draw_journal_bytes(); i++) {
        const struct log *log = leat_peek_log_at(storage, i);
        if (leat_peek_log(log).begun && ledger_follows(leat_peek_log(log).log_id))
            ring_look(node, storage, log, open_of(peek.journal_fd)->inode,
                      request.record_end_at - draw_journal_bytes());
    }
}
