/* SPDX-License-Identifier: Apache-2.0
 *
 * The columns and rows of information_schema's tables, as MySQL 8.0 has them.
 */
#include "server/listing.h"

#include <stdio.h>
#include <string.h>

#define CATALOG   "def"
#define NO_NUMBER (-1)

void add_row(struct listing *listing, const char *kinds, ...)
{
    struct parser *parser = listing->parser;
    struct string *json = &listing->json;
    va_list arguments;
    char number[24];
    va_start(arguments, kinds);
    string_separate(parser, json);
    for (const char *kind = kinds; *kind; kind++) {
        const char *text = *kind == 's'   ? va_arg(arguments, const char *)
                           : *kind == 'd' ? listing->database
                                          : NULL;
        int64_t integer = *kind == 'i' ? va_arg(arguments, int64_t) : NO_NUMBER;
        snprintf(number, sizeof(number), "%lld", (long long)integer);
        string_add(parser, json, kind == kinds ? "[%s" : ",%s",
                   text                   ? "\""
                   : integer == NO_NUMBER ? "null"
                                          : number);
        for (const char *at = text; at && *at; at++) {
            bool is_plain = (uint8_t)*at >= ' ' && *at != '"' && *at != '\\';
            string_add_bytes(parser, json, is_plain ? at : number,
                             is_plain ? 1 : (size_t)sprintf(number, "\\u%04x", *at));
        }
        string_add_bytes(parser, json, "\"", text != NULL);
    }
    string_add(parser, json, "]");
    va_end(arguments);
    parser_pulse(parser);
}

static int64_t number_if(bool condition, int64_t number)
{
    return condition ? number : NO_NUMBER;
}

/* ---- the server ---- */

static void list_databases(struct listing *listing, const struct table *none)
{
    (void)none;
    add_row(listing, "d");
}

static void list_collations(struct listing *listing, const struct table *none)
{
    (void)none;
    for (enum collation i = 0; i < COLLATION_OLD; i++)
        add_row(listing, "ssissis", collations[i].name, collation_charset(i)->name,
                (int64_t)collations[i].id, i == collation_charset(i)->plain ? "Yes" : "", "Yes",
                (int64_t)1, collations[i].pads ? "PAD SPACE" : "NO PAD");
}

static void list_character_sets(struct listing *listing, const struct table *none)
{
    (void)none;
    for (const struct charset_rule *set = charsets; set < charsets + CHARSET_COUNT; set++)
        add_row(listing, "sssi", set->name, collations[set->plain].name, set->description,
                (int64_t)set->character_bytes);
}

static void list_engines(struct listing *listing, const struct table *none)
{
    (void)none;
    add_row(listing, "ssssss", "InnoDB", "DEFAULT", "SQLite on a replicated log", "YES", "NO",
            "YES");
}

static void list_keywords(struct listing *listing, const struct table *none)
{
    (void)none;
    for (const char *word = reserved_words + 1, *end; (end = strchr(word, '|')); word = end + 1)
        add_row(listing, "si", parser_copy(listing->parser, word, (size_t)(end - word)),
                (int64_t)1);
}

static void list_schema(struct listing *listing, const struct table *none)
{
    (void)none;
    enum collation collation = listing->session->statement.engine->schema.collation;
    add_row(listing, "sdss-s", CATALOG, collation_charset(collation)->name,
            collations[collation].name, "NO");
}

/* ---- tables and columns ---- */

static void list_table(struct listing *listing, const struct table *table)
{
    if (table->query) {
        add_row(listing, "sdss----------------s", CATALOG, table->name, "VIEW", "VIEW");
        return;
    }
    int64_t next_auto = statement_next_auto(listing->session, table);
    add_row(listing, "sdsssis------i---s-ss", CATALOG, table->name, "BASE TABLE", "InnoDB",
            (int64_t)10, "Dynamic", number_if(next_auto, next_auto),
            collations[table->collation].name, "", table->comment ? table->comment : "");
}

