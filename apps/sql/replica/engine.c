/* SPDX-License-Identifier: Apache-2.0
 *
 * Engines: their pool, their limits of time and memory, and SQLite's errors in MySQL's terms.
 */
#include "replica/engine.h"

#include <malloc.h>
#define SQLITE_ENABLE_PREUPDATE_HOOK
#include <sqlite3.h>
#include <stdlib.h>
#include <string.h>

#include "common/settings.h"

#define IDLE_ENGINES_MAX       32u
#define PLAN_SQL_BYTES_MAX     4096u
#define INSTRUCTIONS_PER_PULSE 1000
#define SCHEMA_BYTES_MAX       (256u << 20)
#define RESULT_COLUMNS_INLINE  32u

/* ---- memory and time ---- */

/* The engine that SQLite's allocations are charged to. NULL whenever its fiber is not running. */
static struct engine *running;

static void *charged_resize(void *memory, int bytes)
{
    int64_t before = memory ? (int64_t)malloc_usable_size(memory) : 0;
    if (running && running->memory_bytes + bytes - before > (int64_t)settings.statement_bytes)
        return NULL;
    memory = memory ? realloc(memory, (size_t)bytes) : malloc((size_t)bytes);
    if (running && memory)
        running->memory_bytes += (int64_t)malloc_usable_size(memory) - before;
    return memory;
}

static void *charged_allocate(int bytes)
{
    return charged_resize(NULL, bytes);
}

static void charged_free(void *memory)
{
    if (running)
        running->memory_bytes -= (int64_t)malloc_usable_size(memory);
    free(memory);
}

static int allocated_bytes(void *memory)
{
    return (int)malloc_usable_size(memory);
}

static int round_up(int bytes)
{
    return (bytes + 7) & ~7;
}

static int start_allocator(void *unused)
{
    (void)unused;
    return SQLITE_OK;
}

static bool may_continue(struct engine *engine, uint64_t now_ns)
{
    if (fiber_is_canceled())
        fault_set(&engine->fault, ER_INTERRUPTED, "The connection was closed");
    else if (now_ns > engine->deadline_ns)
        fault_set(&engine->fault, ER_TIMEOUT, "The statement ran longer than --statement-ms (%llu)",
                  (unsigned long long)settings.statement_ms);
    else
        return !engine->view.is_lost;
    return false;
}

bool engine_pulse(struct engine *engine)
{
    struct engine *charged = running;
    uint64_t now_ns = clock_ns();
    running = NULL;
    now_ns += fiber_share(now_ns);
    running = charged;
    return may_continue(engine, now_ns);
}

bool engine_sleep(struct engine *engine, uint64_t duration_ns)
{
    struct queue nobody = {0};
    uint64_t end_ns = clock_ns() + duration_ns;
    running = NULL;
    queue_wait(&nobody, 0, end_ns < engine->deadline_ns ? end_ns : engine->deadline_ns);
    running = engine;
    return may_continue(engine, clock_ns());
}

static int on_progress(void *engine)
{
    return !engine_pulse(engine);
}

