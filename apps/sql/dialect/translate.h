/* SPDX-License-Identifier: Apache-2.0
 *
 * Translates MySQL's queries and data changes into SQLite's dialect. The translator parses the
 * whole statement and knows the type of every expression. It writes only what it has understood, so
 * a construct that it does not know is an error and never reaches SQLite. The functions named
 * leat_* in its output are defined in functions/.
 */
#ifndef SQL_TRANSLATE_H
#define SQL_TRANSLATE_H

#include "common/zone.h"
#include "dialect/table.h"
#include "dialect/temporal.h"

#define SYSTEM_DATABASE  "information_schema"
#define BOUND_VALUES_MAX 1200u /* SQLite takes quadratic time in their number */

/* The parts of an expression that can grow without nesting, because SQLite's parser has a small
 * stack. It is valid while `sql` is the expression's. */
struct flat {
    const char *sql;
    const char *program; /* of leat_calculate, or NULL */
    const char *parts;   /* its operands, the branches of a CASE, or NULL */
    unsigned count;      /* of operands */
    /* Of a choice between DECIMAL values of different scales: the same choice, made of as_scaled.
     */
    const struct flat *scaled;
};

struct expression {
    const char *sql; /* needs no further parentheses */
    struct type type;
    const struct column *column;  /* if it is just a column */
    const struct source *source;  /* of that column */
    const struct value *constant; /* if it is just a literal, parameter or variable */
    bool is_hex;                  /* that literal is bytes, but a number among numbers */
    bool is_condition;            /* in JSON it is true or false */
    const char *filter;           /* its text as a condition of WHERE, if that differs */
    const struct flat *flat;
    struct untyped *untyped; /* if its context may still give it a type */
    const char *stored;      /* the value in the row, if as_read has converted it */

    const struct expression *items; /* if it is a row such as (a, b) */
    unsigned item_count;
};

/* A table in a FROM clause. */
struct source {
    const char *alias;
    const char *sql_alias; /* if SQLite knows it by another name */
    const struct table *table;
    const char *indexing; /* SQLite's clause for its index hints, or NULL */
    const bool *hidden;   /* for each column: no index may be used for it; NULL: none */
};

/* A column that `*` or a name without a table can mean. */
struct visible {
    unsigned source;
    const struct column *column;
};

struct scope {
    struct scope *outer;
    struct source *sources;
    unsigned source_count;
    struct visible *visible; /* NULL: all columns of the sources */
    unsigned visible_count;
    const struct table *result; /* the select list, once its aliases may be used */
    const struct expression *items;
    struct expression *groups; /* the terms of GROUP BY */
    unsigned group_count;
    const struct token *hints;    /* of the comment after its keyword, or NULL */
    const struct token **windows; /* the names in its WINDOW clause */
    unsigned window_count;
    bool joins_in_order;
    bool has_outer_join;
    bool prefers_aliases;
    bool is_in_filter;              /* it is parsing WHERE or ON, where an index can help */
    bool is_grouped;                /* by GROUP BY, or by an aggregate */
    struct assignment *assignments; /* of the present SET clause so far */
    unsigned assignment_count;

    /* For ONLY_FULL_GROUP_BY. */
    bool notes_columns; /* it is parsing the select list, HAVING or ORDER BY */
    bool is_in_aggregate;
    struct loose {
        struct expression column;
        const char *whole;      /* the SQLite text of the item or term that has it */
    } *loose;                   /* the columns that it met there, outside aggregates */
    struct expression *equated; /* the two sides of each `=` that its rows satisfy */
    unsigned loose_count, equated_count;
};

struct assignment {
    const struct source *source;
    const struct column *column;
    const char *sql; /* its value, converted for the column */
};

/* A `*` in a select list, and the columns that it stands for as MySQL text. */
struct star {
    const struct token *first, *end;
    const char *columns;
};

/* A part of a change. SQLite's own UPDATE lets later rows see earlier changes, and takes the rows
 * in an order of its own. Where that matters, a query first finds all rows and their new values. */
struct step {
    const char
        *rows; /* NULL, or that query. Its columns are bound after the translator's values. */
    const char *const *statements; /* run once, or for each row */
    unsigned count;
    bool is_alone;        /* nothing else runs, so SQLite makes it atomic */
    bool skips_conflicts; /* IGNORE: a row that violates a key is left out */
};

