/* SPDX-License-Identifier: Apache-2.0
 *
 * The statistics by which SQLite plans queries. A survey measures tables in a snapshot, and is the
 * writer only to store a few rows in sqlite_stat1.
 */
#ifndef SQL_STATISTICS_H
#define SQL_STATISTICS_H

#include "replica/engine.h"

struct survey {
    struct parser *parser; /* for its memory and errors */
    struct engine *engine;
    const char **changes; /* the statements that store what it has found */
    unsigned change_count;
};

/* Adds the table's figures to the survey, unless the stored ones are close to them. */
void statistics_measure(struct survey *survey, const char *table);
/* The engine is the writer, and its transaction must change nothing else (DB6). */
void statistics_store(struct survey *survey);

/* Counts rows that a statement has changed. */
void statistics_note(struct database *database, const char *table, uint64_t rows);
/* Starts a survey on a fiber of its own, if one is due. */
void statistics_poll(struct database *database, uint64_t now_ns);

#endif
