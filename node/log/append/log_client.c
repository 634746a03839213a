/* SPDX-License-Identifier: Apache-2.0
 *
 * What clients want appended to a log that is led here: judged, and laid into frames. Worker's
 * thread. Tests: tests/system/, tests/sim/.
 */
#include "base/assert.h"
#include "base/layout/compressed.h"
#include "log_pack.h"
#include "log_service.h"
#include "logs.h"

/* The worker's copy of the node table follows only with the probes, so this reads worker 0's. */
bool log_has_level(const struct node_log *log, uint32_t level)
{
    const struct node_directory *directory = &log->table->catalogue->access->nodes.directory;
    return __atomic_load_n(&directory->feature_level, __ATOMIC_RELAXED) >= level;
}

static uint32_t append_flags(const struct node_append *append)
{
    if (!append->keyed)
        return 0;
    return LEAT_FRAME_FLAG_KEYED |
           (append->traits & LEAT_RING_PROVISIONAL ? LEAT_FRAME_FLAG_PROVISIONAL : 0u);
}

static bool is_run(const struct node_log *log, const struct node_append *append)
{
    return log->service_flag != 0 && (append->traits & LEAT_RING_COMPRESSED);
}

__attribute__((noinline)) static int log_append_scattered(struct node_log *log, uint32_t flags,
                                                          uint32_t session,
                                                          const struct node_append *append)
{
    uint32_t bytes = append->payload_bytes;
    LEAT_ASSERT(bytes <= log->shape.entry_bytes_max); /* see forward_take() */
    int rc = log_make_room(log, LEAT_FRAME_RECORD, leat_batch_frame_extent(bytes), 0);
    if (rc != LEAT_OK)
        return rc;
    uint8_t *payload = log_at(log, log->chain.position) + LEAT_FRAME_HEADER_BYTES;
    node_arena_horizon(&log->arena, log->chain.position + leat_batch_frame_extent(bytes));
    leat_payload_copy(append->payload, append->scatter, 0, payload, bytes);
    if (is_run(log, append) && append->kind != LEAT_RING_RESTORED)
        log_service_stamp_run(log, session, payload, bytes);
    else if (log_service_stamps(log, append))
        log_service_stamp(log, session, payload, bytes, 1);
    uint32_t more = 0;
    if (append->traits & LEAT_RING_COMPRESSED) {
        more = leat_compressed_count(payload, bytes) - 1; /* CB2 */
        flags |= LEAT_FRAME_COMPRESSED(more);
    }
    log_seal(log, LEAT_FRAME_RECORD | flags, session, append->sequence, payload, bytes);
    log_count_appends(log, 1 + more, bytes);
    log->durable_wanted = log->chain.position;
    return LEAT_OK;
}

static int log_append_record(struct node_log *log, uint32_t flags, uint32_t session,
                             const struct node_append *append)
{
    if (append->scatter || (append->traits & LEAT_RING_COMPRESSED) ||
        log_service_stamps(log, append))
        return log_append_scattered(log, flags, session, append);
    return log_append(log, LEAT_FRAME_RECORD | flags, session, append->sequence, append->payload,
                      append->payload_bytes);
}

/* In one go and in one segment, so that what is published ends at the batch's end (ADR 0030). */
static int log_append_batch(struct node_log *log, uint32_t flags, uint32_t session,
                            const struct node_append *append)
{
    uint32_t lengths[LEAT_BATCH_RECORDS_MAX], count;
    uint64_t frames_bytes;
    int rc = log_batch_parse(log, append, lengths, &count, &frames_bytes);
    /* room for a TERM frame behind it: or a frame before the last would take the segment's rest */
    if (rc == LEAT_OK)
        rc = log_make_room(log, LEAT_FRAME_RECORD, frames_bytes, LEAT_TERM_FRAME_BYTES);
    if (rc != LEAT_OK)
        return rc;
    uint64_t begin = log->chain.position;
    struct leat_pack pack = {
        .payload = append->payload, .scatter = append->scatter, .lengths = lengths, .count = count};
    log_seal_pack(log, flags, session, append->sequence, &pack);
    LEAT_ASSERT(!leat_chain_in_batch(&log->chain));
    LEAT_ASSERT(leat_segment_base(&log->shape, begin) ==
                leat_segment_base(&log->shape, log->chain.position - 1));
    log->durable_wanted = log->chain.position;
    return LEAT_OK;
}

