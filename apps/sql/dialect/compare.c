/* SPDX-License-Identifier: Apache-2.0
 *
 * Comparisons. Both sides are converted to one of SQLite's storage classes, and the left one names
 * the collation. A column that meets a constant stays as it is, so that its index can be used.
 */
#include <float.h>
#include <string.h>

#include "dialect/translate.h"

#define IN_GROUPS_MAX    16u
#define INDEXED_ROWS_MAX 2000u
#define GROUP_ORS        32u /* in one pair of parentheses, which keeps SQLite's tree low */

struct pair {
    const char *left, *right;
};

/* A value that compares with any integer as the expression does. */
static const char *integer_bound(struct translator *translator, struct expression expression)
{
    return format(translator->parser, "leat_bound(%s)", as_digits(translator, expression));
}

static struct expression full_year(struct translator *translator, struct expression year)
{
    double number = real_of(year.constant);
    bool is_zero_text =
        number == 0 && year.constant->type == VALUE_TEXT && year.constant->length != 4;
    if (year.is_hex || ((number < 1 || number > 99 || number != (int)number) && !is_zero_text))
        return year;
    return expression_inline(translator->parser,
                             value_integer((int)number + (number < 70 ? 2000 : 1900)));
}

/* No double lies between two large integers, so a large fraction has no bound. */
static bool has_bound(struct expression expression)
{
    return expression.constant &&
           (expression.type.scale == 0 || type_whole_digits(&expression.type) <= DBL_DIG);
}

/* One side is a number, and neither is a date or time. */
static const char *number_side(struct translator *translator, struct expression mine,
                               struct expression other)
{
    if (mine.is_hex)
        mine = as_number(translator, mine);
    if (other.is_hex)
        other = as_number(translator, other);
    if (mine.constant && type_is(&other.type, FIELD_YEAR))
        mine = full_year(translator, mine);
    enum kind kind = mine.type.kind, other_kind = other.type.kind;
    if (kind == KIND_INTEGER &&
        (other_kind == KIND_INTEGER || other_kind > KIND_REAL || (mine.column && has_bound(other))))
        return mine.sql;
    if (other_kind == KIND_INTEGER && (kind > KIND_REAL || (other.column && has_bound(mine))))
        return integer_bound(translator, mine);
    if (kind != KIND_REAL && other_kind != KIND_REAL)
        return as_type(translator, mine, (struct type){.kind = KIND_DECIMAL});
    struct type merged = type_merge(mine.type, other.type);
    const char *sql = as_real(translator, mine).sql;
    return merged.is_fixed ? format(translator->parser, "leat_round(%s, %u, 0)", sql, merged.scale)
                           : sql;
}

static const char *temporal_side(struct translator *translator, struct expression mine,
                                 struct type other)
{
    enum kind kind = mine.type.kind;
    if (kind_is_temporal(kind) && kind != other.kind &&
        (kind == KIND_TIME || other.kind == KIND_TIME) && kind_is_temporal(other.kind))
        parser_refuse(translator->parser, "comparing a TIME value with a date");
    if (kind_is_temporal(kind))
        return kind == KIND_DATE && other.kind == KIND_DATETIME
                   ? as_temporal(translator, mine, other.kind).sql
                   : mine.sql;
    if (other.kind != KIND_DATE)
        return as_temporal(translator, mine, other.kind).sql;
    return format(translator->parser, "leat_temporal(%s, %u)", as_date_text(translator, mine),
                  KIND_NULL);
}

static const char *side(struct translator *translator, struct expression mine,
                        struct expression other)
{
    enum kind kind = mine.type.kind, other_kind = other.type.kind;
    if (kind == KIND_NULL || other_kind == KIND_NULL)
        return mine.sql;
    if (kind_is_temporal(kind) || kind_is_temporal(other_kind))
        return temporal_side(translator, as_unmarked(translator, mine), other.type);
    if (kind_is_number(kind) || kind_is_number(other_kind))
        return number_side(translator, mine, other);
    if (kind == KIND_BLOB || other_kind == KIND_BLOB)
        return as_type(translator, mine, (struct type){.kind = KIND_BLOB});
    return mine.sql;
}

static _Noreturn void wrong_columns(struct parser *parser, unsigned count)
{
    parser_fail(parser, ER_OPERAND_COLUMNS, "Operand should contain %u column(s)",
                count ? count : 1);
}

