/* SPDX-License-Identifier: Apache-2.0
 *
 * A log's vote on a part, and the appends that wait for undecided parts. See txn.h.
 */
#include <string.h>

#include "base/assert.h"
#include "base/scatter.h"
#include "commands.h"
#include "txn.h"

#define FENCE_RETRY_NS 50000000u /* a fence that waits is sent again within this time */

/* ---- what waits ---- */

/* A part waits only for its own client's earlier parts, and for rows that need no further vote. So
 * two transactions never wait for each other. Every other obstacle refuses the part (TX8). */
static bool part_waits(const struct node_log *log, uint32_t session, bool has_condition)
{
    const struct leat_parts *parts = log->tail.parts;
    uint64_t fence_ns = log->parts.fence_ns;
    /* A fence waits for all undecided rows, so prepare no new ones meanwhile (TX9). */
    if (fence_ns != 0 && log->env->now_ns - fence_ns < FENCE_RETRY_NS)
        return true;
    if (has_condition && log->env->now_ns < log->parts.unlocked_until_ns)
        return true;
    if (parts->undecided > 0 && (has_condition || parts->is_locked))
        return parts->undecided == parts->undecided_of[session - 1];
    return parts->count == LEAT_PARTS_MAX &&
           (parts->undecided < parts->count ||
            leat_parts_linked(parts, parts->oldest)->session == session);
}

/* TX10: size retention is a promise about the disk, so the log does not grow past it. */
static bool retention_is_held(struct node_log *log)
{
    if (log->parts.wanted_trim_pos != 0 &&
        (log->retention.bytes == 0 || log->parts.wanted_trim_pos <= log_trim_limit(log)))
        log->parts.wanted_trim_pos = 0;
    return log->parts.wanted_trim_pos != 0;
}

bool txn_delays(struct node_log *log, uint32_t session, const struct node_append *append)
{
    const struct leat_parts *parts = log->tail.parts;
    if (append->kind == LEAT_RING_CLOSE)
        return false;
    if ((log->parts.needs_room && parts->undecided > 0) || retention_is_held(log))
        return true;
    if (append->kind == LEAT_RING_PART)
        return part_waits(log, session, append->conditional);
    if (append->kind == LEAT_RING_FENCE) {
        log->parts.fence_ns = parts->undecided > 0 ? log->env->now_ns : 0;
        /* A fence waits until every prepared part is decided (TX9). */
        return parts->undecided > 0;
    }
    log->parts.append_waits |= parts->is_locked;
    log->parts.unlocked_until_ns = 0;
    /* An append waits for a conditional part, and for its own session's parts (TX8, TX9). */
    return parts->is_locked || parts->undecided_of[session - 1] > 0;
}

/* ---- the vote ---- */

/* A row that names a log which never exists could not be resolved. */
static bool part_names_known_logs(const struct node_log *log, const struct leat_part_view *view)
{
    for (unsigned i = 0; i < view->head.count; i++) {
        if (!access_was_created(log->table->catalogue->access, view->participants[i].log_id))
            return false;
    }
    return true;
}

/* A row can make the logs that it names commit bars, so its user must be able to append to them.
 * The leader does not know the user's groups, and assumes all. Returns 0, LEAT_EACCESS or
 * LEAT_EAGAIN. */
static int part_judge_access(const struct node_log *log, const struct leat_part_view *view)
{
    uint32_t uid = node_client_uid(&view->head.name.client);
    for (unsigned i = 0; uid != NODE_ADMIN_OPERATOR && i < view->head.count; i++) {
        struct leat_grant_set rights;
        unsigned verbs = 0;
        uint64_t version = 1; /* odd, so never the table's */
        bool is_known = false;
        if (access_read(log->table->catalogue->access, view->participants[i].log_id, &version,
                        &rights, &is_known) != ACCESS_NEW)
            return LEAT_EAGAIN;
        for (const struct leat_access *part = rights.parts; part < rights.parts + rights.count;
             part++)
            verbs |= leat_access_verbs(part, uid, part->ids, LEAT_GRANTS_MAX);
        if (is_known && !(verbs & LEAT_ACCESS_APPEND))
            return LEAT_EACCESS;
    }
    return LEAT_OK;
}

