/* SPDX-License-Identifier: Apache-2.0
 *
 * LOAD DATA LOCAL INFILE. The client's file is first copied to a temporary file. The statement can
 * then run again after a conflict, and a slow client does not hold up other writers.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "server/session.h"

#define FILE_REQUEST 0xfb

struct load {
    const char *file_name;
    struct value separator, quote, escape, line_start, line_end;
    uint64_t skipped_lines;
    bool is_latin1, is_binary; /* the file */
    struct insert insert;

    const char *data;
    size_t bytes, at;
    struct gateway_buffer fields, converted;
};

/* ---- the statement ---- */

static void parse_mark(struct parser *parser, const char *words, struct value *mark,
                       size_t length_min, size_t length_max)
{
    if (!take(parser, words))
        return;
    const struct token *token = parser->token;
    if ((token->kind != TOKEN_STRING && token->kind != TOKEN_BYTES) || token->length < length_min ||
        token->length > length_max)
        parser_syntax(parser);
    *mark = value_bytes(VALUE_TEXT, token->text, token->length);
    parser->token++;
}

static void parse_format(struct parser *parser, struct load *load)
{
    load->separator = value_text("\t");
    load->escape = value_text("\\");
    load->line_end = value_text("\n");
    for (const struct token *before = take_any(parser, "|FIELDS|COLUMNS|") ? NULL : parser->token;
         before != parser->token;) {
        before = parser->token;
        parse_mark(parser, "TERMINATED BY", &load->separator, 1, UINT8_MAX);
        parse_mark(parser, "OPTIONALLY ENCLOSED BY", &load->quote, 0, 1);
        parse_mark(parser, "ENCLOSED BY", &load->quote, 0, 1);
        parse_mark(parser, "ESCAPED BY", &load->escape, 0, 1);
    }
    for (const struct token *before = take(parser, "LINES") ? NULL : parser->token;
         before != parser->token;) {
        before = parser->token;
        parse_mark(parser, "STARTING BY", &load->line_start, 0, UINT8_MAX);
        parse_mark(parser, "TERMINATED BY", &load->line_end, 1, UINT8_MAX);
    }
    if (take(parser, "IGNORE")) {
        load->skipped_lines = expect_number(parser, UINT64_MAX);
        if (!take_any(parser, "|LINES|ROWS|"))
            parser_syntax(parser);
    }
}

static void parse(struct session *session)
{
    struct translator *translator = &session->statement.translator;
    struct parser *parser = translator->parser;
    struct load *load = session->statement.work;
    take_any(parser, "|LOW_PRIORITY|CONCURRENT|");
    if (!take(parser, "LOCAL INFILE"))
        parser_refuse(parser, "LOAD DATA without LOCAL");
    load->file_name = expect_label(parser);
    load->insert = (struct insert){.replaces = take(parser, "REPLACE")};
    take(parser, "IGNORE");
    expect(parser, "INTO TABLE");
    load->insert.table = translate_find_table(translator, translate_table_name(translator));
    if (load->insert.table->query)
        parser_refuse(parser, "changing rows through a view");
    translate_use_table(translator, load->insert.table, true);
    load->is_latin1 = collation_is_latin1(translator->schema->collation);
    if (take(parser, "CHARACTER SET") || take(parser, "CHARSET")) {
        const char *name = expect_label(parser);
        load->is_latin1 = word_in(name, "|LATIN1|");
        load->is_binary = word_in(name, "|BINARY|");
        if (!load->is_latin1 && !word_in(name, "|UTF8|UTF8MB3|UTF8MB4|ASCII|BINARY|"))
            parser_refuse(parser, format(parser, "the character set %L", name));
    }
    parse_format(parser, load);
    insert_columns(translator, &load->insert);
    if (peek(parser, "SET"))
        parser_refuse(parser, "SET in LOAD DATA");
    expect_end(parser);
}

/* ---- the file's contents ---- */

static bool is_at(const struct load *load, size_t at, const struct value *mark)
{
    return mark->length && mark->length <= load->bytes - at && load->data[at] == mark->bytes[0] &&
           memcmp(load->data + at, mark->bytes, mark->length) == 0;
}

