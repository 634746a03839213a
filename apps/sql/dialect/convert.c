/* SPDX-License-Identifier: Apache-2.0
 *
 * The conversions that MySQL applies to operands implicitly, and the types of mixed results.
 */
#include <string.h>

#include "dialect/translate.h"

static void refuse_row(struct translator *translator, struct expression expression)
{
    if (expression.type.kind == KIND_ROW)
        parser_fail(translator->parser, ER_OPERAND_COLUMNS, "Operand should contain 1 column(s)");
}

bool has_volatile(const struct translator *translator, const char *sql)
{
    return translator->volatile_count &&
           (strstr(sql, "random(") || strstr(sql, "randomblob(") || strstr(sql, "leat_uuid("));
}

void refuse_volatile(struct translator *translator, const char *sql)
{
    if (has_volatile(translator, sql))
        parser_refuse(translator->parser, "a random value here; store it in a variable first");
}

/* ---- numbers ---- */

static struct expression hex_number(struct parser *parser, const struct value *bytes)
{
    char text[SCALAR_TEXT_BYTES];
    struct digits digits;
    wide_int number = 0;
    for (size_t i = 0; i < bytes->length; i++)
        if ((number = number << 8 | (uint8_t)bytes->bytes[i]) > UINT64_MAX)
            parser_fail(parser, ER_OVERFLOW, "BIGINT UNSIGNED value is out of range");
    if (wide_fits(number, false))
        return expression_inline(parser, value_integer((int64_t)number));
    digits_of_wide(number, &digits);
    return expression_inline(parser,
                             value_bytes(VALUE_UNSIGNED, text, digits_format(&digits, 0, text)));
}

static struct expression member_number(struct parser *parser, struct expression member)
{
    struct string sql = {0};
    string_add(parser, &sql, "(CASE %s COLLATE BINARY", member.sql);
    for (unsigned i = 0; i < member.type.member_count; i++)
        string_add(parser, &sql, " WHEN %s THEN %u",
                   expression_inline(parser, value_text(member.type.members[i])).sql, i + 1);
    string_add(parser, &sql, " END)");
    return expression_of(sql.text, KIND_INTEGER);
}

const char *as_digits(struct translator *translator, struct expression expression)
{
    struct parser *parser = translator->parser;
    refuse_row(translator, expression);
    if (kind_is_temporal(expression.type.kind))
        parser_refuse(parser, "a date or time as a number");
    if (expression.is_hex)
        return hex_number(parser, expression.constant).sql;
    if (expression.type.kind == KIND_ENUM)
        return member_number(parser, expression).sql;
    if (expression.type.is_json)
        return format(parser, "leat_doc_number(%s)", as_normal(translator, expression).sql);
    return expression.type.kind == KIND_BLOB ? format(parser, "CAST(%s AS TEXT)", expression.sql)
                                             : expression.sql;
}

struct expression as_number(struct translator *translator, struct expression expression)
{
    struct parser *parser = translator->parser;
    expression.type = type_as_operand(expression.type);
    expression.type.is_unsigned |=
        type_is(&expression.type, FIELD_BIT) || type_is(&expression.type, FIELD_YEAR);
    if (kind_is_number(expression.type.kind) || expression.type.kind == KIND_NULL)
        return expression;
    if (expression.is_hex)
        return hex_number(parser, expression.constant);
    return expression_of(format(parser, "leat_real(%s)", as_digits(translator, expression)),
                         KIND_REAL);
}

struct expression as_real(struct translator *translator, struct expression expression)
{
    expression = as_number(translator, expression);
    if (expression.type.kind == KIND_REAL)
        return expression;
    return expression_of(format(translator->parser, "leat_real(%s)", expression.sql), KIND_REAL);
}

struct expression as_integer(struct translator *translator, struct expression expression)
{
    expression = as_inferred_for(translator, expression, (struct type){.kind = KIND_INTEGER});
    if (expression.type.kind <= KIND_INTEGER && !type_is_wide(&expression.type))
        return expression;
    return expression_of(
        format(translator->parser, "leat_integer(%s, 0)", as_digits(translator, expression)),
        KIND_INTEGER);
}

