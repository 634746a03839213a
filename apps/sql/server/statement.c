/* SPDX-License-Identifier: Apache-2.0
 *
 * Finds out what kind a statement is, runs it and ends its reply.
 */
#include <string.h>
#include <time.h>

#include "server/session.h"

static bool is_system_database(const char *name)
{
    return name && strcasecmp(name, SYSTEM_DATABASE) == 0;
}

/* Whether a table's name may follow the token. */
static bool precedes_table(const struct statement *statement, const struct token *token)
{
    const struct token *first = statement->first;
    if (token->kind != TOKEN_WORD || (token[1].kind != TOKEN_WORD && token[1].kind != TOKEN_NAME))
        return false;
    if (word_in(token->text, "|DESCRIBE|DESC|EXPLAIN|INSERT|REPLACE|UPDATE|TRUNCATE|"))
        return token <= first + 1;
    if (token_is(token, "ON"))
        return token_is(first, "CREATE") || token_is(first, "DROP");
    return word_in(token->text, "|FROM|JOIN|INTO|TABLE|TABLES|VIEW|EXISTS|IGNORE|");
}

/* The database of the statement's first table outside information_schema. The translator refuses
 * tables of another one. *ret_has_table: there is such a table. */
static const char *find_database(const struct statement *statement, bool *ret_has_table)
{
    const char *otherwise =
        is_system_database(statement->default_database) ? NULL : statement->default_database;
    /* For each open parenthesis, to skip EXTRACT(DAY FROM t.c). */
    bool in_query[2 * NESTING_MAX] = {true};
    unsigned depth = 0;
    *ret_has_table = true;
    for (const struct token *token = statement->first; token->kind != TOKEN_END; token++) {
        const struct token *next = token + 1;
        if (token_is(token, "(") && depth + 1 < COUNT_OF(in_query))
            in_query[++depth] = false;
        else if (token_is(token, ")") && depth > 0)
            depth--;
        in_query[depth] |= token_is(token, "SELECT");
        if (!in_query[depth] || !precedes_table(statement, token))
            continue;
        if (token_is(next + 1, ".") && !is_system_database(next->text))
            return next->text;
        if (!token_is(next + 1, ".") && token_is_name(next) &&
            (next->kind == TOKEN_NAME ||
             !word_in(next->text, "|IF|TABLE|DUAL|UPDATE|DELETE|INSERT|FORMAT|")))
            return otherwise;
    }
    *ret_has_table = has_words(statement->first, "FROM (") &&
                     !has_words(statement->first, "INFORMATION_SCHEMA .");
    return otherwise;
}

static void use_name(struct session *session, const char *name)
{
    snprintf(session->database, sizeof(session->database), "%s",
             is_system_database(name) ? SYSTEM_DATABASE
                                      : catalog_find(session, name, LEAT_MAY_READ)->name);
}

static void use(struct session *session)
{
    struct parser *parser = &session->statement.parser;
    const char *name = expect_name(parser);
    expect_end(parser);
    use_name(session, name);
}

static void other_statement(struct session *session)
{
    struct parser *parser = &session->statement.parser;
    if (take(parser, "SET")) {
        variables_set(session);
    } else if (take(parser, "USE")) {
        use(session);
    } else if (take(parser, "DO")) {
        do
            statement_evaluate(session);
        while (take(parser, ","));
        expect_end(parser);
    } else if (take(parser, "LOAD DATA")) {
        load_statement(session);
    } else if (take(parser, "ALTER DATABASE") || take(parser, "ALTER SCHEMA")) {
        tuning_alter_database(session);
    } else if (peek_any(parser, "|CREATE|DROP|ALTER|RENAME|TRUNCATE|")) {
        if (has_words(parser->token, CONCAT_SYMBOL)) /* a stored definition has no SQL mode */
            parser_refuse(parser, "|| with PIPES_AS_CONCAT in a table or view; use CONCAT");
        schema_statement(session);
    } else if (!control_statement(session)) {
        parser_syntax(parser);
    }
}

static bool is_explain(const struct parser *parser)
{
    const struct token *next = parser->token + 1;
    return peek_any(parser, "|EXPLAIN|DESCRIBE|DESC|") && next->kind != TOKEN_NAME &&
           (word_in(next->text, "|SELECT|WITH|(|") || token_is(next, "FORMAT ="));
}

