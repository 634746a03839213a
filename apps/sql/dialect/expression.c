/* SPDX-License-Identifier: Apache-2.0
 *
 * Parses operators with MySQL's precedence.
 */
#include <string.h>

#include "dialect/translate.h"

#define OPERATORS_MAX    1000u
#define CONDITIONS_MAX   10000u
#define GROUP_CONDITIONS 100u

/* ---- arithmetic ---- */

static struct expression negated(struct translator *translator, struct expression operand)
{
    return expression_condition(
        format(translator->parser, "(NOT %s)", as_condition(translator, operand)));
}

/* INTERVAL amount unit + date. MySQL would take a comparison after it for a part of the date. */
static struct expression leading_interval(struct translator *translator)
{
    struct parser *parser = translator->parser;
    struct expression amount = translate_expression(translator);
    const struct token *unit = parser->token;
    expect_label(parser);
    expect(parser, "+");
    struct expression date = expression_term(translator);
    const struct token *end = parser->token;
    if (peek_any(parser, "|=|<|>|<=|>=|<>|!=|<=>|IS|NOT|IN|BETWEEN|LIKE|"))
        parser_refuse(parser, "a comparison after INTERVAL ... + date without parentheses");
    parser->token = unit;
    date = expression_interval(translator, date, amount, false);
    parser->token = end;
    return date;
}

static struct expression unary(struct translator *translator)
{
    struct parser *parser = translator->parser;
    struct expression result;
    parser_descend(parser);
    if (peek(parser, "-") && parser->token[1].kind != TOKEN_NUMBER) {
        parser->token++;
        result = expression_negate(translator, unary(translator));
    } else if (take(parser, "+")) {
        result = unary(translator);
    } else if (take(parser, "!")) {
        result = negated(translator, unary(translator));
    } else if (take(parser, "BINARY")) {
        result = expression_of(
            as_type(translator, unary(translator), (struct type){.kind = KIND_BLOB}), KIND_BLOB);
    } else if (take(parser, "INTERVAL")) {
        result = leading_interval(translator);
    } else if (take(parser, "~")) {
        result = unary(translator);
        if (result.type.kind == KIND_BLOB && !result.is_hex)
            parser_refuse(parser, "bit operations on binary strings");
        result =
            expression_arithmetic(translator, "^", result, expression_of("(-1)", KIND_INTEGER));
    } else {
        result = expression_primary(translator);
    }
    if ((result.column || result.stored) && (peek(parser, "->") || peek(parser, "->>"))) {
        bool unquotes = token_is(parser->token++, "->>");
        struct expression arguments[] = {result, expression_primary(translator)};
        result = expression_builtin(translator, "JSON_EXTRACT", arguments, 2);
        if (unquotes)
            result = expression_builtin(translator, "JSON_UNQUOTE", &result, 1);
    }
    if (take(parser, "COLLATE")) {
        result = as_text(translator, result);
        enum collation collation = collation_find(parser, expect_label(parser));
        result.sql = in_collation(translator, result, collation);
        result.type.collation = collation;
        result.type.strength = STRENGTH_EXPLICIT;
        result.column = NULL;
    }
    if (peek(parser, ":="))
        parser_refuse(parser, "the operator := outside SET");
    parser->depth--;
    return result;
}

static struct expression concatenation(struct translator *translator)
{
    struct parser *parser = translator->parser;
    struct expression next = unary(translator), *items = NULL;
    unsigned count = 0;
    if (!peek(parser, CONCAT_SYMBOL))
        return next;
    for (;; next = unary(translator)) {
        *PARSER_APPEND(parser, items, count) = next;
        if (!take(parser, CONCAT_SYMBOL))
            return expression_builtin(translator, "CONCAT", items, count);
    }
}

/* 0: the token is no arithmetic operator. */
static int precedence(const struct token *token)
{
    static const struct {
        const char *symbol;
        int level;
    } operators[] = {{"|", 1}, {"&", 2}, {"<<", 3}, {">>", 3},  {"+", 4},   {"-", 4},
                     {"*", 5}, {"/", 5}, {"%", 5},  {"DIV", 5}, {"MOD", 5}, {"^", 6}};
    if (token->kind != TOKEN_SYMBOL && token->length != 3)
        return 0;
    for (size_t i = 0; i < COUNT_OF(operators); i++)
        if (token_is(token, operators[i].symbol))
            return operators[i].level;
    return 0;
}

