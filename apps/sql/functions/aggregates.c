/* SPDX-License-Identifier: Apache-2.0
 *
 * The aggregates: exact sums and averages, variances, bits, GROUP_CONCAT, and the value of a
 * scalar subquery.
 */
#include <sqlite3.h>
#include <stdlib.h>
#include <string.h>

#include "common/settings.h"
#include "functions/json.h"

#define COMPARISONS_PER_PULSE 4096u

/* The aggregate leat_single is the value of a subquery's only row. */
static void single_step(sqlite3_context *context, int count, sqlite3_value **values)
{
    struct engine *engine = sqlite3_user_data(context);
    sqlite3_value **kept = sqlite3_aggregate_context(context, sizeof(void *));
    (void)count;
    if (kept && *kept) {
        fault_set(&engine->fault, ER_SUBQUERY_ROWS, "Subquery returns more than 1 row");
        sqlite3_result_error(context, engine->fault.text, -1);
    } else if (!kept || !(*kept = sqlite3_value_dup(values[0]))) {
        sqlite3_result_error_nomem(context);
    }
}

static void single_end(sqlite3_context *context)
{
    sqlite3_value **kept = sqlite3_aggregate_context(context, 0);
    if (kept && *kept) {
        sqlite3_result_value(context, *kept);
        sqlite3_value_free(*kept);
    }
}

/* ---- leat_sum and leat_avg ---- */

struct total {
    int64_t count;
    int64_t integers; /* the part of the sum that needs no digits */
    struct digits rest;
};

static void add_digits(sqlite3_context *context, struct digits *sum, char symbol,
                       const struct digits *other)
{
    struct engine *engine = sqlite3_user_data(context);
    if (digits_calculate(sum, symbol, other, WORKING_DIGITS))
        return;
    fault_set(&engine->fault, ER_OVERFLOW, "DECIMAL value is out of range");
    call_return(context, engine, NULL_VALUE);
}

static void total_change(sqlite3_context *context, sqlite3_value *argument, int sign)
{
    struct total *total = sqlite3_aggregate_context(context, sizeof(*total));
    struct value value = value_of_sqlite(argument);
    struct digits digits;
    if (!total) {
        sqlite3_result_error_nomem(context);
        return;
    }
    if (value.type == VALUE_NULL)
        return;
    total->count += sign;
    wide_int sum = total->integers + (wide_int)value.integer * sign;
    if (value.type == VALUE_INTEGER && wide_fits(sum, false)) {
        total->integers = (int64_t)sum;
        return;
    }
    digits_of(&value, &digits);
    add_digits(context, &total->rest, sign > 0 ? '+' : '-', &digits);
}

static void total_step(sqlite3_context *context, int count, sqlite3_value **values)
{
    (void)count;
    total_change(context, values[0], 1);
}

static void total_undo(sqlite3_context *context, int count, sqlite3_value **values)
{
    (void)count;
    total_change(context, values[0], -1);
}

static void total_result(sqlite3_context *context, bool divides)
{
    const struct total *total = sqlite3_aggregate_context(context, 0);
    struct digits sum, count;
    char room[SCALAR_TEXT_BYTES];
    if (!total || total->count == 0)
        return;
    digits_of_wide(total->integers, &sum);
    digits_of_wide(total->count, &count);
    add_digits(context, &sum, '+', &total->rest);
    if (divides)
        add_digits(context, &sum, '/', &count);
    call_return(context, sqlite3_user_data(context), digits_key(&sum, room));
}

static void sum_result(sqlite3_context *context)
{
    total_result(context, false);
}

static void average_result(sqlite3_context *context)
{
    total_result(context, true);
}

/* ---- leat_variance(double, is_sample), by Welford's method as in MySQL ---- */

struct variance {
    int64_t count, is_sample;
    double mean, squares;
};

static void variance_step(sqlite3_context *context, int count, sqlite3_value **values)
{
    struct variance *variance = sqlite3_aggregate_context(context, sizeof(*variance));
    (void)count;
    if (!variance) {
        sqlite3_result_error_nomem(context);
    } else if (sqlite3_value_type(values[0]) != SQLITE_NULL) {
        double real = sqlite3_value_double(values[0]), distance = real - variance->mean;
        variance->mean += distance / (double)++variance->count;
        variance->squares += distance * (real - variance->mean);
        variance->is_sample = sqlite3_value_int(values[1]);
    }
}

static void variance_end(sqlite3_context *context)
{
    const struct variance *variance = sqlite3_aggregate_context(context, 0);
    if (variance && variance->count > variance->is_sample)
        sqlite3_result_double(context,
                              variance->squares / (double)(variance->count - variance->is_sample));
}

/* ---- leat_bits(integer, is_xor): the OR or the XOR of all, as a signed number ---- */

static void bits_step(sqlite3_context *context, int count, sqlite3_value **values)
{
    uint64_t *bits = sqlite3_aggregate_context(context, sizeof(*bits));
    struct value value = value_of_sqlite(values[0]);
    (void)count;
    if (!bits) {
        sqlite3_result_error_nomem(context);
    } else if (value.type != VALUE_NULL) {
        uint64_t more = (uint64_t)wide_of(&value);
        *bits = sqlite3_value_int(values[1]) ? *bits ^ more : *bits | more;
    }
}

static void bits_end(sqlite3_context *context)
{
    const uint64_t *bits = sqlite3_aggregate_context(context, 0);
    sqlite3_result_int64(context, bits ? (int64_t)*bits : 0);
}

/* ---- leat_concat, whose arguments dialect/calls.c describes ---- */

/* Its memory is SQLite's, which counts towards the statement's limit. */
struct list {
    sqlite3_value **cells; /* the modes, the separator, and then each row's value and keys */
    size_t count, capacity, width;
};