static bool take_mark(struct load *load, const struct value *mark)
{
    bool is_there = is_at(load, load->at, mark);
    load->at += is_there ? mark->length : 0;
    return is_there;
}

static bool ends_field(const struct load *load, size_t at)
{
    return at == load->bytes || is_at(load, at, &load->line_end) ||
           is_at(load, at, &load->separator);
}

static char unescaped(char letter)
{
    static const char letters[] = "0bnrtZ", meanings[] = "\0\b\n\r\t\032";
    const char *found = letter ? strchr(letters, letter) : NULL;
    return found ? meanings[found - letters] : letter;
}

/* Adds a field's bytes to `fields`, up to its end mark. Returns false if it is NULL. */
static bool read_field(struct load *load)
{
    size_t begin = load->fields.length;
    bool is_quoted = take_mark(load, &load->quote), is_open = is_quoted, has_null_escape = false;
    bool escapes = !value_is_same(&load->escape, &load->quote);
    while (is_open ? load->at < load->bytes : !ends_field(load, load->at)) {
        if (load->fields.length > settings.packet_bytes)
            break;
        char byte = load->data[load->at];
        if (escapes && load->at + 1 < load->bytes && take_mark(load, &load->escape)) {
            has_null_escape |= load->data[load->at] == 'N';
            byte = unescaped(load->data[load->at]);
        } else if (is_open && is_at(load, load->at, &load->quote)) {
            if (ends_field(load, load->at + 1)) {
                load->at++;
                break;
            }
            load->at += is_at(load, load->at + 1, &load->quote);
        }
        *buffer_extend(&load->fields, 1) = (uint8_t)byte;
        load->at++;
    }
    size_t length = load->fields.length - begin;
    bool is_null_word = load->quote.length && !is_quoted && length == 4 &&
                        memcmp(load->fields.bytes + begin, "NULL", 4) == 0;
    return !is_null_word && !(has_null_escape && length == 1);
}

static void convert_field(struct load *load, size_t begin)
{
    load->converted.length = 0;
    text_from_latin1(&load->converted, (const char *)load->fields.bytes + begin,
                     load->fields.length - begin);
    load->fields.length = begin;
    buffer_add(&load->fields, load->converted.bytes, load->converted.length);
}

static void read_row(struct parser *parser, struct load *load, struct value *row, unsigned number)
{
    load->fields.length = 0;
    buffer_extend(&load->fields, 1); /* so that it has an address */
    for (unsigned i = 0; i < load->insert.count; i++) {
        if (i > 0 && (is_at(load, load->at, &load->line_end) || !take_mark(load, &load->separator)))
            parser_fail(parser, ER_FEW_FIELDS, "Row %u doesn't contain data for all columns",
                        number);
        size_t begin = load->fields.length;
        bool has_value = read_field(load);
        if (load->fields.length > settings.packet_bytes)
            parser_fail(parser, ER_MEMORY, "Row %u is larger than --max-packet", number);
        const struct type *type = &load->insert.columns[i]->type;
        if (kind_has_collation(type->kind) &&
            (load->is_latin1 || (load->is_binary && collation_is_latin1(type->collation))))
            convert_field(load, begin);
        row[i] = (struct value){has_value ? VALUE_TEXT : VALUE_NULL, (int64_t)begin,
                                .length = load->fields.length - begin};
    }
    if (!is_at(load, load->at, &load->line_end))
        take_mark(load, &load->separator);
    if (!take_mark(load, &load->line_end) && load->at < load->bytes)
        parser_fail(parser, ER_MANY_FIELDS, "Row %u has more fields than there are columns",
                    number);
    for (unsigned i = 0; i < load->insert.count; i++)
        row[i].bytes = (const char *)load->fields.bytes + row[i].integer;
}

static void skip_past(struct load *load, const struct value *mark)
{
    const char *found =
        memmem(load->data + load->at, load->bytes - load->at, mark->bytes, mark->length);
    load->at = found ? (size_t)(found - load->data) + mark->length : load->bytes;
}

