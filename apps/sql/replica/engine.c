/* SPDX-License-Identifier: Apache-2.0
 *
 * Engines: their pool, their plans and their transactions.
 */
#include "replica/engine.h"

#define SQLITE_ENABLE_PREUPDATE_HOOK
#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/settings.h"

#define ATTACHED_FILE          "attached"
#define FIRST_ATTACHMENT       2 /* after `main` and `temp` */
#define IDLE_ENGINES_MAX       32u
#define PLAN_SQL_BYTES_MAX     4096u
#define INSTRUCTIONS_PER_PULSE 1000
#define SCHEMA_BYTES_MAX       (256u << 20)
#define RESULT_COLUMNS_INLINE  32u
#define REPEATED_SQL_BYTES_MAX (32u << 10)
/* Optimizations of SQLite that are turned off. Its Bloom filter hashes the length of a text, which
 * can differ between equal texts. Its search for equal constants takes quadratic time. */
#define OPTIMIZATION_BLOOM_FILTER     0x80000u
#define OPTIMIZATION_FACTOR_CONSTANTS 0x8u

static int on_progress(void *engine)
{
    return !engine_pulse(engine);
}

bool engines_init(const char *directory)
{
    sqlite3_config(SQLITE_CONFIG_SINGLETHREAD);
    sqlite3_config(SQLITE_CONFIG_MEMSTATUS, 0);
    sqlite3_config(SQLITE_CONFIG_PAGECACHE, NULL, 0, 0);
    if (!budget_register() || sqlite3_initialize() != SQLITE_OK)
        return false;
    sqlite3_temp_directory = sqlite3_mprintf("%s", directory);
    return vfs_register();
}

void engines_free(void)
{
    sqlite3_free(sqlite3_temp_directory);
    sqlite3_temp_directory = NULL;
    sqlite3_shutdown();
}

/* ---- running ---- */

static int bind_value(sqlite3_stmt *statement, int index, const struct value *value)
{
    const char *bytes = value->length ? value->bytes : "";
    switch (value->type) {
    case VALUE_INTEGER:
        return sqlite3_bind_int64(statement, index, value->integer);
    case VALUE_REAL:
        return sqlite3_bind_double(statement, index, value->real);
    case VALUE_TEXT:
        return sqlite3_bind_text64(statement, index, bytes, value->length, SQLITE_STATIC,
                                   SQLITE_UTF8);
    case VALUE_BLOB:
        return sqlite3_bind_blob64(statement, index, bytes, value->length, SQLITE_STATIC);
    default:
        return sqlite3_bind_null(statement, index);
    }
}

static int step(struct engine *engine, sqlite3_stmt *statement, const struct request *request,
                struct fault *fault)
{
    int bound = sqlite3_bind_parameter_count(statement), status = SQLITE_OK, code = 0;
    for (int i = 0; i < bound && i < (int)request->value_count; i++)
        if (bind_value(statement, i + 1, &request->values[i]) != SQLITE_OK)
            return engine_failure(engine, fault);
    struct value few[RESULT_COLUMNS_INLINE];
    unsigned count = (unsigned)sqlite3_column_count(statement);
    struct value *row = count > COUNT_OF(few) ? memory_zeroed(count * sizeof(*row)) : few;
    while (!code && (status = sqlite3_step(statement)) == SQLITE_ROW) {
        for (unsigned i = 0; i < count; i++)
            row[i] = value_of_sqlite(sqlite3_column_value(statement, (int)i));
        engine_charge(NULL);
        code = request->on_row ? request->on_row(request->context, row, count, fault) : 0;
        engine_charge(engine);
    }
    if (row != few)
        free(row);
    return code ? code : status == SQLITE_DONE ? 0 : engine_failure(engine, fault);
}

static void forget_plan(struct plan *plan)
{
    sqlite3_finalize(plan->statement);
    free(plan->sql);
    *plan = (struct plan){0};
}

static bool is_plan_of(const struct plan *plan, const char *sql)
{
    return plan->sql && strcmp(plan->sql, sql) == 0;
}

/* A text has two slots, so that two texts with one hash do not evict each other. Returns its plan,
 * or an empty one. */
static struct plan *find_plan(struct engine *engine, const char *sql, size_t length)
{
    struct plan *pair = &engine->plans[hash_bytes(0, sql, length) % (PLANS_MAX / 2) * 2];
    if (is_plan_of(&pair[1], sql))
        return &pair[1];
    if (pair[0].sql && !is_plan_of(&pair[0], sql)) {
        forget_plan(&pair[1]);
        pair[1] = pair[0];
        pair[0] = (struct plan){0};
    }
    return pair;
}

