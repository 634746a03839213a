/* SPDX-License-Identifier: Apache-2.0
 *
 * Registers the SQL functions and the collations with an engine's SQLite connection.
 */
#include <sqlite3.h>
#include <string.h>

#include "functions/json.h"

static void dispatch(sqlite3_context *context, int count, sqlite3_value **values)
{
    const struct binding *binding = sqlite3_user_data(context);
    struct engine *engine = binding->engine;
    struct value arguments[ARGUMENTS_MAX];
    for (int i = 0; i < count && i < ARGUMENTS_MAX; i++) {
        arguments[i] = value_of_sqlite(values[i]);
        if (arguments[i].type == VALUE_NULL && !(binding->function->flags & TAKES_NULL))
            return;
    }
    engine->scratch.length = 0;
    struct value result =
        binding->function->run(&(struct call){engine, &engine->scratch, arguments, count});
    if (result.length > PAGE_BYTES || (count > 0 && arguments[0].length > PAGE_BYTES))
        engine_pulse(engine);
    call_return(context, engine, result);
}

static int collate(void *context, int left_length, const void *left, int right_length,
                   const void *right)
{
    enum collation collation =
        (enum collation)((const struct collation_rule *)context - collations);
    return text_compare(collation, left, (size_t)left_length, right, (size_t)right_length);
}

/* A context asks for the order of ORDER BY. */
static int collate_json(void *context, int left_length, const void *left, int right_length,
                        const void *right)
{
    struct json a = {left, (const char *)left + left_length},
                b = {right, (const char *)right + right_length};
    return context ? json_order(a, b) : json_compare(a, b);
}

bool functions_register(struct engine *engine)
{
    static const struct function *const tables[] = {
        row_functions,         calculate_functions, number_functions,   string_functions,
        time_functions,        zone_functions,      json_old_functions, json_read_functions,
        json_change_functions, regexp_functions};
    unsigned count = 0;
    int status =
        sqlite3_create_collation(engine->sqlite, "leat_doc", SQLITE_UTF8, NULL, collate_json) |
        sqlite3_create_collation(engine->sqlite, "leat_doc_order", SQLITE_UTF8, engine,
                                 collate_json);
    for (size_t i = 0; i < COLLATION_COUNT; i++)
        if (strcmp(collations[i].sqlite_name, "BINARY") != 0) /* SQLite's own */
            status |= sqlite3_create_collation(engine->sqlite, collations[i].sqlite_name,
                                               SQLITE_UTF8, (void *)&collations[i], collate);
    for (size_t i = 0; i < COUNT_OF(tables); i++) {
        for (const struct function *function = tables[i]; function->name; function++) {
            if (count == FUNCTIONS_MAX)
                return false;
            engine->bindings[count] = (struct binding){engine, function};
            status |= sqlite3_create_function(
                engine->sqlite, function->name, function->count,
                SQLITE_UTF8 | (function->flags & PURE ? SQLITE_DETERMINISTIC : 0),
                &engine->bindings[count++], dispatch, NULL, NULL);
        }
    }
    return status == SQLITE_OK && aggregates_register(engine);
}
