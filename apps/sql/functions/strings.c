/* SPDX-License-Identifier: Apache-2.0
 *
 * The SQL functions of text and bytes.
 */
#include <ctype.h>
#include <locale.h>
#include <openssl/evp.h>
#include <sqlite3.h>
#include <stdio.h>
#include <string.h>
#include <wctype.h>

#include "common/settings.h"
#include "functions/function.h"

#define STEPS_PER_PULSE 65536u

static struct value run_text(const struct call *call)
{
    enum text_form form = (enum text_form)call->arguments[3].integer;
    struct type type = {.kind = (enum kind)call->arguments[1].integer,
                        .scale = (uint32_t)call->arguments[2].integer,
                        .is_fixed = form == TEXT_FIXED};
    if (form == TEXT_FLOAT || form == TEXT_YEAR)
        type.declared = type_name_find(form == TEXT_FLOAT ? "float" : "year");
    return type_format(&type, call->arguments, call_room(call));
}

static struct value too_large(const struct call *call)
{
    return call_fail(call, ER_MEMORY, "The result of a function is larger than --max-packet");
}

/* ---- parts ---- */

static size_t characters(const struct value *text)
{
    size_t count = text->length;
    if (text->type == VALUE_TEXT)
        text_count(text->bytes, text->length, &count);
    return count;
}

static struct value run_characters(const struct call *call)
{
    return value_integer((int64_t)characters(call->arguments));
}

static size_t skip(const struct value *text, size_t at, int64_t count)
{
    for (; count > 0 && at < text->length; count--) {
        if (text->type == VALUE_TEXT)
            text_next(text->bytes, text->length, &at);
        else
            at++;
    }
    return at;
}

static struct value slice(const struct value *text, size_t begin, size_t end)
{
    return value_bytes(text->type, text->bytes + begin, end - begin);
}

static struct value run_substring(const struct call *call)
{
    const struct value *text = call->arguments;
    int64_t position = call->arguments[1].integer;
    if (position < 0)
        position += (int64_t)characters(text) + 1;
    size_t begin = position > 0 ? skip(text, 0, position - 1) : text->length;
    return slice(text, begin, skip(text, begin, call->arguments[2].integer));
}

static struct value run_right(const struct call *call)
{
    const struct value *text = call->arguments;
    int64_t count = call->arguments[1].integer;
    return slice(text, count > 0 ? skip(text, 0, (int64_t)characters(text) - count) : text->length,
                 text->length);
}

static struct value run_cut(const struct call *call)
{
    const struct value *text = call->arguments;
    size_t end = (size_t)call->arguments[1].integer;
    if (text->length <= end)
        return *text;
    call_warn(call, ER_CUT, "The result of GROUP_CONCAT is longer than group_concat_max_len");
    while (text->type == VALUE_TEXT && end > 0 && (text->bytes[end] & 0xc0) == 0x80)
        end--;
    return slice(text, 0, end);
}

/* The position of the bytes from `at` on, or the text's length. */
static size_t find_bytes(const struct value *text, size_t at, const struct value *wanted)
{
    const char *found =
        wanted->length ? memmem(text->bytes + at, text->length - at, wanted->bytes, wanted->length)
                       : NULL;
    return found ? (size_t)(found - text->bytes) : text->length;
}

static struct value run_substring_index(const struct call *call)
{
    const struct value *text = call->arguments, *mark = text + 1;
    int64_t count = call->arguments[2].integer, total = 0;
    size_t at;
    for (at = 0; (at = find_bytes(text, at, mark)) < text->length; at += mark->length) {
        call_step(call);
        total++;
    }
    if (count == 0 || mark->length == 0)
        return slice(text, 0, 0);
    if (count > total || count < -total)
        return *text;
    at = 0;
    for (int64_t i = count > 0 ? count : total + count + 1; i > 0; i--) {
        call_step(call);
        at = find_bytes(text, at, mark) + mark->length;
    }
    return count > 0 ? slice(text, 0, at - mark->length) : slice(text, at, text->length);
}