static void list_view(struct listing *listing, const struct table *table)
{
    if (table->query)
        add_row(listing, "sdssssssss", CATALOG, table->name, table->query, "NONE", "NO", "root@%",
                "INVOKER", charsets[CHARSET_UTF8MB4].name, collations[COLLATION_GENERAL].name);
}

static const char *key_mark(const struct table *table, const struct column *column)
{
    const char *mark = "";
    for (unsigned i = 0; i < table->key_count && strcmp(mark, "UNI") != 0; i++) {
        const struct key *key = &table->keys[i];
        if (key->part_count && strcasecmp(key->parts[0].column, column->name) == 0)
            mark = key->kind == KEY_UNIQUE && key->part_count == 1 ? "UNI" : "MUL";
    }
    return column->is_key && table->key_count ? "PRI" : mark;
}

static const char *now_text(struct parser *parser, const struct column *column)
{
    return format(parser, column->type.scale ? "CURRENT_TIMESTAMP(%u)" : "CURRENT_TIMESTAMP",
                  column->type.scale);
}

static const char *default_text(struct parser *parser, const struct column *column)
{
    if (column->fallback)
        return show_default(parser, column, false);
    return column->defaults_to_now ? now_text(parser, column) : NULL;
}

static const char *extra_text(struct parser *parser, const struct column *column)
{
    bool is_generated = column->defaults_to_now || (column->fallback && column->fallback[0] == '(');
    if (column->generated)
        return column->is_virtual ? "VIRTUAL GENERATED" : "STORED GENERATED";
    if (column->updates_to_now)
        return format(parser, "%son update %s", is_generated ? "DEFAULT_GENERATED " : "",
                      now_text(parser, column));
    return column->is_auto ? "auto_increment" : is_generated ? "DEFAULT_GENERATED" : "";
}

static int64_t precision_of(const struct type *type)
{
    if (type->kind == KIND_INTEGER && !type_is(type, FIELD_BIT))
        return type_is(type, FIELD_YEAR)                       ? NO_NUMBER
               : type_is(type, FIELD_INT24)                    ? 7
               : !type->declared || type->declared->size == 64 ? 19 + type->is_unsigned
                                                               : (int)type_whole_digits(type);
    if (type->kind == KIND_REAL && !type->length)
        return type_is(type, FIELD_FLOAT) ? 12 : 22;
    return number_if(kind_is_number(type->kind), type->length);
}

static void list_column(struct listing *listing, const struct table *table,
                        const struct column *column)
{
    struct parser *parser = listing->parser;
    const struct type *type = &column->type;
    const char *name = type_show(parser, *type);
    bool is_text =
             kind_has_collation(type->kind) && !type->is_json && type->collation != COLLATION_BYTES,
         has_length = is_text || type->kind == KIND_ENUM || type->kind == KIND_BLOB;
    bool has_scale =
        type->kind == KIND_DECIMAL || type->is_fixed ||
        (type->kind == KIND_INTEGER && !type_is(type, FIELD_BIT) && !type_is(type, FIELD_YEAR));
    const struct charset_rule *charset = collation_charset(type->collation);
    size_t length = type->length;
    for (unsigned i = 0; i < type->member_count; i++) {
        size_t count = 0;
        text_count(type->members[i], strlen(type->members[i]), &count);
        length = count > length ? count : length;
    }
    add_row(listing, "sdssisssiiiiissssssss", CATALOG, table->name, column->name,
            (int64_t)(column - table->columns + 1), default_text(parser, column),
            column->is_required ? "NO" : "YES", parser_copy(parser, name, strcspn(name, "( ")),
            number_if(has_length, (int64_t)length),
            number_if(has_length,
                      (int64_t)length *
                          (is_text && !type_is(type, FIELD_BLOB) ? charset->character_bytes : 1)),
            precision_of(type), number_if(has_scale, type->scale),
            number_if(type->kind == KIND_DATETIME || type->kind == KIND_TIME, type->scale),
            is_text ? charset->name : NULL, is_text ? collations[type->collation].name : NULL, name,
            key_mark(table, column), extra_text(parser, column), "select,insert,update,references",
            column->comment ? column->comment : "",
            column->generated ? show_expression(parser, table, column->generated) : "");
}