struct translator {
    struct parser *parser;
    /* Set by the caller. */
    const struct schema *schema;
    const char *database;           /* that the statement runs in */
    const char *default_database;   /* of names without one; NULL: none */
    const struct value *parameters; /* NULL: they are not known yet */
    int64_t now_micros;
    bool keeps_zero;          /* NO_AUTO_VALUE_ON_ZERO */
    bool checks_groups;       /* ONLY_FULL_GROUP_BY */
    bool checks_references;   /* foreign_key_checks */
    bool is_latin1;           /* the text was converted from latin1 */
    enum collation collation; /* of literals */
    /* Each returns a result or fails. They get a user or system variable, get a table of
     * SYSTEM_DATABASE as SQLite text, and run a step. */
    struct value (*variable)(void *context, const char *name, bool is_system);
    const char *(*system_table)(void *context, const char *name, struct table *ret_table);
    void (*execute)(void *context, const struct step *step);
    /* Hears of each table or view that is read or changed, and may fail. It may be NULL. */
    void (*use_table)(void *context, const struct table *table, bool changes);
    /* Finds a temporary table, or returns NULL. It may be NULL. */
    const struct table *(*temporary)(void *context, const char *name);
    /* Optional. The statement reads a VIRTUAL column, which MySQL would compute from `text` now. */
    void (*use_virtual)(struct translator *translator, const struct table *table, const char *text,
                        const struct column *column);
    void *context;

    /* The results. `values` are bound to ?1 and so on. */
    struct value *values;
    unsigned value_count;
    const struct table *target; /* of a change */
    bool is_insert, is_delete, ignores, changes_reference;
    unsigned row_count; /* after VALUES, if each row is a step */
    struct star *stars;
    unsigned star_count;
    /* For FOUND_ROWS, of the query that ended last: its text up to ORDER BY, and its LIMIT. */
    size_t unlimited_bytes;
    bool has_limit;
    int64_t offset;
    bool may_count_rows, counts_rows; /* SQL_CALC_FOUND_ROWS is allowed, and given */

    struct scope *scope;
    struct table *common_tables; /* of WITH clauses */
    unsigned common_count, view_count;
    unsigned chain_length; /* the largest of the common tables that the present one has read */
    struct string *moved;  /* the subqueries that move to the nearest WITH clause */
    unsigned query_depth;
    unsigned query_count, volatile_count; /* of queries and of random functions so far */
    bool binds_literals; /* so that statements which differ only in them share one plan */
    bool is_check, has_right_join;
    bool knows_zone;
    char zone[ZONE_NAME_BYTES];   /* for translate_zone */
    const struct table *inserted; /* VALUES(column) refers to it */
    const struct insert *filled;  /* by the outermost query */
};

/* Each parses from the parser's token on, and returns SQLite text. */
const char *translate_query(struct translator *translator, struct table *ret_result);
struct expression translate_expression(struct translator *translator);
/* Parses INSERT, REPLACE, UPDATE or DELETE to its end, and executes its steps. */
void translate_change(struct translator *translator);
const char *translate_check(struct parser *parser, const struct table *table, const char *text);
const char *translate_generated(struct parser *parser, const struct table *table,
                                const struct column *column);
/* Whether a generated column, or without one a check, converts between UTC and local time. */
bool translate_uses_zone(struct parser *parser, const struct table *table, const char *text,
                         const struct column *column);
/* The value that a column gets when a statement gives none. NULL: it has no default. */
const char *translate_default(struct translator *translator, const struct column *column);
/* Parses a table's name. Fails if it lies in another database. */
const char *translate_table_name(struct translator *translator);
const struct table *translate_find_table(struct translator *translator, const char *name);
void translate_use_table(struct translator *translator, const struct table *table, bool changes);
bool peek_query(const struct parser *parser);
/* Tells "(SELECT ...) UNION ..." from "(SELECT ...) + 1" and "(SELECT ...) AS t JOIN ...". */
bool peek_whole_query(const struct parser *parser);

/* ---- literal.c ---- */

struct expression expression_of(const char *sql, enum kind kind);
struct expression expression_condition(const char *sql);
struct expression expression_value(struct translator *translator, struct value value);
/* As expression_value, but always in the text. */
struct expression expression_inline(struct parser *parser, struct value value);
struct expression expression_parameter(struct translator *translator, struct value value);
struct expression expression_now(struct translator *translator, enum kind kind, unsigned scale);
/* Parses a number, string or bytes, or returns false. */
bool expression_literal(struct translator *translator, struct expression *ret_literal);

/* ---- convert.c: MySQL's implicit conversions ---- */

struct expression as_number(struct translator *translator, struct expression expression);
struct expression as_real(struct translator *translator, struct expression expression);
/* Rounds, and limits the result to the range of a signed BIGINT. */
struct expression as_integer(struct translator *translator, struct expression expression);
/* A number as it is, and any other value as text that holds its number. */
const char *as_digits(struct translator *translator, struct expression expression);
/* Rounds a DECIMAL to the digits that it shows. */
struct expression as_shown(struct translator *translator, struct expression expression);
struct expression as_text(struct translator *translator, struct expression expression);
/* A binary literal that meets a text column is text, because the column's collation is stronger. */
struct expression as_weaker(struct translator *translator, struct expression expression,
                            struct type other);