/* The third argument has 1 for the start and 2 for the end. */
static struct value run_trim(const struct call *call)
{
    const struct value *text = call->arguments, *cut = text + 1;
    int64_t sides = cut->length ? call->arguments[2].integer : 0;
    size_t begin = 0, end = text->length;
    while ((sides & 1) && end - begin >= cut->length &&
           memcmp(text->bytes + begin, cut->bytes, cut->length) == 0)
        begin += cut->length;
    while ((sides & 2) && end - begin >= cut->length &&
           memcmp(text->bytes + end - cut->length, cut->bytes, cut->length) == 0)
        end -= cut->length;
    return slice(text, begin, end);
}

/* The first byte, or with a second argument the bytes of the first character. */
static struct value run_code(const struct call *call)
{
    const struct value *text = call->arguments;
    size_t end = call->arguments[1].integer ? skip(text, 0, 1) : text->length > 0;
    int64_t code = 0;
    for (size_t i = 0; i < end; i++)
        code = code << 8 | (uint8_t)text->bytes[i];
    return value_integer(code);
}

/* ---- new strings ---- */

static struct value run_case(const struct call *call)
{
    static locale_t unicode;
    const struct value *text = call->arguments;
    if (text->type != VALUE_TEXT)
        return *text;
    if (!unicode && !(unicode = newlocale(LC_CTYPE_MASK, "C.UTF-8", NULL)))
        return call_fail(call, ER_OTHER, "The locale C.UTF-8 is not installed");
    bool is_upper = call->arguments[1].integer & 1, is_latin1 = call->arguments[1].integer & 2;
    for (size_t at = 0; at < text->length;) {
        call_step(call);
        uint32_t from = text_next(text->bytes, text->length, &at);
        uint32_t to = (is_upper ? towupper_l : towlower_l)(from, unicode);
        text_add(call->scratch, is_latin1 && (from | to) > 0xff ? from : to);
    }
    return call_result(call, VALUE_TEXT);
}

static bool fits(const struct call *call, enum charset charset)
{
    if (text_fits(charset, call->arguments->bytes, call->arguments->length))
        return true;
    fault_set(&call->engine->fault, ER_COLLATIONS, "A text has characters that %s lacks",
              charsets[charset].name);
    return false;
}

static struct value run_fit(const struct call *call)
{
    return fits(call, (enum charset)call->arguments[1].integer) ? call->arguments[0] : NULL_VALUE;
}

static struct value run_to_latin1(const struct call *call)
{
    if (!fits(call, CHARSET_LATIN1))
        return NULL_VALUE;
    text_to_latin1(call->scratch, call->arguments->bytes, call->arguments->length);
    return call_result(call, VALUE_BLOB);
}

static struct value run_from_latin1(const struct call *call)
{
    text_from_latin1(call->scratch, call->arguments->bytes, call->arguments->length);
    return call_result(call, VALUE_TEXT);
}

static struct value run_reverse(const struct call *call)
{
    const struct value *text = call->arguments;
    uint8_t *to = buffer_extend(call->scratch, text->length);
    for (size_t at = 0, next; at < text->length; at = next) {
        call_step(call);
        next = skip(text, at, 1);
        memcpy(to + text->length - next, text->bytes + at, next - at);
    }
    return call_result(call, text->type);
}

static struct value run_replace(const struct call *call)
{
    const struct value *text = call->arguments, *from = text + 1, *to = text + 2;
    for (size_t at = 0, found; at < text->length; at = found + from->length) {
        call_step(call);
        found = find_bytes(text, at, from);
        buffer_add(call->scratch, text->bytes + at, found - at);
        buffer_add(call->scratch, to->bytes, found < text->length ? to->length : 0);
        if (call->scratch->length > settings.packet_bytes)
            return too_large(call);
    }
    return call_result(call, text->type);
}

static struct value run_repeat(const struct call *call)
{
    const struct value *text = call->arguments;
    int64_t count = text->length ? call->arguments[1].integer : 0;
    if (count > 0 && (uint64_t)count > settings.packet_bytes / text->length)
        return too_large(call);
    for (; count > 0; count--) {
        call_step(call);
        buffer_add(call->scratch, text->bytes, text->length);
    }
    return call_result(call, text->type);
}

