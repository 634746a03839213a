/* SPDX-License-Identifier: Apache-2.0
 *
 * UPDATE and DELETE. A simple one is a single statement of SQLite. One with a subquery, a join or
 * ORDER BY first finds its rows and their new values, and then changes them one by one. So does one
 * in which a later row could repair a foreign key that an earlier row violates.
 */
#include <string.h>

#include "dialect/translate.h"

struct change {
    const char *tables, *where, *order, *limit;
    unsigned *targets; /* indexes of the scope's sources */
    unsigned target_count;
};

static void add_target(struct translator *translator, struct change *change, unsigned index)
{
    const struct table *table = translator->scope->sources[index].table;
    if (!table->definition)
        parser_refuse(translator->parser, "changing rows through a view or a subquery");
    *PARSER_APPEND(translator->parser, change->targets, change->target_count) = index;
    translator->target = table;
    translate_use_table(translator, table, true);
}

/* Parses the tables that a DELETE with a join deletes from. Without a scope it only skips them. */
static void parse_targets(struct translator *translator, struct change *change)
{
    struct parser *parser = translator->parser;
    const struct scope *scope = translator->scope;
    do {
        const char *name = expect_name(parser);
        if (!take(parser, ". *") && take(parser, ".")) {
            name = expect_name(parser);
            take(parser, ". *");
        }
        unsigned i = 0;
        while (i < scope->source_count && strcasecmp(scope->sources[i].alias, name) != 0)
            i++;
        if (i < scope->source_count)
            add_target(translator, change, i);
        else if (scope->source_count)
            parser_fail(parser, ER_UNKNOWN_TARGET, "Unknown table '%s' in MULTI DELETE", name);
    } while (take(parser, ","));
}

static void parse_delete(struct translator *translator, struct change *change)
{
    struct parser *parser = translator->parser;
    bool has_from = take(parser, "FROM");
    const struct token *targets = parser->token;
    parse_targets(translator, change);
    bool has_targets = take(parser, has_from ? "USING" : "FROM");
    if (!has_targets && !has_from)
        parser_syntax(parser);
    parser->token = has_targets ? parser->token : targets;
    change->tables = translate_tables(translator);
    if (!has_targets) {
        if (translator->scope->source_count > 1)
            parser_syntax(parser);
        add_target(translator, change, 0);
        return;
    }
    const struct token *end = parser->token;
    parser->token = targets;
    parse_targets(translator, change);
    parser->token = end;
}

/* Adds the columns that identify a row to the query's list. Returns the condition that finds it. */
static const char *add_key(struct translator *translator, const struct source *source,
                           struct string *list, unsigned *count)
{
    struct parser *parser = translator->parser;
    const struct key *primary = table_primary_key(source->table);
    struct string condition = {0};
    if (!primary && table_column(source->table, "_rowid_"))
        parser_refuse(parser,
                      "this statement for a table with a column _rowid_ and no primary key");
    for (unsigned i = 0; i < (primary ? primary->part_count : 1); i++) {
        const char *column =
            format(parser, "%q.%q", source->alias, primary ? primary->parts[i].column : "_rowid_");
        string_separate(parser, list);
        string_add(parser, list, "%s", column);
        string_add(parser, &condition, i ? " AND %s = ?%u" : "%s = ?%u", column,
                   translator->value_count + ++*count);
    }
    return condition.text;
}

