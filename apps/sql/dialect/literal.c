/* SPDX-License-Identifier: Apache-2.0
 *
 * Literals, parameters and the values of variables as expressions.
 */
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "dialect/translate.h"

#define BOUND_LITERALS_MAX 128u

struct expression expression_of(const char *sql, enum kind kind)
{
    return (struct expression){.sql = sql, .type.kind = kind};
}

struct expression expression_condition(const char *sql)
{
    return (struct expression){.sql = sql, .type.kind = KIND_INTEGER, .is_condition = true};
}

static const char *print_bytes(struct parser *parser, const struct value *value)
{
    if (value->type == VALUE_TEXT && !(value->length && memchr(value->bytes, 0, value->length))) {
        struct string text = {0};
        string_add(parser, &text, "'");
        for (size_t at = 0; at < value->length;) {
            const char *quote = memchr(value->bytes + at, '\'', value->length - at);
            size_t length = quote ? (size_t)(quote - value->bytes) + 1 - at : value->length - at;
            string_add_bytes(parser, &text, value->bytes + at, length);
            string_add_bytes(parser, &text, "'", quote != NULL);
            at += length;
        }
        string_add(parser, &text, "'");
        return text.text;
    }
    char *hex = parser_allocate(parser, 2 * value->length + 1);
    for (size_t i = 0; i < 2 * value->length; i++)
        hex[i] = "0123456789abcdef"[(uint8_t)value->bytes[i / 2] >> (i % 2 ? 0 : 4) & 15];
    return format(parser, value->type == VALUE_TEXT ? "CAST(x'%s' AS TEXT)" : "x'%s'", hex);
}

static const char *print_value(struct parser *parser, const struct value *value)
{
    char text[40];
    if (value->type == VALUE_INTEGER) {
        snprintf(text, sizeof(text), "%lld", (long long)value->integer);
        return format(parser, value->integer < 0 ? "(%s)" : "%s", text);
    }
    if (value->type != VALUE_REAL)
        return print_bytes(parser, value);
    /* SQLite's own parser does not always find the nearest double. */
    snprintf(text, sizeof(text), "%.17g", value->real);
    return format(parser, "leat_real('%s')", text);
}

/* Turns digits into the value that SQLite holds, and returns its type. */
static struct type exact_number(struct parser *parser, struct value *value)
{
    const char *point = value->length ? memchr(value->bytes, '.', value->length) : NULL;
    char room[SCALAR_TEXT_BYTES];
    struct digits digits;
    uint32_t scale = 0;
    if (!digits_of(value, &digits))
        parser_fail(parser, ER_WRONG_VALUE, "Incorrect DECIMAL value");
    while (point && ++point < value->bytes + value->length && *point >= '0' && *point <= '9')
        scale++;
    if (digits.count - digits.point > (int)scale)
        scale = (uint32_t)(digits.count - digits.point); /* it has an exponent */
    uint32_t whole = digits.point > 0 ? (uint32_t)digits.point : 1;
    if (whole > WORKING_DIGITS)
        parser_fail(parser, ER_OVERFLOW, "DECIMAL value is out of range");
    scale = scale < WORKING_DIGITS ? scale : WORKING_DIGITS;
    digits_round(&digits, (int)scale, ROUND_TO_ZERO);
    struct type type = {KIND_DECIMAL,
                        .scale = scale < DECIMAL_SCALE_MAX ? scale : DECIMAL_SCALE_MAX,
                        .kept_scale = scale};
    type.length = whole + type.scale;
    if (value->type == VALUE_UNSIGNED)
        type = (struct type){KIND_INTEGER, .is_unsigned = true};
    *value = type.is_unsigned ? wide_value(digits_wide(&digits), room) : digits_key(&digits, room);
    if (value->type == VALUE_BLOB)
        value->bytes = parser_copy(parser, value->bytes, value->length);
    return type;
}

void translate_bind(struct translator *translator, struct value value)
{
    *PARSER_APPEND(translator->parser, translator->values, translator->value_count) = value;
}

static struct expression constant(struct translator *translator, struct value value, bool binds)
{
    static const enum kind kinds[] = {KIND_NULL, KIND_INTEGER, KIND_REAL, KIND_TEXT, KIND_BLOB};
    struct parser *parser = translator->parser;
    struct expression result = {0};
    size_t count;
    if (value.type == VALUE_NULL)
        return expression_of("NULL", KIND_NULL);
    if (value.type == VALUE_REAL && !isfinite(value.real))
        parser_fail(parser, ER_OVERFLOW, "DOUBLE value is out of range");
    if (value.type == VALUE_TEXT && !text_count(value.bytes, value.length, &count))
        value.type = VALUE_BLOB;
    if (value.type >= VALUE_DECIMAL)
        result.type = exact_number(parser, &value);
    else
        result.type = (struct type){kinds[value.type], .collation = translator->collation};
    if (value.type == VALUE_TEXT &&
        !text_fits(collations[translator->collation].charset, value.bytes, value.length))
        result.type.collation = COLLATION_GENERAL;
    for (int64_t rest = value.type == VALUE_INTEGER ? value.integer : 0; rest; rest /= 10)
        result.type.length++;
    result.type.length += value.type == VALUE_INTEGER && value.integer == 0;
    result.constant = memcpy(parser_allocate(parser, sizeof(value)), &value, sizeof(value));
    if (binds)
        translate_bind(translator, value);
    result.sql =
        binds ? format(parser, "?%u", translator->value_count) : print_value(parser, &value);
    return result;
}

