/* SPDX-License-Identifier: Apache-2.0
 *
 * Strictly serializable transactions.
 *
 * A transaction reads a snapshot, taken after a barrier (DB1). At its first write it becomes the
 * database's one writer at this gateway. If the snapshot is stale by then, its reads run again, and
 * only a different result is a conflict. The writer works on top of unconfirmed commits, so a
 * result that depends on them does not leave before they are applied (DB5).
 */
#include <string.h>

#include "replica/statistics.h"
#include "server/session.h"

#define READS_BYTES_MAX (1u << 20)
#define EAGER_COUNT     16u

/* Whether each statement takes a new snapshot, and no read is checked later. */
static bool reads_committed(const struct transaction *transaction)
{
    return transaction->asks_read_committed && transaction->engine &&
           transaction->engine->honours_isolation;
}

static _Noreturn void conflict(struct session *session)
{
    bool was_idle = session->transaction.was_idle;
    bool is_eager = !was_idle && !reads_committed(&session->transaction);
    counters.conflicts++;
    transaction_rollback(session);
    session->transaction.eager_count = is_eager ? EAGER_COUNT : 0;
    if (was_idle)
        parser_fail(
            &session->statement.parser, ER_CONFLICT,
            "The transaction was rolled back, because it was idle for --idle-write-ms (%llu) "
            "and another connection waited to write; try restarting transaction",
            (unsigned long long)settings.idle_write_ms);
    parser_fail(&session->statement.parser, ER_CONFLICT,
                "The transaction conflicted with another one or was rolled back; try restarting "
                "transaction");
}

static void start_engine(struct session *session, struct engine *engine)
{
    if (engine_begin(engine, &session->statement.parser.fault))
        parser_throw(&session->statement.parser);
}

/* Returns false if the commit was lost for certain. */
static bool await_commit(struct session *session, struct database *database, uint64_t version)
{
    enum wake reason = waits_for_version(database, version);
    if (reason == WAKE_OK || reason == WAKE_LOST)
        return reason == WAKE_OK;
    if (reason == WAKE_FAILED)
        waits_fail(session, database, database->append_error);
    session->must_close = session->outcome_is_unknown = true;
    parser_fail(&session->statement.parser, ER_UNAVAILABLE, "The outcome of the commit is unknown");
}

/* ---- one execution of a statement's body ---- */

static void open_savepoints(struct session *session)
{
    struct transaction *transaction = &session->transaction;
    struct parser *parser = &session->statement.parser;
    for (; transaction->opened_savepoints < transaction->savepoints.length / sizeof(uint64_t);
         transaction->opened_savepoints++)
        if (engine_run(transaction->engine,
                       &(struct request){
                           .sql = format(parser, "SAVEPOINT s%u", transaction->opened_savepoints)},
                       &parser->fault))
            parser_throw(parser);
}

static void run_body(struct session *session)
{
    struct statement *statement = &session->statement;
    struct engine *engine = statement->engine;
    engine->view.connection = session->id;
    if (!engine->has_begun)
        start_engine(session, engine);
    if (engine->format < FORMAT_SERVED && statement->access != ACCESS_DEFINITIONS &&
        statement->body != statement->hooks->upgrade) {
        statement->met_old_format = true;
        parser_fail(&statement->parser, ER_UNAVAILABLE, "The database has not been converted yet");
    }
    if (statement->is_killed)
        parser_fail(&statement->parser, ER_INTERRUPTED, "Query execution was interrupted");
    engine->deadline_ns = statement->access == ACCESS_SCHEMA
                              ? FIBER_FOREVER
                              : waits_limit(session, waits_statement_end());
    engine->is_killed = false;
    engine->effects = (struct effects){0};
    engine->attempted = engine->altered = NULL;
    engine->allows_zero_dates = session->allows_zero_dates;
    engine->on_lock = statement->hooks->on_lock;
    engine->lock_context = session;
    if (statement->access == ACCESS_WRITE && engine == session->transaction.engine)
        open_savepoints(session);
    statement->has_generated_id = false;
    statement->row_hash = 0;
    statement->parser.token = statement->body_token;
    statement->parser.depth = 0;
    statement->translator = (struct translator){.parser = &statement->parser,
                                                .schema = &engine->schema,
                                                .database = statement->database,
                                                .default_database = statement->default_database,
                                                .parameters = statement->parameters,
                                                .now_micros = statement->now_micros,
                                                .keeps_zero = session->keeps_zero,
                                                .checks_groups = session->checks_groups,
                                                .checks_references = session->checks_references,
                                                .is_latin1 = session->is_latin1,
                                                .collation = session->collation,
                                                .variable = variables_get,
                                                .system_table = statement->hooks->system_table,
                                                .execute = statement->hooks->execute,
                                                .use_table = statement->hooks->use_table,
                                                .use_virtual = refuse_zoned_rule,
                                                .context = session};
    if (session->temporaries)
        statement->translator.temporary = temporary_use;
    statement->body(session);
    engine->database->upkeep.is_used |= statement->access <= ACCESS_PEEK;
    if (statement->access == ACCESS_SCHEMA)
        engine->database->upkeep.is_current = false;
    else if (statement->access == ACCESS_WRITE && statement->translator.target &&
             !statement->translator.target->attachment)
        statistics_note(engine->database, statement->translator.target->name, statement->affected);
}

