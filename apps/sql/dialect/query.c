/* SPDX-License-Identifier: Apache-2.0
 *
 * SELECT. The FROM clause is translated before the select list, because it gives the types of the
 * columns. A view is expanded in place.
 */
#include <string.h>

#include "dialect/select.h"

#define VIEWS_MAX 256u /* expansions in one statement */
/* SQLite plans common tables in quadratic time, and yields little meanwhile. */
#define COMMON_TABLES_MAX  10000u
#define CHAIN_LENGTH_MAX   1000u
#define NESTED_QUERIES_MAX 3u /* in SQLite's text */

/* ---- FROM ---- */

static const char *derived_table(struct translator *translator, struct table *result)
{
    struct scope *scope = translator->scope;
    translator->scope = scope->outer;
    unsigned volatile_count = translator->volatile_count;
    const char *query = translate_query(translator, result);
    translator->scope = scope;
    if (translator->volatile_count > volatile_count) /* or SQLite evaluates it for each use */
        query = format(translator->parser,
                       "WITH leat_once AS MATERIALIZED (%s) SELECT * FROM leat_once", query);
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
    translator->is_latin1 = false;
    translator->temporary = NULL;
    if (collation_is_latin1(translator->collation))
        translator->collation = COLLATION_GENERAL;
    parser_scan(parser, view->query, strlen(view->query));
    const char *sql = derived_table(translator, result);
    parser->token = saved;
    translator->scope = outer.scope;
    translator->common_tables = outer.common_tables;
    translator->common_count = outer.common_count;
    translator->default_database = outer.default_database;
    translator->is_latin1 = outer.is_latin1;
    translator->temporary = outer.temporary;
    translator->collation = outer.collation;
    translator->star_count = outer.star_count;
    result->name = view->name;
    return sql;
}

static const char *named_table(struct translator *translator, struct source *source)
{
    struct parser *parser = translator->parser;
    for (unsigned i = translator->common_count; i-- > 0;) {
        if (token_is_name(parser->token) && !token_is(parser->token + 1, ".") &&
            strcasecmp(parser->token->text, translator->common_tables[i].name) == 0) {
            struct table *copy = parser_allocate(parser, sizeof(*copy));
            translator->common_tables[i].is_used = true;
            *copy = translator->common_tables[i];
            if (copy->chain_length > translator->chain_length)
                translator->chain_length = copy->chain_length;
            source->table = copy;
            source->alias = expect_name(parser);
            return format(parser, "%q", source->alias);
        }
    }
    const struct token *first = parser->token;
    const char *database = first->kind != TOKEN_END && token_is(first + 1, ".")
                               ? first->text
                               : translator->default_database;
    if (translator->system_table && database && strcasecmp(database, SYSTEM_DATABASE) == 0) {
        struct table *system = parser_allocate(parser, sizeof(*system));
        source->table = system;
        source->alias = expect_qualified(parser, &database);
        return translator->system_table(translator->context, source->alias, system);
    }
    source->alias = translate_table_name(translator);
    const struct table *table = source->table = translate_find_table(translator, source->alias);
    translate_use_table(translator, table, false);
    if (!table->query)
        return format(parser, "%s.%q", table_file(table), table->name);
    struct table *result = parser_allocate(parser, sizeof(*result));
    source->table = result;
    return expand_view(translator, table, result);
}

bool peek_whole_query(const struct parser *parser)
{
    const struct token *token = parser->token;
    int open = 0; /* of the parentheses before SELECT */
    if (!peek_query(parser))
        return false;
    for (; token_is(token, "("); token++)
        open++;
    for (int depth = open; open > 0 && token->kind != TOKEN_END; token++) {
        depth += token_is(token, "(") - token_is(token, ")");
        if (depth >= open)
            continue;
        if (token[1].kind > TOKEN_SYMBOL ||
            !word_in(token[1].text, "|UNION|EXCEPT|INTERSECT|ORDER|LIMIT|)|"))
            return false;
        open--;
    }
    return true;
}

