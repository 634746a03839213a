/* SPDX-License-Identifier: Apache-2.0
 *
 * See tier_private.h. Every step can be repeated, by this keeper or by another one at the same
 * time.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/crc.h"
#include "base/layout/segment_check.h"
#include "tier/tier_private.h"

#define PUTS_MAX   3u  /* of one segment in one call */
#define AGES_MAX   64u /* segments that one call trims by age */
#define CHECKS_MAX 64u /* objects of one log that one call checks */
#define HEAD_NS    (2000 * CLIENT_MS)

#define REPORTED 1 /* beside the errors: a failure that has had its warning */

static struct tier_memo *memo_of(const struct tier_log *log)
{
    struct tier_memo *memo = &log->tier->memos[log->id % TIER_MEMOS];
    if (memo->log_id != log->id || memo->history != log->label.history ||
        memo->epoch != tier_epoch(log->tier))
        *memo = (struct tier_memo){
            .log_id = log->id, .history = log->label.history, .epoch = tier_epoch(log->tier)};
    return memo;
}

static bool buffer_reserve(struct leat_tier *tier, uint64_t bytes)
{
    if (tier->buffer_bytes < bytes) {
        free(tier->buffer);
        tier->buffer = malloc(bytes);
        tier->buffer_bytes = tier->buffer ? bytes : 0;
    }
    return tier->buffer != NULL;
}

void tier_buffer_free(struct leat_tier *tier)
{
    free(tier->buffer);
    tier->buffer = NULL;
    tier->buffer_bytes = 0;
}

/* ---- segments ---- */

/* Reads the first `bytes` into the buffer. LEAT_EAGAIN: the node cannot give them now. */
static int segment_read(const struct tier_log *log, uint64_t base_pos, uint64_t bytes,
                        uint32_t purpose)
{
    struct leat_control_request request = client_request(LEAT_CONTROL_SEGMENT, log->id);
    struct client_reply reply;
    request.position = base_pos;
    request.node_id = purpose;
    int rc = client_logs_ask(log->tier->socket, &request, NULL, CLIENT_ATTACH_NS, &reply);
    if (rc != LEAT_OK)
        return rc == LEAT_EVERIFYING || rc == LEAT_ETRIMMED ? LEAT_EAGAIN : rc;
    if (purpose != LEAT_CONTROL_HEAD && reply.head.offset != 0 &&
        reply.head.offset < base_pos + bytes)
        rc = LEAT_EAGAIN; /* it is not sealed yet */
    else if (!buffer_reserve(log->tier, bytes))
        rc = LEAT_ENOMEM;
    else if (pread(reply.descriptors[0], log->tier->buffer, bytes, 0) != (ssize_t)bytes)
        rc = LEAT_ECORRUPT;
    client_reply_close(&reply);
    return rc;
}

/* The CRC of a segment's last frame stands for the whole log up to there (F1). */
static bool segment_verify(const struct tier_log *log, uint64_t base_pos, const uint8_t *bytes,
                           uint32_t *ret_crc)
{
    const struct leat_tier_state *state = &log->state;
    struct leat_segment_check check = {.shape = state->shape,
                                       .bytes = bytes,
                                       .base_pos = base_pos,
                                       .end_pos = base_pos + state->shape.segment_bytes};
    bool holds = leat_segment_check_to(&check, check.end_pos);
    *ret_crc = check.chain.crc;
    return holds;
}

/* Reads a whole segment into the buffer, and verifies it. */
static int segment_load(const struct tier_log *log, uint64_t base_pos, uint32_t *ret_crc)
{
    int rc = segment_read(log, base_pos, log->state.shape.segment_bytes, 0);
    if (rc == LEAT_OK && !segment_verify(log, base_pos, log->tier->buffer, ret_crc))
        rc = LEAT_ECORRUPT;
    if (rc == LEAT_ECORRUPT) /* the node has it repaired */
        (void)segment_read(log, base_pos, 0, LEAT_CONTROL_DOUBT);
    return rc;
}

static int sink_compare(void *target, uint64_t offset, const void *bytes, size_t length)
{
    return memcmp((const uint8_t *)target + offset, bytes, length) == 0 ? LEAT_OK : LEAT_ECORRUPT;
}

static int sink_copy(void *target, uint64_t offset, const void *bytes, size_t length)
{
    memcpy((uint8_t *)target + offset, bytes, length);
    return LEAT_OK;
}