/* IN, BETWEEN and CASE compare all their texts in the strongest collation among them. */
static void share_collation(struct type *subject, struct type other)
{
    if (!kind_has_collation(subject->kind) || !kind_has_collation(other.kind))
        return;
    struct type merged = type_merge(*subject, other);
    subject->collation = merged.collation;
    subject->strength = merged.strength;
}

/* The JSON of a key compares with texts and with other keys as its index does. */
static bool compares_as_json(struct type left, struct type right)
{
    if (!kind_has_collation(left.kind) || !kind_has_collation(right.kind))
        return left.is_json || right.is_json;
    return (left.is_json && !left.is_verbatim) || (right.is_json && !right.is_verbatim);
}

static struct pair json_pair(struct translator *translator, struct expression left,
                             struct expression right)
{
    if (kind_is_temporal(left.type.kind) || kind_is_temporal(right.type.kind))
        parser_refuse(translator->parser, "comparing JSON with a date or time; use ->> or CAST");
    return (struct pair){collated(translator, as_json_value(translator, left)),
                         as_json_value(translator, right).sql};
}

/* BETWEEN and CASE take JSON for a number or for its text. */
static struct expression without_json(struct translator *translator, struct expression value,
                                      bool is_number)
{
    return value.type.is_json ? (is_number ? as_number : as_text)(translator, value) : value;
}

static bool is_local(struct expression value)
{
    return value.stored && type_is(&value.type, FIELD_TIMESTAMP);
}

static bool has_utc_index(struct expression value)
{
    return is_local(value) && value.column && column_is_indexed(value.source->table, value.column);
}

/* MySQL compares local times. They have the order of UTC only if the zone is an offset. */
static bool has_named_zone(const struct translator *translator)
{
    return translator->zone[0] >= 'A';
}

static bool compares_in_utc(const struct translator *translator, struct expression left,
                            struct expression right)
{
    return !has_named_zone(translator) &&
           (has_utc_index(left) || has_utc_index(right) || (is_local(left) && is_local(right)));
}

/* The first or last moment at which the zone's clocks show that time. */
static const char *moment_of(struct translator *translator, struct expression local, bool is_last)
{
    return format(translator->parser, is_last ? "leat_utc(%s || ' ', %L)" : "leat_utc(%s, %L)",
                  as_temporal(translator, local, KIND_DATETIME).sql, translator->zone);
}

/* Further conditions that a comparison of local times implies, for an index of `mine`. */
static const char *utc_bounds(struct translator *translator, struct expression mine,
                              const char *symbol, struct expression other, bool is_mirrored)
{
    if (!has_named_zone(translator))
        return "";
    mine = mine.items ? mine.items[0] : mine;
    other = other.items ? other.items[0] : other;
    if (!has_utc_index(mine) || has_volatile(translator, other.sql))
        return "";
    struct string sql = {0};
    if (word_in(symbol, is_mirrored ? "|=|<|<=|" : "|=|>|>=|")) /* a skipped time has no fraction */
        string_add(translator->parser, &sql, " AND %s >= substr(%s, 1, 19)", mine.stored,
                   moment_of(translator, other, false));
    if (word_in(symbol, is_mirrored ? "|=|>|>=|" : "|=|<|<=|"))
        string_add(translator->parser, &sql, " AND %s <= %s", mine.stored,
                   moment_of(translator, other, true));
    return sql.length ? sql.text : "";
}

