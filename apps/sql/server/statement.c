/* SPDX-License-Identifier: Apache-2.0
 *
 * Executes one statement and builds its reply. Rows stay in the session's output until the
 * statement ends or they fill HELD_BYTES, so a small result that fails or runs again leaves no
 * trace and a large one takes bounded memory.
 */
#include <string.h>
#include <time.h>

#include "server/session.h"

#define HELD_BYTES (48u << 10)

/* ---- results ---- */

void result_begin(struct session *session, const struct table *result)
{
    struct statement *statement = &session->statement;
    statement->column_count = result->column_count;
    statement->columns =
        parser_allocate(&statement->parser, result->column_count * sizeof(*statement->columns));
    for (unsigned i = 0; i < result->column_count; i++) {
        const struct column *column = &result->columns[i];
        statement->columns[i] =
            (struct result_column){format(&statement->parser, "%s", column->name), column->type,
                                   .is_key = column->is_key, .is_auto = column->is_auto};
    }
    if (statement->only_describes)
        return;
    wire_count(&session->output, result->column_count);
    for (unsigned i = 0; i < result->column_count; i++)
        wire_column(&session->output, &statement->columns[i]);
    wire_eof(&session->output, session_status(session));
}

void result_begin_names(struct session *session, const char *names)
{
    struct parser *parser = &session->statement.parser;
    struct table result = {0};
    for (const char *end = names; *end; names = end + 1) {
        bool is_integer = *names == '#';
        names += is_integer;
        end = strchrnul(names, ',');
        *PARSER_APPEND(parser, result.columns, result.column_count) =
            (struct column){parser_copy(parser, names, (size_t)(end - names)),
                            .type.kind = is_integer ? KIND_INTEGER : KIND_TEXT};
    }
    result_begin(session, &result);
}

int result_row(void *context, const struct value *row, unsigned count, struct fault *fault)
{
    struct session *session = context;
    struct statement *statement = &session->statement;
    if (statement->only_describes)
        return 0;
    if (session->transaction.engine && !session->transaction.has_written)
        statement->row_hash = transaction_hash_row(statement->row_hash, row, count);
    size_t bytes = 0;
    for (unsigned i = 0; i < count; i++)
        bytes += row[i].length;
    if (bytes > settings.packet_bytes)
        return fault_set(fault, ER_MEMORY, "A row of the result is larger than --max-packet");
    if (!wire_row(&session->output, statement->columns, row, count, statement->is_binary))
        return fault_set(fault, ER_OVERFLOW, "A value does not fit the type of its result column");
    if (session->output.buffer.length < HELD_BYTES)
        return 0;
    int code = transaction_confirm(session, fault);
    if (code)
        return code;
    uint64_t begin_ns = clock_ns();
    bool is_sent = session_send(session);
    statement->held_from = 0;
    statement->held_sequence = session->output.sequence;
    /* A reader delays nobody, so the time that its client takes does not count. */
    if (statement->engine && !statement->engine->view.is_writer)
        statement->engine->deadline_ns += clock_ns() - begin_ns;
    return is_sent ? 0 : fault_set(fault, ER_INTERRUPTED, "The client does not read its results");
}

void result_add(struct session *session, const struct value *row)
{
    struct statement *statement = &session->statement;
    if (result_row(session, row, statement->column_count, &statement->parser.fault))
        parser_throw(&statement->parser);
}

/* ---- queries and changes ---- */

static void run_request(struct statement *statement, const struct request *request)
{
    if (engine_run(statement->engine, request, &statement->parser.fault))
        parser_throw(&statement->parser);
}

static struct request request_of(struct statement *statement, const char *sql)
{
    return (struct request){sql, statement->translator.values, statement->translator.value_count,
                            .only_prepares = statement->only_describes};
}

void statement_execute(struct session *session, const char *sql)
{
    struct request request = request_of(&session->statement, sql);
    run_request(&session->statement, &request);
}

static void run_query(struct session *session)
{
    struct statement *statement = &session->statement;
    struct table result;
    const char *sql = translate_query(&statement->translator, &result);
    expect_end(&statement->parser);
    struct request request = request_of(statement, sql);
    request.on_row = result_row;
    request.context = session;
    result_begin(session, &result);
    run_request(statement, &request);
    transaction_note_read(session, &request);
}