/* ---- statements outside a transaction ---- */

/* Returns false if the statement must run again. */
static bool try_write(struct session *session, bool has_barrier)
{
    struct statement *statement = &session->statement;
    struct engine *engine = statement->engine;
    struct database *database = engine->database;
    struct fault *fault = &statement->parser.fault;
    uint64_t base = engine->view.base, version = 0;
    struct gateway_buffer *noted = &session->transaction.counters;
    if (statement_try(session, run_body))
        engine_commit(engine, &version, fault);
    uint64_t counters_version =
        counters_commit(engine, noted); /* it yields only while a view is open */
    noted->length = 0;
    bool is_lost = engine->view.is_lost;
    statement->engine = NULL;
    engine_return(engine); /* so that the next writer finds its cache warm */
    if (version)
        return await_commit(session, database, version);
    /* It changed no row, so it is a read. Without a commit, the log will not tell whether its view
     * was stale. */
    if (statement->met_old_format || fault->code == ER_TIMEOUT || fault->code == ER_MEMORY ||
        fault->code == ER_INTERRUPTED)
        parser_throw(&statement->parser);
    if (counters_version) {
        base = counters_version;
        has_barrier = true;
    }
    if (is_lost || !has_barrier || waits_for_version(database, base) != WAKE_OK)
        return false;
    if (fault->code)
        parser_throw(&statement->parser);
    return true;
}

static void settle_alone(struct session *session, bool commits)
{
    if (session->temporaries && !session->transaction.engine &&
        session->statement.access != ACCESS_DEFINITIONS) /* which runs inside another statement */
        temporaries_settle(session, commits);
}

static void write_alone(struct session *session)
{
    struct statement *statement = &session->statement;
    struct database *database = statement->replica;
    uint64_t deadline_ns = 0, offset;
    for (bool has_barrier = session->temporaries || !waits_is_ready(database, &offset);;
         has_barrier = true) {
        if (has_barrier)
            waits_for_barrier(session, database);
        waits_for_turn(session, database);
        statement->engine = engine_borrow(database);
        view_open_writer(&statement->engine->view, database);
        if (try_write(session, has_barrier))
            return;
        settle_alone(session, false);
        counters.reruns++;
        deadline_ns = deadline_ns ? deadline_ns : waits_statement_end();
        if (clock_ns() > deadline_ns)
            conflict(session);
    }
}

/* ---- statements in a transaction ---- */

uint64_t transaction_hash_row(uint64_t hash, const struct value *row, unsigned count)
{
    for (const struct value *value = row; value < row + count; value++) {
        hash += value->type + 1;
        if (value->type >= VALUE_TEXT)
            hash = hash_bytes(hash, value->bytes, value->length);
        else
            hash = hash_bytes(
                hash, value->type == VALUE_REAL ? (const void *)&value->real : &value->integer, 8);
    }
    return hash;
}

static int hash_row(void *context, const struct value *row, unsigned count, struct fault *fault)
{
    (void)fault;
    *(uint64_t *)context = transaction_hash_row(*(uint64_t *)context, row, count);
    return 0;
}

static bool has_result(struct engine *engine, struct request request, uint64_t expected_hash)
{
    struct fault ignored;
    uint64_t hash = 0;
    request.on_row = hash_row;
    request.context = &hash;
    return engine_run(engine, &request, &ignored) == 0 && hash == expected_hash;
}

bool transaction_checks_result(const struct session *session)
{
    const struct engine *engine = session->transaction.engine;
    return engine && !session->transaction.has_written &&
           (!engine->view.is_writer || engine->view.base > engine->database->applied->version);
}

/* DB5: a writer's query need not wait if the applied version gives the same result. All such
 * queries of a transaction use one version, so their results are consistent with each other even if
 * the unconfirmed commits are lost. */
