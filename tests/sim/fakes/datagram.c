/* SPDX-License-Identifier: Apache-2.0 */
#include "datagram.h"
#include "expulsion.h"
#include "sealing.h"

#include <string.h>

#include "base/crc.h"
#include "cluster.h"
#include "dataplane/wire.h"
#include "draw.h"
#include "faults.h"
#include "world.h"

static const uint32_t pool_bytes[] = {384, 1536, DATAGRAM_BYTES};
static struct datagram *pool[3];

static unsigned pool_of(uint32_t bytes)
{
    return (unsigned)(bytes > pool_bytes[0]) + (bytes > pool_bytes[1]);
}

struct datagram *datagram_new(uint32_t bytes)
{
    unsigned which = pool_of(bytes);
    struct datagram *datagram = pool[which];
    if (datagram)
        pool[which] = datagram->next;
    else
        datagram = sim_new(sizeof(*datagram) + pool_bytes[which] + DATAGRAM_SHIFT_BYTES);
    datagram->length_bytes = bytes;
    datagram->sent_ns = world.now_ns;
    datagram->ranges.count = 0;
    datagram->counts = NULL;
    datagram->next = NULL;
    return datagram;
}

void datagram_free(struct datagram *datagram)
{
    unsigned which = pool_of(datagram->length_bytes);
    datagram->next = pool[which];
    pool[which] = datagram;
}

void datagram_release(struct datagram *datagram)
{
    if (--datagram->holders > 0)
        return;
    memset(datagram->bytes, 0xdb, datagram->length_bytes);
    datagram_free(datagram);
}

struct datagram *datagram_copy(const struct datagram *from)
{
    struct datagram *datagram = datagram_new(from->length_bytes);
    datagram->from = from->from;
    datagram->to = from->to;
    datagram->from_address = from->from_address;
    datagram->to_address = from->to_address;
    datagram->worker = from->worker;
    datagram->sent_ns = from->sent_ns;
    memcpy(datagram->bytes, from->bytes, from->length_bytes);
    return datagram;
}

void datagram_damage(struct datagram *datagram)
{
    uint64_t at = world_draw(STREAM_NETWORK, datagram->length_bytes);
    fault_counts.damage++;
    if (world_chance(STREAM_NETWORK, 500000)) {
        datagram->bytes[at] ^= (uint8_t)(1u << world_draw(STREAM_NETWORK, 8));
        return;
    }
    uint64_t count = world_between(STREAM_NETWORK, 1, 16);
    for (; count > 0 && at < datagram->length_bytes; count--)
        datagram->bytes[at++] = (uint8_t)world_draw(STREAM_NETWORK, 256);
}

/* ---- strangers ---- */

static struct datagram *garbage(const struct datagram *beside)
{
    struct datagram *datagram = datagram_new((uint32_t)world_between(STREAM_NETWORK, 1, 1400));
    for (uint32_t i = 0; i < datagram->length_bytes; i++)
        datagram->bytes[i] = (uint8_t)world_draw(STREAM_NETWORK, 256);
    uint32_t head = beside->length_bytes < 64 ? beside->length_bytes : 64;
    if (world_draw(STREAM_NETWORK, 2) && datagram->length_bytes > head)
        memcpy(datagram->bytes, beside->bytes, head); /* and begins like what they send */
    fault_counts.stray++;
    return datagram;
}

/* A vote, an acknowledgement or a commit that nobody gave. */
static void promise_more(struct leat_message *message)
{
    uint64_t more = world_draw(STREAM_NETWORK, 64u << 10);
    message->term += (uint32_t)world_draw(STREAM_NETWORK, 3);
    message->memory_pos += more;
    message->durable_pos += more;
    message->commit_r += more;
    message->commit_d += more;
    if (message->kind == LEAT_MESSAGE_VOTE_REPLY)
        message->flags |= LEAT_MESSAGE_GRANTED;
}

/* MB12 believes a stranger's HELLO, so a forged one would spoil an id whose disk the receiver does
 * not know. That is the next node's, or for a client node that has formatted itself again (CN4),
 * the id of any node that was added later. */
static bool may_be_unknown(uint32_t node_id, unsigned receiver)
{
    return node_id > (cluster.nodes[receiver].is_client ? receiver + 1 : cluster.count);
}

static void disown(struct leat_wire_header *header, unsigned receiver)
{
    bool of_log = header->kind != LEAT_WIRE_HELLO && header->kind != LEAT_WIRE_HEARTBEAT;
    switch (world_draw(STREAM_NETWORK, of_log ? 4 : 3)) {
    case 0:
        header->cluster.bytes[world_draw(STREAM_NETWORK, sizeof(header->cluster))] ^= 1;
        break;
    case 1:
        header->to_node++;
        break;
    case 2:
        if (may_be_unknown(++header->from_node, receiver) && draw_reshapes())
            header->from_node = SIM_CLONE + 1;
        break;
    default:
        header->log_generation++;
    }
}

static struct datagram *foreign(const struct datagram *beside)
{
    struct datagram *datagram = datagram_copy(beside);
    struct leat_wire_header *header = (void *)datagram->bytes;
    uint8_t *body = datagram->bytes + sizeof(*header);
    datagram->length_bytes =
        (uint32_t)sizeof(*header) + header->body_bytes + header->payload_bytes; /* the first one */
    disown(header, beside->to);
    if (header->kind == LEAT_WIRE_LOG)
        promise_more((void *)body);
    leat_wire_seal(header, body, body + header->body_bytes);
    fault_counts.foreign++;
    return datagram;
}

struct datagram *datagram_of_strangers(const struct datagram *beside)
{
    struct datagram *conflict = world_draw(STREAM_NETWORK, 4) == 0 ? expulsion_forge(beside) : NULL;
    if (conflict)
        return conflict;
    struct datagram *datagram = world_draw(STREAM_NETWORK, 2)         ? garbage(beside)
                                : sealing_is_cleartext(beside->bytes) ? foreign(beside)
                                                                      : sealing_forge(beside);
    datagram->from = beside->from;
    datagram->to = beside->to;
    datagram->from_address = beside->from_address;
    datagram->to_address = beside->to_address;
    datagram->worker = beside->worker;
    return datagram;
}

/* ---- what is read late ---- */

bool datagram_refer(struct datagram_ranges *ranges, const struct datagram_range *range)
{
    if (ranges->count == RANGES_MAX)
        return false;
    ranges->list[ranges->count] = *range;
    ranges->list[ranges->count++].crc = leat_crc32c(0, range->from, range->length_bytes);
    return true;
}

void datagram_read(struct datagram *datagram)
{
    for (unsigned i = 0; i < datagram->ranges.count; i++) {
        const struct datagram_range *range = &datagram->ranges.list[i];
        if (leat_crc32c(0, range->from, range->length_bytes) != range->crc)
            world_fail("V1",
                       "node %u writes over [%lu, %lu) of an arena, which its card has to read",
                       datagram->from + 1, (unsigned long)range->position,
                       (unsigned long)(range->position + range->length_bytes));
        memcpy(datagram->bytes + range->at, range->from, range->length_bytes);
    }
    datagram->ranges.count = 0;
}

void datagram_lowest(const struct datagram_ranges *ranges, uint32_t arena, uint64_t *lowest)
{
    for (unsigned i = 0; i < ranges->count; i++) {
        if (ranges->list[i].arena == arena && ranges->list[i].position < *lowest)
            *lowest = ranges->list[i].position;
    }
}
