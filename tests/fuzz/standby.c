/* SPDX-License-Identifier: Apache-2.0
 *
 * The messages of a standby's link, from either side. An accepted cut must be safe to search, and
 * come back unchanged from its differences. Accepted frames must lie within one segment.
 */
#include "fuzz.h"
#include "standby/message.h"

struct peer {
    bool fits;
    struct standby_cut *cut;
    size_t cut_bytes;
    struct leat_log_shape shape;
    struct leat_chain chain;
};

static void cut_accepted(const struct standby_cut *cut, size_t cut_bytes, struct standby_cut *spare)
{
    struct standby_message message;
    size_t spare_bytes = 0;
    for (uint32_t i = 0; i < cut->log_count; i++) {
        const struct standby_log *log = &cut->logs[i];
        LEAT_ASSERT(standby_cut_log(cut, log->row.log_id) == log);
        LEAT_ASSERT(standby_last_base(log) >= log->start_pos);
        LEAT_ASSERT(strlen(log->row.name) < sizeof(log->row.name));
    }
    for (uint32_t i = 0; i < cut->node_count; i++)
        LEAT_ASSERT(standby_cut_node(cut, cut->nodes[i].node_id));
    uint8_t *body = malloc(standby_differences_bytes_max(cut_bytes));
    LEAT_ASSERT(body);
    const struct standby_head head = {STANDBY_CUT,
                                      standby_differences_write(NULL, 0, cut, cut_bytes, body)};
    LEAT_ASSERT(standby_head_is_legal(&head, true) && standby_message_parse(&head, body, &message));
    LEAT_ASSERT(standby_differences_apply(&message, spare, &spare_bytes));
    LEAT_ASSERT(spare_bytes == cut_bytes && memcmp(spare, cut, cut_bytes) == 0);
    free(body);
}

static bool cut_take(struct peer *peer, const struct standby_message *message)
{
    static uint64_t spare[STANDBY_CUT_BYTES_MAX / 8];
    const char *why = NULL;
    if (!standby_differences_apply(message, peer->cut, &peer->cut_bytes))
        return false;
    struct standby_cut *exact = malloc(peer->cut_bytes + 1);
    LEAT_ASSERT(exact);
    memcpy(exact, peer->cut, peer->cut_bytes);
    if (peer->fits && peer->cut_bytes >= sizeof(*exact) &&
        standby_cut_bytes(exact) == peer->cut_bytes)
        standby_cut_seal(exact);
    if (standby_cut_check(exact, peer->cut_bytes, &why) == LEAT_OK)
        cut_accepted(exact, peer->cut_bytes, (void *)spare);
    else
        LEAT_ASSERT(why);
    free(exact);
    return true;
}

/* The first frame gets the CRCs of its place. */
static void frames_take(struct peer *peer, uint8_t *body, size_t length_bytes)
{
    struct leat_frame *frame = (void *)body;
    size_t used_bytes;
    if (peer->chain.position == 0 &&
        !standby_frames_begin(&peer->shape, &peer->chain, body, length_bytes))
        return;
    if (peer->fits && length_bytes >= sizeof(*frame) && frame->length_bytes >= sizeof(*frame) &&
        (frame->length_bytes <= length_bytes || leat_frame_type(frame) == LEAT_FRAME_PAD)) {
        frame->previous_crc = peer->chain.crc;
        frame->crc = leat_frame_crc(&peer->shape, peer->chain.position, frame, frame + 1);
    }
    uint64_t from_pos = peer->chain.position;
    (void)standby_frames_check(&peer->shape, &peer->chain, body, length_bytes, &used_bytes);
    LEAT_ASSERT(used_bytes <= length_bytes && used_bytes <= peer->chain.position - from_pos);
    LEAT_ASSERT(peer->chain.position - from_pos <= leat_segment_room(&peer->shape, from_pos));
}

static bool message_take(struct peer *peer, const struct standby_head *head, uint8_t *body)
{
    struct standby_message message;
    if (!standby_message_parse(head, body, &message))
        return false;
    LEAT_ASSERT(message.error <= 0 && strlen(message.text) < STANDBY_ERROR_BYTES);
    fuzz_touch(message.ranges, message.range_count * sizeof(*message.ranges));
    if (head->kind == STANDBY_FRAMES)
        frames_take(peer, body, head->length_bytes);
    return head->kind != STANDBY_CUT || cut_take(peer, &message);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length)
{
    static uint64_t cut[STANDBY_CUT_BYTES_MAX / 8];
    struct fuzz_input input = {bytes, length};
    struct peer peer = {.fits = fuzz_u8(&input) & FUZZ_FIT,
                        .cut = (void *)cut,
                        .shape = {0, 64u << 10, LEAT_SEGMENT_BYTES_MIN}};
    for (bool goes_on = true; goes_on;) {
        struct standby_head head;
        fuzz_take(&input, &head, sizeof(head));
        bool is_from_server = standby_head_is_legal(&head, true);
        if (is_from_server == standby_head_is_legal(&head, false)) {
            LEAT_ASSERT(!is_from_server);
            break;
        }
        if (head.length_bytes > input.left)
            break;
        uint8_t *body = malloc(head.length_bytes);
        LEAT_ASSERT(body);
        fuzz_take(&input, body, head.length_bytes);
        goes_on = message_take(&peer, &head, body);
        free(body);
    }
    return 0;
}
