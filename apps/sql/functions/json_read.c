/* SPDX-License-Identifier: Apache-2.0
 *
 * The SQL functions that convert, inspect and search JSON documents.
 */
#include <ctype.h>
#include <float.h>
#include <string.h>

#include "functions/json.h"

/* ---- conversions ---- */

static struct value text_of(struct json json)
{
    return json.at ? value_bytes(VALUE_TEXT, json.at, json_bytes(json)) : NULL_VALUE;
}

static struct value normalized(const struct call *call, enum json_source source)
{
    json_normalize(call, json_of(call->arguments), source, call->scratch);
    return call_result(call, VALUE_TEXT);
}

static struct value run_parse(const struct call *call)
{
    return normalized(call, JSON_INPUT);
}

static struct value run_built(const struct call *call)
{
    return normalized(call, JSON_BUILT);
}

static struct value run_stored(const struct call *call)
{
    return json_is_normal(json_of(call->arguments)) ? call->arguments[0]
                                                    : normalized(call, JSON_STORED);
}

static struct value run_valid(const struct call *call)
{
    bool is_valid = json_normalize(call, json_of(call->arguments), JSON_INPUT, call->scratch);
    if (call->engine->fault.code == ER_JSON)
        call->engine->fault.code = 0;
    return value_integer(is_valid);
}

/* Of a double or a text. */
static struct value run_quote(const struct call *call)
{
    if (call->arguments->type == VALUE_REAL)
        json_add_real(call->scratch, call->arguments->real);
    else
        json_add_quoted(call->scratch, json_of(call->arguments));
    return call_result(call, VALUE_TEXT);
}

static struct value run_key(const struct call *call)
{
    return call->arguments->type == VALUE_NULL
               ? call_fail(call, ER_JSON_KEY, "JSON documents may not contain NULL member names")
               : run_quote(call);
}

static struct value unquoted(const struct call *call, struct json json)
{
    if (json_kind(json) != JSON_STRING)
        return text_of(json);
    call->scratch->length = 0;
    json_add_unquoted(call->scratch, json);
    return call_result(call, VALUE_TEXT);
}

/* Of any text. */
static struct value run_unquote(const struct call *call)
{
    struct json text = json_of(call->arguments);
    if (json_bytes(text) < 2 || *text.at != '"' || text.end[-1] != '"')
        return call->arguments[0];
    json_normalize(call, text, JSON_BUILT, call->scratch);
    return unquoted(call, text);
}

static bool is_integer(struct json number)
{
    while (number.at < number.end && (*number.at == '-' || isdigit((uint8_t)*number.at)))
        number.at++;
    return number.at == number.end;
}

/* A number, or text that holds one. */
static struct value run_number(const struct call *call)
{
    struct json json = json_of(call->arguments);
    struct digits digits;
    if (json_kind(json) == JSON_STRING)
        return unquoted(call, json);
    if (json_kind(json) == JSON_BOOLEAN)
        return value_integer(*json.at == 't');
    if (json_kind(json) != JSON_NUMBER) {
        call_warn(call, ER_JSON_CAST, "A JSON null, array or object is not a number");
        return value_integer(0);
    }
    digits_of(call->arguments, &digits);
    if (is_integer(json))
        return wide_fits(digits_wide(&digits), false) ? value_integer((int64_t)digits_wide(&digits))
                                                      : call->arguments[0];
    return digits.count > DBL_DECIMAL_DIG ? digits_key(&digits, call_room(call))
                                          : checked_real(call, digits_real(&digits));
}

/* ---- inspecting ---- */

static struct value run_type(const struct call *call)
{
    static const char *const names[] = {"NULL", "DOUBLE", "STRING", "OBJECT", "ARRAY", "BOOLEAN"};
    struct json json = json_of(call->arguments);
    if (json_kind(json) != JSON_NUMBER || !is_integer(json))
        return value_text(names[json_kind(json)]);
    return value_text(real_of(call->arguments) > UINT32_MAX ? "UNSIGNED INTEGER" : "INTEGER");
}

static struct value run_depth(const struct call *call)
{
    int64_t depth = 1, deepest = 1;
    for (struct json rest = json_of(call->arguments); rest.at < rest.end;
         rest.at = json_token(rest).end) {
        depth -= *rest.at == ']' || *rest.at == '}';
        deepest = depth > deepest ? depth : deepest;
        depth += json_is_container(rest);
    }
    return value_integer(deepest);
}

