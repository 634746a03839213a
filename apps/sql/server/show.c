/* SPDX-License-Identifier: Apache-2.0
 *
 * Statements that describe the server and the schema: SHOW, DESCRIBE and the integrity check.
 */
#include <string.h>

#include "dialect/text.h"
#include "server/session.h"

static struct parser *parser_of(struct session *session)
{
    return &session->statement.parser;
}

/* Parses the end of the statement, with an optional LIKE. */
static struct value parse_filter(struct parser *parser)
{
    struct value pattern = value_text(take(parser, "LIKE") ? expect_label(parser) : "%");
    expect_end(parser);
    return pattern;
}

static bool passes(const char *name, const struct value *pattern)
{
    struct value text = value_text(name);
    return text_like(&text, pattern, '\\', LIKE_FOLDED) > 0;
}

static void show_databases(struct session *session)
{
    struct parser *parser = parser_of(session);
    struct value pattern = parse_filter(parser), *names = NULL;
    size_t count, name_count = 0;
    catalog_refresh(session);
    const struct leat_log_entry *logs = gateway_logs(&count);
    for (size_t i = 0; i < count && session->connection; i++) {
        const char *name = logs[i].name + strlen(LOG_PREFIX);
        if (strncmp(logs[i].name, LOG_PREFIX, strlen(LOG_PREFIX)) != 0 || !passes(name, &pattern) ||
            !gateway_may(session->connection, logs[i].log, LEAT_MAY_READ))
            continue;
        struct value *place = PARSER_APPEND(parser, names, name_count);
        for (; place > names && strcmp(place[-1].bytes, name) > 0; place--)
            place[0] = place[-1];
        *place = value_text(format(parser, "%s", name));
    }
    result_begin_names(session, "Database");
    for (size_t i = 0; i < name_count; i++)
        result_add(session, &names[i]);
}

static void show_variables(struct session *session)
{
    struct value pattern = parse_filter(parser_of(session));
    result_begin_names(session, "Variable_name,Value");
    const char *name;
    for (size_t i = 0; (name = variables_name(i)); i++)
        if (passes(name, &pattern))
            result_add(session,
                       (struct value[]){value_text(name), variables_get(session, name, true)});
}

static void skip_database(struct parser *parser)
{
    if (take_any(parser, "|FROM|IN|"))
        expect_name(parser);
}

static void show_tables(struct session *session, bool is_full)
{
    struct statement *statement = &session->statement;
    const struct schema *schema = statement->translator.schema;
    skip_database(&statement->parser);
    struct value pattern = parse_filter(&statement->parser);
    result_begin_names(session, format(&statement->parser, "Tables_in_%s%s", statement->database,
                                       is_full ? ",Table_type" : ""));
    for (unsigned i = 0; i < schema->table_count; i++)
        if (passes(schema->tables[i].name, &pattern))
            result_add(session, (struct value[]){
                                    value_text(schema->tables[i].name),
                                    value_text(schema->tables[i].query ? "VIEW" : "BASE TABLE")});
}

static const struct table *named_table(struct session *session)
{
    struct translator *translator = &session->statement.translator;
    translator->default_database = translator->database;
    const struct table *table = translate_find_table(translator, translate_table_name(translator));
    skip_database(translator->parser);
    return table;
}

static void show_create(struct session *session)
{
    const struct table *table = named_table(session);
    expect_end(parser_of(session));
    result_begin_names(session, table->query ? "View,Create View" : "Table,Create Table");
    const char *text = format(parser_of(session), "CREATE %s %q %s",
                              table->query ? "VIEW" : "TABLE", table->name, table->definition);
    result_add(session, (struct value[]){value_text(table->name), value_text(text)});
}

static const char *key_mark(const struct table *table, const struct column *column)
{
    const char *mark = column->is_key ? "PRI" : "";
    for (unsigned i = 0; i < table->key_count && !mark[0]; i++) {
        const struct key *key = &table->keys[i];
        if (key->part_count && strcasecmp(key->parts[0].column, column->name) == 0)
            mark = key->kind == KEY_UNIQUE && key->part_count == 1 ? "UNI" : "MUL";
    }
    return mark;
}

static const char *default_text(struct parser *parser, const struct column *column)
{
    if (!column->fallback)
        return column->defaults_to_now ? "CURRENT_TIMESTAMP" : NULL;
    parser_scan(parser, column->fallback, strlen(column->fallback));
    return parser->token->kind == TOKEN_STRING ? parser->token->text : column->fallback;
}