struct expression as_shown(struct translator *translator, struct expression expression)
{
    struct type type = expression.type;
    if (type.kind != KIND_DECIMAL || type.kept_scale <= type.scale)
        return expression;
    type.kept_scale = 0;
    type.is_padded = false;
    return (struct expression){
        format(translator->parser, "leat_round(%s, %u, 0)", expression.sql, type.scale),
        .type = type};
}

const char *as_condition(struct translator *translator, struct expression expression)
{
    struct parser *parser = translator->parser;
    if (expression.type.is_json)
        return format(parser, "(%s <> '0')",
                      collated(translator, as_normal(translator, expression)));
    if (expression.type.kind == KIND_DECIMAL || type_is_wide(&expression.type))
        return format(parser, "leat_sign(%s)", expression.sql);
    if (kind_is_temporal(expression.type.kind))
        return format(parser, "(ltrim(%s, '0-: ') <> '')", expression.sql);
    return as_number(translator, expression).sql;
}

/* ---- text, dates and times ---- */

struct expression as_text(struct translator *translator, struct expression expression)
{
    struct parser *parser = translator->parser;
    struct type type = expression.type;
    refuse_row(translator, expression);
    if (kind_has_collation(type.kind) && type.collation == COLLATION_BYTES)
        return expression_of(format(parser, "CAST(%s AS BLOB)", expression.sql), KIND_BLOB);
    if (!kind_is_number(type.kind) && type.kind != KIND_DATETIME && type.kind != KIND_TIME) {
        expression.type = (struct type){.kind = type.kind == KIND_BLOB ? KIND_BLOB : KIND_TEXT};
        if (kind_has_collation(type.kind)) {
            expression.type.collation = type.collation;
            expression.type.strength = type.strength;
        }
        expression.is_hex = false;
        expression.untyped = NULL;
        return expression;
    }
    if (type_is(&type, FIELD_BIT))
        parser_refuse(parser, "a BIT value as text");
    unsigned form = type.is_fixed                 ? TEXT_FIXED
                    : type_is(&type, FIELD_FLOAT) ? TEXT_FLOAT
                    : type_is(&type, FIELD_YEAR)  ? TEXT_YEAR
                                                  : TEXT_PLAIN;
    return (struct expression){
        format(parser, "leat_text(%s, %u, %u, %u)", expression.sql, type.kind, type.scale, form),
        .type = {KIND_TEXT, .collation = translator->collation}};
}

struct expression as_weaker(struct translator *translator, struct expression expression,
                            struct type other)
{
    const struct value *bytes = expression.constant;
    size_t count;
    if (expression.type.kind != KIND_BLOB || !bytes || !kind_has_collation(other.kind) ||
        other.strength == STRENGTH_LITERAL ||
        (!collation_is_latin1(other.collation) && !text_count(bytes->bytes, bytes->length, &count)))
        return expression;
    return expression_of(as_decoded(translator, expression.sql, other.collation), KIND_TEXT);
}

const char *as_decoded(struct translator *translator, const char *bytes, enum collation collation)
{
    return format(translator->parser,
                  collation_is_latin1(collation) ? "leat_from_latin1(%s)" : "CAST(%s AS TEXT)",
                  bytes);
}

struct expression as_encoded(struct translator *translator, struct expression text)
{
    if (text.type.kind != KIND_TEXT || !collation_is_latin1(text.type.collation))
        return text;
    return expression_of(format(translator->parser, "leat_to_latin1(%s)", text.sql), KIND_BLOB);
}

void check_charset(struct translator *translator, struct expression text, struct type type)
{
    const struct value *value = text.constant;
    if (value && value->type == VALUE_TEXT && type.strength != STRENGTH_LITERAL &&
        !text_fits(collations[type.collation].charset, value->bytes, value->length))
        parser_fail(translator->parser, ER_COLLATIONS,
                    "Illegal mix of collations: a text has characters that %s lacks",
                    collation_charset(type.collation)->name);
}

