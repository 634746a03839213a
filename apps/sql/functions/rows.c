/* SPDX-License-Identifier: Apache-2.0
 *
 * The SQL functions that store values in rows, or that act on the session.
 */
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "dialect/translate.h"
#include "functions/json.h"

/* Keeps the value for the message of a duplicate key. */
static void note_attempt(struct engine *engine, const struct table *table,
                         const struct column *column, const struct value *value)
{
    struct attempt *attempt = &engine->attempts[(size_t)(column - table->columns) % ATTEMPTS_MAX];
    engine->attempted = table;
    attempt->column = column;
    attempt->value = *value;
    attempt->value.bytes = attempt->bytes;
    if (value->length > sizeof(attempt->bytes))
        attempt->value.length = sizeof(attempt->bytes);
    if (value->type >= VALUE_TEXT && value->length)
        memcpy(attempt->bytes, value->bytes, attempt->value.length);
}

/* A BLOB is of the type JSON already, and stays as it is. A key compares texts, which releases
 * stored as they were given, so a column with a key keeps doing that. */
static struct value stored_json(const struct call *call, struct value value, bool is_indexed)
{
    char digits[SCALAR_TEXT_BYTES];
    struct value text = type_format(&(struct type){0}, &value, digits);
    json_normalize(call, json_of(&text), value.type == VALUE_BLOB ? JSON_STORED : JSON_INPUT,
                   call->scratch);
    if (call->engine->fault.code == ER_JSON)
        call->engine->fault.code = ER_JSON_COLUMN;
    return value.type == VALUE_BLOB || (is_indexed && value.type >= VALUE_TEXT)
               ? value_bytes(VALUE_TEXT, value.bytes, value.length)
               : call_result(call, VALUE_TEXT);
}

static struct value store(const struct call *call, const struct table *table)
{
    struct engine *engine = call->engine;
    const struct column *column = &table->columns[call->arguments[2].integer];
    struct value value = call->arguments[0];
    if (value.type != VALUE_NULL && column->type.is_json)
        value = stored_json(call, value, column_is_indexed(table, column));
    else if (engine->allows_zero_dates && kind_is_date(column->type.kind) && date_is_zero(&value))
        value = date_zero(column->type.kind, 0);
    else if (value.type != VALUE_NULL)
        type_convert(&column->type, column->name, &value, call->scratch, &engine->fault);
    else if (column->is_required)
        fault_set(&engine->fault, ER_NULL, "Column '%s' cannot be null", column->name);
    if (column->is_in_unique_key)
        note_attempt(engine, table, column, &value);
    return value;
}

static struct value run_store(const struct call *call)
{
    const struct engine *engine = call->engine;
    int64_t index = call->arguments[1].integer;
    return store(call, index < engine->schema.table_count ? &engine->schema.tables[index]
                                                          : engine->altered);
}

/* Stored definitions call it, so it takes the table's name. */
static struct value run_generated(const struct call *call)
{
    const struct table *table = call->engine->altered;
    char name[4 * NAME_LENGTH_MAX + 1];
    snprintf(name, sizeof(name), "%.*s", (int)call->arguments[1].length, call->arguments[1].bytes);
    if (!table || strcmp(table->name, name) != 0) /* a foreign key cascades */
        table = schema_find(&call->engine->schema, name);
    if (!table || (uint64_t)call->arguments[2].integer >= table->column_count)
        return call_fail(call, ER_STORAGE, "A generated column has no definition");
    return store(call, table);
}

static struct value run_assign(const struct call *call)
{
    call->engine->effects.row_differs |= !value_is_same(call->arguments, call->arguments + 1);
    return call->arguments[0];
}

/* The new value of a column that a foreign key refers to. SQLite overlooks a change that the
 * collation ignores, and cascades a value without converting it. */
