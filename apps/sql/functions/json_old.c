/* SPDX-License-Identifier: Apache-2.0
 *
 * The JSON functions that CHECK constraints of format 2 call. The translator does not write them.
 * They take valid JSON that has no spaces outside strings.
 */
#include <ctype.h>
#include <string.h>

#include "common/settings.h"
#include "functions/function.h"

#define PATHS_TEXT "leat-sql supports only JSON paths of keys and indexes, such as $.a[0]"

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
        call_step(call);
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
    return is_plain ? *path : call_fail(call, ER_UNSUPPORTED, PATHS_TEXT);
}

/* ---- paths ---- */

/* The position of the comma or bracket after the value at `at`, or the text's end. */
static size_t skip_value(const struct value *json, size_t at)
{
    for (size_t depth = 0; at < json->length; at = skip_token(json, at)) {
        char c = json->bytes[at];
        if (depth == 0 && (c == ',' || c == ']' || c == '}'))
            break;
        depth += (size_t)((c == '[' || c == '{') - (c == ']' || c == '}'));
    }
    return at;
}

struct path_step {
    struct value key; /* without quotes; VALUE_NULL: it is an index */
    uint64_t index;
};

/* Parses the step at *at, and advances it. Returns false if there is none. */
static bool parse_step(const struct value *path, size_t *at, struct path_step *ret_step)
{
    size_t begin = *at + 1, end = begin;
    *ret_step = (struct path_step){0};
    if (path->bytes[*at] == '[') {
        for (; end < path->length && end < begin + 10 && isdigit((uint8_t)path->bytes[end]); end++)
            ret_step->index = ret_step->index * 10 + (uint64_t)(path->bytes[end] - '0');
        *at = end + 1;
        return end > begin && end < path->length && path->bytes[end] == ']';
    }
    if (path->bytes[*at] != '.' || begin == path->length)
        return false;
    size_t quote = path->bytes[begin] == '"';
    for (end += quote; end < path->length && !strchr(quote ? "\"" : ".[", path->bytes[end]);)
        end++;
    ret_step->key = value_bytes(VALUE_TEXT, path->bytes + begin + quote, end - begin - quote);
    *at = end + quote;
    return quote ? end < path->length : end > begin;
}

/* The position of a member or element of the object or array at `at`, or the text's end. */
static size_t find_child(const struct value *json, size_t at, const struct path_step *step)
{
    for (uint64_t index = 0; at + 1 < json->length && !strchr("]}", json->bytes[at]) &&
                             !strchr("]}", json->bytes[at + 1]);
         index++) {
        size_t key = at + 1, begin = step->key.type == VALUE_NULL ? key : skip_token(json, key) + 1;
        if (begin >= json->length)
            break;
        if (step->key.type == VALUE_NULL
                ? index == step->index
                : begin - key == step->key.length + 3 &&
                      memcmp(json->bytes + key + 1, step->key.bytes, step->key.length) == 0)
            return begin;
        at = skip_value(json, begin);
    }
    return json->length;
}

/* Positions in a document. The text's end stands for a value that does not exist. */
struct place {
    size_t at, parent;
    struct path_step step; /* from the parent */
};

/* In MySQL, but not in SQLite, a value that is no array is its own element 0. */
static struct place find_path(const struct call *call, const struct value *json,
                              const struct value *path)
{
    struct place place = {.parent = json->length};
    for (size_t done = 1; done < path->length;) {
        if (!parse_step(path, &done, &place.step)) {
            call_fail(call, ER_UNSUPPORTED, PATHS_TEXT);
            return (struct place){.at = json->length, .parent = json->length};
        }
        bool is_index = place.step.key.type == VALUE_NULL;
        place.parent = place.at;
        if (place.at < json->length && json->bytes[place.at] == (is_index ? '[' : '{'))
            place.at = find_child(json, place.at, &place.step);
        else if (!is_index || place.step.index > 0)
            place.at = json->length;
    }
    return place;
}

static struct value run_json_find(const struct call *call)
{
    const struct value *json = call->arguments;
    size_t at = find_path(call, json, &call->arguments[1]).at;
    return at < json->length ? value_bytes(VALUE_TEXT, json->bytes + at, skip_value(json, at) - at)
                             : NULL_VALUE;
}

/* Writes the document up to the end of the parent, with the value as the parent's last child. */
static size_t add_child(struct gateway_buffer *out, const struct value *json,
                        const struct place *place, const struct value *value)
{
    bool is_member = place->step.key.type != VALUE_NULL,
         wraps = !is_member && json->bytes[place->parent] != '[';
    size_t end = skip_value(json, place->parent), length = end - place->parent - !wraps;
    buffer_add(out, json->bytes, place->parent);
    buffer_add(out, "[", wraps);
    buffer_add(out, json->bytes + place->parent, length);
    buffer_add(out, ",", wraps || length > 1);
    if (is_member) {
        buffer_add(out, "\"", 1);
        buffer_add(out, place->step.key.bytes, place->step.key.length);
        buffer_add(out, "\":", 2);
    }
    buffer_add(out, value->bytes, value->length);
    buffer_add(out, is_member ? "}" : "]", 1);
    return end;
}

/* Takes a document, whether it may replace (1) and insert (2), and pairs of a path and a value. */
static struct value run_json_put(const struct call *call)
{
    struct gateway_buffer before = {0}, *out = call->scratch;
    int64_t modes = call->arguments[1].integer;
    buffer_add(out, call->arguments->bytes, call->arguments->length);
    for (const struct value *pair = call->arguments + 2;
         pair + 1 < call->arguments + call->count && out->length <= settings.packet_bytes;
         pair += 2) {
        before.length = 0;
        buffer_add(&before, out->bytes, out->length);
        struct value json = value_bytes(VALUE_TEXT, before.bytes, before.length);
        struct place place = find_path(call, &json, pair);
        size_t done = 0;
        out->length = 0;
        if (place.at < json.length && modes & 1) {
            buffer_add(out, json.bytes, place.at);
            buffer_add(out, pair[1].bytes, pair[1].length);
            done = skip_value(&json, place.at);
        } else if (place.at == json.length && place.parent < json.length && modes & 2 &&
                   (place.step.key.type == VALUE_NULL || json.bytes[place.parent] == '{')) {
            done = add_child(out, &json, &place, &pair[1]);
        }
        buffer_add(out, json.bytes + done, json.length - done);
    }
    gateway_buffer_release(&before);
    return call_result(call, VALUE_TEXT);
}

const struct function json_old_functions[] = {
    {"leat_json", 1, PURE, run_json},
    {"leat_json_length", 1, PURE, run_json_length},
    {"leat_json_type", 1, PURE, run_json_type},
    {"leat_json_path", 1, PURE, run_json_path},
    {"leat_json_find", 2, PURE, run_json_find},
    {"leat_json_put", -1, PURE, run_json_put},
    {0},
};
