/* SPDX-License-Identifier: Apache-2.0
 *
 * Table definitions. A database stores each one as MySQL text in the table SCHEMA_TABLE, beside the
 * SQLite table that holds its rows. The translator reads the definitions to learn the types.
 */
#ifndef SQL_TABLE_H
#define SQL_TABLE_H

#include "dialect/parser.h"
#include "dialect/types.h"

#define SCHEMA_TABLE "leat_schema"
#define COLUMNS_MAX  1017u

struct column {
    const char *name;
    struct type type;
    bool is_required, is_auto, is_key;
    bool defaults_to_now, updates_to_now;
    const char *fallback; /* the literal after DEFAULT, as MySQL text; NULL: none */
    const char *comment;
    const char *origin; /* during ALTER TABLE: its name before; NULL: it is new */
    const char *table;  /* of a result: the table that it comes from */
};

struct key_part {
    const char *column;
    unsigned prefix;
    bool is_descending;
};

enum key_kind { KEY_PRIMARY, KEY_UNIQUE, KEY_PLAIN, KEY_FOREIGN, KEY_CHECK };

/* An index or a constraint. */
struct key {
    enum key_kind kind;
    const char *name;
    struct key_part *parts;
    unsigned part_count;
    const char *parent; /* the table that a foreign key refers to */
    const char *text;   /* its columns and actions; or the condition of a check */
};

struct table {
    const char *name;
    struct column *columns;
    unsigned column_count;
    struct key *keys;
    unsigned key_count;
    const char *query; /* of a view, as MySQL text */
    const char *comment;
    uint64_t next_auto; /* the option AUTO_INCREMENT; not stored here */
    const char *definition;
    bool is_binary; /* the default of its text columns */
};

struct schema {
    struct table *tables;
    unsigned table_count;
    bool is_binary; /* the default of new tables */
};

struct table *schema_find(const struct schema *schema, const char *name);
struct column *table_column(const struct table *table, const char *name);
struct column *table_auto_column(const struct table *table);
struct key *table_primary_key(const struct table *table);

/* Parses "(columns and keys) options" into a table that has its name. */
void table_parse(struct parser *parser, struct table *table);
/* Parses what table_print wrote. The parser's tokens stay as they are. */
struct table table_load(struct parser *parser, const char *name, const char *definition);
/* Parses the changes of an ALTER TABLE. */
void table_alter(struct parser *parser, struct table *table);
/* Parses "(columns) options" and adds the index. */
void table_add_index(struct parser *parser, struct table *table, enum key_kind kind,
                     const char *name);
void table_drop_key(struct parser *parser, struct table *table, const char *name, bool is_index);
/* Validates the table, and names the keys that have no name. */
void table_finish(struct parser *parser, struct table *table);
/* Parses a CHARACTER SET or COLLATE option, if one follows. */
bool collation_parse(struct parser *parser, bool *is_binary);
bool collation_is_binary(struct parser *parser, const char *name);

const char *type_print(struct parser *parser, const struct type *type);
/* What follows the name in MySQL's CREATE TABLE or CREATE VIEW. */
const char *table_print(struct parser *parser, const struct table *table);
/* What follows the name in SQLite's CREATE TABLE. */
const char *table_print_sqlite(struct parser *parser, const struct table *table);
const char *index_name(struct parser *parser, const struct table *table, const struct key *key);
/* SQLite's CREATE INDEX. NULL: the key needs no index of its own. */
const char *index_print_sqlite(struct parser *parser, const struct table *table,
                               const struct key *key);

#endif
