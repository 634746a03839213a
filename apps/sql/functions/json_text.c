/* SPDX-License-Identifier: Apache-2.0
 *
 * Parses JSON text into its normal form, and converts JSON strings.
 */
#include <ctype.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "functions/json.h"

#define DEPTH_MAX        100u
#define STORED_DEPTH_MAX 2000u /* of SQLite's json_valid */
#define NO_CHARACTER     0x110000u

static const char escape_letters[] = "\"\\bfnrt/", escaped[] = "\"\\\b\f\n\r\t/";

/* ---- strings ---- */

static bool take_text(struct json *text, const char *word)
{
    size_t length = strlen(word);
    if (json_bytes(*text) < length || memcmp(text->at, word, length) != 0)
        return false;
    text->at += length;
    return true;
}

static uint32_t take_code_unit(struct json *text)
{
    char digits[5] = "";
    if (!take_text(text, "\\u") || json_bytes(*text) < 4)
        return NO_CHARACTER;
    memcpy(digits, text->at, 4);
    text->at += 4;
    return strspn(digits, "0123456789abcdefABCDEF") == 4 ? (uint32_t)strtoul(digits, NULL, 16)
                                                         : NO_CHARACTER;
}

static bool is_surrogate(uint32_t character)
{
    return (character & ~0x7ffu) == 0xd800;
}

/* Advances by at least a byte. An invalid character gives NO_CHARACTER or more. */
static uint32_t take_character(struct json *text)
{
    if (*text->at != '\\' || json_bytes(*text) == 1) {
        size_t length = 0;
        uint32_t character = text_next(text->at, json_bytes(*text), &length);
        text->at += length;
        return character;
    }
    if (text->at[1] != 'u') {
        const char *letter = memchr(escape_letters, text->at[1], sizeof(escape_letters) - 1);
        text->at += 2;
        return letter ? (uint32_t)escaped[letter - escape_letters] : NO_CHARACTER;
    }
    uint32_t high = take_code_unit(text);
    struct json rest = *text;
    uint32_t low = high >> 10 == 0x36 ? take_code_unit(&rest) : 0;
    if (low >> 10 != 0x37)
        return high;
    *text = rest;
    return 0x10000 + ((high & 0x3ff) << 10 | (low & 0x3ff));
}

static void add_escaped(struct gateway_buffer *out, uint32_t character)
{
    const char *special =
        character < 0x80 ? memchr(escaped, (int)character, sizeof(escaped) - 2) : NULL;
    char code[12];
    if (special)
        buffer_add(out, (char[]){'\\', escape_letters[special - escaped]}, 2);
    else if (character < ' ' || is_surrogate(character))
        buffer_add(out, code, (size_t)sprintf(code, "\\u%04x", character));
    else
        text_add(out, character);
}

/* Moves the ASCII characters that need no escape from the start of the text. */
static void move_plain(struct gateway_buffer *out, struct json *text)
{
    const char *at = text->at;
    while (at < text->end && (int8_t)*at >= ' ' && *at != '"' && *at != '\\')
        at++;
    json_add(out, (struct json){text->at, at});
    text->at = at;
}

void json_add_quoted(struct gateway_buffer *out, struct json text)
{
    buffer_add(out, "\"", 1);
    for (move_plain(out, &text); text.at < text.end; move_plain(out, &text))
        add_escaped(out, take_text(&text, "\\") ? '\\' : take_character(&text));
    buffer_add(out, "\"", 1);
}

static struct json inside(struct json string)
{
    return json_bytes(string) < 2 ? string : (struct json){string.at + 1, string.end - 1};
}

void json_add_unquoted(struct gateway_buffer *out, struct json string)
{
    struct json text = inside(string);
    for (move_plain(out, &text); text.at < text.end; move_plain(out, &text))
        text_add(out, take_character(&text));
}

static size_t unquoted_bytes(struct json text)
{
    size_t bytes = 0;
    for (; text.at < text.end; bytes++) {
        if (*text.at == '\\') /* the normal form escapes only single bytes */
            take_character(&text);
        else
            text.at++;
    }
    return bytes;
}