static const char *table_factor(struct translator *translator)
{
    struct parser *parser = translator->parser;
    struct source source = {0};
    const char *sql;
    if (!take(parser, "(")) {
        sql = named_table(translator, &source);
    } else if (peek_whole_query(parser)) {
        struct table *result = parser_allocate(parser, sizeof(*result));
        sql = derived_table(translator, result);
        source.table = result;
        expect(parser, ")");
    } else {
        parser_descend(parser);
        sql = format(parser, "(%s)", translate_tables(translator));
        parser->depth--;
        expect(parser, ")");
        return sql;
    }
    if (take(parser, "AS") || token_is_name(parser->token) || !source.alias)
        source.alias = expect_name(parser);
    hints_parse(translator, &source);
    scope_add(translator, source);
    return format(parser, "%s AS %q%s", sql, source.alias, source.indexing);
}

static struct expression filter_expression(struct translator *translator)
{
    translator->scope->is_in_filter = true;
    struct expression condition = translate_expression(translator);
    translator->scope->is_in_filter = false;
    return condition;
}

const char *translate_tables(struct translator *translator)
{
    struct parser *parser = translator->parser;
    struct string sql = {0};
    unsigned first = translator->scope->visible_count, left = first;
    string_add(parser, &sql, "%s", table_factor(translator));
    for (;;) {
        /* SQLite keeps the order of a CROSS JOIN. */
        bool is_ordered = translator->scope->joins_in_order || peek(parser, "STRAIGHT_JOIN");
        bool is_natural = take(parser, "NATURAL");
        const char *side = take_any(parser, "|LEFT|RIGHT|");
        unsigned right = translator->scope->visible_count;
        if (!side && !is_natural && take(parser, ",")) {
            left = right;
            string_add(parser, &sql, is_ordered ? " CROSS JOIN %s" : ", %s",
                       table_factor(translator));
            continue;
        }
        if ((side ? take(parser, "OUTER") : take_any(parser, "|INNER|CROSS|") != NULL) || side ||
            is_natural)
            expect(parser, "JOIN");
        else if (!take_any(parser, "|JOIN|STRAIGHT_JOIN|"))
            return sql.text;
        string_add(parser, &sql, " %s JOIN %s", is_ordered && !side ? "CROSS" : side,
                   table_factor(translator));
        translator->scope->has_outer_join |= side != NULL;
        bool is_right_join = side && word_in(side, "|RIGHT|");
        translator->has_right_join |= is_right_join;
        /* In MySQL a comma binds less tightly than JOIN, and in SQLite equally. */
        if (left != first && is_right_join)
            parser_refuse(parser, "RIGHT JOIN after a comma");
        if (is_natural || take(parser, "USING (")) {
            string_add(parser, &sql, " ON %s",
                       scope_merge(translator, left, right, is_natural, is_right_join));
            if (!is_natural)
                expect(parser, ")");
        } else if (take(parser, "ON")) {
            string_add(parser, &sql, " ON %s",
                       as_condition(translator, filter_expression(translator)));
        }
    }
}

/* ---- clauses ---- */

const char *translate_where(struct translator *translator)
{
    if (!take(translator->parser, "WHERE"))
        return "";
    bool bound = translator->binds_literals;
    translator->binds_literals = !translator->is_check;
    struct expression condition = filter_expression(translator);
    const char *sql =
        format(translator->parser, " WHERE %s",
               condition.filter ? condition.filter : as_condition(translator, condition));
    translator->binds_literals = bound;
    return sql;
}

/* Parses an expression that ONLY_FULL_GROUP_BY may check. */
static struct expression whole_expression(struct translator *translator)
{
    struct scope none = {0}, *scope = translator->scope ? translator->scope : &none;
    unsigned first = scope->loose_count;
    struct expression whole = translate_expression(translator);
    for (unsigned i = first; i < scope->loose_count; i++)
        scope->loose[i].whole = whole.sql;
    return whole;
}

