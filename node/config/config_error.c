/* SPDX-License-Identifier: Apache-2.0
 *
 * The error line of a configuration that is refused.
 */
#include <stdarg.h>

#include "config_private.h"

int config_fail(struct config_reader *reader, size_t line, const char *format, ...)
{
    va_list arguments;
    char at_line[24] = "";
    if (line != 0)
        snprintf(at_line, sizeof(at_line), ":%zu", line);
    int at = snprintf(reader->error, reader->error_bytes, "%s%s: ", reader->path, at_line);
    if (at >= 0 && (unsigned)at < reader->error_bytes) {
        va_start(arguments, format);
        vsnprintf(reader->error + at, reader->error_bytes - (unsigned)at, format, arguments);
        va_end(arguments);
    }
    return LEAT_ECONFIG;
}