int json_compare_strings(struct json left, struct json right, bool are_keys)
{
    left = inside(left);
    right = inside(right);
    size_t a = are_keys ? unquoted_bytes(left) : 0, b = are_keys ? unquoted_bytes(right) : 0;
    while (a == b && left.at < left.end && right.at < right.end) {
        a = take_character(&left);
        b = take_character(&right);
    }
    return a != b ? (a > b) - (a < b) : (left.at < left.end) - (right.at < right.end);
}

void json_add_real(struct gateway_buffer *out, double real)
{
    char text[SCALAR_TEXT_BYTES];
    size_t length = real_format(fabs(real), 0, text);
    buffer_add(out, "-", signbit(real) != 0);
    buffer_add(out, text, length);
    if (!memchr(text, '.', length) && !memchr(text, 'e', length))
        buffer_add(out, ".0", 2);
}

/* ---- recognizing the normal form ---- */

/* The end of a string, or NULL if it may not be normal. A key becomes *last_key. */
static const char *skip_normal_string(struct json text, struct json *last_key)
{
    const char *at = text.at + 1;
    bool has_escape = false;
    for (; at < text.end && *at != '"'; at++) {
        if (*at != '\\')
            continue;
        if (++at == text.end || *at == 'u' || *at == '/')
            return NULL;
        has_escape = true;
    }
    if (at == text.end)
        return NULL;
    if (++at == text.end || *at != ':')
        return at;
    size_t length = (size_t)(at - text.at), before = json_bytes(*last_key);
    if (has_escape || length < before ||
        (length == before && memcmp(text.at, last_key->at, length) <= 0))
        return NULL;
    *last_key = (struct json){text.at, at};
    return at;
}

bool json_is_normal(struct json text)
{
    struct json last_keys[DEPTH_MAX + 1], *last_key = last_keys; /* of the open objects */
    *last_key = (struct json){text.at, text.at};
    while (text.at && text.at < text.end) {
        if (*text.at == '"') {
            text.at = skip_normal_string(text, last_key);
            continue;
        }
        uint8_t byte = (uint8_t)*text.at++;
        if (byte <= ' ' || ((byte == ',' || byte == ':') && !take_text(&text, " ")) ||
            (byte == '{' && last_key == last_keys + DEPTH_MAX))
            return false;
        if (byte == '{')
            *++last_key = (struct json){text.at, text.at};
        else if (byte == '}' && last_key > last_keys)
            last_key--;
    }
    return text.at != NULL;
}

/* ---- parsing ---- */

struct reader {
    const struct call *call;
    struct json text; /* the rest */
    enum json_source source;
    struct gateway_buffer *out;
    struct gateway_buffer members; /* of the open objects */
};

/* Positions in the output. */
struct member {
    size_t begin, key_end, end;
};

static void skip_spaces(struct json *text)
{
    while (text->at < text->end &&
           (*text->at == ' ' || *text->at == '\n' || *text->at == '\t' || *text->at == '\r'))
        text->at++;
}

/* Copies a word or symbol, if it comes next. */
static bool copy(struct reader *reader, const char *word)
{
    skip_spaces(&reader->text);
    if (reader->text.at == reader->text.end || *reader->text.at != *word ||
        !take_text(&reader->text, word))
        return false;
    buffer_add(reader->out, word, strlen(word));
    if (*word == ',' || *word == ':')
        buffer_add(reader->out, " ", 1);
    return true;
}

static bool read_string(struct reader *reader)
{
    struct json *text = &reader->text;
    for (;; call_step(reader->call)) {
        move_plain(reader->out, text);
        if (text->at == text->end || (uint8_t)*text->at < ' ')
            return false;
        if (copy(reader, "\""))
            return true;
        uint32_t character = take_character(text);
        if (character >= NO_CHARACTER || (is_surrogate(character) && reader->source == JSON_INPUT))
            return false;
        add_escaped(reader->out, character);
    }
}

static bool take_digits(struct json *text)
{
    const char *begin = text->at;
    while (text->at < text->end && isdigit((uint8_t)*text->at))
        text->at++;
    return text->at > begin;
}

