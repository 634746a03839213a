/* SPDX-License-Identifier: Apache-2.0
 *
 * The JSON functions, and conversions to JSON. functions/json.h describes the values.
 */
#include <string.h>

#include "dialect/translate.h"

enum result { DOCUMENT, TEXT, UNPADDED_TEXT, NUMBER, TRUTH };

/* Each letter converts one argument, and those of `more` may repeat. j: a document; v: a value, in
 * which NULL is JSON's null; n: a value or NULL; k: a key; s: text. In `sql`, $1 to $3 are
 * arguments and $* is all of them. $+ is one text of them, as they stand in an array or object. */
static const struct json_function {
    const char *names, *arguments, *more;
    enum result result;
    const char *sql;
} functions[] = {
    {"|JSON_EXTRACT|", "js", "s", DOCUMENT, "leat_doc_extract($*)"},
    {"|JSON_UNQUOTE|", "s", "", TEXT, "leat_doc_unquote($1)"},
    {"|JSON_QUOTE|", "s", "", TEXT, "leat_doc_quote($1)"},
    {"|JSON_VALUE|", "js", "", UNPADDED_TEXT, "leat_doc_value($*)"},
    {"|JSON_TYPE|", "j", "", TEXT, "leat_doc_type($1)"},
    {"|JSON_PRETTY|", "j", "", TEXT, "leat_doc_pretty($1)"},
    {"|JSON_DEPTH|", "j", "", NUMBER, "leat_doc_depth($1)"},
    {"|JSON_LENGTH|", "j", "", NUMBER, "leat_doc_length($1)"},
    {"|JSON_LENGTH|", "js", "", NUMBER, "leat_doc_length(leat_doc_extract($*))"},
    {"|JSON_KEYS|", "j", "", DOCUMENT, "leat_doc_keys($1)"},
    {"|JSON_KEYS|", "js", "", DOCUMENT, "leat_doc_keys(leat_doc_at($*))"},
    {"|JSON_CONTAINS|", "jj", "", TRUTH, "leat_doc_contains($*)"},
    {"|JSON_CONTAINS|", "jjs", "", TRUTH, "leat_doc_contains(leat_doc_at($1, $3), $2)"},
    {"|JSON_CONTAINS_PATH|", "jss", "s", TRUTH, "leat_doc_has_path($*)"},
    {"|JSON_OVERLAPS|", "jj", "", TRUTH, "leat_doc_overlaps($*)"},
    {"|JSON_MEMBER OF|", "nj", "", TRUTH, "leat_doc_member($*)"},
    {"|JSON_ARRAY|", "", "v", DOCUMENT, "leat_doc_built('[' || $+ || ']')"},
    {"|JSON_OBJECT|", "", "kv", DOCUMENT, "leat_doc_built('{' || $+ || '}')"},
    {"|JSON_ARRAYAGG|", "v", "", TEXT, "$+"}, /* for one row */
    {"|JSON_OBJECTAGG|", "kv", "", TEXT, "$+"},
    {"|JSON_SET|", "jsv", "sv", DOCUMENT, "leat_doc_change('s', $*)"},
    {"|JSON_INSERT|", "jsv", "sv", DOCUMENT, "leat_doc_change('i', $*)"},
    {"|JSON_REPLACE|", "jsv", "sv", DOCUMENT, "leat_doc_change('r', $*)"},
    {"|JSON_ARRAY_APPEND|", "jsv", "sv", DOCUMENT, "leat_doc_change('a', $*)"},
    {"|JSON_ARRAY_INSERT|", "jsv", "sv", DOCUMENT, "leat_doc_change('e', $*)"},
    {"|JSON_REMOVE|", "j", "s", DOCUMENT, "leat_doc_change('d', $*)"},
    {"|JSON_MERGE_PATCH|", "jj", "j", DOCUMENT, "leat_doc_merge(1, $*)"},
    {"|JSON_MERGE_PRESERVE|JSON_MERGE|", "jj", "j", DOCUMENT, "leat_doc_merge(0, $*)"},
};

struct expression expression_json(const char *sql)
{
    return (struct expression){sql, .type = {KIND_TEXT, .is_json = true, .collation = COLLATION_BIN,
                                             .strength = STRENGTH_COLUMN}};
}

static const char *text_of(struct translator *translator, struct expression value)
{
    if (value.type.kind == KIND_BLOB)
        parser_refuse(translator->parser, "binary strings in JSON");
    return as_text(translator, as_normal(translator, value)).sql;
}