/* Parses a term of GROUP BY or ORDER BY, which may name an item of the select list. */
static const char *sort_term(struct translator *translator, bool is_order)
{
    struct parser *parser = translator->parser;
    struct scope *scope = translator->scope;
    const struct column *column = select_reference(translator, is_order);
    unsigned position = column ? (unsigned)(column - scope->result->columns) : 0;
    struct expression term = column ? scope->items[position] : whole_expression(translator);
    if (!is_order)
        *PARSER_APPEND(parser, scope->groups, scope->group_count) = term;
    if (is_order && term.type.kind == KIND_ENUM)
        return as_digits(translator, term);
    if (is_order && term.type.is_json && !term.type.is_verbatim)
        return format(parser, "%s COLLATE leat_doc_order", term.sql);
    if (is_zoned(translator, &term.type))
        return as_utc(translator, term);
    struct expression shown = as_shown(translator, term);
    if (column && shown.sql == term.sql)
        return format(parser, "%u", position + 1);
    /* SQLite would take a constant integer for a position. */
    return shown.sql[strspn(shown.sql, "(-0123456789)")] ? collated(translator, shown) : "NULL";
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

/* ---- queries ---- */

static void parse_options(struct translator *translator, struct select *select)
{
    struct parser *parser = translator->parser;
    for (const char *option;
         (option = take_any(
              parser,
              "|ALL|DISTINCT|DISTINCTROW|SQL_NO_CACHE|SQL_CACHE|STRAIGHT_JOIN|HIGH_PRIORITY|"
              "SQL_BIG_RESULT|SQL_SMALL_RESULT|SQL_BUFFER_RESULT|SQL_CALC_FOUND_ROWS|"));) {
        select->compares_rows |= word_in(option, "|DISTINCT|DISTINCTROW|");
        select->scope.joins_in_order |= word_in(option, "|STRAIGHT_JOIN|");
        if (!word_in(option, "|SQL_CALC_FOUND_ROWS|"))
            continue;
        if (!translator->may_count_rows || parser->depth > 1)
            parser_fail(parser, ER_OPTION_PLACE,
                        "Incorrect usage/placement of 'SQL_CALC_FOUND_ROWS'");
        translator->counts_rows = true;
    }
    select->head = select->compares_rows ? "SELECT DISTINCT " : "SELECT ";
}

static void plain_select(struct translator *translator, struct select *select)
{
    struct parser *parser = translator->parser;
    struct string tail = {0};
    const struct token *keyword = parser->token;
    expect(parser, "SELECT");
    select->scope.hints = hints_after(parser, keyword);
    select->scope.joins_in_order =
        select->scope.hints && has_words(select->scope.hints, "JOIN_FIXED_ORDER ( )");
    parse_options(translator, select);
    const struct token *list = parser->token, *from = select_find(list, "FROM"), *after = NULL;
    if (from) {
        parser->token = from + 1;
        if (!take(parser, "DUAL"))
            string_add(parser, &tail, " FROM %s", translate_tables(translator));
        after = parser->token;
        parser->token = list;
    }
    windows_declare(translator);
    select->scope.notes_columns = translator->checks_groups;
    do {
        const struct token *first = parser->token;
        if (!select_star(translator, select))
            select_add(translator, select, first, whole_expression(translator));
    } while (take(parser, ","));
    select->scope.notes_columns = false;
    if (from && parser->token != from)
        parser_syntax(parser);
    if (from)
        parser->token = after;
    const char *where = translate_where(translator);
    string_add(parser, &tail, "%s", where);
    select->scope.result = &select->result;
    select->scope.items = select->items;
    if (take(parser, "GROUP BY")) {
        select->scope.is_grouped = select->compares_rows = true;
        string_add(parser, &tail, " GROUP BY %s", sort_term(translator, false));
        while (take(parser, ","))
            string_add(parser, &tail, ", %s", sort_term(translator, false));
    }
    select->scope.notes_columns = translator->checks_groups;
    if (take(parser, "HAVING")) {
        select->scope.prefers_aliases = true;
        const char *condition = as_condition(translator, whole_expression(translator));
        refuse_volatile(translator, condition);
        string_add(parser, &tail, " %s %s",
                   select->scope.is_grouped ? "HAVING"
                   : where[0]               ? "AND"
                                            : "WHERE",
                   condition);
        select->scope.prefers_aliases = false;
    }
    windows_check(translator);
    select_check_groups(parser, select);
    select->tail = tail.text;
}

/* Takes the opening parentheses that directly enclose each other, and returns their number. */
static unsigned take_parentheses(struct parser *parser)
{
    unsigned count = 0;
    while (count < NESTING_MAX && peek(parser, "(") &&
           (count == 0 || token_is(token_skip(parser->token), ")"))) {
        parser->token++;
        count++;
    }
    return count;
}

static void expect_parentheses(struct parser *parser, unsigned count)
{
    while (count-- > 0)
        expect(parser, ")");
}

/* Whether a SELECT follows, and only a parenthesis ends it. */
static bool peek_plain_select(const struct parser *parser)
{
    for (const struct token *token = parser->token; !token_is(token, ")");
         token = token_skip(token))
        if (token->kind == TOKEN_END ||
            (token->kind == TOKEN_WORD && !token_is(token - 1, ".") &&
             word_in(token->text, "|UNION|EXCEPT|INTERSECT|ORDER|LIMIT|FOR|LOCK|")))
            return false;
    return peek(parser, "SELECT");
}

static struct select *query_term(struct translator *translator, struct scope *outer,
                                 bool may_recurse)
{
    struct parser *parser = translator->parser;
    const struct token *first = parser->token;
    /* SQLite allows no recursion from a subquery, so these parentheses must not become one. */
    unsigned count = may_recurse ? take_parentheses(parser) : 0;
    if (count ? peek_plain_select(parser) : !peek(parser, "(")) {
        struct select *select = select_new(translator, outer);
        plain_select(translator, select);
        expect_parentheses(parser, count);
        return select;
    }
    parser->token = first + 1;
    struct table result;
    translator->scope = outer;
    const char *query = translate_query(translator, &result);
    expect(translator->parser, ")");
    struct select *select = select_new(translator, outer);
    select_from(translator, select, query, &result);
    return select;
}

/* Parses the rest of a UNION, EXCEPT or INTERSECT. */
static const char *compound(struct translator *translator, struct select *first,
                            struct scope *outer, bool may_recurse)
{
    struct parser *parser = translator->parser;
    struct term *terms = NULL;
    unsigned count = 0;
    for (const char *word; (word = take_any(parser, "|UNION|EXCEPT|INTERSECT|"));) {
        struct term term = {word, .is_all = take(parser, "ALL")};
        take(parser, "DISTINCT");
        term.select = query_term(translator, outer, may_recurse);
        *PARSER_APPEND(parser, terms, count) = term;
    }
    /* A recursive query has the types of its first SELECT. */
    return select_combine(translator, first, terms, count,
                          may_recurse &&
                              translator->common_tables[translator->common_count - 1].is_used);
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
        expect(parser, name_count ? ") AS" : "AS");
        unsigned parentheses = take_parentheses(parser), outer_length = translator->chain_length;
        if (!parentheses)
            parser_syntax(parser);
        translator->chain_length = 0;
        struct table result;
        unsigned volatile_count = translator->volatile_count;
        const char *body =
            query(translator, &result, names, name_count, is_recursive ? name : NULL);
        expect_parentheses(parser, parentheses);
        result.name = name;
        result.chain_length = translator->chain_length + 1;
        translator->chain_length = outer_length;
        if (result.chain_length > CHAIN_LENGTH_MAX || translator->common_count >= COMMON_TABLES_MAX)
            parser_refuse(parser,
                          "more than 10000 common table expressions, or a chain of more than 1000");
        *PARSER_APPEND(parser, translator->common_tables, translator->common_count) = result;
        string_add(parser, &sql, sql.length ? ", %q AS %s(%s)" : "%q AS %s(%s)", name,
                   translator->volatile_count > volatile_count && !is_recursive ? "MATERIALIZED "
                                                                                : "",
                   body);
    } while (take(parser, ","));
    return sql.text;
}

