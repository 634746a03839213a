/* SPDX-License-Identifier: Apache-2.0
 *
 * See message.h.
 */
#include "standby/message.h"

#include <string.h>

#define WORD_BYTES 8u

struct run {
    uint32_t first_word, word_count;
};

/* ---- messages ---- */

bool standby_head_is_legal(const struct standby_head *head, bool is_from_server)
{
    static const struct {
        bool is_from_server;
        uint64_t bytes_max;
    } kinds[] = {
        [STANDBY_WELCOME] = {true, WORD_BYTES},
        [STANDBY_TAKE] = {false, WORD_BYTES},
        [STANDBY_CUT] = {true, STANDBY_CUT_BYTES_MAX + 16},
        [STANDBY_READ] = {false, LEAT_LOGS_MAX * sizeof(struct standby_range)},
        [STANDBY_FRAMES] = {true, LEAT_SEGMENT_BYTES_MAX / 4 + STANDBY_PIECE_BYTES},
        [STANDBY_END] = {true, WORD_BYTES + STANDBY_ERROR_BYTES},
        [STANDBY_DONE] = {false, WORD_BYTES},
    };
    return head->kind < sizeof(kinds) / sizeof(kinds[0]) &&
           kinds[head->kind].is_from_server == is_from_server && head->length_bytes > 0 &&
           head->length_bytes <= kinds[head->kind].bytes_max &&
           head->length_bytes % WORD_BYTES == 0;
}

static bool range_is_sane(const struct standby_range *range)
{
    return range->flags <= STANDBY_RANGE_FIRST && range->chain.position < range->end_pos &&
           range->end_pos <= INT64_MAX &&
           (range->chain.position | range->end_pos) % LEAT_FRAME_ALIGN == 0;
}

static bool ranges_parse(struct standby_message *message)
{
    message->ranges = (const void *)message->body;
    message->range_count = message->head.length_bytes / sizeof(struct standby_range);
    for (uint32_t i = 0; i < message->range_count; i++) {
        if (!range_is_sane(&message->ranges[i]))
            return false;
    }
    return message->head.length_bytes % sizeof(struct standby_range) == 0;
}

static bool end_parse(struct standby_message *message)
{
    int64_t error = (int64_t)message->value;
    uint32_t length_bytes = message->head.length_bytes;
    message->error = (int)error;
    if (length_bytes == WORD_BYTES)
        return error == LEAT_OK;
    message->text = (const char *)message->body + WORD_BYTES;
    return error < 0 && error >= INT16_MIN && message->body[length_bytes - 1] == 0;
}

bool standby_message_parse(const struct standby_head *head, const uint8_t *body,
                           struct standby_message *ret_message)
{
    *ret_message = (struct standby_message){.head = *head, .body = body, .text = ""};
    memcpy(&ret_message->value, body, WORD_BYTES);
    switch (head->kind) {
    case STANDBY_WELCOME:
    case STANDBY_DONE:
        return ret_message->value <= 1;
    case STANDBY_READ:
        return ranges_parse(ret_message);
    case STANDBY_END:
        return end_parse(ret_message);
    default:
        return true;
    }
}

/* ---- the differences between two cuts ---- */

static bool word_differs(const uint8_t *before, size_t before_bytes, const uint8_t *after,
                         size_t at)
{
    static const uint8_t zeros[WORD_BYTES];
    return memcmp(at < before_bytes ? before + at : zeros, after + at, WORD_BYTES) != 0;
}

size_t standby_differences_write(const void *before, size_t before_bytes, const void *after,
                                 size_t after_bytes, uint8_t *to)
{
    size_t length_bytes = WORD_BYTES;
    memcpy(to, &(uint64_t){after_bytes}, WORD_BYTES);
    for (size_t at = 0; at < after_bytes; at += WORD_BYTES) {
        size_t first = at;
        while (at < after_bytes && word_differs(before, before_bytes, after, at))
            at += WORD_BYTES;
        if (at == first)
            continue;
        const struct run run = {first / WORD_BYTES, (at - first) / WORD_BYTES};
        memcpy(to + length_bytes, &run, sizeof(run));
        memcpy(to + length_bytes + sizeof(run), (const uint8_t *)after + first, at - first);
        length_bytes += sizeof(run) + at - first;
    }
    return length_bytes;
}

