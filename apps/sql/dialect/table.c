/* SPDX-License-Identifier: Apache-2.0
 *
 * Parses MySQL's CREATE TABLE. Options that cannot change a result,
 * such as ROW_FORMAT, are accepted and dropped.
 */
#include "dialect/table.h"

#include <string.h>

#define NOW_WORDS "|CURRENT_TIMESTAMP|NOW|LOCALTIME|LOCALTIMESTAMP|"
#define KEY_WORDS "|CONSTRAINT|PRIMARY|UNIQUE|KEY|INDEX|FOREIGN|CHECK|FULLTEXT|SPATIAL|"

struct table *schema_find(const struct schema *schema, const char *name)
{
    for (unsigned i = 0; i < schema->table_count; i++)
        if (strcasecmp(schema->tables[i].name, name) == 0)
            return &schema->tables[i];
    return NULL;
}

struct column *table_column(const struct table *table, const char *name)
{
    for (unsigned i = 0; i < table->column_count; i++)
        if (strcasecmp(table->columns[i].name, name) == 0)
            return &table->columns[i];
    return NULL;
}

struct column *table_auto_column(const struct table *table)
{
    for (unsigned i = 0; i < table->column_count; i++)
        if (table->columns[i].is_auto)
            return &table->columns[i];
    return NULL;
}

struct key *table_primary_key(const struct table *table)
{
    for (unsigned i = 0; table->keys && i < table->key_count; i++)
        if (table->keys[i].kind == KEY_PRIMARY)
            return &table->keys[i];
    return NULL;
}

const char *table_file(const struct table *table)
{
    return table->attachment ? table->attachment : "main";
}

unsigned table_referrers(const struct schema *schema, const struct table *table)
{
    unsigned kinds = 0;
    for (unsigned t = 0; !table->attachment && t < schema->table_count; t++) {
        const struct table *child = &schema->tables[t];
        for (unsigned k = 0; k < child->key_count; k++) {
            const struct key *key = &child->keys[k];
            if (!key->parent || strcasecmp(key->parent, table->name) != 0)
                continue;
            kinds |= child == table ? REFERRED | REFERRED_BY_ITSELF : REFERRED;
            if (key->on_delete && strcmp(key->on_delete, "CASCADE") == 0)
                kinds |= REFERRED_WITH_CASCADE;
        }
    }
    return kinds;
}

struct key *key_find(const struct table *table, const char *name, bool is_index)
{
    for (unsigned i = 0; i < table->key_count; i++) {
        struct key *key = &table->keys[i];
        if (key->name && (key->kind <= KEY_PLAIN) == is_index && strcasecmp(key->name, name) == 0)
            return key;
    }
    return NULL;
}

/* ---- character sets ---- */

/* CHARSET_BINARY: there is none of that name for text. */
static enum charset find_charset(const char *name)
{
    enum charset charset = 0;
    while (charset < CHARSET_BINARY && strcasecmp(name, charsets[charset].name) != 0)
        charset++;
    return word_in(name, "|UTF8|") ? CHARSET_UTF8MB3 : charset;
}

enum collation charset_find(struct parser *parser, const char *name)
{
    enum charset charset = find_charset(name);
    if (charset == CHARSET_BINARY)
        parser_refuse(parser, format(parser, "the character set %L", name));
    return charsets[charset].plain;
}

enum collation collation_find(struct parser *parser, const char *name)
{
    const char *ending = strchrnul(name, '_');
    enum charset charset = find_charset(parser_copy(parser, name, (size_t)(ending - name)));
    if (word_in(ending, "|_UCA1400_AI_CI|"))
        ending = "_unicode_520_ci";
    if (charset == CHARSET_UTF8MB4 && word_in(ending, "|_NOPAD_BIN|"))
        return COLLATION_0900_BIN;
    for (enum collation i = 0; i < COLLATION_BYTES; i++)
        if (collations[i].charset == charset &&
            strcasecmp(ending, strchr(collations[i].name, '_')) == 0)
            return i;
    parser_refuse(parser, format(parser, "the collation %L", name));
}

