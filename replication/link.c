/* SPDX-License-Identifier: Apache-2.0
 *
 * A link's buffers and its receiving half. See link.h.
 */
#include "replication/link.h"

#include <string.h>

#include "base/assert.h"

#define WORDS        (LEAT_LINK_RING / 64)
#define REPORT_EVERY 16u  /* messages behind a gap */
#define JITTER_PARTS 256u /* of a heartbeat, which the operator chose to suit the hosts */

uint16_t leat_link_buffer_take(struct leat_link *link, uint32_t bytes)
{
    struct leat_link_pool *pool = link->config.pool;
    uint16_t buffer = pool->first_free;
    if (bytes > pool->buffer_bytes || !leat_link_has_buffer(link))
        return 0;
    link->buffer_count++;
    pool->free_count--;
    if (buffer == 0)
        return ++pool->touched_count;
    memcpy(&pool->first_free, leat_link_buffer(link, buffer), sizeof(buffer));
    return buffer;
}

void leat_link_buffer_give(struct leat_link *link, uint16_t buffer)
{
    struct leat_link_pool *pool = link->config.pool;
    LEAT_ASSERT(link->buffer_count > 0 && buffer > 0 && buffer <= pool->touched_count);
    memcpy(leat_link_buffer(link, buffer), &pool->first_free, sizeof(buffer));
    pool->first_free = buffer;
    pool->free_count++;
    link->buffer_count--;
}

static bool link_holds(const struct leat_link *link, uint32_t sequence)
{
    return link->holds[sequence / 64 % WORDS] >> sequence % 64 & 1;
}

uint16_t leat_link_release(struct leat_link *link)
{
    uint32_t sequence = link->in.next;
    if (!link_holds(link, sequence))
        return 0;
    link->holds[sequence / 64 % WORDS] &= ~(1ULL << sequence % 64);
    link->in.held_count--;
    link->in.next++;
    return link->held[sequence % LEAT_LINK_RING];
}

__attribute__((noinline)) static void link_skip_to(struct leat_link *link, uint32_t sequence)
{
    while (link->in.held_count > 0) {
        uint16_t buffer = leat_link_release(link);
        if (buffer != 0)
            leat_link_buffer_give(link, buffer);
        else
            link->in.next++;
    }
    link->in.next = sequence;
    link->in.acks = LEAT_LINK_ACKS;
}

void leat_link_reset(struct leat_link *link, const struct leat_link_config *config, uint32_t first)
{
    leat_link_give_up(link);
    link_skip_to(link, 0);
    LEAT_ASSERT(link->buffer_count == 0);
    link->config = *config;
    link->in = (struct leat_link_receiver){0};
    link->out = (struct leat_link_sender){.floor = first, .next = first, .limited_end = first};
    leat_window_init(&link->window, config->datagram_bytes, config->queue_ns);
    leat_bulk_window_init(&link->bulk, config->datagram_bytes, config->heartbeat_ns / JITTER_PARTS);
}

enum leat_link_verdict leat_link_receive(struct leat_link *link,
                                         const struct leat_link_trailer *trailer, bool is_newest)
{
    struct leat_link_receiver *in = &link->in;
    /* Skip to the oldest sequence that the sender will still repair (LK2). */
    if (!in->acks || (in->next - trailer->floor > LEAT_LINK_RING && is_newest))
        link_skip_to(link, trailer->floor);
    if (!(trailer->flags & LEAT_LINK_RELIABLE)) {
        in->owes |= trailer->flags & LEAT_LINK_PING ? LEAT_LINK_OWES_REPORT : 0;
        return LEAT_LINK_TAKE;
    }
    /* Take reliable messages once and in order (LK1). */
    if (trailer->sequence == in->next) {
        in->next++;
        in->owes |= in->held_count > 0                ? LEAT_LINK_OWES_REPORT
                    : trailer->flags & LEAT_LINK_ASKS ? LEAT_LINK_OWES_ACK
                                                      : 0;
        return LEAT_LINK_TAKE;
    }
    uint32_t sequence = trailer->sequence;
    bool is_new = sequence - in->next < LEAT_LINK_MESSAGES_MAX && !link_holds(link, sequence);
    /* Each gap is reported twice, since a report may be lost. */
    if (!is_new || (trailer->flags & LEAT_LINK_ASKS) || sequence % REPORT_EVERY == 0 ||
        !link_holds(link, sequence - 1) || !link_holds(link, sequence - 2))
        in->owes |= LEAT_LINK_OWES_REPORT;
    in->duplicates += !is_new;
    return is_new ? LEAT_LINK_EARLY : LEAT_LINK_DUPLICATE;
}

uint8_t *leat_link_hold(struct leat_link *link, uint32_t sequence, uint32_t bytes)
{
    LEAT_ASSERT(!link_holds(link, sequence));
    uint16_t buffer = leat_link_buffer_take(link, bytes);
    if (buffer == 0)
        return NULL;
    link->holds[sequence / 64 % WORDS] |= 1ULL << sequence % 64;
    link->held[sequence % LEAT_LINK_RING] = buffer;
    link->in.held_count++;
    return leat_link_buffer(link, buffer);
}

uint32_t leat_link_report(struct leat_link *link, uint32_t newest,
                          struct leat_link_report *ret_report, uint64_t *ret_words)
{
    uint32_t count = 0;
    for (uint32_t left = link->in.held_count; left > 0; count++) {
        LEAT_ASSERT(count < LEAT_LINK_REPORT_WORDS);
        ret_words[count] = link->holds[(link->in.next / 64 + count) % WORDS];
        left -= (uint32_t)__builtin_popcountll(ret_words[count]);
    }
    *ret_report = (struct leat_link_report){newest, link->in.duplicates};
    link->in.duplicates = link->in.owes = 0;
    return count;
}