static void describe_view(struct session *session)
{
    struct statement *statement = &session->statement;
    struct table *view = statement->work;
    struct translator translator = {.parser = &statement->parser,
                                    .schema = &statement->engine->schema,
                                    .database = statement->database,
                                    .default_database = statement->database,
                                    .variable = variables_get,
                                    .context = session};
    const char *name = view->name;
    parser_scan(&statement->parser, view->query, strlen(view->query));
    translate_query(&translator, view);
    view->name = name;
    for (unsigned i = 0; i < view->column_count; i++)
        view->columns[i] = (struct column){view->columns[i].name, .type = view->columns[i].type};
}

static void list_columns(struct listing *listing, const struct table *table)
{
    struct statement *statement = &listing->session->statement;
    struct table described = *table;
    if (table->query) {
        const struct token *token = statement->parser.token;
        unsigned depth = statement->parser.depth;
        statement->work = &described;
        /* A view whose table is gone has no columns. */
        if (!statement_try(listing->session, describe_view) && statement->listed_table)
            parser_throw(&statement->parser);
        statement->parser.fault.code = 0;
        statement->parser.token = token;
        statement->parser.depth = depth;
        statement->work = listing;
    }
    for (unsigned i = 0; i < described.column_count; i++)
        list_column(listing, &described, &described.columns[i]);
}

/* ---- keys ---- */

static void list_statistics(struct listing *listing, const struct table *table)
{
    for (const struct key *key = table->keys; key && key < table->keys + table->key_count; key++) {
        for (unsigned i = 0; key->kind <= KEY_PLAIN && i < key->part_count; i++) {
            const struct key_part *part = &key->parts[i];
            const struct column *column = table_column(table, part->column);
            add_row(listing, "sdsidsiss-i-sssss", CATALOG, table->name,
                    (int64_t)(key->kind == KEY_PLAIN), key->name, (int64_t)i + 1, column->name,
                    part->is_descending ? "D" : "A", number_if(part->prefix, part->prefix),
                    column->is_required ? "" : "YES", "BTREE", "", key->comment ? key->comment : "",
                    "YES");
        }
    }
}

static void list_key_columns(struct listing *listing, const struct table *table)
{
    for (const struct key *key = table->keys; key && key < table->keys + table->key_count; key++)
        for (unsigned i = 0; key->kind != KEY_PLAIN && i < key->part_count; i++)
            add_row(listing, "sdssdssiisss", CATALOG, key->name, CATALOG, table->name,
                    table_column(table, key->parts[i].column)->name, (int64_t)i + 1,
                    number_if(key->parent, i + 1), key->parent ? listing->database : NULL,
                    key->parent, key->parent ? key->parent_parts[i].column : NULL);
}

static void list_constraints(struct listing *listing, const struct table *table)
{
    static const char *const types[] = {"PRIMARY KEY", "UNIQUE", NULL, "FOREIGN KEY", "CHECK"};
    for (const struct key *key = table->keys; key && key < table->keys + table->key_count; key++)
        if (types[key->kind])
            add_row(listing, "sdsdsss", CATALOG, key->name, table->name, types[key->kind], "YES");
}

static const char *referenced_key(const struct schema *schema, const struct key *foreign)
{
    const struct table *parent = schema_find(schema, foreign->parent);
    for (unsigned k = 0; parent && k < parent->key_count; k++) {
        const struct key *key = &parent->keys[k];
        unsigned same = 0;
        while (same < key->part_count && same < foreign->part_count &&
               strcasecmp(key->parts[same].column, foreign->parent_parts[same].column) == 0)
            same++;
        if (same == foreign->part_count && key->kind <= KEY_PLAIN)
            return key->name;
    }
    return NULL;
}

