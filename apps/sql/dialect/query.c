/* SPDX-License-Identifier: Apache-2.0
 *
 * SELECT. The FROM clause is translated before the select list, because it gives the types of the
 * columns. A view is expanded in place.
 */
#include <string.h>

#include "dialect/translate.h"

#define SOURCES_MAX 61u
#define VIEWS_MAX   256u /* expansions in one statement */
#define LABEL_BYTES 255u

/* One SELECT of a query, up to its ORDER BY. */
struct select {
    struct scope scope;
    struct table result;
    struct expression *items;
    const char *head, *tail; /* before and after the select list */
};

bool peek_query(const struct parser *parser)
{
    const struct token *token = parser->token;
    while (token_is(token, "("))
        token++;
    return token_is(token, "SELECT") || token_is(token, "WITH");
}

const char *translate_table_name(struct translator *translator)
{
    struct parser *parser = translator->parser;
    const char *database, *name = expect_qualified(parser, &database);
    if (!database)
        database = translator->default_database;
    if (!database)
        parser_fail(parser, ER_NO_DATABASE, "No database selected");
    if (!translator->database || strcmp(database, translator->database) != 0)
        parser_refuse(parser, "statements that use more than one database");
    return name;
}

const struct table *translate_find_table(struct translator *translator, const char *name)
{
    const struct table *table = schema_find(translator->schema, name);
    if (!table)
        parser_fail(translator->parser, ER_UNKNOWN_TABLE, "Table '%s.%s' doesn't exist",
                    translator->database, name);
    return table;
}

/* ---- FROM ---- */

static const char *derived_table(struct translator *translator, struct table *result)
{
    struct scope *scope = translator->scope;
    translator->scope = scope->outer;
    const char *query = translate_query(translator, result);
    translator->scope = scope;
    for (unsigned i = 0; i < result->column_count; i++)
        if (table_column(result, result->columns[i].name) != &result->columns[i])
            parser_fail(translator->parser, ER_DUPLICATE_COLUMN, "Duplicate column name '%s'",
                        result->columns[i].name);
    return format(translator->parser, "(%s)", query);
}

static const char *expand_view(struct translator *translator, const struct table *view,
                               struct table *result)
{
    struct parser *parser = translator->parser;
    const struct token *saved = parser->token;
    struct translator outer = *translator;
    if (++translator->view_count > VIEWS_MAX)
        parser_refuse(parser, "this many views in one statement");
    translator->scope = &(struct scope){0};
    translator->common_tables = NULL;
    translator->common_count = 0;
    translator->default_database = translator->database;
    parser_scan(parser, view->query, strlen(view->query));
    const char *sql = derived_table(translator, result);
    parser->token = saved;
    translator->scope = outer.scope;
    translator->common_tables = outer.common_tables;
    translator->common_count = outer.common_count;
    translator->default_database = outer.default_database;
    return sql;
}

static const char *named_table(struct translator *translator, struct source *source)
{
    struct parser *parser = translator->parser;
    for (unsigned i = translator->common_count; i-- > 0;) {
        if (token_is_name(parser->token) && !token_is(parser->token + 1, ".") &&
            strcasecmp(parser->token->text, translator->common_tables[i].name) == 0) {
            struct table *copy = parser_allocate(parser, sizeof(*copy));
            *copy = translator->common_tables[i];
            source->table = copy;
            source->alias = expect_name(parser);
            return format(parser, "%q", source->alias);
        }
    }
    source->alias = translate_table_name(translator);
    const struct table *table = source->table = translate_find_table(translator, source->alias);
    if (!table->query)
        return format(parser, "main.%q", table->name);
    struct table *result = parser_allocate(parser, sizeof(*result));
    source->table = result;
    return expand_view(translator, table, result);
}

static void skip_index_hints(struct parser *parser)
{
    while (take_any(parser, "|USE|FORCE|IGNORE|")) {
        if (!take(parser, "INDEX (") && !take(parser, "KEY ("))
            parser_syntax(parser);
        while (!take(parser, ")")) {
            expect_label(parser);
            take(parser, ",");
        }
    }
}

static const char *joined_tables(struct translator *translator);