/* Downloads an object. LEAT_ECORRUPT: it is no segment of this log at this position. */
static int object_verify(const struct tier_log *log, const char *name, uint64_t base_pos,
                         uint32_t *ret_crc)
{
    const struct leat_store *store = &log->tier->store;
    uint8_t *bytes = malloc(log->state.shape.segment_bytes);
    int rc =
        bytes ? store->get(store->context, name, log->state.shape.segment_bytes, sink_copy, bytes)
              : LEAT_ENOMEM;
    if (rc == LEAT_OK && !segment_verify(log, base_pos, bytes, ret_crc))
        rc = LEAT_ECORRUPT;
    free(bytes);
    return rc;
}

/* TS1: returns LEAT_OK only after it has read the segment back. It replaces only an object that is
 * no valid segment. LEAT_EDIVERGED: the object is a valid segment with other records. */
static int object_store(const struct tier_log *log, const char *name, uint64_t base_pos,
                        uint32_t crc)
{
    const struct leat_store *store = &log->tier->store;
    uint64_t bytes = log->state.shape.segment_bytes;
    LEAT_ASSERT(log->tier->buffer && log->tier->buffer_bytes >= bytes); /* it holds the segment */
    for (unsigned puts = 0;; puts++) {
        uint32_t stored_crc = crc;
        int rc = store->get(store->context, name, bytes, sink_compare, log->tier->buffer);
        if (rc == LEAT_ECORRUPT)
            rc = object_verify(log, name, base_pos, &stored_crc);
        if (rc == LEAT_OK)
            return stored_crc == crc ? LEAT_OK : LEAT_EDIVERGED;
        if (rc != LEAT_ENOTFOUND && rc != LEAT_ECORRUPT)
            return rc;
        if (puts == PUTS_MAX) {
            tier_warn(log->tier, "%s does not read back as it was written", name);
            return LEAT_EIO;
        }
        rc = store->put(store->context, name, log->tier->buffer, bytes, rc == LEAT_ECORRUPT);
        if (rc != LEAT_OK && rc != LEAT_EEXISTS)
            return rc;
    }
}

/* The notes come before the objects, so that no object is without an owner. */
static int claims_put(const struct tier_log *log)
{
    struct tier_note notes[LEAT_TIER_RANGES + 1];
    struct tier_memo *memo = memo_of(log);
    int rc = LEAT_OK;
    for (unsigned i = tier_claims(log, notes); i-- > 0 && rc == LEAT_OK && !memo->is_noted;)
        rc = tier_note_put(log->tier, &notes[i]);
    memo->is_noted = rc == LEAT_OK;
    return rc;
}

/* CT4: the data directories were rolled back, and no node has noticed. */
static int history_leave(const struct tier_log *log, const char *name)
{
    tier_warn(log->tier,
              "%s holds other records than log %" PRIu32 ": the log gets a new history id", name,
              log->id);
    int rc =
        tier_note_put(log->tier, &(struct tier_note){log->label.uuid, log->id, log->label.history,
                                                     log->state.upload_pos, tier_epoch(log->tier)});
    if (rc == LEAT_OK)
        rc = leat_log_new_history(log->tier->socket, log->id, NULL, 0);
    return rc == LEAT_OK ? LEAT_EAGAIN : rc;
}

static int segment_store(const struct tier_log *log)
{
    char name[TIER_NAME_BYTES];
    uint64_t base_pos = log->state.upload_pos;
    uint32_t crc = 0;
    LEAT_ASSERT(base_pos < log->state.active_pos); /* only a sealed segment is stored */
    int rc = segment_load(log, base_pos, &crc);
    if (rc == LEAT_OK)
        rc = claims_put(log);
    (void)tier_object_name(log->tier, &log->label.uuid, log->label.history, base_pos, name);
    if (rc == LEAT_OK)
        rc = object_store(log, name, base_pos, crc);
    return rc == LEAT_EDIVERGED ? history_leave(log, name) : rc;
}

/* TS2: a full disk has dropped the file for a TIER frame that was then lost. The object is there.
 */