/* The later rows of a recursive query can have more digits than the first. */
static struct type recursive_type(struct type type)
{
    if (type.kind == KIND_INTEGER)
        return (struct type){KIND_INTEGER, .is_unsigned = type_is_wide(&type)};
    type = type_as_operand(type);
    type.is_padded = false;
    return type;
}

/* A query after its WITH clause. */
static const char *query_body(struct translator *translator, struct table *result,
                              const char **names, unsigned name_count, const char *recursive_name)
{
    struct parser *parser = translator->parser;
    struct scope *outer = translator->scope;
    struct string sql = {0};
    bool is_enclosed = peek(parser, "(");
    struct select *select = query_term(translator, outer, recursive_name != NULL);
    is_enclosed &= !peek_any(parser, "|UNION|EXCEPT|INTERSECT|ORDER|LIMIT|");
    int64_t inner_offset = is_enclosed ? translator->offset : 0;
    bool has_inner_limit = is_enclosed && translator->has_limit;
    if (name_count && name_count != select->result.column_count)
        parser_fail(parser, ER_VALUE_COUNT, "The list of names does not match the SELECT");
    for (unsigned i = 0; i < name_count; i++)
        select->result.columns[i].name = names[i];
    if (recursive_name) {
        select->result.name = recursive_name;
        for (unsigned i = 0; i < select->result.column_count && peek(parser, "UNION"); i++)
            select->result.columns[i].type = recursive_type(select->result.columns[i].type);
        *PARSER_APPEND(parser, translator->common_tables, translator->common_count) =
            select->result;
    }
    if (peek_any(parser, "|UNION|EXCEPT|INTERSECT|")) {
        const char *all = compound(translator, select, outer, recursive_name != NULL);
        if (peek(parser, "ORDER BY")) {
            const struct table *columns = &select->result;
            select = select_new(translator, outer);
            select_from(translator, select, all, columns);
            select_print(translator, &sql, select, &select->result);
        } else {
            string_add(parser, &sql, "%s", all);
        }
    } else {
        select_print(translator, &sql, select, &select->result);
    }
    size_t unlimited_bytes = sql.length;
    string_add(parser, &sql, "%s", translate_order(translator));
    translator->unlimited_bytes = unlimited_bytes;
    select_check_groups(parser, select);
    string_add(parser, &sql, "%s", translate_limit(translator));
    translator->offset += inner_offset;
    translator->has_limit |= has_inner_limit;
    select_parse_locks(parser, translator->scope);
    *result = select->result;
    translator->scope = outer;
    return sql.text;
}