static int prepare(struct engine *engine, const char *sql, size_t length,
                   sqlite3_stmt **ret_statement)
{
    unsigned disabled = OPTIMIZATION_BLOOM_FILTER |
                        (length > REPEATED_SQL_BYTES_MAX ? OPTIMIZATION_FACTOR_CONSTANTS : 0);
    sqlite3_test_control(SQLITE_TESTCTRL_OPTIMIZATIONS, engine->sqlite, disabled);
    engine->allocations = 0;
    engine->is_preparing = true;
    int status = sqlite3_prepare_v2(engine->sqlite, sql, -1, ret_statement, NULL);
    engine->is_preparing = false;
    return status;
}

int engine_run(struct engine *engine, const struct request *request, struct fault *fault)
{
    size_t length = strlen(request->sql);
    struct plan once = {0}, *plan = &once;
    int code = 0;
    engine->fault.code = 0;
    engine_charge(engine);
    if (length <= (request->is_repeated ? REPEATED_SQL_BYTES_MAX : PLAN_SQL_BYTES_MAX) &&
        !request->is_outer)
        plan = find_plan(engine, request->sql, length);
    if (!plan->sql) {
        if (prepare(engine, request->sql, length, &plan->statement) != SQLITE_OK)
            code = engine_failure(engine, fault);
        else if (plan != &once)
            plan->sql = memory_copy(request->sql, length);
    }
    if (!code && !request->only_prepares) {
        code = step(engine, plan->statement, request, fault);
        sqlite3_reset(plan->statement);
    }
    forget_plan(&once);
    engine_charge(NULL);
    return code;
}

static int take_integer(void *context, const struct value *row, unsigned count, struct fault *fault)
{
    (void)count;
    (void)fault;
    *(int64_t *)context = row[0].integer;
    return 0;
}

int engine_integer(struct engine *engine, const char *sql, int64_t *ret_integer,
                   struct fault *fault)
{
    return engine_run(
        engine, &(struct request){sql, .on_row = take_integer, .context = ret_integer}, fault);
}

/* ---- effects ---- */

static void on_change(void *context, sqlite3 *sqlite, int operation, const char *schema,
                      const char *table, sqlite3_int64 old_id, sqlite3_int64 new_id)
{
    struct effects *effects = &((struct engine *)context)->effects;
    (void)schema;
    (void)table;
    if (sqlite3_preupdate_depth(sqlite) > 0)
        return;
    if (operation == SQLITE_DELETE) {
        effects->deleted++;
        return;
    }
    sqlite3_value *id;
    if (effects->id_position &&
        sqlite3_preupdate_new(sqlite, effects->id_position - 1, &id) == SQLITE_OK) {
        new_id = sqlite3_value_int64(id);
        if (operation == SQLITE_UPDATE &&
            sqlite3_preupdate_old(sqlite, effects->id_position - 1, &id) == SQLITE_OK)
            old_id = sqlite3_value_int64(id);
    }
    if ((operation == SQLITE_INSERT || new_id != old_id) && new_id >= effects->above_ids)
        effects->above_ids = new_id + (new_id < INT64_MAX);
    if (operation == SQLITE_INSERT || effects->row_differs)
        effects->last_id = new_id;
    if (operation == SQLITE_UPDATE) {
        effects->matched++;
        effects->changed += effects->row_differs;
        effects->row_differs = false;
        return;
    }
    effects->inserted++;
    if (!effects->generated_id && effects->first_generated && new_id >= effects->first_generated)
        effects->generated_id = new_id;
}

/* ---- opening and closing ---- */

/* The translator writes none of what this denies. This is the second line of defence. */
static int authorize(void *context, int action, const char *first, const char *second,
                     const char *schema, const char *trigger)
{
    (void)context;
    (void)schema;
    (void)trigger;
    if (action == SQLITE_PRAGMA)
        return word_in(
                   first,
                   "|INTEGRITY_CHECK|FOREIGN_KEY_CHECK|USER_VERSION|WRITABLE_SCHEMA|"
                   "IGNORE_CHECK_CONSTRAINTS|INDEX_LIST|INDEX_XINFO|APPLICATION_ID|SCHEMA_VERSION|")
                   ? SQLITE_OK
                   : SQLITE_DENY;
    if (action == SQLITE_FUNCTION)
        return word_in(second, "|LOAD_EXTENSION|FTS3_TOKENIZER|") ? SQLITE_DENY : SQLITE_OK;
    if (action == SQLITE_ATTACH) /* the VFS opens only the view that it expects */
        return first && strcmp(first, ATTACHED_FILE) == 0 ? SQLITE_OK : SQLITE_DENY;
    return action == SQLITE_CREATE_VTABLE ? SQLITE_DENY : SQLITE_OK;
}