static int segment_adopt(const struct tier_log *log, uint64_t *io_history)
{
    const struct leat_tier_payload *stored = &log->state.tier;
    char name[TIER_NAME_BYTES];
    uint32_t crc;
    (void)tier_object_name(log->tier, &log->label.uuid, *io_history, log->state.upload_pos, name);
    int rc = object_verify(log, name, log->state.upload_pos, &crc);
    if (rc != LEAT_ENOTFOUND || stored->range_count == 0)
        return rc;
    *io_history = stored->ranges[stored->range_count - 1].history;
    (void)tier_object_name(log->tier, &log->label.uuid, *io_history, log->state.upload_pos, name);
    return object_verify(log, name, log->state.upload_pos, &crc);
}

static int log_upload(struct tier_log *log)
{
    struct leat_tier_request stored = {.operation = LEAT_TIER_STORED,
                                       .position = log->state.upload_pos,
                                       .value = log->label.history};
    if (stored.position >= log->state.active_pos)
        return LEAT_OK;
    int rc = memo_of(log)->stored_pos == stored.position ? LEAT_OK : tier_store_check(log);
    if (rc == LEAT_ENOTFOUND)
        return REPORTED;
    if (rc == LEAT_OK)
        rc = stored.position < log->state.files_pos ? segment_adopt(log, &stored.value)
                                                    : segment_store(log);
    if (rc == LEAT_OK)
        rc = tier_ask(log, stored);
    if (rc != LEAT_OK)
        return rc;
    memo_of(log)->stored_pos = stored.position + log->state.shape.segment_bytes;
    log->tier->report.segments++;
    log->tier->report.bytes += log->state.shape.segment_bytes;
    return LEAT_OK;
}

/* ---- the last copy ---- */

/* The node fetches a segment that it lacks from another replica. If no copy can be had, the object
 * must prove itself by its checksums. */
int tier_object_check(const struct tier_log *log, uint64_t history, uint64_t base_pos)
{
    const struct leat_store *store = &log->tier->store;
    char name[TIER_NAME_BYTES];
    uint32_t crc = 0;
    (void)tier_object_name(log->tier, &log->label.uuid, history, base_pos, name);
    int loaded = segment_load(log, base_pos, &crc);
    int rc = loaded == LEAT_OK ? store->get(store->context, name, log->state.shape.segment_bytes,
                                            sink_compare, log->tier->buffer)
                               : object_verify(log, name, base_pos, &crc);
    if (rc != LEAT_ENOTFOUND && rc != LEAT_ECORRUPT)
        return rc;
    rc = loaded == LEAT_OK ? tier_store_check(log) : loaded;
    if (rc != LEAT_OK)
        return rc;
    tier_warn(log->tier, "log %" PRIu32 ": %s is lost or damaged, and is repaired from a replica",
              log->id, name);
    return object_store(log, name, base_pos, crc);
}

static bool is_failure(int rc)
{
    return rc != LEAT_OK && rc != LEAT_EAGAIN && rc != LEAT_ENOTLEADER && rc != LEAT_ENOLOG;
}

/* Reads each object back before the replicas may drop their copies of its segment (TS5). */
static int log_check(struct tier_log *log)
{
    int rc = LEAT_OK;
    for (unsigned i = 0; i < CHECKS_MAX && rc == LEAT_OK && log->state.check_history != 0; i++) {
        rc = tier_object_check(log, log->state.check_history, log->state.check_pos);
        if (rc == LEAT_OK)
            rc = tier_ask(log, (struct leat_tier_request){.operation = LEAT_TIER_CHECKED,
                                                          .position = log->state.check_pos});
    }
    if (!is_failure(rc) || rc == LEAT_EIO)
        return rc;
    if (rc != LEAT_ENOTFOUND)
        tier_warn(log->tier,
                  "log %" PRIu32 ": the replicas keep the segments from position %" PRIu64
                  " on, because the object of that one cannot be verified: %s",
                  log->id, log->state.check_pos,
                  rc == LEAT_EDIVERGED ? "it holds other records; delete it" : leat_error_text(rc));
    return REPORTED;
}

/* The checks come first, so that a segment beyond the local size needs none after its upload. */
static int log_store(struct tier_log *log)
{
    int checked = log_check(log);
    int rc = checked == LEAT_EIO ? checked : log_upload(log);
    return is_failure(rc) ? rc : checked;
}

/* ---- age ---- */

