/* SPDX-License-Identifier: Apache-2.0
 *
 * Runs queries and changes in the engine that transaction.c has given the statement.
 */
#include <string.h>

#include "server/session.h"

#define STEPS_PER_PULSE 64u

static int64_t larger(int64_t left, int64_t right)
{
    return left > right ? left : right;
}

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
    request.is_outer = true; /* a PRAGMA acts while it is prepared, so its plan must not be kept */
    run_request(&session->statement, &request);
}

static int capture_row(void *context, const struct value *row, unsigned count, struct fault *fault)
{
    struct statement *statement = context;
    (void)fault;
    statement->row_hash = transaction_hash_row(statement->row_hash, row, count);
    if (statement->captured.length == 0)
        buffer_add_value(&statement->captured, row);
    return 0;
}

static struct value capture(struct statement *statement, struct request request)
{
    struct value value = value_text(NULL);
    request.on_row = capture_row;
    request.context = statement;
    statement->captured.length = 0;
    run_request(statement, &request);
    if (statement->captured.length)
        buffer_get_value(&statement->captured, 0, &value);
    return value;
}

struct value statement_query(struct session *session, const char *sql)
{
    return capture(&session->statement, request_of(&session->statement, sql));
}

int64_t statement_next_auto(struct session *session, const struct table *table)
{
    struct statement *statement = &session->statement;
    struct parser *parser = &statement->parser;
    const struct column *column = table_auto_column(table);
    int64_t last = 0;
    if (!column)
        return 0;
    const char *sql =
        format(parser,
               "SELECT max(ifnull((SELECT seq FROM %s.sqlite_sequence WHERE name = %s), 0), "
               "ifnull((SELECT max(%q) FROM %s.%q), 0))",
               table_file(table), expression_inline(parser, value_text(table->name)).sql,
               column->name, table_file(table), table->name);
    if (engine_integer(statement->engine, sql, &last, &parser->fault))
        parser_throw(parser);
    return last + (last < INT64_MAX);
}

/* ---- queries ---- */

static void keep_chosen_id(struct statement *statement)
{
    const struct effects *effects = &statement->engine->effects;
    if (!effects->has_chosen_id)
        return;
    statement->has_generated_id = true;
    statement->generated_id = effects->chosen_id;
}

/* The result of FOUND_ROWS after the query has run. */
static int64_t found_rows(struct session *session, const char *sql)
{
    struct statement *statement = &session->statement;
    const struct translator *translator = &statement->translator;
    struct parser *parser = &statement->parser;
    if (!translator->counts_rows || !translator->has_limit)
        return translator->offset && !statement->sent_rows
                   ? -1
                   : translator->offset + statement->sent_rows;
    struct request request =
        request_of(statement, format(parser, "SELECT count(*) FROM (%s)",
                                     parser_copy(parser, sql, translator->unlimited_bytes)));
    bool was_applied = statement->is_applied_result;
    statement->row_hash = 0;
    int64_t count = capture(statement, request).integer;
    transaction_note_read(session, &request);
    statement->is_applied_result &= was_applied;
    return count;
}

void execute_query(struct session *session)
{
    struct statement *statement = &session->statement;
    struct table result;
    statement->translator.may_count_rows = true;
    const char *sql = translate_query(&statement->translator, &result);
    expect_end(&statement->parser);
    if (session->select_limit >= 0 && !statement->translator.has_limit) {
        sql =
            format(&statement->parser, "%s LIMIT %s", sql,
                   expression_inline(&statement->parser, value_integer(session->select_limit)).sql);
        statement->translator.has_limit = true;
    }
    struct request request = request_of(statement, sql);
    request.on_row = result_row;
    request.context = session;
    result_begin(session, &result);
    run_request(statement, &request);
    keep_chosen_id(statement);
    transaction_note_read(session, &request);
    if (!statement->only_describes)
        session->found_rows = found_rows(session, sql);
}

static int explain_row(void *context, const struct value *row, unsigned count, struct fault *fault)
{
    return result_row(context, &row[count - 1], 1, fault);
}

void execute_explain(struct session *session)
{
    struct statement *statement = &session->statement;
    struct parser *parser = &statement->parser;
    struct table result;
    statement->translator.may_count_rows = true;
    parser->token++;
    if (take(parser, "FORMAT =") && !take_any(parser, "|TREE|TRADITIONAL|"))
        parser_refuse(parser, "this format of EXPLAIN");
    const char *sql = translate_query(&statement->translator, &result);
    expect_end(parser);
    struct request request = request_of(statement, format(parser, "EXPLAIN QUERY PLAN %s", sql));
    request.on_row = explain_row;
    request.context = session;
    request.is_outer = true;
    result_begin_names(session, "EXPLAIN");
    run_request(statement, &request);
}