static void list_references(struct listing *listing, const struct table *table)
{
    for (const struct key *key = table->keys; key && key < table->keys + table->key_count; key++)
        if (key->parent)
            add_row(listing, "sdssdssssss", CATALOG, key->name, CATALOG,
                    referenced_key(&listing->session->statement.engine->schema, key), "NONE",
                    key->on_update ? key->on_update : "NO ACTION",
                    key->on_delete ? key->on_delete : "NO ACTION", table->name, key->parent);
}

static void list_checks(struct listing *listing, const struct table *table)
{
    for (const struct key *key = table->keys; key && key < table->keys + table->key_count; key++)
        if (key->kind == KEY_CHECK)
            add_row(listing, "sdss", CATALOG, key->name,
                    show_expression(listing->parser, table, key->text));
}

#define OF_TABLE      "TABLE_CATALOG,=TABLE_SCHEMA,TABLE_NAME,"
#define OF_CONSTRAINT "CONSTRAINT_CATALOG,=CONSTRAINT_SCHEMA,CONSTRAINT_NAME,"
#define OF_TYPE                                                                                    \
    "DATA_TYPE,#CHARACTER_MAXIMUM_LENGTH,#CHARACTER_OCTET_LENGTH,#NUMERIC_PRECISION,#NUMERIC_"     \
    "SCALE,#DATETIME_PRECISION,CHARACTER_SET_NAME,COLLATION_NAME,"

