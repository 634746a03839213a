/* SPDX-License-Identifier: Apache-2.0
 *
 * Seals and checks the datagrams of wire.h. Pure: no state, any thread.
 *
 * Everything that arrives is hostile: each length is checked before what it measures is read, and
 * what fails is named by an enum leat_wire_drop, never asserted. The order of checks is that of
 * growing trust: room for a header, whose protocol, sizes, CRC, whom it is for, contents.
 *
 * Tests: tests/dataplane/test_wire.c.
 */
#include "dataplane/wire.h"

#include <stdbool.h>
#include <string.h>

#include "base/assert.h"
#include "base/crc.h"
#include "dataplane/wire_cut.h"
#include "dataplane/wire_figures.h"
#include "dataplane/wire_fitness.h"
#include "dataplane/wire_items.h"
#include "base/layout/records.h"

static const uint16_t wire_body_bytes[LEAT_WIRE_KIND_LAST + 1] = {
    [LEAT_WIRE_LOG] = sizeof(struct leat_message),
    [LEAT_WIRE_HELLO] = sizeof(struct leat_wire_hello),
    [LEAT_WIRE_HEARTBEAT] = sizeof(struct leat_wire_heartbeat),
    [LEAT_WIRE_FORWARD] = sizeof(struct leat_wire_forward),
    [LEAT_WIRE_FORWARDED] = sizeof(struct leat_wire_forwarded),
    [LEAT_WIRE_ADMIN] = sizeof(struct leat_wire_admin),
    [LEAT_WIRE_ADMINISTERED] = sizeof(struct leat_wire_administered),
    [LEAT_WIRE_TAIL] = sizeof(struct leat_wire_tail),
    [LEAT_WIRE_TAIL_REPLY] = sizeof(struct leat_wire_tail_reply),
    [LEAT_WIRE_FETCH] = sizeof(struct leat_wire_repair),
    [LEAT_WIRE_REPAIR] = sizeof(struct leat_wire_repair),
    [LEAT_WIRE_REPAIR_DATA] = sizeof(struct leat_wire_repair_data),
    [LEAT_WIRE_OPERATE] = sizeof(struct leat_wire_operate),
    [LEAT_WIRE_OPERATED] = sizeof(struct leat_wire_operated),
    [LEAT_WIRE_PROBE] = sizeof(struct leat_wire_probe),
    [LEAT_WIRE_REPORT] = sizeof(struct leat_wire_report),
    [LEAT_WIRE_LOGS] = sizeof(struct leat_wire_logs),
    [LEAT_WIRE_USAGE] = sizeof(struct leat_wire_usage),
    [LEAT_WIRE_CUT] = sizeof(struct leat_wire_cut),
    [LEAT_WIRE_NOTE] = sizeof(struct leat_wire_note),
    [LEAT_WIRE_CONFLICT] = sizeof(struct leat_wire_conflict),
    [LEAT_WIRE_LINK] = sizeof(struct leat_link_report),
    [LEAT_WIRE_FITNESS] = sizeof(struct leat_wire_fitness),
    [LEAT_WIRE_TRAIN] = sizeof(struct leat_wire_train),
    [LEAT_WIRE_RELAY] = sizeof(struct leat_wire_relay),
    [LEAT_WIRE_FIGURES] = sizeof(struct leat_wire_figures),
};

static bool wire_body_fits(const struct leat_wire_header *header)
{
    if (header->version != LEAT_WIRE_VERSION_LINK)
        return header->body_bytes == wire_body_bytes[header->kind];
    return header->body_bytes == wire_body_bytes[header->kind] + sizeof(struct leat_link_trailer) &&
           (LEAT_WIRE_LINKED_KINDS >> header->kind & 1);
}

static uint32_t wire_header_crc(const struct leat_wire_header *header, const void *body)
{
    if (body == header + 1)
        return leat_crc32c_message(header, sizeof(*header) + header->body_bytes);
    struct leat_wire_header copy = *header;
    copy.crc = 0;
    uint32_t crc = leat_crc32c(0, &copy, sizeof(copy));
    return leat_crc32c(crc, body, header->body_bytes);
}

/* The frames of an APPEND prove themselves by their chain; all other payloads need a CRC. */
static bool wire_payload_has_chain(const struct leat_wire_header *header, const void *body)
{
    const struct leat_message *message = body;
    return header->kind == LEAT_WIRE_LOG && message->kind == LEAT_MESSAGE_APPEND;
}