/* Appends that lie side by side in a client's ring, as one frame. Laid where they stay. */
static int log_append_several(struct node_log *log, uint32_t session,
                              const struct node_append *append)
{
    uint64_t frame_bytes = leat_batch_frame_extent(append->payload_bytes);
    int rc = log_make_room(log, LEAT_FRAME_RECORD, frame_bytes, 0);
    if (rc != LEAT_OK)
        return rc;
    uint8_t *payload = log_at(log, log->chain.position) + LEAT_FRAME_HEADER_BYTES;
    node_arena_horizon(&log->arena, log->chain.position + frame_bytes); /* before it is written */
    uint32_t laid = leat_records_lay(payload, append->parts, append->records);
    LEAT_ASSERT(laid == append->payload_bytes);
    if (log_service_stamps(log, append))
        log_service_stamp(log, session, payload, laid, append->records);
    log_seal(log, LEAT_FRAME_RECORD | append_flags(append) | LEAT_FRAME_MORE(append->records - 1),
             session, append->sequence, payload, append->payload_bytes);
    log_count_appends(log, append->records, leat_records_sum(payload, append->records));
    log->durable_wanted = log->chain.position;
    return LEAT_OK;
}

/* KF1. An owned append is a writer without an epoch, so any fence refuses its records. */
static struct leat_refused_payload owner_judge(const struct node_log *log,
                                               const struct node_append *append)
{
    uint64_t epoch = log->tail.owner_epoch;
    bool claims = append->kind == LEAT_RING_OWN;
    if (claims ? append->writer_epoch <= epoch : append->writer_epoch != epoch)
        return (struct leat_refused_payload){.error = LEAT_EDISOWNED, .detail = epoch};
    if (log->tail.fence_epoch != 0 && !claims && !(append->traits & LEAT_RING_MARKERS))
        return (struct leat_refused_payload){.error = LEAT_EFENCEDOUT,
                                             .detail = log->tail.fence_epoch};
    return (struct leat_refused_payload){.error = LEAT_OK};
}

static bool chain_holds(const struct node_log *log, uint32_t session, uint64_t condition)
{
    const struct leat_session_row *row = leat_sessions_row(log->tail.sessions, session);
    return condition == (log->chain.next_offset | LEAT_RING_CHAINED) &&
           row->last_error == LEAT_OK && row->last_offset + 1 == log->chain.next_offset;
}

/* Judged against the log's end, so the answer is the log's: it stands when its frame commits. */
static struct leat_refused_payload log_judge(const struct node_log *log, uint32_t session,
                                             const struct node_append *append)
{
    if (append->traits & LEAT_RING_OWNED)
        return owner_judge(log, append);
    bool fenced = append->kind == LEAT_RING_FENCE ? append->writer_epoch <= log->tail.fence_epoch
                                                  : append->writer_epoch < log->tail.fence_epoch;
    if (fenced)
        return (struct leat_refused_payload){.error = LEAT_EFENCEDOUT,
                                             .detail = log->tail.fence_epoch};
    if (append->conditional && append->condition != log->chain.next_offset &&
        !chain_holds(log, session, append->condition))
        return (struct leat_refused_payload){.error = LEAT_ECONDITION,
                                             .detail = log->chain.next_offset};
    return (struct leat_refused_payload){.error = LEAT_OK};
}

int log_recorded_error(const struct node_log *log, const struct leat_session_row *row,
                       const struct node_append *append)
{
    LEAT_ASSERT(append->sequence <= row->last_sequence);
    bool is_owned = (append->traits & LEAT_RING_OWNED) != 0;
    if (append->sequence == row->last_sequence && is_owned && row->last_error == LEAT_ECONDITION)
        return LEAT_EDISOWNED; /* see leat_sessions_apply(); it cannot have a condition */
    if (append->sequence == row->last_sequence)
        return row->last_error;
    if (is_owned)
        return LEAT_ECLOSED;
    bool may_be_refused = append->conditional || append->kind == LEAT_RING_FENCE ||
                          append->kind == LEAT_RING_PART || leat_ring_kind_restores(append->kind) ||
                          append->writer_epoch < log->committed.fence_epoch;
    /* SV12. Without a run's payload, clients_end() completes the answer. */
    if (append->payload && log_service_refuses_run(log, append))
        return LEAT_EPERM;
    may_be_refused |= log->service_flag != 0 && (log->service_flag != LEAT_LABEL_COMMANDS ||
                                                 (append->traits & ~LEAT_RING_COMPRESSED));
    return may_be_refused ? LEAT_ECLOSED : LEAT_EUNKNOWN;
}

/* ---- restoring a backup ---- */

