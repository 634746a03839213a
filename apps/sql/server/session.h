/* SPDX-License-Identifier: Apache-2.0
 *
 * A client's connection, and what the files of server/ offer each other. Each session runs on its
 * own fiber. While it executes a statement, a function that returns void fails by parser_fail.
 */
#ifndef SQL_SESSION_H
#define SQL_SESSION_H

#include "common/settings.h"
#include "dialect/translate.h"
#include "gateway.h"
#include "replica/engine.h"
#include "server/wire.h"

#define LOG_PREFIX "sql."

struct session;

enum access {
    ACCESS_READ,
    ACCESS_LOCK, /* a read that makes its transaction the writer */
    ACCESS_WRITE,
    ACCESS_SCHEMA,      /* a write in a transaction of its own */
    ACCESS_PEEK,        /* a read that begins no transaction */
    ACCESS_DEFINITIONS, /* a peek at the schema, which may have the format of release 0.2.0 */
};

struct transaction {
    struct engine *engine; /* NULL until a statement uses a database */
    bool is_open;
    bool is_read_only;
    bool is_doomed; /* it was rolled back, and the client does not know yet */
    bool was_idle;  /* which is why it is doomed */
    bool is_guess;  /* it has a snapshot of the default database, and has not used it */
    bool asks_read_committed;
    bool has_written;
    struct gateway_buffer reads; /* to repeat if it becomes the writer */
    bool has_unlisted_reads;
    uint64_t applied_at_start;        /* the database's applied version */
    unsigned eager_count;             /* transactions that will be the writer from their start */
    struct gateway_buffer savepoints; /* the hashes of their names, oldest first; 0: replaced */
    unsigned opened_savepoints;       /* those that SQLite has; it needs none until a change */
    struct gateway_buffer counters;   /* the AUTO_INCREMENT values that it has used */
};

/* What transaction.c calls in the files above it. */
struct hooks {
    const char *(*system_table)(void *session, const char *name, struct table *ret_table);
    void (*execute)(void *session, const struct step *step);
    void (*use_table)(void *session, const struct table *table, bool changes);
    struct value (*on_lock)(void *session, enum lock_action action, const struct value *name,
                            double seconds, struct fault *fault);
    void (*upgrade)(struct session *session);
};

/* The session's variables that limit a time. set.c has their names. */
enum timeout {
    TIMEOUT_ROW,
    TIMEOUT_TABLE,
    TIMEOUT_EXECUTION,
    TIMEOUT_IDLE,
    TIMEOUT_FILE,
    TIMEOUT_SEND,
    TIMEOUT_COUNT
};

/* How a statement waits for other connections. */
struct wait {
    bool locks_rows, locks_tables;
    enum { PATIENCE_FULL, PATIENCE_SKIP_LOCKED, PATIENCE_NOWAIT } patience;
    uint64_t query_end_ns; /* by max_execution_time; 0: none */
    enum { AWAITS_NOTHING, AWAITS_WRITER, AWAITS_TABLE, AWAITS_NAME } awaited;
    uint32_t blocker;              /* a connection of any gateway; 0: unknown */
    uint64_t begin_ns, blocked_ns; /* since when it waits for any writer, and for this one */
    bool gives_up;
};

/* The statement being executed. */
struct statement {
    struct parser parser;
    bool has_warning; /* it has set the session's warning */
    const char *text;
    size_t length, used;
    const struct token *first;
    struct translator translator;
    const struct value *parameters;
    const char *default_database; /* NULL: none */
    const char *database;         /* that it runs in; NULL: none */
    struct database *replica;
    struct engine *engine;
    enum access access;
    void (*body)(struct session *session);
    const struct token *body_token;
    int64_t now_micros;
    bool is_binary;      /* it was prepared */
    bool only_describes; /* it is being prepared */
    bool has_more;       /* another follows in the same packet */
    bool met_dropped_database, met_old_format, is_killed;
    bool has_step_savepoint;
    bool pipes_concatenate; /* as in the session when it was prepared */
    bool has_new_snapshot;  /* no earlier statement has read it */
    bool shares_locks;      /* it does not wait for the READ locks of others */
    uint64_t met_lock;      /* the name of another's lock, after which it runs again; 0: none */
    struct wait wait;
    const struct hooks *hooks;
    void *work; /* for `body` */
    /* Of SHOW: information_schema lists only the statement's database, or only this table. */
    bool lists_own_database;
    const struct table *listed_table;

