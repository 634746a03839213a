/* SPDX-License-Identifier: Apache-2.0
 *
 * SQLite's errors in MySQL's terms.
 */
#include <sqlite3.h>
#include <stdio.h>
#include <string.h>

#include "replica/engine.h"

static int mysql_code(int code, const char *message)
{
    static const struct {
        int sqlite, mysql;
    } codes[] = {{SQLITE_CONSTRAINT_PRIMARYKEY, ER_DUPLICATE},
                 {SQLITE_CONSTRAINT_UNIQUE, ER_DUPLICATE},
                 {SQLITE_CONSTRAINT_NOTNULL, ER_NULL},
                 {SQLITE_CONSTRAINT_CHECK, ER_CHECK},
                 {SQLITE_CONSTRAINT_FOREIGNKEY, ER_REFERENCED},
                 {SQLITE_CONSTRAINT_TRIGGER, ER_REFERENCED},
                 {SQLITE_NOMEM, ER_MEMORY},
                 {SQLITE_TOOBIG, ER_MEMORY},
                 {SQLITE_FULL, ER_FULL}};
    static const struct {
        const char *words;
        int mysql;
    } messages[] = {{"no such savepoint", ER_DOES_NOT_EXIST},
                    {"no such column", ER_UNKNOWN_COLUMN},
                    {"no such table", ER_UNKNOWN_TABLE},
                    {"ambiguous", ER_AMBIGUOUS},
                    {"malformed JSON", ER_JSON},
                    {"misuse of", ER_AGGREGATE},
                    {"integer overflow", ER_OVERFLOW},
                    {"syntax error", ER_SYNTAX}};
    for (size_t i = 0; i < COUNT_OF(codes); i++)
        if (codes[i].sqlite == code)
            return codes[i].mysql;
    for (size_t i = 0; i < COUNT_OF(messages); i++)
        if (strstr(message, messages[i].words))
            return messages[i].mysql;
    return code == SQLITE_ERROR ? ER_OTHER : ER_STORAGE;
}

/* SQLite names a key's columns as "t.a, t.b", or its index if it has a prefix. */
static bool is_named_key(const struct table *table, const struct key *key, const char *detail)
{
    char ending[4 * NAME_LENGTH_MAX + 16];
    snprintf(ending, sizeof(ending), " key `%s`'", key->name);
    if (strncmp(detail, "index '", 7) == 0)
        return strstr(detail, ending) != NULL;
    for (unsigned i = 0; i < key->part_count; i++) {
        const char *dot = strchr(detail, '.'),
                   *name = table_column(table, key->parts[i].column)->name;
        if (!dot || strncmp(dot + 1, name, strlen(name)) != 0)
            return false;
        detail = dot + 1 + strlen(name);
        if (*detail && *detail != ',')
            return false;
    }
    return *detail == 0;
}

static void add_entry(const struct engine *engine, const struct key *key,
                      struct gateway_buffer *entry)
{
    const struct table *table = engine->attempted;
    for (unsigned i = 0; i < key->part_count; i++) {
        const struct column *column = table_column(table, key->parts[i].column);
        const struct attempt *attempt =
            &engine->attempts[(size_t)(column - table->columns) % ATTEMPTS_MAX];
        char room[SCALAR_TEXT_BYTES];
        buffer_add(entry, "-", i > 0);
        if (attempt->column != column || attempt->value.type == VALUE_NULL)
            continue;
        struct value text = type_format(&column->type, &attempt->value, room);
        for (size_t at = 0; at < text.length && entry->length < 2 * sizeof(attempt->bytes);) {
            uint32_t character = text_next(text.bytes, text.length, &at);
            text_add(entry, character == 0 || character > 0x10ffff ? '?' : character);
        }
    }
    buffer_add(entry, "", 1);
}

static int duplicate(const struct engine *engine, const char *detail, struct fault *fault)
{
    const struct table *table = engine->attempted;
    for (unsigned i = 0; table && i < table->key_count; i++) {
        const struct key *key = &table->keys[i];
        struct gateway_buffer entry = {0};
        if (key->kind > KEY_UNIQUE || !is_named_key(table, key, detail))
            continue;
        add_entry(engine, key, &entry);
        fault_set(fault, ER_DUPLICATE, "Duplicate entry '%s' for key '%s.%s'",
                  (const char *)entry.bytes, table->name, key->name);
        gateway_buffer_release(&entry);
        return ER_DUPLICATE;
    }
    return fault_set(fault, ER_DUPLICATE, "Duplicate entry for key '%s'", detail);
}

int engine_failure(struct engine *engine, struct fault *fault)
{
    const char *message = sqlite3_errmsg(engine->sqlite), *detail = strstr(message, "failed: ");
    if (engine->view.is_lost)
        return fault_set(fault, ER_CONFLICT,
                         "The transaction's snapshot is gone; try restarting it");
    if (engine->fault.code) {
        *fault = engine->fault;
        return fault->code;
    }
    int code = mysql_code(sqlite3_extended_errcode(engine->sqlite), message);
    if (code == ER_DUPLICATE && detail)
        return duplicate(engine, detail + 8, fault);
    if (code == ER_CHECK && detail)
        return fault_set(fault, code, "Check constraint '%s' is violated.", detail + 8);
    if (code == ER_MEMORY)
        return fault_set(fault, code,
                         "The statement needs more than --statement-memory, or a value "
                         "is larger than --max-packet");
    return fault_set(fault, code, "%s", message);
}
