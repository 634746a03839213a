/* SPDX-License-Identifier: Apache-2.0
 *
 * BK6: the transactions that a cut finds undecided. See client/cut.h.
 *
 * A log keeps the row of a committed transaction until every participant has published it (TX4).
 * So if one log has yet to publish at the cut, each vote inside the cut lies at or behind the
 * oldest row of its log.
 */
#include <stdlib.h>

#include "base/assert.h"
#include "include/client/cut.h"
#include "leat/owner.h"
#include "read/reader_private.h"

/* A row of the log's table at the cut. */
struct cut_vote {
    struct leat_txn_name name;
    uint64_t position; /* of the PREPARE frame */
    bool is_published;
    bool is_awaited; /* it belongs to the cut, and its DECIDE frame is yet to be read */
    uint32_t count;
    uint32_t participants[LEAT_TXN_LOGS_MAX];
};

struct scan {
    struct cut_log *log;
    int error;
    size_t awaited_count;
    uint32_t wanted_records; /* of the DECIDE frame that was read last */
    cut_visit *visit;
    void *context;
};

/* Reads from the log's oldest row to its end, and on until nothing is awaited. */
static int scan_run(const struct client_cut *cut, struct leat_client *client, struct scan *scan,
                    client_frame_observer *observer)
{
    const struct leat_cut_row *row = &scan->log->row;
    struct leat_reader *reader = NULL;
    struct leat_record record;
    struct client_pace pace = {0};
    uint64_t deadline_ns = 0, position = UINT64_MAX;
    int rc = cut_reader_open(client, row->log_id, row->parts_pos, LEAT_FROM_START, 0, &reader);
    if (rc != LEAT_OK)
        return rc;
    leat_reader_keep_compressed(reader, LEAT_KEEP_ALL);
    client_reader_observe(reader, observer, scan);
    while (scan->error == LEAT_OK && (reader->chain.position < row->end_pos ||
                                      scan->awaited_count + scan->wanted_records > 0)) {
        if (position != reader->chain.position && (deadline_ns == 0 || position < row->end_pos))
            deadline_ns = client_deadline(client_now_ns(), cut->patience_ns);
        position = reader->chain.position;
        if (rc != LEAT_OK && (!reader_is_for_later(rc) || client_is_late(deadline_ns))) {
            scan->error = rc == LEAT_EAGAIN ? LEAT_EDEADLINE : rc;
            break;
        }
        if (rc != LEAT_OK)
            client_pause(&pace);
        rc = leat_reader_next(reader, &record);
        if (rc == LEAT_OK && scan->wanted_records > 0) {
            LEAT_ASSERT(scan->visit);
            scan->wanted_records--;
            scan->error = scan->visit(scan->context, reader, &record);
        }
    }
    leat_reader_close(reader);
    return scan->error;
}

/* NULL: the frame is no DECIDE frame of a known vote. */
static struct cut_vote *vote_decided(const struct cut_log *log, const struct leat_frame *frame,
                                     const struct leat_decide_payload *decide)
{
    if (leat_frame_type(frame) != LEAT_FRAME_DECIDE || decide->verdict > LEAT_VERDICT_FORGET)
        return NULL;
    for (size_t i = 0; i < log->vote_count; i++) {
        if (log->votes[i].position == decide->position)
            return &log->votes[i];
    }
    return NULL;
}

/* ---- inside the cut ---- */

static int vote_add(struct cut_log *log, uint64_t position, const struct leat_part_head *head)
{
    const struct leat_participant *participants = (const void *)(head + 1);
    struct cut_vote *votes = realloc(log->votes, (log->vote_count + 1) * sizeof(*votes));
    if (!votes)
        return LEAT_ENOMEM;
    struct cut_vote *vote = &votes[log->vote_count++];
    log->votes = votes;
    *vote = (struct cut_vote){.name = head->name, .position = position, .count = head->count};
    for (unsigned i = 0; i < head->count; i++)
        vote->participants[i] = participants[i].log_id;
    return LEAT_OK;
}

static void observe_inside(void *context, uint64_t position, const struct leat_frame *frame,
                           const void *payload)
{
    struct scan *scan = context;
    const struct leat_part_head *head = payload;
    const struct leat_decide_payload *decide = payload;
    if (position >= scan->log->row.end_pos || scan->error != LEAT_OK)
        return;
    struct cut_vote *vote = vote_decided(scan->log, frame, decide);
    if (vote && decide->verdict == LEAT_VERDICT_COMMIT)
        vote->is_published = true;
    else if (vote)
        *vote = scan->log->votes[--scan->log->vote_count];
    else if (leat_frame_type(frame) == LEAT_FRAME_PREPARE && head->error == LEAT_OK)
        scan->error = vote_add(scan->log, position, head);
}

int cut_votes_read(const struct client_cut *cut, struct leat_client *client, struct cut_log *log)
{
    LEAT_ASSERT(log->has_row && log->vote_count == 0);
    if (log->row.parts_pos == UINT64_MAX)
        return LEAT_OK;
    int rc = cut_await(cut, client, log);
    if (rc == LEAT_OK)
        rc = scan_run(cut, client, &(struct scan){.log = log}, observe_inside);
    log->vote_count = rc == LEAT_OK ? log->vote_count : 0;
    return rc;
}

/* ---- behind it ---- */

static const struct cut_vote *vote_named(const struct cut_log *log,
                                         const struct leat_txn_name *name)
{
    for (size_t i = 0; i < log->vote_count; i++) {
        if (leat_txn_name_equal(&log->votes[i].name, name))
            return &log->votes[i];
    }
    return NULL;
}

/* A selected log that could not be read shows no vote. One that has published proves them all. */
static bool vote_is_in_cut(const struct client_cut *cut, const struct cut_vote *vote)
{
    bool have_all_voted = true, is_published = false;
    for (unsigned i = 0; i < vote->count; i++) {
        const struct cut_log *log = cut_find(cut, vote->participants[i]);
        const struct cut_vote *other = log ? vote_named(log, &vote->name) : NULL;
        have_all_voted &= other || (log && !log->is_selected);
        is_published |= other && other->is_published;
    }
    return have_all_voted || is_published;
}

static void observe_behind(void *context, uint64_t position, const struct leat_frame *frame,
                           const void *payload)
{
    struct scan *scan = context;
    const struct leat_decide_payload *decide = payload;
    struct cut_vote *vote =
        position >= scan->log->row.end_pos ? vote_decided(scan->log, frame, decide) : NULL;
    if (!vote || !vote->is_awaited)
        return;
    vote->is_awaited = false;
    scan->awaited_count--;
    scan->wanted_records = decide->verdict == LEAT_VERDICT_COMMIT ? decide->record_count : 0;
}

int cut_complete(const struct client_cut *cut, struct leat_client *client, struct cut_log *log,
                 cut_visit *visit, void *context)
{
    struct scan scan = {.log = log, .visit = visit, .context = context};
    for (size_t i = 0; i < log->vote_count; i++) {
        struct cut_vote *vote = &log->votes[i];
        vote->is_awaited = !vote->is_published && vote_is_in_cut(cut, vote);
        scan.awaited_count += vote->is_awaited;
    }
    return scan.awaited_count > 0 ? scan_run(cut, client, &scan, observe_behind) : LEAT_OK;
}
