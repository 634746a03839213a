/* SPDX-License-Identifier: Apache-2.0
 *
 * The SQL functions that the translator's output calls. Stored CHECK constraints call them too, so
 * their names and arguments are part of the storage format. Where a function takes a number, a BLOB
 * is a key (dialect/decimal.h).
 */
#ifndef SQL_FUNCTION_H
#define SQL_FUNCTION_H

#include "dialect/temporal.h"
#include "replica/engine.h"

#define ARGUMENTS_MAX    100
#define UNIX_SECONDS_MAX 32536771199 /* 3001-01-18 23:59:59 */
#define NULL_VALUE       ((struct value){.type = VALUE_NULL})

struct sqlite3_context;

struct call {
    struct engine *engine;
    struct gateway_buffer *scratch; /* for the result; empty at first */
    const struct value *arguments;
    int count;
};

/* A function fails by setting the engine's fault. */
struct function {
    const char *name; /* NULL ends a table */
    int count;
    enum { PURE = 1, TAKES_NULL = 2 } flags;
    struct value (*run)(const struct call *call);
};

extern const struct function row_functions[], calculate_functions[], number_functions[],
    string_functions[], time_functions[], zone_functions[], json_old_functions[],
    json_read_functions[], json_change_functions[], regexp_functions[];

/* Each returns NULL_VALUE. call_warn fails only where MySQL's strict mode makes a warning an error.
 */
struct value call_fail(const struct call *call, int code, const char *text);
struct value call_warn(const struct call *call, int code, const char *text);
/* The scratch buffer's contents. */
struct value call_result(const struct call *call, enum value_type type);
/* SCALAR_TEXT_BYTES in the scratch buffer. */
char *call_room(const struct call *call);
/* Counts a step of a loop over a value, and lets other statements run now and then. */
void call_step(const struct call *call);
/* The same for a step that reads `bytes`. Returns false if the call has failed, which it also does
 * if its result has grown too large. */
bool call_work(const struct call *call, size_t bytes);
/* Returns a value, or the engine's fault, to SQLite. */
void call_return(struct sqlite3_context *context, struct engine *engine, struct value result);

/* Each fails if the number is out of its type's range. */
struct value checked_integer(const struct call *call, wide_int integer, bool is_unsigned,
                             char *room);
struct value checked_real(const struct call *call, double real);

bool aggregates_register(struct engine *engine);

#endif
