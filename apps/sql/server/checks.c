/* SPDX-License-Identifier: Apache-2.0
 *
 * Keeps stored rows valid for their CHECK constraints. An earlier release may have translated a
 * check differently, so its stored translation stays until a change touches the check.
 */
#include <string.h>

#include "server/session.h"

/* Skips a character, or a whole name or string of SQLite. */
static const char *skip(const char *at)
{
    const char *end = *at == '`' || *at == '\'' ? strchr(at + 1, *at) : NULL;
    return (end ? end : at) + 1;
}

/* Finds a check in what table_print_sqlite wrote, or returns NULL. */
static const char *find_check(struct parser *parser, const char *sql, const char *name)
{
    const char *head = format(parser, ", CONSTRAINT %q CHECK (", name);
    size_t length = strlen(head);
    for (; strncmp(sql, head, length) != 0; sql = skip(sql))
        if (!*sql)
            return NULL;
    const char *begin = sql + length, *end = begin;
    for (int depth = 0; *end && (depth > 0 || *end != ')'); end = skip(end))
        depth += (*end == '(') - (*end == ')');
    return parser_copy(parser, begin, (size_t)(end - begin));
}

struct table checks_load_table(struct session *session, const struct table *old)
{
    struct parser *parser = &session->statement.parser;
    struct table table = table_load(parser, old->name, old->definition);
    struct value stored = statement_query(
        session, format(parser, "SELECT sql FROM sqlite_master WHERE type = 'table' AND name = %s",
                        expression_inline(parser, value_text(old->name)).sql));
    const char *sql = parser_copy(parser, stored.bytes, stored.length);
    for (unsigned i = 0; i < table.key_count; i++)
        if (table.keys[i].kind == KEY_CHECK)
            table.keys[i].sql = find_check(parser, sql, table.keys[i].name);
    return table;
}

static bool is_touched(struct parser *parser, const struct table *old, const struct table *table,
                       const struct key *key)
{
    for (const struct column *column = table->columns;
         column < table->columns + table->column_count; column++) {
        const struct column *was = table_column(old, column->name);
        if ((!was || !alter_keeps_values(parser, was, column) ||
             was->type.member_count != column->type.member_count ||
             (kind_has_collation(was->type.kind) &&
              was->type.collation != column->type.collation)) &&
            column_rename_in(parser, key->text, column->name, ""))
            return true;
    }
    return strcmp(old->name, table->name) != 0 && !table_column(old, old->name) &&
           column_rename_in(parser, key->text, old->name, "");
}

void checks_update(struct parser *parser, const struct table *old, struct table *table)
{
    for (struct key *key = table->keys; key && key < table->keys + table->key_count; key++)
        if (key->sql && is_touched(parser, old, table, key) &&
            strcmp(key->sql, translate_check(parser, table, key->text)) != 0)
            key->sql = NULL;
}

void checks_verify(struct session *session, const struct table *table, const struct key *key)
{
    struct parser *parser = &session->statement.parser;
    const char *sql = format(parser, "SELECT 1 FROM %q WHERE NOT (%s) LIMIT 1", table->name,
                             key->sql ? key->sql : translate_check(parser, table, key->text));
    if (statement_query(session, sql).type != VALUE_NULL)
        parser_fail(parser, ER_CHECK, "Check constraint '%s' is violated.", key->name);
}

/* ---- the conversion from release 0.2.0 ---- */

struct trial {
    const struct table *table;
    struct key *key;
};

static void translate(struct session *session)
{
    const struct trial *trial = session->statement.work;
    trial->key->sql = translate_check(&session->statement.parser, trial->table, trial->key->text);
}

static void verify(struct session *session)
{
    const struct trial *trial = session->statement.work;
    checks_verify(session, trial->table, trial->key);
}

static bool passes(struct session *session, void (*body)(struct session *), struct trial trial)
{
    struct statement *statement = &session->statement;
    void *work = statement->work;
    statement->work = &trial;
    bool has_passed = statement_try(session, body);
    int code = statement->parser.fault.code;
    statement->work = work;
    if (code == ER_INTERRUPTED || code == ER_CONFLICT || code == ER_STORAGE || code == ER_MEMORY)
        parser_throw(&statement->parser);
    statement->parser.fault.code = 0;
    statement->parser.depth = 0;
    return has_passed;
}

static bool reads_decimal(struct parser *parser, const struct table *table, const struct key *key)
{
    for (unsigned i = 0; i < table->column_count; i++)
        if (table->columns[i].type.kind == KIND_DECIMAL &&
            column_rename_in(parser, key->text, table->columns[i].name, ""))
            return true;
    return false;
}

void checks_convert(struct session *session, const struct table *table, struct key *key)
{
    struct key present = *key;
    struct trial old = {table, key}, fresh = {table, &present};
    bool translates = passes(session, translate, fresh);
    /* The old translation cannot read a converted DECIMAL. */
    if (!reads_decimal(&session->statement.parser, table, key) &&
        !(translates && passes(session, verify, fresh)) && passes(session, verify, old))
        return;
    key->sql = translates ? present.sql : "0";
    if (!translates)
        gateway_say("database %s: check '%s' of table '%s' is no longer supported. All rows are "
                    "kept, but it refuses new ones. Remove it with ALTER TABLE ... DROP CHECK",
                    session->statement.database, key->name, table->name);
}