static void change_by_rows(struct translator *translator, const struct change *change)
{
    struct parser *parser = translator->parser;
    const struct scope *scope = translator->scope;
    const char **statements = parser_allocate(parser, change->target_count * sizeof(*statements));
    const char *where = change->where, *group = "";
    struct string list = {0};
    unsigned count = 0;
    translator->binds_literals = false;
    for (unsigned i = 0; i < change->target_count; i++) {
        const struct source *source = &scope->sources[change->targets[i]];
        const char *condition = add_key(translator, source, &list, &count);
        if (translator->is_delete)
            statements[i] =
                format(parser, "DELETE FROM %s.%q AS %q WHERE %s", table_file(source->table),
                       source->table->name, source->alias, condition);
        else
            statements[i] =
                format(parser, "UPDATE %s.%q AS %q SET %s WHERE %s", table_file(source->table),
                       source->table->name, source->alias,
                       store_print(translator, translator->value_count + count + 1), condition);
    }
    /* A row that joins several others is updated once, and one that an outer join lacks never. */
    if (!translator->is_delete && scope->source_count > 1) {
        where = format(parser, "%s %s coalesce(%s, NULL) NOT NULL", where,
                       where[0] ? "AND" : "WHERE", list.text);
        group = format(parser, " GROUP BY %s", list.text);
    }
    /* MySQL scans a table by its primary key. That order decides whether unique values collide. */
    const char *order = change->order;
    if (!order[0] && !change->limit[0] && scope->source_count == 1)
        order = format(parser, " ORDER BY %s", list.text);
    for (unsigned i = 0; i < scope->assignment_count; i++)
        string_add(parser, &list, ", %s", scope->assignments[i].sql);
    /* Without a limit, SQLite may drop the order of a subquery. */
    const char *rows =
        format(parser,
               "WITH leat_rows AS MATERIALIZED (SELECT %s FROM %s%s%s%s%s) SELECT * FROM leat_rows",
               list.text, change->tables, where, group, order,
               change->limit[0] ? change->limit : " LIMIT -1");
    translator->execute(translator->context, &(struct step){rows, statements, change->target_count,
                                                            false, translator->ignores});
}

static bool checks_each_row(const struct translator *translator)
{
    const struct scope *scope = translator->scope;
    unsigned kinds = translator->is_delete ? REFERRED_BY_ITSELF | REFERRED_WITH_CASCADE : 0;
    for (unsigned i = 0; i < scope->assignment_count; i++)
        kinds |= scope->assignments[i].column->is_in_unique_key ? REFERRED : 0;
    return kinds && (table_referrers(translator->schema, translator->target) & kinds);
}

static void update_or_delete(struct translator *translator, struct scope *scope)
{
    struct parser *parser = translator->parser;
    struct change change = {0};
    scope->hints = hints_after(parser, parser->token);
    translator->is_delete = token_is(parser->token++, "DELETE");
    take(parser, "LOW_PRIORITY");
    translator->ignores = take(parser, "IGNORE");
    if (translator->is_delete) {
        parse_delete(translator, &change);
    } else {
        change.tables = translate_tables(translator);
        expect(parser, "SET");
        store_assignments(translator);
        add_target(translator, &change, (unsigned)(scope->assignments[0].source - scope->sources));
    }
    unsigned assignment_count = scope->assignment_count;
    scope->assignment_count = 0; /* the other clauses see the old values */
    change.where = translate_where(translator);
    change.order = translate_order(translator);
    change.limit = translate_limit(translator);
    scope->assignment_count = assignment_count;
    expect_end(parser);
    if (scope->source_count > 1 && (change.order[0] || change.limit[0]))
        parser_refuse(parser, "ORDER BY and LIMIT in a change with a join");
    if (scope->source_count > 1 || translator->query_count || change.order[0] ||
        translator->ignores || checks_each_row(translator)) {
        change_by_rows(translator, &change);
        return;
    }
    const char *name =
        format(parser, "%s.%q AS %q%s", table_file(translator->target), translator->target->name,
               scope->sources[0].alias, scope->sources[0].indexing);
    const char *sql = translator->is_delete
                          ? format(parser, "DELETE FROM %s%s%s", name, change.where, change.limit)
                          : format(parser, "UPDATE %s SET %s%s%s", name, store_print(translator, 0),
                                   change.where, change.limit);
    translator->execute(translator->context,
                        &(struct step){.statements = &sql, .count = 1, .is_alone = true});
}

void translate_change(struct translator *translator)
{
    struct parser *parser = translator->parser;
    translator->binds_literals = true;
    if (peek_any(parser, "|INSERT|REPLACE|")) {
        translate_insert(translator);
        return;
    }
    if (!peek_any(parser, "|UPDATE|DELETE|"))
        parser_syntax(parser);
    translator->scope = parser_allocate(parser, sizeof(*translator->scope));
    update_or_delete(translator, translator->scope);
}
