/* SPDX-License-Identifier: Apache-2.0
 *
 * Runs the programs of leat_calculate and leat_scaled, which dialect/arithmetic.c describes.
 */
#include <ctype.h>
#include <math.h>
#include <string.h>

#include "functions/function.h"

struct operand {
    struct value value;
    int scale; /* of an exact number: its digits after the point, with trailing zeros */
};

static struct value out_of_range(const struct call *call, const char *type)
{
    fault_set(&call->engine->fault, ER_OVERFLOW, "%s value is out of range", type);
    return NULL_VALUE;
}

struct value checked_integer(const struct call *call, wide_int integer, bool is_unsigned,
                             char *room)
{
    return wide_fits(integer, is_unsigned)
               ? wide_value(integer, room)
               : out_of_range(call, is_unsigned ? "BIGINT UNSIGNED" : "BIGINT");
}

struct value checked_real(const struct call *call, double real)
{
    return isfinite(real) ? value_real(real) : out_of_range(call, "DOUBLE");
}

static struct value division_by_zero(const struct call *call)
{
    return call_warn(call, ER_DIVISION, "Division by 0");
}

static struct value calculate_real(const struct call *call, char symbol, double a, double b)
{
    if ((symbol == '/' || symbol == '%') && b == 0)
        return division_by_zero(call);
    return checked_real(call, symbol == '+'   ? a + b
                              : symbol == '-' ? a - b
                              : symbol == '*' ? a * b
                              : symbol == '/' ? a / b
                                              : fmod(a, b));
}

static struct value calculate_integer(const struct call *call, const char *step, wide_int a,
                                      wide_int b, char *room)
{
    uint64_t bits = (uint64_t)a, other = (uint64_t)b;
    wide_int result;
    switch (*step) {
    case '+':
    case '-':
        result = *step == '+' ? a + b : a - b;
        break;
    case '*':
        if (__builtin_mul_overflow(a, b, &result))
            result = (wide_int)UINT64_MAX + 1;
        break;
    case 'q':
    case '%':
        if (b == 0)
            return division_by_zero(call);
        result = *step == 'q' ? a / b : a % b;
        break;
    case '<':
    case '>':
        result = other >= 64 ? 0 : *step == '<' ? bits << other : bits >> other;
        break;
    default:
        result = *step == '&' ? bits & other : *step == '|' ? bits | other : bits ^ other;
    }
    return checked_integer(call, result, step[1] == 'u', room);
}

static int compare_digits(const struct digits *a, const struct digits *b)
{
    char left[SCALAR_TEXT_BYTES], right[SCALAR_TEXT_BYTES];
    size_t left_length = digits_key(a, left).length, right_length = digits_key(b, right).length;
    int order = memcmp(left, right, left_length < right_length ? left_length : right_length);
    return order ? order : (left_length > right_length) - (left_length < right_length);
}

/* MySQL's shortcuts for a zero result drop its scale. `a` is the left operand. */
static int result_scale(char symbol, const struct digits *a, int left, int right, bool is_zero)
{
    int larger = left > right ? left : right;
    switch (symbol) {
    case '*':
        return is_zero ? 0 : left + right;
    case '/':
        return a->count == 0 ? 0 : (int)quotient_scale((unsigned)left, (unsigned)right);
    case '%':
        return a->count == 0 ? 0 : larger;
    default:
        return is_zero && (symbol == '-' || a->count > 0) ? 0 : larger;
    }
}

