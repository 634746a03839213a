/* SPDX-License-Identifier: Apache-2.0
 *
 * See log_service.h.
 */
#include "log_service.h"

#include "base/assert.h"
#include "base/compare.h"
#include "base/layout/compressed.h"
#include "base/local/copied.h"
#include "base/layout/run.h"
#include "base/scatter.h"
#include "commands.h"
#include "logs.h"

#define TAG_BY_OWNER 1u

struct reserved_header {
    struct leat_keyed_header lengths;
    char name[4];
};

/* struct tagged of service/machine/record.h */
struct tagged {
    struct leat_keyed_prefix prefix;
    struct reserved_header header;
    uint8_t kind, flags;
    int16_t error;
    uint32_t user;
    uint64_t session, number;
};
_Static_assert(sizeof(struct tagged) == 48, "a stored format");

#define TAG_AT         offsetof(struct tagged, kind)
#define DEADLINE_BYTES 8u /* may follow the tag in service format 2 */

static const struct tagged form = {.prefix = {.value_at = sizeof(form), .header_count = 1},
                                   .header = {{4, sizeof(form) - TAG_AT}, {'l', 'e', 'a', 't'}}};
static const struct tagged form_with_deadline = {
    .prefix = {.value_at = sizeof(form) + DEADLINE_BYTES, .header_count = 1},
    .header = {{4, sizeof(form) + DEADLINE_BYTES - TAG_AT}, {'l', 'e', 'a', 't'}}};

static bool has_form(const uint8_t *record, uint32_t length, const struct tagged *expected)
{
    return length >= expected->prefix.value_at && memcmp(record, expected, TAG_AT) == 0;
}

static uint32_t uid_of(const struct node_log *log, uint32_t session)
{
    return node_client_uid(&leat_sessions_row(log->tail.sessions, session)->client);
}

/* log_service_admit() has brought the rights up to date. */
static bool administers(const struct node_log *log, uint32_t uid)
{
    return uid == NODE_ADMIN_OPERATOR ||
           (leat_grant_set_verbs(&log->access.rights, uid, NULL, 0) & LEAT_ACCESS_ADMIN);
}

/* ---- stamping records with their user, and with whether that is the owner (SV7, SV10) ---- */

void log_service_stamp(const struct node_log *log, uint32_t session, uint8_t *payload,
                       uint32_t payload_bytes, uint32_t count)
{
    uint32_t uid = uid_of(log, session);
    const uint32_t user = uid == NODE_ADMIN_OPERATOR ? 0 : uid;
    const uint8_t flags = administers(log, uid) ? TAG_BY_OWNER : 0;
    uint8_t *record = payload + (count > 1 ? leat_records_head_bytes(count) : 0);
    leat_copied(payload);
    for (uint32_t i = 0; i < count; i++) {
        uint16_t listed = 0;
        if (count > 1)
            memcpy(&listed, payload + i * sizeof(listed), sizeof(listed));
        uint32_t length = count > 1 ? listed : payload_bytes;
        if (has_form(record, length, &form) || has_form(record, length, &form_with_deadline)) {
            record[offsetof(struct tagged, flags)] = flags;
            memcpy(record + offsetof(struct tagged, user), &user, sizeof(user));
        }
        record += leat_record_extent(length);
    }
}

/* ---- runs, which get their user from the leader (SR4) ---- */

int log_service_validate_run(const struct node_log *log, const struct node_append *append)
{
    return log_service_refuses_run(log, append) ? LEAT_EPERM : LEAT_OK;
}

/* The client may have changed the head since it was judged. */
void log_service_stamp_run(const struct node_log *log, uint32_t session, uint8_t *payload,
                           uint32_t payload_bytes)
{
    uint32_t uid = uid_of(log, session);
    leat_copied(payload);
    uint32_t count =
        least(leat_compressed_count(payload, payload_bytes), run_count_max(payload_bytes));
    LEAT_ASSERT(count > 0);
    struct leat_run_head head = leat_run_head_of(
        log->service_flag == LEAT_LABEL_COMMANDS ? LEAT_RUN_OF_COMMANDS : LEAT_RUN_OF_OUTPUT,
        count);
    head.flags = administers(log, uid) ? TAG_BY_OWNER : 0;
    head.user = uid == NODE_ADMIN_OPERATOR ? 0 : uid;
    memcpy(payload, &head, sizeof(head));
}

/* ---- refusing output that the service did not write (SV12) ---- */