static struct pair pair_of(struct translator *translator, struct expression left,
                           struct expression right)
{
    struct parser *parser = translator->parser;
    if (left.item_count != right.item_count)
        wrong_columns(parser, left.item_count);
    if (left.items) {
        struct string a = {0}, b = {0};
        for (unsigned i = 0; i < left.item_count; i++) {
            struct pair item = pair_of(translator, left.items[i], right.items[i]);
            string_add(parser, &a, i ? ", %s" : "(%s", item.left);
            string_add(parser, &b, i ? ", %s" : "(%s", item.right);
        }
        return (struct pair){format(parser, "%s)", a.text), format(parser, "%s)", b.text)};
    }
    struct type context = context_type((struct expression[]){left, right}, 2);
    left = as_inferred_for(translator, left, context);
    right = as_inferred_for(translator, right, context);
    left = as_weaker(translator, left, right.type);
    right = as_weaker(translator, right, left.type);
    if (compares_as_json(left.type, right.type))
        return json_pair(translator, left, right);
    if (compares_in_utc(translator, left, right))
        return (struct pair){as_utc(translator, left), as_utc(translator, right)};
    struct pair pair = {side(translator, left, right), side(translator, right, left)};
    if (kind_has_collation(left.type.kind) &&
        (kind_has_collation(right.type.kind) || right.type.kind == KIND_NULL)) {
        struct type merged = type_merge(left.type, right.type);
        if (left.type.strength == STRENGTH_EXPLICIT && right.type.strength == STRENGTH_EXPLICIT &&
            left.type.collation != right.type.collation)
            parser_fail(parser, ER_COLLATIONS, "Illegal mix of collations");
        check_charset(translator, left, merged);
        check_charset(translator, right, merged);
        left.sql = pair.left;
        right.sql = pair.right;
        pair.left = collated(
            translator,
            (struct expression){in_collation(translator, left, merged.collation), .type = merged});
        pair.right = in_collation(translator, right, merged.collation);
    } else if (kind_is_temporal(left.type.kind) != kind_is_temporal(right.type.kind)) {
        pair.left = format(parser, "(%s COLLATE BINARY)", pair.left);
    }
    return pair;
}

struct expression expression_compare(struct translator *translator, const char *symbol,
                                     struct expression left, struct expression right)
{
    struct scope *scope = translator->scope;
    if (translator->checks_groups && scope && !scope->notes_columns && strcmp(symbol, "=") == 0) {
        *PARSER_APPEND(translator->parser, scope->equated, scope->equated_count) = left;
        *PARSER_APPEND(translator->parser, scope->equated, scope->equated_count) = right;
    }
    struct pair pair = pair_of(translator, left, right);
    return (struct expression){format(translator->parser, "(%s %s %s%s%s)", pair.left, symbol,
                                      pair.right,
                                      utc_bounds(translator, left, symbol, right, false),
                                      utc_bounds(translator, right, symbol, left, true)),
                               .type = {KIND_INTEGER, .length = 1}};
}

struct expression expression_is_null(struct translator *translator, struct expression subject)
{
    const char *sql = subject.stored ? subject.stored : subject.sql;
    struct expression test = expression_condition(format(translator->parser, "(%s IS NULL)", sql));
    /* In WHERE and its ANDs, MySQL takes a zero date for NULL if the column cannot be NULL. */
    if (subject.column && subject.column->is_required && kind_is_date(subject.type.kind) &&
        !type_is(&subject.type, FIELD_TIMESTAMP))
        test.filter = format(translator->parser, "(%s OR %s < '0001-')", test.sql, sql);
    return test;
}

const char *compare_between(struct translator *translator, struct expression subject,
                            struct expression low, struct expression high)
{
    struct parser *parser = translator->parser;
    struct type context = context_type((struct expression[]){subject, low, high}, 3);
    subject = as_inferred(translator, subject, context);
    /* All three compare as numbers if one of them is a number. */
    bool has_number = kind_is_number(low.type.kind) || kind_is_number(high.type.kind);
    if (has_number && (subject.type.kind == KIND_TEXT || subject.type.kind == KIND_BLOB))
        subject = as_number(translator, subject);
    subject = without_json(translator, subject, false);
    low = without_json(translator, low, kind_is_number(subject.type.kind));
    high = without_json(translator, high, kind_is_number(subject.type.kind));
    share_collation(&subject.type, low.type);
    share_collation(&subject.type, high.type);
    struct pair first = pair_of(translator, subject, low),
                second = pair_of(translator, subject, high);
    const char *from = utc_bounds(translator, subject, ">=", low, false),
               *to = utc_bounds(translator, subject, "<=", high, false);
    if (strcmp(first.left, second.left) == 0)
        return format(parser, "%s BETWEEN %s AND %s%s%s", first.left, first.right, second.right,
                      from, to);
    refuse_volatile(translator, subject.sql);
    return format(parser, "%s >= %s AND %s <= %s%s%s", first.left, first.right, second.left,
                  second.right, from, to);
}

/* ---- IN, ANY and ALL ---- */

/* SQLite 3.40 damages its temporary index of an IN if '' and ' ' are equal and replace each other.
 */
static bool needs_trimming(struct type subject, struct type item)
{
    return kind_has_collation(subject.kind) && kind_has_collation(item.kind) &&
           !compares_as_json(subject, item) && collations[type_merge(subject, item).collation].pads;
}

