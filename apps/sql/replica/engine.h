/* SPDX-License-Identifier: Apache-2.0
 *
 * An engine is one SQLite connection whose file is a view of a database. A transaction borrows an
 * engine and returns it, so its page cache, schema and prepared statements serve the next one.
 * Everything but engines_init, engines_free and engines_close runs on a fiber, and may yield.
 */
#ifndef SQL_ENGINE_H
#define SQL_ENGINE_H

#include "dialect/table.h"
#include "replica/database.h"

#define PLANS_MAX     256u
#define FUNCTIONS_MAX 112u
#define ATTEMPTS_MAX  16u

/* SQLite's user_version. Below FORMAT_SERVED, server/upgrade.c converts the database first. */
#define FORMAT_SERVED 2u
#define FORMAT_LATEST 3u

/* It can follow the collation in the database's row of SCHEMA_TABLE. */
#define ISOLATION_MARK " LEAT_ISOLATION=requested"

struct sqlite3_value;

/* What the last statement did to the rows of its own table. */
struct effects {
    uint64_t inserted, deleted, matched, changed;
    int64_t next_auto;       /* the next AUTO_INCREMENT value */
    int64_t above_ids;       /* the highest id that a row has got, plus 1; 0: none */
    int64_t first_generated; /* 0: none */
    int64_t generated_id;    /* the first of them that was inserted */
    int64_t last_id;         /* of the last row inserted or changed */
    int64_t chosen_id;       /* by LAST_INSERT_ID(value) */
    int id_position; /* of an AUTO_INCREMENT column that is not the row id, from 1; 0: none */
    bool has_chosen_id;
    bool row_differs; /* the row being updated gets a new value */
};

/* The last value that was converted for a column of a unique key. */
struct attempt {
    const struct column *column;
    struct value value;
    char bytes[64];
};

enum lock_action { LOCK_GET, LOCK_RELEASE, LOCK_IS_FREE };

struct engine {
    struct engine *next;
    struct database *database;
    struct view view; /* the borrower opens it */
    struct sqlite3 *sqlite;
    uint64_t page_epoch, schema_epoch;
    bool forgets_pages; /* at the next read */
    bool is_spent;      /* it is closed when it is returned */
    bool has_begun;     /* engine_begin has succeeded for this view */
    bool checks_references;
    bool is_strict; /* what MySQL warns of is an error */
    bool allows_zero_dates;
    bool has_attachments;
    bool is_preparing, is_killed;
    bool is_ending; /* its work is short, and goes on after its connection has closed */

    struct schema schema;
    struct parser schema_arena;
    uint32_t cookie, format;
    bool honours_isolation;      /* the database has ISOLATION_MARK */
    const struct table *altered; /* leat_store's table beyond the schema's last */
    struct plan {
        char *sql;
        struct sqlite3_stmt *statement;
    } plans[PLANS_MAX];
    struct binding {
        struct engine *engine;
        const struct function *function;
    } bindings[FUNCTIONS_MAX];

    uint64_t deadline_ns;
    int64_t memory_bytes; /* allocated since engine_begin */
    unsigned page_accesses, allocations, steps;
    struct queue sleeper;
    const struct table *attempted;
    struct attempt attempts[ATTEMPTS_MAX]; /* by the column's position */
    /* Runs GET_LOCK and its relatives. */
    struct value (*on_lock)(void *context, enum lock_action action, const struct value *name,
                            double seconds, struct fault *fault);
    void *lock_context;
    struct effects effects;
    struct fault fault; /* why a function or the file failed */
    struct gateway_buffer scratch;
};

/* Gets each row. Returns 0, or an error that it has put into `fault`. */
typedef int row_handler(void *context, const struct value *row, unsigned count,
                        struct fault *fault);

struct request {
    const char *sql;
    const struct value *values;
    unsigned value_count;
    row_handler *on_row; /* may be NULL */
    void *context;
    bool only_prepares;
    bool is_repeated; /* its plan is kept even if it is large */
    bool is_outer;    /* on_row runs other requests */
};

/* Temporary files go to `directory`. Returns false if SQLite cannot start. */
bool engines_init(const char *directory);
void engines_free(void);
/* Closes the database's idle engines. */
void engines_close(struct database *database);

struct engine *engine_borrow(struct database *database);
/* Calls engine_end first. */
void engine_return(struct engine *engine);

/* Loads the schema of the view just opened, and begins a writer's transaction. */
int engine_begin(struct engine *engine, struct fault *fault);
/* Rolls back and closes the view, if it is open. */
void engine_end(struct engine *engine);
/* Closes the view on success. *ret_version is that of view_commit. */
int engine_commit(struct engine *engine, uint64_t *ret_version, struct fault *fault);
/* Whether an error made SQLite roll back the writer's whole transaction. */
bool engine_has_aborted(const struct engine *engine);
/* Lets statements use another view under `name` until engine_end, which the view must outlast. */
int engine_attach(struct engine *engine, struct view *view, const char *name, struct fault *fault);
void engine_check_references(struct engine *engine, bool checks);

int engine_run(struct engine *engine, const struct request *request, struct fault *fault);
/* Runs a query that gives one integer, or no row. */
int engine_integer(struct engine *engine, const char *sql, int64_t *ret_integer,
                   struct fault *fault);

/* Ends the running statement with ER_INTERRUPTED. Any fiber may call it. */
void engine_interrupt(struct engine *engine);
/* Reads the tables' definitions again. Pointers to the old ones become invalid. */
int engine_load_schema(struct engine *engine, struct fault *fault);

/* ---- counters.c ---- */

/* A table's next AUTO_INCREMENT value. `noted` is an array of them. */
struct auto_counter {
    char table[4 * NAME_LENGTH_MAX + 1];
    int64_t next;
};

void counters_note(struct gateway_buffer *noted, const struct table *table, int64_t next);
/* Raises the counters that are lower, in the writer's transaction. */
int counters_raise(struct engine *engine, const struct gateway_buffer *noted, struct fault *fault);
/* As engine_end, but a writer then commits its counters. Returns that version, or 0. */
uint64_t counters_commit(struct engine *engine, const struct gateway_buffer *noted);

/* ---- for the files of replica/ and functions/ ---- */

#define VFS_NAME "leat"

bool budget_register(void);
/* Charges SQLite's allocations to the engine. It must be NULL whenever the fiber waits. */
void engine_charge(struct engine *engine);
/* Describes SQLite's last error. */
int engine_failure(struct engine *engine, struct fault *fault);
bool vfs_register(void);
/* The next database file that SQLite opens is this view. */
void vfs_expect(struct engine *engine, struct view *view);
struct value value_of_sqlite(struct sqlite3_value *value);
bool functions_register(struct engine *engine);
/* Lets other fibers run if it is time. Returns false if the statement must stop. */
bool engine_pulse(struct engine *engine);
bool engine_sleep(struct engine *engine, uint64_t duration_ns);

#endif