static const char *query(struct translator *translator, struct table *result, const char **names,
                         unsigned name_count, const char *recursive_name)
{
    struct parser *parser = translator->parser;
    unsigned common_count = translator->common_count;
    bool bound = translator->binds_literals, has_with = take(parser, "WITH");
    struct string *outer_moved = translator->moved,
                  *moved = parser_allocate(parser, sizeof(*moved));
    parser_descend(parser);
    parser_pulse(parser);
    translator->binds_literals = false;
    translator->query_count++;
    if (has_with || !outer_moved)
        translator->moved = moved;
    const char *with = has_with ? with_clause(translator) : NULL;
    const char *sql = query_body(translator, result, names, name_count, recursive_name);
    if (with || moved->length) {
        with = format(parser, "WITH %s%s%s ", with, with && moved->length ? ", " : "", moved->text);
        translator->unlimited_bytes += strlen(with);
        sql = format(parser, "%s%s", with, sql);
    }
    translator->moved = outer_moved;
    translator->common_count = common_count;
    translator->binds_literals = bound;
    parser->depth--;
    return sql;
}

/* SQLite's parser has a small stack, so a deep subquery moves to the nearest WITH clause. It can
 * still name outer columns, because SQLite resolves a common table where it is used. */
const char *translate_query(struct translator *translator, struct table *ret_result)
{
    struct parser *parser = translator->parser;
    unsigned depth = translator->query_depth++, number = translator->query_count;
    /* A WITH clause keeps its own subqueries, so only moving the whole saves space. */
    bool moves = depth > 1 && (depth % NESTED_QUERIES_MAX == 0 || peek(parser, "WITH"));
    const char *sql = query(translator, ret_result, NULL, 0, NULL);
    translator->query_depth--;
    if (!moves)
        return sql;
    string_separate(parser, translator->moved);
    string_add(parser, translator->moved, "leat_%u AS NOT MATERIALIZED (%s)", number, sql);
    /* The comment is for has_volatile. */
    return format(parser, "SELECT * FROM leat_%u%s", number,
                  has_volatile(translator, sql) ? " /* random() */" : "");
}