static void part_judge(const struct node_log *log, const struct node_append *append,
                       struct leat_part_view *view)
{
    const struct leat_parts *parts = log->tail.parts;
    struct leat_part_head *head = &view->head;
    const struct leat_participant *own = &view->participants[head->self];
    head->detail = 0;
    if (parts->is_closed || own->log_id != log->id) {
        /* A log that is closed for deletion refuses all parts (TX11). */
        head->error = LEAT_ENOLOG;
    } else if (log->service_flag != 0) {
        /* A service's logs take no parts of transactions (SV12). */
        head->error = LEAT_EPERM;
    } else if (append->writer_epoch < log->tail.fence_epoch) {
        head->error = LEAT_EFENCEDOUT;
        head->detail = log->tail.fence_epoch;
    } else if (append->conditional && append->condition < log->chain.next_offset) {
        head->error = LEAT_ECONDITION; /* whatever is undecided */
        head->detail = log->chain.next_offset;
    } else if (parts->is_locked || (append->conditional && parts->undecided > 0) ||
               parts->count == LEAT_PARTS_MAX || leat_parts_find(parts, &head->name) ||
               leat_parts_bar(parts, &head->name, own->began_pos)) {
        /* Refuse a part that conflicts with a condition, or was declared absent (TX3, TX8). */
        head->error = LEAT_ECONFLICT;
    } else {
        bool holds = !append->conditional || append->condition == log->chain.next_offset;
        head->error = holds ? LEAT_OK : LEAT_ECONDITION;
        head->detail = holds ? 0 : log->chain.next_offset;
    }
}

/* Lays the part as it was parsed, whatever the client has written since. */
static void part_lay(uint8_t *to, const struct node_append *append,
                     const struct leat_part_view *view)
{
    uint64_t at = leat_part_items_at(view->head.count);
    memcpy(to, &view->head, sizeof(view->head));
    memcpy(to + sizeof(view->head), view->participants, at - sizeof(view->head));
    for (uint32_t i = 0; i < view->head.record_count; i++) {
        const struct leat_part_item *item = &view->items[i];
        uint64_t end = at + leat_part_item_extent(item->payload_bytes);
        memset(to + end - 8, 0, 8);
        memcpy(to + at, item, sizeof(*item));
        leat_payload_copy(append->payload, append->scatter, at + sizeof(*item),
                          to + at + sizeof(*item), item->payload_bytes);
        at = end;
    }
}

int txn_prepare(struct txn_table *txns, struct node_log *log, uint32_t session,
                const struct node_append *append)
{
    struct leat_part_view view;
    struct leat_part_head *head = &view.head;
    int rc = log_part_parse(log, append, &view);
    if (rc != LEAT_OK)
        return rc;
    if (!log_serves(log) || !part_names_known_logs(log, &view))
        return LEAT_EAGAIN; /* this node's catalogue is behind */
    (void)votes_of(log);    /* before there is a new row */
    *head = (struct leat_part_head){
        .name = {leat_sessions_row(log->tail.sessions, session)->client, head->name.number},
        .record_count = head->record_count,
        .count = head->count,
        .self = head->self};
    rc = part_judge_access(log, &view);
    if (rc == LEAT_EAGAIN)
        return rc;
    part_judge(log, append, &view);
    if (rc != LEAT_OK && head->error == LEAT_OK)
        head->error = LEAT_ECONFLICT; /* this node may lack a new grant, so a retry can succeed */
    uint32_t bytes = append->payload_bytes;
    if (head->error == LEAT_OK) {
        /* Neither a locked log nor a closed one prepares a part (TX8, TX11). */
        LEAT_ASSERT(!log->tail.parts->is_closed && !log->tail.parts->is_locked);
        LEAT_ASSERT(log->tail.parts->count < LEAT_PARTS_MAX);
        head->slot = (uint16_t)leat_parts_free_slot(log->tail.parts);
        head->flags = append->conditional ? LEAT_PART_LOCKS : 0;
    } else {
        head->record_count = 0;
        bytes = leat_part_items_at(head->count);
    }
    rc = log_make_room(log, LEAT_FRAME_PREPARE, leat_batch_frame_extent(bytes), 0);
    if (rc != LEAT_OK)
        return rc;
    uint8_t *payload = log_at(log, log->chain.position) + LEAT_FRAME_HEADER_BYTES;
    node_arena_horizon(&log->arena, log->chain.position + leat_batch_frame_extent(bytes));
    part_lay(payload, append, &view);
    log_seal(log, LEAT_FRAME_PREPARE, session, append->sequence, payload, bytes);
    log->durable_wanted = log->chain.position;
    if (head->error == LEAT_OK)
        votes_begin(txns, log, leat_parts_at(log->tail.parts, head->slot));
    return LEAT_OK;
}