enum collation collation_find_default(struct parser *parser, const char *name)
{
    return word_in(name, "|BINARY|") ? COLLATION_BYTES : collation_find(parser, name);
}

bool collation_parse(struct parser *parser, enum collation *collation, bool *is_named)
{
    bool is_collation = take(parser, "COLLATE");
    if (!is_collation && !take(parser, "CHARACTER SET") && !take(parser, "CHARSET"))
        return false;
    take(parser, "=");
    const char *name = expect_label(parser);
    enum collation found = is_collation || word_in(name, "|BINARY|")
                               ? collation_find_default(parser, name)
                               : charset_find(parser, name);
    if (is_collation || !*is_named)
        *collation = found;
    *is_named |= is_collation;
    return true;
}

/* ---- keys ---- */

static struct key *add_key(struct parser *parser, struct table *table, enum key_kind kind,
                           const char *name)
{
    if (kind == KEY_PRIMARY && table_primary_key(table))
        parser_fail(parser, ER_TWO_PRIMARY_KEYS, "Multiple primary key defined");
    if (kind == KEY_PRIMARY)
        name = "PRIMARY";
    struct key *namesake = name && kind <= KEY_PLAIN ? key_find(table, name, true) : NULL;
    if (namesake && namesake->is_implicit)
        key_remove(table, namesake);
    if (name && (key_find(table, name, kind <= KEY_PLAIN) ||
                 (kind != KEY_PRIMARY && strcasecmp(name, "PRIMARY") == 0)))
        parser_fail(parser, ER_DUPLICATE_KEY_NAME, "Duplicate key name '%s'", name);
    unsigned declared = 0;
    for (unsigned i = 0; table->keys && i < table->key_count; i++)
        declared += !table->keys[i].is_implicit;
    if (declared == KEYS_MAX)
        parser_refuse(parser, "more than 128 keys and constraints in a table");
    struct key *key = PARSER_APPEND(parser, table->keys, table->key_count);
    *key = (struct key){.kind = kind, .name = name};
    return key;
}

static void parse_parts(struct parser *parser, struct key *key)
{
    expect(parser, "(");
    do {
        if (peek(parser, "("))
            parser_refuse(parser, "indexes of expressions");
        struct key_part part = {.column = expect_name(parser)};
        if (take(parser, "(")) {
            part.prefix = (unsigned)expect_number(parser, 0xffff);
            expect(parser, ")");
        }
        part.is_descending = !take(parser, "ASC") && take(parser, "DESC");
        if (key->part_count == KEY_PARTS_MAX)
            parser_refuse(parser, "more than 16 columns in a key");
        *PARSER_APPEND(parser, key->parts, key->part_count) = part;
    } while (take(parser, ","));
    expect(parser, ")");
}

static void parse_index_options(struct parser *parser, struct key *key)
{
    while (take(parser, "USING BTREE") || take(parser, "USING HASH") || take(parser, "VISIBLE") ||
           (take(parser, "COMMENT") && (key->comment = expect_label(parser))))
        continue;
}

void table_add_index(struct parser *parser, struct table *table, enum key_kind kind,
                     const char *name)
{
    struct key *key = add_key(parser, table, kind, name);
    parse_index_options(parser, key);
    parse_parts(parser, key);
    parse_index_options(parser, key);
    key->is_implicit = parser->reads_stored &&
                       strncmp(parser->token[-1].end, IMPLICIT_MARK, strlen(IMPLICIT_MARK)) == 0;
}

const char *table_parse_name(struct parser *parser, const struct table *table)
{
    const char *database, *name = expect_qualified(parser, &database);
    if (database && (!table->database || strcmp(database, table->database) != 0))
        parser_refuse(parser, "statements that use more than one database");
    return name;
}

