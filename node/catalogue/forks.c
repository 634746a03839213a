/* SPDX-License-Identifier: Apache-2.0
 *
 * See forks.h. Tests: tests/node/test_forks.c.
 */
#include "forks.h"

#include <string.h>

#include "base/assert.h"
#include "topics.h"

/* The place of the first row whose id is not below. */
static uint32_t fork_place(const struct node_forks *forks, uint32_t log_id)
{
    uint32_t low = 0, high = forks->count;
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        if (forks->rows[middle].log_id < log_id)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static const struct fork_row *fork_find(const struct node_forks *forks, uint32_t log_id)
{
    uint32_t at = fork_place(forks, log_id);
    return at < forks->count && forks->rows[at].log_id == log_id ? &forks->rows[at] : NULL;
}

static void forks_drop_deleted(struct node_forks *forks, const struct node_catalogue *catalogue)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < forks->count; i++) {
        if (catalogue_find(catalogue, forks->rows[i].log_id))
            forks->rows[kept++] = forks->rows[i];
    }
    forks->count = kept;
}

void forks_note(struct node_forks *forks, const struct node_catalogue *catalogue, uint32_t log_id,
                struct leat_fork fork)
{
    const struct leat_label_row *label = catalogue_label(catalogue, log_id);
    const struct fork_row *known = fork_find(forks, log_id);
    if (!label || fork.offset == LEAT_FORK_UNKNOWN)
        return;
    if (!known && forks->count == LEAT_LOGS_MAX)
        forks_drop_deleted(forks, catalogue);
    uint32_t at = fork_place(forks, log_id);
    if (known) {
        fork.is_rewritten |= known->fork.is_rewritten;
    } else {
        LEAT_ASSERT(forks->count <
                    LEAT_LOGS_MAX); /* the catalogue has this log beside the others */
        memmove(&forks->rows[at + 1], &forks->rows[at],
                (forks->count++ - at) * sizeof(forks->rows[0]));
    }
    forks->rows[at] = (struct fork_row){log_id, label->history, fork};
}

void forks_copy(struct node_forks *to, const struct node_forks *from)
{
    to->count = from->count;
    memcpy(to->rows, from->rows, from->count * sizeof(from->rows[0]));
}

struct leat_history forks_history(const struct node_forks *forks,
                                  const struct node_catalogue *catalogue, uint32_t index)
{
    const struct leat_label_row *label = &catalogue->labels[index];
    const struct fork_row *row = fork_find(forks, catalogue->rows[index].log_id);
    struct leat_history history = {.fork_offset = LEAT_FORK_UNKNOWN};
    bool has_label = catalogue_has_labels(catalogue);
    if (has_label)
        history.id = label->history;
    /* CP4 gives a shortened partition the same mark, but that gets no record back. */
    if (catalogue->rows[index].retention_ns == LEAT_ROW_RESTORING &&
        !(has_label && (label->flags & LEAT_LABEL_SHORTENED)))
        history.flags |= LEAT_ARENA_HISTORY_RESTORING;
    if (row && row->fork.is_rewritten)
        history.flags |= LEAT_ARENA_HISTORY_REWRITTEN;
    if (row && row->history == history.id) {
        history.previous = row->fork.previous;
        history.fork_offset = row->fork.offset;
    }
    return history;
}
