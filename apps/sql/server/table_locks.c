/* SPDX-License-Identifier: Apache-2.0
 *
 * LOCK TABLES. Its locks are named locks, so they hold across gateways. Each keeps all other
 * writers out of the database, and a WRITE lock also keeps the readers out of its table.
 *
 * A session takes its locks while it is the database's writer. Every later writer has therefore
 * applied them, and transaction.c makes it wait.
 */
#include "server/session.h"

struct locked_table {
    uint64_t hash;
    uint64_t may_change;
};

static uint64_t table_hash(const struct statement *statement, const struct table *table)
{
    return hash_name(hash_name(0, value_text(statement->database)) + 1, value_text(table->name));
}

static uint64_t write_lock_name(uint64_t hash)
{
    return hash % WRITE_LOCK_LAST + 1;
}

static void take_lock(struct session *session, uint64_t name)
{
    struct statement *statement = &session->statement;
    struct database *database = statement->replica;
    if (!locks_try(session, database, name) || database->claims.holder != database->claims.me)
        parser_fail(&statement->parser, ER_UNAVAILABLE,
                    "The tables were not locked: this node has no majority, or the database has %u "
                    "locks already",
                    LOCKS_MAX);
}

static void lock_tables(struct session *session)
{
    struct statement *statement = &session->statement;
    struct translator *translator = &statement->translator;
    struct parser *parser = translator->parser;
    if (transaction_confirm(session, &parser->fault)) /* earlier commits precede the locks */
        parser_throw(parser);
    do {
        const struct table *table =
            translate_find_table(translator, translate_table_name(translator));
        if (take(parser, "AS") || !peek_any(parser, "|READ|WRITE|LOW_PRIORITY|"))
            expect_name(parser);
        take(parser, "LOW_PRIORITY");
        struct locked_table locked = {table_hash(statement, table), take(parser, "WRITE")};
        if (!locked.may_change && !take(parser, "READ LOCAL"))
            expect(parser, "READ");
        if (locked.may_change && table->query)
            parser_refuse(parser, "a WRITE lock of a view");
        if (locked.may_change)
            take_lock(session, write_lock_name(locked.hash));
        buffer_add(&session->locked_tables, &locked, sizeof(locked));
    } while (take(parser, ","));
    expect_end(parser);
    uint64_t owner = claims_owner_of(&statement->replica->claims, session->id);
    if (statement->shares_locks)
        take_lock(session, WRITE_LOCK_LAST + 1 + owner % WRITE_LOCK_LAST);
}

static void lock_as_writer(struct session *session)
{
    session->transaction.is_open = true;
    session->statement.wait.locks_tables = true;
    transaction_run(session, ACCESS_LOCK, lock_tables);
}

void table_locks_release(struct session *session)
{
    locks_release(session, READ_LOCK_LAST);
    gateway_buffer_release(&session->locked_tables);
}

void table_locks_statement(struct session *session)
{
    struct statement *statement = &session->statement;
    struct parser *parser = &statement->parser;
    bool locks = token_is(parser->token++, "LOCK");
    if (!take_any(parser, "|TABLE|TABLES|"))
        parser_syntax(parser);
    if (!locks)
        expect_end(parser);
    bool is_done =
        (!locks && !session->locked_tables.length) || statement_try(session, transaction_commit);
    table_locks_release(session);
    if (is_done && locks) {
        statement->shares_locks = !has_words(parser->token, "WRITE");
        is_done = statement_try(session, lock_as_writer);
        transaction_rollback(session);
    }
    if (is_done)
        return;
    table_locks_release(session);
    parser_throw(parser);
}

static void check_own_locks(struct session *session, const struct table *table, bool changes)
{
    struct statement *statement = &session->statement;
    const struct locked_table *locked = (const struct locked_table *)session->locked_tables.bytes;
    uint64_t hash = table_hash(statement, table);
    bool may_read = statement->translator.view_count > 0, may_change = false;
    for (size_t i = 0; i < session->locked_tables.length / sizeof(*locked); i++) {
        may_read |= locked[i].hash == hash;
        may_change |= locked[i].hash == hash && locked[i].may_change;
    }
    if (!locks_are_held(session)) {
        session->has_lost_lock = true;
        parser_fail(&statement->parser, ER_UNAVAILABLE,
                    "The connection has lost its locks, because its node had no majority");
    }
    if (!may_read)
        parser_fail(&statement->parser, ER_NOT_LOCKED, "Table '%s' was not locked with LOCK TABLES",
                    table->name);
    if (changes && !may_change)
        parser_fail(&statement->parser, ER_READ_LOCKED,
                    "Table '%s' was locked with a READ lock and can't be updated", table->name);
}

void table_locks_check(void *context, const struct table *table, bool changes)
{
    struct session *session = context;
    struct statement *statement = &session->statement;
    const struct claims *claims = &statement->replica->claims;
    if (statement->only_describes || table->attachment)
        return;
    if (session->locked_tables.length) {
        check_own_locks(session, table, changes);
        return;
    }
    /* An older snapshot gives the same rows after a wait as it gives now. */
    if (!claims->lock_count || !statement->has_new_snapshot)
        return;
    uint64_t name = write_lock_name(table_hash(statement, table));
    if (claims_lock_out(claims, session->id, name, name)) {
        statement->met_lock = name;
        parser_fail(&statement->parser, ER_LOCK_WAIT, "Table '%s' is locked", table->name);
    }
}
