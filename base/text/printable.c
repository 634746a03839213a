/* SPDX-License-Identifier: Apache-2.0
 *
 * See base/text/printable.h.
 */
#include "base/text/printable.h"

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

size_t leat_utf8_length(const void *at, size_t left)
{
    static const uint32_t lowest[] = {0, 0, 0x80, 0x800, 0x10000}; /* by length */
    const uint8_t *bytes = at;
    if (bytes[0] < 0xc0 || bytes[0] > 0xf4)
        return bytes[0] < 0x80;
    size_t length = bytes[0] < 0xe0 ? 2 : bytes[0] < 0xf0 ? 3 : 4;
    uint32_t code = bytes[0] & (0x7fu >> length);
    for (size_t i = 1; i < length; i++) {
        if (i == left || (bytes[i] & 0xc0) != 0x80)
            return 0;
        code = code << 6 | (bytes[i] & 0x3fu);
    }
    bool is_surrogate = code >= 0xd800 && code <= 0xdfff;
    return code >= lowest[length] && code <= 0x10ffff && !is_surrogate ? length : 0;
}

size_t leat_printable_length(const void *at, size_t left)
{
    const uint8_t *bytes = at;
    size_t length = leat_utf8_length(at, left);
    bool is_control =
        bytes[0] < ' ' || bytes[0] == 0x7f || (length == 2 && bytes[0] == 0xc2 && bytes[1] < 0xa0);
    return is_control ? 0 : length;
}

/* The values of enum leat_escape that apply to a byte which begins no printable character. */
static unsigned escapes_of(const uint8_t *at, size_t left)
{
    if (at[0] == '\t')
        return LEAT_ESCAPE_TABS;
    if (at[0] == '\n' || (at[0] == '\r' && left > 1 && at[1] == '\n'))
        return LEAT_ESCAPE_BREAKS;
    return LEAT_ESCAPE_CONTROLS | (at[0] == '\r' ? LEAT_ESCAPE_BREAKS : 0);
}

static size_t byte_spell(uint8_t byte, char spelled[LEAT_ESCAPE_BYTES])
{
    static const char digits[] = "0123456789abcdef";
    spelled[0] = '\\';
    spelled[1] = (char)(byte == '\n' ? 'n' : byte == '\r' ? 'r' : byte == '\t' ? 't' : 'x');
    spelled[2] = digits[byte >> 4];
    spelled[3] = digits[byte & 15];
    return spelled[1] == 'x' ? 4 : 2;
}

size_t leat_escape(const void *text, size_t length, unsigned escapes, char *to, size_t room,
                   size_t *ret_taken)
{
    size_t taken = 0, used = 0;
    while (taken < length) {
        char spelled[LEAT_ESCAPE_BYTES];
        const uint8_t *at = (const uint8_t *)text + taken;
        size_t printable = leat_printable_length(at, length - taken);
        size_t step = printable > 0 ? printable : 1;
        bool is_escaped = printable == 0 && (escapes & escapes_of(at, length - taken)) != 0;
        size_t bytes = is_escaped ? byte_spell(at[0], spelled) : step;
        if (bytes > room - used)
            break;
        memcpy(to + used, is_escaped ? (const void *)spelled : at, bytes);
        used += bytes;
        taken += step;
    }
    if (ret_taken)
        *ret_taken = taken;
    return used;
}
