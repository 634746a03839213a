/* SPDX-License-Identifier: Apache-2.0
 *
 * Finds the tables and columns that names mean, and parses LIMIT.
 */
#include <string.h>

#include "dialect/translate.h"

#define SOURCES_MAX 61u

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
    const struct table *table =
        translator->temporary ? translator->temporary(translator->context, name) : NULL;
    if (!table)
        table = schema_find(translator->schema, name);
    if (!table)
        parser_fail(translator->parser, ER_UNKNOWN_TABLE, "Table '%s.%s' doesn't exist",
                    translator->database, name);
    return table;
}

void translate_use_table(struct translator *translator, const struct table *table, bool changes)
{
    if (translator->use_table)
        translator->use_table(translator->context, table, changes);
}

void scope_add(struct translator *translator, struct source source)
{
    struct parser *parser = translator->parser;
    struct scope *scope = translator->scope;
    if (scope->source_count == SOURCES_MAX)
        parser_refuse(parser, "more than 61 tables in a join");
    for (unsigned i = 0; i < scope->source_count; i++)
        if (strcasecmp(scope->sources[i].alias, source.alias) == 0)
            parser_fail(parser, ER_SAME_ALIAS, "Not unique table/alias: '%s'", source.alias);
    for (unsigned i = 0; i < source.table->column_count; i++)
        *PARSER_APPEND(parser, scope->visible, scope->visible_count) =
            (struct visible){scope->source_count, &source.table->columns[i]};
    *PARSER_APPEND(parser, scope->sources, scope->source_count) = source;
}

const char *result_name(struct parser *parser, const char *name)
{
    return strcasecmp(name, "true") == 0 || strcasecmp(name, "false") == 0
               ? format(parser, "leat %s", name)
               : name;
}

struct expression expression_column(struct translator *translator, const struct source *source,
                                    const struct column *column)
{
    const char *alias = source->sql_alias ? source->sql_alias : source->alias;
    const char *sql =
        translator->is_check
            ? format(translator->parser, "%q", column->name)
            : format(translator->parser,
                     source->hidden && source->hidden[column - source->table->columns] ? "(+%q.%q)"
                                                                                       : "%q.%q",
                     alias,
                     source->table->definition ? column->name
                                               : result_name(translator->parser, column->name));
    if (column->is_virtual && source->table->definition && translator->use_virtual)
        translator->use_virtual(translator, source->table, column->generated, column);
    struct expression result = {sql, column->type, .column = column, .source = source};
    result.type.strength = STRENGTH_COLUMN;
    return source->table->definition || translator->is_check ? as_read(translator, result) : result;
}

/* ---- USING and NATURAL ---- */

static struct visible *find_visible(struct parser *parser, struct visible *begin,
                                    struct visible *end, const char *name)
{
    struct visible *found = NULL;
    for (; begin < end; begin++) {
        if (!begin->column || strcasecmp(begin->column->name, name) != 0)
            continue;
        if (found)
            parser_fail(parser, ER_AMBIGUOUS, "Column '%s' is ambiguous", name);
        found = begin;
    }
    return found;
}

static struct expression visible_column(struct translator *translator, const struct scope *scope,
                                        const struct visible *visible)
{
    return expression_column(translator, &scope->sources[visible->source], visible->column);
}

const char *scope_merge(struct translator *translator, unsigned left, unsigned right,
                        bool is_natural, bool is_right_join)
{
    struct parser *parser = translator->parser;
    struct scope *scope = translator->scope;
    size_t bytes = scope->visible_count * sizeof(*scope->visible);
    struct visible *old = memcpy(parser_allocate(parser, bytes), scope->visible, bytes);
    struct visible *sides[2][2] = {{old + left, old + right},
                                   {old + right, old + scope->visible_count}};
    struct visible **first = sides[is_right_join], **second = sides[!is_right_join];
    struct string names = {0}, sql = {0};
    for (bool more = !is_natural; more; more = take(parser, ",")) {
        const char *name = expect_name(parser);
        if (!find_visible(parser, first[0], first[1], name) ||
            !find_visible(parser, second[0], second[1], name))
            parser_fail(parser, ER_UNKNOWN_COLUMN, "Unknown column '%s' in 'from clause'", name);
        string_add(parser, &names, " %q ", name);
    }
    /* The common columns come first, and each only once. */
    scope->visible_count = left;
    for (struct visible *mine = first[0]; mine < first[1]; mine++) {
        if (names.text && !strcasestr(names.text, format(parser, " %q ", mine->column->name)))
            continue;
        struct visible *other = find_visible(parser, second[0], second[1], mine->column->name);
        if (!other)
            continue;
        string_add(parser, &sql, sql.length ? " AND %s" : "%s",
                   expression_compare(translator, "=", visible_column(translator, scope, mine),
                                      visible_column(translator, scope, other))
                       .sql);
        scope->visible[scope->visible_count++] = *mine;
        mine->column = other->column = NULL;
    }
    for (unsigned i = 0; i < 2; i++)
        for (struct visible *rest = (i ? second : first)[0]; rest < (i ? second : first)[1]; rest++)
            if (rest->column)
                scope->visible[scope->visible_count++] = *rest;
    return sql.length ? sql.text : "1";
}

