/* SPDX-License-Identifier: Apache-2.0
 *
 * The SQL functions that change and merge JSON documents. Each change writes a draft, which is
 * valid JSON, and normalizes it.
 */
#include <string.h>

#include "functions/json.h"

/* Makes the draft the call's result, and empties it. */
static void finish(const struct call *call, struct gateway_buffer *draft)
{
    if (draft->length && call_work(call, draft->length)) {
        call->scratch->length = 0;
        json_normalize(call, json_in(draft), JSON_BUILT, call->scratch);
    }
    gateway_buffer_release(draft);
}

/* Begins a child of the array or object that the draft ends in. */
static void begin_child(struct gateway_buffer *draft, struct json key)
{
    buffer_add(draft, ",", !strchr("[{", draft->bytes[draft->length - 1]));
    if (key.at) {
        json_add(draft, key);
        buffer_add(draft, ":", 1);
    }
}

static void add_child(struct gateway_buffer *draft, struct json key, struct json value)
{
    begin_child(draft, key);
    json_add(draft, value);
}

/* Adds the elements from `begin` to before `end`. A value that is no array is its own element. */
static void add_elements(struct gateway_buffer *draft, struct json array, int64_t begin,
                         int64_t end)
{
    struct json_cursor child = {.parent = array};
    bool is_array = json_kind(array) == JSON_ARRAY;
    if (!is_array && begin <= 0 && end > 0)
        add_child(draft, child.key, array);
    for (int64_t i = 0; is_array && i < end && json_next(&child); i++)
        if (i >= begin)
            add_child(draft, child.key, child.value);
}

/* ---- changes at a path ---- */

static void replace(struct gateway_buffer *draft, struct json document, struct json old,
                    struct json value)
{
    json_add(draft, (struct json){document.at, old.at});
    json_add(draft, value);
    json_add(draft, (struct json){old.end, document.end});
}

static void insert_element(struct gateway_buffer *draft, struct json document, struct json array,
                           int64_t index, struct json value)
{
    json_add(draft, (struct json){document.at, array.at});
    buffer_add(draft, "[", 1);
    add_elements(draft, array, 0, index);
    add_child(draft, (struct json){0}, value);
    add_elements(draft, array, index, INT64_MAX);
    buffer_add(draft, "]", 1);
    json_add(draft, (struct json){array.end, document.end});
}

static void insert(struct gateway_buffer *draft, struct json document,
                   const struct json_matches *place, struct json value)
{
    if (place->parent.at && place->step == JSON_AT_INDEX) {
        insert_element(draft, document, place->parent, place->index, value);
    } else if (json_kind(place->parent) == JSON_OBJECT) {
        json_add(draft, (struct json){document.at, place->parent.end - 1});
        add_child(draft, json_in(&place->key), value);
        json_add(draft, (struct json){place->parent.end - 1, document.end});
    }
}

/* `value` lies somewhere within the document. */
static void remove_value(struct gateway_buffer *draft, struct json document, struct json value)
{
    struct json_cursor child = {.parent = document};
    while (json_next(&child) && child.value.at < value.at)
        if (child.value.end > value.at)
            child = (struct json_cursor){.parent = child.value};
    struct json parent = child.parent;
    json_add(draft, (struct json){document.at, parent.at + 1});
    for (child = (struct json_cursor){.parent = parent}; json_next(&child);)
        if (child.value.at != value.at)
            add_child(draft, child.key, child.value);
    json_add(draft, (struct json){parent.end - 1, document.end});
}

