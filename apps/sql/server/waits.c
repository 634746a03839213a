/* SPDX-License-Identifier: Apache-2.0
 *
 * What a statement waits for: the log, the locks of LOCK TABLES, and the writer's place. Its
 * clauses and its session's variables say for how long.
 */
#include "server/session.h"

#define LOCK_POLL_NS   (50 * NS_PER_MS)      /* a wait for a lock notices KILL so late */
#define SKIP_LOCKED_NS (1000ull * NS_PER_MS) /* then SKIP LOCKED warns, or fails with --strict */

/* ---- the log ---- */

_Noreturn void waits_fail(struct session *session, const struct database *database, int error)
{
    struct statement *statement = &session->statement;
    if (database->error == LEAT_ENOLOG) {
        statement->met_dropped_database = true;
        parser_fail(&statement->parser, ER_UNKNOWN_DATABASE, "Unknown database '%s'",
                    database->name);
    }
    parser_fail(&statement->parser, ER_UNAVAILABLE,
                "Database '%s' is unavailable, and nothing was changed: %s", database->name,
                database->error || error
                    ? leat_error_text(database->error ? database->error : error)
                    : "this node has no majority or is catching up");
}

uint64_t waits_statement_end(void)
{
    return clock_ns() + settings.statement_ms * NS_PER_MS;
}

bool waits_is_ready(const struct database *database, uint64_t *ret_offset)
{
    struct leat_service_info info = {.is_ready = true};
    if (database->service)
        leat_service_info(database->service, &info);
    *ret_offset = info.offset;
    return info.is_ready;
}

/* Waits beyond the barrier's own timeout while the replay makes progress. */
void waits_for_barrier(struct session *session, struct database *database)
{
    uint64_t deadline_ns = waits_statement_end(), before, after;
    for (waits_is_ready(database, &before); database_barrier(database) != WAKE_OK; before = after) {
        waits_is_ready(database, &after);
        if (database->error || after == before || fiber_is_canceled() || clock_ns() > deadline_ns)
            waits_fail(session, database, 0);
    }
}

/* Waits for --timeout-ms, and a second more for each 4 MiB that is still unconfirmed. */
enum wake waits_for_version(struct database *database, uint64_t version)
{
    if (version <= database->applied->version)
        return WAKE_OK;
    uint64_t pages = 0;
    for (const struct layer *layer = database->applied->above; layer; layer = layer->above)
        pages += layer->image_count;
    return database_await(database, version,
                          clock_ns() + gateway_service_options(database->log).timeout_ns +
                              pages * NS_PER_MS);
}

/* ---- clauses ---- */

void waits_read_clauses(struct session *session)
{
    struct statement *statement = &session->statement;
    struct wait *wait = &statement->wait;
    const struct token *select = NULL;
    int depth = 0;
    for (const struct token *token = statement->first; token->kind != TOKEN_END; token++) {
        if (token->kind == TOKEN_SYMBOL && !select)
            depth += (token->text[0] == '(') - (token->text[0] == ')');
        if (token->kind != TOKEN_WORD)
            continue;
        if (!select && token_is(token, "SELECT") &&
            (depth == 0 || depth == token - statement->first))
            select = token;
        if (token->length <= 4)
            wait->locks_rows |= token_is(token, "FOR UPDATE") || token_is(token, "FOR SHARE") ||
                                token_is(token, "LOCK IN");
        if (wait->locks_rows && token_is(token, "NOWAIT"))
            wait->patience = PATIENCE_NOWAIT;
        else if (wait->locks_rows && token_is(token, "SKIP LOCKED"))
            wait->patience = PATIENCE_SKIP_LOCKED;
    }
    bool is_query = select && peek_query(&statement->parser);
    uint64_t limit_ms = hints_time_limit(&statement->parser, is_query ? select : statement->first);
    limit_ms = limit_ms ? limit_ms : session->timeouts_ms[TIMEOUT_EXECUTION];
    wait->query_end_ns = is_query && limit_ms ? clock_ns() + limit_ms * NS_PER_MS : 0;
}

uint64_t waits_limit(const struct session *session, uint64_t deadline_ns)
{
    uint64_t end_ns = session->statement.wait.query_end_ns;
    return end_ns && end_ns < deadline_ns ? end_ns : deadline_ns;
}

