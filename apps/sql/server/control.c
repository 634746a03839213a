/* SPDX-License-Identifier: Apache-2.0
 *
 * The statements that control transactions and connections.
 */
#include <string.h>

#include "server/session.h"

#define SAVEPOINTS_MAX 65536u

static void read_nothing(struct session *session)
{
    (void)session;
}

static void take_snapshot(struct session *session)
{
    transaction_run(session, ACCESS_READ, read_nothing);
    session->transaction.is_guess = true;
}

static void begin(struct session *session)
{
    struct parser *parser = &session->statement.parser;
    bool is_read_only = session->next_is_read_only, wants_snapshot = false;
    if (!take(parser, "BEGIN WORK") && !take(parser, "BEGIN")) {
        expect(parser, "START TRANSACTION");
        do {
            if (take(parser, "READ ONLY") || take(parser, "READ WRITE"))
                is_read_only = token_is(parser->token - 1, "ONLY");
            else
                wants_snapshot |= take(parser, "WITH CONSISTENT SNAPSHOT");
        } while (take(parser, ","));
    }
    expect_end(parser);
    transaction_commit(session);
    table_locks_release(session);
    transaction_begin(session);
    session->transaction.is_read_only = is_read_only;
    if (!wants_snapshot || !session->statement.database || statement_try(session, take_snapshot))
        return;
    transaction_rollback(session);
    parser_throw(parser);
}

/* Runs statement.work. As in InnoDB, a rollback does not take back AUTO_INCREMENT values. */
static void undo(struct session *session)
{
    struct parser *parser = &session->statement.parser;
    statement_execute(session, session->statement.work);
    if (engine_has_aborted(session->statement.engine))
        statement_execute(session, "BEGIN");
    if (counters_raise(session->statement.engine, &session->transaction.counters, &parser->fault))
        parser_throw(parser);
}

static void run_in_transaction(struct session *session, void (*body)(struct session *session),
                               const char *sql)
{
    session->statement.database = session->transaction.engine->database->name;
    session->statement.work = (void *)sql;
    transaction_run(session, ACCESS_LOCK, body);
}

static void commit_counters(struct session *session)
{
    run_in_transaction(session, undo, "ROLLBACK");
    transaction_commit(session);
}

static void end(struct session *session)
{
    struct parser *parser = &session->statement.parser;
    bool commits = token_is(parser->token++, "COMMIT");
    take(parser, "WORK");
    expect_end(parser);
    if (commits) {
        transaction_commit(session);
        return;
    }
    /* The rows are rolled back whether or not this succeeds. */
    if (session->transaction.counters.length && !statement_try(session, commit_counters))
        parser->fault.code = 0;
    transaction_rollback(session);
}

/* ---- savepoints ---- */

static void run_work(struct session *session)
{
    statement_execute(session, session->statement.work);
}

/* SQLite knows a savepoint by its position, and only once a statement has followed it. */
static void savepoint(struct session *session)
{
    struct transaction *transaction = &session->transaction;
    struct parser *parser = &session->statement.parser;
    bool releases = peek(parser, "RELEASE"), sets = peek(parser, "SAVEPOINT");
    while (parser->token[1].kind != TOKEN_END &&
           take_any(parser, "|RELEASE|ROLLBACK|WORK|TO|SAVEPOINT|"))
        continue;
    const char *name = expect_name(parser);
    expect_end(parser);
    if (transaction->is_doomed)
        transaction_commit(session); /* which reports it */
    uint64_t hash = hash_name(0, value_text(name)) | 1,
             *hashes = (uint64_t *)transaction->savepoints.bytes;
    unsigned count = (unsigned)(transaction->savepoints.length / sizeof(hash)), end = count;
    while (end > 0 && hashes[end - 1] != hash)
        end--;
    if (sets) {
        if (count == SAVEPOINTS_MAX)
            parser_refuse(parser, "more than 65536 savepoints in a transaction");
        if (end > 0)
            hashes[end - 1] = 0;
        if (transaction->is_open || !session->autocommits)
            buffer_add(&transaction->savepoints, &hash, sizeof(hash));
        return;
    }
    if (end == 0)
        parser_fail(parser, ER_DOES_NOT_EXIST, "SAVEPOINT %.100s does not exist", name);
    if (end <= transaction->opened_savepoints) {
        run_in_transaction(session, releases ? run_work : undo,
                           format(parser, releases ? "RELEASE s%u" : "ROLLBACK TO s%u", end - 1));
        transaction->opened_savepoints = end - releases;
    }
    transaction->savepoints.length = (end - releases) * sizeof(hash);
}

/* ---- KILL ---- */

static void kill_session(struct session *session)
{
    struct parser *parser = &session->statement.parser;
    bool closes = take(parser, "CONNECTION") || !take(parser, "QUERY");
    session->statement.database = NULL;
    struct value id = statement_evaluate(session);
    expect_end(parser);
    struct session *target = sessions;
    while (target && (!target->connection || id.type == VALUE_NULL || real_of(&id) != target->id))
        target = target->next;
    if (!target)
        parser_fail(parser, ER_NO_CONNECTION,
                    "Unknown thread id: this gateway has no such connection");
    if (!session->connection || !target->is_logged_in ||
        gateway_uid(target->connection) != gateway_uid(session->connection))
        parser_fail(parser, ER_KILL_DENIED, "You are not owner of thread %u", target->id);
    target->statement.is_killed = target->statement.text != NULL;
    if (target->statement.engine)
        engine_interrupt(target->statement.engine);
    if (closes)
        gateway_close(target->connection);
}

bool control_statement(struct session *session)
{
    struct parser *parser = &session->statement.parser;
    if (peek_any(parser, "|SAVEPOINT|RELEASE|") || peek(parser, "ROLLBACK TO") ||
        peek(parser, "ROLLBACK WORK TO"))
        savepoint(session);
    else if (peek_any(parser, "|BEGIN|START|"))
        begin(session);
    else if (peek_any(parser, "|COMMIT|ROLLBACK|"))
        end(session);
    else if (peek_any(parser, "|LOCK|UNLOCK|"))
        table_locks_statement(session);
    else if (take(parser, "KILL"))
        kill_session(session);
    else
        return false;
    return true;
}