static struct value run_pad(const struct call *call)
{
    const struct value *text = call->arguments, *pad = text + 2;
    int64_t wanted = call->arguments[1].integer, unit = (int64_t)characters(pad);
    bool is_left = call->arguments[3].integer;
    if (wanted < 0)
        return NULL_VALUE;
    int64_t missing = wanted - (int64_t)characters(text);
    if (missing <= 0)
        return slice(text, 0, skip(text, 0, wanted));
    if (unit == 0)
        return NULL_VALUE;
    if ((uint64_t)wanted > settings.packet_bytes)
        return too_large(call);
    buffer_add(call->scratch, text->bytes, is_left ? 0 : text->length);
    for (; missing > 0; missing -= unit) {
        call_step(call);
        buffer_add(call->scratch, pad->bytes,
                   missing >= unit ? pad->length : skip(pad, 0, missing));
    }
    buffer_add(call->scratch, text->bytes, is_left ? text->length : 0);
    return call_result(call, text->type);
}

/* For a padding that may be empty. Stored checks rely on the NULL that leat_pad gives for it. */
static struct value run_pad_any(const struct call *call)
{
    const struct value *text = call->arguments, *pad = text + 2;
    return pad->length == 0 && call->arguments[1].integer > (int64_t)characters(text)
               ? slice(text, 0, 0)
               : run_pad(call);
}

static struct value run_join(const struct call *call)
{
    const struct value *separator = call->arguments;
    bool is_first = true;
    for (int i = 1; i < call->count && call->scratch->length <= settings.packet_bytes; i++) {
        if (call->arguments[i].type == VALUE_NULL)
            continue;
        buffer_add(call->scratch, separator->bytes, is_first ? 0 : separator->length);
        buffer_add(call->scratch, call->arguments[i].bytes, call->arguments[i].length);
        is_first = false;
    }
    return separator->type == VALUE_NULL ? NULL_VALUE : call_result(call, VALUE_TEXT);
}

/* ---- searching ---- */

static struct value run_like(const struct call *call)
{
    const struct value *escape = &call->arguments[2];
    size_t at = 0;
    uint32_t character =
        escape->length ? text_next(escape->bytes, escape->length, &at) : UINT32_MAX;
    if (at < escape->length)
        return call_fail(call, ER_ARGUMENTS, "ESCAPE takes one character");
    int result = text_like(call->arguments, call->arguments + 1, character,
                           (enum collation)call->arguments[3].integer);
    return result < 0 ? call_fail(call, ER_OTHER, "The LIKE pattern is too complex")
                      : value_integer(result);
}

static int compare(const struct value *left, const struct value *right, int64_t collation)
{
    if (left->type == VALUE_TEXT)
        return text_compare((enum collation)collation, left->bytes, left->length, right->bytes,
                            right->length);
    int order = memcmp(left->bytes, right->bytes,
                       left->length < right->length ? left->length : right->length);
    return order ? (order > 0) - (order < 0)
                 : (left->length > right->length) - (left->length < right->length);
}

static struct value run_compare(const struct call *call)
{
    return value_integer(compare(call->arguments, call->arguments + 1, call->arguments[2].integer));
}

/* As in MySQL, a match has as many bytes in its character set as the text that is looked for. */
static struct value run_locate(const struct call *call)
{
    const struct value *wanted = call->arguments, *text = wanted + 1;
    int64_t position = call->arguments[2].integer;
    size_t work = 0;
    if (position < 1 || position - 1 > (int64_t)characters(text))
        return value_integer(0);
    bool is_latin1 = collation_is_latin1((enum collation)call->arguments[3].integer);
    int64_t count = (int64_t)characters(wanted), last = (int64_t)characters(text) - count + 1;
    for (size_t at = skip(text, 0, position - 1);
         is_latin1 ? position <= last : wanted->length <= text->length - at;
         at = skip(text, at, 1), position++) {
        struct value part =
            slice(text, at, is_latin1 ? skip(text, at, count) : at + wanted->length);
        if (compare(&part, wanted, call->arguments[3].integer) == 0)
            return value_integer(position);
        if ((work += wanted->length) > STEPS_PER_PULSE && !engine_pulse(call->engine))
            break;
        work %= STEPS_PER_PULSE + 1;
    }
    return value_integer(0);
}