static void insert_rows(struct session *session)
{
    struct translator *translator = &session->statement.translator;
    struct load *load = session->statement.work;
    parse(session);
    translator->target = load->insert.table;
    translator->is_insert = translator->changes_reference = true;
    load->insert.conflict =
        load->insert.replaces ? NULL : " ON CONFLICT DO NOTHING"; /* as LOCAL implies */
    const char *sql = insert_print_bound(translator, &load->insert);
    for (unsigned i = 0; i < load->insert.count; i++)
        translate_bind(translator, value_text(NULL));
    load->at = 0;
    for (uint64_t i = 0; i < load->skipped_lines && load->at < load->bytes; i++)
        skip_past(load, &load->line_end);
    for (unsigned number = 1; load->at < load->bytes; number++) {
        if (load->line_start.length)
            skip_past(load, &load->line_start);
        if (load->at == load->bytes)
            break;
        read_row(translator->parser, load, translator->values, number);
        execute_step(session, &(struct step){.statements = &sql, .count = 1});
    }
}

static void change(struct session *session)
{
    execute_rows(session, insert_rows);
}

static void run(struct session *session)
{
    transaction_run(session, ACCESS_WRITE, change);
}

/* ---- receiving ---- */

/* Returns 0 or an errno value. It reads the whole file even if it cannot keep it. */
static int receive(struct session *session, struct load *load, int file)
{
    struct statement *statement = &session->statement;
    struct gateway_buffer query = session->input.packet,
                          *packet = &session->input.packet; /* the tokens point into it */
    int error = 0;
    *packet = (struct gateway_buffer){0};
    wire_begin(&session->output);
    buffer_add_number(&session->output.buffer, FILE_REQUEST, 1);
    buffer_add(&session->output.buffer, load->file_name, strlen(load->file_name));
    wire_end(&session->output);
    bool is_open;
    while ((is_open = session_receive(session)) && packet->length > 0) {
        errno = ENOSPC; /* the cause of a short write */
        if (!error && write(file, packet->bytes, packet->length) != (ssize_t)packet->length)
            error = errno;
        load->bytes += packet->length;
    }
    gateway_buffer_release(packet);
    *packet = query;
    statement->held_from = session->output.buffer.length;
    statement->held_sequence = session->output.sequence;
    session->must_close |= !is_open;
    return is_open ? error : ECONNRESET;
}

void load_statement(struct session *session)
{
    struct statement *statement = &session->statement;
    struct parser *parser = &statement->parser;
    const struct token *first = parser->token;
    struct load load = {0};
    char path[PATH_MAX];
    statement->work = &load;
    transaction_run(session, ACCESS_PEEK, parse);
    catalog_find(session, statement->database, LEAT_MAY_APPEND);
    if (!(session->capabilities & CLIENT_LOCAL_FILES) || statement->is_binary)
        parser_fail(
            parser, ER_LOCAL_FILES,
            "LOAD DATA LOCAL needs a client that allows local files, and cannot be prepared");
    snprintf(path, sizeof(path), "%s/load-XXXXXX", gateway_dir());
    int file = mkostemp(path, O_CLOEXEC);
    int error = file < 0 || unlink(path) != 0 ? errno : receive(session, &load, file);
    void *data =
        error || !load.bytes ? NULL : mmap(NULL, load.bytes, PROT_READ, MAP_PRIVATE, file, 0);
    error = data == MAP_FAILED ? errno : error;
    if (file >= 0)
        close(file);
    if (error)
        parser_fail(parser, ER_STORAGE, "The file could not be received into --dir: %s",
                    strerror(error));
    load.data = data;
    parser->token = first;
    bool is_done = statement_try(session, run);
    statement->met_dropped_database = false; /* the client sends its file only once */
    if (data)
        munmap(data, load.bytes);
    gateway_buffer_release(&load.fields);
    gateway_buffer_release(&load.converted);
    if (!is_done)
        parser_throw(parser);
}