static uint32_t wire_payload_crc(const struct leat_wire_header *header, const void *body,
                                 const void *payload)
{
    if (header->payload_bytes == 0 || wire_payload_has_chain(header, body))
        return 0;
    return leat_crc32c(0, payload, header->payload_bytes);
}

void leat_wire_seal(struct leat_wire_header *header, const void *body, const void *payload)
{
    LEAT_ASSERT(header->kind >= 1 && header->kind <= LEAT_WIRE_KIND_LAST);
    LEAT_ASSERT(wire_body_fits(header));
    header->magic = LEAT_WIRE_MAGIC;
    if (header->version == 0)
        header->version = LEAT_WIRE_VERSION;
    header->payload_crc = wire_payload_crc(header, body, payload);
    header->crc = wire_header_crc(header, body);
}

static bool wire_log_is_valid(const struct leat_message *message, uint32_t payload_bytes)
{
    if (message->kind < 1 || message->kind > LEAT_MESSAGE_KIND_LAST ||
        message->begin_pos > message->end_pos) /* every flag has a meaning */
        return false;
    switch (message->kind) {
    case LEAT_MESSAGE_APPEND: /* a PAD's body lies in the range but is not sent */
        return message->run_count == 0 && payload_bytes <= message->end_pos - message->begin_pos;
    case LEAT_MESSAGE_RECONCILE_REPLY:
        return message->run_count <= LEAT_RUNS_MAX &&
               payload_bytes == message->run_count * sizeof(struct leat_run);
    default:
        return message->run_count == 0 && payload_bytes == 0;
    }
}

static bool wire_item_is_valid(const struct leat_wire_item *item)
{
    if (item->kind == LEAT_MESSAGE_APPEND_ACK)
        return item->payload_bytes == 0;
    return item->kind == LEAT_MESSAGE_APPEND && item->payload_bytes % LEAT_WIRE_ALIGN == 0 &&
           item->durable_pos == 0 && item->position <= UINT64_MAX - item->payload_bytes;
}

static bool wire_logs_are_valid(const uint8_t *payload, uint32_t payload_bytes)
{
    uint64_t at = 0;
    while (at + sizeof(struct leat_wire_item) <= payload_bytes) {
        const struct leat_wire_item *item = leat_wire_item_at(payload, (uint32_t)at);
        if (!wire_item_is_valid(item))
            return false;
        at += leat_wire_item_extent(item);
    }
    return at == payload_bytes && at > 0;
}

static bool wire_hello_is_valid(const struct leat_wire_hello *hello, uint32_t payload_bytes)
{
    return (hello->flags & ~3u) == 0 && payload_bytes == 0;
}

static bool wire_heartbeat_is_valid(const struct leat_wire_heartbeat *heartbeat,
                                    uint32_t payload_bytes)
{
    const uint32_t flags_all = LEAT_HEARTBEAT_FULL | LEAT_HEARTBEAT_ASK | LEAT_HEARTBEAT_REPLY |
                               LEAT_HEARTBEAT_NO_SPACE | LEAT_HEARTBEAT_WROTE;
    if ((heartbeat->flags & ~flags_all) != 0 || heartbeat->reserved != 0)
        return false;
    if ((heartbeat->flags & LEAT_HEARTBEAT_FULL) == 0)
        return payload_bytes == 0 && heartbeat->led_first == 0;
    return heartbeat->led_total <= LEAT_LOGS_MAX && heartbeat->led_first <= heartbeat->led_total &&
           heartbeat->led_count <= heartbeat->led_total - heartbeat->led_first &&
           payload_bytes == (uint64_t)heartbeat->led_count * sizeof(struct leat_wire_led);
}

/* The flags of traits that this message may have. */
static uint32_t wire_forward_traits(const struct leat_wire_forward *forward, uint32_t kind)
{
    bool holds_records = kind == 0 || kind == LEAT_FORWARD_BATCH;
    if (leat_forward_records(forward) > 1)
        return 0;
    if ((forward->flags & (LEAT_FORWARD_OWNED | LEAT_FORWARD_CONDITION)) == LEAT_FORWARD_OWNED)
        return holds_records                ? LEAT_FORWARD_OWNED | LEAT_FORWARD_PROVISIONAL
               : kind == LEAT_FORWARD_FENCE ? LEAT_FORWARD_OWNED
                                            : 0;
    return (holds_records || kind == LEAT_FORWARD_RESTORED) && (forward->flags & LEAT_FORWARD_KEYED)
               ? LEAT_FORWARD_PROVISIONAL
               : 0;
}