static bool is_applied_result(struct session *session, const struct request *request)
{
    struct transaction *transaction = &session->transaction;
    struct engine *writer = transaction->engine;
    uint64_t applied = writer->database->applied->version;
    struct fault ignored;
    if (transaction->has_written || writer->view.is_lost || writer->view.base <= applied ||
        transaction->applied_at_start != applied ||
        database_cookie(writer->database, applied) != writer->cookie)
        return false;
    struct engine *reader = engine_borrow(writer->database);
    view_open_reader(&reader->view, writer->database);
    bool is_same = !reader->view.is_lost && engine_begin(reader, &ignored) == 0 &&
                   has_result(reader, *request, session->statement.row_hash) &&
                   !reader->view.is_lost;
    engine_return(reader);
    return is_same;
}

void transaction_note_read(struct session *session, const struct request *request)
{
    struct transaction *transaction = &session->transaction;
    struct statement *statement = &session->statement;
    if (statement->engine != transaction->engine || request->only_prepares)
        return;
    if (transaction_is_writer(session)) {
        statement->is_applied_result = is_applied_result(session, request);
        return;
    }
    if (transaction->has_unlisted_reads || reads_committed(transaction))
        return;
    struct value head[] = {{VALUE_TEXT, .bytes = request->sql, .length = strlen(request->sql) + 1},
                           value_integer((int64_t)statement->row_hash),
                           value_integer(request->value_count)};
    for (size_t i = 0; i < COUNT_OF(head) + request->value_count; i++)
        buffer_add_value(&transaction->reads,
                         i < COUNT_OF(head) ? &head[i] : &request->values[i - COUNT_OF(head)]);
    transaction->has_unlisted_reads = transaction->reads.length > READS_BYTES_MAX;
}

static bool reads_are_unchanged(struct session *session)
{
    const struct transaction *transaction = &session->transaction;
    const struct gateway_buffer *reads = &transaction->reads;
    for (size_t at = 0; !transaction->has_unlisted_reads && at < reads->length;) {
        struct value sql, expected, count;
        at = buffer_get_value(
            reads, buffer_get_value(reads, buffer_get_value(reads, at, &sql), &expected), &count);
        struct value *values =
            parser_allocate(&session->statement.parser, (size_t)count.integer * sizeof(*values));
        for (int64_t i = 0; i < count.integer; i++)
            at = buffer_get_value(reads, at, &values[i]);
        struct request request = {sql.bytes, values, .value_count = (unsigned)count.integer};
        if (!has_result(transaction->engine, request, (uint64_t)expected.integer))
            return false;
    }
    return !transaction->has_unlisted_reads;
}

static void become_writer(struct session *session)
{
    struct engine *engine = session->transaction.engine;
    waits_for_turn(session, engine->database);
    if (engine->view.is_lost)
        conflict(session);
    uint64_t snapshot = engine->view.version;
    view_close(&engine->view);
    view_open_writer(&engine->view, engine->database);
    /* The reads were translated for the snapshot's schema. */
    enum difference difference = database_difference(engine->database, snapshot, engine->view.base);
    if (difference == DIFFERS_IN_SCHEMA || engine_begin(engine, &session->statement.parser.fault) ||
        (difference == DIFFERS_IN_ROWS && !reads_are_unchanged(session)))
        conflict(session);
}

/* DB1: a writer that queues behind others needs no barrier, if one of their records is appended
 * and applied meanwhile. */
static void await_current_turn(struct session *session, struct database *database)
{
    uint64_t last_appended = database->next_id;
    if (database->writers.first != database->writers.last) {
        waits_for_turn(session, database);
        if (database->last_own_id > last_appended)
            return;
    }
    waits_for_barrier(session, database);
    waits_for_turn(session, database);
}

static void drop_snapshot(struct transaction *transaction)
{
    engine_return(transaction->engine);
    transaction->engine = NULL;
}

static void join_transaction(struct session *session)
{
    struct transaction *transaction = &session->transaction;
    struct statement *statement = &session->statement;
    struct database *database = statement->replica;
    bool writes = statement->access == ACCESS_WRITE || statement->access == ACCESS_LOCK;
    if (reads_committed(transaction) && !transaction_is_writer(session))
        drop_snapshot(transaction);
    if (transaction->engine) {
        if (writes && !transaction_is_writer(session))
            become_writer(session);
        return;
    }
    writes |= transaction->eager_count > 0 && !transaction->is_read_only && session->connection &&
              !claims_lock_out(&database->claims, session->id, 0, READ_LOCK_LAST) &&
              gateway_may(session->connection, database->log, LEAT_MAY_APPEND);
    if (writes)
        await_current_turn(session, database);
    else
        waits_for_barrier(session, database);
    transaction->engine = engine_borrow(database);
    transaction->applied_at_start = database->applied->version;
    statement->has_new_snapshot = !writes;
    (writes ? view_open_writer : view_open_reader)(&transaction->engine->view, database);
}

