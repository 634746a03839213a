/* SPDX-License-Identifier: Apache-2.0
 *
 * See control_record.h. Tests: tests/service_sim, and the fixtures in tests/compat.
 */
#include "protocol/control_record.h"

#include <assert.h>

#define WORD_BYTES sizeof(uint64_t)

static size_t used_bytes(const struct control *control)
{
    return offsetof(struct control, amendments.items) +
           control->amendments.count * sizeof(struct amendment);
}

/* That many words follow. */
struct hunk {
    uint16_t first_word, word_count;
};

_Static_assert(sizeof(struct control) / WORD_BYTES <= UINT16_MAX, "a hunk can name each word");

/* NULL stands for zeros. */
static uint64_t word_of(const struct control *control, size_t index)
{
    uint64_t word = 0;
    if (control)
        memcpy(&word, (const uint8_t *)control + index * WORD_BYTES, WORD_BYTES);
    return word;
}

static size_t encode_patch(const struct control *before, const struct control *after,
                           uint8_t *bytes)
{
    size_t words = used_bytes(after) / WORD_BYTES;
    uint8_t *to = bytes;
    for (size_t first = 0, end; first < words; first = end + 1) {
        for (end = first; end < words && word_of(before, end) != word_of(after, end);)
            end++;
        if (end == first)
            continue;
        const struct hunk hunk = {(uint16_t)first, (uint16_t)(end - first)};
        to = span_put(to, (struct span){&hunk, sizeof(hunk)});
        to = span_put(to, (struct span){(const uint8_t *)after + first * WORD_BYTES,
                                        hunk.word_count * WORD_BYTES});
    }
    return (size_t)(to - bytes);
}

static bool decode_patch(struct control *control, struct span value)
{
    const uint8_t *from = value.data;
    for (size_t left = value.length; left > 0;) {
        struct hunk hunk;
        if (left < sizeof(hunk))
            return false;
        memcpy(&hunk, from, sizeof(hunk));
        size_t at = hunk.first_word * WORD_BYTES, bytes = hunk.word_count * WORD_BYTES;
        if (bytes > left - sizeof(hunk) || at + bytes > sizeof(*control))
            return false;
        memcpy((uint8_t *)control + at, from + sizeof(hunk), bytes);
        from += sizeof(hunk) + bytes;
        left -= sizeof(hunk) + bytes;
    }
    return control->format == 2;
}

size_t control_encode(const struct control *before, uint64_t distance, const struct control *after,
                      struct tag *ret_tag, uint8_t bytes[CONTROL_RECORD_BYTES])
{
    assert(after->format == SERVICE_FORMAT);
    assert(after->snapshot_count <= CONTROL_SNAPSHOTS &&
           after->amendments.count <= CONTROL_AMENDMENTS);
    *ret_tag = (struct tag){.kind = TAG_CONTROL, .number = SERVICE_FORMAT};
    bool is_whole = before->format < 2 || distance >= CONTROL_PATCHES_MAX;
    ret_tag->session = is_whole ? 0 : distance + 1;
    return encode_patch(is_whole ? NULL : before, after, bytes);
}

bool control_decode(struct control *control, const struct tag *tag, struct span value,
                    uint64_t time_ns)
{
    struct fault *const faults[] = {&control->halt,    &control->failure,    &control->trouble,
                                    &control->dissent, &control->fatal_take, &control->fatal_load};
    if (tag->kind != TAG_CONTROL || (tag->number != 1 && tag->number != 2))
        return false;
    if (control_distance(tag) == 0)
        memset(control, 0, sizeof(*control));
    if (!(tag->number == 1 ? control_decode_format_1 : decode_patch)(control, value) ||
        control->amendments.count > CONTROL_AMENDMENTS ||
        control->snapshot_count > CONTROL_SNAPSHOTS || control->first_format > SERVICE_FORMAT)
        return false;
    for (struct member *member = control->members; member < control->members + CONTROL_MEMBERS;
         member++) {
        member->host[sizeof(member->host) - 1] = 0;
        member->role = (uint8_t)lesser(member->role, LEAT_SERVER_HALTED);
        if (member->id != 0 && member->seen_ns == 0)
            member->seen_ns = time_ns;
    }
    for (size_t i = 0; i < sizeof(faults) / sizeof(faults[0]); i++)
        faults[i]->text[CONTROL_TEXT_BYTES - 1] = 0;
    return true;
}