static bool wire_forward_is_valid(const struct leat_wire_forward *forward, uint32_t payload_bytes)
{
    const uint32_t restores = LEAT_FORWARD_ORIGIN | LEAT_FORWARD_RESTORED;
    const uint32_t flags_all = restores | LEAT_FORWARD_OLDEST | LEAT_FORWARD_REPLICATED |
                               LEAT_FORWARD_BATCH | LEAT_FORWARD_FENCE | LEAT_FORWARD_CONDITION |
                               LEAT_FORWARD_AGAIN | LEAT_FORWARD_CLOSE | LEAT_FORWARD_PART |
                               LEAT_FORWARD_KEYED | LEAT_FORWARD_MORE_MASK;
    const uint32_t kinds =
        LEAT_FORWARD_BATCH | LEAT_FORWARD_FENCE | LEAT_FORWARD_CLOSE | LEAT_FORWARD_PART | restores;
    const uint32_t kind = leat_forward_plain_flags(forward->flags) & kinds;
    const uint32_t without_bytes =
        kind & ~(LEAT_FORWARD_BATCH | LEAT_FORWARD_RESTORED | LEAT_FORWARD_PART);
    const uint64_t epoch = leat_forward_epoch(forward);
    const uint32_t wide = epoch > UINT32_MAX && (kind & restores) == 0
                              ? LEAT_FORWARD_WIDE | UINT32_MAX << LEAT_FORWARD_WIDE_SHIFT
                              : 0;
    if ((forward->flags & ~(flags_all | wide | wire_forward_traits(forward, kind))) != 0 ||
        (forward->condition != 0 && (forward->flags & (LEAT_FORWARD_CONDITION | restores)) == 0 &&
         leat_forward_sequence(forward) != 1) ||
        ((kind & restores) != 0 && (forward->flags & LEAT_FORWARD_CONDITION) != 0) ||
        (kind & (kind - 1)) != 0 || /* one of them at most */
        (without_bytes &&
         ((forward->flags & LEAT_FORWARD_CONDITION) != 0 || forward->total_bytes != 0)) ||
        (kind == LEAT_FORWARD_FENCE && epoch == 0 && !(forward->flags & LEAT_FORWARD_OWNED)) ||
        (kind == LEAT_FORWARD_CLOSE && (epoch != 0 || forward->sequence <= 1)))
        return false;
    if (leat_forward_records(forward) > 1) /* plain appends, all in this message */
        return (forward->flags & (kinds | LEAT_FORWARD_CONDITION | LEAT_FORWARD_AGAIN)) == 0 &&
               forward->begin_byte == 0 && payload_bytes == forward->total_bytes &&
               payload_bytes > 0 && payload_bytes <= LEAT_RECORDS_BYTES_MAX;
    if (payload_bytes == 0) /* the whole of one without bytes, or the question for what it became */
        return forward->begin_byte == 0;
    return (uint64_t)forward->begin_byte + payload_bytes <= forward->total_bytes;
}

static bool wire_forwarded_is_valid(const struct leat_wire_forwarded *forwarded,
                                    uint32_t payload_bytes)
{
    return forwarded->error <= 0 && forwarded->reserved == 0 && payload_bytes == 0;
}

static bool wire_admin_is_valid(const struct leat_wire_admin *admin, uint32_t payload_bytes)
{
    return admin->reserved == 0 && (payload_bytes == sizeof(struct leat_catalogue_payload) ||
                                    payload_bytes == sizeof(struct leat_catalogue_payload) +
                                                         sizeof(struct leat_cluster_request) ||
                                    (payload_bytes >= LEAT_WIRE_ADMIN_TOPIC_BYTES_MIN &&
                                     payload_bytes <= LEAT_WIRE_ADMIN_TOPIC_BYTES_MAX));
}

static bool wire_administered_is_valid(const struct leat_wire_administered *administered,
                                       uint32_t payload_bytes)
{
    return administered->error < 0 && administered->reserved == 0 &&
           payload_bytes <= LEAT_WIRE_TEXT_BYTES_MAX;
}

static bool wire_tail_reply_is_valid(const struct leat_wire_tail_reply *reply,
                                     uint32_t payload_bytes)
{
    return reply->reserved == 0 && reply->commit_d <= reply->commit_r && payload_bytes == 0;
}