static struct value run_referred(const struct call *call)
{
    const struct value *old = &call->arguments[1];
    const struct table *child = &call->engine->schema.tables[call->arguments[3].integer];
    const struct key *key = &child->keys[call->arguments[4].integer];
    const struct type *type =
        &table_column(child, key->parts[call->arguments[5].integer].column)->type;
    struct value value = call->arguments[0];
    struct fault ignored;
    if (!call->engine->checks_references || !call->arguments[2].integer ||
        value.type == VALUE_NULL || value_is_same(&value, old))
        return value;
    bool cascades = key->on_update && strcmp(key->on_update, "CASCADE") == 0;
    bool is_alike =
        value.type == VALUE_TEXT && old->type == VALUE_TEXT && kind_has_collation(type->kind) &&
        text_compare(type->collation, value.bytes, value.length, old->bytes, old->length) == 0;
    if (is_alike && (cascades || (key->on_update && strcmp(key->on_update, "SET NULL") == 0)))
        return call_fail(call, ER_UNSUPPORTED,
                         "leat-sql does not cascade a change that the collation ignores; change "
                         "the key to another value first");
    if (is_alike || (cascades && type_convert(type, "", &value, call->scratch, &ignored)))
        return call_fail(call, ER_REFERENCED, "A foreign key constraint fails");
    return call->arguments[0];
}

static struct value run_restrict(const struct call *call)
{
    if (call->arguments->integer)
        return call_fail(call, ER_REFERENCED, "A foreign key constraint fails");
    return value_integer(1);
}

static struct value run_auto(const struct call *call)
{
    struct effects *effects = &call->engine->effects;
    struct value value = call->arguments[0];
    if (value.type > VALUE_INTEGER) {
        struct type wide = {KIND_INTEGER, .declared = type_name_find("bigint")};
        struct fault fault;
        int code = type_convert(&wide, "", &value, call->scratch, &fault);
        if (code == ER_RANGE)
            return call_fail(call, code,
                             "An AUTO_INCREMENT column holds values up to 9223372036854775807");
        if (code)
            return call->arguments[0]; /* leat_store refuses it */
    }
    if (value.type == VALUE_NULL || (value.integer == 0 && !call->arguments[1].integer)) {
        if (effects->next_auto == INT64_MAX)
            return call_fail(call, ER_RANGE, "The AUTO_INCREMENT column has no values left");
        value = value_integer(effects->next_auto);
        if (!effects->first_generated)
            effects->first_generated = value.integer;
    }
    if (value.integer >= effects->next_auto)
        effects->next_auto = value.integer + (value.integer < INT64_MAX);
    return value;
}

static struct value run_insert_id(const struct call *call)
{
    call->engine->effects.has_chosen_id = true;
    call->engine->effects.chosen_id = call->arguments[0].integer;
    return call->arguments[0];
}

static struct value run_sleep(const struct call *call)
{
    double seconds = fmin(fmax(real_of(call->arguments), 0), 1e6);
    engine_sleep(call->engine, (uint64_t)(seconds * 1e9));
    return value_integer(0);
}

static struct value run_lock(const struct call *call)
{
    struct engine *engine = call->engine;
    if (!engine->on_lock)
        return call_fail(call, ER_UNSUPPORTED, "leat-sql does not support named locks here");
    engine_charge(NULL);
    struct value result =
        engine->on_lock(engine->lock_context, (enum lock_action)call->arguments[2].integer,
                        call->arguments, real_of(&call->arguments[1]), &engine->fault);
    engine_charge(engine);
    return result;
}

const struct function row_functions[] = {
    {"leat_store", 3, TAKES_NULL, run_store},
    {"leat_generated", 3, PURE | TAKES_NULL, run_generated},
    {"leat_assign", 2, TAKES_NULL, run_assign},
    {"leat_referred", 6, TAKES_NULL, run_referred},
    {"leat_restrict", 1, 0, run_restrict},
    {"leat_auto", 2, TAKES_NULL, run_auto},
    {"leat_insert_id", 1, 0, run_insert_id},
    {"leat_sleep", 1, 0, run_sleep},
    {"leat_lock", 3, 0, run_lock},
    {0},
};