    struct result_column *columns; /* NULL: it returns no rows */
    unsigned column_count;
    size_t held_from;      /* where its unsent rows begin in the output */
    uint8_t held_sequence; /* and the sequence number there */
    uint64_t row_hash;
    int64_t sent_rows;
    bool is_applied_result;         /* its rows do not depend on unconfirmed commits */
    struct gateway_buffer captured; /* the result of statement_evaluate */
    uint64_t affected, insert_id;
    int64_t generated_id; /* the next result of LAST_INSERT_ID() */
    bool has_generated_id;
    const char *info;
};

struct session {
    struct session *next, **link;          /* in the list of all */
    struct gateway_connection *connection; /* NULL: closed */
    struct fiber *fiber;
    struct queue events;
    struct assembler input;
    struct output output;
    struct fault warning; /* of the last statement, for SHOW WARNINGS; code 0: none */
    bool is_paused, is_logged_in, must_close;
    bool outcome_is_unknown; /* of a commit; an error would say that it failed */
    enum { LOGIN_PENDING, LOGIN_ACCEPTED, LOGIN_REFUSED } login;
    uint32_t id, capabilities;
    char user[GATEWAY_NAME_BYTES];
    char database[DATABASE_NAME_BYTES]; /* "": none */

    struct prepared *prepared;
    uint32_t prepared_count, last_prepared_id;
    struct variable *variables;
    size_t kept_bytes; /* of prepared statements and variables */
    bool autocommits, checks_references, keeps_zero, checks_groups;
    bool is_latin1;                      /* its statements are */
    enum collation collation;            /* of its literals */
    unsigned login_collation;            /* the protocol's number */
    struct gateway_buffer locked_tables; /* by LOCK TABLES */
    struct held_lock *locks;
    bool has_lost_lock;
    bool reads_committed, next_reads_committed; /* asked for all transactions, and for the next */
    bool is_read_only, next_is_read_only;       /* likewise */
    uint64_t timeouts_ms[TIMEOUT_COUNT];        /* 0: not set */
    time_t changed_at;                          /* when its last command began or ended */
    int64_t last_insert_id, row_count;
    int64_t found_rows;   /* -1: unknown */
    int64_t select_limit; /* -1: none */
    bool allows_zero_dates, pipes_concatenate;
    struct temporary *temporaries;

    struct transaction transaction;
    struct statement statement;
};

/* For a clause that is met only in part. A statement has one warning at most. */
static inline void statement_warn(struct session *session, int code, const char *text)
{
    (void)fault_set(&session->warning, code, "%s", text);
    session->statement.has_warning = true;
}

/* session.c */
void *session_opened(struct gateway_connection *connection);
size_t session_input(void *context, const uint8_t *data, size_t length);
void session_drained(void *context);
void session_closed(void *context);

/* session_io.c */
/* Sends the output and waits for the next packet. Returns false if the connection must close. */
bool session_receive(struct session *session);
/* Hands the output to the connection, and waits while that is congested. */
bool session_send(struct session *session);

/* session_state.c */
extern struct session *sessions;
unsigned session_status(const struct session *session);
/* Accounts for memory that the session keeps between statements. */
bool session_keep(struct session *session, size_t old_bytes, size_t new_bytes);
/* Runs `body` and returns whether it ended without an error. */
bool statement_try(struct session *session, void (*body)(struct session *session));

/* login.c */
bool login_run(struct session *session);
/* COM_CHANGE_USER, after its command byte. False: the connection must close. */
bool login_change_user(struct session *session, struct cursor *cursor);
void login_free(void);

/* prepared.c: handles a COM_STMT_* packet after its command byte */
void prepared_command(struct session *session, enum command command, struct cursor *cursor);
void prepared_free_all(struct session *session);

/* statement.c */
/* Executes the first statement of the text with the modes set in session->statement. Returns the
 * bytes used, or 0 after an error, which it has sent. The caller calls statement_finish. */
size_t statement_run(struct session *session, const char *text, size_t length);
/* Sends the end of a successful statement's reply if `replies`, and frees the statement. */
void statement_finish(struct session *session, bool replies);
/* Selects the default database, or sends an error and returns false. */
bool statement_use(struct session *session, const char *name, size_t length);

/* execute.c */
void execute_query(struct session *session);
void execute_explain(struct session *session);
void execute_change(struct session *session);
/* Runs `rows`, which calls execute_step for the translator's target, as one atomic change. */
void execute_rows(struct session *session, void (*rows)(struct session *session));
void execute_step(void *context, const struct step *step);
/* Runs SQLite text without results in the statement's engine. */
void statement_execute(struct session *session, const char *sql);
/* The first value of a query in SQLite text, or VALUE_NULL. It is valid until the next call. */
struct value statement_query(struct session *session, const char *sql);
/* The value of the expression at the parser. */
struct value statement_evaluate(struct session *session);
/* The next AUTO_INCREMENT value, or 0 if the table has none. */
int64_t statement_next_auto(struct session *session, const struct table *table);