/* The BASE frame that follows a segment has that segment's last time. */
static int base_read(const struct tier_log *log, uint64_t base_pos, struct leat_chain *ret_chain)
{
    uint64_t deadline_ns = client_now_ns() + HEAD_NS;
    int rc;
    while ((rc = segment_read(log, base_pos, LEAT_SEGMENT_HEAD_BYTES, LEAT_CONTROL_HEAD)) ==
               LEAT_EAGAIN &&
           !client_is_late(deadline_ns))
        client_sleep(5 * CLIENT_MS);
    return rc != LEAT_OK ? rc
                         : leat_chain_at_base(&log->state.shape, base_pos, log->tier->buffer,
                                              LEAT_SEGMENT_HEAD_BYTES, ret_chain);
}

static int log_age(struct tier_log *log)
{
    struct leat_chain *aged = &memo_of(log)->aged;
    int rc = LEAT_OK;
    for (unsigned i = 0; i < AGES_MAX && rc == LEAT_OK && log->state.aged_pos != 0; i++) {
        uint64_t base_pos = log->state.aged_pos;
        if (aged->position != base_pos)
            rc = base_read(log, base_pos, aged);
        if (rc == LEAT_ECORRUPT) { /* a lost object has no age, so the next one decides */
            *aged = (struct leat_chain){
                .position = base_pos, .next_offset = UINT64_MAX, .last_time_ns = UINT64_MAX};
            rc = LEAT_OK;
        }
        if (rc == LEAT_OK)
            rc = tier_ask(log, (struct leat_tier_request){.operation = LEAT_TIER_AGED,
                                                          .position = base_pos,
                                                          .value = aged->next_offset,
                                                          .time_ns = aged->last_time_ns});
        if (log->state.aged_pos == base_pos)
            break;
    }
    return rc;
}

/* ---- a round ---- */

static void log_count(const struct tier_log *log, int rc)
{
    const struct leat_tier_state *state = &log->state;
    struct leat_tier_report *report = &log->tier->report;
    uint64_t backlog_bytes =
        state->upload_pos < state->active_pos ? state->active_pos - state->upload_pos : 0;
    report->logs++;
    report->logs_digest += leat_crc32c((uint32_t)log->tier->incarnation, &log->id, sizeof(log->id));
    report->backlog_bytes += backlog_bytes;

    if (!is_failure(rc))
        return;
    report->failed_logs++;
    if (rc != LEAT_EIO && rc != REPORTED)
        tier_warn(log->tier, "log %" PRIu32 ": cannot store the segment at %" PRIu64 ": %s",
                  log->id, state->upload_pos,
                  rc == LEAT_EBUDGET
                      ? "the stored segments have 16 history ids already: trim the oldest"
                      : leat_error_text(rc));
}

/* Once the store has failed, the other logs are only counted. The next round begins with them. */
static int logs_upload(struct leat_tier *tier, uint32_t share, uint32_t shares)
{
    const struct client_catalogue *catalogue = &tier->catalogue;
    int store_error = LEAT_OK;
    for (uint32_t i = 0, first = tier->turn; i < catalogue->count; i++) {
        uint32_t row = (first + i) % catalogue->count;
        struct tier_log log;
        if (!(catalogue->rows[row].flags & LEAT_ROW_TIERED) ||
            catalogue->rows[row].log_id % shares != share)
            continue;
        int rc = tier_log_open(tier, row, &log);
        if (rc == LEAT_ENOTLEADER)
            continue;
        if (rc != LEAT_OK)
            return rc;
        if (store_error == LEAT_OK && (rc = log_store(&log)) != LEAT_EIO)
            (void)log_age(&log);
        if (rc == LEAT_EIO) {
            store_error = rc;
            tier->turn = row + 1;
        }
        log_count(&log, rc);
    }
    return store_error;
}

int leat_tier_upload(struct leat_tier *tier, uint32_t share, uint32_t shares,
                     struct leat_tier_report *report)
{
    struct tier_log first;
    int rc = share < shares ? tier_begin(tier, &first) : LEAT_EINVAL;
    if (rc == LEAT_OK &&
        tier->synced_incarnation !=
            tier->incarnation) /* a recovery's history ids come with its first commits */
        rc = leat_logs_sync(tier->socket);
    if (rc == LEAT_OK) {
        tier->synced_incarnation = tier->incarnation;
        rc = tier_catalogue_refresh(tier);
    }
    if (rc == LEAT_OK)
        rc = logs_upload(tier, share, shares);
    if (tier->report.segments == 0)
        tier_buffer_free(tier);
    return tier_end(tier, report, rc);
}
