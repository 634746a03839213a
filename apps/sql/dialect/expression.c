/* SPDX-License-Identifier: Apache-2.0
 *
 * Operators, with MySQL's precedence and MySQL's rules for operands of different types.
 */
#include <string.h>

#include "dialect/text.h"
#include "dialect/translate.h"

/* ---- arithmetic ---- */

static struct expression exact_integer(struct translator *translator, const char *sql,
                                       bool is_unsigned)
{
    struct expression result = expression_of(
        format(translator->parser, "leat_exact(%s, %u)", sql, is_unsigned), KIND_INTEGER);
    result.type.is_unsigned = is_unsigned;
    return result;
}

/* Scales both operands to integers, because 0.3 and 0.1 as doubles leave a remainder. */
static const char *decimal_remainder(struct parser *parser, const char *left, const char *right,
                                     unsigned scale)
{
    return format(parser, "(mod(leat_round(%s * 1e%u, 0, 0), leat_round(%s * 1e%u, 0, 0)) / 1e%u)",
                  left, scale, right, scale, scale);
}

struct expression expression_arithmetic(struct translator *translator, const char *symbol,
                                        struct expression left, struct expression right)
{
    struct parser *parser = translator->parser;
    left = as_number(translator, left);
    right = as_number(translator, right);
    struct type merged = type_merge(left.type, right.type);
    struct expression result = {.type = {.kind = merged.kind, .scale = merged.scale}};
    bool is_integer = merged.kind <= KIND_INTEGER;
    if (strchr("&|<>", symbol[0])) {
        if (!is_integer)
            parser_refuse(parser, "bit operators on values other than integers");
        return exact_integer(translator, format(parser, "%s %s %s", left.sql, symbol, right.sql),
                             true);
    }
    if (word_in(symbol, "|DIV|")) {
        const char *pattern = is_integer ? "%s / %s" : "leat_round(%s * 1.0 / %s, 0, 1)";
        return exact_integer(translator, format(parser, pattern, left.sql, right.sql), false);
    }
    if (word_in(symbol, "|%|MOD|")) {
        result.sql = is_integer ? format(parser, "(%s %s %s)", left.sql, "%", right.sql)
                     : merged.kind == KIND_DECIMAL
                         ? decimal_remainder(parser, left.sql, right.sql, merged.scale)
                         : format(parser, "mod(%s, %s)", left.sql, right.sql);
    } else if (symbol[0] == '/') {
        result.sql = format(parser, "(%s * 1.0 / %s)", left.sql, right.sql);
        result.type.kind = merged.kind == KIND_REAL ? KIND_REAL : KIND_DECIMAL;
        result.type.scale = left.type.scale + 4;
    } else {
        result.sql = format(parser, "(%s %s %s)", left.sql, symbol, right.sql);
        if (is_integer)
            return exact_integer(translator, result.sql,
                                 left.type.is_unsigned || right.type.is_unsigned);
        if (symbol[0] == '*')
            result.type.scale = left.type.scale + right.type.scale;
    }
    if (result.type.scale > DECIMAL_SCALE_MAX)
        result.type.scale = DECIMAL_SCALE_MAX;
    /* As in MySQL, a quotient keeps more digits than it shows. */
    if (result.type.kind == KIND_DECIMAL)
        result.sql = format(parser, "leat_round(%s, %u, 0)", result.sql,
                            symbol[0] == '/' ? DECIMAL_SCALE_MAX : result.type.scale);
    return result;
}

