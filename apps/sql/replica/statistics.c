/* SPDX-License-Identifier: Apache-2.0
 *
 * Measures tables, and decides when. The figures are averages and may be stale, so they are bounded
 * such that SQLite never prefers a whole table to the lookup of a key.
 */
#include "replica/statistics.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/settings.h"

#define ROWS_MIN        1000u /* a smaller table counts as so large, because it can grow at once */
#define KEYS_MIN        8u    /* a column with one value may be searched for another */
#define UNKNOWN_MATCHES 10u   /* the rows for a key in an empty table, as SQLite assumes */
#define REST_FACTOR     50u   /* times a survey's duration passes before the next */
#define REST_NS_MAX     (600000ull * NS_PER_MS)
#define RETRY_NS        (5000ull * NS_PER_MS)
#define ANSWER_BYTES    2048u /* more than the name of an index */

/* The rows of a table that this gateway has changed since it was measured. */
struct tally {
    uint64_t table; /* a hash of its name */
    uint64_t changed, limit;
    uint64_t surveyed; /* those of `changed` that the running survey accounts for */
};

/* ---- measuring ---- */

static int keep_answer(void *answer, const struct value *row, unsigned count, struct fault *fault)
{
    (void)count;
    (void)fault;
    if (row->type == VALUE_INTEGER)
        (void)snprintf(answer, ANSWER_BYTES, "%lld", (long long)row->integer);
    else if (row->type == VALUE_TEXT)
        (void)snprintf(answer, ANSWER_BYTES, "%.*s", (int)row->length, row->bytes);
    return 0;
}

/* Runs a statement with `argument` as ?1. Returns its one value as text, or "". */
static const char *ask(struct survey *survey, const char *sql, const char *argument)
{
    char answer[ANSWER_BYTES] = "";
    struct value value = value_text(argument);
    struct request request = {sql, &value, 1, keep_answer, answer, .is_outer = true};
    if (!engine_pulse(survey->engine)
            ? engine_failure(survey->engine, &survey->parser->fault)
            : engine_run(survey->engine, &request, &survey->parser->fault))
        parser_throw(survey->parser);
    return parser_copy(survey->parser, answer, strlen(answer));
}

static unsigned number_of(const char *text)
{
    unsigned long long number = strtoull(text, NULL, 10);
    return number < UINT32_MAX ? (unsigned)number : UINT32_MAX;
}

static unsigned count_rows(struct survey *survey, const char *table)
{
    return number_of(
        ask(survey, format(survey->parser, "SELECT count(*) FROM main.%q", table), NULL));
}

static unsigned shown_rows(unsigned rows)
{
    return rows > ROWS_MIN ? rows : ROWS_MIN;
}

static bool has_statistics(const struct survey *survey)
{
    return database_surveys(survey->engine->database, survey->engine->view.version) > 0;
}

/* `index` is NULL for the table's own row. */
static const char *stored_figures(struct survey *survey, const char *table, const char *index)
{
    if (!has_statistics(survey))
        return "";
    return index
               ? ask(survey, "SELECT stat FROM sqlite_stat1 WHERE idx = ?1", index)
               : ask(survey, "SELECT stat FROM sqlite_stat1 WHERE tbl = ?1 AND idx IS NULL", table);
}

/* "" beyond the last. */
static const char *index_at(struct survey *survey, const char *table, unsigned position)
{
    return ask(survey,
               format(survey->parser,
                      "SELECT name FROM pragma_index_list(?1, 'main') WHERE seq = %u", position),
               table);
}

/* Whether no number of one list is a third below its partner in the other. */
static bool are_close(const char *left, const char *right)
{
    for (char *left_end, *right_end;; left = left_end, right = right_end) {
        uint64_t one = strtoull(left, &left_end, 10), other = strtoull(right, &right_end, 10);
        if (!one || !other || 3 * one <= 2 * other || 3 * other <= 2 * one)
            return one == other;
    }
}