static const char *table_factor(struct translator *translator)
{
    struct parser *parser = translator->parser;
    struct scope *scope = translator->scope;
    struct source source = {0};
    const char *sql;
    if (!take(parser, "(")) {
        sql = named_table(translator, &source);
    } else if (peek_any(parser, "|SELECT|WITH|")) {
        struct table *result = parser_allocate(parser, sizeof(*result));
        sql = derived_table(translator, result);
        source.table = result;
        expect(parser, ")");
    } else {
        parser_descend(parser);
        sql = format(parser, "(%s)", joined_tables(translator));
        parser->depth--;
        expect(parser, ")");
        return sql;
    }
    if (take(parser, "AS") || token_is_name(parser->token) || !source.alias)
        source.alias = expect_name(parser);
    skip_index_hints(parser);
    if (scope->source_count == SOURCES_MAX)
        parser_refuse(parser, "more than 61 tables in a join");
    *PARSER_APPEND(parser, scope->sources, scope->source_count) = source;
    return format(parser, "%s AS %q", sql, source.alias);
}

static const char *joined_tables(struct translator *translator)
{
    struct parser *parser = translator->parser;
    struct string sql = {0};
    bool has_comma = false;
    string_add(parser, &sql, "%s", table_factor(translator));
    for (;;) {
        bool is_natural = take(parser, "NATURAL");
        const char *side = take_any(parser, "|LEFT|RIGHT|");
        if (!side && !is_natural && take(parser, ",")) {
            string_add(parser, &sql, ", %s", table_factor(translator));
            has_comma = true;
            continue;
        }
        if ((side ? take(parser, "OUTER") : take_any(parser, "|INNER|CROSS|") != NULL) || side ||
            is_natural)
            expect(parser, "JOIN");
        else if (!take_any(parser, "|JOIN|STRAIGHT_JOIN|"))
            return sql.text;
        string_add(parser, &sql, "%s %s JOIN %s", is_natural ? " NATURAL" : "", side,
                   table_factor(translator));
        /* In MySQL a comma binds less tightly than JOIN, and in SQLite equally. */
        if (has_comma &&
            (is_natural || peek(parser, "USING") || (side && word_in(side, "|RIGHT|"))))
            parser_refuse(parser, "this join after a comma");
        translator->scope->has_using |= is_natural || peek(parser, "USING");
        if (take(parser, "ON")) {
            string_add(parser, &sql, " ON %s", translate_expression(translator).sql);
        } else if (take(parser, "USING (")) {
            string_add(parser, &sql, " USING (%q", expect_name(parser));
            while (take(parser, ","))
                string_add(parser, &sql, ", %q", expect_name(parser));
            expect(parser, ")");
            string_add(parser, &sql, ")");
        }
    }
}

/* ---- the select list ---- */

static void add_item(struct translator *translator, struct select *select, const char *name,
                     struct expression item)
{
    struct parser *parser = translator->parser;
    unsigned count = select->result.column_count;
    if (item.type.kind == KIND_ROW || count == COLUMNS_MAX)
        parser_refuse(parser, "this many columns here");
    struct column column = item.column ? *item.column : (struct column){0};
    column.name = name;
    column.type = item.type;
    *PARSER_APPEND(parser, select->result.columns, select->result.column_count) = column;
    *PARSER_APPEND(parser, select->items, count) = item;
}

static void add_all_columns(struct translator *translator, struct select *select, const char *alias)
{
    unsigned before = select->result.column_count;
    if (!alias && select->scope.has_using)
        parser_refuse(translator->parser, "SELECT * with USING or NATURAL JOIN");
    for (unsigned s = 0; s < select->scope.source_count; s++) {
        const struct source *source = &select->scope.sources[s];
        for (unsigned i = 0; i < source->table->column_count; i++)
            if (!alias || strcasecmp(alias, source->alias) == 0)
                add_item(translator, select, source->table->columns[i].name,
                         expression_column(translator, source, &source->table->columns[i], true));
    }
    if (select->result.column_count == before)
        parser_fail(translator->parser, ER_DROP_NO_TABLE, "Unknown table '%s'",
                    alias ? alias : "*");
}

static void select_item(struct translator *translator, struct select *select)
{
    struct parser *parser = translator->parser;
    const struct token *first = parser->token;
    if (take(parser, "*")) {
        add_all_columns(translator, select, NULL);
        return;
    }
    if (first->kind != TOKEN_END && token_is(first + 1, ". *")) {
        add_all_columns(translator, select, expect_name(parser));
        parser->token += 2;
        return;
    }
    struct expression item = translate_expression(translator);
    const struct token *last = parser->token - 1;
    const char *name;
    if (take(parser, "AS") || token_is_name(parser->token) || parser->token->kind == TOKEN_STRING)
        name = expect_label(parser);
    else if ((item.column && last->kind != TOKEN_SYMBOL) ||
             (last == first && last->kind == TOKEN_STRING))
        name = last->text;
    else
        name = parser_source(parser, first);
    size_t length = strnlen(name, LABEL_BYTES);
    while (length > 0 && (name[length] & 0xc0) == 0x80)
        length--;
    add_item(translator, select, name[length] ? parser_copy(parser, name, length) : name, item);
}

