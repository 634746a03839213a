/* SPDX-License-Identifier: Apache-2.0
 *
 * One side of the channel between an asker and a process. It has a ring (protocol/ring.h) for each
 * direction. A message may be larger than its ring, since each side copies the bytes into private
 * memory before it parses them. Neither side trusts the other.
 * Tests: tests/fuzz/query_link.c, tests/service_sim.
 */
#ifndef LEAT_SERVICE_LINK_H
#define LEAT_SERVICE_LINK_H

#include "leat/server.h"
#include "protocol/ring.h"

/* The channel's name is {0, LINK_FORMAT}. That of a reply ring begins with its session. */
#define LINK_FORMAT 1u
#define LINK_BYTES  SERVICE_LIMIT(256u << 10, 464u)
/* Of whole messages in private memory, above which a side takes no more. */
#define LINK_BACKLOG_BYTES SERVICE_LIMIT(256u << 10, 160u)
/* After this time, a process closes the channel of another user than the node's. */
#define LINK_LIFE_NS (60 * SECOND)

/* Why the process has closed the channel. It is the `state` of the answers' ring. */
enum link_state {
    LINK_OPEN,
    LINK_ENDED,
    LINK_NO_HANDLER,
    LINK_NOT_SERVING,
    LINK_FULL,
    LINK_NO_LEADER,
    LINK_EXPIRED,
    LINK_BROKEN,
    LINK_BUSY, /* only for LINK_IMPATIENT, since release 0.5 does not know it */
    LINK_STATES
};

/* The `state` of the queries' ring, if the asker prefers a refusal to waiting for a snapshot. */
#define LINK_IMPATIENT 1u

/* The data follows. The next message begins at a multiple of 8. */
struct link_message {
    uint32_t length;
    uint32_t word; /* a query's uid, or an answer's error */
};

struct link {
    struct ring in, out;
    struct queue received, sending;
    uint64_t whole_pos;   /* the received messages below it are complete, and have a valid length */
    uint64_t whole_count; /* of all those */
};

/* False: no channel has that size. */
bool link_init(struct link *link, void *memory, size_t memory_bytes, bool is_process);
void link_release(struct link *link);
/* These two return 1 if the other side must be woken, or 0. Errors: EPROTO, ENOMEM. */
int link_write(struct link *link);
int link_read(struct link *link);
/* Asks the other side for one wake-up. */
void link_arm(struct link *link);
/* After link_arm: link_read or link_write would move bytes, so no wake-up may come. */
bool link_has_work(const struct link *link);

static inline size_t message_extent(const struct link_message *message)
{
    return queue_extent(sizeof(*message) + message->length);
}

static inline struct span message_data(const struct link_message *message)
{
    return (struct span){message + 1, message->length};
}

/* False: out of memory. */
static inline bool message_add(struct queue *queue, uint32_t word, struct span data)
{
    const struct link_message head = {(uint32_t)data.length, word};
    uint8_t *to = queue_add(queue, sizeof(head) + data.length);
    if (!to)
        return false;
    memset(to + message_extent(&head) - 8, 0, 8); /* the padding must not show old bytes */
    memcpy(to, &head, sizeof(head));
    span_put(to + sizeof(head), data);
    return true;
}

/* The oldest whole message, or NULL. It stays valid until the next link_read. */
static inline const struct link_message *link_first(const struct link *link)
{
    const struct queue *received = &link->received;
    return received->head_pos < link->whole_pos ? queue_at(received, received->head_pos) : NULL;
}

static inline void link_drop_first(struct link *link)
{
    link->received.head_pos += message_extent(link_first(link));
}

#endif