bool engines_init(const char *directory)
{
    static sqlite3_mem_methods allocator = {
        charged_allocate, charged_free,    charged_resize, allocated_bytes,
        round_up,         start_allocator, NULL,           NULL};
    sqlite3_config(SQLITE_CONFIG_SINGLETHREAD);
    sqlite3_config(SQLITE_CONFIG_MEMSTATUS, 0);
    sqlite3_config(SQLITE_CONFIG_PAGECACHE, NULL, 0, 0);
    if (sqlite3_config(SQLITE_CONFIG_MALLOC, &allocator) != SQLITE_OK ||
        sqlite3_initialize() != SQLITE_OK)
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

/* ---- errors ---- */

static int mysql_code(int code, const char *message)
{
    static const struct {
        int sqlite, mysql;
    } codes[] = {{SQLITE_CONSTRAINT_PRIMARYKEY, ER_DUPLICATE},
                 {SQLITE_CONSTRAINT_UNIQUE, ER_DUPLICATE},
                 {SQLITE_CONSTRAINT_NOTNULL, ER_NULL},
                 {SQLITE_CONSTRAINT_CHECK, ER_CHECK},
                 {SQLITE_CONSTRAINT_FOREIGNKEY, ER_REFERENCED},
                 {SQLITE_CONSTRAINT_TRIGGER, ER_REFERENCED},
                 {SQLITE_NOMEM, ER_MEMORY},
                 {SQLITE_TOOBIG, ER_MEMORY},
                 {SQLITE_FULL, ER_FULL}};
    static const struct {
        const char *words;
        int mysql;
    } messages[] = {{"no such savepoint", ER_DOES_NOT_EXIST},
                    {"no such column", ER_UNKNOWN_COLUMN},
                    {"no such table", ER_UNKNOWN_TABLE},
                    {"ambiguous", ER_AMBIGUOUS},
                    {"misuse of", ER_AGGREGATE},
                    {"integer overflow", ER_OVERFLOW},
                    {"syntax error", ER_SYNTAX}};
    for (size_t i = 0; i < COUNT_OF(codes); i++)
        if (codes[i].sqlite == code)
            return codes[i].mysql;
    for (size_t i = 0; i < COUNT_OF(messages); i++)
        if (strstr(message, messages[i].words))
            return messages[i].mysql;
    return code == SQLITE_ERROR ? ER_OTHER : ER_STORAGE;
}

static int failed(struct engine *engine, struct fault *fault)
{
    const char *message = sqlite3_errmsg(engine->sqlite), *detail = strstr(message, "failed: ");
    if (engine->view.is_lost)
        return fault_set(fault, ER_CONFLICT,
                         "The transaction's snapshot is gone; try restarting it");
    if (engine->fault.code) {
        *fault = engine->fault;
        return fault->code;
    }
    int code = mysql_code(sqlite3_extended_errcode(engine->sqlite), message);
    if (code == ER_DUPLICATE && detail)
        return fault_set(fault, code, "Duplicate entry for key '%s'", detail + 8);
    if (code == ER_MEMORY)
        return fault_set(fault, code,
                         "The statement needs more than --statement-memory, or a value "
                         "is larger than --max-packet");
    return fault_set(fault, code, "%s", message);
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
            return failed(engine, fault);
    struct value few[RESULT_COLUMNS_INLINE];
    unsigned count = (unsigned)sqlite3_column_count(statement);
    struct value *row = count > COUNT_OF(few) ? memory_zeroed(count * sizeof(*row)) : few;
    while (!code && (status = sqlite3_step(statement)) == SQLITE_ROW) {
        for (unsigned i = 0; i < count; i++)
            row[i] = value_of_sqlite(sqlite3_column_value(statement, (int)i));
        running = NULL;
        code = request->on_row ? request->on_row(request->context, row, count, fault) : 0;
        running = engine;
    }
    if (row != few)
        free(row);
    return code ? code : status == SQLITE_DONE ? 0 : failed(engine, fault);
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

int engine_run(struct engine *engine, const struct request *request, struct fault *fault)
{
    size_t length = strlen(request->sql);
    struct plan once = {0}, *plan = &once;
    int code = 0;
    engine->fault.code = 0;
    running = engine;
    if (length <= PLAN_SQL_BYTES_MAX)
        plan = find_plan(engine, request->sql, length);
    if (!plan->sql) {
        if (sqlite3_prepare_v2(engine->sqlite, request->sql, -1, &plan->statement, NULL) !=
            SQLITE_OK)
            code = failed(engine, fault);
        else if (plan != &once)
            plan->sql = memory_copy(request->sql, length);
    }
    if (!code && !request->only_prepares) {
        code = step(engine, plan->statement, request, fault);
        sqlite3_reset(plan->statement);
    }
    forget_plan(&once);
    running = NULL;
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

static bool is_same(sqlite3_value *left, sqlite3_value *right)
{
    int type = sqlite3_value_type(left), other = sqlite3_value_type(right);
    if (type == SQLITE_INTEGER && other == SQLITE_INTEGER)
        return sqlite3_value_int64(left) == sqlite3_value_int64(right);
    if (type <= SQLITE_FLOAT && other <= SQLITE_FLOAT)
        return sqlite3_value_double(left) == sqlite3_value_double(right);
    int length = sqlite3_value_bytes(left);
    if (type != other || length != sqlite3_value_bytes(right))
        return false;
    const void *a = sqlite3_value_blob(left), *b = sqlite3_value_blob(right);
    return length == 0 || (a && b && memcmp(a, b, (size_t)length) == 0);
}

static bool row_changes(sqlite3 *sqlite)
{
    sqlite3_value *before, *after;
    for (int i = 0; i < sqlite3_preupdate_count(sqlite); i++)
        if (sqlite3_preupdate_old(sqlite, i, &before) != SQLITE_OK ||
            sqlite3_preupdate_new(sqlite, i, &after) != SQLITE_OK || !is_same(before, after))
            return true;
    return false;
}

static void on_change(void *context, sqlite3 *sqlite, int operation, const char *schema,
                      const char *table, sqlite3_int64 old_id, sqlite3_int64 new_id)
{
    struct effects *effects = &((struct engine *)context)->effects;
    (void)schema;
    (void)table;
    (void)old_id;
    if (sqlite3_preupdate_depth(sqlite) > 0)
        return;
    if (operation == SQLITE_DELETE) {
        effects->deleted++;
        return;
    }
    effects->last_id = new_id;
    if (operation == SQLITE_UPDATE) {
        effects->matched++;
        effects->changed += row_changes(sqlite);
        return;
    }
    effects->inserted++;
    if (!effects->generated_id && effects->first_generated && new_id >= effects->first_generated)
        effects->generated_id = new_id;
}

/* ---- opening and closing ---- */

/* The translator writes none of these. This is the second line of defence. */
static int authorize(void *context, int action, const char *first, const char *second,
                     const char *schema, const char *trigger)
{
    (void)context;
    (void)schema;
    (void)trigger;
    if (action == SQLITE_PRAGMA)
        return word_in(first, "|INTEGRITY_CHECK|FOREIGN_KEY_CHECK|") ? SQLITE_OK : SQLITE_DENY;
    if (action == SQLITE_FUNCTION)
        return word_in(second, "|LOAD_EXTENSION|FTS3_TOKENIZER|") ? SQLITE_DENY : SQLITE_OK;
    return action == SQLITE_ATTACH || action == SQLITE_CREATE_VTABLE ? SQLITE_DENY : SQLITE_OK;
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
    vfs_expect(engine);
    if (sqlite3_open_v2("database", &engine->sqlite, SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE,
                        VFS_NAME) != SQLITE_OK ||
        !functions_register(engine) ||
        sqlite3_exec(
            engine->sqlite,
            "PRAGMA page_size = 4096; PRAGMA journal_mode = MEMORY; PRAGMA synchronous = OFF;"
            "PRAGMA secure_delete = OFF; PRAGMA legacy_alter_table = ON",
            NULL, NULL, NULL) != SQLITE_OK) {
        engine->is_spent = true;
        return failed(engine, fault);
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
    if (row[0].length == 0) { /* CREATE DATABASE named a binary collation */
        engine->schema.is_binary = true;
        return 0;
    }
    struct table table = table_load(arena, parser_copy(arena, row[0].bytes, row[0].length),
                                    parser_copy(arena, row[1].bytes, row[1].length));
    *PARSER_APPEND(arena, engine->schema.tables, engine->schema.table_count) = table;
    return 0;
}

static int load_schema(struct engine *engine, struct fault *fault)
{
    parser_free(&engine->schema_arena);
    parser_init(&engine->schema_arena, SCHEMA_BYTES_MAX);
    engine->schema = (struct schema){0};
    struct request request = {"SELECT name, definition FROM " SCHEMA_TABLE " ORDER BY name",
                              .on_row = add_table, .context = engine};
    return engine->cookie == 0 ? 0 : engine_run(engine, &request, fault);
}

int engine_begin(struct engine *engine, struct fault *fault)
{
    struct database *database = engine->database;
    uint32_t cookie = engine->view.is_lost ? 0 : database_cookie(database, engine->view.version);
    engine->memory_bytes = 0;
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
        code = code ? code : load_schema(engine, fault);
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

int engine_commit(struct engine *engine, uint64_t *ret_version, struct fault *fault)
{
    engine->deadline_ns = FIBER_FOREVER;
    int code = engine_run(engine, &(struct request){.sql = "COMMIT"}, fault);
    if (!code && engine->view.is_lost)
        code = failed(engine, fault);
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
        if (engine->sqlite && !sqlite3_get_autocommit(engine->sqlite))
            engine->is_spent |=
                engine_run(engine, &(struct request){.sql = "ROLLBACK"}, &ignored) != 0;
    }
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