static void add_indexed(struct translator *translator, struct in_group *group,
                        struct expression subject, struct expression row)
{
    group->row_count++;
    for (unsigned i = 0; i < subject.item_count; i++) {
        struct expression mine = subject.items[i];
        /* A column of a view or subquery may have an index too. */
        if (!mine.column ||
            (mine.source->table->definition && !column_is_indexed(mine.source->table, mine.column)))
            continue;
        struct pair pair = pair_of(translator, mine, row.items[i]);
        if (needs_trimming(mine.type, row.items[i].type))
            pair.right = format(translator->parser, "rtrim(%s)", pair.right);
        *PARSER_APPEND(translator->parser, group->indexed, group->indexed_count) = pair;
    }
}

/* SQLite searches no index for a list of rows. It does for `a IN (...) AND b IN (...)`, which
 * follows from the list. It seeks every combination, so each such condition has only a few rows. */
static const char *index_conditions(struct translator *translator, const struct in_group *group)
{
    struct parser *parser = translator->parser;
    struct string sql = {0};
    if (!group->indexed || has_volatile(translator, group->items.text))
        return "";
    unsigned rows = group->row_count, width = group->indexed_count / rows;
    unsigned step = width == 1 ? rows : width == 2 ? 8 : width == 3 ? 4 : 2;
    if (rows > INDEXED_ROWS_MAX && width > 1)
        return "";
    for (unsigned first = 0; first < rows; first += step) {
        string_add(parser, &sql, first == 0 ? "" : first / step % GROUP_ORS ? " OR " : ") OR (");
        for (unsigned column = 0; column < width; column++) {
            string_add(parser, &sql, column ? " AND %s IN " : "%s IN ",
                       group->indexed[column].left);
            for (unsigned row = first; row < first + step && row < rows; row++)
                string_add(parser, &sql, row > first ? ", %s" : "(%s",
                           group->indexed[row * width + column].right);
            string_add(parser, &sql, ")");
        }
    }
    return format(parser, " AND ((%s))", sql.text);
}

void in_list_add(struct translator *translator, struct in_list *list, struct expression item)
{
    struct parser *parser = translator->parser;
    item = as_weaker(translator, item, list->subject.type);
    struct pair pair = pair_of(translator, list->subject, item);
    bool is_text = kind_has_collation(list->subject.type.kind) &&
                   kind_has_collation(item.type.kind) &&
                   !compares_as_json(list->subject.type, item.type);
    unsigned i = 0;
    if (has_named_zone(translator) && has_utc_index(list->subject) && item.constant)
        pair = (struct pair){list->subject.stored,
                             format(parser, "%s, %s", moment_of(translator, item, false),
                                    moment_of(translator, item, true))};
    if (is_text) {
        share_collation(&list->subject.type, item.type);
        pair.left = side(translator, list->subject, item);
    }
    while (i < list->group_count &&
           (list->groups[i].is_text != is_text || strcmp(list->groups[i].subject, pair.left) != 0))
        i++;
    if (i == IN_GROUPS_MAX)
        parser_refuse(parser, "an IN list of this many types");
    if (i == list->group_count)
        *PARSER_APPEND(parser, list->groups, list->group_count) =
            (struct in_group){.subject = pair.left, .is_text = is_text};
    string_separate(parser, &list->groups[i].items);
    string_add(parser, &list->groups[i].items, "%s", pair.right);
    if (translator->scope && translator->scope->is_in_filter)
        add_indexed(translator, &list->groups[i], list->subject, item);
}

const char *in_list_print(struct translator *translator, const struct in_list *list)
{
    struct string sql = {0};
    if (list->group_count > 1)
        refuse_volatile(translator, list->subject.sql);
    for (unsigned i = 0; i < list->group_count; i++) {
        struct expression subject = list->subject;
        subject.sql = list->groups[i].subject;
        if (list->groups[i].is_text)
            subject.sql = in_collation(translator, subject, subject.type.collation);
        string_add(translator->parser, &sql, "%s%s IN (%s)", i ? " OR " : "",
                   list->groups[i].is_text ? collated(translator, subject) : subject.sql,
                   list->groups[i].items.text);
        string_add(translator->parser, &sql, "%s", index_conditions(translator, &list->groups[i]));
    }
    return sql.text;
}

