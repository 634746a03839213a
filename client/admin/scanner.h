/* SPDX-License-Identifier: Apache-2.0
 *
 * Reads JSON without white space, as nodes print it, because libleat links no JSON library. Skips
 * every member that is not asked for. Any thread.
 */
#ifndef LEAT_CLIENT_SCANNER_H
#define LEAT_CLIENT_SCANNER_H

#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

/* Behind the value at `at`: at the comma or bracket that follows it, or at the text's end. */
static inline const char *scan_skip(const char *at)
{
    bool in_string = false;
    for (unsigned depth = 0; *at; at++) {
        if (in_string && *at == '\\' && at[1])
            at++;
        else if (*at == '"')
            in_string = !in_string;
        else if (!in_string && (*at == '{' || *at == '['))
            depth++;
        else if (!in_string && depth == 0 && (*at == ',' || *at == '}' || *at == ']'))
            break;
        else if (!in_string && (*at == '}' || *at == ']'))
            depth--;
    }
    return at;
}

/* The first element or member of the array or object at `at`. NULL: it has none. */
static inline const char *scan_first(const char *at)
{
    return at && (*at == '[' || *at == '{') && at[1] && at[1] != ']' && at[1] != '}' ? at + 1
                                                                                     : NULL;
}

static inline const char *scan_next(const char *at)
{
    at = scan_skip(at);
    return *at == ',' ? at + 1 : NULL;
}

/* `name` has its quotes and its colon. */
static inline const char *scan_member(const char *object, const char *name)
{
    for (const char *at = scan_first(object); at; at = scan_next(at)) {
        if (strncmp(at, name, strlen(name)) == 0)
            return at + strlen(name);
    }
    return NULL;
}

static inline uint32_t scan_number(const char *at)
{
    return at ? (uint32_t)strtoull(at, NULL, 10) : 0;
}

#endif
