/* SPDX-License-Identifier: Apache-2.0
 *
 * The deterministic part of direct replies. Only records of the log move a session between the log
 * and a ring, so the machine never learns whether a ring exists (SD1). It keeps the session's
 * stream until the caller acknowledges it, and logs the rest when the session leaves the ring
 * (SD2). Tests: tests/service_sim, tests/apps/service/test_service_direct.py.
 */
#include <assert.h>

#include "machine/machine_private.h"
#include "machine/stream.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

/* These decide the output, so they belong to the format. */
#define KEPT_BYTES     SERVICE_LIMIT(4u << 20, 1024u)  /* for one session */
#define ALL_KEPT_BYTES SERVICE_LIMIT(32u << 20, 1536u) /* for all */
#define PIECE_BYTES    SERVICE_LIMIT(32u << 10, 88u)   /* of a TAG_RING_BYTES */
#define DIGEST_NS      (20 * MILLISECOND)

static uint64_t hash_join(uint64_t hash, uint64_t more)
{
    hash = (hash ^ more) * 0x9e3779b97f4a7c15ull;
    return hash ^ hash >> 29;
}

int direct_begin(struct machine *machine, struct session *session, uint64_t ring)
{
    if (session->route.ring != 0 || ring == 0)
        return LEAT_OK;
    assert(session->kept.tail_pos == 0);
    session->route = (struct route){.ring = ring,
                                    .output_count = machine->direct.output_count,
                                    .checked_number = session->number};
    machine->rings_begun++;
    return announce(machine,
                    (struct tag){.kind = TAG_RING_BEGIN, .session = session->id, .number = ring});
}

void direct_forget(struct machine *machine, struct session *session)
{
    assert(machine->kept_bytes >= queue_bytes(&session->kept));
    machine->kept_bytes -= queue_bytes(&session->kept);
    free(session->kept.bytes);
    session->kept = (struct queue){0};
    session->route = (struct route){0};
    session->copied_pos = 0;
}

__attribute__((noinline)) int direct_end(struct machine *machine, struct session *session)
{
    const struct queue *kept = &session->kept;
    struct tag tag = {.kind = TAG_RING_BYTES, .session = session->id, .number = kept->head_pos};
    int rc = LEAT_OK;
    if (session->route.ring == 0)
        return LEAT_OK;
    while (rc == LEAT_OK && tag.number < kept->tail_pos) {
        const struct span piece = {queue_at(kept, tag.number),
                                   lesser(kept->tail_pos - tag.number, PIECE_BYTES)};
        rc = machine_produce(machine, tag, (struct span){0}, piece);
        tag.number += piece.length;
    }
    direct_forget(machine, session);
    tag.kind = TAG_RING_END;
    return rc == LEAT_OK ? announce(machine, tag) : rc;
}

static inline int keep_item(struct machine *machine, struct session *session,
                            struct stream_item item, struct span key, struct span value)
{
    item.has_key = key.data != NULL;
    item.key_bytes = (uint32_t)key.length;
    item.value_bytes = value.length;
    size_t extent = stream_item_extent(&item);
    if (session->copied_pos == session->kept.tail_pos)
        bits_set(machine->sessions.grown, (uint32_t)(session - machine->sessions.items));
    struct stream_item *kept = queue_add(&session->kept, extent);
    if (!kept)
        return out_of_memory(machine);
    /* NOLINTNEXTLINE(bugprone-sizeof-expression): the last word of the item */
    uint64_t *hash = (uint64_t *)kept + extent / sizeof(*hash) - 1;
    memset(hash - 1, 0, sizeof(*hash)); /* the padding */
    *kept = item;
    /* Again in one store, because the hash's load of this word would wait for several. */
    *(uint64_t *)kept = item.kind | (uint64_t)item.has_key << 8 |
                        (uint64_t)(uint16_t)item.error << 16 | (uint64_t)item.key_bytes << 32;
    span_put(span_put((uint8_t *)(kept + 1), key), value);
    *hash = session->route.hash = hash_join(hash_join(session->route.hash, machine->progress.hash),
                                            XXH3_64bits(kept, extent - sizeof(*hash)));
    machine->kept_bytes += extent;
    return LEAT_OK;
}