/* A restore is a writer without an epoch. It passes a fence only while all other writers wait. */
static struct leat_refused_payload restore_judge(const struct node_log *log,
                                                 const struct node_append *append)
{
    uint64_t next_offset = log->chain.next_offset;
    /* The commands of a batch would get the restorer's user. */
    if (log->service_flag != 0 && append->kind == LEAT_RING_RESTORED_BATCH)
        return (struct leat_refused_payload){.error = LEAT_EPERM};
    int rc = is_run(log, append) ? log_service_validate_run(log, append) : LEAT_OK;
    if (rc != LEAT_OK)
        return (struct leat_refused_payload){.error = rc};
    if (log->tail.fence_epoch != 0 && !log_is_being_restored(log))
        return (struct leat_refused_payload){.error = LEAT_EFENCEDOUT,
                                             .detail = log->tail.fence_epoch};
    if (append->kind == LEAT_RING_ORIGIN ? next_offset != 0
                                         : append->writer_epoch != (uint32_t)next_offset)
        return (struct leat_refused_payload){.error = LEAT_ECONDITION, .detail = next_offset};
    return (struct leat_refused_payload){.error = LEAT_OK};
}

static int restore_origin(struct node_log *log, uint32_t session, const struct node_append *append)
{
    int rc = log_make_room(log, LEAT_FRAME_ORIGIN, LEAT_FRAME_HEADER_BYTES, 0);
    if (rc != LEAT_OK)
        return rc;
    log->chain.next_offset = append->condition;
    log_seal(log, LEAT_FRAME_ORIGIN, session, append->sequence, "", 0);
    log->durable_wanted = log->chain.position;
    return LEAT_OK;
}

static int restore_append(struct node_log *log, uint32_t session, const struct node_append *append)
{
    struct leat_refused_payload refused = restore_judge(log, append);
    uint64_t stamp_ns = log->env->stamp_ns;
    int rc;
    if (refused.error == LEAT_EAGAIN)
        return LEAT_EAGAIN;
    LEAT_ASSERT(append->records <= 1 || refused.error == LEAT_OK); /* see client_join() */
    /* A refusal must not move the log's time past the records that are still to be restored. */
    log->env->stamp_ns =
        append->kind != LEAT_RING_ORIGIN && refused.error == LEAT_OK ? append->condition : 0;
    log->env->stamp_is_old = false;
    if (refused.error != LEAT_OK)
        rc = log_append(log, LEAT_FRAME_REFUSED, session, append->sequence, &refused,
                        sizeof(refused));
    else if (append->kind == LEAT_RING_ORIGIN)
        rc = restore_origin(log, session, append);
    else if (append->kind == LEAT_RING_RESTORED_BATCH)
        rc = log_append_batch(log, append_flags(append), session, append);
    else if (append->records > 1)
        rc = log_append_several(log, session, append);
    else
        rc = log_append_record(log, append_flags(append), session, append);
    log->env->stamp_ns = stamp_ns;
    log->env->stamp_is_old = true;
    return rc;
}

int log_append_client(struct node_log *log, uint32_t session, const struct node_append *append)
{
    if (!log_serves(log))
        return LEAT_EAGAIN;
    if (leat_ring_kind_restores(append->kind))
        return restore_append(log, session, append);
    int rc = log->service_flag != 0 ? log_service_admit(log, session, append) : LOG_SERVICE_ADMITS;
    if (rc != LOG_SERVICE_ADMITS)
        return rc;
    struct leat_refused_payload refused = log_judge(log, session, append);
    LEAT_ASSERT(append->records <= 1 || refused.error == LEAT_OK); /* see client_join() */
    uint32_t flags =
        append_flags(append) | (append->conditional ? LEAT_FRAME_FLAG_CONDITIONAL : 0u);
    if (refused.error != LEAT_OK)
        return log_append(log, LEAT_FRAME_REFUSED, session, append->sequence, &refused,
                          sizeof(refused));
    if (append->records > 1)
        return log_append_several(log, session, append);
    if (append->kind == LEAT_RING_BATCH)
        return log_append_batch(log, flags, session, append);
    if (append->kind == LEAT_RING_FENCE) {
        struct leat_fence_payload fence = {.epoch = append->writer_epoch};
        return log_append(log, LEAT_FRAME_FENCE, session, append->sequence, &fence, sizeof(fence));
    }
    if (append->kind == LEAT_RING_OWN) {
        struct leat_refused_payload claim = {.detail = append->writer_epoch};
        return log_append(log, LEAT_FRAME_REFUSED, session, append->sequence, &claim,
                          sizeof(claim));
    }
    return log_append_record(log, flags, session, append);
}