static void close_sqlite(struct engine *engine)
{
    for (unsigned i = 0; i < PLANS_MAX; i++)
        forget_plan(&engine->plans[i]);
    sqlite3_close(engine->sqlite);
    engine->sqlite = NULL;
    engine->is_spent = false;
}

static int open_sqlite(struct engine *engine, struct fault *fault)
{
    static const int off[] = {SQLITE_DBCONFIG_DQS_DML, SQLITE_DBCONFIG_DQS_DDL,
                              SQLITE_DBCONFIG_ENABLE_FKEY, SQLITE_DBCONFIG_ENABLE_LOAD_EXTENSION};
    engine->fault.code = 0;
    engine->page_accesses = 0;
    vfs_expect(engine, &engine->view);
    if (sqlite3_open_v2("database", &engine->sqlite, SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE,
                        VFS_NAME) != SQLITE_OK ||
        !functions_register(engine) ||
        sqlite3_exec(engine->sqlite,
                     "PRAGMA page_size = 4096;  PRAGMA synchronous = OFF;"
                     "PRAGMA secure_delete = OFF; PRAGMA legacy_alter_table = ON",
                     NULL, NULL, NULL) != SQLITE_OK) {
        engine->is_spent = true;
        return engine_failure(engine, fault);
    }
    for (size_t i = 0; i < COUNT_OF(off); i++)
        sqlite3_db_config(engine->sqlite, off[i], 0, NULL);
    /* The plan must not depend on bound values, or SQLite prepares the statement again for each. */
    sqlite3_db_config(engine->sqlite, SQLITE_DBCONFIG_ENABLE_QPSG, 1, NULL);
    sqlite3_limit(engine->sqlite, SQLITE_LIMIT_LENGTH, (int)settings.packet_bytes);
    sqlite3_set_authorizer(engine->sqlite, authorize, NULL);
    sqlite3_progress_handler(engine->sqlite, INSTRUCTIONS_PER_PULSE, on_progress, engine);
    sqlite3_preupdate_hook(engine->sqlite, on_change, engine);
    engine->checks_references = false;
    return 0;
}

static int add_table(void *context, const struct value *row, unsigned count, struct fault *fault)
{
    struct engine *engine = context;
    struct parser *arena = &engine->schema_arena;
    (void)count;
    if (setjmp(arena->escape)) {
        *fault = arena->fault;
        return fault->code;
    }
    if (row[0].length == 0) { /* the database's own row */
        char *options = parser_copy(arena, row[1].bytes, row[1].length);
        char *mark = strchrnul(options, ' ');
        engine->honours_isolation = strcmp(mark, ISOLATION_MARK) == 0;
        if (engine->honours_isolation)
            *mark = 0;
        engine->schema.collation = collation_find_default(arena, options);
        return 0;
    }
    struct table table = table_load(arena, parser_copy(arena, row[0].bytes, row[0].length),
                                    parser_copy(arena, row[1].bytes, row[1].length));
    *PARSER_APPEND(arena, engine->schema.tables, engine->schema.table_count) = table;
    return 0;
}

int engine_load_schema(struct engine *engine, struct fault *fault)
{
    engine->attempted = NULL;
    parser_free(&engine->schema_arena);
    parser_init(&engine->schema_arena, SCHEMA_BYTES_MAX);
    engine->schema = (struct schema){0};
    engine->honours_isolation = false;
    struct request request = {"SELECT name, definition FROM " SCHEMA_TABLE " ORDER BY name",
                              .on_row = add_table, .context = engine};
    return engine->cookie == 0 ? 0 : engine_run(engine, &request, fault);
}

int engine_begin(struct engine *engine, struct fault *fault)
{
    struct database *database = engine->database;
    uint32_t cookie = engine->view.is_lost ? 0 : database_cookie(database, engine->view.version);
    engine->memory_bytes = 0;
    engine->is_killed = engine->is_strict = false;
    engine->deadline_ns = clock_ns() + settings.statement_ms * NS_PER_MS;
    engine->forgets_pages |= engine->page_epoch != database->page_epoch;
    engine->page_epoch = database->page_epoch;
    int code = 0;
    if (!engine->sqlite || engine->schema_epoch != database->schema_epoch ||
        engine->cookie != cookie) {
        close_sqlite(engine);
        engine->schema_epoch = database->schema_epoch;
        engine->cookie = cookie;
        code = open_sqlite(engine, fault);
        engine->format = cookie ? database_format(database, engine->view.version) : FORMAT_LATEST;
        if (!code && engine->format > FORMAT_LATEST)
            code = fault_set(fault, ER_UNAVAILABLE,
                             "Database '%s' needs a later version of leat-sql", database->name);
        code = code ? code : engine_load_schema(engine, fault);
        engine->is_spent = code != 0;
    }
    if (!code && engine->view.is_writer)
        code = engine_run(engine, &(struct request){.sql = "BEGIN"}, fault);
    engine->has_begun = code == 0;
    return code;
}