/* control.c: BEGIN, COMMIT, ROLLBACK, savepoints and KILL. False: it is none. */
bool control_statement(struct session *session);

/* load.c: LOAD DATA */
void load_statement(struct session *session);

/* locks.c: named locks, and GET_LOCK and its relatives */
struct value locks_act(void *context, enum lock_action action, const struct value *name,
                       double seconds, struct fault *fault);
/* Takes a lock without waiting for another owner. Returns whether the session has it. */
bool locks_try(struct session *session, struct database *database, uint64_t name);
/* Releases the session's locks whose names are at most `last`. */
void locks_release(struct session *session, uint64_t last);
bool locks_are_held(const struct session *session);
/* Whether a lock was not renewed for so long that another gateway may have given it away. */
bool locks_are_in_doubt(const struct session *session);
void locks_renew(uint64_t now_ns);

/* table_locks.c: LOCK TABLES and UNLOCK TABLES */
void table_locks_statement(struct session *session);
void table_locks_release(struct session *session);
/* Fails unless the locks of this session and of others allow the statement to use the table. */
void table_locks_check(void *context, const struct table *table, bool changes);

/* information.c */
const char *information_table(void *context, const char *name, struct table *ret_table);

/* result.c */
void result_begin(struct session *session, const struct table *result);
/* `names` are separated by commas. A name that begins with # is of an integer column. */
void result_begin_names(struct session *session, const char *names);
int result_row(void *context, const struct value *row, unsigned count, struct fault *fault);
void result_add(struct session *session, const struct value *row);

/* waits.c. `database` is the statement's. */
/* Finds the statement's locking clauses and its time limit. */
void waits_read_clauses(struct session *session);
/* Now plus --statement-ms. */
uint64_t waits_statement_end(void);
/* The deadline, or the end of the query's max_execution_time if that is earlier. */
uint64_t waits_limit(const struct session *session, uint64_t deadline_ns);
/* Reports that the database is unavailable. `error` is a leat error, or 0. */
_Noreturn void waits_fail(struct session *session, const struct database *database, int error);
bool waits_is_ready(const struct database *database, uint64_t *ret_offset);
void waits_for_barrier(struct session *session, struct database *database);
enum wake waits_for_version(struct database *database, uint64_t version);
/* Until no other session has a lock with a name from `first` to `last`. */
void waits_for_unlock(struct session *session, uint64_t first, uint64_t last, uint64_t begin_ns);
/* Until the session may become the writer. */
void waits_for_turn(struct session *session, struct database *database);
/* Until the writers before it have ended, and their commits are applied. */
void waits_for_writers(struct session *session, struct database *database);
/* Ends the waits that KILL, NOWAIT or SKIP LOCKED cut short. It runs at each tick. */
void waits_watch(uint64_t now_ns);
const char *waits_blocker(struct parser *parser, const struct wait *wait);

/* transaction.c */
void transaction_begin(struct session *session);
/* Runs `body` with an engine for statement.database. It may run more than once. */
void transaction_run(struct session *session, enum access access,
                     void (*body)(struct session *session));
/* Runs a change of the schema in a database without a log, apart from the open transaction. */
void transaction_run_locally(struct session *session, struct database *database,
                             void (*body)(struct session *session));
/* Waits until what the statement has read is certain to commit (DB5). */
int transaction_confirm(struct session *session, struct fault *fault);
/* Whether transaction_note_read will need statement.row_hash. */
bool transaction_checks_result(const struct session *session);
void transaction_note_read(struct session *session, const struct request *request);
uint64_t transaction_hash_row(uint64_t hash, const struct value *row, unsigned count);
void transaction_commit(struct session *session);
void transaction_rollback(struct session *session);
/* Rolls back behind the client's back. Its next statement gets ER_CONFLICT. */
void transaction_doom(struct session *session);
bool transaction_is_writer(const struct session *session);

/* catalog.c */
int catalog_start(void);
void catalog_stop(void);
void catalog_free(void);
/* With `scans`, also opens new databases and frees dropped ones. */
void catalog_flush(bool scans);
void catalog_metrics(FILE *out);
const char *catalog_defect(void);
/* NULL gives the empty database. The result is valid until the fiber next waits. */
struct database *catalog_find(struct session *session, const char *name, enum leat_may may);
void catalog_check(struct session *session, const struct database *database, enum leat_may may);
void catalog_refresh(struct session *session);
/* Returns whether it created the database. */
bool catalog_create(struct session *session, const char *name, bool may_exist);
void catalog_drop(struct session *session, const char *name, bool may_be_missing);