static struct expression unary(struct translator *translator)
{
    struct parser *parser = translator->parser;
    struct expression result;
    parser_descend(parser);
    if (peek(parser, "-") && parser->token[1].kind != TOKEN_NUMBER) {
        parser->token++;
        result = unary(translator);
        result.type.is_unsigned = false;
        result = expression_arithmetic(translator, "-", expression_of("0", KIND_INTEGER), result);
    } else if (take(parser, "+")) {
        result = unary(translator);
    } else if (take(parser, "!")) {
        result = expression_of(format(parser, "(NOT %s)", unary(translator).sql), KIND_INTEGER);
    } else if (take(parser, "BINARY")) {
        result = expression_of(
            as_type(translator, unary(translator), (struct type){.kind = KIND_BLOB}), KIND_BLOB);
    } else if (peek(parser, "~")) {
        parser_refuse(parser, "the operator ~");
    } else {
        result = expression_primary(translator);
    }
    if (take(parser, "COLLATE")) {
        result = as_text(translator, result);
        result.type.is_binary = collation_is_binary(parser, expect_label(parser));
        result.column = NULL;
        result.sql = collated(translator, result);
    }
    if (peek(parser, "^") || peek(parser, "->") || peek(parser, ":="))
        parser_refuse(parser, format(parser, "the operator %s", parser->token->text));
    parser->depth--;
    return result;
}

/* 0: the token is no arithmetic operator. */
static int precedence(const struct token *token)
{
    static const struct {
        const char *symbol;
        int level;
    } operators[] = {{"|", 1}, {"&", 2}, {"<<", 3}, {">>", 3},  {"+", 4},  {"-", 4},
                     {"*", 5}, {"/", 5}, {"%", 5},  {"DIV", 5}, {"MOD", 5}};
    for (size_t i = 0; i < COUNT_OF(operators); i++)
        if (token_is(token, operators[i].symbol))
            return operators[i].level;
    return 0;
}

static struct expression arithmetic(struct translator *translator, int level_min)
{
    struct parser *parser = translator->parser;
    struct expression left = unary(translator);
    unsigned depth = parser->depth;
    for (int level; (level = precedence(parser->token)) >= level_min;) {
        const char *symbol = parser->token++->text;
        parser_descend(parser);
        if (level == 4 && take(parser, "INTERVAL"))
            left = expression_interval(translator, left, symbol[0] == '-');
        else
            left =
                expression_arithmetic(translator, symbol, left, arithmetic(translator, level + 1));
    }
    parser->depth = depth;
    return left;
}

/* ---- comparisons ---- */

static bool is_string(enum kind kind)
{
    return kind == KIND_TEXT || kind == KIND_BLOB;
}

/* The expression as MySQL converts it for a comparison with a value of the type `other`. */
static struct expression comparable(struct translator *translator, struct expression expression,
                                    struct type other)
{
    enum kind kind = expression.type.kind;
    if (kind == other.kind || kind == KIND_NULL || other.kind == KIND_NULL)
        return expression;
    if (kind_is_number(other.kind))
        return as_number(translator, expression);
    if (other.kind == KIND_DATE && is_string(kind))
        return expression_of(
            format(translator->parser, "leat_temporal(%s, %u)", expression.sql, KIND_NULL),
            KIND_DATE);
    if ((kind_is_temporal(other.kind) && is_string(kind)) || other.kind == KIND_TIME ||
        (kind == KIND_DATE && other.kind == KIND_DATETIME))
        return as_temporal(translator, expression, other.kind);
    if (other.kind == KIND_BLOB && (kind == KIND_TEXT || kind == KIND_ENUM))
        return expression_of(as_type(translator, expression, other), KIND_BLOB);
    return expression;
}

/* SQLite takes a column's collation, but compares all other text by bytes. */
static const char *left_side(struct translator *translator, struct expression left,
                             struct expression right)
{
    bool is_binary = (left.type.kind == KIND_TEXT && left.type.is_binary) ||
                     (right.type.kind == KIND_TEXT && right.type.is_binary);
    if (right.column && !left.column && right.type.is_binary == is_binary)
        return left.sql;
    if (left.column && right.column && left.type.is_binary != is_binary)
        left.column = NULL;
    left.type.is_binary = is_binary;
    return collated(translator, left);
}

