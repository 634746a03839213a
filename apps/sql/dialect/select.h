/* SPDX-License-Identifier: Apache-2.0
 *
 * The parts of a SELECT that query.c leaves to select.c, grouping.c and window.c.
 */
#ifndef SQL_SELECT_H
#define SQL_SELECT_H

#include "dialect/translate.h"

/* One SELECT of a query, up to its ORDER BY. */
struct select {
    struct scope scope;
    struct table result;
    struct expression *items;
    const char *head, *tail; /* before and after the select list */
    bool compares_rows;      /* by DISTINCT, GROUP BY or a set operator */
};

/* A SELECT after a set operator. */
struct term {
    const char *word; /* the operator */
    bool is_all;
    struct select *select;
};

/* Its scope becomes the present one. */
struct select *select_new(struct translator *translator, struct scope *outer);
/* Parses `*` or `table.*`, or returns false. */
bool select_star(struct translator *translator, struct select *select);
/* Parses the alias of an item that began at `first`, and adds the item. */
void select_add(struct translator *translator, struct select *select, const struct token *first,
                struct expression item);
/* Selects all columns of a query. */
void select_from(struct translator *translator, struct select *select, const char *query,
                 const struct table *result);
/* Writes a SELECT whose items have the names and types of `result`. */
void select_print(struct translator *translator, struct string *sql, const struct select *select,
                  const struct table *result);
/* Merges the terms' types into first->result, unless `keeps_types`. */
const char *select_combine(struct translator *translator, struct select *first,
                           const struct term *terms, unsigned count, bool keeps_types);
/* Parses a term of GROUP BY or ORDER BY if it is an item's position or, in ORDER BY, its alias. */
const struct column *select_reference(struct translator *translator, bool is_order);

/* Fails if a SELECT with groups violates ONLY_FULL_GROUP_BY. */
void select_check_groups(struct parser *parser, const struct select *select);

/* Notes the windows of the SELECT whose list comes next. */
void windows_declare(struct translator *translator);
/* Parses the WINDOW clause, if there is one. */
void windows_check(struct translator *translator);

/* The keyword of a clause of the SELECT whose list begins at the token, or NULL. */
const struct token *select_find(const struct token *token, const char *keyword);
/* The caller makes a transaction that locks rows the writer. */
void select_parse_locks(struct parser *parser, const struct scope *scope);

/* The first token of each clause, or NULL. */
struct window {
    const struct token *partition, *order, *frame;
};

/* Parses a name or a definition. */
struct window window_parse(struct translator *translator);

#endif