int transaction_confirm(struct session *session, struct fault *fault)
{
    struct engine *engine = session->statement.engine;
    if (!engine)
        return 0;
    if (engine->view.is_lost || waits_for_version(engine->database, engine->view.base) != WAKE_OK ||
        engine->view.is_lost)
        return fault_set(fault, ER_CONFLICT,
                         "The transaction was rolled back; try restarting transaction");
    return 0;
}

static void run_inside(struct session *session)
{
    struct transaction *transaction = &session->transaction;
    struct statement *statement = &session->statement;
    struct fault *fault = &statement->parser.fault;
    join_transaction(session);
    struct engine *engine = transaction->engine;
    transaction->has_written |= statement->access == ACCESS_WRITE;
    statement->engine = engine;
    statement->is_applied_result = false;
    bool is_done = !engine->view.is_lost && statement_try(session, run_body);
    bool is_confirmed =
        (is_done && statement->is_applied_result) || transaction_confirm(session, fault) == 0;
    statement->engine = NULL;
    if (!is_confirmed)
        conflict(session);
    if (is_done)
        return;
    if (statement->met_old_format ||
        statement->met_lock) { /* no other statement has read the snapshot */
        drop_snapshot(transaction);
        parser_throw(&statement->parser);
    }
    transaction->has_unlisted_reads = true;
    if (!engine->has_begun || engine_has_aborted(engine))
        transaction_doom(session);
    parser_throw(&statement->parser);
}

static void run_alone(struct session *session)
{
    struct statement *statement = &session->statement;
    if (statement->access == ACCESS_WRITE || statement->access == ACCESS_SCHEMA) {
        write_alone(session);
        return;
    }
    if (statement->access == ACCESS_LOCK && statement->database)
        waits_for_writers(session, statement->replica);
    waits_for_barrier(session, statement->replica);
    statement->engine = engine_borrow(statement->replica);
    view_open_reader(&statement->engine->view, statement->replica);
    statement->has_new_snapshot = true;
    run_body(session);
}

/* Runs `body` in statement.replica, and returns whether it succeeded. */
static bool try_body(struct session *session, enum access access,
                     void (*body)(struct session *session), bool is_inside)
{
    struct statement *statement = &session->statement;
    statement->access = access;
    statement->body = body;
    statement->met_old_format = statement->has_new_snapshot = false;
    statement->met_lock = 0;
    bool is_done = statement_try(session, is_inside ? run_inside : run_alone);
    if (statement->engine)
        engine_return(statement->engine);
    statement->engine = NULL;
    settle_alone(session, is_done);
    return is_done;
}

static void await_table(struct session *session)
{
    struct statement *statement = &session->statement;
    waits_for_unlock(session, statement->met_lock, statement->met_lock, clock_ns());
}

/* SET TRANSACTION holds for one transaction, or for one statement that commits by itself. */
static void use_up_settings(struct session *session)
{
    session->next_reads_committed = session->reads_committed;
    session->next_is_read_only = session->is_read_only;
}

void transaction_begin(struct session *session)
{
    session->transaction.is_open = true;
    session->transaction.is_read_only = session->next_is_read_only;
    session->transaction.asks_read_committed = session->next_reads_committed;
    use_up_settings(session);
}

/* START TRANSACTION can only guess the database of which it takes a snapshot. */
static void settle_guess(struct transaction *transaction, const char *database)
{
    if (transaction->engine && strcmp(transaction->engine->database->name, database) != 0)
        drop_snapshot(transaction);
    transaction->is_guess = false;
}