/* Reads bytes as text in the collation's character set. */
const char *as_decoded(struct translator *translator, const char *bytes, enum collation collation);
/* Text or bytes whose bytes in SQLite are those that MySQL would have. */
struct expression as_encoded(struct translator *translator, struct expression text);
/* Fails if a constant has characters that the type of a column lacks. */
void check_charset(struct translator *translator, struct expression text, struct type type);
const char *as_date_text(struct translator *translator, struct expression expression);
struct expression as_temporal(struct translator *translator, struct expression expression,
                              enum kind kind);
const char *as_condition(struct translator *translator, struct expression expression);

/* Converts an expression to a type, such as one that type_merge gave. */
const char *as_type(struct translator *translator, struct expression expression, struct type type);
/* The text of an expression that will be compared in the collation. */
const char *in_collation(struct translator *translator, struct expression text,
                         enum collation collation);
/* The text of an expression for sorting and grouping. */
const char *collated(struct translator *translator, struct expression expression);
/* The type that holds the values of both. */
struct type type_merge(struct type left, struct type right);
bool has_volatile(const struct translator *translator, const char *sql);
/* Fails if the text, which the caller will repeat, may have another value each time. */
void refuse_volatile(struct translator *translator, const char *sql);

/* ---- arithmetic.c ---- */

struct expression expression_arithmetic(struct translator *translator, const char *symbol,
                                        struct expression left, struct expression right);
struct expression expression_negate(struct translator *translator, struct expression operand);
/* A step of leat_calculate. `right` is NULL if it has one operand. */
struct expression expression_step(struct translator *translator, char symbol, struct type type,
                                  struct expression left, const struct expression *right);
/* Whether an exact number always has the scale of `type`. */
bool has_scale_of(struct expression number, struct type type);
/* An exact number in a form that shows its scale. Only a calculation can read it. */
struct expression as_scaled(struct translator *translator, struct expression number);
/* ROUND, TRUNCATE, FLOOR and CEIL. `scale` may be NULL. */
struct expression expression_round(struct translator *translator, struct expression number,
                                   const struct expression *scale, enum rounding rounding);

/* ---- compare.c ---- */

struct branch {
    struct expression test, result; /* without a test: ELSE */
};

struct expression expression_compare(struct translator *translator, const char *symbol,
                                     struct expression left, struct expression right);
struct expression expression_is_null(struct translator *translator, struct expression subject);
const char *compare_between(struct translator *translator, struct expression subject,
                            struct expression low, struct expression high);
/* Collects the items of an IN list. Those that need the same conversion of the subject share a
 * group. */
struct in_list {
    struct expression subject;
    struct in_group {
        const char *subject;
        bool is_text; /* its subject gets the collation of the whole list */
        struct string items;
        struct pair *indexed; /* row by row: the sides of each column that has an index */
        unsigned indexed_count, row_count;
    } *groups;
    unsigned group_count;
};
void in_list_add(struct translator *translator, struct in_list *list, struct expression item);
const char *in_list_print(struct translator *translator, const struct in_list *list);
/* Compares with the rows of a query. `symbol` is NULL for IN, or the operator before ANY or ALL. */
const char *compare_query(struct translator *translator, struct expression left, const char *symbol,
                          bool is_all, const char *query, const struct table *result);
/* `subject` is NULL if the tests are conditions. */
struct expression expression_case(struct translator *translator, const struct expression *subject,
                                  const struct branch *branches, unsigned count);

/* ---- builtins.c ---- */

struct arguments {
    const char *name; /* of the function */
    struct expression *items;
    unsigned count;
};

/* Calls a function whose arguments are plain expressions. */
struct expression expression_builtin(struct translator *translator, const char *name,
                                     struct expression *items, unsigned count);

/* ---- parameters.c ---- */

/* An operator or function whose operands take their type from each other, or from its context. */
struct operation {
    struct expression (*build)(struct translator *translator, const struct operation *operation);
    struct arguments operands;
    const void *details; /* for `build`, in the arena */
};

/* A parameter of the client. */
struct expression expression_untyped(struct translator *translator, struct value value);
struct expression expression_operation(struct translator *translator, struct operation operation);
/* The type that operands give to the parameters among them: the first, if all are numbers. */
struct type context_type(const struct expression *operands, unsigned count);
/* Makes numbers of the text parameters of an untyped expression, if the type is numeric. */
struct expression as_inferred(struct translator *translator, struct expression expression,
                              struct type type);
/* The same before a comparison, cast or assignment. These read a lone text exactly themselves,
 * unless a fraction meets an integer. */
struct expression as_inferred_for(struct translator *translator, struct expression expression,
                                  struct type type);

/* ---- json_calls.c ---- */