/* ---- names ---- */

static bool find_alias(const struct scope *scope, const char *name, struct expression *ret_found)
{
    const struct column *column = scope->result ? table_column(scope->result, name) : NULL;
    if (column)
        *ret_found = scope->items[column - scope->result->columns];
    return column != NULL;
}

/* In HAVING, a column of GROUP BY hides an alias, and an alias hides any other column. */
static bool find_preferred(const struct scope *scope, const char *name,
                           struct expression *ret_found)
{
    for (unsigned i = 0; i < scope->group_count; i++) {
        if (scope->groups[i].column && strcasecmp(scope->groups[i].column->name, name) == 0) {
            *ret_found = scope->groups[i];
            return true;
        }
    }
    return find_alias(scope, name, ret_found);
}

static bool find_column(struct translator *translator, const struct scope *scope,
                        const char *qualifier, const char *name, struct expression *ret_found)
{
    if (!qualifier && scope->visible) {
        const struct visible *found = find_visible(translator->parser, scope->visible,
                                                   scope->visible + scope->visible_count, name);
        if (found)
            *ret_found = visible_column(translator, scope, found);
        return found != NULL;
    }
    for (const struct source *source = scope->sources;
         source && source < scope->sources + scope->source_count; source++) {
        const struct column *column = table_column(source->table, name);
        if (column && (!qualifier || strcasecmp(qualifier, source->alias) == 0)) {
            *ret_found = expression_column(translator, source, column);
            return true;
        }
    }
    return false;
}

/* A SET clause is evaluated from left to right, so an assigned column has its new value. */
static struct expression latest_value(struct translator *translator, const struct scope *scope,
                                      struct expression column)
{
    for (unsigned i = 0; i < scope->assignment_count; i++) {
        const struct assignment *assignment = &scope->assignments[i];
        if (assignment->column != column.column || assignment->source != column.source)
            continue;
        refuse_volatile(translator, assignment->sql);
        return as_read(translator, (struct expression){assignment->sql, .type = column.type});
    }
    return column;
}

struct expression expression_name(struct translator *translator)
{
    struct parser *parser = translator->parser;
    const char *name = expect_name(parser), *qualifier = NULL;
    for (unsigned dots = 0; dots < 2 && take(parser, "."); dots++) {
        if (qualifier && strcasecmp(qualifier, SYSTEM_DATABASE) != 0 &&
            (!translator->database || strcmp(qualifier, translator->database) != 0))
            parser_refuse(parser, "statements that use more than one database");
        qualifier = name;
        name = expect_label(parser);
    }
    struct expression found;
    bool is_in_aggregate = false;
    for (struct scope *scope = translator->scope; scope; scope = scope->outer) {
        is_in_aggregate |= scope->is_in_aggregate;
        if (!qualifier && scope->prefers_aliases && find_preferred(scope, name, &found))
            return found;
        if (find_column(translator, scope, qualifier, name, &found)) {
            if (scope->notes_columns && !is_in_aggregate)
                *PARSER_APPEND(parser, scope->loose, scope->loose_count) =
                    (struct loose){.column = found};
            return latest_value(translator, scope, found);
        }
        if (!qualifier && find_alias(scope, name, &found))
            return found;
    }
    parser_fail(parser, ER_UNKNOWN_COLUMN, "Unknown column '%s%s%s'", qualifier ? qualifier : "",
                qualifier ? "." : "", name);
}

/* ---- LIMIT ---- */

static struct expression limit_number(struct translator *translator)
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
    if (value.type > VALUE_INTEGER && value.type != VALUE_BLOB) {
        struct digits digits;
        is_whole =
            digits_of(&value, &digits) && digits.count <= digits.point && !digits.is_negative;
        value = value_integer(digits.point > 18 ? INT64_MAX / 2 : (int64_t)digits_wide(&digits));
    }
    if (value.type != VALUE_INTEGER || value.integer < 0 || !is_whole)
        parser_fail(parser, ER_ARGUMENTS, "LIMIT needs an integer that is not negative");
    return expression_value(translator, value);
}

const char *translate_limit(struct translator *translator)
{
    struct parser *parser = translator->parser;
    translator->offset = 0;
    translator->has_limit = take(parser, "LIMIT");
    if (!translator->has_limit)
        return "";
    struct expression first = limit_number(translator);
    const char *word = take_any(parser, "|,|OFFSET|");
    if (!word)
        return format(parser, " LIMIT %s", first.sql);
    struct expression second = limit_number(translator);
    translator->offset = (word[0] == ',' ? first : second).constant->integer;
    return format(parser, " LIMIT %s %s %s", first.sql, word, second.sql);
}