static void dispatch(struct session *session)
{
    struct statement *statement = &session->statement;
    struct parser *parser = &statement->parser;
    bool has_table;
    parser->token = statement->first;
    if (!token_is(statement->first, "SHOW WARNINGS"))
        session->warning.code = 0;
    waits_read_clauses(session);
    statement->database = find_database(statement, &has_table);
    if (!has_table && (peek_query(parser) || peek_any(parser, "|SET|DO|")))
        statement->database = NULL;
    if (peek_query(parser))
        transaction_run(session, statement->only_describes ? ACCESS_PEEK : ACCESS_READ,
                        execute_query);
    else if (take(parser, "ANALYZE"))
        tuning_analyze(session);
    else if (peek_any(parser, "|INSERT|UPDATE|DELETE|REPLACE|"))
        transaction_run(session, statement->only_describes ? ACCESS_PEEK : ACCESS_WRITE,
                        execute_change);
    else if (is_explain(parser))
        transaction_run(session, ACCESS_PEEK, execute_explain);
    else if (peek_any(parser, "|SHOW|DESCRIBE|DESC|EXPLAIN|PRAGMA|"))
        show_statement(session);
    else if (!statement->only_describes && parser->token->kind != TOKEN_END)
        other_statement(session);
}

static struct value from_latin1(struct parser *parser, struct value text)
{
    struct gateway_buffer converted = {0};
    char *copy = parser_allocate(parser, 3 * text.length + 1);
    text_from_latin1(&converted, text.bytes, text.length);
    text = value_bytes(VALUE_TEXT,
                       converted.length ? memcpy(copy, converted.bytes, converted.length) : copy,
                       converted.length);
    gateway_buffer_release(&converted);
    return text;
}

static void convert_latin1(struct statement *statement)
{
    struct parser *parser = &statement->parser;
    struct value text =
        from_latin1(parser, value_bytes(VALUE_TEXT, statement->text, statement->used));
    if (text.length > statement->used) {
        parser->parameter_count = 0;
        parser_scan_in_mode(parser, text.bytes, text.length, statement->pipes_concatenate);
    }
    if (!statement->parameters)
        return;
    struct value *parameters =
        parser_allocate(parser, parser->parameter_count * sizeof(*parameters));
    for (unsigned i = 0; i < parser->parameter_count; i++)
        parameters[i] = statement->parameters[i].type == VALUE_TEXT
                            ? from_latin1(parser, statement->parameters[i])
                            : statement->parameters[i];
    statement->parameters = parameters;
}

static void share(void)
{
    fiber_share(clock_ns());
}

static void scan(struct session *session)
{
    struct statement *statement = &session->statement;
    struct parser *parser = &statement->parser;
    if (!session->connection || !gateway_is_logged_in(session->connection)) {
        session->must_close = true;
        parser_fail(parser, ER_LOGIN_DENIED, "Access denied: the user was removed or changed");
    }
    if (session->has_lost_lock || locks_are_in_doubt(session)) {
        session->must_close = true;
        parser_fail(parser, ER_UNAVAILABLE,
                    "The connection has lost a lock, because its gateway could not renew it");
    }
    if (statement->length == 0)
        parser_fail(parser, ER_EMPTY_QUERY, "Query was empty");
    statement->used = parser_scan_in_mode(parser, statement->text, statement->length,
                                          statement->pipes_concatenate);
    if (session->is_latin1)
        convert_latin1(statement);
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
    static const struct hooks hooks = {information_table, execute_step, table_locks_check,
                                       locks_act, upgrade_database};
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    parser_init(&statement->parser, settings.statement_bytes);
    statement->parser.share = share;
    statement->hooks = &hooks;
    statement->now_micros = now.tv_sec * MICROS_PER_SECOND + now.tv_nsec / 1000;
    if (!statement->parameters && session->database[0])
        statement->default_database = session->database;
    if (!statement->parameters)
        statement->pipes_concatenate = session->pipes_concatenate;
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
        if (statement->has_generated_id)
            session->last_insert_id = statement->generated_id;
        session->row_count = statement->columns ? -1 : (int64_t)statement->affected;
        session->output.has_warning = statement->has_warning;
        if (statement->columns)
            wire_eof(&session->output, session_status(session));
        else
            wire_ok(&session->output, statement->affected, statement->insert_id,
                    session_status(session), statement->info);
        session->output.has_warning = false;
    }
    parser_free(&statement->parser);
    gateway_buffer_release(&statement->captured);
    memset(statement, 0, sizeof(*statement));
}

static void use_text(struct session *session)
{
    struct statement *statement = &session->statement;
    const char *name = parser_copy(&statement->parser, statement->text, statement->length);
    use_name(session, name);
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