static struct value run_length(const struct call *call)
{
    struct json json = json_of(call->arguments);
    return value_integer(json_is_container(json) ? json_count(json) : 1);
}

static struct value run_pretty(const struct call *call)
{
    size_t depth = 0;
    bool has_opened = false;
    for (struct json rest = json_of(call->arguments); rest.at < rest.end && call_work(call, 1);) {
        struct json token = json_token(rest);
        bool closes = depth > 0 && (*token.at == ']' || *token.at == '}');
        bool follows_comma = depth > 0 && token.at[-1] == ',';
        depth -= closes;
        if (follows_comma || closes != has_opened) {
            buffer_add(call->scratch, "\n", 1);
            memset(buffer_extend(call->scratch, 2 * depth), ' ', 2 * depth);
        }
        if (!follows_comma)
            json_add(call->scratch, token);
        has_opened = json_is_container(token);
        depth += has_opened;
        rest.at = token.end;
    }
    return call_result(call, VALUE_TEXT);
}

/* Adds an element to the array that the result is. */
static void add_element(const struct call *call, struct json element)
{
    buffer_add(call->scratch, call->scratch->length ? ", " : "[", call->scratch->length ? 2 : 1);
    json_add(call->scratch, element);
}

/* The array, its only element, or NULL if it has none. */
static struct value elements(const struct call *call, bool is_array)
{
    struct json text = json_in(call->scratch);
    if (text.at == text.end)
        return NULL_VALUE;
    if (!is_array)
        return text_of((struct json){text.at + 1, text.end});
    buffer_add(call->scratch, "]", 1);
    return call_result(call, VALUE_TEXT);
}

static struct value run_keys(const struct call *call)
{
    struct json_cursor child = {.parent = json_of(call->arguments)};
    if (json_kind(child.parent) != JSON_OBJECT)
        return NULL_VALUE;
    while (json_next(&child))
        add_element(call, child.key);
    return child.key.at ? elements(call, true) : value_text("[]");
}

/* ---- paths ---- */

static struct value run_extract(const struct call *call)
{
    struct json_matches matches = {0};
    for (int path = 1; path < call->count; path++) {
        json_find(call, json_of(call->arguments), &call->arguments[path], &matches);
        for (size_t i = 0; i < json_match_count(&matches) && call_work(call, 1); i++)
            add_element(call, json_match(&matches, i));
    }
    struct value result = elements(call, call->count > 2 || matches.has_wildcard);
    json_matches_release(&matches);
    if (result.type == VALUE_TEXT && result.bytes == json_in(call->scratch).at) {
        struct gateway_buffer unused = {0}; /* the array may be a level too deep */
        json_normalize(call, json_of(&result), JSON_STORED, &unused);
        gateway_buffer_release(&unused);
    }
    return result;
}

static struct value run_at(const struct call *call)
{
    struct json_matches matches = {0};
    struct json found =
        json_find_one(call, json_of(call->arguments), &call->arguments[1], &matches);
    json_matches_release(&matches);
    return text_of(found);
}

/* JSON_VALUE is NULL unless the path has one match, whose text has at most 512 characters. */
static struct value run_value(const struct call *call)
{
    struct json_matches matches = {0};
    struct json found = json_find(call, json_of(call->arguments), &call->arguments[1], &matches);
    size_t count = json_match_count(&matches);
    json_matches_release(&matches);
    if (count != 1 || json_kind(found) == JSON_NULL)
        return NULL_VALUE;
    struct value text = unquoted(call, found);
    return text_count(text.bytes, text.length, &count) && count <= 512 ? text : NULL_VALUE;
}

static bool wants_all(const struct call *call)
{
    const struct value *word = &call->arguments[1];
    bool is_all = word->length == 3 && strncasecmp(word->bytes, "all", 3) == 0;
    if (!is_all && (word->length != 3 || strncasecmp(word->bytes, "one", 3) != 0))
        call_fail(call, ER_ARGUMENTS, "The second argument of this function is 'one' or 'all'");
    return is_all;
}