void transaction_run(struct session *session, enum access access,
                     void (*body)(struct session *session))
{
    struct transaction *transaction = &session->transaction;
    struct statement *statement = &session->statement;
    struct parser *parser = &statement->parser;
    if (access == ACCESS_READ && statement->wait.locks_rows)
        access = ACCESS_LOCK;
    if (transaction->is_guess && statement->database && access < ACCESS_SCHEMA)
        settle_guess(transaction, statement->database);
    bool writes = access == ACCESS_WRITE || access == ACCESS_SCHEMA;
    enum leat_may may = writes || access == ACCESS_LOCK ? LEAT_MAY_APPEND : LEAT_MAY_READ;
    if (writes && !statement->database)
        parser_fail(parser, ER_NO_DATABASE, "No database selected");
    if (writes && (transaction->is_open ? transaction->is_read_only : session->next_is_read_only))
        parser_fail(parser, ER_READ_ONLY, "Cannot execute statement in a READ ONLY transaction");
    if (transaction->is_doomed && statement->database)
        conflict(session);
    struct database *database = transaction->engine ? transaction->engine->database : NULL;
    bool is_inside =
        database && statement->database && strcmp(database->name, statement->database) == 0;
    if (is_inside) {
        catalog_check(session, database, may);
    } else {
        is_inside = statement->database && access < ACCESS_SCHEMA &&
                    (transaction->is_open || !session->autocommits);
        if (is_inside && database)
            parser_refuse(parser, "a transaction in more than one database; commit first");
        database = catalog_find(session, statement->database, may);
    }
    if (is_inside && !transaction->is_open)
        transaction_begin(session);
    else if (!is_inside && statement->database && access <= ACCESS_SCHEMA)
        use_up_settings(session);
    statement->replica = database;
    statement->body_token = parser->token;
    database->references++;
    bool is_done = try_body(session, access, body, is_inside);
    if (!is_done && statement->met_old_format)
        is_done = try_body(session, ACCESS_SCHEMA, statement->hooks->upgrade, false) &&
                  try_body(session, access, body, is_inside);
    while (!is_done && statement->met_lock && statement_try(session, await_table))
        is_done = try_body(session, access, body, is_inside);
    database->references--;
    if (!is_done)
        parser_throw(parser);
}

void transaction_run_locally(struct session *session, struct database *database,
                             void (*body)(struct session *session))
{
    struct statement *statement = &session->statement;
    struct fault *fault = &statement->parser.fault;
    uint64_t version;
    statement->access = ACCESS_SCHEMA;
    statement->body = body;
    statement->body_token = statement->parser.token;
    statement->engine = engine_borrow(database);
    view_open_writer(&statement->engine->view, database);
    if (statement_try(session, run_body))
        engine_commit(statement->engine, &version, fault);
    engine_return(statement->engine);
    statement->engine = NULL;
    database_apply_locally(database);
    if (fault->code)
        parser_throw(&statement->parser);
}

/* ---- ending ---- */

bool transaction_is_writer(const struct session *session)
{
    return session->transaction.engine && session->transaction.engine->view.is_writer;
}

static void end_transaction(struct session *session)
{
    struct transaction *transaction = &session->transaction;
    if (transaction->engine) {
        counters_commit(transaction->engine, &transaction->counters);
        engine_return(transaction->engine);
        if (transaction->eager_count > 0)
            transaction->eager_count = transaction->has_written ? transaction->eager_count - 1 : 0;
    }
    buffer_clear(&transaction->reads);
    buffer_clear(&transaction->savepoints);
    buffer_clear(&transaction->counters);
    *transaction = (struct transaction){.reads = transaction->reads,
                                        .savepoints = transaction->savepoints,
                                        .counters = transaction->counters,
                                        .eager_count = transaction->eager_count};
}

void transaction_rollback(struct session *session)
{
    end_transaction(session);
    temporaries_settle(session, false);
}

void transaction_doom(struct session *session)
{
    transaction_rollback(session);
    session->transaction.is_open = session->transaction.is_doomed = true;
}

static void commit_writer(struct session *session)
{
    struct engine *engine = session->transaction.engine;
    struct database *database = engine->database;
    struct parser *parser = &session->statement.parser;
    uint64_t version = 0;
    if (session->transaction.has_written)
        catalog_check(session, database, LEAT_MAY_APPEND);
    if (engine->view.is_lost || engine_commit(engine, &version, &parser->fault) == ER_CONFLICT)
        conflict(session);
    if (parser->fault.code)
        parser_throw(parser);
    end_transaction(session);
    if (version && !await_commit(session, database, version))
        conflict(session);
    temporaries_settle(session, true);
}

void transaction_commit(struct session *session)
{
    if (session->transaction.is_doomed)
        conflict(session);
    struct database *database =
        transaction_is_writer(session) ? session->transaction.engine->database : NULL;
    bool is_done = true;
    if (database) {
        database->references++;
        is_done = statement_try(session, commit_writer);
        database->references--;
    }
    transaction_rollback(session);
    if (!is_done)
        parser_throw(&session->statement.parser);
}
