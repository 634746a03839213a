/* SPDX-License-Identifier: Apache-2.0
 *
 * UTF-8, the default collation and LIKE.
 */
#include "dialect/text.h"

#define INVALID        0x110000u
#define LIKE_STEPS_MAX 50000000u

/* The base letters of U+00C0 to U+017F. A dot: the character has none. */
static const char base_letters[] =
    "AAAAAA.CEEEEIIII.NOOOOO..UUUUY..AAAAAA.CEEEEIIII.NOOOOO..UUUUY.Y"
    "AAAAAACCCCCCCCDD..EEEEEEEEEEGGGGGGGGHH..IIIIIIIII...JJKK.LLLLLL."
    "...NNNNNN...OOOOOO..RRRRRRSSSSSSSSTTTT..UUUUUUUUUUUUWWYYYZZZZZZ.";

uint32_t text_next(const char *text, size_t length, size_t *at)
{
    static const uint32_t least[] = {0, 0x80, 0x800, 0x10000};
    uint8_t first = (uint8_t)text[(*at)++];
    if (first < 0x80)
        return first;
    unsigned more = first >= 0xf0 ? 3 : first >= 0xe0 ? 2 : 1;
    if (first < 0xc0 || first > 0xf4 || more > length - *at)
        return INVALID + first;
    uint32_t character = first & 0x3fu >> more;
    for (unsigned i = 0; i < more; i++) {
        if ((text[*at + i] & 0xc0) != 0x80)
            return INVALID + first;
        character = character << 6 | (text[*at + i] & 0x3f);
    }
    if (character < least[more] || character >= INVALID || (character & ~0x7ffu) == 0xd800)
        return INVALID + first;
    *at += more;
    return character;
}

void text_add(struct gateway_buffer *buffer, uint32_t character)
{
    if (character < 0x80 || character >= INVALID) {
        buffer_add_number(buffer, character, 1);
        return;
    }
    unsigned more = character >= 0x10000 ? 3 : character >= 0x800 ? 2 : 1;
    buffer_add_number(buffer, 0xff80u >> more | character >> 6 * more, 1);
    while (more-- > 0)
        buffer_add_number(buffer, 0x80 | (character >> 6 * more & 0x3f), 1);
}

bool text_count(const char *text, size_t length, size_t *ret_count)
{
    size_t count = 0;
    for (size_t at = 0; at < length; count++) {
        if ((uint8_t)text[at] < 0x80)
            at++;
        else if (text_next(text, length, &at) >= INVALID)
            return false;
    }
    *ret_count = count;
    return true;
}

static bool is_within(uint32_t character, uint32_t first, uint32_t last)
{
    return character >= first && character <= last;
}

uint32_t text_fold(uint32_t c)
{
    if (c < 0xc0)
        return is_within(c, 'a', 'z') ? c - 32 : c;
    if (c < 0x180 && base_letters[c - 0xc0] != '.')
        return (uint32_t)base_letters[c - 0xc0];
    if (c == 0x3c2) /* final sigma */
        return 0x3a3;
    if ((is_within(c, 0xe0, 0xfe) && c != 0xf7) || is_within(c, 0x3b1, 0x3cb) ||
        is_within(c, 0x430, 0x44f))
        return c - 32;
    if (is_within(c, 0x450, 0x45f))
        return c - 80;
    if (is_within(c, 0x100, 0x12f) || is_within(c, 0x132, 0x137) || is_within(c, 0x14a, 0x177))
        return c & ~1u;
    return is_within(c, 0x139, 0x148) ? (c - 1) | 1 : c;
}

int text_compare(const char *left, size_t left_length, const char *right, size_t right_length)
{
    size_t i = 0, j = 0;
    while (i < left_length && j < right_length) {
        if (left[i] == right[j] && (uint8_t)left[i] < 0x80) {
            i++;
            j++;
            continue;
        }
        uint32_t a = text_fold(text_next(left, left_length, &i));
        uint32_t b = text_fold(text_next(right, right_length, &j));
        if (a != b)
            return a < b ? -1 : 1;
    }
    return (i < left_length) - (j < right_length);
}

static uint32_t like_next(const struct value *text, size_t *at, enum like_mode mode)
{
    return mode == LIKE_BYTES ? (uint8_t)text->bytes[(*at)++]
                              : text_next(text->bytes, text->length, at);
}

int text_like(const struct value *text, const struct value *pattern, uint32_t escape,
              enum like_mode mode)
{
    size_t at = 0, pattern_at = 0, retry_at = 0, retry_pattern_at = 0;
    for (unsigned steps = 0; steps < LIKE_STEPS_MAX; steps++) {
        if (pattern_at < pattern->length) {
            uint32_t wanted = like_next(pattern, &pattern_at, mode);
            bool is_escaped = wanted == escape && pattern_at < pattern->length;
            if (is_escaped)
                wanted = like_next(pattern, &pattern_at, mode);
            if (wanted == '%' && !is_escaped) {
                if (pattern_at == pattern->length)
                    return 1;
                retry_at = at;
                retry_pattern_at = pattern_at;
                continue;
            }
            if (at == text->length)
                return 0;
            uint32_t found = like_next(text, &at, mode);
            if (found == wanted || (wanted == '_' && !is_escaped) ||
                (mode == LIKE_FOLDED && text_fold(found) == text_fold(wanted)))
                continue;
        } else if (at == text->length) {
            return 1;
        }
        if (retry_pattern_at == 0 || retry_at == text->length)
            return 0;
        like_next(text, &retry_at, mode); /* the last % takes one more character */
        at = retry_at;
        pattern_at = retry_pattern_at;
    }
    return -1;
}