/* SQLite 3.40 repeats or loses rows if it searches an index for the rows of a query under a RIGHT
 * JOIN, or an index that has the row id as a column too. */
static bool may_use_index(const struct translator *translator, struct expression item)
{
    const struct table *table = item.column ? item.source->table : NULL;
    const struct key *primary = table ? table_primary_key(table) : NULL;
    bool is_row_id = primary && primary->part_count == 1 && item.type.kind == KIND_INTEGER &&
                     table_column(table, primary->parts[0].column) == item.column;
    for (unsigned k = 0; is_row_id && k < table->key_count; k++) {
        const struct key *key = &table->keys[k];
        for (unsigned i = 0; key->kind > KEY_UNIQUE && key->part_count > 1 && i < key->part_count;
             i++)
            if (table_column(table, key->parts[i].column) == item.column)
                return false;
    }
    return !translator->has_right_join;
}

const char *compare_query(struct translator *translator, struct expression left, const char *symbol,
                          bool is_all, const char *query, const struct table *result)
{
    struct parser *parser = translator->parser;
    unsigned count = result->column_count, number = translator->query_count++;
    struct string names = {0}, mine = {0}, theirs = {0};
    bool is_converted = false;
    if (count != (left.items ? left.item_count : 1) || (symbol && count != 1))
        wrong_columns(parser, left.item_count);
    for (unsigned i = 0; i < count; i++) {
        struct expression item = {format(parser, "leat_%u_%u", number, i),
                                  .type = result->columns[i].type};
        struct expression subject = left.items ? left.items[i] : left;
        struct pair pair = pair_of(translator, subject, item);
        if (count == 1 && needs_trimming(subject.type, item.type))
            pair.right = format(parser, "rtrim(%s)", pair.right);
        if (count > 1 && !may_use_index(translator, subject))
            pair.left = format(parser, "+%s", pair.left);
        is_converted |= pair.right != item.sql;
        string_add(parser, &names, i ? ", %s" : "%s", item.sql);
        string_add(parser, &mine, i ? ", %s" : "%s", pair.left);
        string_add(parser, &theirs, i ? ", %s" : "%s", pair.right);
    }
    const char *with =
        format(parser, "WITH leat_%u (%s) AS (%s) SELECT", number, names.text, query);
    if (!symbol)
        return format(parser, "(%s) IN (%s)", mine.text,
                      is_converted ? format(parser, "%s %s FROM leat_%u", with, theirs.text, number)
                                   : query);
    /* ANY is true if a comparison is, and otherwise NULL if one is. ALL is its mirror image. */
    refuse_volatile(translator, mine.text);
    if (translator->scope && translator->scope->is_grouped && !left.column && !left.constant)
        parser_refuse(parser, "ANY and ALL after an aggregate");
    return format(parser, "(1 IN (%s %s(%s %s %s) FROM leat_%u)) = %u", with, is_all ? "NOT " : "",
                  mine.text, symbol, theirs.text, number, !is_all);
}

/* ---- CASE ---- */

static bool is_flat_case(struct expression expression, struct type type)
{
    return expression.flat && expression.flat->sql == expression.sql && !expression.flat->program &&
           expression.flat->parts && expression.type.kind == type.kind;
}

static const char *test_of(struct translator *translator, const struct branch *branch)
{
    return as_condition(translator, without_json(translator, branch->test, true));
}

static const char *searched_branches(struct translator *translator, const struct branch *branches,
                                     unsigned count, struct type type)
{
    struct parser *parser = translator->parser;
    struct string sql = {0};
    if (count == 2 && !branches[1].test.sql && is_flat_case(branches[0].result, type))
        return format(parser, " WHEN (NOT %s) IS NOT 0 THEN %s%s", test_of(translator, branches),
                      as_type(translator, branches[1].result, type),
                      branches[0].result.flat->parts);
    for (const struct branch *branch = branches; branch < branches + count; branch++) {
        if (branch->test.sql)
            string_add(parser, &sql, " WHEN %s THEN %s", test_of(translator, branch),
                       as_type(translator, branch->result, type));
        else if (is_flat_case(branch->result, type))
            string_add(parser, &sql, "%s", branch->result.flat->parts);
        else
            string_add(parser, &sql, " ELSE %s", as_type(translator, branch->result, type));
    }
    return sql.text;
}