static void evaluate(struct session *session)
{
    struct statement *statement = &session->statement;
    struct parser *parser = &statement->parser;
    struct value *result = statement->work;
    char text[SCALAR_TEXT_BYTES];
    struct expression expression = translate_expression(&statement->translator);
    struct type type = expression.type;
    struct request request = request_of(
        statement, format(parser, "SELECT %s", as_type(&statement->translator, expression, type)));
    *result = capture(statement, request);
    keep_chosen_id(statement);
    transaction_note_read(session, &request);
    bool is_exact = kind_is_number(type.kind) && result->type == VALUE_BLOB;
    if (!is_exact && !(kind_is_temporal(type.kind) && result->type == VALUE_TEXT))
        return;
    *result = type_format(&(struct type){type.kind, .scale = type_kept_scale(&type)}, result, text);
    result->bytes = parser_copy(parser, result->bytes, result->length);
    if (is_exact)
        result->type = type.kind == KIND_DECIMAL ? VALUE_DECIMAL : VALUE_UNSIGNED;
}

struct value statement_evaluate(struct session *session)
{
    struct value value = value_text(NULL);
    session->statement.work = &value;
    transaction_run(session, ACCESS_READ, evaluate);
    return value;
}

/* ---- changes ---- */

/* A step's statements, for one row of its query. */
struct row_work {
    struct statement *statement;
    const struct step *step;
    struct request request;
    struct value *row; /* within the request's values */
};

static int run_statements(struct row_work *work, struct fault *fault)
{
    struct engine *engine = work->statement->engine;
    for (unsigned i = 0; i < work->step->count; i++) {
        struct effects before = engine->effects;
        work->request.sql = work->step->statements[i];
        int code = engine_run(engine, &work->request, fault);
        if (code &&
            !(work->step->skips_conflicts && (code == ER_DUPLICATE || code == ER_REFERENCED)))
            return code;
        if (code) {
            before.matched += !work->statement->translator.is_insert;
            engine->effects = before;
            fault->code = 0;
        }
    }
    if (++engine->page_accesses % STEPS_PER_PULSE == 0 && !engine_pulse(engine))
        return engine_failure(engine, fault);
    return 0;
}

static int change_row(void *context, const struct value *row, unsigned count, struct fault *fault)
{
    struct row_work *work = context;
    memcpy(work->row, row, count * sizeof(*row));
    return run_statements(work, fault);
}

/* Whether the statement is a part of a longer transaction, which its failure must not end. */
static bool is_inside(const struct session *session)
{
    return session->statement.engine == session->transaction.engine &&
           !session->statement.only_describes;
}

/* Tells the engine's functions and hook which table the statement changes. */
static void set_target(struct engine *engine, const struct table *table)
{
    const struct column *column = table_auto_column(table);
    engine->altered = table;
    if (column && !(column->is_key && table_primary_key(table)->part_count == 1))
        engine->effects.id_position = (int)(column - table->columns) + 1;
}

void execute_step(void *context, const struct step *step)
{
    struct session *session = context;
    struct statement *statement = &session->statement;
    struct parser *parser = &statement->parser;
    struct translator *translator = &statement->translator;
    struct engine *engine = statement->engine;
    if (!engine->altered && !translator->is_delete)
        refuse_zoned_rules(translator, translator->target, true);
    if (!engine->altered)
        set_target(engine, translator->target);
    if (translator->is_insert && !engine->effects.next_auto && !statement->only_describes)
        engine->effects.next_auto = statement_next_auto(session, translator->target);
    if (!step->is_alone && !statement->has_step_savepoint && is_inside(session)) {
        run_request(statement, &(struct request){.sql = "SAVEPOINT step"});
        statement->has_step_savepoint = true;
    }
    engine->is_strict = !translator->ignores && !translator->is_delete;
    struct row_work work = {statement, step, .request = request_of(statement, NULL)};
    struct request rows = request_of(statement, step->rows);
    work.request.is_repeated = !step->is_alone;
    if (step->rows) {
        /* SQLite's columns are at most those of a key for each table, and those of one table. */
        unsigned count = translator->value_count + step->count * KEY_PARTS_MAX +
                         translator->target->column_count;
        struct value *values = parser_allocate(parser, count * sizeof(*values));
        if (translator->value_count)
            memcpy(values, translator->values, translator->value_count * sizeof(*values));
        work.row = values + translator->value_count;
        work.request.values = values;
        work.request.value_count = count;
        rows.on_row = change_row;
        rows.context = &work;
        rows.is_outer = true;
    }
    struct effects before = engine->effects, *effects = &engine->effects;
    int code = step->rows ? engine_run(engine, &rows, &parser->fault)
                          : run_statements(&work, &parser->fault);
    /* A row that is not inserted leaves its value to the next, but only a key uses it up. */
    if (translator->row_count && before.next_auto && effects->inserted == before.inserted) {
        effects->next_auto = larger(before.next_auto, effects->above_ids);
        if (code && code != ER_DUPLICATE && code != ER_REFERENCED)
            effects->first_generated = before.first_generated;
    }
    if (code == ER_REFERENCED && translator->changes_reference)
        parser_fail(parser, ER_NO_PARENT,
                    "Cannot add or update a child row: a foreign key constraint fails");
    if (code == ER_REFERENCED)
        parser_fail(parser, ER_REFERENCED,
                    "Cannot delete or update a parent row: a foreign key constraint fails");
    if (code)
        parser_throw(parser);
}