static uint64_t deadline_of(const struct session *session, enum timeout timeout, uint64_t begin_ns)
{
    uint64_t limit_ms = session->timeouts_ms[timeout];
    return waits_limit(session,
                       begin_ns + (limit_ms ? limit_ms : settings.statement_ms) * NS_PER_MS);
}

/* ---- other connections ---- */

/* Whether a transaction is known to keep the writer's place from a statement that began to wait. */
static bool find_writer(const struct database *database, uint64_t begin_ns,
                        uint32_t *ret_connection)
{
    const struct claims *claims = &database->claims;
    bool is_elsewhere = claims->holder != claims->me && claims->busy_ns > begin_ns;
    *ret_connection = is_elsewhere       ? claims->writer
                      : database->writer ? database->writer->connection
                                         : 0;
    return is_elsewhere || *ret_connection;
}

const char *waits_blocker(struct parser *parser, const struct wait *wait)
{
    const struct session *other = sessions;
    while (other && other->id != wait->blocker)
        other = other->next;
    if (!wait->blocker)
        return "another connection";
    return format(parser, other ? "connection %u" : "connection %u of another gateway",
                  wait->blocker);
}

static void check_interruption(struct session *session)
{
    struct parser *parser = &session->statement.parser;
    if (session->statement.is_killed || fiber_is_canceled())
        parser_fail(parser, ER_INTERRUPTED, "Query execution was interrupted");
    if (clock_ns() >= waits_limit(session, FIBER_FOREVER))
        parser_fail(parser, ER_TIMEOUT, "The statement waited for %s beyond its max_execution_time",
                    waits_blocker(parser, &session->statement.wait));
}

static _Noreturn void waited_too_long(struct session *session, const char *deed)
{
    struct parser *parser = &session->statement.parser;
    parser_fail(parser, ER_LOCK_WAIT,
                "Lock wait timeout exceeded; try restarting transaction: %s %s",
                waits_blocker(parser, &session->statement.wait), deed);
}

static _Noreturn void give_up(struct session *session)
{
    struct statement *statement = &session->statement;
    if (statement->wait.patience == PATIENCE_SKIP_LOCKED)
        waited_too_long(session, "is the database's one writer, which SKIP LOCKED cannot pass");
    parser_fail(&statement->parser, ER_NOWAIT, "The database's writer is %s, and NOWAIT is set",
                waits_blocker(&statement->parser, &statement->wait));
}

void waits_for_unlock(struct session *session, uint64_t first, uint64_t last, uint64_t begin_ns)
{
    struct database *database = session->statement.replica;
    struct claims *claims = &database->claims;
    struct wait *wait = &session->statement.wait;
    for (uint64_t owner, asked_ns = 0;
         (owner = claims_lock_out(claims, session->id, first, last));) {
        uint64_t now_ns = clock_ns();
        wait->blocker = claims_connection_of(owner);
        check_interruption(session);
        if (now_ns > deadline_of(session, TIMEOUT_TABLE, begin_ns))
            waited_too_long(session, "has locked tables");
        if (now_ns - asked_ns > claims->timeout_ns / RENEWALS_PER_TIMEOUT) {
            /* Only a claim finds out that the owner's time has ended. No lock has the name 0. */
            claims_send_lock(claims, database->service, CLAIM_UNLOCK, 0, 0);
            asked_ns = now_ns;
        }
        wait->awaited = AWAITS_TABLE;
        queue_wait(&claims->blocked, 0, now_ns + LOCK_POLL_NS);
        wait->awaited = AWAITS_NOTHING;
        if (database->error)
            waits_fail(session, database, 0);
    }
}

/* Notes who is the writer, and whether the statement's clauses let it wait any longer. */
static void observe(struct statement *statement, uint64_t now_ns)
{
    struct wait *wait = &statement->wait;
    uint32_t before = wait->blocker;
    bool is_blocked = find_writer(statement->replica, wait->begin_ns, &wait->blocker);
    if (!is_blocked || wait->blocker != before)
        wait->blocked_ns = now_ns;
    wait->gives_up = is_blocked && (wait->patience == PATIENCE_NOWAIT ||
                                    (wait->patience == PATIENCE_SKIP_LOCKED && settings.is_strict &&
                                     now_ns - wait->blocked_ns >= SKIP_LOCKED_NS));
}

