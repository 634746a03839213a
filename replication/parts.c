/* SPDX-License-Identifier: Apache-2.0
 *
 * See replication/parts.h. Tests: tests/replication/test_parts.c.
 */
#include "replication/parts.h"

#include <string.h>

uint32_t leat_txn_name_hash(const struct leat_txn_name *name)
{
    uint64_t words[2];
    memcpy(words, name->client.bytes, sizeof(words));
    /* One client's transactions get consecutive hashes. */
    return (uint32_t)(((words[0] ^ words[1]) * 0x9e3779b97f4a7c15ULL >> 32) + name->number);
}

const struct leat_part_row *leat_parts_find(const struct leat_parts *parts,
                                            const struct leat_txn_name *name)
{
    uint16_t link = parts->buckets[leat_txn_name_hash(name) % LEAT_PARTS_MAX];
    while (link != 0 && !leat_txn_name_equal(&parts->rows[link - 1].name, name))
        link = parts->links[link - 1].same_bucket;
    return leat_parts_linked(parts, link);
}

uint32_t leat_parts_free_slot(const struct leat_parts *parts)
{
    if (parts->count == LEAT_PARTS_MAX)
        return LEAT_PARTS_MAX;
    uint32_t word = 0;
    while (parts->used[word] == UINT64_MAX)
        word++;
    return word * 64 + (uint32_t)__builtin_ctzll(~parts->used[word]);
}

bool leat_parts_bar(const struct leat_parts *parts, const struct leat_txn_name *name,
                    uint64_t began_pos)
{
    if (parts->is_closed || began_pos < parts->floor_pos)
        return true;
    for (uint32_t i = 0; i < parts->bar_count; i++) {
        if (leat_txn_name_equal(&parts->bars[i].name, name))
            return true;
    }
    return false;
}

/* ---- rows ---- */

static void row_add(struct leat_parts *parts, const struct leat_part_row *row)
{
    uint16_t link = (uint16_t)(row->slot + 1);
    uint16_t *bucket = &parts->buckets[leat_txn_name_hash(&row->name) % LEAT_PARTS_MAX];
    parts->rows[row->slot] = *row;
    parts->links[row->slot] = (struct leat_part_links){parts->newest, 0, *bucket};
    parts->used[row->slot / 64] |= 1ull << row->slot % 64;
    *bucket = link;
    *(parts->newest != 0 ? &parts->links[parts->newest - 1].newer : &parts->oldest) = link;
    parts->newest = link;
    parts->count++;
    if (row->flags & LEAT_PART_COMMITTED)
        return;
    if (parts->undecided++ == 0)
        parts->oldest_undecided = link;
    parts->undecided_of[row->session - 1]++;
    parts->is_locked = (row->flags & LEAT_PART_LOCKS) != 0;
}

/* An aborted row is removed afterwards. */
static void row_decide(struct leat_parts *parts, struct leat_part_row *row)
{
    row->flags |= LEAT_PART_COMMITTED;
    parts->undecided--;
    parts->undecided_of[row->session - 1]--;
    parts->is_locked = false;
    uint16_t link = parts->undecided > 0 ? parts->oldest_undecided : 0;
    while (link != 0 && (parts->rows[link - 1].flags & LEAT_PART_COMMITTED))
        link = parts->links[link - 1].newer;
    parts->oldest_undecided = link;
}

static void row_remove(struct leat_parts *parts, const struct leat_part_row *row)
{
    const struct leat_part_links links = parts->links[row->slot];
    uint16_t *link = &parts->buckets[leat_txn_name_hash(&row->name) % LEAT_PARTS_MAX];
    while (*link != row->slot + 1)
        link = &parts->links[*link - 1].same_bucket;
    *link = links.same_bucket;
    *(links.older != 0 ? &parts->links[links.older - 1].newer : &parts->oldest) = links.newer;
    *(links.newer != 0 ? &parts->links[links.newer - 1].older : &parts->newest) = links.older;
    parts->used[row->slot / 64] &= ~(1ull << row->slot % 64);
    parts->count--;
}

