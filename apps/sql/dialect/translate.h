/* SPDX-License-Identifier: Apache-2.0
 *
 * Translates MySQL's queries and data changes into SQLite's dialect. The translator parses the
 * whole statement and knows the type of every expression. It writes only what it has understood, so
 * a construct that it does not know is an error and never reaches SQLite. The functions named
 * leat_* in its output are defined in replica/functions.c.
 */
#ifndef SQL_TRANSLATE_H
#define SQL_TRANSLATE_H

#include "dialect/table.h"

struct expression {
    const char *sql; /* needs no further parentheses */
    struct type type;
    const struct column *column; /* if it is just a column */
    const struct token *literal; /* if it is just a number or bytes */
    bool is_negated;             /* that literal */

    const struct expression *items; /* if it is a row such as (a, b) */
    unsigned item_count;
};

/* A table in a FROM clause. */
struct source {
    const char *alias;
    const char *sql_alias; /* if SQLite knows it by another name */
    const struct table *table;
};

struct scope {
    struct scope *outer;
    struct source *sources;
    unsigned source_count;
    bool has_using;             /* a join merges columns of the same name */
    const struct table *result; /* the select list, once its aliases may be used */
    const struct expression *items;
    bool prefers_aliases;
    bool is_grouped; /* by GROUP BY, or by an aggregate */
};

struct translator {
    struct parser *parser;
    /* Set by the caller. */
    const struct schema *schema;
    const char *database;           /* that the statement runs in */
    const char *default_database;   /* of names without one; NULL: none */
    const struct value *parameters; /* NULL: they are not known yet */
    int64_t now_micros;
    bool keeps_zero; /* NO_AUTO_VALUE_ON_ZERO */
    /* Gets a user or system variable, or fails. */
    struct value (*variable)(void *context, const char *name, bool is_system);
    void *context;

    /* The results. `values` are bound to ?1 and so on. */
    struct value *values;
    unsigned value_count;
    struct table result;
    const struct table *target; /* of an INSERT */
    bool is_delete, changes_reference;

    struct scope *scope;
    struct table *common_tables; /* of WITH clauses */
    unsigned common_count, view_count;
    bool binds_literals; /* so that statements which differ only in them share one plan */
    bool is_check;
    const struct table *inserted;   /* VALUES(column) refers to it */
    const struct column **assigned; /* by the present SET clause so far */
    unsigned assigned_count;
};

/* Each parses from the parser's token on, and returns SQLite text. */
const char *translate_query(struct translator *translator, struct table *ret_result);
const char *translate_change(struct translator *translator); /* INSERT, REPLACE, UPDATE, DELETE */
struct expression translate_expression(struct translator *translator);
const char *translate_check(struct parser *parser, const struct table *table, const char *text);
/* The value that a column gets when a statement gives none. NULL: it has no default. */
const char *translate_default(struct translator *translator, const struct column *column);
/* Converts an expression for a column of translator->schema, or of the engine's `altered` table. */
const char *translate_store(struct translator *translator, const struct table *table,
                            const struct column *column, struct expression expression);
/* Parses a table's name. Fails if it lies in another database. */
const char *translate_table_name(struct translator *translator);
const struct table *translate_find_table(struct translator *translator, const char *name);

/* ---- for the files of the translator ---- */

struct expression expression_of(const char *sql, enum kind kind);
struct expression expression_value(struct translator *translator, struct value value);
struct expression expression_now(struct translator *translator, enum kind kind, unsigned scale);
struct expression expression_column(struct translator *translator, const struct source *source,
                                    const struct column *column, bool is_qualified);
struct expression expression_primary(struct translator *translator);
/* Parses a function call, or returns false. */
bool expression_call(struct translator *translator, struct expression *ret_expression);
/* Parses what follows INTERVAL. */
struct expression expression_interval(struct translator *translator, struct expression date,
                                      bool subtracts);
struct expression expression_arithmetic(struct translator *translator, const char *symbol,
                                        struct expression left, struct expression right);
struct expression expression_compare(struct translator *translator, const char *symbol,
                                     struct expression left, struct expression right);
struct expression as_number(struct translator *translator, struct expression expression);
struct expression as_text(struct translator *translator, struct expression expression);
struct expression as_temporal(struct translator *translator, struct expression expression,
                              enum kind kind);
/* Converts an expression to a type that type_merge gave. */
const char *as_type(struct translator *translator, struct expression expression, struct type type);
/* The text of an expression with the collation that MySQL would use. */
const char *collated(struct translator *translator, struct expression expression);
/* The type that holds the values of both. */
struct type type_merge(struct type left, struct type right);

const char *translate_where(struct translator *translator);
const char *translate_order(struct translator *translator);
const char *translate_limit(struct translator *translator);
bool peek_query(const struct parser *parser);

#endif