static void parse_reference(struct parser *parser, const struct table *table, struct key *key)
{
    static const char *const actions[] = {"RESTRICT", "CASCADE", "SET NULL", "NO ACTION"};
    struct key parent = {0};
    key->parent = table_parse_name(parser, table);
    parse_parts(parser, &parent);
    if (parent.part_count != key->part_count)
        parser_syntax(parser);
    key->parent_parts = parent.parts;
    while (peek(parser, "ON DELETE") || peek(parser, "ON UPDATE")) {
        const char **action = peek(parser, "ON DELETE") ? &key->on_delete : &key->on_update;
        parser->token += 2;
        size_t i = 0;
        while (!take(parser, actions[i]))
            if (++i == COUNT_OF(actions))
                parser_syntax(parser);
        *action = actions[i];
    }
}

static void parse_check(struct parser *parser, struct table *table, const char *name)
{
    add_key(parser, table, KEY_CHECK, name)->text = expect_enclosed(parser);
}

static void parse_key(struct parser *parser, struct table *table)
{
    const char *name = NULL;
    if (take(parser, "CONSTRAINT") && token_is_name(parser->token))
        name = expect_name(parser);
    if (peek_any(parser, "|FULLTEXT|SPATIAL|"))
        parser_refuse(parser, "FULLTEXT and SPATIAL indexes");
    if (take(parser, "CHECK")) {
        parse_check(parser, table, name);
    } else if (take(parser, "FOREIGN KEY")) {
        struct key *key = add_key(parser, table, KEY_FOREIGN, name);
        key->index_name = token_is_name(parser->token) ? expect_name(parser) : NULL;
        if (name && !(parser->reads_stored && strstr(name, "_ibfk_")))
            key->index_name = name;
        parse_parts(parser, key);
        expect(parser, "REFERENCES");
        parse_reference(parser, table, key);
    } else {
        enum key_kind kind = take(parser, "PRIMARY")  ? KEY_PRIMARY
                             : take(parser, "UNIQUE") ? KEY_UNIQUE
                                                      : KEY_PLAIN;
        if (!take_any(parser, "|KEY|INDEX|") && kind != KEY_UNIQUE)
            parser_syntax(parser);
        table_add_index(parser, table, kind,
                        token_is_name(parser->token) ? expect_name(parser) : name);
    }
}

void key_remove(struct table *table, struct key *key)
{
    memmove(key, key + 1, (size_t)(&table->keys[--table->key_count] - key) * sizeof(*key));
}

void table_drop_key(struct parser *parser, struct table *table, const char *name, bool is_index)
{
    struct key *key = key_find(table, name, is_index);
    if (!key)
        parser_fail(parser, ER_DROP_NO_KEY, "Can't DROP '%s'; check that the key exists", name);
    for (struct key *other = table->keys; other < table->keys + table->key_count; other++) {
        if (other->owner == key->name && key->kind == KEY_FOREIGN)
            other->owner = NULL;
        if (key->is_implicit && other->kind == KEY_FOREIGN && key_covers(key, other))
            other->lost_index = name;
    }
    key_remove(table, key);
}

/* ---- columns ---- */

