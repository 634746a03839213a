/* SPDX-License-Identifier: Apache-2.0
 *
 * Arithmetic and rounding, with MySQL's result types.
 *
 * A calculation is one call of leat_calculate, whose first argument is a program in postfix order.
 * "v" takes the next argument. Any other step is an operator and its mode: "i" for a signed and "u"
 * for an unsigned BIGINT, "d" for a DECIMAL and "r" for a DOUBLE. The operators are + - * / % & |
 * ^, "q" for DIV, "<" and ">" for shifts, "g" and "l" for GREATEST and LEAST, "n" for negation and
 * "a" for ABS.
 *
 * MySQL's quotient has more digits the more its operands have, counting trailing zeros. That count,
 * the scale, belongs to a value and not to its type. Two digits after "v" give the scale of a key.
 * leat_scaled runs the same programs, and returns text with the result's trailing zeros.
 */
#include <string.h>

#include "dialect/translate.h"

#define OPERANDS_MAX 48u /* of each side; a function takes 100 arguments */

static uint32_t at_most(uint32_t number, uint32_t max)
{
    return number < max ? number : max;
}

static const struct flat *valid_flat(struct expression expression)
{
    return expression.flat && expression.flat->sql == expression.sql ? expression.flat : NULL;
}

bool has_scale_of(struct expression number, struct type type)
{
    const struct flat *flat = valid_flat(number);
    if (number.type.kind == KIND_DECIMAL && flat && (flat->program || flat->scaled))
        return false;
    return number.type.kind == KIND_NULL || type_kept_scale(&number.type) == type_kept_scale(&type);
}

static struct flat single_operand(struct parser *parser, struct expression operand)
{
    unsigned scale = operand.type.kind == KIND_DECIMAL ? type_kept_scale(&operand.type) : 0;
    return (struct flat){.program = scale ? format(parser, "v%u%u", scale / 10, scale % 10) : "v",
                         .parts = operand.sql,
                         .count = 1};
}

struct expression as_scaled(struct translator *translator, struct expression number)
{
    const struct flat *flat = valid_flat(number);
    struct expression scaled = expression_of(number.sql, KIND_DECIMAL);
    if (number.type.kind != KIND_DECIMAL)
        return scaled;
    if (flat && flat->scaled) {
        scaled.flat = flat->scaled;
        scaled.sql = flat->scaled->sql;
        return scaled;
    }
    struct flat call = flat && flat->program ? *flat : single_operand(translator->parser, number);
    scaled.sql = format(translator->parser, "leat_scaled('%s', %s)", call.program, call.parts);
    return scaled;
}

static struct flat flat_of(struct translator *translator, struct expression operand, enum kind mode)
{
    const struct flat *flat = valid_flat(operand);
    if (flat && flat->program && flat->count <= OPERANDS_MAX)
        return *flat;
    if (mode == KIND_DECIMAL && !has_scale_of(operand, operand.type))
        operand = as_scaled(translator, operand);
    return single_operand(translator->parser, operand);
}

struct expression expression_step(struct translator *translator, char symbol, struct type type,
                                  struct expression left, const struct expression *right)
{
    struct parser *parser = translator->parser;
    struct flat first = flat_of(translator, left, type.kind),
                second = right ? flat_of(translator, *right, type.kind) : (struct flat){0};
    struct flat *flat = parser_allocate(parser, sizeof(*flat));
    char step[3] = {symbol, type.kind == KIND_REAL      ? 'r'
                            : type.kind == KIND_DECIMAL ? 'd'
                            : type.is_unsigned          ? 'u'
                                                        : 'i'};
    flat->program = format(parser, "%s%s%s", first.program, second.program, step);
    flat->parts = right ? format(parser, "%s, %s", first.parts, second.parts) : first.parts;
    flat->count = first.count + second.count;
    flat->sql = format(parser, "leat_calculate('%s', %s)", flat->program, flat->parts);
    return (struct expression){flat->sql, type, .flat = flat};
}

static struct type exact_type(char symbol, const struct type *left, const struct type *right)
{
    struct type merged = type_merge(*left, *right),
                type = {KIND_DECIMAL, .scale = merged.scale, .kept_scale = merged.kept_scale,
                        .is_padded = merged.is_padded};
    uint32_t a = type_whole_digits(left), b = type_whole_digits(right);
    uint32_t whole = (a > b ? a : b) + (symbol != '%');
    if (symbol == '*') {
        whole = a + b;
        type.scale = left->scale + right->scale;
        type.kept_scale = type_kept_scale(left) + type_kept_scale(right);
    } else if (symbol == '/') {
        whole = a + right->scale;
        type.scale = left->scale + 4;
        type.kept_scale = quotient_scale(type_kept_scale(left), type_kept_scale(right));
    }
    type.scale = at_most(type.scale, DECIMAL_SCALE_MAX);
    type.kept_scale = at_most(type.kept_scale, WORKING_DIGITS);
    type.length = at_most(whole, DECIMAL_DIGITS_MAX) + type.scale;
    if (symbol != '/' && left->kind <= KIND_INTEGER && right->kind <= KIND_INTEGER) {
        type.kind = KIND_INTEGER;
        type.is_unsigned = left->is_unsigned || (right->is_unsigned && symbol != '%');
        type.length = at_most(type.length, 20);
    }
    return type;
}