static void load_next_auto(struct statement *statement, const struct table *table,
                           const struct column *column)
{
    struct parser *parser = &statement->parser;
    struct translator names = {.parser = parser};
    int64_t last = 0;
    const char *sql =
        format(parser,
               "SELECT max(ifnull((SELECT seq FROM sqlite_sequence WHERE name = %s), 0), "
               "ifnull((SELECT max(%q) FROM %q), 0))",
               expression_value(&names, value_text(table->name)).sql, column->name, table->name);
    if (engine_integer(statement->engine, sql, &last, &parser->fault))
        parser_throw(parser);
    statement->engine->effects.next_auto = last + (last < INT64_MAX);
}

static void run_change(struct session *session)
{
    struct statement *statement = &session->statement;
    struct parser *parser = &statement->parser;
    struct translator *translator = &statement->translator;
    struct effects *effects = &statement->engine->effects;
    const char *sql = translate_change(translator);
    expect_end(parser);
    const struct column *automatic =
        translator->target ? table_auto_column(translator->target) : NULL;
    *effects = (struct effects){0};
    if (automatic && !statement->only_describes)
        load_next_auto(statement, translator->target, automatic);
    engine_check_references(statement->engine, session->checks_references);
    struct request request = request_of(statement, sql);
    if (engine_run(statement->engine, &request, &parser->fault) == ER_REFERENCED) {
        if (translator->changes_reference)
            parser_fail(parser, ER_NO_PARENT,
                        "Cannot add or update a child row: a foreign key constraint fails");
        parser_fail(parser, ER_REFERENCED,
                    "Cannot delete or update a parent row: a foreign key constraint fails");
    }
    if (parser->fault.code)
        parser_throw(parser);
    uint64_t unchanged =
        session->capabilities & CLIENT_FOUND_ROWS ? effects->matched - effects->changed : 0;
    statement->affected = effects->inserted + effects->deleted +
                          effects->changed * (translator->target ? 2 : 1) + unchanged;
    statement->generated_id = effects->generated_id;
    statement->insert_id =
        !automatic ? 0
                   : (uint64_t)(effects->generated_id ? effects->generated_id : effects->last_id);
    if (!translator->target && !translator->is_delete)
        statement->info = format(parser, "Rows matched: %u  Changed: %u  Warnings: 0",
                                 (unsigned)effects->matched, (unsigned)effects->changed);
}

static int capture_row(void *context, const struct value *row, unsigned count, struct fault *fault)
{
    (void)count;
    (void)fault;
    buffer_add_value(context, row);
    return 0;
}

static void evaluate(struct session *session)
{
    struct statement *statement = &session->statement;
    struct parser *parser = &statement->parser;
    struct gateway_buffer *kept = &statement->captured;
    struct expression expression = translate_expression(&statement->translator);
    struct request request = request_of(statement, format(parser, "SELECT %s", expression.sql));
    request.on_row = capture_row;
    request.context = kept;
    kept->length = 0;
    run_request(statement, &request);
}

struct value statement_evaluate(struct session *session)
{
    struct statement *statement = &session->statement;
    struct value value;
    statement->database = NULL;
    transaction_run(session, ACCESS_PEEK, evaluate);
    buffer_get_value(&statement->captured, 0, &value);
    return value;
}

/* ---- transactions ---- */

static void run_savepoint(struct session *session)
{
    struct parser *parser = &session->statement.parser;
    const char *verb = peek(parser, "RELEASE")    ? "RELEASE"
                       : peek(parser, "ROLLBACK") ? "ROLLBACK TO"
                                                  : "SAVEPOINT";
    while (parser->token[1].kind != TOKEN_END &&
           take_any(parser, "|RELEASE|ROLLBACK|WORK|TO|SAVEPOINT|"))
        continue;
    const char *name = expect_name(parser);
    expect_end(parser);
    /* Outside a transaction SQLite would begin one, and keep its cache for the engine's next user.
     */
    if (transaction_is_writer(session))
        statement_execute(session, format(parser, "%s %q", verb, name));
    else if (strcmp(verb, "SAVEPOINT") != 0)
        parser_fail(parser, ER_DOES_NOT_EXIST, "SAVEPOINT %.100s does not exist", name);
}

static void begin(struct session *session)
{
    struct parser *parser = &session->statement.parser;
    bool is_read_only = session->is_read_only;
    if (!take(parser, "BEGIN WORK") && !take(parser, "BEGIN")) {
        expect(parser, "START TRANSACTION");
        do {
            if (take(parser, "READ ONLY") || take(parser, "READ WRITE"))
                is_read_only = token_is(parser->token - 1, "ONLY");
            else
                take(parser, "WITH CONSISTENT SNAPSHOT");
        } while (take(parser, ","));
    }
    expect_end(parser);
    transaction_commit(session);
    session->transaction.is_open = true;
    session->transaction.is_read_only = is_read_only;
}

