/* SPDX-License-Identifier: Apache-2.0
 *
 * Walks and compares JSON values in normal form. Nothing here allocates or fails, so SQLite can
 * call it as a collation.
 */
#include <ctype.h>
#include <string.h>

#include "functions/json.h"

enum json_kind json_kind(struct json json)
{
    switch (json.at != json.end ? *json.at : 'n') {
    case 'n':
        return JSON_NULL;
    case '"':
        return JSON_STRING;
    case '{':
        return JSON_OBJECT;
    case '[':
        return JSON_ARRAY;
    case 't':
    case 'f':
        return JSON_BOOLEAN;
    default:
        return JSON_NUMBER;
    }
}

bool json_is_container(struct json json)
{
    return json_kind(json) == JSON_OBJECT || json_kind(json) == JSON_ARRAY;
}

static bool is_closing(struct json text)
{
    return text.at == text.end || *text.at == ']' || *text.at == '}';
}

struct json json_token(struct json text)
{
    const char *at = text.at;
    if (json_kind(text) == JSON_STRING) {
        for (at++; at < text.end && *at != '"';)
            at += *at == '\\' && at + 1 < text.end ? 2 : 1;
        return (struct json){text.at, at + (at < text.end)};
    }
    while (at < text.end && (isalnum((uint8_t)*at) || *at == '-' || *at == '+' || *at == '.'))
        at++;
    return (struct json){text.at, at + (at == text.at && at < text.end)};
}

static struct json skip_separators(struct json text)
{
    while (text.at < text.end && (*text.at == ',' || *text.at == ':' || *text.at == ' '))
        text.at++;
    return text;
}

static struct json first_value(struct json text)
{
    struct json rest = text;
    int64_t depth = 0;
    do {
        depth += json_is_container(rest) - is_closing(rest);
        rest.at = json_token(rest).end;
    } while (depth > 0);
    return (struct json){text.at, rest.at};
}

bool json_next(struct json_cursor *cursor)
{
    struct json rest = cursor->parent;
    if (!json_is_container(rest))
        return false;
    rest.at = cursor->value.at ? cursor->value.end : rest.at + 1;
    rest = skip_separators(rest);
    if (is_closing(rest))
        return false;
    if (json_kind(cursor->parent) == JSON_OBJECT) {
        cursor->key = json_token(rest);
        rest = skip_separators((struct json){cursor->key.end, rest.end});
    }
    cursor->value = first_value(rest);
    return true;
}

int64_t json_count(struct json json)
{
    int64_t count = 0;
    for (struct json_cursor child = {.parent = json}; json_next(&child);)
        count++;
    return count;
}

static bool is_same_text(struct json left, struct json right)
{
    return json_bytes(left) == json_bytes(right) &&
           (left.at == left.end || memcmp(left.at, right.at, json_bytes(left)) == 0);
}

struct json json_member(struct json object, struct json key)
{
    for (struct json_cursor child = {.parent = object}; json_next(&child) && child.key.at;)
        if (is_same_text(child.key, key))
            return child.value;
    return (struct json){0};
}

static int compare_numbers(struct json left, struct json right)
{
    struct digits a, b;
    digits_parse(left.at, json_bytes(left), &a);
    digits_parse(right.at, json_bytes(right), &b);
    int sign = a.is_negative ? -(a.count > 0) : a.count > 0,
        other = b.is_negative ? -(b.count > 0) : b.count > 0;
    if (sign != other || a.point != b.point)
        return sign != other ? sign - other : sign * (a.point - b.point);
    int order = memcmp(a.digit, b.digit, (size_t)(a.count < b.count ? a.count : b.count));
    return sign * (order ? order : a.count - b.count);
}

int json_order(struct json left, struct json right)
{
    enum json_kind kind = json_kind(left);
    if (kind != json_kind(right) || kind == JSON_NULL)
        return (int)kind - (int)json_kind(right);
    if (json_is_container(left))
        return (int)(json_count(left) - json_count(right));
    if (kind == JSON_BOOLEAN)
        return *left.at - *right.at;
    return kind == JSON_NUMBER ? compare_numbers(json_token(left), json_token(right))
                               : json_compare_strings(json_token(left), json_token(right), false);
}

int json_compare(struct json left, struct json right)
{
    int order = 0;
    if (is_same_text(left, right))
        return 0;
    while (!order && (left.at < left.end || right.at < right.end)) {
        if (is_closing(left) || is_closing(right))
            order = is_closing(right) - is_closing(left);
        else if (json_kind(left) != JSON_ARRAY || json_kind(right) != JSON_ARRAY)
            order = json_order(left, right);
        left = skip_separators((struct json){json_token(left).end, left.end});
        right = skip_separators((struct json){json_token(right).end, right.end});
    }
    return order;
}