bool standby_differences_apply(const struct standby_message *message, void *cut,
                               size_t *length_bytes)
{
    uint64_t cut_bytes = message->value;
    if (cut_bytes > STANDBY_CUT_BYTES_MAX || cut_bytes % WORD_BYTES != 0)
        return false;
    if (cut_bytes > *length_bytes)
        memset((uint8_t *)cut + *length_bytes, 0, cut_bytes - *length_bytes);
    *length_bytes = cut_bytes;
    for (uint64_t at = WORD_BYTES; at < message->head.length_bytes;) {
        struct run run;
        memcpy(&run, message->body + at, sizeof(run));
        at += sizeof(run);
        uint64_t first = (uint64_t)run.first_word * WORD_BYTES;
        uint64_t bytes = (uint64_t)run.word_count * WORD_BYTES;
        if (first + bytes > cut_bytes || at + bytes > message->head.length_bytes)
            return false;
        memcpy((uint8_t *)cut + first, message->body + at, bytes);
        at += bytes;
    }
    return true;
}

/* ---- frames ---- */

bool standby_frames_begin(struct leat_log_shape *shape, struct leat_chain *chain,
                          const uint8_t *bytes, size_t length_bytes)
{
    struct leat_base_head head;
    if (length_bytes < LEAT_FRAME_HEADER_BYTES + sizeof(head))
        return false;
    memcpy(&head, bytes + LEAT_FRAME_HEADER_BYTES, sizeof(head));
    shape->salt = leat_frame_salt(&head.log, head.generation);
    return leat_chain_at_base(shape, chain->position, bytes, length_bytes, chain) == LEAT_OK;
}

/* The rules of leat_frame_check() that a PAD's header must keep. */
static bool pad_holds(const struct leat_log_shape *shape, const struct leat_chain *chain,
                      const struct leat_frame *pad)
{
    uint64_t room = leat_segment_room(shape, chain->position);
    return room < shape->segment_bytes && pad->length_bytes >= sizeof(*pad) &&
           pad->length_bytes <= room && pad->previous_crc == chain->crc &&
           pad->crc == leat_frame_crc(shape, chain->position, pad, NULL) &&
           pad->offset == chain->next_offset && pad->time_ns >= chain->last_time_ns &&
           pad->term == chain->term && !leat_chain_in_batch(chain);
}

int standby_frames_check(const struct leat_log_shape *shape, struct leat_chain *chain,
                         const uint8_t *bytes, size_t length_bytes, size_t *ret_used_bytes)
{
    uint64_t room = leat_segment_room(shape, chain->position), extent = 0;
    for (*ret_used_bytes = 0; *ret_used_bytes < length_bytes && *ret_used_bytes < room;
         *ret_used_bytes += extent) {
        struct leat_frame frame;
        size_t left_bytes = length_bytes - *ret_used_bytes;
        if (left_bytes < sizeof(frame))
            return LEAT_EAGAIN;
        memcpy(&frame, bytes + *ret_used_bytes, sizeof(frame));
        if (frame.type_flags == LEAT_FRAME_PAD) {
            if (!pad_holds(shape, chain, &frame))
                return LEAT_ECHAIN;
            leat_chain_advance(chain, &frame,
                               leat_frame_extent(shape, chain->position, frame.length_bytes));
            *ret_used_bytes += sizeof(frame);
            break;
        }
        int rc = leat_frame_check(shape, chain, bytes + *ret_used_bytes, left_bytes, &extent);
        if (rc != LEAT_OK)
            return rc;
    }
    return LEAT_OK;
}
