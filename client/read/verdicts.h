/* SPDX-License-Identifier: Apache-2.0
 *
 * The verdicts that lie ahead of a reader, in the order of their offsets. It finds the first one of
 * a subject in constant time. Tests: tests/client/test_verdicts.c.
 */
#ifndef LEAT_CLIENT_VERDICTS_H
#define LEAT_CLIENT_VERDICTS_H

#include <stdbool.h>
#include <stdint.h>

#define VERDICTS_MAX      65536u
#define VERDICT_HASH_BITS 11u

/* A producer's transaction, or the log's split batch, whose `producer` is 0. */
struct verdict_subject {
    int64_t producer;
    bool is_split;
};

/* Links are indexes plus one; 0: none. */
struct verdict {
    uint64_t offset;
    int64_t producer;
    bool is_split;
    bool counts;
    uint32_t next;      /* of the same subject */
    uint32_t last;      /* in a subject's first verdict: its last one */
    uint32_t neighbour; /* likewise: the first verdict of the bucket's next subject */
};

/* All zeros: empty. */
struct verdicts {
    uint32_t first, count;
    uint32_t buckets[1u << VERDICT_HASH_BITS];
    struct verdict ring[VERDICTS_MAX];
};

/* There is room, and `offset` is above all others. */
void verdicts_add(struct verdicts *verdicts, struct verdict_subject subject, uint64_t offset,
                  bool counts);
/* NULL: the subject has none. */
const struct verdict *verdicts_first(struct verdicts *verdicts, struct verdict_subject subject);
void verdicts_drop_below(struct verdicts *verdicts, uint64_t offset);

#endif
