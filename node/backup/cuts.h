/* SPDX-License-Identifier: Apache-2.0
 *
 * A backup's cut (docs/internals/cut.md):
 *
 *   cut_answer.c      every worker notes its logs' ends, pauses their commits, and confirms them
 *   cut_coordinate.c  the workers of the backup's node ask for that, and gather the rows
 *
 * Worker's thread. Tests: tests/system/backup/test_backup_cut.py, tests/sim/.
 */
#ifndef LEAT_NODE_CUTS_H
#define LEAT_NODE_CUTS_H

#include "cut_job.h"
#include "dataplane/wire_cut.h"
#include "logs.h"

#define CUT_PAGE_ROWS LEAT_TABLE_SIZE(128u, 1u)

/* A PAUSE of another attempt leads to NOTES_PAUSED from any state. */
enum notes_state {
    NOTES_SETTLED,    /* each note is confirmed or void */
    NOTES_PAUSED,     /* no noted log commits beyond its note */
    NOTES_RESUMED,    /* the pause has run out, and no COLLECT has come */
    NOTES_CONFIRMING, /* from the first COLLECT on */
};

struct cut_note {
    struct leat_cut_row row; /* term 0: the note is void */
    uint64_t round;
};

/* Of the newest attempt that this worker has heard of. */
struct cut_notes {
    enum notes_state state;
    uint32_t attempt;
    uint64_t backup_id;
    uint64_t serial; /* never the same twice */
    uint64_t due_ns; /* the end of the pause, or of the wait for the newest rounds */
    uint32_t settled_count, begun_count, count;
    struct cut_note all[NODE_LOGS_MAX];
};

/* A worker that the coordinator asks: one of a peer, or itself. */
struct cut_source {
    uint32_t node_id;
    uint8_t peer, worker;
    bool is_awaited;
    uint32_t cursor;
    uint64_t serial; /* 0: it has not answered the PAUSE in time */
    uint64_t asked_ns, heard_ns;
};

enum cut_phase { CUT_PAUSING, CUT_MEETING, CUT_COLLECTING };

struct cut_table {
    struct log_table *logs;
    bool is_busy;          /* cuts_tick() may have work */
    struct node_wait wait; /* of the command that this worker coordinates, if it has one */
    enum cut_phase phase;
    uint64_t began_ns;
    uint32_t source_count;
    struct cut_source sources[LEAT_PORT_PEERS_MAX * LEAT_WORKERS_MAX + 1];
    struct cut_notes notes;
};

struct cut_reply {
    struct leat_wire_cut body;
    uint32_t row_count, row_room;
    struct leat_cut_row rows[CUT_PAGE_ROWS];
};

/* ---- cut_answer.c ---- */

/* Answers a PAUSE or a COLLECT from that worker of a node with so many. Set `row_room` first. */
void cut_answer(struct cut_table *cuts, const struct leat_wire_cut *asked, uint32_t worker,
                uint32_t worker_count, struct cut_reply *reply);
/* False: the notes need no further tick. */
bool cut_notes_tick(struct cut_table *cuts);

/* ---- cut_coordinate.c ---- */

/* Returns NODE_COMMAND_LATER. */
int cuts_begin(struct cut_table *cuts, struct node_command *command);
void cuts_take(struct cut_table *cuts, unsigned peer, const struct leat_wire_view *view);
/* While is_busy. Returns the work done. */
unsigned cuts_tick(struct cut_table *cuts);

#endif