static bool wire_repair_is_valid(const struct leat_wire_repair *repair, uint32_t payload_bytes)
{
    return repair->begin_pos < repair->end_pos && payload_bytes == 0;
}

static bool wire_repair_data_is_valid(const struct leat_wire_repair_data *data,
                                      uint32_t payload_bytes)
{
    return data->reserved == 0 && data->error <= 0 && (data->error == 0) == (payload_bytes > 0);
}

static bool wire_operate_is_valid(const struct leat_wire_operate *operate, uint32_t payload_bytes)
{
    bool trims = operate->operation == LEAT_OPERATE_TRIM && operate->to_node == 0;
    bool transfers = operate->operation == LEAT_OPERATE_TRANSFER && operate->position == 0;
    if (operate->operation == LEAT_OPERATE_SESSION_CLOSE)
        return operate->position == 0 && operate->to_node == 0 &&
               payload_bytes == sizeof(struct leat_uuid);
    return (trims || transfers) && payload_bytes == 0;
}

static bool wire_operated_is_valid(const struct leat_wire_operated *operated,
                                   uint32_t payload_bytes)
{
    return operated->error <= 0 && operated->reserved == 0 &&
           payload_bytes <= LEAT_WIRE_TEXT_BYTES_MAX;
}

static bool wire_probe_is_valid(const struct leat_wire_probe *probe, uint32_t payload_bytes)
{
    if ((probe->flags & LEAT_PROBE_REPLY) == 0)
        return probe->flags == 0 && probe->client_first == 0 && probe->client_total == 0 &&
               payload_bytes == 0;
    return (probe->flags & ~(uint32_t)(LEAT_PROBE_REPLY | LEAT_PROBE_CONFIRMED)) == 0 &&
           probe->client_total <= LEAT_WIRE_CLIENTS_MAX && payload_bytes % sizeof(uint32_t) == 0 &&
           probe->client_first + payload_bytes / sizeof(uint32_t) <= probe->client_total;
}

static bool wire_usage_is_valid(const struct leat_wire_usage *usage, uint32_t payload_bytes)
{
    return usage->count <= LEAT_LOGS_MAX && payload_bytes % sizeof(struct leat_wire_copy) == 0 &&
           usage->first + payload_bytes / sizeof(struct leat_wire_copy) <= usage->count;
}

static bool wire_report_is_valid(const struct leat_wire_report *report, uint32_t payload_bytes)
{
    return report->reserved == 0 && payload_bytes % sizeof(struct leat_wire_replica) == 0;
}

static bool wire_note_is_valid(const struct leat_wire_note *note, uint32_t payload_bytes)
{
    const unsigned flags_all = LEAT_NOTE_ABORTED | LEAT_NOTE_ASKS | LEAT_NOTE_INSISTS;
    if (note->kind < LEAT_NOTE_VOTES || note->kind > LEAT_NOTE_RESUME || payload_bytes != 0 ||
        (note->flags & ~(note->kind == LEAT_NOTE_VOTES ? flags_all : 0)) != 0 ||
        note->reserved != 0 || note->reach > LEAT_NODES_MAX || note->hops > note->reach)
        return false;
    return note->kind > LEAT_NOTE_ABSENT ||
           (note->count <= LEAT_TXN_LOGS_MAX && note->from < note->count && note->to < note->count);
}

static bool wire_conflict_is_valid(const struct leat_wire_conflict *conflict,
                                   uint32_t payload_bytes)
{
    return conflict->finding <= LEAT_CONFLICT_LAST &&
           conflict->expelled <= LEAT_CONFLICT_NOT_JOINED &&
           (conflict->flags & ~LEAT_CONFLICT_ASKS) == 0 &&
           payload_bytes ==
               (conflict->finding == LEAT_CONFLICT_OUTDATED ? sizeof(struct leat_uuid) : 0);
}

static bool wire_fitness_is_valid(const struct leat_wire_header *header)
{
    size_t times_bytes = sizeof(struct leat_wire_times);
    return header->version == LEAT_WIRE_VERSION_TIMES && header->payload_bytes >= times_bytes &&
           (header->payload_bytes - times_bytes) % sizeof(struct leat_wire_way) == 0;
}

static bool wire_relay_is_valid(const struct leat_wire_relay *relay, uint32_t payload_bytes)
{
    return relay->reserved == 0 && relay->hops >= 1 && relay->hops <= LEAT_RELAY_HOPS_MAX &&
           payload_bytes >= sizeof(struct leat_wire_header);
}