/* ---- clauses ---- */

const char *translate_where(struct translator *translator)
{
    if (!take(translator->parser, "WHERE"))
        return "";
    bool bound = translator->binds_literals;
    translator->binds_literals = !translator->is_check;
    const char *sql = format(translator->parser, " WHERE %s", translate_expression(translator).sql);
    translator->binds_literals = bound;
    return sql;
}

static bool ends_term(const struct token *token)
{
    return token->kind == TOKEN_END || token_is(token, ",") || token_is(token, ")") ||
           (token->kind == TOKEN_WORD &&
            word_in(token->text, "|ASC|DESC|LIMIT|FOR|LOCK|HAVING|ORDER|UNION|"));
}

/* Parses a term of GROUP BY or ORDER BY, which may name an item of the select list. */
static const char *sort_term(struct translator *translator, bool is_order)
{
    struct parser *parser = translator->parser;
    const struct table *result = translator->scope ? translator->scope->result : NULL;
    const struct column *column = NULL;
    if (result && parser->token->kind != TOKEN_END && ends_term(parser->token + 1)) {
        if (parser->token->kind == TOKEN_NUMBER) {
            uint64_t position = expect_number(parser, UINT32_MAX);
            if (position < 1 || position > result->column_count)
                parser_fail(parser, ER_UNKNOWN_COLUMN, "Unknown column '%u'", (unsigned)position);
            column = &result->columns[position - 1];
        } else if (is_order && token_is_name(parser->token)) {
            column = table_column(result, parser->token->text);
            parser->token += column != NULL;
        }
    }
    struct expression term = column ? translator->scope->items[column - result->columns]
                                    : translate_expression(translator);
    if (is_order && term.type.kind == KIND_ENUM) {
        struct string sql = {0};
        string_add(parser, &sql, "CASE %s", term.sql);
        for (unsigned i = 0; i < term.type.member_count; i++)
            string_add(parser, &sql, " WHEN %s THEN %u",
                       expression_value(translator, value_text(term.type.members[i])).sql, i);
        return format(parser, "%s END", sql.text);
    }
    if (column)
        return format(parser, "%u", (unsigned)(column - result->columns) + 1);
    /* SQLite would take a constant integer for a position. */
    return term.sql[strspn(term.sql, "(-0123456789)")] ? collated(translator, term) : "NULL";
}

const char *translate_order(struct translator *translator)
{
    struct parser *parser = translator->parser;
    struct string sql = {0};
    if (!take(parser, "ORDER BY"))
        return "";
    do {
        string_add(parser, &sql, sql.length ? ", %s" : " ORDER BY %s", sort_term(translator, true));
        if (!take(parser, "ASC") && take(parser, "DESC"))
            string_add(parser, &sql, " DESC");
    } while (take(parser, ","));
    return sql.text;
}

static const char *limit_number(struct translator *translator)
{
    struct parser *parser = translator->parser;
    struct value value = value_integer(0);
    bool is_whole = true;
    if (parser->token->kind != TOKEN_PARAMETER) {
        uint64_t number = expect_number(parser, UINT64_MAX);
        value.integer = number > INT64_MAX / 2 ? INT64_MAX / 2 : (int64_t)number;
    } else if (parser->token++ && translator->parameters) {
        value = translator->parameters[parser->token[-1].length];
    }
    if (value.type == VALUE_TEXT)
        value = number_parse(value.bytes, value.length, &is_whole);
    if (value.type != VALUE_INTEGER || value.integer < 0 || !is_whole)
        parser_fail(parser, ER_ARGUMENTS, "LIMIT needs an integer that is not negative");
    return expression_value(translator, value).sql;
}

const char *translate_limit(struct translator *translator)
{
    struct parser *parser = translator->parser;
    if (!take(parser, "LIMIT"))
        return "";
    const char *first = limit_number(translator);
    const char *word = take_any(parser, "|,|OFFSET|");
    return format(parser, " LIMIT %s %s %s", first, word, word ? limit_number(translator) : "");
}

/* ---- queries ---- */