static void end(struct session *session)
{
    struct parser *parser = &session->statement.parser;
    bool commits = token_is(parser->token++, "COMMIT");
    take(parser, "WORK");
    expect_end(parser);
    if (commits)
        transaction_commit(session);
    else
        transaction_rollback(session);
}

/* A dump puts its INSERT statements between LOCK TABLES and UNLOCK TABLES. No lock is taken, and so
 * every statement that could rely on one is refused in between. */
static void lock_tables(struct session *session)
{
    struct parser *parser = &session->statement.parser;
    bool locks = token_is(parser->token++, "LOCK");
    const char *database;
    if (!take_any(parser, "|TABLE|TABLES|"))
        parser_syntax(parser);
    for (bool more = locks; more; more = take(parser, ",")) {
        expect_qualified(parser, &database);
        if (!take(parser, "WRITE"))
            parser_refuse(parser, "table locks; use a transaction");
    }
    expect_end(parser);
    if (locks || session->has_table_locks)
        transaction_commit(session);
    session->has_table_locks = locks;
}

/* ---- dispatch ---- */

static bool has_words(const struct token *token, const char *words)
{
    while (token->kind != TOKEN_END && !token_is(token, words))
        token++;
    return token->kind != TOKEN_END;
}

/* The database of the statement's first table. The translator refuses tables of another one. */
static const char *find_database(const struct statement *statement)
{
    static const char before_table[] =
        "|FROM|INTO|UPDATE|TABLE|VIEW|EXISTS|INSERT|REPLACE|IGNORE|TRUNCATE|DESCRIBE|DESC|";
    const struct token *token = statement->first;
    bool is_index = token_is(token, "CREATE") || token_is(token, "DROP");
    for (; token->kind != TOKEN_END; token++) {
        const struct token *next = token + 1;
        if (token->kind != TOKEN_WORD || next->kind == TOKEN_END ||
            (next->kind != TOKEN_WORD && next->kind != TOKEN_NAME))
            continue;
        if (!word_in(token->text, before_table) && !(is_index && token_is(token, "ON")))
            continue;
        if (token_is(next + 1, "."))
            return next->text;
        if (token_is_name(next) && !token_is(next, "IF") && !token_is(next, "TABLE"))
            break;
    }
    return statement->default_database;
}

static void use(struct session *session)
{
    struct parser *parser = &session->statement.parser;
    const char *name = expect_name(parser);
    expect_end(parser);
    memcpy(session->database, catalog_find(session, name, LEAT_MAY_READ)->name,
           sizeof(session->database));
}

static void select_statement(struct session *session)
{
    struct statement *statement = &session->statement;
    const struct token *first = statement->first;
    bool locks = has_words(first, "FOR UPDATE") || has_words(first, "FOR SHARE") ||
                 has_words(first, "LOCK IN");
    if (!has_words(first, "FROM"))
        statement->database = NULL;
    transaction_run(session,
                    statement->only_describes ? ACCESS_PEEK
                    : locks                   ? ACCESS_LOCK
                                              : ACCESS_READ,
                    run_query);
}

static void other_statement(struct session *session)
{
    struct statement *statement = &session->statement;
    struct parser *parser = &statement->parser;
    if (peek_any(parser, "|SAVEPOINT|RELEASE|") || peek(parser, "ROLLBACK TO") ||
        peek(parser, "ROLLBACK WORK TO")) {
        if (session->transaction.engine)
            statement->database = session->transaction.engine->database->name;
        if (!statement->database)
            parser_fail(parser, ER_NO_DATABASE, "No database selected");
        transaction_run(session, ACCESS_LOCK, run_savepoint);
    } else if (peek_any(parser, "|BEGIN|START|")) {
        begin(session);
    } else if (peek_any(parser, "|COMMIT|ROLLBACK|")) {
        end(session);
    } else if (take(parser, "SET")) {
        variables_set(session);
    } else if (take(parser, "USE")) {
        use(session);
    } else if (peek_any(parser, "|LOCK|UNLOCK|")) {
        lock_tables(session);
    } else if (peek_any(parser, "|CREATE|DROP|ALTER|RENAME|TRUNCATE|")) {
        schema_statement(session);
    } else {
        parser_syntax(parser);
    }
}