struct expression expression_json(const char *sql);
/* as_json_value makes a JSON string of a text, and as_json_document parses it. */
struct expression as_json_value(struct translator *translator, struct expression value);
struct expression as_json_document(struct translator *translator, struct expression value);
struct expression expression_json_call(struct translator *translator, const struct arguments *call);

/* ---- stored.c ---- */

/* The session's time zone, or NULL for UTC. */
const char *translate_zone(struct translator *translator);
/* Whether it is a TIMESTAMP, and the session is not in UTC. */
bool is_zoned(struct translator *translator, const struct type *type);
struct expression as_local(struct translator *translator, struct expression utc);
const char *as_utc(struct translator *translator, struct expression local);
/* A TIMESTAMP as a plain DATETIME, without its mark. Other values stay. */
struct expression as_unmarked(struct translator *translator, struct expression value);
/* Converts a value as a row has it. */
struct expression as_read(struct translator *translator, struct expression value);
/* Verbatim JSON in normal form. Other values stay. */
struct expression as_normal(struct translator *translator, struct expression value);
bool column_is_indexed(const struct table *table, const struct column *column);

/* ---- zoned_rules.c ---- */

/* Fails if the session's zone could change the value of `column`, or without one of a check. */
void refuse_zoned_rule(struct translator *translator, const struct table *table, const char *text,
                       const struct column *column);
/* The same for all that a change evaluates. Without `writes_rows`, those are the new checks. */
void refuse_zoned_rules(struct translator *translator, const struct table *table, bool writes_rows);

/* ---- time_calls.c ---- */

/* Each parses a unit such as DAY. */
struct expression expression_interval(struct translator *translator, struct expression date,
                                      struct expression amount, bool subtracts);
struct expression expression_time_difference(struct translator *translator, struct expression from,
                                             struct expression to);
/* Returns false if the function is none of this file's. */
bool expression_time_call(struct translator *translator, const struct arguments *call,
                          struct expression *ret_expression);

/* ---- hints.c ---- */

/* The tokens of the optimizer hints that follow a keyword, or NULL. */
const struct token *hints_after(struct parser *parser, const struct token *keyword);
/* Their limit in milliseconds, or 0. Fails if they set a variable that would change the result. */
uint32_t hints_time_limit(struct parser *parser, const struct token *keyword);
/* Parses the index hints of a table of the present scope. */
void hints_parse(struct translator *translator, struct source *source);

/* ---- scope.c ---- */

/* SQLite's name for a column of a query. It does not keep the names TRUE and FALSE. */
const char *result_name(struct parser *parser, const char *name);
struct expression expression_column(struct translator *translator, const struct source *source,
                                    const struct column *column);
/* Parses the name of a column, or of an item of the select list. */
struct expression expression_name(struct translator *translator);
void scope_add(struct translator *translator, struct source source);
/* Parses USING, unless the join is natural, and returns the condition. The join's visible columns
 * begin at `left`, and those of its right side at `right`. */
const char *scope_merge(struct translator *translator, unsigned left, unsigned right,
                        bool is_natural, bool is_right_join);
const char *translate_limit(struct translator *translator);

/* ---- the recursive parts of the grammar ---- */

struct expression expression_primary(struct translator *translator);
/* Parses an operand with its arithmetic, but no comparison. */
struct expression expression_term(struct translator *translator);
/* Parses a function call, or returns false. */
bool expression_call(struct translator *translator, struct expression *ret_expression);
/* Parses the tables of a FROM clause into the present scope. */
const char *translate_tables(struct translator *translator);
const char *translate_where(struct translator *translator);
const char *translate_order(struct translator *translator);

/* ---- assign.c and insert.c ---- */

/* Prepares an expression for leat_store, which does not know the expression's type. */
const char *store_prepare(struct translator *translator, const struct column *column,
                          struct expression value);
const char *store_call(struct translator *translator, const struct table *table,
                       const struct column *column, const char *sql);
const char *store_required_default(struct translator *translator, const struct column *column);
/* Parses an expression or DEFAULT, and prepares it. */
const char *store_value(struct translator *translator, const struct column *column);
/* Parses a SET clause into the present scope. */
void store_assignments(struct translator *translator);
/* SQLite's SET clause. With `first_bound`, the values are bound from that number on. */
const char *store_print(struct translator *translator, unsigned first_bound);

struct insert {
    const struct table *table;
    const struct column **columns; /* that the statement gives values for */
    unsigned count;
    bool replaces;
    const char *conflict; /* SQLite's clause, or NULL */
};

void translate_insert(struct translator *translator);
/* Parses an optional list of columns. */
void insert_columns(struct translator *translator, struct insert *insert);
/* The statement for one row whose values are bound after the translator's. */
const char *insert_print_bound(struct translator *translator, const struct insert *insert);
/* Adds a bound value, which the caller may change between steps. */
void translate_bind(struct translator *translator, struct value value);

#endif
