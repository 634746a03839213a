/* SPDX-License-Identifier: Apache-2.0
 *
 * Passes values and errors between SQLite and the SQL functions.
 */
#include <sqlite3.h>

#include "common/settings.h"
#include "functions/function.h"

#define STEPS_PER_PULSE 16384u
#define BYTES_PER_STEP  16u

struct value call_fail(const struct call *call, int code, const char *text)
{
    fault_set(&call->engine->fault, code, "%s", text);
    return NULL_VALUE;
}

struct value call_warn(const struct call *call, int code, const char *text)
{
    return call->engine->is_strict ? call_fail(call, code, text) : NULL_VALUE;
}

struct value call_result(const struct call *call, enum value_type type)
{
    return value_bytes(type, call->scratch->bytes, call->scratch->length);
}

char *call_room(const struct call *call)
{
    return (char *)buffer_extend(call->scratch, SCALAR_TEXT_BYTES);
}

void call_step(const struct call *call)
{
    if (++call->engine->steps % STEPS_PER_PULSE == 0)
        engine_pulse(call->engine);
}

bool call_work(const struct call *call, size_t bytes)
{
    struct engine *engine = call->engine;
    size_t steps = engine->steps % STEPS_PER_PULSE + 1 + bytes / BYTES_PER_STEP;
    engine->steps = (unsigned)steps;
    if (steps >= STEPS_PER_PULSE)
        engine_pulse(engine);
    if (call->scratch->length > settings.packet_bytes)
        call_fail(call, ER_MEMORY, "The result of a function is larger than --max-packet");
    return !engine->fault.code;
}

struct value value_of_sqlite(sqlite3_value *value)
{
    int type = sqlite3_value_type(value);
    struct value result = {.bytes = ""};
    if (type == SQLITE_INTEGER) {
        result.type = VALUE_INTEGER;
        result.integer = sqlite3_value_int64(value);
    } else if (type == SQLITE_FLOAT) {
        result.type = VALUE_REAL;
        result.real = sqlite3_value_double(value);
    } else if (type != SQLITE_NULL) {
        const char *bytes = sqlite3_value_blob(value);
        result = value_bytes(type == SQLITE_TEXT ? VALUE_TEXT : VALUE_BLOB, bytes ? bytes : "",
                             bytes ? (size_t)sqlite3_value_bytes(value) : 0);
    }
    return result;
}

void call_return(sqlite3_context *context, struct engine *engine, struct value result)
{
    const char *bytes = result.length ? result.bytes : "";
    if (engine->fault.code)
        sqlite3_result_error(context, engine->fault.text, -1);
    else if (result.type == VALUE_INTEGER)
        sqlite3_result_int64(context, result.integer);
    else if (result.type == VALUE_REAL)
        sqlite3_result_double(context, result.real);
    else if (result.type == VALUE_TEXT)
        sqlite3_result_text64(context, bytes, result.length, SQLITE_TRANSIENT, SQLITE_UTF8);
    else if (result.type == VALUE_BLOB)
        sqlite3_result_blob64(context, bytes, result.length, SQLITE_TRANSIENT);
}
