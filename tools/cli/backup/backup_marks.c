/* SPDX-License-Identifier: Apache-2.0
 *
 * A mark says where a transaction has records in one log. An end of each log divides a transaction
 * if that has marks on both sides. Moving one end can divide another transaction, so each function
 * goes on until nothing moves. It visits each mark once.
 */
#include <stdlib.h>
#include <string.h>

#include "backup/backup.h"

void marks_add(struct backup_marks *marks, const struct backup_part *part, size_t log_index,
               const struct leat_record *first)
{
    if (marks->count == marks->capacity) {
        marks->capacity = marks->capacity > 0 ? 2 * marks->capacity : 1024;
        marks->all = backup_grow(marks->all, marks->capacity * sizeof(*marks->all));
    }
    marks->all[marks->count++] = (struct backup_mark){.part = *part,
                                                      .log_index = (uint32_t)log_index,
                                                      .offset = first->offset,
                                                      .time_ns = first->time_ns};
}

static int by_place(const void *left, const void *right)
{
    const struct backup_mark *a = left;
    const struct backup_mark *b = right;
    if (a->log_index != b->log_index)
        return a->log_index < b->log_index ? -1 : 1;
    return (a->offset > b->offset) - (a->offset < b->offset);
}

static int by_id(const void *left, const void *right, void *context)
{
    const struct backup_mark *all = context;
    return memcmp(all[*(const size_t *)left].part.id, all[*(const size_t *)right].part.id,
                  sizeof(all->part.id));
}

void marks_link(struct backup_marks *marks)
{
    if (marks->count == 0)
        return;
    size_t *order = backup_grow(NULL, marks->count * sizeof(*order));
    qsort(marks->all, marks->count, sizeof(*marks->all), by_place);
    for (size_t i = 0; i < marks->count; i++)
        order[i] = i;
    qsort_r(order, marks->count, sizeof(*order), by_id, marks->all);
    for (size_t i = 0, first = 0; i < marks->count; i++) {
        bool is_last = i + 1 == marks->count || by_id(&order[i], &order[i + 1], marks->all) != 0;
        marks->all[order[i]].sibling = order[is_last ? first : i + 1];
        first = is_last ? i + 1 : first;
    }
    free(order);
}

/* The index of each log's first mark, and behind them the count. The caller frees it. */
static size_t *firsts_find(const struct backup_marks *marks, size_t log_count)
{
    size_t *firsts = backup_grow(NULL, (log_count + 1) * sizeof(*firsts));
    for (size_t log = 0, at = 0; log <= log_count; log++) {
        while (at < marks->count && marks->all[at].log_index < log)
            at++;
        firsts[log] = at;
    }
    return firsts;
}

/* Each mark moves the end of its sibling's log, which then moves the next one in the ring. */
void marks_raise(const struct backup_marks *marks, uint64_t *ends, size_t log_count)
{
    size_t *next = firsts_find(marks, log_count);
    for (bool has_moved = true; has_moved;) {
        has_moved = false;
        for (size_t log = 0; log < log_count; log++) {
            while (next[log] < marks->count && marks->all[next[log]].log_index == log &&
                   marks->all[next[log]].offset < ends[log]) {
                const struct backup_mark *sibling = &marks->all[marks->all[next[log]++].sibling];
                uint64_t end = sibling->offset + sibling->part.record_count;
                if (ends[sibling->log_index] < end)
                    ends[sibling->log_index] = end;
                has_moved = true;
            }
        }
    }
    free(next);
}

void marks_lower(const struct backup_marks *marks, uint64_t *ends, size_t log_count)
{
    size_t *behind = firsts_find(marks, log_count);
    for (bool has_moved = true; has_moved;) {
        has_moved = false;
        for (size_t log = 0; log < log_count; log++) {
            while (behind[log + 1] > 0) {
                const struct backup_mark *mark = &marks->all[behind[log + 1] - 1];
                const struct backup_mark *sibling = &marks->all[mark->sibling];
                if (mark->log_index != log || mark->offset + mark->part.record_count <= ends[log])
                    break;
                if (ends[sibling->log_index] > sibling->offset)
                    ends[sibling->log_index] = sibling->offset;
                behind[log + 1]--;
                has_moved = true;
            }
        }
    }
    free(behind);
}

bool marks_reach_below(const struct backup_marks *marks, size_t index, const uint64_t *ends)
{
    size_t at = index;
    do {
        if (marks->all[at].offset < ends[marks->all[at].log_index])
            return true;
        at = marks->all[at].sibling;
    } while (at != index);
    return false;
}
