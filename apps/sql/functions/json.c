/* SPDX-License-Identifier: Apache-2.0
 *
 * Adapts the results of SQLite's JSON functions to MySQL's. Their text has no spaces outside
 * strings.
 */
#include <string.h>

#include "functions/function.h"

/* The position after the byte at `at`, or after the string that begins there. */
static size_t skip_token(const struct value *json, size_t at)
{
    if (json->bytes[at++] != '"')
        return at;
    while (at < json->length && json->bytes[at] != '"')
        at += json->bytes[at] == '\\' ? 2 : 1;
    return at < json->length ? at + 1 : json->length;
}

static struct value run_json(const struct call *call)
{
    const struct value *json = call->arguments;
    for (size_t at = 0, next; at < json->length; at = next) {
        next = skip_token(json, at);
        buffer_add(call->scratch, json->bytes + at, next - at);
        buffer_add(call->scratch, " ", json->bytes[at] == ',' || json->bytes[at] == ':');
    }
    return call_result(call, VALUE_TEXT);
}

static struct value run_json_length(const struct call *call)
{
    const struct value *json = call->arguments;
    int64_t count = json->length == 2 && strchr("[{", json->bytes[0]) ? 0 : 1;
    for (size_t at = 0, depth = 0; at < json->length; at = skip_token(json, at)) {
        char c = json->bytes[at];
        depth += (size_t)((c == '[' || c == '{') - (c == ']' || c == '}'));
        count += depth == 1 && c == ',';
    }
    return value_integer(count);
}

static struct value run_json_type(const struct call *call)
{
    static const char *const names[][2] = {{"object", "OBJECT"}, {"array", "ARRAY"},
                                           {"text", "STRING"},   {"integer", "INTEGER"},
                                           {"real", "DOUBLE"},   {"null", "NULL"}};
    for (size_t i = 0; i < COUNT_OF(names); i++) {
        struct value name = value_text(names[i][0]);
        if (value_is_same(&name, call->arguments))
            return value_text(names[i][1]);
    }
    return value_text("BOOLEAN");
}

/* Refuses the paths that SQLite would take for something else. */
static struct value run_json_path(const struct call *call)
{
    const struct value *path = call->arguments;
    bool is_plain =
        path->length > 0 && path->bytes[0] == '$' && !memchr(path->bytes, '\\', path->length);
    for (size_t at = 0; is_plain && at < path->length; at = skip_token(path, at))
        is_plain = !strchr("*# ", path->bytes[at]);
    return is_plain
               ? *path
               : call_fail(call, ER_UNSUPPORTED,
                           "leat-sql supports only JSON paths of keys and indexes, such as $.a[0]");
}

const struct function json_functions[] = {
    {"leat_json", 1, PURE, run_json},
    {"leat_json_length", 1, PURE, run_json_length},
    {"leat_json_type", 1, PURE, run_json_type},
    {"leat_json_path", 1, PURE, run_json_path},
    {0},
};
