/* SPDX-License-Identifier: Apache-2.0
 *
 * The SQL mode ONLY_FULL_GROUP_BY: a column in the select list, HAVING or ORDER BY must have one
 * value in each group. MySQL infers that from unique keys and equalities, and MariaDB does not. In
 * doubt, this accepts.
 */
#include <string.h>

#include "dialect/select.h"

/* For each column of each source, whether it has one value in a group. */
struct fixed {
    const struct scope *scope;
    bool **columns;
    bool has_grown;
};

/* NULL unless the expression is a column of the scope. */
static bool *mark_of(const struct fixed *fixed, const struct expression *expression)
{
    for (unsigned i = 0; expression->column && i < fixed->scope->source_count; i++) {
        const struct source *source = &fixed->scope->sources[i];
        if (source->alias == expression->source->alias &&
            source->table == expression->source->table)
            return &fixed->columns[i][expression->column - source->table->columns];
    }
    return NULL;
}

static void fix(struct fixed *fixed, bool *mark)
{
    if (mark && !*mark)
        *mark = fixed->has_grown = true;
}

/* The keys of a view or subquery are unknown, so any of its columns counts as one. */
static bool has_fixed_key(const struct table *table, const bool *marks)
{
    for (unsigned i = 0; !table->definition && i < table->column_count; i++)
        if (marks[i])
            return true;
    for (unsigned k = 0; k < table->key_count; k++) {
        const struct key *key = &table->keys[k];
        bool is_fixed = key->kind <= KEY_UNIQUE;
        for (unsigned i = 0; is_fixed && i < key->part_count; i++)
            is_fixed = marks[table_column(table, key->parts[i].column) - table->columns];
        if (is_fixed)
            return true;
    }
    return false;
}

static void infer(struct parser *parser, struct fixed *fixed)
{
    const struct scope *scope = fixed->scope;
    for (unsigned i = 0; i < scope->equated_count; i++) {
        const bool *other = mark_of(fixed, &scope->equated[i ^ 1]);
        if (!other || *other)
            fix(fixed, mark_of(fixed, &scope->equated[i]));
        parser_pulse(parser);
    }
    for (unsigned s = 0; s < scope->source_count; s++) {
        const struct table *table = scope->sources[s].table;
        bool is_one_row = has_fixed_key(table, fixed->columns[s]);
        for (unsigned i = 0; is_one_row && i < table->column_count; i++)
            fix(fixed, &fixed->columns[s][i]);
    }
}

static bool is_in_group_term(const struct scope *scope, const struct loose *loose)
{
    for (unsigned i = 0; i < scope->group_count; i++)
        if (!scope->groups[i].column && strstr(scope->groups[i].sql, loose->column.sql) &&
            strstr(loose->whole, scope->groups[i].sql))
            return true;
    return false;
}

static void check_column(struct parser *parser, const struct fixed *fixed,
                         const struct expression *column)
{
    const bool *mark = mark_of(fixed, column);
    if (mark && !*mark)
        parser_fail(parser, fixed->scope->group_count ? ER_NOT_GROUPED : ER_NO_GROUPS,
                    "Column '%s.%s' is not in GROUP BY or an aggregate, which "
                    "sql_mode=ONLY_FULL_GROUP_BY requires",
                    column->source->alias, column->column->name);
}

void select_check_groups(struct parser *parser, const struct select *select)
{
    const struct scope *scope = &select->scope;
    if (!scope->notes_columns || !scope->is_grouped)
        return;
    struct fixed fixed = {scope, parser_allocate(parser, scope->source_count * sizeof(bool *)),
                          true};
    for (unsigned i = 0; i < scope->source_count; i++)
        fixed.columns[i] = parser_allocate(parser, scope->sources[i].table->column_count);
    for (unsigned i = 0; i < scope->group_count; i++)
        fix(&fixed, mark_of(&fixed, &scope->groups[i]));
    while (fixed.has_grown) {
        fixed.has_grown = false;
        infer(parser, &fixed);
    }
    for (unsigned i = 0; i < select->result.column_count; i++)
        check_column(parser, &fixed, &select->items[i]);
    for (unsigned i = 0; i < scope->loose_count; i++) {
        if (!is_in_group_term(scope, &scope->loose[i]))
            check_column(parser, &fixed, &scope->loose[i].column);
        parser_pulse(parser);
    }
}