/* The table's rows, and then the rows that share the index's first column, first two, and so on. */
static const char *measure_index(struct survey *survey, const char *table, const char *index,
                                 unsigned rows)
{
    static const char term_sql[] =
        "SELECT iif(name IS NULL, 'random()', printf('\"%w\" COLLATE %s', name, coll)) FROM "
        "pragma_index_xinfo(?1, 'main') WHERE key AND seqno ="; /* only a unique key has expressions
                                                                 */
    struct parser *parser = survey->parser;
    struct string figures = {0}, terms = {0};
    unsigned matches = UNKNOWN_MATCHES, most = shown_rows(rows) / KEYS_MIN;
    const char *term;
    string_add(parser, &figures, "%u", shown_rows(rows));
    for (unsigned i = 0; *(term = ask(survey, format(parser, "%s %u", term_sql, i), index)); i++) {
        string_separate(parser, &terms);
        string_add(parser, &terms, "%s", term);
        if (rows && matches > 1) {
            const char *sql = format(
                parser, "SELECT count(*) FROM (SELECT DISTINCT %s FROM main.%q INDEXED BY %q)",
                terms.text, table, index);
            unsigned keys = number_of(ask(survey, sql, NULL));
            matches = keys && keys < rows ? rows / keys : 1;
        }
        /* Each further column makes a lookup better, also if today's rows do not show it. */
        most = matches < most ? matches : most;
        string_add(parser, &figures, " %u", most);
        most -= most / 4;
    }
    return format(parser, "%s noskipscan", figures.text);
}

void statistics_measure(struct survey *survey, const char *table)
{
    struct parser *parser = survey->parser;
    unsigned rows = count_rows(survey, table);
    const char *name = ask(survey, "SELECT quote(?1)", table), *index;
    const char *figures = format(parser, "%u", shown_rows(rows));
    bool is_close = are_close(figures, stored_figures(survey, table, NULL));
    struct string insert = {0};
    string_add(parser, &insert, "INSERT INTO sqlite_stat1 VALUES (%s, NULL, '%s')", name, figures);
    for (unsigned i = 0; *(index = index_at(survey, table, i)); i++) {
        figures = measure_index(survey, table, index, rows);
        is_close = is_close && are_close(figures, stored_figures(survey, table, index));
        string_add(parser, &insert, ", (%s, %s, '%s')", name,
                   ask(survey, "SELECT quote(?1)", index), figures);
    }
    if (is_close)
        return;
    *PARSER_APPEND(parser, survey->changes, survey->change_count) =
        format(parser, "DELETE FROM sqlite_stat1 WHERE tbl = %s", name);
    *PARSER_APPEND(parser, survey->changes, survey->change_count) = insert.text;
}

void statistics_store(struct survey *survey)
{
    struct engine *engine = survey->engine;
    assert(engine->view.is_writer);
    uint32_t surveys = database_surveys(engine->database, engine->view.version);
    engine->is_spent = true;
    if (surveys == 0)
        ask(survey, "ANALYZE main.sqlite_master", NULL); /* which only creates sqlite_stat1 */
    ask(survey, "DELETE FROM sqlite_stat1 WHERE tbl NOT IN (SELECT name FROM sqlite_master)", NULL);
    for (unsigned i = 0; i < survey->change_count; i++)
        ask(survey, survey->changes[i], NULL);
    /* The new cookie makes every engine of every gateway load them. */
    ask(survey, format(survey->parser, "PRAGMA application_id = %u", surveys + 1), NULL);
    ask(survey, format(survey->parser, "PRAGMA schema_version = %u", engine->cookie + 1), NULL);
}

/* ---- surveys that nobody has asked for ---- */

/* The result is valid until the fiber next yields. */
static struct tally *tally_of(struct database *database, const char *table)
{
    struct gateway_buffer *buffer = &database->upkeep.tallies;
    struct tally *all = (struct tally *)buffer->bytes;
    struct tally tally = {hash_bytes(0, table, strlen(table)), .limit = ROWS_MIN / 2};
    for (size_t i = 0; i < buffer->length / sizeof(tally); i++)
        if (all[i].table == tally.table)
            return &all[i];
    return memcpy(buffer_extend(buffer, sizeof(tally)), &tally, sizeof(tally));
}

void statistics_note(struct database *database, const char *table, uint64_t rows)
{
    struct tally *tally = tally_of(database, table);
    tally->changed += rows;
    if (tally->changed >= tally->limit)
        database->upkeep.is_current = false;
}

static void begin_tallies(struct upkeep *upkeep)
{
    struct tally *all = (struct tally *)upkeep->tallies.bytes;
    for (size_t i = 0; i < upkeep->tallies.length / sizeof(*all); i++)
        all[i].surveyed = all[i].changed;
    upkeep->is_current = true;
}

/* This also forgets the tables that are gone. */
static void end_tallies(struct upkeep *upkeep)
{
    struct tally *all = (struct tally *)upkeep->tallies.bytes;
    size_t kept = 0;
    for (size_t i = 0; i < upkeep->tallies.length / sizeof(*all); i++) {
        all[i].changed -= all[i].surveyed;
        if (all[i].changed)
            all[kept++] = all[i];
    }
    upkeep->tallies.length = kept * sizeof(*all);
    upkeep->has_counted = true;
}