struct expression as_json_value(struct translator *translator, struct expression value)
{
    struct parser *parser = translator->parser;
    enum kind kind = value.type.kind;
    if (value.type.is_json || kind == KIND_NULL)
        return expression_json(as_normal(translator, value).sql);
    if (value.is_condition && kind == KIND_INTEGER)
        return expression_json(
            format(parser, "CASE %s WHEN 0 THEN 'false' WHEN 1 THEN 'true' END", value.sql));
    if (kind == KIND_DECIMAL)
        return expression_json(
            format(parser, "CAST(%s AS TEXT)", as_scaled(translator, value).sql));
    if (type_is(&value.type, FIELD_YEAR))
        value.type.declared = NULL;
    if (kind == KIND_INTEGER)
        return expression_json(text_of(translator, value));
    if (kind_is_temporal(kind))
        value.type.scale = 6;
    return expression_json(kind == KIND_REAL
                               ? format(parser, "leat_doc_quote(leat_real(%s))", value.sql)
                               : format(parser, "leat_doc_quote(%s)", text_of(translator, value)));
}

struct expression as_json_document(struct translator *translator, struct expression value)
{
    if (value.type.is_json || !kind_has_collation(value.type.kind))
        return as_json_value(translator, value);
    return expression_json(format(translator->parser, "leat_doc_parse(%s)", value.sql));
}

static char letter_of(const struct json_function *function, unsigned index)
{
    size_t count = strlen(function->arguments);
    return index < count ? function->arguments[index]
                         : function->more[(index - count) % strlen(function->more)];
}

static const char *convert(struct translator *translator, struct expression argument, char letter)
{
    if (letter == 'j')
        return as_json_document(translator, argument).sql;
    if (letter == 'v' || letter == 'n')
        return format(translator->parser, letter == 'v' ? "ifnull(%s, 'null')" : "%s",
                      as_json_value(translator, argument).sql);
    return format(translator->parser, letter == 'k' ? "leat_doc_key(%s)" : "%s",
                  text_of(translator, argument));
}

static struct expression expand(struct translator *translator, const struct json_function *function,
                                const struct arguments *call)
{
    struct parser *parser = translator->parser;
    struct string sql = {0};
    for (const char *at = function->sql; *at; at++) {
        if (*at != '$') {
            string_add_bytes(parser, &sql, at, 1);
            continue;
        }
        bool is_all = *++at == '*' || *at == '+';
        unsigned first = is_all ? 0 : (unsigned)(*at - '1');
        string_add(parser, &sql, call->count ? "" : "''");
        for (unsigned i = first; i < (is_all ? call->count : first + 1); i++)
            string_add(parser, &sql, "%s%s",
                       i == first                          ? ""
                       : *at == '*'                        ? ", "
                       : letter_of(function, i - 1) == 'k' ? " || ':' || "
                                                           : " || ',' || ",
                       convert(translator, call->items[i], letter_of(function, i)));
    }
    if (function->result == DOCUMENT)
        return expression_json(sql.text);
    if (function->result >= NUMBER)
        return (struct expression){sql.text, .type.kind = KIND_INTEGER,
                                   .is_condition = function->result == TRUTH};
    return (struct expression){
        sql.text, .type = {KIND_TEXT, .collation = function->result == TEXT ? COLLATION_BIN
                                                                            : COLLATION_0900_BIN}};
}

static struct expression is_valid(struct translator *translator, struct expression value)
{
    const char *sql = value.stored ? value.stored : text_of(translator, value);
    /* A CHECK keeps SQLite's function, which gateways of format 2 have too. It takes a few more
     * texts. */
    if (!translator->is_check && kind_has_collation(value.type.kind) && !value.type.is_json)
        return expression_condition(format(translator->parser, "leat_doc_valid(%s)", sql));
    refuse_volatile(translator, sql);
    return expression_condition(format(translator->parser,
                                       kind_has_collation(value.type.kind)
                                           ? "iif(%s IS NULL, NULL, json_valid(%s))"
                                           : "iif(%s IS NULL, NULL, 0)",
                                       sql, sql));
}

struct expression expression_json_call(struct translator *translator, const struct arguments *call)
{
    bool is_known = word_in(call->name, "|JSON_VALID|");
    if (is_known && call->count == 1)
        return is_valid(translator, call->items[0]);
    for (size_t i = 0; i < COUNT_OF(functions); i++) {
        if (!word_in(call->name, functions[i].names))
            continue;
        size_t count = strlen(functions[i].arguments), more = strlen(functions[i].more);
        if (call->count == count ||
            (more && call->count > count && (call->count - count) % more == 0))
            return expand(translator, &functions[i], call);
        is_known = true;
    }
    parser_fail(translator->parser, is_known ? ER_ARGUMENT_COUNT : ER_DOES_NOT_EXIST,
                "FUNCTION %s with %u arguments does not exist in leat-sql", call->name,
                call->count);
}