static struct expression arithmetic(struct translator *translator, int level_min)
{
    struct parser *parser = translator->parser;
    struct expression left = concatenation(translator);
    unsigned count = 0;
    for (int level; (level = precedence(parser->token)) >= level_min;) {
        const char *symbol = parser->token++->text;
        if (++count > OPERATORS_MAX)
            parser_refuse(parser, "more than 1000 operators in a row");
        if (level == 4 && take(parser, "INTERVAL"))
            left = expression_interval(translator, left, translate_expression(translator),
                                       symbol[0] == '-');
        else
            left =
                expression_arithmetic(translator, symbol, left, arithmetic(translator, level + 1));
    }
    return left;
}

struct expression expression_term(struct translator *translator)
{
    return arithmetic(translator, 1);
}

/* ---- comparisons ---- */

/* Parses a query and its closing parenthesis. */
static const char *with_query(struct translator *translator, struct expression left,
                              const char *symbol, bool is_all)
{
    struct table result;
    const char *query = translate_query(translator, &result);
    expect(translator->parser, ")");
    return compare_query(translator, left, symbol, is_all, query, &result);
}

static const char *in(struct translator *translator, struct expression left)
{
    struct parser *parser = translator->parser;
    struct in_list list = {.subject = left};
    expect(parser, "(");
    if (peek_whole_query(parser))
        return with_query(translator, left, NULL, false);
    parser_descend(parser);
    do
        in_list_add(translator, &list, translate_expression(translator));
    while (take(parser, ","));
    parser->depth--;
    expect(parser, ")");
    return in_list_print(translator, &list);
}

static struct expression predicate(struct translator *translator)
{
    struct parser *parser = translator->parser;
    struct expression left = expression_term(translator);
    if (take(parser, "MEMBER OF (")) {
        parser_descend(parser);
        struct expression arguments[] = {left, translate_expression(translator)};
        parser->depth--;
        expect(parser, ")");
        return expression_builtin(translator, "JSON_MEMBER OF", arguments, 2);
    }
    const struct token *word = parser->token + peek(parser, "NOT");
    if (word->kind != TOKEN_WORD || !word_in(word->text, "|IN|BETWEEN|LIKE|REGEXP|RLIKE|"))
        return left;
    bool is_negated = take(parser, "NOT");
    const char *sql;
    if (take(parser, "IN")) {
        sql = in(translator, left);
    } else if (take(parser, "BETWEEN")) {
        struct expression low = expression_term(translator);
        expect(parser, "AND");
        sql = compare_between(translator, left, low, expression_term(translator));
    } else {
        bool is_like = token_is(parser->token++, "LIKE");
        struct expression arguments[] = {left, expression_term(translator),
                                         expression_of("'\\'", KIND_TEXT)};
        if (is_like && take(parser, "ESCAPE"))
            arguments[2] = unary(translator);
        sql =
            expression_builtin(translator, is_like ? "LIKE" : "REGEXP_LIKE", arguments, 2 + is_like)
                .sql;
    }
    return expression_condition(format(parser, is_negated ? "(NOT (%s))" : "(%s)", sql));
}

static struct expression truth_test(struct translator *translator, struct expression subject)
{
    struct parser *parser = translator->parser;
    const char *negation = take(parser, "NOT") ? "NOT " : "";
    if (!negation[0] && take(parser, "NULL"))
        return expression_is_null(translator, subject);
    if (take_any(parser, "|NULL|UNKNOWN|"))
        return expression_of(format(parser, "(%s IS %sNULL)",
                                    subject.stored ? subject.stored : subject.sql, negation),
                             KIND_INTEGER);
    bool is_false = take(parser, "FALSE");
    if (!is_false)
        expect(parser, "TRUE");
    return expression_of(
        format(parser, "(%s IS %s%u)", negated(translator, subject).sql, negation, is_false),
        KIND_INTEGER);
}