/* A fiber that woke up to look for itself would lose its place in the queue. */
void waits_watch(uint64_t now_ns)
{
    for (struct session *session = sessions; session; session = session->next) {
        struct statement *statement = &session->statement;
        if (statement->wait.awaited != AWAITS_WRITER)
            continue;
        observe(statement, now_ns);
        if (statement->wait.gives_up || statement->is_killed)
            fiber_hurry(session->fiber);
    }
}

static enum wake queue_up(struct statement *statement, uint64_t deadline_ns)
{
    struct database *database = statement->replica;
    bool insists = statement->wait.patience == PATIENCE_FULL ||
                   (statement->wait.patience == PATIENCE_SKIP_LOCKED && !settings.is_strict);
    database->insisting_count += insists;
    statement->wait.awaited = AWAITS_WRITER;
    enum wake reason = database_await_turn(database, deadline_ns);
    statement->wait.awaited = AWAITS_NOTHING;
    database->insisting_count -= insists;
    return reason;
}

static void await_place(struct session *session, struct database *database, uint64_t deadline_ns)
{
    struct statement *statement = &session->statement;
    enum wake reason;
    do {
        uint64_t now_ns = clock_ns(), step_end_ns = now_ns + database->claims.timeout_ns;
        observe(statement, now_ns);
        if (statement->wait.gives_up)
            give_up(session);
        reason = queue_up(statement, step_end_ns < deadline_ns ? step_end_ns : deadline_ns);
        if (reason != WAKE_TIMEOUT)
            break;
        check_interruption(session);
        if (!database->writer && !statement->wait.gives_up)
            waits_for_barrier(session, database); /* the log holds it up; is there a majority? */
    } while (clock_ns() < deadline_ns);
    if (reason == WAKE_TIMEOUT && database->is_unsettled)
        parser_fail(&statement->parser, ER_UNAVAILABLE,
                    "The log of database '%s' takes no writes, and nothing was changed: see "
                    "`leat health`",
                    database->name);
    if (reason == WAKE_TIMEOUT)
        waited_too_long(session, "is the database's writer");
    if (reason != WAKE_OK)
        waits_fail(session, database, reason == WAKE_FAILED ? database->append_error : 0);
}

void waits_for_turn(struct session *session, struct database *database)
{
    struct statement *statement = &session->statement;
    struct wait *wait = &statement->wait;
    uint64_t last = statement->shares_locks ? WRITE_LOCK_LAST : READ_LOCK_LAST;
    bool is_for_tables = statement->access == ACCESS_SCHEMA || wait->locks_tables;
    if (wait->patience == PATIENCE_NOWAIT && database->claims.holder != database->claims.me)
        waits_for_barrier(session, database); /* or it could hear of a writer that has ended */
    uint64_t begin_ns = wait->begin_ns = wait->blocked_ns = clock_ns();
    do {
        if (database->claims.lock_count) {
            waits_for_unlock(session, 0, last, begin_ns);
            wait->begin_ns = wait->blocked_ns = clock_ns();
        }
        await_place(session, database,
                    is_for_tables ? deadline_of(session, TIMEOUT_TABLE, begin_ns)
                                  : deadline_of(session, TIMEOUT_ROW, wait->begin_ns));
    } while (claims_lock_out(&database->claims, session->id, 0, last));
    if (wait->patience == PATIENCE_SKIP_LOCKED && clock_ns() - begin_ns >= SKIP_LOCKED_NS)
        statement_warn(session, ER_LOCK_WAIT,
                       "SKIP LOCKED has waited, because a database has one writer at a time");
}

void waits_for_writers(struct session *session, struct database *database)
{
    struct view place;
    waits_for_turn(session, database);
    view_open_writer(&place, database);
    view_close(&place);
    enum wake reason = waits_for_version(database, place.base);
    if (reason != WAKE_OK && reason != WAKE_LOST)
        waits_fail(session, database, 0);
}