struct expression expression_value(struct translator *translator, struct value value)
{
    return constant(translator, value,
                    translator->binds_literals && translator->value_count < BOUND_LITERALS_MAX);
}

struct expression expression_inline(struct parser *parser, struct value value)
{
    return constant(&(struct translator){.parser = parser}, value, false);
}

struct expression expression_parameter(struct translator *translator, struct value value)
{
    return constant(translator, value, translator->value_count < BOUND_VALUES_MAX);
}

struct expression expression_now(struct translator *translator, enum kind kind, unsigned scale)
{
    char text[SCALAR_TEXT_BYTES];
    if (translator->is_check)
        parser_refuse(translator->parser,
                      "the current time in a CHECK constraint or generated column");
    int64_t micros = floor_to(translator->now_micros, scale_unit(scale));
    size_t length =
        temporal_format(kind, kind == KIND_TIME ? micros % MICROS_PER_DAY : micros, -1, text);
    struct expression now =
        expression_value(translator, value_text(parser_copy(translator->parser, text, length)));
    now.type = (struct type){.kind = kind, .scale = scale};
    return now;
}

static struct expression number_literal(struct translator *translator, bool is_negated)
{
    const struct token *token = translator->parser->token++;
    struct value value =
        value_text(is_negated ? format(translator->parser, "-%s", token->text) : token->text);
    struct digits digits;
    if (strpbrk(token->text, "eE"))
        return expression_value(translator, value_real(real_of(&value)));
    digits_of(&value, &digits);
    wide_int integer = digits_wide(&digits);
    bool is_whole = !strchr(token->text, '.');
    if (is_whole && wide_fits(integer, false))
        value = value_integer((int64_t)integer);
    else
        value.type = is_whole && wide_fits(integer, true) ? VALUE_UNSIGNED : VALUE_DECIMAL;
    return expression_value(translator, value);
}

/* The bytes that the client sent for a text literal. */
static struct value literal_bytes(struct translator *translator, struct value text)
{
    if (translator->is_latin1) {
        struct gateway_buffer bytes = {0};
        char *copy = parser_allocate(translator->parser, text.length + 1);
        text_to_latin1(&bytes, text.bytes, text.length);
        text =
            value_bytes(VALUE_BLOB, bytes.length ? memcpy(copy, bytes.bytes, bytes.length) : copy,
                        bytes.length);
        gateway_buffer_release(&bytes);
    }
    text.type = VALUE_BLOB;
    return text;
}

/* Adjacent strings are one. */
static struct value string_value(struct parser *parser, enum value_type type)
{
    const struct token *token = parser->token++;
    struct string joined = {0};
    if (token->kind != TOKEN_STRING || parser->token->kind != TOKEN_STRING)
        return value_bytes(type, token->text, token->length);
    for (parser->token = token; parser->token->kind == TOKEN_STRING; parser->token++)
        string_add_bytes(parser, &joined, parser->token->text, parser->token->length);
    return value_bytes(type, joined.text, joined.length);
}

bool expression_literal(struct translator *translator, struct expression *ret_literal)
{
    struct parser *parser = translator->parser;
    const struct token *token = parser->token;
    if (token->kind == TOKEN_NUMBER || (token_is(token, "-") && token[1].kind == TOKEN_NUMBER)) {
        *ret_literal = number_literal(translator, take(parser, "-"));
    } else if (token->kind == TOKEN_STRING || token->kind == TOKEN_BYTES) {
        bool is_hex = token->kind == TOKEN_BYTES;
        *ret_literal =
            expression_value(translator, string_value(parser, is_hex ? VALUE_BLOB : VALUE_TEXT));
        ret_literal->is_hex = is_hex;
    } else if (token->kind == TOKEN_WORD &&
               (token[1].kind == TOKEN_STRING || token[1].kind == TOKEN_BYTES) &&
               take_any(parser, "|_BINARY|_UTF8|_UTF8MB3|_UTF8MB4|")) {
        struct value value = string_value(parser, VALUE_TEXT);
        if (token[1].kind == TOKEN_STRING)
            value = literal_bytes(translator, value);
        value.type = token_is(token, "_BINARY") ? VALUE_BLOB : VALUE_TEXT;
        *ret_literal = expression_value(translator, value);
        if (collation_is_latin1(translator->collation))
            ret_literal->type.collation = COLLATION_GENERAL;
    } else {
        return false;
    }
    return true;
}