static const struct token *find_from(const struct token *token)
{
    for (int depth = 0; token->kind != TOKEN_END && depth >= 0; token++) {
        if (token->kind == TOKEN_SYMBOL)
            depth += (token->text[0] == '(') - (token->text[0] == ')');
        else if (depth == 0 && token_is(token, "FROM") && !token_is(token - 1, "."))
            return token;
        else if (depth == 0 && token_is(token, "SELECT"))
            break;
    }
    return NULL;
}

static void plain_select(struct translator *translator, struct select *select)
{
    struct parser *parser = translator->parser;
    struct string tail = {0};
    expect(parser, "SELECT");
    select->head =
        !take(parser, "ALL") && take(parser, "DISTINCT") ? "SELECT DISTINCT " : "SELECT ";
    take_any(parser, "|SQL_NO_CACHE|SQL_CACHE|");
    const struct token *list = parser->token, *from = find_from(list), *after = NULL;
    if (from) {
        parser->token = from + 1;
        if (!take(parser, "DUAL"))
            string_add(parser, &tail, " FROM %s", joined_tables(translator));
        after = parser->token;
        parser->token = list;
    }
    do
        select_item(translator, select);
    while (take(parser, ","));
    if (from && parser->token != from)
        parser_syntax(parser);
    if (from)
        parser->token = after;
    const char *where = translate_where(translator);
    string_add(parser, &tail, "%s", where);
    select->scope.result = &select->result;
    select->scope.items = select->items;
    if (take(parser, "GROUP BY")) {
        select->scope.is_grouped = true;
        string_add(parser, &tail, " GROUP BY %s", sort_term(translator, false));
        while (take(parser, ","))
            string_add(parser, &tail, ", %s", sort_term(translator, false));
    }
    if (take(parser, "HAVING")) {
        select->scope.prefers_aliases = true;
        const char *condition = translate_expression(translator).sql;
        string_add(parser, &tail, " %s %s",
                   select->scope.is_grouped ? "HAVING"
                   : where[0]               ? "AND"
                                            : "WHERE",
                   condition);
        select->scope.prefers_aliases = false;
    }
    select->tail = tail.text;
}

/* Selects all columns of a query. */
static void select_from(struct translator *translator, struct select *select, const char *query,
                        const struct table *result)
{
    struct parser *parser = translator->parser;
    struct table *copy = parser_allocate(parser, sizeof(*copy));
    *copy = *result;
    for (unsigned i = 0; i < result->column_count; i++)
        if (table_column(result, result->columns[i].name) != &result->columns[i])
            parser_refuse(parser, "two columns of the same name here");
    *PARSER_APPEND(parser, select->scope.sources, select->scope.source_count) =
        (struct source){.alias = "leat_query", .table = copy};
    add_all_columns(translator, select, NULL);
    select->scope.result = &select->result;
    select->scope.items = select->items;
    select->head = "SELECT ";
    select->tail = format(parser, " FROM (%s) AS leat_query", query);
}

static struct select *new_select(struct translator *translator, struct scope *outer)
{
    struct select *select = parser_allocate(translator->parser, sizeof(*select));
    select->scope.outer = outer;
    translator->scope = &select->scope;
    return select;
}

static struct select *query_term(struct translator *translator, struct scope *outer)
{
    if (!take(translator->parser, "(")) {
        struct select *select = new_select(translator, outer);
        plain_select(translator, select);
        return select;
    }
    struct table result;
    translator->scope = outer;
    const char *query = translate_query(translator, &result);
    expect(translator->parser, ")");
    struct select *select = new_select(translator, outer);
    select_from(translator, select, query, &result);
    return select;
}

/* Writes a SELECT whose items have the names and types of `result`. */
static void print_select(struct translator *translator, struct string *sql,
                         const struct select *select, const struct table *result)
{
    string_add(translator->parser, sql, "%s", select->head);
    for (unsigned i = 0; i < result->column_count; i++) {
        struct expression item = select->items[i];
        struct type type = result->columns[i].type;
        if (item.type.kind != type.kind || item.type.is_binary != type.is_binary)
            item = (struct expression){.sql = as_type(translator, item, type), .type = type};
        string_add(translator->parser, sql, i ? ", %s AS %q" : "%s AS %q",
                   collated(translator, item), result->columns[i].name);
    }
    string_add(translator->parser, sql, "%s", select->tail);
}