/* The oldest bar gives way. The floor then bars its part, and all that began no later. */
static void bar_add(struct leat_parts *parts, const struct leat_part_bar *bar)
{
    struct leat_part_bar *place = &parts->bars[parts->bar_next];
    if (parts->bar_count < LEAT_PARTS_BARRED)
        parts->bar_count++;
    else if (parts->floor_pos <= place->began_pos)
        parts->floor_pos = place->began_pos + 1;
    *place = *bar;
    parts->bar_next = (parts->bar_next + 1) % LEAT_PARTS_BARRED;
}

/* ---- frames ---- */

static int apply_prepare(struct leat_parts *parts, uint64_t position,
                         const struct leat_frame *frame, const void *payload)
{
    struct leat_part_head head;
    memcpy(&head, payload, sizeof(head));
    if (head.error != LEAT_OK)
        return LEAT_OK;
    if (frame->session == 0 || frame->session > LEAT_SESSIONS_MAX ||
        leat_parts_at(parts, head.slot) || leat_parts_find(parts, &head.name))
        return LEAT_ECORRUPT;
    const struct leat_part_row row = {
        .name = head.name,
        .position = position,
        .length_bytes = frame->length_bytes,
        .session = frame->session,
        .slot = head.slot,
        .count = head.count,
        .self = head.self,
        .flags = head.flags,
    };
    parts->was_used = true;
    row_add(parts, &row);
    return LEAT_OK;
}

static int apply_decide(struct leat_parts *parts, uint64_t position, const void *payload)
{
    struct leat_decide_payload decide;
    memcpy(&decide, payload, sizeof(decide));
    parts->was_used = true;
    if (decide.verdict == LEAT_VERDICT_CLOSE) {
        parts->is_closed = true;
        return LEAT_OK;
    }
    if (decide.verdict == LEAT_VERDICT_BAR) {
        if (decide.position > position)
            return LEAT_ECORRUPT;
        bar_add(parts, &(struct leat_part_bar){decide.name, decide.position});
        return LEAT_OK;
    }
    struct leat_part_row *row = &parts->rows[decide.slot];
    if (!leat_parts_at(parts, decide.slot) || row->position != decide.position ||
        ((row->flags & LEAT_PART_COMMITTED) != 0) != (decide.verdict == LEAT_VERDICT_FORGET))
        return LEAT_ECORRUPT;
    if (decide.verdict != LEAT_VERDICT_FORGET)
        row_decide(parts, row);
    if (decide.verdict != LEAT_VERDICT_COMMIT)
        row_remove(parts, row);
    return LEAT_OK;
}

int leat_parts_apply(struct leat_parts *parts, uint64_t position, const struct leat_frame *frame,
                     const void *payload)
{
    if (leat_frame_type(frame) == LEAT_FRAME_PREPARE)
        return apply_prepare(parts, position, frame, payload);
    if (leat_frame_type(frame) == LEAT_FRAME_DECIDE)
        return apply_decide(parts, position, payload);
    return LEAT_OK;
}

/* ---- whole tables ---- */

void leat_parts_copy(struct leat_parts *to, const struct leat_parts *from)
{
    if (to->was_used || from->was_used)
        *to = *from;
}

void leat_parts_load(struct leat_parts *parts, const struct leat_base *base)
{
    if (parts->was_used)
        memset(parts, 0, sizeof(*parts));
    if (!base->txn)
        return;
    parts->was_used = true;
    parts->floor_pos = base->txn->floor_pos;
    parts->is_closed = base->txn->is_closed != 0;
    for (uint32_t i = 0; i < base->head->bar_count; i++)
        bar_add(parts, &base->bars[i]);
    for (uint32_t i = 0; i < base->head->part_count; i++)
        row_add(parts, &base->part_rows[i]);
}

void leat_parts_store(const struct leat_parts *parts, void *to)
{
    struct leat_base_txn *head = to;
    struct leat_part_bar *bars = (void *)(head + 1);
    struct leat_part_row *rows = (void *)(bars + parts->bar_count);
    uint32_t oldest_bar = parts->bar_next + LEAT_PARTS_BARRED - parts->bar_count;
    *head = (struct leat_base_txn){.floor_pos = parts->floor_pos, .is_closed = parts->is_closed};
    for (uint32_t i = 0; i < parts->bar_count; i++)
        bars[i] = parts->bars[(oldest_bar + i) % LEAT_PARTS_BARRED];
    for (const struct leat_part_row *row = leat_parts_linked(parts, parts->oldest); row;
         row = leat_parts_newer(parts, row))
        *rows++ = *row;
}
