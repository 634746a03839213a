/* SPDX-License-Identifier: Apache-2.0
 *
 * Table definitions. A database stores each one as MySQL text in the table SCHEMA_TABLE, beside the
 * SQLite table that holds its rows. The translator reads the definitions to learn the types.
 */
#ifndef SQL_TABLE_H
#define SQL_TABLE_H

#include "dialect/parser.h"
#include "dialect/types.h"

#define SCHEMA_TABLE  "leat_schema"
#define COLUMNS_MAX   1017u
#define KEY_PARTS_MAX 16u
#define KEYS_MAX      128u
/* Follows an implicit index in a stored definition. Earlier releases take it for a comment. */
#define IMPLICIT_MARK " /* implicit */"

struct column {
    const char *name;
    struct type type;
    bool is_required, is_auto, is_key;
    bool defaults_to_now, updates_to_now;
    const char *fallback;  /* the literal after DEFAULT, as MySQL text; NULL: none */
    const char *generated; /* its expression, as MySQL text; NULL: none */
    bool is_virtual;       /* as declared; SQLite stores it all the same */
    bool is_serial;
    const char *comment;
    const char
        *origin; /* its name before ALTER TABLE, or without a result's alias; NULL: it is new */
    const char *table, *base_table; /* of a result: the alias and the name of its table */
    /* SQLite's literal for the rows that are older than the column; NULL: they hold NULL. */
    const char *initial;
    /* Its keys use the collation of release 0.2.0, because the present one finds duplicates. */
    bool has_old_keys;
    bool is_in_unique_key;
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
    struct key_part *parent_parts;
    const char *on_delete, *on_update; /* NULL: not given */
    const char *text;                  /* the condition of a check */
    const char *sql;                   /* its stored translation; NULL: it gets a new one */
    const char *comment;
    const char *index_name; /* that a new foreign key gives to its index; NULL: none */
    const char *lost_index; /* of a foreign key: the statement drops it */
    bool is_implicit; /* an index that a foreign key brought; it yields to one that covers it */
    /* An implicit index that the stored definition lacks is SQLite's index of this foreign key. */
    const char *owner;
};

struct table {
    const char *name;
    struct column *columns;
    unsigned column_count;
    struct key *keys;
    unsigned key_count;
    const char *query; /* of a view, as MySQL text */
    const char *comment;
    uint64_t next_auto;           /* the option AUTO_INCREMENT; not stored here */
    const char *algorithm, *lock; /* the options of a change; NULL: not given */
    const char *definition;
    const char *database;     /* of the statement that defines it */
    const char *attachment;   /* of a temporary table: SQLite's name of its file */
    enum collation collation; /* the default of its text columns */
    bool is_used;             /* of a WITH clause: a query has named it */
    unsigned chain_length;    /* of a WITH clause: 1, plus the largest of those that it reads */
};

struct schema {
    struct table *tables;
    unsigned table_count;
    enum collation collation; /* the default of new tables */
};

struct table *schema_find(const struct schema *schema, const char *name);
struct column *table_column(const struct table *table, const char *name);
struct column *table_auto_column(const struct table *table);
struct key *table_primary_key(const struct table *table);
/* SQLite's name of the file that holds the table. */
const char *table_file(const struct table *table);
enum referrers { REFERRED = 1, REFERRED_BY_ITSELF = 2, REFERRED_WITH_CASCADE = 4 };
/* The kinds of foreign keys that refer to the table. MySQL checks them after each row, and SQLite
 * after its statement. */
unsigned table_referrers(const struct schema *schema, const struct table *table);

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
/* Parses a CHARACTER SET or COLLATE option, if one follows. *is_named: a COLLATE has been seen. */
bool collation_parse(struct parser *parser, enum collation *collation, bool *is_named);
enum collation collation_find(struct parser *parser, const char *name);
/* Also finds `binary`. */
enum collation collation_find_default(struct parser *parser, const char *name);
/* The default collation of a character set. */
enum collation charset_find(struct parser *parser, const char *name);

/* ---- for the files that parse definitions ---- */

/* Parses a column's definition, and adds the keys in it to the table. */
struct column column_parse(struct parser *parser, struct table *table);
void column_parse_default(struct parser *parser, struct column *column);
/* Inserts the column at `index`, unless FIRST or AFTER follows. */
void column_place(struct parser *parser, struct table *table, struct column column, size_t index);
struct column *column_existing(struct parser *parser, const struct table *table, const char *name);
struct key *key_find(const struct table *table, const char *name, bool is_index);
void key_remove(struct table *table, struct key *key);
/* Whether `key` is an index that begins with the columns of `other`. */
bool key_covers(const struct key *key, const struct key *other);
/* Parses the name of a table, which must be in the same database as `table`. */
const char *table_parse_name(struct parser *parser, const struct table *table);
/* Returns an expression with a column renamed, or NULL if it does not name the column. */
const char *column_rename_in(struct parser *parser, const char *text, const char *name,
                             const char *new_name);
/* Text in the character set `binary` is bytes. */
void type_apply_binary(struct type *type);
/* Parses a column or a key. */
void table_parse_element(struct parser *parser, struct table *table);
bool table_parse_option(struct parser *parser, struct table *table, bool *has_collation);

/* ---- table_show.c: parts of a definition as MySQL shows them ---- */

const char *show_string(struct parser *parser, const char *text);
const char *show_expression(struct parser *parser, const struct table *table, const char *text);
/* The column has a `fallback`. `is_quoted`: for SHOW CREATE TABLE, not information_schema. */
const char *show_default(struct parser *parser, const struct column *column, bool is_quoted);

/* ---- table_print.c and table_index.c ---- */

const char *type_print(struct parser *parser, const struct type *type);
/* As MySQL shows it: without a display width. */
const char *type_show(struct parser *parser, struct type type);
/* What follows the name in MySQL's CREATE TABLE or CREATE VIEW. The stored form has attributes that
 * only table_load accepts. */
const char *table_print(struct parser *parser, const struct table *table, bool is_stored);
/* The column that is SQLite's row id, or NULL. */
const struct column *table_row_id(const struct table *table);
/* A column's type and collation in SQLite. */
const char *column_print_sqlite(struct parser *parser, const struct column *column);
/* The columns of a key in SQLite. With `is_lookup`, in the collations that statements use. */
const char *key_print_sqlite(struct parser *parser, const struct table *table,
                             const struct key *key, bool is_lookup);
/* What follows the name in SQLite's CREATE TABLE. */
const char *table_print_sqlite(struct parser *parser, const struct table *table);
/* SQLite's indexes for the table's keys. */
struct index {
    const char *name, *sql;
};
struct index *table_indexes(struct parser *parser, const struct table *table, unsigned *ret_count);
const char *index_name(struct parser *parser, const struct table *table, const struct key *key);

#endif