static struct expression comparison(struct translator *translator)
{
    struct parser *parser = translator->parser;
    struct expression left = predicate(translator);
    unsigned depth = parser->depth;
    for (;; parser_descend(parser)) {
        const char *symbol = take_any(parser, "|=|<|>|<=|>=|<>|!=|<=>|");
        bool is_all = peek(parser, "ALL (");
        if (symbol && (take(parser, "ALL (") || take(parser, "ANY (") || take(parser, "SOME ("))) {
            left = expression_of(
                format(parser, "(%s)", with_query(translator, left, symbol, is_all)), KIND_INTEGER);
        } else if (symbol) {
            left = expression_compare(translator, strcmp(symbol, "<=>") == 0 ? "IS" : symbol, left,
                                      predicate(translator));
        } else if (take(parser, "IS")) {
            left = truth_test(translator, left);
        } else {
            parser->depth = depth;
            return left;
        }
        left.is_condition = true;
    }
}

/* ---- logic ---- */

static unsigned equated_count(const struct translator *translator)
{
    return translator->scope ? translator->scope->equated_count : 0;
}

/* The rows need not satisfy the equalities under OR, XOR or NOT. */
static void forget_equated(struct translator *translator, unsigned count)
{
    if (translator->scope)
        translator->scope->equated_count = count;
}

static struct expression negation(struct translator *translator)
{
    struct parser *parser = translator->parser;
    if (!take(parser, "NOT"))
        return comparison(translator);
    parser_descend(parser);
    unsigned count = equated_count(translator);
    struct expression result = negated(translator, negation(translator));
    forget_equated(translator, count);
    parser->depth--;
    return result;
}

/* The text before a condition. SQLite's trees are at most 1,000 high, so all but the first
 * conditions are grouped in parentheses. */
static const char *joint_of(struct parser *parser, const char *word, unsigned index)
{
    if (index == CONDITIONS_MAX)
        parser_refuse(parser, "more than 10000 conditions in a row; use IN");
    if (index % GROUP_CONDITIONS != 0)
        return word;
    return index == 0 ? "(" : format(parser, index == GROUP_CONDITIONS ? "%s (" : ") %s (", word);
}

static struct expression chain(struct translator *translator, const char *word, const char *symbol,
                               struct expression (*operand)(struct translator *))
{
    struct parser *parser = translator->parser;
    unsigned count = equated_count(translator);
    struct expression first = operand(translator);
    if (!peek(parser, word) && !peek(parser, symbol))
        return first;
    struct string sql = {0}, filter = {0};
    unsigned length = 0;
    for (struct expression next = first;; next = operand(translator)) {
        const char *condition = as_condition(translator, next),
                   *joint = joint_of(parser, word, length++);
        parser_pulse(parser);
        if (next.filter && !filter.text && strcmp(word, "AND") == 0)
            string_add(parser, &filter, "%s", sql.text);
        if (filter.text)
            string_add(parser, &filter, "%s %s ", joint, next.filter ? next.filter : condition);
        string_add(parser, &sql, "%s %s ", joint, condition);
        if (!take(parser, word) && !take(parser, symbol))
            break;
    }
    const char *end = length > GROUP_CONDITIONS ? "))" : ")";
    string_add(parser, &sql, "%s", end);
    if (strcmp(word, "OR") == 0)
        forget_equated(translator, count);
    struct expression result = expression_condition(sql.text);
    result.filter = filter.text ? format(parser, "%s%s", filter.text, end) : NULL;
    return result;
}

static struct expression exclusive(struct translator *translator)
{
    struct parser *parser = translator->parser;
    unsigned count = equated_count(translator);
    struct expression left = chain(translator, "AND", "&&", negation);
    unsigned depth = parser->depth;
    while (take(parser, "XOR")) {
        parser_descend(parser);
        struct expression right = negated(translator, chain(translator, "AND", "&&", negation));
        left = expression_compare(translator, "<>", negated(translator, left), right);
        left.is_condition = true;
        forget_equated(translator, count);
    }
    parser->depth = depth;
    return left;
}

struct expression translate_expression(struct translator *translator)
{
    const struct token *token = translator->parser->token;
    parser_pulse(translator->parser);
    bool is_literal = token->kind >= TOKEN_STRING; /* most expressions of a large INSERT */
    if (is_literal && (token_is(token + 1, ",") || token_is(token + 1, ")")))
        return expression_primary(translator);
    return chain(translator, "OR", "||", exclusive);
}
