/* SPDX-License-Identifier: Apache-2.0
 *
 * ALGORITHM and LOCK of a schema change. All writers wait while a change reads rows, which only a
 * small table hides. A change that does more than they allow gets a warning. It is refused if MySQL
 * refuses it too, or with --strict.
 */
#include <string.h>

#include "server/session.h"

#define SMALL_ROWS 1000u

/* Whether MySQL too must copy the rows for this change of a column. */
static bool changes_type(struct parser *parser, struct type from, struct type to)
{
    if (from.declared != to.declared)
        return true;
    if (from.kind == KIND_ENUM) {
        to.member_count = to.member_count < from.member_count ? to.member_count : from.member_count;
    } else if (from.kind == KIND_INTEGER && !type_is(&from, FIELD_BIT)) {
        to.length = from.length; /* a display width */
    } else if (type_is(&from, FIELD_VAR_STRING)) {
        return to.length < from.length;
    }
    return strcmp(type_print(parser, &from), type_print(parser, &to)) != 0;
}

static bool converts_column(struct parser *parser, const struct table *old,
                            const struct table *table)
{
    for (const struct column *column = table->columns;
         column < table->columns + table->column_count; column++)
        if (column->origin &&
            changes_type(parser, table_column(old, column->origin)->type, column->type))
            return true;
    return false;
}

static bool has_same_bytes(const struct type *from, const struct type *to)
{
    if (from->kind != KIND_TEXT || to->kind != KIND_BLOB || !type_is(to, from->declared->field))
        return false;
    unsigned unit =
        type_is(to, FIELD_BLOB) ? 1 : collation_charset(from->collation)->character_bytes;
    return to->length == from->length * unit && (unit == 1 || !type_is(to, FIELD_STRING));
}

bool algorithm_keeps_spaces(struct parser *parser, const struct table *old,
                            const struct table *table)
{
    for (const struct column *column = table->columns;
         column < table->columns + table->column_count; column++) {
        const struct type *from = column->origin ? &table_column(old, column->origin)->type : NULL;
        if (from && changes_type(parser, *from, column->type) &&
            !has_same_bytes(from, &column->type))
            return false;
    }
    return !table->algorithm || !word_in(table->algorithm, "|COPY|");
}

static bool is_small(struct session *session, const struct table *table)
{
    const char *sql = format(&session->statement.parser, "SELECT 1 FROM %q LIMIT 1 OFFSET %u",
                             table->name, SMALL_ROWS);
    return statement_query(session, sql).type == VALUE_NULL;
}

void algorithm_check(struct session *session, const struct table *old, const struct table *table,
                     enum effort effort)
{
    struct parser *parser = &session->statement.parser;
    const char *algorithm = table->algorithm ? table->algorithm : "DEFAULT";
    const char *lock = table->lock ? table->lock : "DEFAULT";
    if (!word_in(algorithm, "|DEFAULT|INSTANT|NOCOPY|INPLACE|COPY|"))
        parser_fail(parser, ER_UNKNOWN_ALGORITHM, "Unknown ALGORITHM '%.100s'", algorithm);
    if (!word_in(lock, "|DEFAULT|NONE|SHARED|EXCLUSIVE|"))
        parser_fail(parser, ER_UNKNOWN_LOCK, "Unknown LOCK type '%.100s'", lock);
    if (word_in(algorithm, "|COPY|") && word_in(lock, "|NONE|"))
        parser_fail(
            parser, ER_ALGORITHM,
            "LOCK=NONE is not supported. Reason: ALGORITHM=COPY needs a lock. Try LOCK=SHARED.");
    bool is_beyond =
        word_in(algorithm, effort == EFFORT_COPY ? "|INSTANT|NOCOPY|INPLACE|" : "|INSTANT|");
    if (effort == EFFORT_NONE || !(is_beyond || word_in(lock, "|NONE|")))
        return;
    bool is_refused_by_mysql =
        (effort == EFFORT_COPY && converts_column(parser, old, table)) ||
        (word_in(algorithm, "|INSTANT|") && table->key_count > old->key_count);
    if (!is_refused_by_mysql && is_small(session, old))
        return;
    const char *text =
        format(parser,
               "%s=%s is not supported. Reason: the change %s table '%s' while the database's "
               "writers wait. Try %s.",
               is_beyond ? "ALGORITHM" : "LOCK", is_beyond ? algorithm : lock,
               effort == EFFORT_COPY ? "copies" : "reads all of", old->name,
               is_beyond ? "ALGORITHM=COPY" : "LOCK=SHARED");
    if (is_refused_by_mysql || settings.is_strict)
        parser_fail(parser, ER_ALGORITHM, "%s", text);
    statement_warn(session, ER_ALGORITHM, text);
}