/* The digits of a second that MySQL expects in a value. */
static unsigned temporal_scale(struct expression expression)
{
    const struct value *text = expression.constant;
    if (expression.type.kind != KIND_TEXT && expression.type.kind != KIND_BLOB &&
        expression.type.kind != KIND_REAL)
        return expression.type.scale < 6 ? expression.type.scale : 6;
    if (!text || text->type < VALUE_TEXT)
        return 6;
    const char *point = text->length > 8 ? memrchr(text->bytes + 6, '.', text->length - 6) : NULL;
    size_t count = point && memchr(text->bytes, ':', text->length)
                       ? (size_t)(text->bytes + text->length - point - 1)
                       : 0;
    return count < 6 ? (unsigned)count : 6;
}

const char *as_date_text(struct translator *translator, struct expression expression)
{
    const char *sql = as_text(translator, expression).sql;
    /* The number 0 is a zero date, but the text '0' is too short for one. */
    return kind_is_number(expression.type.kind) ? format(translator->parser, "(%s || '    ')", sql)
                                                : sql;
}

struct expression as_temporal(struct translator *translator, struct expression expression,
                              enum kind kind)
{
    enum kind from = expression.type.kind;
    if (from == kind)
        return as_unmarked(translator, expression);
    if (from == KIND_TIME) /* of today */
        expression.sql = format(
            translator->parser, "leat_add_time(substr(%s, 1, 10), leat_clock_micros(%s), 0, 1)",
            as_local(translator, expression_now(translator, KIND_DATETIME, 0)).sql, expression.sql);
    if (expression.type.is_json)
        expression.sql = format(translator->parser, "leat_doc_unquote(%s)",
                                as_normal(translator, expression).sql);
    struct expression converted = expression_of(format(translator->parser, "leat_temporal(%s, %u)",
                                                       kind_is_number(from) || from == KIND_ROW
                                                           ? as_date_text(translator, expression)
                                                           : expression.sql,
                                                       kind),
                                                kind);
    /* These keep a zero date in every SQL mode. */
    if (from == KIND_DATE && kind == KIND_DATETIME)
        converted.sql =
            format(translator->parser, "substr(%s || ' 00:00:00', 1, 19)", expression.sql);
    else if (from == KIND_DATETIME)
        converted.sql =
            format(translator->parser, kind == KIND_DATE ? "substr(%s, 1, 10)" : "substr(%s, 12)",
                   expression.sql);
    converted.type.scale = kind == KIND_DATE ? 0 : temporal_scale(expression);
    return converted;
}

/* ---- mixed types ---- */

static uint32_t larger(uint32_t left, uint32_t right)
{
    return left > right ? left : right;
}

static void merge_numbers(struct type *merged, const struct type *left, const struct type *right)
{
    bool are_integers = merged->kind == KIND_INTEGER;
    merged->is_unsigned = are_integers && left->is_unsigned && right->is_unsigned;
    if (are_integers && !merged->is_unsigned && (type_is_wide(left) || type_is_wide(right)))
        merged->kind = KIND_DECIMAL;
    if (merged->kind == KIND_REAL) {
        merged->is_fixed = (left->kind != KIND_REAL || left->is_fixed) &&
                           (right->kind != KIND_REAL || right->is_fixed);
        if (type_is(left, FIELD_FLOAT) && type_is(right, FIELD_FLOAT))
            merged->declared = left->declared;
        return;
    }

    merged->is_padded = left->is_padded || right->is_padded;
    merged->kept_scale = larger(type_kept_scale(left), type_kept_scale(right));
    merged->length = larger(type_whole_digits(left), type_whole_digits(right)) + merged->scale;
}

/* Of two equally strong collations, the one with more characters applies, and then a binary one. */
static bool prevails(const struct type *type, const struct type *other)
{
    enum charset mine = collations[type->collation].charset,
                 theirs = collations[other->collation].charset;
    if (type->strength != other->strength)
        return type->strength > other->strength;
    return mine != theirs ? mine < theirs : collation_is_binary(type->collation);
}