/* A reply must advance, or the asker would never end. */
static bool wire_figures_are_valid(const struct leat_wire_figures *figures, uint32_t payload_bytes)
{
    if (figures->next == 0)
        return payload_bytes == 0;
    return figures->next > figures->first && payload_bytes % sizeof(struct leat_wire_figure) == 0;
}

static bool wire_body_is_valid(const struct leat_wire_header *header, const void *body,
                               const uint8_t *payload)
{
    if (header->number >> LEAT_WIRE_NUMBER_BITS != 0)
        return false;
    switch ((enum leat_wire_kind)header->kind) {
    case LEAT_WIRE_LOG:
        return wire_log_is_valid(body, header->payload_bytes);
    case LEAT_WIRE_LOGS:
        return wire_logs_are_valid(payload, header->payload_bytes);
    case LEAT_WIRE_HELLO:
        return wire_hello_is_valid(body, header->payload_bytes);
    case LEAT_WIRE_HEARTBEAT:
        return wire_heartbeat_is_valid(body, header->payload_bytes);
    case LEAT_WIRE_FORWARD:
        return wire_forward_is_valid(body, header->payload_bytes);
    case LEAT_WIRE_FORWARDED:
        return wire_forwarded_is_valid(body, header->payload_bytes);
    case LEAT_WIRE_ADMIN:
        return wire_admin_is_valid(body, header->payload_bytes);
    case LEAT_WIRE_ADMINISTERED:
        return wire_administered_is_valid(body, header->payload_bytes);
    case LEAT_WIRE_TAIL:
        return ((const struct leat_wire_tail *)body)->reserved == 0 && header->payload_bytes == 0;
    case LEAT_WIRE_TAIL_REPLY:
        return wire_tail_reply_is_valid(body, header->payload_bytes);
    case LEAT_WIRE_FETCH:
    case LEAT_WIRE_REPAIR:
        return wire_repair_is_valid(body, header->payload_bytes);
    case LEAT_WIRE_REPAIR_DATA:
        return wire_repair_data_is_valid(body, header->payload_bytes);
    case LEAT_WIRE_OPERATE:
        return wire_operate_is_valid(body, header->payload_bytes);
    case LEAT_WIRE_OPERATED:
        return wire_operated_is_valid(body, header->payload_bytes);
    case LEAT_WIRE_PROBE:
        return wire_probe_is_valid(body, header->payload_bytes);
    case LEAT_WIRE_USAGE:
        return wire_usage_is_valid(body, header->payload_bytes);
    case LEAT_WIRE_REPORT:
        return wire_report_is_valid(body, header->payload_bytes);
    case LEAT_WIRE_NOTE:
        return wire_note_is_valid(body, header->payload_bytes);
    case LEAT_WIRE_LINK:
        return header->version == LEAT_WIRE_VERSION_LINK;
    case LEAT_WIRE_FITNESS:
        return wire_fitness_is_valid(header);
    case LEAT_WIRE_TRAIN:
        return true;
    case LEAT_WIRE_RELAY:
        return wire_relay_is_valid(body, header->payload_bytes);
    case LEAT_WIRE_FIGURES:
        return wire_figures_are_valid(body, header->payload_bytes);
    case LEAT_WIRE_CUT:
        return leat_wire_cut_is_valid(body, header->payload_bytes);
    case LEAT_WIRE_CONFLICT:
        return wire_conflict_is_valid(body, header->payload_bytes);
    }
    return false;
}

static uint64_t wire_align(uint64_t bytes)
{
    return (bytes + LEAT_WIRE_ALIGN - 1) & ~(uint64_t)(LEAT_WIRE_ALIGN - 1);
}

/* Lengths, protocol and kind: after it, header and body and payload may be read. */
static int wire_check_shape(const struct leat_wire_header *header, uint32_t length_bytes)
{
    if (length_bytes < sizeof(*header))
        return LEAT_WIRE_DROP_SHORT;
    if (header->magic != LEAT_WIRE_MAGIC)
        return LEAT_WIRE_DROP_MAGIC;
    if (header->version < LEAT_WIRE_VERSION || header->version > LEAT_WIRE_VERSION_MAX)
        return LEAT_WIRE_DROP_VERSION;
    if (header->kind < 1 || header->kind > LEAT_WIRE_KIND_LAST || !wire_body_fits(header))
        return LEAT_WIRE_DROP_KIND;
    uint64_t need_bytes = sizeof(*header) + (uint64_t)header->body_bytes + header->payload_bytes;
    if (length_bytes < need_bytes)
        return LEAT_WIRE_DROP_SHORT;
    if (length_bytes > need_bytes &&
        length_bytes < wire_align(need_bytes) + sizeof(struct leat_wire_header))
        return LEAT_WIRE_DROP_LONG; /* what follows is no message */
    return -1;
}