static struct value run_has_path(const struct call *call)
{
    struct json_matches matches = {0};
    if (call->arguments[0].type == VALUE_NULL || call->arguments[1].type == VALUE_NULL)
        return NULL_VALUE;
    bool is_all = wants_all(call), has = is_all;
    int i = 2;
    for (; i < call->count && has == is_all && call->arguments[i].type != VALUE_NULL; i++)
        has = json_find(call, json_of(call->arguments), &call->arguments[i], &matches).at != NULL;
    json_matches_release(&matches);
    return i < call->count && has == is_all ? NULL_VALUE : value_integer(has);
}

/* ---- searching ---- */

static bool is_equal(const struct call *call, struct json left, struct json right)
{
    return call_work(call, json_bytes(left) + json_bytes(right)) && left.at &&
           json_compare(left, right) == 0;
}

static bool has_element(const struct call *call, struct json array, struct json wanted)
{
    if (json_kind(array) != JSON_ARRAY)
        return is_equal(call, array, wanted);
    for (struct json_cursor child = {.parent = array}; call_work(call, 1) && json_next(&child);)
        if (is_equal(call, child.value, wanted))
            return true;
    return false;
}

static bool contains(const struct call *call, struct json whole, struct json part);

static bool element_contains(const struct call *call, struct json array, struct json part)
{
    for (struct json_cursor child = {.parent = array};
         json_next(&child) && call_work(call, json_bytes(child.value));)
        if (contains(call, child.value, part))
            return true;
    return false;
}

static bool contains(const struct call *call, struct json whole, struct json part)
{
    if (!json_is_container(whole))
        return is_equal(call, whole, part);
    if (json_kind(whole) != json_kind(part))
        return json_kind(whole) == JSON_ARRAY && element_contains(call, whole, part);
    for (struct json_cursor child = {.parent = part}; json_next(&child);)
        if (!call_work(call, json_bytes(whole) + json_bytes(child.value)) ||
            !(child.key.at ? contains(call, json_member(whole, child.key), child.value)
                           : element_contains(call, whole, child.value)))
            return false;
    return true;
}

static struct value run_contains(const struct call *call)
{
    return value_integer(contains(call, json_of(call->arguments), json_of(call->arguments + 1)));
}

static struct value run_member(const struct call *call)
{
    return value_integer(has_element(call, json_of(call->arguments + 1), json_of(call->arguments)));
}

static struct value run_overlaps(const struct call *call)
{
    bool swaps = json_kind(json_of(call->arguments + 1)) == JSON_ARRAY;
    struct json left = json_of(call->arguments + swaps), right = json_of(call->arguments + !swaps);
    if (json_kind(left) != json_kind(right) || !json_is_container(left))
        return value_integer(has_element(call, left, right));
    for (struct json_cursor child = {.parent = right};
         call_work(call, json_bytes(left)) && json_next(&child);)
        if (child.key.at ? is_equal(call, json_member(left, child.key), child.value)
                         : has_element(call, left, child.value))
            return value_integer(1);
    return value_integer(0);
}

const struct function json_read_functions[] = {
    {"leat_doc_parse", 1, PURE, run_parse},
    {"leat_doc_built", 1, PURE, run_built},
    {"leat_doc_stored", 1, PURE, run_stored},
    {"leat_doc_valid", 1, PURE, run_valid},
    {"leat_doc_quote", 1, PURE, run_quote},
    {"leat_doc_key", 1, PURE | TAKES_NULL, run_key},
    {"leat_doc_unquote", 1, PURE, run_unquote},
    {"leat_doc_number", 1, PURE, run_number},
    {"leat_doc_type", 1, PURE, run_type},
    {"leat_doc_depth", 1, PURE, run_depth},
    {"leat_doc_length", 1, PURE, run_length},
    {"leat_doc_pretty", 1, PURE, run_pretty},
    {"leat_doc_keys", 1, PURE, run_keys},
    {"leat_doc_extract", -1, PURE, run_extract},
    {"leat_doc_at", 2, PURE, run_at},
    {"leat_doc_value", 2, PURE, run_value},
    {"leat_doc_has_path", -1, PURE | TAKES_NULL, run_has_path},
    {"leat_doc_contains", 2, PURE, run_contains},
    {"leat_doc_member", 2, PURE, run_member},
    {"leat_doc_overlaps", 2, PURE, run_overlaps},
    {0},
};
