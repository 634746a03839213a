/* SPDX-License-Identifier: Apache-2.0
 *
 * JSON values. An expression of the type JSON is text in *normal form*, which is how MySQL prints
 * it: members sorted and unique, one space after each comma and colon, and the fewest escapes.
 * Functions work on spans of that text. On any other text they stay within its bounds.
 */
#ifndef SQL_JSON_H
#define SQL_JSON_H

#include "functions/function.h"

struct json {
    const char *at, *end; /* `at` is NULL if there is no such value */
};

/* In the order in which they compare. */
enum json_kind { JSON_NULL, JSON_NUMBER, JSON_STRING, JSON_OBJECT, JSON_ARRAY, JSON_BOOLEAN };

/* ---- json_text.c ---- */

enum json_source {
    JSON_INPUT,  /* a number that is no integer becomes a double */
    JSON_BUILT,  /* numbers stay, since they may be DECIMAL values */
    JSON_STORED, /* the same, and it takes whatever a release has accepted */
};

/* Adds the normal form to `out`, or fails the call and returns false. */
bool json_normalize(const struct call *call, struct json text, enum json_source source,
                    struct gateway_buffer *out);
/* A quick test of valid text. In doubt, it returns false. */
bool json_is_normal(struct json text);
void json_add_quoted(struct gateway_buffer *out, struct json text);
void json_add_unquoted(struct gateway_buffer *out, struct json string);
void json_add_real(struct gateway_buffer *out, double real);
/* Compares two strings by their bytes. As keys, shorter ones come first. */
int json_compare_strings(struct json left, struct json right, bool are_keys);

/* ---- json_walk.c ---- */

struct json_cursor {
    struct json parent;
    struct json key, value; /* of the present child; an array's has no key */
};

enum json_kind json_kind(struct json json);
bool json_is_container(struct json json);
/* The string, number, word or other byte at the start of the text. */
struct json json_token(struct json text);
/* Moves to the next child, or returns false. A scalar has none. */
bool json_next(struct json_cursor *cursor);
int64_t json_count(struct json json);
struct json json_member(struct json object, struct json key);
int json_compare(struct json left, struct json right);
/* ORDER BY compares arrays and objects only by their sizes. */
int json_order(struct json left, struct json right);

/* ---- json_path.c ---- */

struct json_matches {
    struct gateway_buffer found; /* struct json */
    bool has_wildcard;
    bool has_wrapped; /* an index has met a value that is no array */
    /* Without a wildcard, these describe the last step. */
    enum { JSON_AT_ROOT, JSON_AT_KEY, JSON_AT_INDEX } step;
    struct json parent;
    struct gateway_buffer key;
    int64_t index; /* may lie outside the parent */
};

/* Replaces the matches. An invalid path fails the call. Returns the first match. */
struct json json_find(const struct call *call, struct json document, const struct value *path,
                      struct json_matches *matches);
/* The same, but a wildcard fails the call. */
struct json json_find_one(const struct call *call, struct json document, const struct value *path,
                          struct json_matches *matches);
void json_matches_release(struct json_matches *matches);

static inline size_t json_match_count(const struct json_matches *matches)
{
    return matches->found.length / sizeof(struct json);
}

static inline struct json json_match(const struct json_matches *matches, size_t index)
{
    return ((const struct json *)(const void *)matches->found.bytes)[index];
}

static inline struct json json_of(const struct value *text)
{
    return (struct json){text->bytes, text->bytes + text->length};
}

static inline struct json json_in(const struct gateway_buffer *buffer)
{
    const char *text = buffer->length ? (const char *)buffer->bytes : "";
    return (struct json){text, text + buffer->length};
}

static inline size_t json_bytes(struct json json)
{
    return (size_t)(json.end - json.at);
}

static inline void json_add(struct gateway_buffer *out, struct json json)
{
    buffer_add(out, json.at, json_bytes(json));
}

#endif
