/* SPDX-License-Identifier: Apache-2.0
 *
 * The bounded cursor.
 */
#include "gateway/cursor.h"

#include <string.h>

const char *cursor_take(struct cursor *cursor, uint64_t length)
{
    cursor->is_bad |= length > cursor->left;
    if (cursor->is_bad || length == 0)
        return "";
    const char *bytes = (const char *)cursor->at;
    cursor->at += length;
    cursor->left -= length;
    return bytes;
}

uint64_t cursor_number(struct cursor *cursor, unsigned bytes)
{
    const char *from = cursor_take(cursor, bytes);
    uint64_t number = 0;
    while (!cursor->is_bad && bytes > 0)
        number = number << 8 | (uint8_t)from[--bytes];
    return number;
}

const char *cursor_string(struct cursor *cursor)
{
    size_t length = cursor->left ? strnlen((const char *)cursor->at, cursor->left) : 0;
    return cursor_take(cursor, length + 1);
}