static struct value run_find_in_set(const struct call *call)
{
    const struct value *wanted = call->arguments, *list = wanted + 1, comma = value_text(",");
    int64_t position = 1;
    for (size_t at = 0, end; at <= list->length && list->length; at = end + 1, position++) {
        call_step(call);
        end = find_bytes(list, at, &comma);
        struct value item = slice(list, at, end);
        if (compare(&item, wanted, call->arguments[2].integer) == 0)
            return value_integer(position);
    }
    return value_integer(0);
}

/* ---- encodings ---- */

static struct value hex_of(const struct call *call, const void *data, size_t length,
                           const char *digits)
{
    uint8_t *to = buffer_extend(call->scratch, 2 * length);
    for (size_t i = 0; i < 2 * length; i++)
        to[i] = (uint8_t)digits[((const uint8_t *)data)[i / 2] >> (i % 2 ? 0 : 4) & 15];
    return call_result(call, VALUE_TEXT);
}

static struct value run_hex(const struct call *call)
{
    const struct value *value = call->arguments;
    if (value->type >= VALUE_TEXT)
        return hex_of(call, value->bytes, value->length, "0123456789ABCDEF");
    char *text = call_room(call);
    sprintf(text, "%llX", (unsigned long long)value->integer);
    return value_text(text);
}

static struct value run_unhex(const struct call *call)
{
    const struct value *text = call->arguments;
    unsigned byte = 0;
    for (size_t i = 0; i < text->length; i++) {
        call_step(call);
        int c = tolower((uint8_t)text->bytes[i]);
        if (!isxdigit(c))
            return NULL_VALUE;
        byte = (byte & 15) << 4 | (unsigned)(isdigit(c) ? c - '0' : c - 'a' + 10);
        if ((text->length - i) % 2)
            buffer_add_number(call->scratch, byte, 1);
    }
    return call_result(call, VALUE_BLOB);
}

static struct value run_digest(const struct call *call)
{
    uint8_t digest[EVP_MAX_MD_SIZE];
    char name[32];
    size_t length;
    long long number = call->arguments[1].integer;
    snprintf(name, sizeof(name), number == 5 ? "MD%lld" : "SHA%lld", number);
    if (!EVP_Q_digest(NULL, name, NULL, call->arguments->bytes, call->arguments->length, digest,
                      &length))
        return NULL_VALUE;
    return hex_of(call, digest, length, "0123456789abcdef");
}

static struct value run_uuid(const struct call *call)
{
    uint16_t part[8];
    char *text = call_room(call);
    sqlite3_randomness(sizeof(part), part);
    sprintf(text, "%04x%04x-%04x-4%03x-%04x-%04x%04x%04x", part[0], part[1], part[2],
            part[3] & 0xfff, 0x8000 | (part[4] & 0x3fff), part[5], part[6], part[7]);
    return value_text(text);
}

const struct function string_functions[] = {
    {"leat_text", 4, PURE, run_text},
    {"leat_characters", 1, PURE, run_characters},
    {"leat_substring", 3, PURE, run_substring},
    {"leat_right", 2, PURE, run_right},
    {"leat_fit", 2, PURE, run_fit},
    {"leat_to_latin1", 1, PURE, run_to_latin1},
    {"leat_from_latin1", 1, PURE, run_from_latin1},
    {"leat_cut", 2, PURE, run_cut},
    {"leat_substring_index", 3, PURE, run_substring_index},
    {"leat_trim", 3, PURE, run_trim},
    {"leat_code", 2, PURE, run_code},
    {"leat_case", 2, PURE, run_case},
    {"leat_reverse", 1, PURE, run_reverse},
    {"leat_replace", 3, PURE, run_replace},
    {"leat_repeat", 2, PURE, run_repeat},
    {"leat_pad", 4, PURE, run_pad},
    {"leat_pad_any", 4, PURE, run_pad_any},
    {"leat_join", -1, PURE | TAKES_NULL, run_join},
    {"leat_like", 4, PURE, run_like},
    {"leat_compare", 3, PURE, run_compare},
    {"leat_locate", 4, PURE, run_locate},
    {"leat_find_in_set", 3, PURE, run_find_in_set},
    {"leat_hex", 1, PURE, run_hex},
    {"leat_unhex", 1, PURE, run_unhex},
    {"leat_digest", 2, PURE, run_digest},
    {"leat_uuid", 0, 0, run_uuid},
    {0},
};
