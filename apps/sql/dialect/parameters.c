/* SPDX-License-Identifier: Apache-2.0
 *
 * Gives a number that is bound as text the type of its context, as MySQL does.
 *
 * A parameter is *untyped*, and so is an operation on untyped operands alone, such as `? * ?`. The
 * translator meets it before its context. It first takes the values as they were bound, and keeps
 * the operation. A numeric context then builds it again from numbers.
 */
#include <assert.h>
#include <string.h>

#include "dialect/translate.h"

#define HEIGHT_MAX 1100u /* of the recursion; more than the operators in a row */

enum context { CONTEXT_SIGNED, CONTEXT_UNSIGNED, CONTEXT_DECIMAL, CONTEXT_REAL, CONTEXT_COUNT };

struct untyped {
    const char *sql;            /* it is valid while this is the expression's */
    struct operation operation; /* without `build`: a parameter */
    unsigned height;
    bool has_text;
    const struct expression *inferred[CONTEXT_COUNT]; /* so that each has one text */
};

static bool is_untyped(const struct expression *expression)
{
    return expression->untyped && expression->untyped->sql == expression->sql;
}

static void *copy_of(struct parser *parser, const void *data, size_t bytes)
{
    return memcpy(parser_allocate(parser, bytes), data, bytes);
}

struct expression expression_untyped(struct translator *translator, struct value value)
{
    struct expression result = expression_parameter(translator, value);
    struct untyped untyped = {result.sql,
                              .has_text = value.type == VALUE_TEXT || value.type == VALUE_BLOB};
    result.untyped = copy_of(translator->parser, &untyped, sizeof(untyped));
    return result;
}

static bool has_any(const struct value *text, const char *characters)
{
    for (size_t i = 0; i < text->length; i++)
        if (strchr(characters, text->bytes[i]))
            return true;
    return false;
}

static struct expression number_of(struct translator *translator, struct expression parameter,
                                   enum context context)
{
    struct value value = *parameter.constant;
    struct digits digits;
    if (!digits_parse(value.bytes, value.length, &digits))
        return parameter;
    if (context == CONTEXT_REAL || digits.point > (int)DECIMAL_DIGITS_MAX ||
        digits.point < -(int)DECIMAL_DIGITS_MAX)
        return expression_of(
            format(translator->parser, "leat_real(CAST(%s AS TEXT))", parameter.sql), KIND_REAL);
    /* MySQL takes a negative integer for a DECIMAL too. */
    if (context == CONTEXT_DECIMAL || has_any(&value, "-.eE") ||
        !wide_fits(digits_wide(&digits), context == CONTEXT_UNSIGNED)) {
        value.type = VALUE_DECIMAL;
        parameter = expression_parameter(translator, value);
        parameter.type.is_parameter = true;
        return parameter;
    }
    value.type = VALUE_UNSIGNED;
    if (context == CONTEXT_SIGNED)
        value = value_integer((int64_t)digits_wide(&digits));
    return expression_parameter(translator, value);
}

static struct expression build_in(struct translator *translator, struct operation operation,
                                  struct type type)
{
    struct arguments *operands = &operation.operands;
    operands->items =
        copy_of(translator->parser, operands->items, operands->count * sizeof(*operands->items));
    for (unsigned i = 0; i < operands->count; i++)
        operands->items[i] = as_inferred(translator, operands->items[i], type);
    return operation.build(translator, &operation);
}

struct expression as_inferred(struct translator *translator, struct expression expression,
                              struct type type)
{
    struct untyped *untyped = expression.untyped;
    if (!is_untyped(&expression) || !untyped->has_text || !kind_is_number(type.kind))
        return expression;
    enum context context = type.kind == KIND_REAL      ? CONTEXT_REAL
                           : type.kind == KIND_DECIMAL ? CONTEXT_DECIMAL
                           : type.is_unsigned          ? CONTEXT_UNSIGNED
                                                       : CONTEXT_SIGNED;
    if (!untyped->inferred[context]) {
        parser_pulse(translator->parser);
        expression = untyped->operation.build ? build_in(translator, untyped->operation, type)
                                              : number_of(translator, expression, context);
        expression.untyped = NULL;
        untyped->inferred[context] = copy_of(translator->parser, &expression, sizeof(expression));
    }
    return *untyped->inferred[context];
}

struct expression as_inferred_for(struct translator *translator, struct expression expression,
                                  struct type type)
{
    if (!is_untyped(&expression) || type_is(&type, FIELD_BIT) || type_is(&type, FIELD_YEAR))
        return expression;
    if (expression.constant && !(type.kind == KIND_INTEGER && has_any(expression.constant, ".eE")))
        return expression;
    return as_inferred(translator, expression, type);
}

struct type context_type(const struct expression *operands, unsigned count)
{
    struct type type = {0};
    for (const struct expression *operand = operands; operand < operands + count; operand++) {
        if (is_untyped(operand) || operand->type.kind == KIND_NULL)
            continue;
        if (type.kind == KIND_NULL || !kind_is_number(operand->type.kind))
            type = operand->type;
    }
    return type;
}

struct expression expression_operation(struct translator *translator, struct operation operation)
{
    struct parser *parser = translator->parser;
    const struct expression *items = operation.operands.items;
    unsigned count = operation.operands.count, untyped_count = 0;
    struct untyped untyped = {.operation = operation};
    assert(count > 0);
    for (const struct expression *item = items; item < items + count; item++) {
        if (!is_untyped(item))
            continue;
        untyped_count++;
        untyped.has_text |= item->untyped->has_text;
        if (item->untyped->height >= untyped.height)
            untyped.height = item->untyped->height + 1;
    }
    if (untyped_count < count)
        return untyped.has_text ? build_in(translator, operation, context_type(items, count))
                                : operation.build(translator, &operation);
    if (untyped.has_text && untyped.height > HEIGHT_MAX)
        parser_refuse(parser, "this many operations on parameters alone");
    struct expression result = operation.build(translator, &operation);
    untyped.sql = result.sql;
    untyped.operation.operands.items = copy_of(parser, items, count * sizeof(*items));
    result.untyped = copy_of(parser, &untyped, sizeof(untyped));
    return result;
}
