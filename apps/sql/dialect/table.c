/* SPDX-License-Identifier: Apache-2.0
 *
 * Parses and validates MySQL's CREATE TABLE and ALTER TABLE. Options that cannot change a result,
 * such as ROW_FORMAT, are accepted and dropped.
 */
#include "dialect/table.h"

#include <string.h>

#define KEYS_MAX      128u
#define KEY_PARTS_MAX 16u
#define NOW_WORDS     "|CURRENT_TIMESTAMP|NOW|LOCALTIME|LOCALTIMESTAMP|"
#define KEY_WORDS     "|CONSTRAINT|PRIMARY|UNIQUE|KEY|INDEX|FOREIGN|CHECK|FULLTEXT|SPATIAL|"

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

static struct key *find_key(const struct table *table, const char *name, bool is_index)
{
    for (unsigned i = 0; i < table->key_count; i++) {
        struct key *key = &table->keys[i];
        if (key->name && (key->kind <= KEY_PLAIN) == is_index && strcasecmp(key->name, name) == 0)
            return key;
    }
    return NULL;
}

/* ---- character sets ---- */

bool collation_is_binary(struct parser *parser, const char *name)
{
    const char *rest = strchr(name, '_');
    if (rest && word_in(parser_copy(parser, name, (size_t)(rest - name)),
                        "|UTF8|UTF8MB3|UTF8MB4|LATIN1|ASCII|")) {
        if (word_in(rest + 1, "|BIN|0900_BIN|NOPAD_BIN|"))
            return true;
        if (word_in(rest + 1, "|GENERAL_CI|UNICODE_CI|UNICODE_520_CI|0900_AI_CI|UCA1400_AI_CI|") ||
            strcasecmp(name, "latin1_swedish_ci") == 0)
            return false;
    }
    parser_refuse(parser, format(parser, "the collation %L", name));
}

bool collation_parse(struct parser *parser, bool *is_binary)
{
    bool is_collation = take(parser, "COLLATE");
    if (!is_collation && !take(parser, "CHARACTER SET") && !take(parser, "CHARSET"))
        return false;
    take(parser, "=");
    const char *name = expect_label(parser);
    if (!is_collation && !word_in(name, "|UTF8|UTF8MB3|UTF8MB4|LATIN1|ASCII|"))
        parser_refuse(parser, format(parser, "the character set %L", name));
    *is_binary = is_collation && collation_is_binary(parser, name);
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
    if (name && (find_key(table, name, kind <= KEY_PLAIN) ||
                 (kind != KEY_PRIMARY && strcasecmp(name, "PRIMARY") == 0)))
        parser_fail(parser, ER_DUPLICATE_KEY_NAME, "Duplicate key name '%s'", name);
    if (table->key_count == KEYS_MAX)
        parser_refuse(parser, "more than 128 keys and constraints in a table");
    struct key *key = PARSER_APPEND(parser, table->keys, table->key_count);
    *key = (struct key){.kind = kind, .name = name};
    return key;
}