static struct expression build_arithmetic(struct translator *translator,
                                          const struct operation *operation)
{
    const char *symbol = operation->operands.name;
    struct expression left = operation->operands.items[0], right = operation->operands.items[1];
    char letter = word_in(symbol, "|DIV|") ? 'q' : word_in(symbol, "|MOD|") ? '%' : symbol[0];
    bool has_bytes = left.type.kind == KIND_BLOB && !left.is_hex;
    if (strchr("<>", letter) ? has_bytes
                             : strchr("&|^", letter) && left.type.kind == KIND_BLOB &&
                                   right.type.kind == KIND_BLOB && (has_bytes || !right.is_hex))
        parser_refuse(translator->parser, "bit operations on binary strings");
    if (strchr("&|^<>q", letter)) {
        bool is_unsigned = letter != 'q' || as_number(translator, left).type.is_unsigned ||
                           as_number(translator, right).type.is_unsigned;
        struct type exact = {.kind = letter == 'q' ? KIND_DECIMAL : KIND_INTEGER};
        left.sql = left.type.kind == KIND_INTEGER ? left.sql : as_type(translator, left, exact);
        right.sql = right.type.kind == KIND_INTEGER ? right.sql : as_type(translator, right, exact);
        return expression_step(translator, letter,
                               (struct type){KIND_INTEGER, .is_unsigned = is_unsigned}, left,
                               &right);
    }
    left = as_number(translator, left);
    right = as_number(translator, right);
    struct type merged = type_merge(left.type, right.type), type = {.kind = KIND_REAL};
    if (merged.kind != KIND_REAL) {
        type = exact_type(letter, &left.type, &right.type);
    } else if (merged.is_fixed) {
        type.scale = merged.scale + (letter == '/' ? 4 : 0);
        type.is_fixed = type.scale <= DECIMAL_SCALE_MAX;
    }
    return expression_step(translator, letter, type, left, &right);
}

struct expression expression_arithmetic(struct translator *translator, const char *symbol,
                                        struct expression left, struct expression right)
{
    struct operation operation = {build_arithmetic,
                                  .operands = {symbol, (struct expression[]){left, right}, 2}};
    /* A bit operation is an integer in every context. */
    return strchr("&|^<>", symbol[0]) ? build_arithmetic(translator, &operation)
                                      : expression_operation(translator, operation);
}

static struct expression build_negation(struct translator *translator,
                                        const struct operation *operation)
{
    struct expression operand = as_number(translator, operation->operands.items[0]);
    struct type from = operand.type,
                type = {from.kind == KIND_NULL ? KIND_REAL : from.kind, .scale = from.scale,
                        .kept_scale = from.kept_scale, .is_padded = from.is_padded,
                        .is_fixed = from.is_fixed};
    if (type.kind != KIND_REAL)
        type.length = type_whole_digits(&from) + from.scale;
    if (type.kind == KIND_INTEGER && operand.constant &&
        !wide_fits(-wide_of(operand.constant), false))
        type.kind = KIND_DECIMAL;
    return expression_step(translator, 'n', type, operand, NULL);
}

struct expression expression_negate(struct translator *translator, struct expression operand)
{
    return expression_operation(translator,
                                (struct operation){build_negation, .operands = {"-", &operand, 1}});
}

struct expression expression_round(struct translator *translator, struct expression number,
                                   const struct expression *scale, enum rounding rounding)
{
    struct parser *parser = translator->parser;
    if (rounding < ROUND_DOWN)
        number = as_inferred(translator, number, (struct type){.kind = KIND_DECIMAL});
    number = as_number(translator, number);
    struct type from = number.type,
                type = {from.kind, .is_unsigned = from.is_unsigned && from.kind == KIND_INTEGER};
    const char *digits = scale ? as_integer(translator, *scale).sql : "0";
    bool is_known = !scale || (scale->constant && scale->constant->type == VALUE_INTEGER);
    int64_t wanted = scale && is_known ? scale->constant->integer : 0;
    if (from.kind <= KIND_INTEGER) {
        if (!scale)
            return (struct expression){number.sql,
                                       .type = {from.kind, .length = type_whole_digits(&from),
                                                .is_unsigned = type.is_unsigned}};
        return (struct expression){format(parser, "leat_round_integer(%s, %s, %u, %u)", number.sql,
                                          digits, rounding, type.is_unsigned),
                                   .type = type};
    }
    type.scale = !is_known                    ? from.scale
                 : wanted < 0                 ? 0
                 : wanted > DECIMAL_SCALE_MAX ? DECIMAL_SCALE_MAX
                                              : (uint32_t)wanted;
    if (from.kind == KIND_DECIMAL) {
        type.scale = at_most(type.scale, from.scale);
        type.length = type_whole_digits(&from) + 1 + type.scale;
        digits = is_known && wanted <= type.scale
                     ? digits
                     : format(parser, "min(%s, %u)", digits, type.scale);
    }
    const char *sql = format(parser, "leat_round(%s, %s, %u)", number.sql, digits, rounding);
    if (from.kind == KIND_DECIMAL && rounding >= ROUND_DOWN && type.length < 19)
        return (struct expression){format(parser, "leat_integer(%s, 0)", sql),
                                   .type = {KIND_INTEGER, .length = type.length}};
    return (struct expression){sql, .type = type};
}