static void parse_size(struct parser *parser, struct type *type)
{
    enum field field = type->declared->field;
    if (type->kind != KIND_INTEGER || field == FIELD_BIT)
        type->length = type->declared->size;
    if (!take(parser, "(")) {
        if (field == FIELD_VAR_STRING || type->kind == KIND_ENUM)
            parser_syntax(parser);
        return;
    }
    if (type->kind == KIND_ENUM) {
        do {
            if (parser->token->kind != TOKEN_STRING || type->member_count == 1000)
                parser_syntax(parser);
            *PARSER_APPEND(parser, type->members, type->member_count) = expect_label(parser);
        } while (take(parser, ","));
    } else if (type->kind == KIND_DATETIME || type->kind == KIND_TIME) {
        type->scale = (uint32_t)expect_number(parser, 6);
    } else if (type->kind == KIND_DECIMAL || type->kind == KIND_REAL) {
        type->length = (uint32_t)expect_number(parser, 65);
        if (take(parser, ",")) {
            type->is_fixed = type->kind == KIND_REAL && type->length > 0;
            type->scale = (uint32_t)expect_number(
                parser, type->length < DECIMAL_SCALE_MAX ? type->length : DECIMAL_SCALE_MAX);
        } else if (type->kind == KIND_REAL) {
            type->declared = type_name_find(type->length > 24 ? "double" : "float");
            type->length = 0;
        }
        if (type->kind == KIND_DECIMAL && type->length == 0)
            type->length = type->declared->size;
    } else if (field == FIELD_BLOB && type->length == 0xffff) {
        type->length = (uint32_t)expect_number(parser, UINT32_MAX); /* for choose_size */
    } else if (field != FIELD_BLOB && field != FIELD_DATE) {
        type->length = (uint32_t)expect_number(parser, field == FIELD_VAR_STRING ? 0xffff
                                                       : field == FIELD_BIT      ? 64
                                                                                 : 255);
    }
    expect(parser, ")");
}

static void parse_type(struct parser *parser, const struct table *table, struct type *type)
{
    if (parser->token->kind != TOKEN_WORD)
        parser_syntax(parser);
    const char *name = take(parser, "CHARACTER VARYING")  ? "varchar"
                       : take(parser, "DOUBLE PRECISION") ? "double"
                                                          : parser->token++->text;
    type->declared = type_name_find(name);
    if (!type->declared)
        parser_refuse(parser, format(parser, "the column type %L", name));
    type->kind = type->declared->kind;
    type->is_json = word_in(name, "|JSON|");
    type->collation = type->is_json                       ? COLLATION_BIN
                      : word_in(name, "|NCHAR|NVARCHAR|") ? COLLATION_MB3_GENERAL
                                                          : table->collation;
    parse_size(parser, type);
    if (word_in(name, "|BOOL|BOOLEAN|"))
        type->length = 1;
    if (kind_is_number(type->kind))
        type->is_unsigned = !take(parser, "SIGNED") && take(parser, "UNSIGNED");
}

static bool parse_now(struct parser *parser, const struct column *column)
{
    if (!take_any(parser, NOW_WORDS))
        return false;
    if (take(parser, "(") && !take(parser, ")")) {
        expect_number(parser, 6);
        expect(parser, ")");
    }
    if (column->type.kind != KIND_DATETIME)
        parser_fail(parser, ER_DEFAULT, "Invalid default value for '%s'", column->name);
    return true;
}

void column_parse_default(struct parser *parser, struct column *column)
{
    const struct token *first = parser->token;
    bool is_enclosed = take(parser, "(");
    column->fallback = NULL;
    column->defaults_to_now = column->type.kind == KIND_DATETIME && parse_now(parser, column);
    if ((column->defaults_to_now || take(parser, "NULL")) && (!is_enclosed || take(parser, ")")))
        return;
    column->defaults_to_now = false;
    parser->token = first;
    if (is_enclosed) {
        const char *text = expect_enclosed(parser);
        column->fallback = parser->token - first == 3 && first[1].kind != TOKEN_WORD
                               ? text
                               : format(parser, "(%s)", text);
    } else if (first->kind == TOKEN_WORD && token_is(first + 1, "(")) { /* as MariaDB shows it */
        parser->token++;
        column->fallback = format(parser, "(%s(%s))", first->text, expect_enclosed(parser));
    } else {
        take_any(parser, "|-|+|_UTF8MB4|_BINARY|");
        enum token_kind kind = parser->token->kind;
        if (kind != TOKEN_STRING && kind != TOKEN_NUMBER && kind != TOKEN_BYTES &&
            !peek_any(parser, "|TRUE|FALSE|"))
            parser_fail(parser, ER_DEFAULT, "Invalid default value for '%s'", column->name);
        parser->token++;
        column->fallback = parser_source(parser, first);
    }
}