static bool keeps_too_much(const struct machine *machine, const struct session *session)
{
    return queue_bytes(&session->kept) > KEPT_BYTES || machine->kept_bytes > ALL_KEPT_BYTES;
}

static int bound_kept(struct machine *machine, struct session *session)
{
    return keeps_too_much(machine, session) ? direct_end(machine, session) : LEAT_OK;
}

__attribute__((flatten)) int direct_reply(struct machine *machine, struct session *session,
                                          int16_t error, struct span value)
{
    struct direct *direct = &machine->direct;
    const struct stream_item item = {.kind = TAG_REPLY, .error = error, .number = session->number};
    int rc = keep_item(machine, session, item, (struct span){0}, value);
    if (direct->digest_ns == 0) {
        direct->digest_ns = time_after(machine->progress.time_ns, DIGEST_NS);
        direct->digest_offset = machine->command.offset;
    }
    direct->digest = hash_join(direct->digest, session->route.hash);
    return rc == LEAT_OK ? bound_kept(machine, session) : rc;
}

/* All of the events precede any TAG_RING_END in the log, so no stream may end before it has all of
 * its own. */
__attribute__((noinline)) int direct_events(struct machine *machine)
{
    const struct queue *outbox = &machine->outbox;
    uint64_t end_pos = outbox->tail_pos, count = machine->input_output_count;
    bool is_full = false;
    int rc = LEAT_OK;
    for (uint64_t pos = machine->input_pos; pos < end_pos && rc == LEAT_OK; count++) {
        const struct produced *entry = queue_at(outbox, pos);
        const struct leat_run_record event = produced_record(entry);
        struct session *session =
            event.tag.session != 0 ? sessions_find(&machine->sessions, event.tag.session) : NULL;
        assert(event.tag.kind == TAG_EVENT);
        pos += produced_extent(entry);
        if (!session || session->route.ring == 0)
            continue;
        const struct stream_item item = {.kind = TAG_EVENT,
                                         .number = count - session->route.output_count};
        rc = keep_item(machine, session, item, (struct span){event.key, event.key_bytes},
                       (struct span){event.value, event.value_bytes});
        is_full |= keeps_too_much(machine, session);
    }
    for (uint64_t pos = machine->input_pos; is_full && pos < end_pos && rc == LEAT_OK;) {
        const struct produced *entry = queue_at(outbox, pos);
        struct session *session =
            sessions_find(&machine->sessions, produced_record(entry).tag.session);
        pos += produced_extent(entry);
        rc = session ? bound_kept(machine, session) : LEAT_OK;
    }
    return rc;
}

int direct_acknowledge(struct machine *machine, struct session *session)
{
    struct queue *kept = &session->kept;
    struct acknowledgement ack;
    if (machine->command.value.length != sizeof(ack))
        return LEAT_OK;
    memcpy(&ack, machine->command.value.data, sizeof(ack));
    if (ack.ring != session->route.ring)
        return LEAT_OK;
    if (ack.position > kept->head_pos) {
        if (ack.position > kept->tail_pos || ack.position % sizeof(ack.hash) != 0 ||
            memcmp(queue_at(kept, ack.position - sizeof(ack.hash)), &ack.hash, sizeof(ack.hash)) !=
                0)
            return LEAT_EDIFFERS;
        machine->kept_bytes -= ack.position - kept->head_pos;
        kept->head_pos = ack.position;
        session->route.checked_number = ack.number;
        if (kept->capacity > ALL_KEPT_BYTES / machine->sessions.count) /* its share of the memory */
            queue_shrink(kept);
    }
    return machine->command.tag.kind == TAG_USE_LOG ? direct_end(machine, session) : LEAT_OK;
}

/* Logs the digest of the direct replies, so that it is compared like any output (SD4). */
int direct_digest(struct machine *machine)
{
    struct direct *direct = &machine->direct;
    const uint64_t digest = direct->digest;
    const struct tag tag = {.kind = TAG_DIGEST, .number = direct->digest_offset};
    direct->digest = direct->digest_offset = direct->digest_ns = 0;
    return machine_produce(machine, tag, (struct span){0}, (struct span){&digest, sizeof(digest)});
}