struct sorting {
    struct engine *engine;
    const struct list *list;
    size_t first, end; /* the cells of a row that are compared */
    unsigned comparisons;
};

static void concat_step(sqlite3_context *context, int count, sqlite3_value **values)
{
    struct list *list = sqlite3_aggregate_context(context, sizeof(*list));
    if (sqlite3_value_type(values[2]) == SQLITE_NULL)
        return;
    if (list && list->count + (size_t)count > list->capacity) {
        size_t capacity = 2 * list->count + (size_t)count;
        void *cells = sqlite3_realloc64(list->cells, capacity * sizeof(void *));
        if (cells)
            *list = (struct list){cells, list->count, capacity, (size_t)count - 2};
    }
    bool has_room = list && list->count + (size_t)count <= list->capacity;
    for (int i = has_room && list->count ? 2 : 0; has_room && i < count; i++)
        has_room = (list->cells[list->count++] = sqlite3_value_dup(values[i])) != NULL;
    if (!has_room)
        sqlite3_result_error_nomem(context);
}

static int compare_values(struct value a, struct value b, enum collation collation)
{
    if (a.type != b.type)
        return a.type < b.type ? -1 : 1;
    if (a.type < VALUE_TEXT)
        return a.type == VALUE_REAL ? (a.real > b.real) - (a.real < b.real)
                                    : (a.integer > b.integer) - (a.integer < b.integer);
    if (collation == COLLATION_COUNT)
        return json_order(json_of(&a), json_of(&b));
    if (a.type == VALUE_TEXT)
        return text_compare(collation, a.bytes, a.length, b.bytes, b.length);
    int order = memcmp(a.bytes, b.bytes, a.length < b.length ? a.length : b.length);
    return order ? order : (a.length > b.length) - (a.length < b.length);
}

static int compare_cells(struct sorting *sorting, size_t left, size_t right)
{
    sqlite3_value **cells = sorting->list->cells;
    const char *modes = value_of_sqlite(cells[0]).bytes;
    if (++sorting->comparisons % COMPARISONS_PER_PULSE == 0)
        engine_pulse(sorting->engine);
    for (size_t i = sorting->first; i < sorting->end; i++) {
        int order =
            compare_values(value_of_sqlite(cells[left + i]), value_of_sqlite(cells[right + i]),
                           (enum collation)(modes[2 * i] - '0'));
        if (order)
            return (order < 0) == (i > 0 && modes[2 * i + 1] == 'd') ? 1 : -1;
    }
    return 0;
}

static int compare_rows(const void *left, const void *right, void *sorting)
{
    size_t a = *(const size_t *)left, b = *(const size_t *)right;
    int order = compare_cells(sorting, a, b);
    return order ? order : (a > b) - (a < b);
}

static struct value concatenate(struct engine *engine, const struct list *list)
{
    size_t count = (list->count - 2) / list->width, kept = count,
           *rows = memory_zeroed(count * sizeof(*rows));
    struct sorting sorting = {engine, list, .end = 1};
    struct value separator = value_of_sqlite(list->cells[1]);
    for (size_t i = 0; i < count; i++)
        rows[i] = 2 + i * list->width;
    if (value_of_sqlite(list->cells[0]).bytes[1] == 'd') {
        qsort_r(rows, count, sizeof(*rows), compare_rows, &sorting);
        kept = 1;
        for (size_t i = 1; i < count; i++)
            if (compare_cells(&sorting, rows[kept - 1], rows[i]) != 0)
                rows[kept++] = rows[i];
    }
    sorting = (struct sorting){engine, list, .first = 1, .end = list->width};
    if (list->width > 1)
        qsort_r(rows, kept, sizeof(*rows), compare_rows, &sorting);
    engine->scratch.length = 0;
    for (size_t i = 0; i < kept && engine->scratch.length <= settings.packet_bytes; i++) {
        struct value value = value_of_sqlite(list->cells[rows[i]]);
        buffer_add(&engine->scratch, separator.bytes, i ? separator.length : 0);
        buffer_add(&engine->scratch, value.bytes, value.length);
    }
    free(rows);
    return value_bytes(value_of_sqlite(list->cells[2]).type, engine->scratch.bytes,
                       engine->scratch.length);
}

static void concat_end(sqlite3_context *context)
{
    struct engine *engine = sqlite3_user_data(context);
    struct list *list = sqlite3_aggregate_context(context, 0);
    if (!list)
        return;
    if (list->count > 2 && list->cells[list->count - 1] && !engine->fault.code)
        call_return(context, engine, concatenate(engine, list));
    for (size_t i = 0; i < list->count; i++)
        sqlite3_value_free(list->cells[i]);
    sqlite3_free(list->cells);
}

bool aggregates_register(struct engine *engine)
{
    sqlite3 *sqlite = engine->sqlite;
    return (sqlite3_create_function(sqlite, "leat_single", 1, SQLITE_UTF8, engine, NULL,
                                    single_step, single_end) |
            sqlite3_create_function(sqlite, "leat_variance", 2, SQLITE_UTF8, engine, NULL,
                                    variance_step, variance_end) |
            sqlite3_create_function(sqlite, "leat_bits", 2, SQLITE_UTF8, engine, NULL, bits_step,
                                    bits_end) |
            sqlite3_create_function(sqlite, "leat_concat", -1, SQLITE_UTF8, engine, NULL,
                                    concat_step, concat_end) |
            sqlite3_create_window_function(sqlite, "leat_sum", 1, SQLITE_UTF8, engine, total_step,
                                           sum_result, sum_result, total_undo, NULL) |
            sqlite3_create_window_function(sqlite, "leat_avg", 1, SQLITE_UTF8, engine, total_step,
                                           average_result, average_result, total_undo, NULL)) ==
           SQLITE_OK;
}
