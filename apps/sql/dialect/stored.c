/* SPDX-License-Identifier: Apache-2.0
 *
 * The columns whose values differ between a row and an expression. A row has a TIMESTAMP in UTC,
 * and an expression in the session's time zone. A row has JSON as any valid text, and an
 * expression in normal form. Unique and foreign keys compare texts, so their JSON stays *verbatim*
 * until a function looks into it.
 *
 * When clocks go back, an hour comes twice. A local TIMESTAMP of the second one ends in a space,
 * its *mark*, so that it stays distinct and converts back to the same moment.
 */
#include <stdio.h>
#include <string.h>

#include "dialect/translate.h"

const char *translate_zone(struct translator *translator)
{
    if (!translator->knows_zone && translator->variable) {
        struct value name = translator->variable(translator->context, "time_zone", true);
        if (name.type == VALUE_TEXT)
            snprintf(translator->zone, sizeof(translator->zone), "%.*s", (int)name.length,
                     name.bytes);
        if (word_in(translator->zone, "|+00:00|+0:00|UTC|SYSTEM|"))
            translator->zone[0] = 0;
        translator->knows_zone = true;
    }
    return translator->zone[0] ? translator->zone : NULL;
}

bool is_zoned(struct translator *translator, const struct type *type)
{
    return type_is(type, FIELD_TIMESTAMP) && translate_zone(translator);
}

struct expression as_local(struct translator *translator, struct expression utc)
{
    if (translate_zone(translator)) {
        utc.sql = format(translator->parser,
                         type_is(&utc.type, FIELD_TIMESTAMP) ? "leat_local(%s, %L)"
                                                             : "rtrim(leat_local(%s, %L))",
                         utc.sql, translator->zone);
        utc.constant = NULL;
    }
    return utc;
}

const char *as_utc(struct translator *translator, struct expression local)
{
    const char *zone = translate_zone(translator);
    if (is_zoned(translator, &local.type) && local.stored)
        return local.stored;
    const char *sql = local.type.kind == KIND_DATETIME
                          ? local.sql
                          : as_temporal(translator, local, KIND_DATETIME).sql;
    return zone ? format(translator->parser, "leat_utc(%s, %L)", sql, zone) : sql;
}

struct expression as_unmarked(struct translator *translator, struct expression value)
{
    if (!is_zoned(translator, &value.type))
        return value;
    return (struct expression){format(translator->parser, "rtrim(%s)", value.sql),
                               .type = {KIND_DATETIME, .scale = value.type.scale}};
}

struct expression as_read(struct translator *translator, struct expression value)
{
    value.type.is_verbatim &= !translator->is_check; /* a new key must not change a check */
    if (value.type.is_json ? value.type.is_verbatim : !is_zoned(translator, &value.type))
        return value;
    value.stored = value.sql;
    if (!value.type.is_json)
        return as_local(translator, value);
    value.sql = format(translator->parser, "leat_doc_stored(%s)", value.sql);
    return value;
}

struct expression as_normal(struct translator *translator, struct expression value)
{
    if (!value.type.is_verbatim)
        return value;
    value.type.is_verbatim = false;
    return as_read(translator, value);
}

bool column_is_indexed(const struct table *table, const struct column *column)
{
    for (unsigned k = 0; k < table->key_count; k++)
        for (unsigned i = 0; i < table->keys[k].part_count; i++)
            if (table_column(table, table->keys[k].parts[i].column) == column)
                return true;
    return false;
}
