/* SPDX-License-Identifier: Apache-2.0
 *
 * UTF-8 and latin1.
 */
#include "dialect/text.h"

#define INVALID 0x110000u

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

/* The characters of the bytes 0x80 to 0x9f. The other bytes are their own code points. */
static const uint16_t windows_1252[32] = {
    0x20ac, 0x81,   0x201a, 0x192,  0x201e, 0x2026, 0x2020, 0x2021, 0x2c6,  0x2030, 0x160,
    0x2039, 0x152,  0x8d,   0x17d,  0x8f,   0x90,   0x2018, 0x2019, 0x201c, 0x201d, 0x2022,
    0x2013, 0x2014, 0x2dc,  0x2122, 0x161,  0x203a, 0x153,  0x9d,   0x17e,  0x178};

void text_from_latin1(struct gateway_buffer *buffer, const char *text, size_t length)
{
    for (size_t i = 0; i < length; i++) {
        uint8_t byte = (uint8_t)text[i];
        text_add(buffer, byte >= 0x80 && byte < 0xa0 ? windows_1252[byte - 0x80] : byte);
    }
}

uint32_t text_latin1_byte(uint32_t character)
{
    if (character < 0x80 || (character >= 0xa0 && character <= 0xff))
        return character;
    for (unsigned i = 0; i < COUNT_OF(windows_1252); i++)
        if (windows_1252[i] == character)
            return 0x80 + i;
    return NO_LATIN1;
}

void text_to_latin1(struct gateway_buffer *buffer, const char *text, size_t length)
{
    for (size_t at = 0; at < length;) {
        uint32_t byte = text_latin1_byte(text_next(text, length, &at));
        buffer_add_number(buffer, byte == NO_LATIN1 ? '?' : byte, 1);
    }
}

bool text_fits(enum charset charset, const char *text, size_t length)
{
    for (size_t at = 0; charset != CHARSET_UTF8MB4 && charset != CHARSET_BINARY && at < length;) {
        uint32_t character = text_next(text, length, &at);
        if (charset == CHARSET_LATIN1 ? text_latin1_byte(character) == NO_LATIN1
                                      : character > (charset == CHARSET_ASCII ? 0x7f : 0xffff))
            return false;
    }
    return true;
}