bool engine_has_aborted(const struct engine *engine)
{
    return engine->view.is_writer && sqlite3_get_autocommit(engine->sqlite);
}

void engine_check_references(struct engine *engine, bool checks)
{
    if (engine->checks_references != checks)
        sqlite3_db_config(engine->sqlite, SQLITE_DBCONFIG_ENABLE_FKEY, (int)checks, NULL);
    engine->checks_references = checks;
}

int engine_attach(struct engine *engine, struct view *view, const char *name, struct fault *fault)
{
    char sql[80];
    int most = sqlite3_limit(engine->sqlite, SQLITE_LIMIT_ATTACHED, -1);
    if (sqlite3_db_filename(engine->sqlite, name))
        return 0;
    if (sqlite3_db_name(engine->sqlite, FIRST_ATTACHMENT + most - 1))
        return fault_set(
            fault, ER_UNSUPPORTED,
            "leat-sql does not support more than %d temporary tables in one transaction", most);
    /* Nothing may yield before the file is opened, so the schema must be loaded already. */
    int code =
        engine_run(engine, &(struct request){.sql = "SELECT 1 FROM sqlite_master LIMIT 0"}, fault);
    if (code)
        return code;
    snprintf(sql, sizeof(sql), "ATTACH '" ATTACHED_FILE "' AS %s", name);
    engine->has_attachments = true;
    vfs_expect(engine, view);
    return sqlite3_exec(engine->sqlite, sql, NULL, NULL, NULL) ? engine_failure(engine, fault) : 0;
}

static void detach_all(struct engine *engine)
{
    char sql[80];
    for (const char *name; engine->sqlite && !engine->is_spent &&
                           (name = sqlite3_db_name(engine->sqlite, FIRST_ATTACHMENT));) {
        snprintf(sql, sizeof(sql), "DETACH %s", name);
        engine->is_spent = sqlite3_exec(engine->sqlite, sql, NULL, NULL, NULL) != SQLITE_OK;
    }
    engine->has_attachments = false;
}

int engine_commit(struct engine *engine, uint64_t *ret_version, struct fault *fault)
{
    engine->deadline_ns = FIBER_FOREVER;
    engine->is_killed = false;
    int code = engine_run(engine, &(struct request){.sql = "COMMIT"}, fault);
    if (!code && engine->view.is_lost)
        code = engine_failure(engine, fault);
    if (code) {
        engine->is_spent = true;
        return code;
    }
    *ret_version = view_commit(&engine->view);
    return 0;
}

void engine_end(struct engine *engine)
{
    struct fault ignored;
    if (engine->view.database && engine->view.is_writer) {
        /* The changes are discarded whatever SQLite does, so its cache must not outlive them. */
        engine->forgets_pages = true;
        engine->deadline_ns = FIBER_FOREVER;
        engine->is_killed = false;
        if (engine->sqlite && !sqlite3_get_autocommit(engine->sqlite))
            engine->is_spent |=
                engine_run(engine, &(struct request){.sql = "ROLLBACK"}, &ignored) != 0;
    }
    if (engine->has_attachments)
        detach_all(engine);
    if (engine->is_spent || (engine->view.database && engine->view.is_lost))
        close_sqlite(engine);
    view_close(&engine->view);
    engine->has_begun = false;
}

struct engine *engine_borrow(struct database *database)
{
    struct engine *engine = database->idle_engines;
    if (engine)
        database->idle_engines = engine->next;
    else
        engine = memory_zeroed(sizeof(*engine));
    engine->database = database;
    database->references++;
    return engine;
}

static void free_engine(struct engine *engine)
{
    close_sqlite(engine);
    parser_free(&engine->schema_arena);
    gateway_buffer_release(&engine->scratch);
    free(engine);
}

void engine_return(struct engine *engine)
{
    struct database *database = engine->database;
    unsigned idle = 0;
    engine_end(engine);
    database->references--;
    for (struct engine *other = database->idle_engines; other; other = other->next)
        idle++;
    if (idle == IDLE_ENGINES_MAX || !engine->sqlite) {
        free_engine(engine);
        return;
    }
    buffer_clear(&engine->scratch);
    engine->next = database->idle_engines;
    database->idle_engines = engine;
}

void engines_close(struct database *database)
{
    while (database->idle_engines) {
        struct engine *engine = database->idle_engines;
        database->idle_engines = engine->next;
        free_engine(engine);
    }
}