/* The checks after wire_check_shape(). The body follows the header. */
static int wire_check(const struct leat_wire_header *header, const uint8_t *payload,
                      uint32_t length_bytes, const struct leat_uuid *cluster, uint32_t self_node,
                      struct leat_wire_view *ret_view)
{
    const void *body = header + 1;
    if (header->crc != wire_header_crc(header, body))
        return LEAT_WIRE_DROP_CRC;
    uint64_t end_bytes = sizeof(*header) + header->body_bytes + header->payload_bytes;
    if (length_bytes > end_bytes)
        ret_view->extent_bytes = (uint32_t)wire_align(end_bytes);
    if (!leat_uuid_equal(&header->cluster, cluster))
        return LEAT_WIRE_DROP_CLUSTER;
    if (header->to_node != self_node)
        return LEAT_WIRE_DROP_TO;
    if (header->worker >= header->worker_count)
        return LEAT_WIRE_DROP_WORKER;
    if (!wire_body_is_valid(header, body, payload))
        return LEAT_WIRE_DROP_BODY;
    if (header->payload_crc != wire_payload_crc(header, body, payload))
        return LEAT_WIRE_DROP_PAYLOAD_CRC;
    ret_view->header = header;
    ret_view->body = body;
    ret_view->payload = payload;
    ret_view->payload_bytes = header->payload_bytes;
    return -1;
}

__attribute__((flatten)) int leat_wire_parse(const void *bytes, uint32_t length_bytes,
                                             const struct leat_uuid *cluster, uint32_t self_node,
                                             struct leat_wire_view *ret_view)
{
    LEAT_DASSERT(((uintptr_t)bytes & 7u) == 0);
    const struct leat_wire_header *header = bytes;
    ret_view->extent_bytes = length_bytes;
    int drop = wire_check_shape(header, length_bytes);
    if (drop >= 0)
        return drop;
    return wire_check(header, (const uint8_t *)(header + 1) + header->body_bytes, length_bytes,
                      cluster, self_node, ret_view);
}

/* True if the payload holds log bytes, records or padding. Their readers need no alignment. */
static bool wire_payload_is_data(const struct leat_wire_header *header)
{
    return wire_payload_has_chain(header, header + 1) || header->kind == LEAT_WIRE_LOGS ||
           header->kind == LEAT_WIRE_FORWARD || header->kind == LEAT_WIRE_REPAIR_DATA ||
           header->kind == LEAT_WIRE_TRAIN;
}

int leat_wire_parse_unaligned(const void *bytes, uint32_t length_bytes,
                              const struct leat_uuid *cluster, uint32_t self_node,
                              struct leat_wire_room *room, struct leat_wire_view *ret_view)
{
    struct leat_wire_header *header = (void *)room->bytes;
    ret_view->extent_bytes = length_bytes;
    if (length_bytes >= sizeof(*header))
        memcpy(header, bytes, sizeof(*header));
    int drop = wire_check_shape(header, length_bytes);
    if (drop >= 0)
        return drop;
    size_t head_bytes = sizeof(*header) + header->body_bytes;
    const uint8_t *payload = (const uint8_t *)bytes + head_bytes;
    memcpy(header + 1, payload - header->body_bytes, header->body_bytes);
    if (!wire_payload_is_data(header)) {
        if (header->payload_bytes > sizeof(*room) - head_bytes)
            return LEAT_WIRE_DROP_LONG;
        payload = memcpy(room->bytes + head_bytes, payload, header->payload_bytes);
    }
    return wire_check(header, payload, length_bytes, cluster, self_node, ret_view);
}

const char *leat_wire_drop_name(enum leat_wire_drop drop)
{
    static const char *const names[LEAT_WIRE_DROP_COUNT] = {
#define WIRE_DROP_NAME(name, text) [LEAT_WIRE_DROP_##name] = #name,
        LEAT_WIRE_DROPS(WIRE_DROP_NAME)
#undef WIRE_DROP_NAME
    };
    return (unsigned)drop < LEAT_WIRE_DROP_COUNT ? names[drop] : "?";
}