const struct system_table system_tables[] = {
    {"CHARACTER_SETS", "CHARACTER_SET_NAME,DEFAULT_COLLATE_NAME,DESCRIPTION,#MAXLEN", PER_SERVER,
     list_character_sets},
    {"CHECK_CONSTRAINTS", OF_CONSTRAINT "CHECK_CLAUSE", PER_TABLE, list_checks},
    {"COLLATIONS",
     "COLLATION_NAME,CHARACTER_SET_NAME,#ID,IS_DEFAULT,IS_COMPILED,#SORTLEN,PAD_ATTRIBUTE",
     PER_SERVER, list_collations},
    {"COLUMNS",
     OF_TABLE
     "COLUMN_NAME,#ORDINAL_POSITION,COLUMN_DEFAULT,IS_NULLABLE," OF_TYPE
     "COLUMN_TYPE,COLUMN_KEY,EXTRA,PRIVILEGES,COLUMN_COMMENT,GENERATION_EXPRESSION,#SRS_ID",
     PER_TABLE, list_columns},
    {"ENGINES", "ENGINE,SUPPORT,COMMENT,TRANSACTIONS,XA,SAVEPOINTS", PER_SERVER, list_engines},
    {"KEYWORDS", "WORD,#RESERVED", PER_SERVER, list_keywords},
    {"KEY_COLUMN_USAGE",
     OF_CONSTRAINT OF_TABLE "COLUMN_NAME,#ORDINAL_POSITION,#POSITION_IN_UNIQUE_CONSTRAINT,="
                            "REFERENCED_TABLE_SCHEMA,REFERENCED_TABLE_NAME,REFERENCED_COLUMN_NAME",
     PER_TABLE, list_key_columns},
    {"LEAT_DATABASES", "=NAME", PER_SERVER, list_databases}, /* needs no majority of their logs */
    {"REFERENTIAL_CONSTRAINTS",
     OF_CONSTRAINT "UNIQUE_CONSTRAINT_CATALOG,=UNIQUE_CONSTRAINT_SCHEMA,UNIQUE_CONSTRAINT_NAME,"
                   "MATCH_OPTION,UPDATE_RULE,DELETE_RULE,TABLE_NAME,REFERENCED_TABLE_NAME",
     PER_TABLE, list_references},
    {"SCHEMATA",
     "CATALOG_NAME,=SCHEMA_NAME,DEFAULT_CHARACTER_SET_NAME,DEFAULT_COLLATION_NAME,SQL_PATH,DEFAULT_"
     "ENCRYPTION",
     PER_DATABASE, list_schema},
    {"STATISTICS",
     OF_TABLE
     "#NON_UNIQUE,=INDEX_SCHEMA,INDEX_NAME,#SEQ_IN_INDEX,COLUMN_NAME,COLLATION,#CARDINALITY,#SUB_"
     "PART,PACKED,NULLABLE,INDEX_TYPE,COMMENT,INDEX_COMMENT,IS_VISIBLE,EXPRESSION",
     PER_TABLE, list_statistics},
    {"TABLES",
     OF_TABLE "TABLE_TYPE,ENGINE,#VERSION,ROW_FORMAT,#TABLE_ROWS,#AVG_ROW_LENGTH,#DATA_LENGTH,#MAX_"
              "DATA_LENGTH,#INDEX_LENGTH,#DATA_FREE,#AUTO_INCREMENT,CREATE_TIME,UPDATE_TIME,CHECK_"
              "TIME,TABLE_COLLATION,#CHECKSUM,CREATE_OPTIONS,TABLE_COMMENT",
     PER_TABLE, list_table},
    {"TABLE_CONSTRAINTS", OF_CONSTRAINT "=TABLE_SCHEMA,TABLE_NAME,CONSTRAINT_TYPE,ENFORCED",
     PER_TABLE, list_constraints},
    {"VIEWS",
     OF_TABLE "VIEW_DEFINITION,CHECK_OPTION,IS_UPDATABLE,DEFINER,SECURITY_TYPE,CHARACTER_SET_"
              "CLIENT,COLLATION_CONNECTION",
     PER_TABLE, list_view},
    /* leat-sql has none of these things. */
    {.name = "COLUMN_STATISTICS", "=SCHEMA_NAME,TABLE_NAME,COLUMN_NAME,HISTOGRAM"},
    {.name = "EVENTS",
     "EVENT_CATALOG,=EVENT_SCHEMA,EVENT_NAME,DEFINER,EVENT_DEFINITION,EVENT_TYPE,STATUS"},
    {.name = "FILES",
     "#FILE_ID,FILE_NAME,FILE_TYPE,TABLESPACE_NAME," OF_TABLE
     "LOGFILE_GROUP_NAME,ENGINE,#TOTAL_EXTENTS,#EXTENT_SIZE,#INITIAL_SIZE,EXTRA"},
    {.name = "PARAMETERS",
     "SPECIFIC_CATALOG,=SPECIFIC_SCHEMA,SPECIFIC_NAME,#ORDINAL_POSITION,PARAMETER_MODE,PARAMETER_"
     "NAME," OF_TYPE "DTD_IDENTIFIER,ROUTINE_TYPE"},
    {.name = "PARTITIONS",
     OF_TABLE "PARTITION_NAME,SUBPARTITION_NAME,PARTITION_METHOD,TABLESPACE_NAME"},
    {.name = "ROUTINES",
     "SPECIFIC_NAME,ROUTINE_CATALOG,=ROUTINE_SCHEMA,ROUTINE_NAME,ROUTINE_TYPE," OF_TYPE
     "ROUTINE_DEFINITION,ROUTINE_COMMENT,DEFINER"},
    {.name = "TRIGGERS",
     "TRIGGER_CATALOG,=TRIGGER_SCHEMA,TRIGGER_NAME,EVENT_MANIPULATION,=EVENT_OBJECT_SCHEMA,EVENT_"
     "OBJECT_TABLE,#ACTION_ORDER,ACTION_STATEMENT,ACTION_TIMING"},
    {0},
};
