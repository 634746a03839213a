/* SPDX-License-Identifier: Apache-2.0
 *
 * See verdicts.h. The client's thread.
 */
#include "read/verdicts.h"

#include <stddef.h>

#include "base/assert.h"

/* The link to the subject's first verdict, or the end of its bucket. */
static uint32_t *link_find(struct verdicts *verdicts, struct verdict_subject subject)
{
    uint64_t hash = (uint64_t)subject.producer * UINT64_C(0x9e3779b97f4a7c15);
    uint32_t *link = &verdicts->buckets[hash >> (64 - VERDICT_HASH_BITS)];
    while (*link != 0) {
        struct verdict *verdict = &verdicts->ring[*link - 1];
        if (verdict->producer == subject.producer && verdict->is_split == subject.is_split)
            break;
        link = &verdict->neighbour;
    }
    return link;
}

void verdicts_add(struct verdicts *verdicts, struct verdict_subject subject, uint64_t offset,
                  bool counts)
{
    LEAT_ASSERT(verdicts->count < VERDICTS_MAX);
    uint32_t index = (verdicts->first + verdicts->count++) % VERDICTS_MAX;
    uint32_t *link = link_find(verdicts, subject);
    verdicts->ring[index] =
        (struct verdict){offset, subject.producer, subject.is_split, counts, .last = index + 1};
    if (*link == 0) {
        *link = index + 1;
        return;
    }
    struct verdict *first = &verdicts->ring[*link - 1];
    LEAT_DASSERT(first->last != 0 && verdicts->ring[first->last - 1].next == 0);
    verdicts->ring[first->last - 1].next = index + 1;
    first->last = index + 1;
}

const struct verdict *verdicts_first(struct verdicts *verdicts, struct verdict_subject subject)
{
    uint32_t link = *link_find(verdicts, subject);
    return link != 0 ? &verdicts->ring[link - 1] : NULL;
}

void verdicts_drop_below(struct verdicts *verdicts, uint64_t offset)
{
    while (verdicts->count > 0 && verdicts->ring[verdicts->first].offset < offset) {
        const struct verdict *oldest = &verdicts->ring[verdicts->first];
        uint32_t *link =
            link_find(verdicts, (struct verdict_subject){oldest->producer, oldest->is_split});
        LEAT_ASSERT(*link == verdicts->first + 1);
        *link = oldest->next != 0 ? oldest->next : oldest->neighbour;
        if (oldest->next != 0) {
            verdicts->ring[oldest->next - 1].last = oldest->last;
            verdicts->ring[oldest->next - 1].neighbour = oldest->neighbour;
        }
        /* An empty ring begins anew, so most of its pages are never touched. */
        verdicts->first = --verdicts->count > 0 ? (verdicts->first + 1) % VERDICTS_MAX : 0;
    }
}