static void dispatch(struct session *session)
{
    struct statement *statement = &session->statement;
    struct parser *parser = &statement->parser;
    parser->token = statement->first;
    statement->database = find_database(statement);
    if (session->has_table_locks &&
        (!peek_any(parser, "|INSERT|REPLACE|ALTER|SET|COMMIT|ROLLBACK|BEGIN|START|LOCK|UNLOCK|") ||
         has_words(parser->token, "SELECT")))
        parser_refuse(parser, "this statement under LOCK TABLES; use a transaction");
    if (peek_query(parser))
        select_statement(session);
    else if (peek_any(parser, "|INSERT|UPDATE|DELETE|REPLACE|"))
        transaction_run(session, statement->only_describes ? ACCESS_PEEK : ACCESS_WRITE,
                        run_change);
    else if (peek_any(parser, "|SHOW|DESCRIBE|DESC|PRAGMA|"))
        show_statement(session);
    else if (!statement->only_describes && parser->token->kind != TOKEN_END)
        other_statement(session);
}

static void scan(struct session *session)
{
    struct statement *statement = &session->statement;
    struct parser *parser = &statement->parser;
    if (!session->connection || !gateway_is_logged_in(session->connection)) {
        session->must_close = true;
        parser_fail(parser, ER_LOGIN_DENIED, "Access denied: the user was removed or changed");
    }
    if (statement->length == 0)
        parser_fail(parser, ER_EMPTY_QUERY, "Query was empty");
    statement->used = parser_scan(parser, statement->text, statement->length);
    statement->first = parser->token;
    statement->has_more = statement->used < statement->length;
    if (statement->has_more &&
        (statement->is_binary || !(session->capabilities & CLIENT_MULTI_STATEMENTS)))
        parser_fail(parser, ER_SYNTAX, "The client did not enable several statements in one query");
    if (parser->parameter_count && !statement->is_binary)
        parser_fail(parser, ER_SYNTAX, "Only a prepared statement can have parameters");
}

static void start(struct session *session)
{
    struct statement *statement = &session->statement;
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    parser_init(&statement->parser, settings.statement_bytes);
    statement->now_micros = now.tv_sec * MICROS_PER_SECOND + now.tv_nsec / 1000;
    if (!statement->parameters && session->database[0])
        statement->default_database = session->database;
    statement->held_from = session->output.buffer.length;
    statement->held_sequence = session->output.sequence;
}

static void send_error(struct session *session)
{
    struct statement *statement = &session->statement;
    session->output.buffer.length = statement->held_from;
    session->output.sequence = statement->held_sequence;
    session->row_count = -1;
    counters.errors++;
    if (!session->outcome_is_unknown)
        wire_error(&session->output, &statement->parser.fault);
}

size_t statement_run(struct session *session, const char *text, size_t length)
{
    struct statement *statement = &session->statement;
    start(session);
    statement->text = text;
    statement->length = length;
    counters.statements++;
    /* A database that was dropped may have been created again through another node. A statement
     * that ended a transaction must not run again: a second COMMIT would succeed. */
    bool may_repeat = !session->transaction.engine;
    if (statement_try(session, scan) &&
        (statement_try(session, dispatch) ||
         (may_repeat && statement->met_dropped_database && statement_try(session, dispatch))))
        return statement->used;
    send_error(session);
    return 0;
}

void statement_finish(struct session *session, bool replies)
{
    struct statement *statement = &session->statement;
    if (replies) {
        if (statement->generated_id)
            session->last_insert_id = statement->generated_id;
        session->row_count = statement->columns ? -1 : (int64_t)statement->affected;
        if (statement->columns)
            wire_eof(&session->output, session_status(session));
        else
            wire_ok(&session->output, statement->affected, statement->insert_id,
                    session_status(session), statement->info);
    }
    parser_free(&statement->parser);
    gateway_buffer_release(&statement->captured);
    memset(statement, 0, sizeof(*statement));
}

static void use_text(struct session *session)
{
    struct statement *statement = &session->statement;
    const char *name = parser_copy(&statement->parser, statement->text, statement->length);
    memcpy(session->database, catalog_find(session, name, LEAT_MAY_READ)->name,
           sizeof(session->database));
}

bool statement_use(struct session *session, const char *name, size_t length)
{
    start(session);
    session->statement.text = name;
    session->statement.length = length;
    bool is_done = statement_try(session, use_text);
    if (!is_done)
        send_error(session);
    statement_finish(session, false);
    return is_done;
}
