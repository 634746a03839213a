/* SPDX-License-Identifier: Apache-2.0
 *
 * leat-sql's translator. The input is MySQL text. A statement that begins with a parenthesis is a
 * table's definition, and one that begins with ALTER changes the table t. The input is also
 * converted to each column type, and used as a LIKE pattern.
 */
#include "dialect/text.h"
#include "dialect/translate.h"
#include "fuzz.h"

static const char definition[] =
    "(id INT UNSIGNED AUTO_INCREMENT PRIMARY KEY, name VARCHAR(9) NOT NULL DEFAULT 'x', "
    "price DECIMAL(9,2), f FLOAT, size ENUM('a','b'), b BINARY(3), bits BIT(9), day DATE, tm "
    "TIME(2), "
    "at DATETIME ON UPDATE NOW(), KEY k (name), FOREIGN KEY (id) REFERENCES t (id))";

static struct parser parser;

static struct value variable(void *context, const char *name, bool is_system)
{
    (void)context;
    return is_system ? value_integer(1) : value_text(name);
}

static void execute(void *context, const struct step *step)
{
    (void)context;
    for (unsigned i = 0; i < step->count; i++)
        fuzz_touch(step->statements[i], strlen(step->statements[i]));
}

static void convert(const struct table *table, struct value input)
{
    struct gateway_buffer scratch = {0};
    struct fault fault;
    char text[SCALAR_TEXT_BYTES];
    for (unsigned i = 0; i < table->column_count; i++) {
        struct value value = input;
        if (type_convert(&table->columns[i].type, "", &value, &scratch, &fault) != 0)
            continue;
        value = type_format(&table->columns[i].type, &value, text);
        fuzz_touch(value.bytes, value.length);
    }
    gateway_buffer_release(&scratch);
    struct value subject = value_text("caf\xc3\xa9 100%");
    text_like(&subject, &input, '\\', COLLATION_GENERAL);
    for (enum collation collation = 0; collation < COLLATION_COUNT; collation++)
        LEAT_ASSERT(
            text_compare(collation, input.bytes, input.length, subject.bytes, subject.length) ==
            -text_compare(collation, subject.bytes, subject.length, input.bytes, input.length));
}

static void define(void)
{
    struct table table = {.name = "t"};
    if (take(&parser, "ALTER")) {
        table = table_load(&parser, "t", definition);
        table_alter(&parser, &table);
    } else {
        table_parse(&parser, &table);
    }
    table_print_sqlite(&parser, &table);
    table_print(&parser, &table, false);
    unsigned count;
    table_indexes(&parser, &table, &count);
    struct table loaded = table_load(&parser, table.name, table_print(&parser, &table, true));
    LEAT_ASSERT(loaded.column_count == table.column_count && loaded.key_count == table.key_count);
}

static void translate(const struct schema *schema)
{
    struct value *parameters =
        parser_allocate(&parser, parser.parameter_count * sizeof(*parameters));
    for (unsigned i = 0; i < parser.parameter_count; i++)
        parameters[i] = i % 2 ? value_text("2020-01-01") : value_integer(i);
    struct translator translator = {.parser = &parser,
                                    .schema = schema,
                                    .database = "db",
                                    .default_database = "db",
                                    .parameters = parameters,
                                    .variable = variable,
                                    .may_count_rows = true,
                                    .execute = execute};
    struct table result;
    if (!peek_query(&parser)) {
        translate_change(&translator);
        return;
    }
    const char *sql = translate_query(&translator, &result);
    fuzz_touch(sql, strlen(sql));
}

static void run(const char *text, size_t length)
{
    static struct parser arena;
    static struct table tables[2]; /* constant after the first run */
    if (!tables[0].name) {
        parser_init(&arena, 1u << 20);
        if (setjmp(arena.escape))
            abort();
        tables[0] = table_load(&arena, "t", definition);
        tables[1] = table_load(&arena, "v", "AS SELECT id, price * 2 AS twice FROM t");
    }
    convert(tables, (struct value){VALUE_TEXT, .bytes = text, .length = length});
    parser_scan(&parser, text, length);
    if (peek(&parser, "ALTER") || (peek(&parser, "(") && !peek_query(&parser)))
        define();
    else
        translate(&(struct schema){.tables = tables, .table_count = COUNT_OF(tables)});
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length)
{
    parser_init(&parser, 8u << 20);
    if (setjmp(parser.escape) == 0)
        run(length ? (const char *)bytes : "", length);
    parser_free(&parser);
    return 0;
}
