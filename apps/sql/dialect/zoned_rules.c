/* SPDX-License-Identifier: Apache-2.0
 *
 * SQLite evaluates checks and generated columns in UTC. This file refuses the statements in which
 * the session's time zone would give them another value.
 */
#include <string.h>

#include "dialect/translate.h"

static bool may_use_zone(const struct table *table, const char *text)
{
    for (unsigned i = 0; i < table->column_count; i++)
        if (type_is(&table->columns[i].type, FIELD_TIMESTAMP))
            return true;
    return strcasestr(text, "unix") != NULL;
}

void refuse_zoned_rule(struct translator *translator, const struct table *table, const char *text,
                       const struct column *column)
{
    struct parser *parser = translator->parser;
    if (may_use_zone(table, text) && translate_zone(translator) &&
        translate_uses_zone(parser, table, text, column))
        parser_refuse(parser,
                      format(parser,
                             "a %s that depends on the time zone, unless time_zone is UTC: %s",
                             column ? "generated column" : "CHECK", text));
}

/* Whether the statement can change a column that the text reads. */
static bool is_affected(struct translator *translator, const struct table *table, const char *text)
{
    const struct scope *scope = translator->scope;
    if (translator->is_insert || !scope)
        return true;
    for (const struct column *column = table->columns;
         column < table->columns + table->column_count; column++) {
        bool changes = column->generated || column->updates_to_now;
        for (unsigned i = 0; i < scope->assignment_count; i++)
            changes |= scope->assignments[i].column == column;
        if (changes && column_rename_in(translator->parser, text, column->name, ""))
            return true;
    }
    return false;
}

static void refuse_if_affected(struct translator *translator, const struct table *table,
                               const char *text, const struct column *column)
{
    if (text && may_use_zone(table, text) && translate_zone(translator) &&
        is_affected(translator, table, text))
        refuse_zoned_rule(translator, table, text, column);
}

void refuse_zoned_rules(struct translator *translator, const struct table *table, bool writes_rows)
{
    for (unsigned i = 0; writes_rows && i < table->column_count; i++)
        refuse_if_affected(translator, table, table->columns[i].generated, &table->columns[i]);
    for (unsigned i = 0; i < table->key_count; i++)
        if (writes_rows || !table->keys[i].sql)
            refuse_if_affected(translator, table, table->keys[i].text, NULL);
}