/* Parses the rest of a UNION, EXCEPT or INTERSECT, and merges its types into first->result. */
static const char *compound(struct translator *translator, struct select *first,
                            struct scope *outer)
{
    struct parser *parser = translator->parser;
    struct term {
        const char *operator;
        struct select *select;
    } *terms = NULL;
    unsigned count = 0;
    struct string sql = {0};
    for (const char *word; (word = take_any(parser, "|UNION|EXCEPT|INTERSECT|"));) {
        if (count > 0 && word_in(word, "|INTERSECT|"))
            parser_refuse(parser, "INTERSECT after another set operator without parentheses");
        struct term term = {.operator=
                                format(parser, take(parser, "ALL") ? " %s ALL " : " %s ", word)};
        take(parser, "DISTINCT");
        term.select = query_term(translator, outer);
        if (term.select->result.column_count != first->result.column_count)
            parser_fail(parser, ER_VALUE_COUNT,
                        "The SELECT statements have different numbers of columns");
        for (unsigned i = 0; i < first->result.column_count; i++) {
            struct column *column = &first->result.columns[i];
            *column = (struct column){column->name,
                                      .type = type_merge(column->type, term.select->items[i].type)};
        }
        *PARSER_APPEND(parser, terms, count) = term;
    }
    print_select(translator, &sql, first, &first->result);
    for (unsigned i = 0; i < count; i++) {
        string_add(parser, &sql, "%s", terms[i].operator);
        print_select(translator, &sql, terms[i].select, &first->result);
    }
    return sql.text;
}

static const char *query(struct translator *translator, struct table *result, const char **names,
                         unsigned name_count, const char *recursive_name);

static const char *with_clause(struct translator *translator)
{
    struct parser *parser = translator->parser;
    struct string sql = {0};
    bool is_recursive = take(parser, "RECURSIVE");
    do {
        const char *name = expect_name(parser), **names = NULL;
        unsigned name_count = 0;
        for (bool more = take(parser, "("); more; more = take(parser, ","))
            *PARSER_APPEND(parser, names, name_count) = expect_name(parser);
        expect(parser, name_count ? ") AS (" : "AS (");
        struct table result;
        const char *body =
            query(translator, &result, names, name_count, is_recursive ? name : NULL);
        expect(parser, ")");
        result.name = name;
        *PARSER_APPEND(parser, translator->common_tables, translator->common_count) = result;
        string_add(parser, &sql, sql.length ? ", %q AS (%s)" : "WITH %q AS (%s)", name, body);
    } while (take(parser, ","));
    return format(parser, "%s ", sql.text);
}

static const char *query(struct translator *translator, struct table *result, const char **names,
                         unsigned name_count, const char *recursive_name)
{
    struct parser *parser = translator->parser;
    struct scope *outer = translator->scope;
    unsigned common_count = translator->common_count;
    bool bound = translator->binds_literals;
    struct string sql = {0};
    parser_descend(parser);
    translator->binds_literals = false;
    string_add(parser, &sql, "%s", take(parser, "WITH") ? with_clause(translator) : "");
    struct select *select = query_term(translator, outer);
    if (name_count && name_count != select->result.column_count)
        parser_fail(parser, ER_VALUE_COUNT, "The list of names does not match the SELECT");
    for (unsigned i = 0; i < name_count; i++)
        select->result.columns[i].name = names[i];
    if (recursive_name) {
        select->result.name = recursive_name;
        *PARSER_APPEND(parser, translator->common_tables, translator->common_count) =
            select->result;
    }
    if (peek_any(parser, "|UNION|EXCEPT|INTERSECT|")) {
        const char *all = compound(translator, select, outer);
        if (peek(parser, "ORDER BY")) {
            const struct table *columns = &select->result;
            select = new_select(translator, outer);
            select_from(translator, select, all, columns);
            print_select(translator, &sql, select, &select->result);
        } else {
            string_add(parser, &sql, "%s", all);
        }
    } else {
        print_select(translator, &sql, select, &select->result);
    }
    string_add(parser, &sql, "%s", translate_order(translator));
    string_add(parser, &sql, "%s", translate_limit(translator));
    /* The caller makes a transaction that locks rows the writer. */
    if (!take(parser, "FOR UPDATE") && !take(parser, "FOR SHARE"))
        take(parser, "LOCK IN SHARE MODE");
    *result = select->result;
    translator->scope = outer;
    translator->common_count = common_count;
    translator->binds_literals = bound;
    parser->depth--;
    return sql.text;
}

const char *translate_query(struct translator *translator, struct table *ret_result)
{
    return query(translator, ret_result, NULL, 0, NULL);
}
