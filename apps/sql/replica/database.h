/* SPDX-License-Identifier: Apache-2.0
 *
 * One replicated database: its pages, the views that transactions have of them, and the replay of
 * its log. docs/internals/sql.md explains the protocol and the rules DB1 to DB6.
 *
 * The store's layers are, from the bottom: applied ones; then either another gateway's unfinished
 * transaction, or this gateway's unconfirmed commits and above them the writer's changes.
 */
#ifndef SQL_DATABASE_H
#define SQL_DATABASE_H

#include "replica/claims.h"

#define DATABASE_NAME_BYTES (LEAT_LOG_NAME_BYTES - 4u) /* its log is "sql.NAME" */
#define FLIGHTS_MAX         8u

struct view {
    struct database *database; /* NULL: closed */
    struct view *next, *previous;
    uint64_t version;
    uint64_t base;       /* the last committed version that it includes */
    uint32_t page_count; /* of a reader */
    uint32_t connection; /* that uses it; 0: the gateway itself */
    bool is_writer;
    bool is_lost; /* its pages are gone; it can only be closed */
};

/* When this gateway next surveys the tables (statistics.c). */
struct upkeep {
    struct gateway_buffer tallies;
    bool is_used;    /* by a statement, since the gateway started */
    bool is_current; /* nothing has called for a survey since the last one began */
    bool has_counted;
    uint64_t next_ns;
};

struct database {
    struct database *next;
    char name[DATABASE_NAME_BYTES];
    uint32_t log;
    unsigned references;
    struct leat_service *service; /* NULL: stopped, or the empty database of `SELECT 1` */
    int error;                    /* that stopped it */
    int append_error;             /* of the last commits that ended with WAKE_FAILED */
    uint64_t stopped_ns;
    struct store store;
    struct engine *idle_engines;
    uint64_t page_epoch;   /* rises when pages that SQLite may have cached are discarded */
    uint64_t schema_epoch; /* rises when they include a change of the schema */

    struct layer *applied;
    uint64_t last_id;   /* of the last record applied */
    bool is_unfinished; /* that record was not its transaction's last */
    bool is_staged;     /* and it was another gateway's */
    bool is_restoring, is_unsettled;
    uint64_t progress_ns; /* when a record was last applied or a fence sent */
    struct claims claims;
    struct upkeep upkeep;

    struct view *views, *writer;
    bool is_writer_woken;
    unsigned insisting_count; /* waiting writers for which an idle one is rolled back */
    struct queue writers, commits, barriers;
    uint64_t barriers_begun, barriers_ended;

    struct layer *sealed;          /* the newest layer that takes no more commits */
    struct layer *sending;         /* a layer of which only some records were appended */
    uint32_t cursor;               /* in `sending` */
    uint64_t flights[FLIGHTS_MAX]; /* ids of records appended and not yet applied, oldest first */
    unsigned flight_count;
    uint64_t next_id;
    uint64_t last_own_id; /* of the last of these records that was applied */
    struct gateway_buffer record;

    struct view snapshot;
    uint64_t snapshot_id;
    uint32_t snapshot_page;
    bool snapshot_has_header;
    struct gateway_buffer snapshot_claims; /* not yet read, last first */
};

/* With `options` NULL the database is empty and has no log. It has one reference. Returns 0
 * or a leat error. */
int database_open(const char *name, const char *directory, struct leat_host *host,
                  const struct leat_service_options *options, struct database **ret_database);
/* Ends every wait and loses every view. */
void database_stop(struct database *database, int error);
void database_free(struct database *database);
/* Appends what was committed since the last call, and handles timeouts. */
void database_flush(struct database *database, uint64_t now_ns);

/* The functions that return enum wake run on a fiber. */

/* Waits until everything that any gateway acknowledged before this call is applied (DB1). */
enum wake database_barrier(struct database *database);
/* Waits until the version of a view or commit is applied (DB5). */
enum wake database_await(struct database *database, uint64_t version, uint64_t deadline_ns);
/* Waits until the database has no writer and may have one. */
enum wake database_await_turn(struct database *database, uint64_t deadline_ns);

/* Views the applied state. */
void view_open_reader(struct view *view, struct database *database);
/* Takes the writer's place right after database_await_turn, and views all local commits. */
void view_open_writer(struct view *view, struct database *database);
/* Closes a writer's view that is not lost. Returns the version to await, or 0 if it wrote nothing.
 */
uint64_t view_commit(struct view *view);
/* Applies the commits of a database that has no log and no view. */
void database_apply_locally(struct database *database);
/* Discards a writer's changes. A closed view is fine. */
void view_close(struct view *view);
uint32_t view_page_count(const struct view *view);
/* SQLite's schema cookie, which every change of the schema raises. */
uint32_t database_cookie(struct database *database, uint64_t version);
/* SQLite's user_version. */
uint32_t database_format(struct database *database, uint64_t version);
/* The number of commits that have changed only statistics (DB6). */
uint32_t database_surveys(struct database *database, uint64_t version);
enum difference { DIFFERS_NOT, DIFFERS_IN_ROWS, DIFFERS_IN_SCHEMA };
/* What may have changed between two versions, apart from statistics. */
enum difference database_difference(struct database *database, uint64_t from, uint64_t to);
/* Whether other gateways' records must be applied without delay. */
bool database_is_contended(const struct database *database);

#endif