/* Converts the values of a row for a comparison with another row. */
static struct expression comparable_row(struct translator *translator, struct expression row,
                                        struct expression other, bool is_left)
{
    struct string sql = {0};
    if (!row.items || row.item_count != other.item_count)
        return row;
    for (unsigned i = 0; i < row.item_count; i++) {
        struct expression mine = comparable(translator, row.items[i], other.items[i].type);
        struct expression theirs = comparable(translator, other.items[i], row.items[i].type);
        string_separate(translator->parser, &sql);
        string_add(translator->parser, &sql, "%s",
                   is_left ? left_side(translator, mine, theirs) : mine.sql);
    }
    row.sql = format(translator->parser, "(%s)", sql.text);
    return row;
}

struct expression expression_compare(struct translator *translator, const char *symbol,
                                     struct expression left, struct expression right)
{
    left = comparable_row(translator, left, right, true);
    right = comparable_row(translator, right, left, false);
    struct expression a = comparable(translator, left, right.type);
    struct expression b = comparable(translator, right, left.type);
    return expression_of(
        format(translator->parser, "(%s %s %s)", left_side(translator, a, b), symbol, b.sql),
        KIND_INTEGER);
}

static const char *in_query(struct translator *translator, struct expression left)
{
    struct parser *parser = translator->parser;
    struct table result;
    const char *query = translate_query(translator, &result);
    if (result.column_count != 1)
        return format(parser, "%s IN (%s)", left.sql, query);
    struct expression item = {format(parser, "%q", result.columns[0].name), result.columns[0].type,
                              .column = result.columns};
    struct expression converted = comparable(translator, item, left.type);
    if (converted.sql != item.sql)
        query = format(parser, "SELECT %s FROM (%s)", converted.sql, query);
    return format(parser, "%s IN (%s)",
                  left_side(translator, comparable(translator, left, item.type), converted), query);
}

static const char *in_list(struct translator *translator, struct expression left)
{
    struct parser *parser = translator->parser;
    struct string list = {0};
    struct expression subject = {0};
    bool is_binary = false;
    do {
        struct expression item =
            comparable_row(translator, translate_expression(translator), left, false);
        is_binary |= item.type.kind == KIND_TEXT && item.type.is_binary;
        struct expression converted = comparable(translator, left, item.type);
        if (item.type.kind != KIND_NULL) {
            if (subject.sql && subject.type.kind != converted.type.kind)
                parser_refuse(parser, "an IN list that mixes numbers, text and bytes");
            subject = converted;
        }
        string_separate(parser, &list);
        string_add(parser, &list, "%s", comparable(translator, item, left.type).sql);
    } while (take(parser, ","));
    if (!subject.sql)
        subject = left;
    if (is_binary && !subject.type.is_binary) {
        subject.type.is_binary = true;
        subject.column = NULL;
    }
    return format(parser, "%s IN (%s)", collated(translator, subject), list.text);
}

static const char *like(struct translator *translator, struct expression left)
{
    struct expression text = as_text(translator, left);
    struct expression pattern = as_text(translator, arithmetic(translator, 1));
    const char *escape =
        take(translator->parser, "ESCAPE") ? as_text(translator, unary(translator)).sql : "'\\'";
    struct type type = type_merge(text.type, pattern.type);
    enum like_mode mode = type.kind == KIND_BLOB ? LIKE_BYTES
                          : type.is_binary       ? LIKE_EXACT
                                                 : LIKE_FOLDED;
    return format(translator->parser, "leat_like(%s, %s, %s, %u)", text.sql, pattern.sql, escape,
                  mode);
}

static struct expression predicate(struct translator *translator)
{
    struct parser *parser = translator->parser;
    struct expression left = arithmetic(translator, 1);
    bool is_negated =
        take(parser, "NOT IN") || take(parser, "NOT BETWEEN") || take(parser, "NOT LIKE");
    const char *sql;
    parser->token -= is_negated;
    if (take(parser, "IN")) {
        expect(parser, "(");
        sql = peek_any(parser, "|SELECT|WITH|") ? in_query(translator, left)
                                                : in_list(translator, left);
        expect(parser, ")");
    } else if (take(parser, "BETWEEN")) {
        const char *low = expression_compare(translator, ">=", left, arithmetic(translator, 1)).sql;
        expect(parser, "AND");
        sql = format(parser, "%s AND %s", low,
                     expression_compare(translator, "<=", left, arithmetic(translator, 1)).sql);
    } else if (take(parser, "LIKE")) {
        sql = like(translator, left);
    } else {
        return left;
    }
    return expression_of(format(parser, is_negated ? "(NOT (%s))" : "(%s)", sql), KIND_INTEGER);
}