static void add_column_key(struct parser *parser, struct table *table, enum key_kind kind,
                           const char *column)
{
    struct key *key = add_key(parser, table, kind, NULL);
    *PARSER_APPEND(parser, key->parts, key->part_count) = (struct key_part){.column = column};
}

/* TEXT(n) and BLOB(n) are the smallest types that hold as much. */
static void choose_size(struct type *type)
{
    static const char *const names[][2] = {{"tinyblob", "tinytext"},
                                           {"blob", "text"},
                                           {"mediumblob", "mediumtext"},
                                           {"longblob", "longtext"}};
    bool is_text = type->kind == KIND_TEXT;
    uint64_t bytes = (uint64_t)type->length *
                     (is_text ? collation_charset(type->collation)->character_bytes : 1);
    if (bytes)
        type->declared =
            type_name_find(names[(bytes > 0xff) + (bytes > 0xffff) + (bytes > 0xffffff)][is_text]);
    type->length = type->declared->size;
}

void type_apply_binary(struct type *type)
{
    if (type->kind != KIND_TEXT || type->is_json || type->collation != COLLATION_BYTES)
        return;
    type->kind = KIND_BLOB;
    if (type_is(type, FIELD_BLOB))
        choose_size(type);
    else
        type->declared = type_name_find(type_is(type, FIELD_STRING) ? "binary" : "varbinary");
}

struct column column_parse(struct parser *parser, struct table *table)
{
    struct column column = {.name = expect_name(parser)};
    bool has_collation = false, is_binary = false;
    if (take(parser, "SERIAL")) {
        column.type = (struct type){KIND_INTEGER, type_name_find("bigint"), .is_unsigned = true};
        column.is_auto = column.is_serial = true;
    } else {
        parse_type(parser, table, &column.type);
    }
    bool has_size = type_is(&column.type, FIELD_BLOB) && token_is(parser->token - 1, ")");
    for (;;) {
        if (take(parser, "NOT NULL")) {
            column.is_required = true;
        } else if (take(parser, "DEFAULT")) {
            column_parse_default(parser, &column);
        } else if (take(parser, "ON UPDATE")) {
            column.updates_to_now = parse_now(parser, &column);
            if (!column.updates_to_now)
                parser_syntax(parser);
        } else if (take(parser, "AUTO_INCREMENT")) {
            column.is_auto = true;
        } else if (take(parser, "PRIMARY KEY") || take(parser, "KEY")) {
            add_column_key(parser, table, KEY_PRIMARY, column.name);
        } else if (take(parser, "UNIQUE KEY") || take(parser, "UNIQUE")) {
            add_column_key(parser, table, KEY_UNIQUE, column.name);
        } else if (take(parser, "COMMENT")) {
            column.comment = expect_label(parser);
        } else if (take(parser, "CHECK")) {
            parse_check(parser, table, NULL);
        } else if (take(parser, "REFERENCES")) {
            add_column_key(parser, table, KEY_FOREIGN, column.name);
            parse_reference(parser, table, &table->keys[table->key_count - 1]);
        } else if (take(parser, "BINARY")) {
            is_binary = true;
        } else if (parser->reads_stored && take(parser, "LEAT_INITIAL")) {
            column.initial = expect_label(parser);
        } else if (parser->reads_stored && take(parser, "LEAT_OLD_KEYS")) {
            column.has_old_keys = true;
        } else if (take(parser, "GENERATED ALWAYS AS") || take(parser, "AS")) {
            column.generated = expect_enclosed(parser);
            column.is_virtual = take(parser, "VIRTUAL") || !take(parser, "STORED");
        } else if (peek_any(parser, "|ZEROFILL|INVISIBLE|")) {
            parser_refuse(parser, "ZEROFILL and invisible columns");
        } else if (!take(parser, "NULL") &&
                   !collation_parse(parser, &column.type.collation, &has_collation)) {
            break;
        }
    }
    if (is_binary && !has_collation)
        column.type.collation = collation_charset(column.type.collation)->binary;
    if (has_size)
        choose_size(&column.type);
    type_apply_binary(&column.type);
    return column;
}

