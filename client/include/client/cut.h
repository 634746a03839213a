/* SPDX-License-Identifier: Apache-2.0
 *
 * A backup's side of a cut (docs/internals/cut.md). leat backup and the simulator use it. The
 * shared library does not export it. Operators only; one thread, and a blocking client.
 */
#ifndef LEAT_CLIENT_CUT_H
#define LEAT_CLIENT_CUT_H

#include "base/local/cut.h"
#include "catalogue.h"
#include "leat/txn.h"

struct cut_log {
    struct leat_cut_row row; /* only `log_id` is set unless has_row */
    bool has_row;
    bool is_selected; /* by the caller, before cut_votes_read() */
    struct cut_vote *votes;
    size_t vote_count;
};

/* Zero it, and set the first three members. */
struct client_cut {
    const char *socket;
    struct client_catalogue *catalogue; /* as of the cut */
    uint64_t patience_ns;               /* of a read that makes no progress */
    uint64_t backup_id;
    uint32_t attempt;
    uint32_t count;
    struct cut_log *logs; /* by the catalogue's rows */
};

/* ---- cut.c ---- */

/* Makes one attempt, and holds all logs. A log that has no leader or was late gets no row.
 * LEAT_EAGAIN: that is so for the catalogue, or it has changed. LEAT_EVERSION: a running node is
 * too old. Also LEAT_EPERM, and the errors of leat_logs_sync. */
int cut_take(struct client_cut *cut, uint32_t pause_ns);
/* Where log 0 ends now, confirmed by a quorum. */
int cut_catalogue_end(const struct client_cut *cut, uint64_t *ret_position);
/* NULL: the catalogue does not have it. */
struct cut_log *cut_find(const struct client_cut *cut, uint32_t log_id);
/* Replaces and renews the hold. If that fails, a reader may get LEAT_ETRIMMED. */
void cut_hold(const struct client_cut *cut, const struct leat_hold *hold);
/* Ends the hold, and frees the logs. */
void cut_release(struct client_cut *cut);

/* Waits until the node's copy of the log has reached the cut. Call it before reading the log. */
int cut_await(const struct client_cut *cut, struct leat_client *client, const struct cut_log *log);

/* A durable reader to which the log begins at `first_pos`, whatever was trimmed since. That is a
 * row's start_pos, or with LEAT_FROM_START also its parts_pos. LEAT_ETRIMMED means that the hold is
 * broken: the reader never skips. */
int cut_reader_open(struct leat_client *client, uint32_t log, uint64_t first_pos,
                    enum leat_from from, uint64_t value, struct leat_reader **ret_reader);

/* The log's start offset at the cut (TR1). A later one could delete input whose output the cut
 * lacks. */
int cut_start_offset(const struct client_cut *cut, struct leat_client *client,
                     const struct cut_log *log, uint64_t *ret_offset);

/* A reader of a log's durable bytes as they are, also of those that a hold keeps. It serves only
 * the two functions below, and leat_reader_close(). The caller verifies the frames. */
int cut_bytes_open(struct leat_client *client, uint32_t log, struct leat_log_shape *ret_shape,
                   struct leat_reader **ret_reader);
/* Within one segment. LEAT_EAGAIN: the node does not have them yet. Bytes behind the first frame
 * may be wrong although the log is whole: read again from there. */
int cut_bytes_read(struct leat_reader *reader, uint64_t position, size_t length_bytes, void *to);
/* The last read gave a bad frame. The node verifies that segment, and repairs it. */
void cut_bytes_doubt(struct leat_reader *reader);

/* ---- completions.c: transactions that are undecided at the cut (BK6) ---- */

/* Call it for every selected log that has a row, before cut_complete() for any. */
int cut_votes_read(const struct client_cut *cut, struct leat_client *client, struct cut_log *log);

/* `reader` has just given the record. A result other than 0 ends cut_complete(), and is returned.
 */
typedef int cut_visit(void *context, struct leat_reader *reader, struct leat_record *record);
/* Visits the records behind the log's end that belong to the cut. LEAT_EDEADLINE: a transaction
 * stays undecided. */
int cut_complete(const struct client_cut *cut, struct leat_client *client, struct cut_log *log,
                 cut_visit *visit, void *context);

#endif