static void show_columns(struct session *session, bool is_full)
{
    struct parser *parser = parser_of(session);
    const struct table *table = named_table(session);
    struct value pattern = parse_filter(parser);
    struct table view;
    if (table->query) {
        parser_scan(parser, table->query, strlen(table->query));
        translate_query(&session->statement.translator, &view);
        table = &view;
    }
    result_begin_names(session,
                       is_full ? "Field,Type,Collation,Null,Key,Default,Extra,Privileges,Comment"
                               : "Field,Type,Null,Key,Default,Extra");
    for (const struct column *column = table->columns;
         column < table->columns + table->column_count; column++) {
        const char *collation = column->type.is_binary ? "utf8mb4_bin" : "utf8mb4_general_ci";
        bool is_text = column->type.kind == KIND_TEXT || column->type.kind == KIND_ENUM;
        struct value row[] = {value_text(column->name),
                              value_text(type_print(parser, &column->type)),
                              value_text(is_text ? collation : NULL),
                              value_text(column->is_required ? "NO" : "YES"),
                              value_text(key_mark(table, column)),
                              value_text(default_text(parser, column)),
                              value_text(column->is_auto          ? "auto_increment"
                                         : column->updates_to_now ? "on update CURRENT_TIMESTAMP"
                                                                  : ""),
                              value_text("select,insert,update"),
                              value_text(column->comment ? column->comment : "")};
        if (!is_full)
            memmove(&row[2], &row[3], 4 * sizeof(*row));
        if (passes(column->name, &pattern))
            result_add(session, row);
    }
}

static void show_indexes(struct session *session)
{
    const struct table *table = named_table(session);
    struct value null = value_text(NULL), none = value_text("");
    expect_end(parser_of(session));
    result_begin_names(
        session, "Table,#Non_unique,Key_name,#Seq_in_index,Column_name,Collation,#Cardinality,"
                 "#Sub_part,Packed,Null,Index_type,Comment,Index_comment");
    for (unsigned k = 0; k < table->key_count; k++) {
        const struct key *key = &table->keys[k];
        for (unsigned i = 0; key->kind <= KEY_PLAIN && i < key->part_count; i++) {
            const struct key_part *part = &key->parts[i];
            result_add(session,
                       (struct value[]){
                           value_text(table->name), value_integer(key->kind == KEY_PLAIN),
                           value_text(key->name), value_integer(i + 1), value_text(part->column),
                           value_text(part->is_descending ? "D" : "A"), null,
                           part->prefix ? value_integer(part->prefix) : null, null,
                           value_text(table_column(table, part->column)->is_required ? "" : "YES"),
                           value_text("BTREE"), none, none});
        }
    }
}

static void check_integrity(struct session *session)
{
    struct statement *statement = &session->statement;
    struct request request = {"PRAGMA integrity_check", .on_row = result_row, .context = session,
                              .only_prepares = statement->only_describes};
    expect_end(&statement->parser);
    result_begin_names(session, "integrity_check");
    if (engine_run(statement->engine, &request, &statement->parser.fault))
        parser_throw(&statement->parser);
}

static void show_schema(struct session *session)
{
    struct parser *parser = parser_of(session);
    bool is_full = peek(parser, "SHOW FULL");
    /* The transaction cannot repeat this read if it becomes the writer. */
    if (session->statement.engine == session->transaction.engine)
        session->transaction.has_unlisted_reads = true;
    if (take(parser, "PRAGMA INTEGRITY_CHECK")) {
        check_integrity(session);
        return;
    }
    if (take_any(parser, "|DESCRIBE|DESC|")) {
        show_columns(session, false);
        return;
    }
    expect(parser, is_full ? "SHOW FULL" : "SHOW");
    if (take(parser, "TABLES"))
        show_tables(session, is_full);
    else if (take(parser, "CREATE TABLE") || take(parser, "CREATE VIEW"))
        show_create(session);
    else if (take_any(parser, "|COLUMNS|FIELDS|") && take_any(parser, "|FROM|IN|"))
        show_columns(session, is_full);
    else if (take_any(parser, "|INDEX|INDEXES|KEYS|") && take_any(parser, "|FROM|IN|"))
        show_indexes(session);
    else
        parser_syntax(parser);
}

/* SHOW TABLES FROM database, or SHOW COLUMNS FROM table FROM database. */
static void find_database(struct statement *statement)
{
    unsigned seen = 0;
    for (const struct token *token = statement->first; token->kind != TOKEN_END; token++)
        if ((token_is(token, "FROM") || token_is(token, "IN")) &&
            (seen++ || token_is(token - 1, "TABLES")))
            statement->database = token[1].text;
}

void show_statement(struct session *session)
{
    struct statement *statement = &session->statement;
    struct parser *parser = &statement->parser;
    if (take(parser, "SHOW DATABASES") || take(parser, "SHOW SCHEMAS")) {
        show_databases(session);
    } else if (take(parser, "SHOW VARIABLES") || take(parser, "SHOW SESSION VARIABLES") ||
               take(parser, "SHOW GLOBAL VARIABLES")) {
        show_variables(session);
    } else if (take(parser, "SHOW WARNINGS")) {
        expect_end(parser);
        result_begin_names(session,
                           "Level,#Code,Message"); /* what would be a warning is an error */
    } else {
        find_database(statement);
        if (!statement->database)
            parser_fail(parser, ER_NO_DATABASE, "No database selected");
        transaction_run(session, ACCESS_PEEK, show_schema);
    }
}
