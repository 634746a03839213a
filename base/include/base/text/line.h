/* SPDX-License-Identifier: Apache-2.0
 *
 * What editors add to a line of text: a byte order mark before it, and LF or CRLF behind it.
 * Any thread. Tests: tests/unit/test_text.c.
 */
#ifndef LEAT_BASE_LINE_H
#define LEAT_BASE_LINE_H

#include <stdbool.h>
#include <stddef.h>
#include <string.h>

#define LEAT_BOM          "\xef\xbb\xbf"
#define LEAT_BOM_BYTES    3u
#define LEAT_UTF16_ADVICE "is UTF-16, expected UTF-8: convert it with iconv -f UTF-16 -t UTF-8"

static inline bool leat_has_bom(const void *line, size_t length)
{
    return length >= LEAT_BOM_BYTES && memcmp(line, LEAT_BOM, LEAT_BOM_BYTES) == 0;
}

/* For a file's first line. */
static inline bool leat_is_utf16(const void *line, size_t length)
{
    return length >= 2 && memchr(line, 0, length) &&
           (memcmp(line, "\xff\xfe", 2) == 0 || memcmp(line, "\xfe\xff", 2) == 0);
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