static struct operand calculate_exact(const struct call *call, const char *step,
                                      const struct operand *left, const struct operand *right,
                                      char *room)
{
    struct digits a, b;
    char symbol = *step;
    digits_of(&left->value, &a);
    digits_of(&right->value, &b);
    if (symbol == 'n' || symbol == 'a') {
        b.is_negative = symbol == 'n' && !b.is_negative && b.count > 0;
        return (struct operand){digits_key(&b, room), right->scale};
    }
    if (symbol == 'g' || symbol == 'l') {
        bool is_right = symbol == 'g' ? compare_digits(&b, &a) > 0 : compare_digits(&b, &a) < 0;
        return (struct operand){digits_key(is_right ? &b : &a, room),
                                is_right ? right->scale : left->scale};
    }
    if (strchr("/%q", symbol) && b.count == 0)
        return (struct operand){.value = division_by_zero(call)};
    if (symbol == '*' && product_is_inexact(&a, left->scale, &b, right->scale))
        return (struct operand){
            .value = call_fail(call, ER_OVERFLOW,
                               "DECIMAL value is out of range: a product needs more than 81 "
                               "digits. Give a factor fewer digits with ROUND")};
    struct digits result = a;
    if (!digits_calculate(&result, symbol == 'q' ? '/' : symbol, &b,
                          symbol == '/' ? result_scale('/', &a, left->scale, right->scale, false)
                                        : 0))
        return (struct operand){.value = out_of_range(call, "DECIMAL")};
    if (symbol == 'q')
        return (struct operand){
            .value = checked_integer(call, digits_wide(&result), step[1] == 'u', room)};
    int scale = result_scale(symbol, &a, left->scale, right->scale, result.count == 0);
    return (struct operand){digits_key(&result, room),
                            scale < digits_room(&result) ? scale : digits_room(&result)};
}

/* A step with one operand has 0 on its left. */
static struct operand calculate(const struct call *call, const char *step,
                                const struct operand *left, const struct operand *right, char *room)
{
    const struct value *a = &left->value, *b = &right->value;
    const char plain[] = {*step == 'n' ? '-' : *step, step[1]};
    if (a->type == VALUE_NULL || b->type == VALUE_NULL)
        return (struct operand){.value = NULL_VALUE};
    if (step[1] == 'r')
        return (struct operand){.value = calculate_real(call, plain[0], real_of(a), real_of(b))};
    if (step[1] != 'd' && (*step != 'q' || (a->type == VALUE_INTEGER && b->type == VALUE_INTEGER)))
        return (struct operand){.value =
                                    calculate_integer(call, plain, wide_of(a), wide_of(b), room)};
    return calculate_exact(call, step, left, right, room);
}

/* Reads the digits after a step. */
static int take_scale(const char **step, const char *end)
{
    int scale = 0;
    for (; *step < end && isdigit((uint8_t)**step); ++*step)
        scale = (scale * 10 + **step - '0') % 100;
    return scale;
}

static struct operand run_program(const struct call *call)
{
    static const struct operand zero = {.value.type = VALUE_INTEGER};
    const char *at = call->arguments[0].bytes, *end = at + call->arguments[0].length;
    char *rooms = (char *)buffer_extend(call->scratch, (size_t)call->count * SCALAR_TEXT_BYTES);
    struct operand stack[ARGUMENTS_MAX];
    int depth = 0, next = 1;
    while (at < end && !call->engine->fault.code) {
        const char *step = at;
        bool is_unary = *step == 'n' || *step == 'a';
        if (*step == 'v' ? next == call->count : depth < 2 - is_unary || end - at < 2)
            break;
        at += *step == 'v' ? 1 : 2;
        int scale = take_scale(&at, end);
        if (*step == 'v') {
            struct value value = call->arguments[next++];
            const char *point =
                value.type == VALUE_TEXT ? memchr(value.bytes, '.', value.length) : NULL;
            stack[depth++] = (struct operand){
                value, point ? (int)(value.bytes + value.length - point - 1) : scale};
            continue;
        }
        depth -= !is_unary;
        /* NOLINTNEXTLINE(clang-analyzer-security.ArrayBound): the depth was checked above */
        struct operand *top = &stack[depth - 1];
        *top = calculate(call, step, is_unary ? &zero : top, is_unary ? top : top + 1,
                         rooms + depth * SCALAR_TEXT_BYTES);
    }
    return depth == 1 ? stack[0] : (struct operand){.value = NULL_VALUE};
}

static struct value run_calculate(const struct call *call)
{
    return run_program(call).value;
}

static struct value run_scaled(const struct call *call)
{
    struct operand result = run_program(call);
    struct digits digits;
    if (result.value.type == VALUE_NULL)
        return result.value;
    digits_of(&result.value, &digits);
    int scale =
        digits.count - digits.point > result.scale ? digits.count - digits.point : result.scale;
    char *text = call_room(call);
    return value_bytes(VALUE_TEXT, text, digits_format(&digits, scale, text));
}

const struct function calculate_functions[] = {
    {"leat_calculate", -1, PURE | TAKES_NULL, run_calculate},
    {"leat_scaled", -1, PURE | TAKES_NULL, run_scaled},
    {0},
};