static struct pair case_pair(struct translator *translator, struct expression subject,
                             struct expression test)
{
    return pair_of(translator, without_json(translator, subject, kind_is_number(test.type.kind)),
                   without_json(translator, test, kind_is_number(subject.type.kind)));
}

/* Evaluates the subject once. Returns NULL if the tests need different conversions of it. */
static const char *simple_case(struct translator *translator, struct expression subject,
                               const struct branch *branches, unsigned count, struct type type)
{
    struct parser *parser = translator->parser;
    struct string sql = {0};
    const char *converted = NULL;
    for (unsigned i = 0; i < count && branches[i].test.sql; i++)
        share_collation(&subject.type, branches[i].test.type);
    for (const struct branch *branch = branches; branch < branches + count; branch++) {
        const char *result = as_type(translator, branch->result, type);
        if (!branch->test.sql) {
            string_add(parser, &sql, " ELSE %s", result);
            continue;
        }
        struct pair pair = case_pair(translator, subject, branch->test);
        if (converted && strcmp(converted, pair.left) != 0)
            return NULL;
        converted = pair.left;
        string_add(parser, &sql, " WHEN %s THEN %s", pair.right, result);
    }
    return format(parser, "CASE %s%s END", converted, sql.text);
}

static struct flat *print_case(struct translator *translator, const struct expression *subject,
                               const struct branch *branches, unsigned count, struct type type)
{
    struct parser *parser = translator->parser;
    struct flat *flat = parser_allocate(parser, sizeof(*flat));
    if (subject) {
        flat->sql = simple_case(translator, *subject, branches, count, type);
        if (flat->sql)
            return flat;
        refuse_volatile(translator, subject->sql);
        struct branch *searched = memcpy(parser_allocate(parser, count * sizeof(*searched)),
                                         branches, count * sizeof(*searched));
        for (unsigned i = 0; i < count && searched[i].test.sql; i++) {
            struct pair pair = case_pair(translator, *subject, searched[i].test);
            searched[i].test =
                expression_condition(format(parser, "(%s = %s)", pair.left, pair.right));
        }
        branches = searched;
    }
    flat->parts = searched_branches(translator, branches, count, type);
    flat->sql = format(parser, "CASE%s END", flat->parts);
    return flat;
}

/* The parts of a CASE other than its results. */
struct tests {
    struct expression subject;
    struct expression of_branch[];
};

static struct expression build_case(struct translator *translator,
                                    const struct operation *operation)
{
    const struct tests *tests = operation->details;
    const struct expression *subject = tests->subject.sql ? &tests->subject : NULL;
    unsigned count = operation->operands.count;
    struct branch *branches = parser_allocate(translator->parser, count * sizeof(*branches));
    for (unsigned i = 0; i < count; i++)
        branches[i] = (struct branch){tests->of_branch[i], operation->operands.items[i]};
    struct type type = {0};
    bool has_one_scale = true, has_parameter = false;
    for (unsigned i = 0; i < count; i++) {
        struct type own = branches[i].result.type;
        has_parameter |= own.is_parameter; /* CASE passes it on, and calculates nothing */
        own.is_parameter = false;
        type = type_merge(type, own);
    }
    type.is_parameter = has_parameter && type.kind == KIND_DECIMAL;
    for (unsigned i = 0; i < count && type.kind == KIND_DECIMAL; i++)
        has_one_scale &= has_scale_of(branches[i].result, type);
    struct flat *flat = print_case(translator, subject, branches, count, type);
    if (!has_one_scale) {
        struct branch *scaled = parser_allocate(translator->parser, count * sizeof(*scaled));
        for (unsigned i = 0; i < count; i++)
            scaled[i] =
                (struct branch){branches[i].test, as_scaled(translator, branches[i].result)};
        flat->scaled = print_case(translator, subject, scaled, count, type);
    }
    return (struct expression){flat->sql, type, .flat = flat};
}

struct expression expression_case(struct translator *translator, const struct expression *subject,
                                  const struct branch *branches, unsigned count)
{
    struct expression *results = parser_allocate(translator->parser, count * sizeof(*results));
    struct tests *tests =
        parser_allocate(translator->parser, sizeof(*tests) + count * sizeof(*results));
    if (subject)
        tests->subject = *subject;
    for (unsigned i = 0; i < count; i++) {
        tests->of_branch[i] = branches[i].test;
        results[i] = branches[i].result;
    }
    return expression_operation(translator,
                                (struct operation){build_case, {"CASE", results, count}, tests});
}