static bool is_stale(struct survey *survey, const char *table)
{
    struct database *database = survey->engine->database;
    const char *stored = stored_figures(survey, table, NULL), *index;
    struct tally *tally = tally_of(database, table);
    tally->limit = shown_rows(number_of(stored)) / 2;
    if (!*stored || tally->surveyed >= tally->limit)
        return true;
    tally->surveyed = 0;
    for (unsigned i = 0; *(index = index_at(survey, table, i)); i++)
        if (!*stored_figures(survey, table, index))
            return true;
    /* The tallies of earlier processes are lost. */
    return !database->upkeep.has_counted &&
           !are_close(stored, format(survey->parser, "%u", shown_rows(count_rows(survey, table))));
}

/* A database gets statistics once a table is large, and then for all: SQLite takes a table without
 * them for huge. */
static void measure_stale(struct survey *survey)
{
    const struct schema *schema = &survey->engine->schema;
    bool is_needed = has_statistics(survey);
    for (unsigned i = 0; i < schema->table_count && !is_needed; i++)
        is_needed =
            !schema->tables[i].query && count_rows(survey, schema->tables[i].name) >= ROWS_MIN;
    for (unsigned i = 0; i < schema->table_count && is_needed; i++)
        if (!schema->tables[i].query && is_stale(survey, schema->tables[i].name))
            statistics_measure(survey, schema->tables[i].name);
}

static uint64_t deadline(void)
{
    return clock_ns() + settings.statement_ms * NS_PER_MS;
}

/* Opens a snapshot that has all rows which were tallied, unless they were rolled back. */
static bool begin_survey(struct survey *survey)
{
    struct engine *engine = survey->engine;
    struct database *database = engine->database;
    begin_tallies(&database->upkeep);
    if (database->writer && database_await_turn(database, deadline()) != WAKE_OK)
        return false;
    if (database_await(database, database->store.top->version, deadline()) != WAKE_OK)
        return false;
    view_open_reader(&engine->view, database);
    if (engine->view.is_lost || engine_begin(engine, &survey->parser->fault))
        return false;
    engine->deadline_ns = FIBER_FOREVER;
    return true;
}

static bool commit_survey(struct survey *survey)
{
    struct engine *engine = survey->engine;
    struct fault *fault = &survey->parser->fault;
    uint32_t cookie = engine->cookie;
    uint64_t version;
    engine_end(engine);
    if (database_await_turn(engine->database, deadline()) != WAKE_OK)
        return false;
    view_open_writer(&engine->view, engine->database);
    if (engine_begin(engine, fault) || engine->cookie != cookie)
        return false;
    statistics_store(survey);
    return engine_commit(engine, &version, fault) == 0 &&
           database_await(engine->database, version, deadline()) == WAKE_OK;
}

/* Adds the rest that its work has earned to *rest_ns. */
static bool try_survey(struct survey *survey, uint64_t *rest_ns)
{
    if (setjmp(survey->parser->escape))
        return false;
    if (!begin_survey(survey))
        return false;
    uint64_t begin_ns = clock_ns();
    measure_stale(survey);
    *rest_ns += (clock_ns() - begin_ns) * REST_FACTOR;
    return survey->change_count == 0 || commit_survey(survey);
}

static void run_survey(void *context)
{
    struct database *database = context;
    struct parser parser;
    struct survey survey = {&parser, .engine = engine_borrow(database)};
    uint64_t rest_ns = 0;
    parser_init(&parser, settings.statement_bytes);
    if (try_survey(&survey, &rest_ns)) {
        end_tallies(&database->upkeep);
    } else {
        database->upkeep.is_current = false;
        rest_ns += RETRY_NS;
    }
    engine_return(survey.engine);
    parser_free(&parser);
    database->upkeep.next_ns = clock_ns() + (rest_ns < REST_NS_MAX ? rest_ns : REST_NS_MAX);
    database->references--;
}

void statistics_poll(struct database *database, uint64_t now_ns)
{
    struct upkeep *upkeep = &database->upkeep;
    if (!database->service || !upkeep->is_used || upkeep->is_current || now_ns < upkeep->next_ns ||
        !fiber_start(run_survey, database))
        return;
    upkeep->next_ns = FIBER_FOREVER;
    database->references++;
}
