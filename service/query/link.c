/* SPDX-License-Identifier: Apache-2.0
 *
 * See link.h. A side's ticket is in the ring that it reads, and stands for both of its reasons to
 * wake: new bytes there, and room in the other ring.
 */
#include "query/link.h"

#include <assert.h>

#define KEPT_BYTES (2u << 20) /* an empty queue that is larger gives its memory back */

bool link_init(struct link *link, void *memory, size_t memory_bytes, bool is_process)
{
    size_t half = LINK_BYTES / 2;
    *link = (struct link){0};
    return memory_bytes == LINK_BYTES &&
           ring_init(is_process ? &link->in : &link->out, memory, half) &&
           ring_init(is_process ? &link->out : &link->in, (uint8_t *)memory + half, half);
}

void link_release(struct link *link)
{
    free(link->received.bytes);
    free(link->sending.bytes);
}

static void give_back(struct queue *queue)
{
    if (queue->capacity > KEPT_BYTES && queue_bytes(queue) == 0)
        queue_shrink(queue);
}

int link_write(struct link *link)
{
    if (queue_bytes(&link->sending) == 0)
        return 0;
    if (!ring_write(&link->out, &link->sending))
        return LEAT_EPROTO;
    if (link->sending.head_pos == link->out.position)
        return 0;
    assert(link->sending.head_pos < link->out.position &&
           link->out.position <= link->sending.tail_pos);
    link->sending.head_pos = link->out.position;
    give_back(&link->sending);
    return ring_must_wake(&link->out);
}

static bool takes_more(const struct link *link)
{
    return link->whole_pos - link->received.head_pos < LINK_BACKLOG_BYTES;
}

static bool find_whole_messages(struct link *link)
{
    const struct queue *received = &link->received;
    assert(received->head_pos <= link->whole_pos && link->whole_pos <= received->tail_pos);
    while (link->whole_pos < received->tail_pos) {
        const struct link_message *message = queue_at(received, link->whole_pos);
        if (message->length > LEAT_OUTPUT_BYTES)
            return false;
        if (message_extent(message) > received->tail_pos - link->whole_pos)
            break;
        link->whole_pos += message_extent(message);
        link->whole_count++;
    }
    return true;
}

int link_read(struct link *link)
{
    uint64_t position = link->in.position;
    give_back(&link->received);
    int rc = takes_more(link) ? ring_read(&link->in, &link->received, link->in.bytes) : LEAT_OK;
    if (rc != LEAT_OK)
        return rc == LEAT_ENOMEM ? rc : LEAT_EPROTO;
    if (position == link->in.position)
        return 0;
    if (!find_whole_messages(link))
        return LEAT_EPROTO;
    return atomic_load(&link->in.header->end_pos) > link->in.position && ring_must_wake(&link->out);
}

void link_arm(struct link *link)
{
    (void)ring_may_sleep(&link->in);
}

bool link_has_work(const struct link *link)
{
    struct ring_header *out = link->out.header;
    if (takes_more(link) && atomic_load(&link->in.header->tail_pos) != link->in.position)
        return true;
    if (queue_bytes(&link->sending) == 0)
        return false;
    /* Either the reader sees that more is waiting, or this side sees the room that it has made. */
    atomic_store(&out->end_pos, link->sending.tail_pos);
    return link->out.position - atomic_load(&out->head_pos) != link->out.bytes;
}