static void merge_collations(struct type *merged, const struct type *left, const struct type *right)
{
    const struct type *stronger = left;
    if (!kind_has_collation(left->kind) ||
        (kind_has_collation(right->kind) && prevails(right, left)))
        stronger = right;
    if (!kind_has_collation(stronger->kind))
        return;
    merged->collation = stronger->collation;
    merged->strength = stronger->strength;
    merged->is_json = left->is_json && right->is_json;
    merged->is_verbatim = merged->is_json && (left->is_verbatim || right->is_verbatim);
}

struct type type_merge(struct type left, struct type right)
{
    if (left.kind == KIND_NULL || right.kind == KIND_NULL) {
        struct type known = left.kind == KIND_NULL ? right : left;
        if (known.kind == KIND_ENUM)
            known =
                (struct type){KIND_TEXT, .collation = known.collation, .strength = known.strength};
        return known;
    }
    left = type_as_operand(left);
    right = type_as_operand(right);
    struct type merged = {.kind = left.kind > right.kind ? left.kind : right.kind,
                          .scale = larger(left.scale, right.scale)};
    bool are_dates = kind_is_temporal(left.kind) && kind_is_temporal(right.kind);
    if (are_dates && left.kind != right.kind)
        merged.kind = KIND_DATETIME;
    if (left.kind == KIND_BLOB || right.kind == KIND_BLOB)
        merged.kind = KIND_BLOB;
    else if (merged.kind == KIND_ENUM ||
             (left.kind != right.kind && !kind_is_number(merged.kind) && !are_dates))
        merged.kind = KIND_TEXT;
    if (kind_is_number(merged.kind))
        merge_numbers(&merged, &left, &right);
    else if (merged.kind == KIND_TEXT)
        merge_collations(&merged, &left, &right);
    if (merged.kind == KIND_TEXT || merged.kind == KIND_BLOB)
        merged.scale = 0;
    return merged;
}

const char *as_type(struct translator *translator, struct expression expression, struct type type)
{
    struct parser *parser = translator->parser;
    refuse_row(translator, expression);
    expression = as_inferred_for(translator, expression, type);
    if (type.kind == KIND_DATETIME && !type_is(&type, FIELD_TIMESTAMP))
        expression = as_unmarked(translator, expression);
    if (type.is_verbatim && expression.type.is_json)
        return expression.sql;
    if (type.is_json)
        return as_json_document(translator, expression).sql;
    if (type.kind == KIND_TEXT)
        check_charset(translator, expression, type);
    if (expression.type.kind == type.kind || expression.type.kind == KIND_NULL)
        return expression.sql;
    if (type.kind == KIND_INTEGER)
        return format(parser, "leat_integer(%s, %u)", as_digits(translator, expression),
                      type.is_unsigned ? CAST_UNSIGNED : CAST_SIGNED);
    if (type.kind == KIND_DECIMAL)
        return format(parser, "leat_decimal(%s)", as_digits(translator, expression));
    if (type.kind == KIND_REAL)
        return as_real(translator, expression).sql;
    if (kind_is_temporal(type.kind))
        return as_temporal(translator, expression, type.kind).sql;
    struct expression text = as_text(translator, expression);
    return type.kind == KIND_BLOB
               ? format(parser, "CAST(%s AS BLOB)", as_encoded(translator, text).sql)
               : text.sql;
}

const char *in_collation(struct translator *translator, struct expression text,
                         enum collation collation)
{
    /* SQLite joins `a = x OR a = y` into one IN, also if their collations differ. */
    if (!text.column || strcmp(collations[text.column->type.collation].sqlite_name,
                               collations[collation].sqlite_name) == 0)
        return text.sql;
    return format(translator->parser, "(+%s)", text.sql);
}

const char *collated(struct translator *translator, struct expression expression)
{
    if (!kind_has_collation(expression.type.kind))
        return expression.sql;
    return format(translator->parser, "(%s COLLATE %s)", expression.sql,
                  expression.type.is_json && !expression.type.is_verbatim
                      ? "leat_doc"
                      : collations[expression.type.collation].sqlite_name);
}