static void end_steps(struct statement *statement, bool is_done)
{
    struct engine *engine = statement->engine;
    struct fault fault;
    engine->is_strict = false;
    if (!statement->has_step_savepoint)
        return;
    statement->has_step_savepoint = engine->is_killed = false;
    engine->deadline_ns = FIBER_FOREVER;
    if (engine_has_aborted(engine))
        return;
    if ((!is_done && engine_run(engine, &(struct request){.sql = "ROLLBACK TO step"}, &fault)) ||
        engine_run(engine, &(struct request){.sql = "RELEASE step"}, &fault))
        engine->view.is_lost = true; /* a part of the statement may remain, so nothing may commit */
}

/* The next AUTO_INCREMENT value after a change, or 0 if it has used none. As in InnoDB, its first
 * generated value reserves one for each row after VALUES. */
static int64_t used_auto(const struct translator *translator, const struct effects *effects)
{
    if (!translator->target || !table_auto_column(translator->target))
        return 0;
    int64_t first = effects->first_generated;
    int64_t reserved =
        first > INT64_MAX - translator->row_count ? INT64_MAX : first + translator->row_count;
    return larger(larger(effects->next_auto, effects->above_ids), first ? reserved : 0);
}

/* SQLite's counter follows the ids that INSERT was given, also those of rows that it left out. It
 * counts only row ids. */
static void correct_counter(struct session *session)
{
    struct statement *statement = &session->statement;
    const struct translator *translator = &statement->translator;
    struct effects effects = statement->engine->effects;
    int64_t next = used_auto(translator, &effects);
    if (!next || (next == effects.next_auto && effects.inserted >= translator->row_count &&
                  !effects.matched && !effects.id_position))
        return;
    int64_t stored = statement_next_auto(session, translator->target);
    if (translator->is_insert ? stored != next || effects.id_position : stored <= next)
        alter_set_last_auto(session, translator->target, next - 1);
    statement->engine->effects = effects;
}

/* After a failed statement, whose transaction goes on. */
static void restore_counters(struct session *session)
{
    struct engine *engine = session->statement.engine;
    struct fault ignored;
    if (is_inside(session) && !engine_has_aborted(engine))
        counters_raise(engine, &session->transaction.counters, &ignored);
}

void execute_rows(struct session *session, void (*rows)(struct session *session))
{
    struct statement *statement = &session->statement;
    const struct translator *translator = &statement->translator;
    struct effects *effects = &statement->engine->effects;
    engine_check_references(statement->engine, session->checks_references);
    bool is_done = statement_try(session, rows);
    end_steps(statement, is_done);
    if (is_done && !statement_try(session, correct_counter)) {
        statement->engine->view.is_lost = true; /* its rows remain, so nothing may commit */
        is_done = false;
    }
    if (!is_done)
        effects->next_auto = 0; /* it may follow an id that was refused */
    if ((effects->first_generated || effects->above_ids) && used_auto(translator, effects) &&
        !translator->target->attachment)
        counters_note(&session->transaction.counters, translator->target,
                      used_auto(translator, effects));
    if (!is_done) {
        restore_counters(session);
        parser_throw(&statement->parser);
    }
    uint64_t unchanged =
        session->capabilities & CLIENT_FOUND_ROWS ? effects->matched - effects->changed : 0;
    statement->affected = effects->inserted + effects->deleted +
                          effects->changed * (translator->is_insert ? 2 : 1) +
                          (translator->is_delete ? 0 : unchanged);
    keep_chosen_id(statement);
    if (effects->generated_id) {
        statement->generated_id = effects->generated_id;
        statement->has_generated_id = true;
    }
    bool has_id = translator->is_insert && table_auto_column(translator->target);
    statement->insert_id = (uint64_t)(statement->has_generated_id ? statement->generated_id
                                      : has_id                    ? effects->last_id
                                                                  : 0);
    if (!translator->is_insert && !translator->is_delete)
        statement->info = format(&statement->parser, "Rows matched: %u  Changed: %u  Warnings: 0",
                                 (unsigned)effects->matched, (unsigned)effects->changed);
}

static void translate(struct session *session)
{
    translate_change(&session->statement.translator);
}

void execute_change(struct session *session)
{
    execute_rows(session, translate);
}