struct column *column_existing(struct parser *parser, const struct table *table, const char *name)
{
    struct column *column = table_column(table, name);
    if (!column)
        parser_fail(parser, ER_UNKNOWN_COLUMN, "Unknown column '%s' in '%s'", name, table->name);
    return column;
}

void column_place(struct parser *parser, struct table *table, struct column column, size_t index)
{
    if (table_column(table, column.name))
        parser_fail(parser, ER_DUPLICATE_COLUMN, "Duplicate column name '%s'", column.name);
    if (table->column_count == COLUMNS_MAX)
        parser_refuse(parser, "more than 1017 columns in a table");
    if (take(parser, "FIRST"))
        index = 0;
    else if (take(parser, "AFTER"))
        index = (size_t)(column_existing(parser, table, expect_name(parser)) - table->columns) + 1;
    table->columns = parser_grow(parser, table->columns, table->column_count, sizeof(column));
    memmove(&table->columns[index + 1], &table->columns[index],
            (table->column_count++ - index) * sizeof(column));
    table->columns[index] = column;
}

/* ---- tables ---- */

void table_parse_element(struct parser *parser, struct table *table)
{
    if (peek_any(parser, KEY_WORDS))
        parse_key(parser, table);
    else
        column_place(parser, table, column_parse(parser, table), table->column_count);
}

bool table_parse_option(struct parser *parser, struct table *table, bool *has_collation)
{
    take(parser, "DEFAULT");
    if (collation_parse(parser, &table->collation, has_collation))
        return true;
    const char *option =
        take_any(parser, "|ENGINE|AUTO_INCREMENT|COMMENT|ROW_FORMAT|KEY_BLOCK_SIZE|"
                         "STATS_PERSISTENT|PAGE_CHECKSUM|MAX_ROWS|ALGORITHM|LOCK|");
    if (!option)
        return false;
    take(parser, "=");
    if (word_in(option, "|AUTO_INCREMENT|"))
        table->next_auto = expect_number(parser, INT64_MAX);
    else if (word_in(option, "|ALGORITHM|"))
        table->algorithm = expect_label(parser);
    else if (word_in(option, "|LOCK|"))
        table->lock = expect_label(parser);
    else if (word_in(option, "|COMMENT|"))
        table->comment = expect_label(parser);
    else if (parser->token->kind == TOKEN_NUMBER && !word_in(option, "|ENGINE|"))
        parser->token++;
    else if (!word_in(expect_label(parser), "|INNODB|MYISAM|ARIA|") && word_in(option, "|ENGINE|"))
        parser_refuse(parser, "this storage engine");
    return true;
}

void table_parse(struct parser *parser, struct table *table)
{
    /* The options come last, but they hold the columns' default collation. */
    expect(parser, "(");
    const struct token *elements = parser->token;
    for (int depth = 1; depth > 0 && parser->token->kind != TOKEN_END; parser->token++)
        depth += peek(parser, "(") - peek(parser, ")");
    for (bool has_collation = false; table_parse_option(parser, table, &has_collation);)
        take(parser, ",");
    expect_end(parser);
    parser->token = elements;
    do
        table_parse_element(parser, table);
    while (take(parser, ","));
    expect(parser, ")");
    table_finish(parser, table);
}

struct table table_load(struct parser *parser, const char *name, const char *definition)
{
    struct table table = {.name = name, .definition = definition};
    const struct token *saved = parser->token;
    if (strncmp(definition, "AS ", 3) == 0) {
        table.query = definition + 3;
        return table;
    }
    parser_scan(parser, definition, strlen(definition));
    parser->reads_stored = true;
    table_parse(parser, &table);
    parser->reads_stored = false;
    for (unsigned i = 0; i < table.column_count; i++)
        table.columns[i].origin = table.columns[i].name;
    parser->token = saved;
    return table;
}