static void parse_parts(struct parser *parser, struct key *key)
{
    expect(parser, "(");
    do {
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

static void skip_index_options(struct parser *parser)
{
    while (take(parser, "USING BTREE") || take(parser, "USING HASH") || take(parser, "VISIBLE") ||
           (take(parser, "COMMENT") && expect_label(parser)))
        continue;
}

void table_add_index(struct parser *parser, struct table *table, enum key_kind kind,
                     const char *name)
{
    skip_index_options(parser);
    parse_parts(parser, add_key(parser, table, kind, name));
    skip_index_options(parser);
}

static void parse_reference(struct parser *parser, struct key *key)
{
    static const char *const actions[] = {"RESTRICT", "CASCADE", "SET NULL", "NO ACTION"};
    struct key parent = {0};
    struct string text = {0};
    key->parent = expect_name(parser);
    parse_parts(parser, &parent);
    if (parent.part_count != key->part_count)
        parser_syntax(parser);
    for (unsigned i = 0; i < parent.part_count; i++)
        string_add(parser, &text, i ? ", %q" : "(%q", parent.parts[i].column);
    string_add(parser, &text, ")");
    while (peek(parser, "ON DELETE") || peek(parser, "ON UPDATE")) {
        const char *event = peek(parser, "ON DELETE") ? "DELETE" : "UPDATE";
        parser->token += 2;
        size_t i = 0;
        while (!take(parser, actions[i]))
            if (++i == COUNT_OF(actions))
                parser_syntax(parser);
        string_add(parser, &text, " ON %s %s", event, actions[i]);
    }
    key->text = text.text;
}

static void parse_check(struct parser *parser, struct table *table, const char *name)
{
    expect(parser, "(");
    const struct token *first = parser->token;
    for (int depth = 0; depth > 0 || !peek(parser, ")"); parser->token++) {
        if (parser->token->kind == TOKEN_END || parser->token->kind == TOKEN_PARAMETER)
            parser_syntax(parser);
        depth += peek(parser, "(") - peek(parser, ")");
    }
    add_key(parser, table, KEY_CHECK, name)->text = parser_source(parser, first);
    expect(parser, ")");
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
        if (token_is_name(parser->token))
            expect_name(parser);
        struct key *key = add_key(parser, table, KEY_FOREIGN, name);
        parse_parts(parser, key);
        expect(parser, "REFERENCES");
        parse_reference(parser, key);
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

static void remove_key(struct table *table, struct key *key)
{
    memmove(key, key + 1, (size_t)(&table->keys[--table->key_count] - key) * sizeof(*key));
}

void table_drop_key(struct parser *parser, struct table *table, const char *name, bool is_index)
{
    struct key *key = find_key(table, name, is_index);
    if (!key)
        parser_fail(parser, ER_DROP_NO_KEY, "Can't DROP '%s'; check that the key exists", name);
    remove_key(table, key);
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
            type->scale = (uint32_t)expect_number(
                parser, type->length < DECIMAL_SCALE_MAX ? type->length : DECIMAL_SCALE_MAX);
        } else if (type->kind == KIND_REAL) {
            type->declared = type_name_find(type->length > 24 ? "double" : "float");
            type->length = 0;
        }
        if (type->kind == KIND_DECIMAL && type->length == 0)
            type->length = type->declared->size;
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
    type->is_binary = table->is_binary || word_in(name, "|JSON|");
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

static void parse_default(struct parser *parser, struct column *column)
{
    bool is_enclosed = take(parser, "(");
    const struct token *first = parser->token;
    column->fallback = NULL;
    column->defaults_to_now = parse_now(parser, column);
    if (!column->defaults_to_now && !take(parser, "NULL")) {
        take_any(parser, "|-|+|_UTF8MB4|_BINARY|");
        enum token_kind kind = parser->token->kind;
        if (kind != TOKEN_STRING && kind != TOKEN_NUMBER && kind != TOKEN_BYTES &&
            !peek_any(parser, "|TRUE|FALSE|"))
            parser_refuse(parser, "a DEFAULT other than a literal or CURRENT_TIMESTAMP");
        parser->token++;
        column->fallback = parser_source(parser, first);
    }
    if (is_enclosed)
        expect(parser, ")");
}

static void add_column_key(struct parser *parser, struct table *table, enum key_kind kind,
                           const char *column)
{
    struct key *key = add_key(parser, table, kind, NULL);
    *PARSER_APPEND(parser, key->parts, key->part_count) = (struct key_part){.column = column};
}

static struct column parse_column(struct parser *parser, struct table *table)
{
    struct column column = {.name = expect_name(parser)};
    if (take(parser, "SERIAL")) {
        column.type = (struct type){KIND_INTEGER, type_name_find("bigint"), .is_unsigned = true};
        column.is_auto = true;
    } else {
        parse_type(parser, table, &column.type);
    }
    for (;;) {
        if (take(parser, "NOT NULL")) {
            column.is_required = true;
        } else if (take(parser, "DEFAULT")) {
            parse_default(parser, &column);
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
            parse_reference(parser, &table->keys[table->key_count - 1]);
        } else if (take(parser, "BINARY")) {
            column.type.is_binary = true;
        } else if (peek_any(parser, "|ZEROFILL|GENERATED|AS|INVISIBLE|")) {
            parser_refuse(parser, "ZEROFILL, generated and invisible columns");
        } else if (!take(parser, "NULL") && !collation_parse(parser, &column.type.is_binary)) {
            return column;
        }
    }
}

static struct column *existing_column(struct parser *parser, const struct table *table,
                                      const char *name)
{
    struct column *column = table_column(table, name);
    if (!column)
        parser_fail(parser, ER_UNKNOWN_COLUMN, "Unknown column '%s' in '%s'", name, table->name);
    return column;
}

/* Inserts the column at `index`, unless FIRST or AFTER follows. */
static void place_column(struct parser *parser, struct table *table, struct column column,
                         size_t index)
{
    if (table_column(table, column.name))
        parser_fail(parser, ER_DUPLICATE_COLUMN, "Duplicate column name '%s'", column.name);
    if (table->column_count == COLUMNS_MAX)
        parser_refuse(parser, "more than 1017 columns in a table");
    if (take(parser, "FIRST"))
        index = 0;
    else if (take(parser, "AFTER"))
        index = (size_t)(existing_column(parser, table, expect_name(parser)) - table->columns) + 1;
    table->columns = parser_grow(parser, table->columns, table->column_count, sizeof(column));
    memmove(&table->columns[index + 1], &table->columns[index],
            (table->column_count++ - index) * sizeof(column));
    table->columns[index] = column;
}

/* ---- tables ---- */

static void parse_element(struct parser *parser, struct table *table)
{
    if (peek_any(parser, KEY_WORDS))
        parse_key(parser, table);
    else
        place_column(parser, table, parse_column(parser, table), table->column_count);
}

static bool parse_option(struct parser *parser, struct table *table)
{
    take(parser, "DEFAULT");
    if (collation_parse(parser, &table->is_binary))
        return true;
    const char *option =
        take_any(parser, "|ENGINE|AUTO_INCREMENT|COMMENT|ROW_FORMAT|KEY_BLOCK_SIZE|"
                         "STATS_PERSISTENT|PAGE_CHECKSUM|MAX_ROWS|ALGORITHM|LOCK|");
    if (!option)
        return false;
    take(parser, "=");
    if (word_in(option, "|AUTO_INCREMENT|"))
        table->next_auto = expect_number(parser, INT64_MAX);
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
    while (parse_option(parser, table))
        take(parser, ",");
    expect_end(parser);
    parser->token = elements;
    do
        parse_element(parser, table);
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
    table_parse(parser, &table);
    for (unsigned i = 0; i < table.column_count; i++)
        table.columns[i].origin = table.columns[i].name;
    parser->token = saved;
    return table;
}

static void name_key(struct parser *parser, const struct table *table, struct key *key)
{
    bool is_index = key->kind <= KEY_PLAIN;
    for (unsigned number = 1; !key->name; number++) {
        const char *name =
            !is_index ? format(parser, key->kind == KEY_CHECK ? "%s_chk_%u" : "%s_ibfk_%u",
                               table->name, number)
                      : format(parser, number == 1 ? "%s" : "%s_%u", key->parts[0].column, number);
        if (strlen(name) > NAME_LENGTH_MAX)
            name = format(parser, "key_%u", number);
        if (!find_key(table, name, is_index) && strcasecmp(name, "PRIMARY") != 0)
            key->name = name;
    }
}

void table_finish(struct parser *parser, struct table *table)
{
    if (table->column_count == 0)
        parser_refuse(parser, "a table without columns");
    for (struct key *key = table->keys; key && key < table->keys + table->key_count; key++) {
        for (unsigned i = 0; i < key->part_count; i++) {
            struct column *column = table_column(table, key->parts[i].column);
            if (!column)
                parser_fail(parser, ER_KEY_COLUMN, "Key column '%s' doesn't exist in table",
                            key->parts[i].column);
            if (key->parts[i].prefix &&
                (key->kind == KEY_PRIMARY || key->kind == KEY_FOREIGN ||
                 (column->type.kind != KIND_TEXT && column->type.kind != KIND_BLOB)))
                parser_refuse(parser, "a prefix length in this key");
            if (key->kind == KEY_PRIMARY)
                column->is_required = column->is_key = true;
        }
        name_key(parser, table, key);
    }
    const struct key *primary = table_primary_key(table);
    for (struct column *column = table->columns; column < table->columns + table->column_count;
         column++)
        if (column->is_auto &&
            (column->type.kind != KIND_INTEGER || !primary || primary->part_count != 1 ||
             table_column(table, primary->parts[0].column) != column))
            parser_fail(
                parser, ER_AUTO_KEY,
                "The AUTO_INCREMENT column '%s' must be an integer and the whole primary key",
                column->name);
}

/* ---- ALTER TABLE ---- */

/* Removes a column from the table. Its keys follow it to `new_name`; NULL: they lose it. */
static void remove_column(struct parser *parser, struct table *table, struct column *column,
                          const char *new_name)
{
    for (unsigned k = table->key_count; k-- > 0;) {
        struct key *key = &table->keys[k];
        unsigned kept = 0;
        for (unsigned i = 0; i < key->part_count; i++) {
            key->parts[kept] = key->parts[i];
            if (strcasecmp(key->parts[i].column, column->name) == 0)
                key->parts[kept].column = new_name;
            kept += key->parts[kept].column != NULL;
        }
        if (kept < key->part_count && key->kind == KEY_FOREIGN)
            parser_refuse(parser, "dropping a column of a foreign key");
        key->part_count = kept;
        if (kept == 0 && key->kind != KEY_CHECK)
            remove_key(table, key);
    }
    memmove(column, column + 1,
            (size_t)(&table->columns[--table->column_count] - column) * sizeof(*column));
}

static void change_column(struct parser *parser, struct table *table, const char *verb)
{
    take(parser, "COLUMN");
    const struct token *first = parser->token;
    struct column *old = existing_column(parser, table, expect_name(parser)), column = *old;
    if (word_in(verb, "|RENAME|")) {
        expect(parser, "TO");
        column.name = expect_name(parser);
    } else if (word_in(verb, "|CHANGE|MODIFY|")) {
        parser->token = word_in(verb, "|MODIFY|") ? first : parser->token;
        column = parse_column(parser, table);
        column.origin = old->origin;
    } else if (take(parser, "DROP DEFAULT")) {
        column.fallback = NULL;
        column.defaults_to_now = false;
    } else {
        expect(parser, "SET DEFAULT");
        parse_default(parser, &column);
    }
    size_t index = (size_t)(old - table->columns);
    remove_column(parser, table, old, column.name);
    place_column(parser, table, column, index);
}

static void alter_drop(struct parser *parser, struct table *table)
{
    if (take(parser, "PRIMARY KEY")) {
        table_drop_key(parser, table, "PRIMARY", true);
    } else if (take_any(parser, "|INDEX|KEY|")) {
        table_drop_key(parser, table, expect_name(parser), true);
    } else if (take(parser, "FOREIGN KEY") || take_any(parser, "|CHECK|CONSTRAINT|")) {
        const char *name = expect_name(parser);
        table_drop_key(parser, table, name, !find_key(table, name, false));
    } else {
        take(parser, "COLUMN");
        const char *name = expect_name(parser);
        struct column *column = table_column(table, name);
        if (!column)
            parser_fail(parser, ER_DROP_NO_KEY, "Can't DROP '%s'; check that the column exists",
                        name);
        remove_column(parser, table, column, NULL);
    }
}

void table_alter(struct parser *parser, struct table *table)
{
    do {
        if (take(parser, "ADD COLUMN") || take(parser, "ADD")) {
            parse_element(parser, table);
        } else if (take(parser, "DROP")) {
            alter_drop(parser, table);
        } else if (peek(parser, "RENAME COLUMN") || peek_any(parser, "|CHANGE|MODIFY|ALTER|")) {
            change_column(parser, table, parser->token++->text);
        } else if (take(parser, "RENAME")) {
            take_any(parser, "|TO|AS|");
            table->name = expect_name(parser);
        } else if (!take(parser, "DISABLE KEYS") && !take(parser, "ENABLE KEYS")) {
            while (parse_option(parser, table))
                continue;
        }
    } while (take(parser, ","));
    expect_end(parser);
    table_finish(parser, table);
}