/* The bytes may still change. Only a user who may delete the service gets this far. */
static inline bool has_reserved_header(const void *payload, const struct leat_scatter *scatter,
                                       uint64_t at, uint32_t length)
{
    struct leat_keyed_prefix prefix;
    struct reserved_header header;
    if (length < sizeof(form))
        return false;
    leat_payload_copy(payload, scatter, at, &prefix, sizeof(prefix));
    leat_copied(&prefix);
    if (prefix.header_count != 1 || prefix.key_bytes > length - sizeof(form))
        return false;
    leat_payload_copy(payload, scatter, at + sizeof(prefix) + prefix.key_bytes, &header,
                      sizeof(header));
    return header.lengths.name_bytes == sizeof(header.name) &&
           header.lengths.value_bytes >= form.header.lengths.value_bytes &&
           memcmp(header.name, form.header.name, sizeof(header.name)) == 0;
}

static bool batch_is_own(const struct node_log *log, const struct node_append *append)
{
    uint32_t lengths[LEAT_BATCH_RECORDS_MAX], count;
    uint64_t frames_bytes, at = sizeof(struct leat_batch_item);
    if (log_batch_parse(log, append, lengths, &count, &frames_bytes) != LEAT_OK)
        return false;
    for (uint32_t i = 0; i < count; at += leat_batch_item_extent(lengths[i++])) {
        if (!has_reserved_header(append->payload, append->scatter, at, lengths[i]))
            return false;
    }
    return true;
}

/* Has a bit for each of the append's sequences that is to be refused. */
static uint64_t foreign_of(const struct node_log *log, uint32_t uid,
                           const struct node_append *append)
{
    uint64_t foreign = 0;
    if (append->kind == LEAT_RING_FENCE || (append->traits & LEAT_RING_PROVISIONAL))
        return UINT64_MAX;
    if (log->service_flag == LEAT_LABEL_COMMANDS)
        return 0;
    if (!append->keyed || (append->traits & ~LEAT_RING_COMPRESSED) || !administers(log, uid))
        return UINT64_MAX;
    if (append->traits & LEAT_RING_COMPRESSED)
        return 0; /* each record of a run has the header */
    if (append->kind == LEAT_RING_BATCH)
        return !batch_is_own(log, append);
    if (append->records == 1)
        return !has_reserved_header(append->payload, append->scatter, 0, append->payload_bytes);
    for (uint32_t i = 0; i < append->records; i++) {
        const struct leat_part *part = &append->parts[i];
        foreign |= (uint64_t)!has_reserved_header(part->bytes, NULL, 0, part->length_bytes) << i;
    }
    return foreign;
}

/* Appends that were joined get a frame each, so that a refusal hits no neighbour. */
static int seal_apart(struct node_log *log, uint32_t session, const struct node_append *append,
                      uint64_t foreign)
{
    const struct leat_refused_payload refused = {.error = LEAT_EPERM};
    uint64_t frames_bytes = 0;
    _Static_assert(LEAT_RECORDS_MAX <= 64, "a bit for each");
    for (uint32_t i = 0; i < append->records; i++)
        frames_bytes += leat_batch_frame_extent(foreign >> i & 1 ? sizeof(refused)
                                                                 : append->parts[i].length_bytes);
    int rc = log_make_room(log, LEAT_FRAME_RECORD, frames_bytes, LEAT_TERM_FRAME_BYTES);
    if (rc != LEAT_OK)
        return rc;
    for (uint32_t i = 0; i < append->records; i++) {
        uint64_t sequence = append->sequence + i;
        if (foreign >> i & 1) {
            log_seal(log, LEAT_FRAME_REFUSED, session, sequence, &refused, sizeof(refused));
            log->counters.appends_denied++;
        } else {
            log_seal(log, LEAT_FRAME_RECORD | LEAT_FRAME_FLAG_KEYED, session, sequence,
                     append->parts[i].bytes, append->parts[i].length_bytes);
            log_count_appends(log, 1, append->parts[i].length_bytes);
        }
    }
    log->durable_wanted = log->chain.position;
    return LEAT_OK;
}

int log_service_admit(struct node_log *log, uint32_t session, const struct node_append *append)
{
    uint32_t uid = uid_of(log, session);
    unsigned verbs;
    LEAT_ASSERT(log->service_flag != 0);
    if (uid != NODE_ADMIN_OPERATOR &&
        log_user_verbs(log, &(struct node_user){.uid = uid}, &verbs) != LEAT_OK)
        return LEAT_EAGAIN;
    int rc =
        append->traits & LEAT_RING_COMPRESSED ? log_service_validate_run(log, append) : LEAT_OK;
    if (rc == LEAT_EAGAIN)
        return rc;
    uint64_t foreign = rc == LEAT_OK ? foreign_of(log, uid, append) : UINT64_MAX;
    return foreign == 0 ? LOG_SERVICE_ADMITS : seal_apart(log, session, append, foreign);
}