static struct expression comparison(struct translator *translator)
{
    struct parser *parser = translator->parser;
    struct expression left = predicate(translator);
    unsigned depth = parser->depth;
    for (;; parser_descend(parser)) {
        const char *symbol = take_any(parser, "|=|<|>|<=|>=|<>|!=|<=>|");
        if (symbol) {
            left = expression_compare(translator, strcmp(symbol, "<=>") == 0 ? "IS" : symbol, left,
                                      predicate(translator));
        } else if (take(parser, "IS")) {
            const char *negation = take(parser, "NOT") ? "NOT " : "";
            const char *pattern = take_any(parser, "|NULL|UNKNOWN|") ? "(%s IS %sNULL)"
                                  : take(parser, "TRUE")             ? "((NOT %s) IS %s0)"
                                  : take(parser, "FALSE")            ? "((NOT %s) IS %s1)"
                                                                     : NULL;
            if (!pattern)
                parser_syntax(parser);
            left = expression_of(format(parser, pattern, left.sql, negation), KIND_INTEGER);
        } else {
            parser->depth = depth;
            return left;
        }
    }
}

/* ---- logic ---- */

static struct expression negation(struct translator *translator)
{
    struct parser *parser = translator->parser;
    if (!take(parser, "NOT"))
        return comparison(translator);
    parser_descend(parser);
    const char *sql = format(parser, "(NOT %s)", negation(translator).sql);
    parser->depth--;
    return expression_of(sql, KIND_INTEGER);
}

static struct expression chain(struct translator *translator, const char *word, const char *symbol,
                               struct expression (*operand)(struct translator *))
{
    struct parser *parser = translator->parser;
    struct expression first = operand(translator);
    if (!peek(parser, word) && !peek(parser, symbol))
        return first;
    struct string sql = {0};
    string_add(parser, &sql, "(%s", first.sql);
    while (take(parser, word) || take(parser, symbol))
        string_add(parser, &sql, " %s %s", word, operand(translator).sql);
    string_add(parser, &sql, ")");
    return expression_of(sql.text, KIND_INTEGER);
}

static struct expression exclusive(struct translator *translator)
{
    struct parser *parser = translator->parser;
    struct expression left = chain(translator, "AND", "&&", negation);
    unsigned depth = parser->depth;
    while (take(parser, "XOR")) {
        parser_descend(parser);
        const char *right = chain(translator, "AND", "&&", negation).sql;
        left =
            expression_of(format(parser, "((NOT %s) <> (NOT %s))", left.sql, right), KIND_INTEGER);
    }
    parser->depth = depth;
    return left;
}

struct expression translate_expression(struct translator *translator)
{
    const struct token *token = translator->parser->token;
    bool is_literal = token->kind >= TOKEN_STRING; /* most expressions of a large INSERT */
    if (is_literal && (token_is(token + 1, ",") || token_is(token + 1, ")")))
        return expression_primary(translator);
    return chain(translator, "OR", "||", exclusive);
}

const char *translate_check(struct parser *parser, const struct table *table, const char *text)
{
    static const struct schema no_tables;
    struct source source = {.alias = table->name, .table = table};
    struct scope scope = {.sources = &source, .source_count = 1};
    struct translator translator = {
        .parser = parser, .schema = &no_tables, .scope = &scope, .is_check = true};
    const struct token *saved = parser->token;
    parser_scan(parser, text, strlen(text));
    const char *sql = translate_expression(&translator).sql;
    expect_end(parser);
    parser->token = saved;
    return sql;
}
