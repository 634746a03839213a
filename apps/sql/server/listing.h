/* SPDX-License-Identifier: Apache-2.0
 *
 * The rows of a table of information_schema. They are collected as one JSON array, which SQLite
 * turns back into rows.
 */
#ifndef SQL_LISTING_H
#define SQL_LISTING_H

#include "server/session.h"

struct listing {
    struct session *session;
    struct parser *parser;
    const struct system_table *kind;
    const char *database; /* being listed */
    struct string json;
};

struct system_table {
    const char *name;
    const char *columns; /* separated by commas; # marks integers, and = names of databases */
    enum { PER_SERVER, PER_DATABASE, PER_TABLE } scope;
    /* NULL: it has no rows. `table` is NULL unless the scope is PER_TABLE. */
    void (*list)(struct listing *listing, const struct table *table);
};

/* Each letter of `kinds` takes an argument. s: a string, or NULL; i: an int64_t, or -1 for NULL. A
 * dash is NULL, and d the database. Columns after the last letter are NULL. */
void add_row(struct listing *listing, const char *kinds, ...);

/* Each ends with an entry without a name. */
extern const struct system_table system_tables[], status_tables[];

#endif
