/* SPDX-License-Identifier: Apache-2.0
 *
 * What editors add to a line of text: a byte order mark before it, and LF or CRLF behind it.
 * Also the lines that every reader refuses. Any thread. Tests: tests/unit/test_text.c.
 */
#ifndef LEAT_BASE_LINE_H
#define LEAT_BASE_LINE_H

#include <stdbool.h>
#include <stddef.h>
#include <string.h>

#define LEAT_BOM          "\xef\xbb\xbf"
#define LEAT_BOM_BYTES    3u
#define LEAT_UTF16_ADVICE "is UTF-16, expected UTF-8: convert it with iconv -f UTF-16 -t UTF-8"
#define LEAT_CR_ADVICE                                                                             \
    "has lines that end with CR, expected LF or CRLF: convert it with tr '\\r' '\\n'"

static inline bool leat_has_bom(const void *line, size_t length)
{
    return length >= LEAT_BOM_BYTES && memcmp(line, LEAT_BOM, LEAT_BOM_BYTES) == 0;
}

/* For a password, which may have any bytes. */
static inline bool leat_is_utf16(const void *line, size_t length)
{
    return length >= 2 && memchr(line, 0, length) &&
           (memcmp(line, "\xff\xfe", 2) == 0 || memcmp(line, "\xfe\xff", 2) == 0);
}

/* Why a line must not be taken as it is, as the rest of a sentence about its file; NULL: it may be.
 * `line` has its line ending, unless the file ends before one. A line of data may hold a CR, unless
 * it is all that the file has. Nothing but a byte order mark tells an encoding. */
static inline const char *leat_line_problem(const char *line, size_t length, bool is_first,
                                            bool is_data)
{
    const bool has_end = length > 0 && line[length - 1] == '\n';
    if (is_first && length >= 2 &&
        (memcmp(line, "\xff\xfe", 2) == 0 || memcmp(line, "\xfe\xff", 2) == 0))
        return LEAT_UTF16_ADVICE;
    if (is_data && (has_end || !is_first))
        return NULL;
    length -= has_end;
    while (length > 0 && line[length - 1] == '\r')
        length--;
    return memchr(line, '\r', length) ? LEAT_CR_ADVICE : NULL;
}

/* Returns where the line's text begins, and shortens `io_length` to it. A last CR counts as a line
 * end too, since a shell's $(...) leaves that of a CRLF. */
static inline const char *leat_line_text(const char *line, size_t *io_length)
{
    size_t begin = leat_has_bom(line, *io_length) ? LEAT_BOM_BYTES : 0, end = *io_length;
    end -= end > begin && line[end - 1] == '\n';
    end -= end > begin && line[end - 1] == '\r';
    *io_length = end - begin;
    return line + begin;
}

#endif