static void change(const struct call *call, char action, const struct value *path)
{
    struct gateway_buffer draft = {0};
    struct json_matches place = {0};
    struct json document = json_in(call->scratch),
                found = json_find_one(call, document, path, &place);
    if (!call->engine->fault.code && ((action == 'd' && place.step == JSON_AT_ROOT) ||
                                      (action == 'e' && place.step != JSON_AT_INDEX)))
        call_fail(call, ER_JSON_PATH,
                  action == 'd' ? "JSON_REMOVE does not take the path '$'"
                                : "A path of JSON_ARRAY_INSERT must end in an index");
    else if (action == 'd' && found.at && found.at != document.at)
        remove_value(&draft, document, found);
    else if (action == 'a' && found.at)
        insert_element(&draft, document, found, INT64_MAX, json_of(path + 1));
    else if ((action == 's' || action == 'r') && found.at)
        replace(&draft, document, found, json_of(path + 1));
    else if (action == 'e' ? !place.has_wrapped : (action == 's' || action == 'i') && !found.at)
        insert(&draft, document, &place, json_of(path + 1));
    json_matches_release(&place);
    finish(call, &draft);
}

/* Takes an action, a document, and pairs of a path and a value. The actions are s: set; i: insert;
 * r: replace; a: append; e: insert an element; d: delete, which takes only paths. */
static struct value run_change(const struct call *call)
{
    char action = call->arguments->bytes[0];
    int width = action == 'd' ? 1 : 2;
    json_add(call->scratch, json_of(&call->arguments[1]));
    for (int i = 2; i + width <= call->count && call_work(call, 1); i += width)
        change(call, action, &call->arguments[i]);
    return call_result(call, VALUE_TEXT);
}

/* ---- merging ---- */

/* JSON_MERGE_PATCH or JSON_MERGE_PRESERVE. `left` may be missing. */
static void merge(const struct call *call, struct gateway_buffer *draft, struct json left,
                  struct json right, bool patches)
{
    struct json_cursor a = {.parent = left}, b = {.parent = right};
    if (patches ? json_kind(right) != JSON_OBJECT : !left.at) {
        json_add(draft, right);
        return;
    }
    if (!patches && (json_kind(left) != JSON_OBJECT || json_kind(right) != JSON_OBJECT)) {
        buffer_add(draft, "[", 1);
        add_elements(draft, left, 0, INT64_MAX);
        add_elements(draft, right, 0, INT64_MAX);
        buffer_add(draft, "]", 1);
        return;
    }
    bool has_a = json_kind(left) == JSON_OBJECT && json_next(&a), has_b = json_next(&b);
    buffer_add(draft, "{", 1);
    while ((has_a || has_b) && call_work(call, json_bytes(a.key) + json_bytes(b.key))) {
        int order = has_a && has_b ? json_compare_strings(a.key, b.key, true) : has_b - has_a;
        if (order < 0) {
            add_child(draft, a.key, a.value);
        } else if (!patches || json_kind(b.value) != JSON_NULL) {
            begin_child(draft, b.key);
            merge(call, draft, order ? (struct json){0} : a.value, b.value, patches);
        }
        has_a = order <= 0 ? json_next(&a) : has_a;
        has_b = order >= 0 ? json_next(&b) : has_b;
    }
    buffer_add(draft, "}", 1);
}

/* Takes whether it patches, and documents. A patch that is no object also replaces NULL. */
static struct value run_merge(const struct call *call)
{
    bool patches = call->arguments->integer, is_null = call->arguments[1].type == VALUE_NULL;
    json_add(call->scratch, json_of(&call->arguments[1]));
    for (int i = 2; i < call->count && call_work(call, 1); i++) {
        struct gateway_buffer draft = {0};
        struct json next = json_of(&call->arguments[i]);
        is_null = call->arguments[i].type == VALUE_NULL ||
                  (is_null && (!patches || json_kind(next) == JSON_OBJECT));
        if (!is_null)
            merge(call, &draft, json_in(call->scratch), next, patches);
        finish(call, &draft);
    }
    return is_null ? NULL_VALUE : call_result(call, VALUE_TEXT);
}

const struct function json_change_functions[] = {
    {"leat_doc_change", -1, PURE, run_change},
    {"leat_doc_merge", -1, PURE | TAKES_NULL, run_merge},
    {0},
};