/* schema.c: CREATE, DROP, ALTER, RENAME and TRUNCATE */
void schema_statement(struct session *session);

/* alter.c: changes the definitions, and SQLite's tables with them */
void alter_check_name(struct session *session, const char *name);
/* A table whose foreign key refers to this one, and whose quoted name is not in `except`. */
const struct table *alter_find_child(struct session *session, const char *name, const char *except);
/* Creates the table or view, or replaces the view. */
void alter_create(struct session *session, const struct table *table);
void alter_replace(struct session *session, const struct table *old, struct table *table);
void alter_drop(struct session *session, const struct table *table);
void alter_truncate(struct session *session, const struct table *table);
void alter_set_last_auto(struct session *session, const struct table *table, int64_t last);
void alter_set_collation(struct session *session, enum collation collation);
/* Copies the rows into a table with the new definition. `items` are SQLite's select list. */
void alter_copy(struct session *session, const struct table *old, const struct table *table,
                const char *items);
void alter_store(struct session *session, const struct table *table);
/* Whether every stored value of the old column is the same in the new one. */
bool alter_keeps_values(struct parser *parser, const struct column *old,
                        const struct column *column);

/* checks.c */
/* A copy of the definition that can be changed. Its checks have their stored translations. */
struct table checks_load_table(struct session *session, const struct table *old);
/* Drops the stored translations that the change outdates. */
void checks_update(struct parser *parser, const struct table *old, struct table *table);
/* Fails if a row violates the check. */
void checks_verify(struct session *session, const struct table *table, const struct key *key);
/* Translates a check of release 0.2.0 again, unless only the old translation accepts the rows. */
void checks_convert(struct session *session, const struct table *table, struct key *key);

/* format.c */
/* Records the format, and makes every engine read the definitions again. */
void format_announce(struct session *session);

/* temporary.c */
struct temporary {
    struct temporary *next;
    struct database *database; /* holds only this table, and has the name of its MySQL database */
    struct view view;          /* the changes of the open transaction */
    struct parser arena;
    struct table table; /* without a name: dropped, or not yet defined */
};
struct temporary *temporary_new(struct session *session);
void temporary_define(struct session *session, struct temporary *temporary,
                      const struct table *table);
struct temporary *temporary_find(const struct session *session, const char *database,
                                 const char *name);
/* Finds one in the statement's database, and attaches it to the statement's engine. */
const struct table *temporary_use(void *context, const char *name);
/* Commits or discards their changes, and frees the dropped ones. The session has no engine. */
void temporaries_settle(struct session *session, bool commits);
void temporaries_drop(struct session *session);

/* algorithm.c: fails if the change's ALGORITHM or LOCK forbids what it does with the rows */
enum effort { EFFORT_NONE, EFFORT_READ, EFFORT_COPY };
void algorithm_check(struct session *session, const struct table *old, const struct table *table,
                     enum effort effort);
/* Whether a CHAR that becomes a BINARY keeps its spaces, as it does if MySQL copies no rows. */
bool algorithm_keeps_spaces(struct parser *parser, const struct table *old,
                            const struct table *table);

/* tuning.c: these statements, after their first words */
void tuning_analyze(struct session *session);
void tuning_alter_database(struct session *session);

/* upgrade.c: converts a database of release 0.2.0 */
void upgrade_database(struct session *session);

/* show.c: SHOW, DESCRIBE and PRAGMA */
void show_statement(struct session *session);

/* set.c: SET */
void variables_set(struct session *session);

/* variables.c */
struct system_variable {
    const char *name;
    const char *initial; /* digits are an integer */
    const char *allowed; /* NULL: it cannot be set */
};
const struct system_variable *variables_find_system(struct parser *parser, const char *name);
struct value variables_initial_value(const struct system_variable *variable);
/* Copies the value. It does not check what a system variable allows. */
void variables_store(struct session *session, const char *name, bool is_system, struct value value);
struct value variables_get(void *context, const char *name, bool is_system);
/* NULL beyond the last. */
const char *variables_name(size_t index);
/* Sets the character set and collation that have this number in the protocol. */
void variables_use_collation(struct session *session, unsigned id);
/* Also restores the session's defaults. */
void variables_reset(struct session *session);

#endif
