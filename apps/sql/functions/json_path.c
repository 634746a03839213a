/* SPDX-License-Identifier: Apache-2.0
 *
 * JSON paths. Each step turns the values found so far into the next ones, without duplicates. A
 * value that is no array is its own element 0, except for [*].
 */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "functions/json.h"

struct step {
    enum { KEY, INDEX, RANGE, ALL_MEMBERS, ALL_ELEMENTS, DESCENDANTS } kind;
    int64_t first, last; /* negative: counted from the end, where -1 is the last element */
};

struct search {
    const struct call *call;
    struct json document, path;
    struct json_matches *matches;
    uint8_t *seen; /* a bit for each byte of the document; NULL: there can be no duplicates */
};

static bool take_word(struct json *path, const char *word)
{
    size_t length = strlen(word);
    while (path->at < path->end && isspace((uint8_t)*path->at))
        path->at++;
    if (json_bytes(*path) < length || memcmp(path->at, word, length) != 0)
        return false;
    path->at += length;
    return true;
}

static bool is_at_end(struct json *path)
{
    return take_word(path, "") && path->at == path->end;
}

static bool parse_index(struct json *path, int64_t *ret_index)
{
    bool is_from_end = take_word(path, "last");
    int64_t number = 0;
    if (!is_from_end || take_word(path, "-")) {
        if (is_at_end(path) || !isdigit((uint8_t)*path->at))
            return false;
        while (path->at < path->end && isdigit((uint8_t)*path->at) && number <= UINT32_MAX)
            number = number * 10 + *path->at++ - '0';
    }
    *ret_index = is_from_end ? -1 - number : number;
    return true;
}

static bool parse_key(struct search *search)
{
    struct json *path = &search->path, key = json_token(*path);
    search->matches->key.length = 0;
    if (json_kind(key) == JSON_STRING) {
        path->at = key.end;
        return json_normalize(search->call, key, JSON_INPUT, &search->matches->key);
    }
    while (path->at < path->end && !strchr(".[*\\\" \t\n", *path->at))
        path->at++;
    json_add_quoted(&search->matches->key, (struct json){key.at, path->at});
    return path->at > key.at;
}

static bool parse_step(struct search *search, struct step *step)
{
    struct json *path = &search->path;
    if (take_word(path, "**")) {
        step->kind = DESCENDANTS;
        return !is_at_end(path) && *path->at != '*';
    }
    if (take_word(path, ".")) {
        step->kind = take_word(path, "*") ? ALL_MEMBERS : KEY;
        return step->kind == ALL_MEMBERS || parse_key(search);
    }
    if (!take_word(path, "["))
        return false;
    step->kind = take_word(path, "*") ? ALL_ELEMENTS : INDEX;
    if (step->kind == INDEX && !parse_index(path, &step->first))
        return false;
    step->last = step->first;
    if (step->kind == INDEX && take_word(path, "to ")) {
        step->kind = RANGE;
        if (!parse_index(path, &step->last))
            return false;
    }
    return take_word(path, "]") &&
           (step->first <= step->last || (step->first < 0) != (step->last < 0));
}

/* Returns whether the value is new. */
static bool add_match(struct search *search, struct json value)
{
    if (!value.at || !call_work(search->call, json_bytes(value)))
        return false;
    size_t offset = (size_t)(value.at - search->document.at);
    if (search->seen && search->seen[offset / 8] >> offset % 8 & 1)
        return false;
    if (search->seen)
        search->seen[offset / 8] |= (uint8_t)(1u << offset % 8);
    buffer_add(&search->matches->found, &value, sizeof(value));
    return true;
}

static void add_elements(struct search *search, struct json value, const struct step *step)
{
    bool is_array = json_kind(value) == JSON_ARRAY;
    int64_t count = is_array && (step->first < 0 || step->last < 0) ? json_count(value) : 1;
    int64_t first = step->first + (step->first < 0 ? count : 0),
            last = step->last + (step->last < 0 ? count : 0);
    struct json_cursor child = {.parent = value};
    search->matches->index = first;
    search->matches->has_wrapped |= !is_array;
    if (!is_array && first <= 0 && last >= 0)
        add_match(search, value);
    for (int64_t i = 0; is_array && i <= last && json_next(&child); i++)
        if (i >= first)
            add_match(search, child.value);
}

static void follow(struct search *search, struct json value, const struct step *step)
{
    struct json_cursor child = {.parent = value};
    if (step->kind == KEY) {
        add_match(search, json_member(value, json_in(&search->matches->key)));
    } else if (step->kind == INDEX || step->kind == RANGE) {
        add_elements(search, value, step);
    } else if (step->kind == DESCENDANTS) {
        for (bool is_new = add_match(search, value); is_new && json_next(&child);)
            follow(search, child.value, step);
    } else if (json_kind(value) == (step->kind == ALL_MEMBERS ? JSON_OBJECT : JSON_ARRAY)) {
        while (json_next(&child))
            add_match(search, child.value);
    }
}

static struct json first_match(const struct json_matches *matches)
{
    return matches->found.length ? json_match(matches, 0) : (struct json){0};
}

struct json json_find(const struct call *call, struct json document, const struct value *path,
                      struct json_matches *matches)
{
    struct search search = {call, document, json_of(path), .matches = matches};
    bool is_valid = take_word(&search.path, "$");
    json_matches_release(matches);
    add_match(&search, document);
    while (is_valid && !is_at_end(&search.path)) {
        struct step step = {0};
        is_valid = parse_step(&search, &step);
        struct json_matches before = {.found = matches->found};
        matches->found = (struct gateway_buffer){0};
        matches->parent = first_match(&before);
        matches->step = step.kind == KEY ? JSON_AT_KEY : JSON_AT_INDEX;
        matches->has_wildcard |= step.kind > INDEX;
        search.seen =
            json_match_count(&before) > 1 ? memory_zeroed(json_bytes(document) / 8 + 1) : NULL;
        for (size_t i = 0; is_valid && i < json_match_count(&before); i++)
            follow(&search, json_match(&before, i), &step);
        free(search.seen);
        json_matches_release(&before);
    }
    if (!is_valid)
        fault_set(&call->engine->fault, ER_JSON_PATH,
                  "Invalid JSON path expression at position %td", search.path.at - path->bytes);
    return first_match(matches);
}

struct json json_find_one(const struct call *call, struct json document, const struct value *path,
                          struct json_matches *matches)
{
    struct json found = json_find(call, document, path, matches);
    if (matches->has_wildcard && !call->engine->fault.code)
        call_fail(call, ER_JSON_WILDCARD, "This function takes no JSON path with *, ** or a range");
    return found;
}

void json_matches_release(struct json_matches *matches)
{
    gateway_buffer_release(&matches->found);
    gateway_buffer_release(&matches->key);
    *matches = (struct json_matches){0};
}