static bool read_number(struct reader *reader)
{
    struct json *text = &reader->text;
    const char *begin = text->at;
    bool is_negative = take_text(text, "-");
    if (!take_text(text, "0") && !take_digits(text))
        return false;
    const char *whole_end = text->at;
    if (take_text(text, ".") && !take_digits(text))
        return false;
    if (take_text(text, "e") || take_text(text, "E")) {
        if (!take_text(text, "+"))
            take_text(text, "-");
        if (!take_digits(text))
            return false;
    }
    struct json number = {begin, text->at};
    if (reader->source == JSON_INPUT) {
        struct digits digits;
        digits_parse(begin, json_bytes(number), &digits);
        if (text->at > whole_end || !wide_fits(digits_wide(&digits), !is_negative)) {
            double real = copysign(digits_real(&digits), is_negative ? -1 : 1);
            if (isfinite(real))
                json_add_real(reader->out, real);
            return isfinite(real);
        }
        number.at += is_negative && digits.count == 0;
    }
    json_add(reader->out, number);
    return true;
}

static int compare_keys(const struct reader *reader, const struct member *a, const struct member *b)
{
    const char *text = json_in(reader->out).at;
    call_step(reader->call);
    return json_compare_strings((struct json){text + a->begin, text + a->key_end},
                                (struct json){text + b->begin, text + b->key_end}, true);
}

static int compare_members(const void *left, const void *right, void *reader)
{
    const struct member *a = left, *b = right;
    int order = compare_keys(reader, a, b);
    return order ? order : (a->begin > b->begin) - (a->begin < b->begin);
}

/* They are the end of the output. Of those with the same key, the last one stays. */
static void sort_members(struct reader *reader, struct member *members, size_t count)
{
    struct gateway_buffer sorted = {0};
    size_t begin = members->begin, ordered = 1;
    while (ordered < count && compare_keys(reader, &members[ordered - 1], &members[ordered]) < 0)
        ordered++;
    if (ordered == count)
        return;
    qsort_r(members, count, sizeof(*members), compare_members, reader);
    for (const struct member *member = members; member < members + count; member++) {
        if (member + 1 < members + count && compare_keys(reader, member, member + 1) == 0)
            continue;
        buffer_add(&sorted, ", ", sorted.length ? 2 : 0);
        buffer_add(&sorted, reader->out->bytes + member->begin, member->end - member->begin);
    }
    reader->out->length = begin;
    json_add(reader->out, json_in(&sorted));
    gateway_buffer_release(&sorted);
}

static bool read_value(struct reader *reader, unsigned depth);

static bool read_members(struct reader *reader, unsigned depth)
{
    size_t first = reader->members.length;
    do {
        struct member member = {.begin = reader->out->length};
        if (!copy(reader, "\"") || !read_string(reader))
            return false;
        member.key_end = reader->out->length;
        if (!copy(reader, ":") || !read_value(reader, depth))
            return false;
        member.end = reader->out->length;
        buffer_add(&reader->members, &member, sizeof(member));
    } while (copy(reader, ","));
    sort_members(reader, (void *)(reader->members.bytes + first),
                 (reader->members.length - first) / sizeof(struct member));
    reader->members.length = first;
    return copy(reader, "}");
}

static bool read_value(struct reader *reader, unsigned depth)
{
    call_step(reader->call);
    if (copy(reader, "\""))
        return read_string(reader);
    bool is_object = copy(reader, "{");
    if (!is_object && !copy(reader, "["))
        return copy(reader, "null") || copy(reader, "true") || copy(reader, "false") ||
               read_number(reader);
    if (depth == (reader->source == JSON_STORED ? STORED_DEPTH_MAX : DEPTH_MAX)) {
        call_fail(reader->call, ER_JSON_DEPTH, "The JSON document has more than 100 levels");
        return false;
    }
    if (copy(reader, is_object ? "}" : "]"))
        return true;
    if (is_object)
        return read_members(reader, depth + 1);
    while (read_value(reader, depth + 1))
        if (!copy(reader, ","))
            return copy(reader, "]");
    return false;
}

bool json_normalize(const struct call *call, struct json text, enum json_source source,
                    struct gateway_buffer *out)
{
    struct reader reader = {call, text, source, .out = out};
    bool is_valid = read_value(&reader, 0);
    skip_spaces(&reader.text);
    gateway_buffer_release(&reader.members);
    /* MySQL and SQLite stop at a zero byte. */
    is_valid &= reader.text.at == text.end || !*reader.text.at;
    if (!is_valid && !call->engine->fault.code)
        fault_set(&call->engine->fault, ER_JSON, "Invalid JSON text at position %td",
                  reader.text.at - text.at);
    return !call->engine->fault.code;
}
