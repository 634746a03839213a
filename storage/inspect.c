/* SPDX-License-Identifier: Apache-2.0
 *
 * Offline reading of a stopped node's directory: all workers, by the same code that opens and
 * recovers, so what is printed is what a start would find. Nothing is written.
 */
#include "storage/inspect.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/layout/label.h"
#include "base/crc.h"
#include "recovery/rebuild.h"
#include "disk/files.h"
#include "write/write.h"
#include "recovery/recovery.h"
#include "segments/store.h"

struct inspection {
    leat_inspect_visit *visit;
    void *context;
    leat_inspect_waits *waits;
    uint32_t log_id;
    bool begun;                        /* the catalogue's base frame was met */
    uint32_t node_ids[LEAT_NODES_MAX]; /* by row of the node table, as far as log 0 was read */
};

#define NUMBER(name, value)                                                                        \
    {                                                                                              \
        name, LEAT_FIELD_NUMBER, value, NULL                                                       \
    }
#define TEXT(name, value)                                                                          \
    {                                                                                              \
        name, LEAT_FIELD_TEXT, 0, value                                                            \
    }
#define FLAG(name, value)                                                                          \
    {                                                                                              \
        name, LEAT_FIELD_FLAG, (value) != 0, NULL                                                  \
    }

/* say(inspection, kind, field, ...) */
#define say(inspection, kind, ...)                                                                 \
    say_fields(inspection, kind, (const struct leat_field[]){__VA_ARGS__},                         \
               sizeof((const struct leat_field[]){__VA_ARGS__}) / sizeof(struct leat_field))

static void say_fields(const struct inspection *inspection, const char *kind,
                       const struct leat_field *fields, unsigned count)
{
    struct leat_finding finding = {kind, fields, count};
    LEAT_ASSERT(inspection->visit && count > 0);
    inspection->visit(inspection->context, &finding);
}

/* ---- what there is ---- */

static void inspect_identity(const struct inspection *inspection,
                             const struct leat_identity *identity)
{
    char cluster[LEAT_UUID_TEXT_BYTES], node[LEAT_UUID_TEXT_BYTES];
    leat_uuid_format(&identity->cluster, cluster);
    leat_uuid_format(&identity->node, node);
    say(inspection, "identity", NUMBER("node", identity->node_id), TEXT("uuid", node),
        TEXT("cluster", cluster), NUMBER("format", identity->version),
        NUMBER("workers", identity->worker_count), NUMBER("members", identity->member_count),
        NUMBER("journal_bytes", leat_journal_bytes(identity)));
}

static void inspect_votes(const struct inspection *inspection, const struct leat_storage *storage)
{
    say(inspection, "votes", NUMBER("round", storage->votes.sequence),
        NUMBER("incarnation", storage->incarnation),
        NUMBER("journal_record", storage->witness.acknowledged));
    for (unsigned i = 0; i < storage->votes.pin_count; i++) {
        char node[LEAT_UUID_TEXT_BYTES];
        leat_uuid_format(&storage->votes.pins[i].node, node);
        say(inspection, "peer", NUMBER("node", storage->votes.pins[i].node_id), TEXT("uuid", node),
            NUMBER("incarnation", storage->votes.pins[i].incarnation));
    }
    for (uint32_t i = 0; i < storage->log_count; i++) {
        const struct log *log = &storage->logs[i];
        uint32_t node_id = log->vote.voted_for == LEAT_VOTED_NONE ? 0 : log->vote.voted_for;
        say(inspection, "vote", NUMBER("log", log->log_id), NUMBER("term", log->vote.term),
            NUMBER("voted_for", node_id));
    }
}

static void inspect_journal(const struct inspection *inspection, const struct leat_storage *storage)
{
    const struct journal_image *image = &storage->image;
    struct journal_cursor cursor;
    for (unsigned row = 0; row < image->row_count; row++) {
        const struct journal_index_row *found = &image->rows[row];
        uint32_t at = 0;
        say(inspection, "journal", NUMBER("record", found->sequence),
            NUMBER("at", found->at % image->ring_bytes), NUMBER("bytes", found->record_bytes),
            NUMBER("in_flight", found->in_flight));
        while (journal_entry_next(image, row, &at, &cursor)) {
            const struct leat_journal_entry *entry = cursor.entry;
            say(inspection, "entry", NUMBER("record", found->sequence),
                NUMBER("log", entry->log_id), NUMBER("epoch", entry->cut_epoch),
                NUMBER("start", entry->start_pos), NUMBER("floor", entry->floor_pos),
                NUMBER("placed", entry->placed_pos),
                NUMBER("tail", entry->end_pos - entry->tail_bytes), NUMBER("end", entry->end_pos),
                NUMBER("commit_durable", entry->commit_d), NUMBER("term", entry->last_term),
                FLAG("clean", entry->flags & LEAT_JOURNAL_CLEAN),
                FLAG("amnesiac", entry->flags & LEAT_JOURNAL_AMNESIAC),
                FLAG("installed", entry->flags & LEAT_JOURNAL_INSTALLED),
                FLAG("damaged", entry->flags & LEAT_JOURNAL_DAMAGED),
                FLAG("uncertain", entry->flags & LEAT_JOURNAL_UNCERTAIN),
                FLAG("diverged", entry->flags & LEAT_JOURNAL_DIVERGED),
                FLAG("deleted", entry->flags & LEAT_JOURNAL_DELETED));
        }
    }
    if (image->gap_sequence)
        say(inspection, "journal", NUMBER("record", image->gap_sequence), FLAG("missing", true));
}

static void inspect_segments(const struct inspection *inspection,
                             const struct leat_storage *storage)
{
    for (uint32_t i = 0; i < storage->log_count; i++) {
        const struct log *log = &storage->logs[i];
        uint64_t base = log->base_pos;
        for (;; base += log->shape.segment_bytes) {
            int64_t size = segment_size(storage, log, base);
            if (size < 0 && base > min_u64(log->recovery.found.end_pos, log->recovery.highest_pos))
                break;
            say(inspection, "segment", NUMBER("log", log->log_id), NUMBER("base", base),
                NUMBER("bytes", size < 0 ? 0 : (uint64_t)size),
                TEXT("state", size < 0                                   ? "missing"
                              : base > log->recovery.found.end_pos       ? "prepared"
                              : size < (int64_t)log->shape.segment_bytes ? "short"
                                                                         : "held"));
        }
        if (base < log->recovery.found.end_pos) /* in one, however far the journal says it goes */
            say(inspection, "segment", NUMBER("log", log->log_id), NUMBER("base", base),
                NUMBER("bytes", 0), TEXT("state", "missing"),
                NUMBER("to", log->recovery.found.end_pos));
    }
}

static void inspect_frame(void *context, uint64_t position, const struct leat_frame *frame,
                          const void *payload)
{
    static const char *const names[] = {
        [LEAT_FRAME_RECORD] = "record",
        [LEAT_FRAME_PAD] = "pad",
        [LEAT_FRAME_TERM] = "term",
        [LEAT_FRAME_BASE] = "base",
        [LEAT_FRAME_SESSION_OPEN] = "session_open",
        [LEAT_FRAME_SESSION_CLOSE] = "session_close",
        [LEAT_FRAME_TRIM] = "trim",
        [LEAT_FRAME_CATALOGUE] = "catalogue",
        [LEAT_FRAME_FENCE] = "fence",
        [LEAT_FRAME_REFUSED] = "refused",
        [LEAT_FRAME_CONFIG] = "config",
        [LEAT_FRAME_CLUSTER] = "cluster",
        [LEAT_FRAME_ORIGIN] = "origin",
        [LEAT_FRAME_PREPARE] = "prepare",
        [LEAT_FRAME_DECIDE] = "decide",
        [LEAT_FRAME_TOPIC] = "topic",
        [LEAT_FRAME_TIER] = "tier",
    };
    const struct inspection *inspection = context;
    unsigned type = leat_frame_type(frame);
    char crc[9];
    (void)payload;
    snprintf(crc, sizeof(crc), "%08" PRIx32, frame->crc);
    say(inspection, "frame", NUMBER("log", inspection->log_id), NUMBER("position", position),
        TEXT("type", type < sizeof(names) / sizeof(names[0]) && names[type] ? names[type] : "?"),
        NUMBER("bytes", frame->length_bytes), NUMBER("offset", frame->offset),
        NUMBER("records", leat_frame_records(frame)), NUMBER("term", frame->term),
        NUMBER("session", frame->session), NUMBER("sequence", frame->sequence),
        NUMBER("time_ns", frame->time_ns), TEXT("crc", crc),
        FLAG("batch", frame->type_flags & LEAT_FRAME_FLAG_CONTINUES),
        FLAG("conditional", frame->type_flags & LEAT_FRAME_FLAG_CONDITIONAL));
}

/* ---- opening without a change ---- */

#define OWNER_WAIT_MS 10000u

static void inspect_progress(void *context, const char *line)
{
    leat_inspect_waits *const *waits = context;
    (*waits)(line);
}

static int inspect_open(const char *directory, uint32_t worker, leat_inspect_waits *const *waits,
                        struct leat_storage **ret_storage, char *error, unsigned error_bytes)
{
    struct leat_identity identity;
    int rc = identity_read(directory, &identity, error, error_bytes);
    if (rc != LEAT_OK)
        return rc;
    struct leat_storage_config config = {.directory = directory,
                                         .worker = worker,
                                         .worker_count = identity.worker_count,
                                         .lock_wait_ms = waits && *waits ? OWNER_WAIT_MS : 0,
                                         .progress = waits && *waits ? inspect_progress : NULL,
                                         .progress_context = (void *)(uintptr_t)waits};
    return storage_open(&config, true, ret_storage, error, error_bytes);
}

/* LEAT_ECORRUPT if the file that holds `position` is missing, and the log is in place there. */
static int inspect_missing(const struct leat_storage *storage, const struct log *log,
                           uint64_t position, char *error, unsigned error_bytes)
{
    char path[LEAT_PATH_BYTES];
    uint64_t base_pos = leat_segment_base(&log->shape, position);
    if (position >= log->recovery.found_placed || segment_size(storage, log, base_pos) >= 0)
        return LEAT_OK;
    segment_describe(storage, log, base_pos, path);
    return leat_refuse(error, error_bytes, LEAT_ECORRUPT,
                       "log %u is damaged at position %" PRIu64 ": %s is missing", log->log_id,
                       position, path);
}

/* Verifies all frames of a log from its lowest segment on. */
static int inspect_walk(struct leat_storage *storage, uint32_t index, leat_frame_visit *visit,
                        void *context, struct leat_recovered *ret_recovered, char *error,
                        unsigned error_bytes)
{
    struct log *log = &storage->logs[index];
    struct leat_storage_arena none = {.bytes = NULL};
    if (inspect_missing(storage, log, log->start_pos, error, error_bytes) != LEAT_OK)
        return LEAT_ECORRUPT;
    log->recovery.found.commit_d = 0; /* from the lowest base */
    log->recovery.found.flags &= ~(uint32_t)LEAT_JOURNAL_BASE;
    return leat_storage_recover(storage, index, &none, visit, context, ret_recovered, error,
                                error_bytes);
}

/* Whether the walk found all that the log had. */
static int inspect_verdict(const struct leat_storage *storage, const struct log *log,
                           const struct leat_recovered *recovered, char *error,
                           unsigned error_bytes)
{
    if (recovered->damaged &&
        inspect_missing(storage, log, recovered->durable_pos, error, error_bytes) != LEAT_OK)
        return LEAT_ECORRUPT;
    if (recovered->lost_newest)
        return leat_refuse(error, error_bytes, LEAT_ECORRUPT,
                           "log %u is damaged at position %" PRIu64
                           ": the journal's newest records are missing",
                           log->log_id, recovered->durable_pos);
    if (recovered->diverged)
        return leat_refuse(error, error_bytes, LEAT_ECORRUPT,
                           "log %u has diverged from its leader: see leat replica --help",
                           log->log_id);
    if (recovered->damaged)
        return leat_refuse(error, error_bytes, LEAT_ECORRUPT,
                           "log %u is damaged at position %" PRIu64 " (it had %" PRIu64 " bytes)",
                           log->log_id, recovered->durable_pos, recovered->claim_end);
    if (log->recovery.genesis_damaged)
        return leat_refuse(error, error_bytes, LEAT_ECORRUPT,
                           "log %u is damaged at position 0: the next start restores its first "
                           "frame from the copy",
                           log->log_id);
    return LEAT_OK;
}

static void inspect_row(const struct inspection *inspection, const struct leat_catalogue_row *row)
{
    char name[LEAT_CATALOGUE_NAME_BYTES + 1];
    snprintf(name, sizeof(name), "%.*s", (int)sizeof(row->name), row->name);
    say(inspection, "catalogue", NUMBER("log", row->log_id), TEXT("name", name),
        NUMBER("segment", row->segment_bytes), NUMBER("arena", row->arena_bytes),
        NUMBER("created_ns", row->created_ns));
}

static const char *holders_text(const struct inspection *inspection,
                                const struct leat_placement_row *row, uint16_t mask,
                                char text[LEAT_HOLDERS_MAX * 11 + 1])
{
    size_t length = 0;
    text[0] = 0;
    for (unsigned i = 0; i < row->holder_count && i < LEAT_HOLDERS_MAX; i++) {
        if ((mask >> i & 1) && row->rows[i] < LEAT_NODES_MAX)
            length += (size_t)snprintf(text + length, 12, "%s%" PRIu32, length ? "," : "",
                                       inspection->node_ids[row->rows[i]]);
    }
    return text;
}

static void inspect_placement(const struct inspection *inspection,
                              const struct leat_placement_row *row)
{
    char replicas[LEAT_HOLDERS_MAX * 11 + 1], target[LEAT_HOLDERS_MAX * 11 + 1];
    say(inspection, "placement", NUMBER("log", row->log_id), NUMBER("version", row->version),
        TEXT("replicas", holders_text(inspection, row, row->settled, replicas)),
        TEXT("target", holders_text(inspection, row, row->target, target)),
        FLAG("moving", row->moving));
}

static void inspect_cluster(struct inspection *inspection,
                            const struct leat_cluster_payload *change)
{
    if (change->effect == LEAT_EFFECT_NODE && change->index < LEAT_NODES_MAX)
        inspection->node_ids[change->index] = change->node.node_id;
    if (change->effect == LEAT_EFFECT_CREATE)
        inspect_row(inspection, &change->row);
    if (change->effect == LEAT_EFFECT_CREATE || change->effect == LEAT_EFFECT_PLACE)
        inspect_placement(inspection, &change->placement);
}

static void inspect_topic(const struct inspection *inspection,
                          const struct leat_topic_payload *change)
{
    const struct leat_founding *foundings = (const void *)(change + 1);
    struct leat_new_log log;
    for (uint32_t i = 0; i < change->founding_count && leat_topic_new_log(change, i, &log); i++) {
        struct leat_placement_row row = {.log_id = log.row.log_id};
        for (uint8_t node = 0; node < LEAT_NODES_MAX; node++) {
            if ((foundings[i].nodes >> node & 1) && row.holder_count < LEAT_HOLDERS_MAX)
                row.rows[row.holder_count++] = node;
        }
        row.target = row.settled = UINT16_MAX;
        inspect_row(inspection, &log.row);
        inspect_placement(inspection, &row);
    }
}

/* The first base frame has what was there before, and later frames what came since. */
static void inspect_catalogue_frame(void *context, uint64_t position,
                                    const struct leat_frame *frame, const void *payload)
{
    struct inspection *inspection = context;
    uint32_t payload_bytes = frame->length_bytes - LEAT_FRAME_HEADER_BYTES;
    const struct leat_catalogue_payload *change = payload;
    struct leat_base base;
    (void)position;
    if (leat_frame_type(frame) == LEAT_FRAME_BASE && !inspection->begun &&
        leat_base_parse(payload, payload_bytes, &base) == LEAT_OK) {
        inspection->begun = true;
        for (unsigned i = 0; i < base.head->catalogue_count; i++)
            inspect_row(inspection, &base.catalogue[i]);
        for (unsigned i = 0; i < LEAT_NODES_MAX && base.nodes; i++)
            inspection->node_ids[i] = base.nodes[i].node_id;
        for (unsigned i = 0; i < base.head->catalogue_count && base.nodes; i++)
            inspect_placement(inspection, &base.placements[i]);
    }
    if (leat_frame_type(frame) == LEAT_FRAME_CLUSTER &&
        payload_bytes == sizeof(struct leat_cluster_payload))
        inspect_cluster(inspection, payload);
    if (leat_frame_type(frame) == LEAT_FRAME_TOPIC)
        inspect_topic(inspection, payload);
    if (leat_frame_type(frame) == LEAT_FRAME_CATALOGUE && payload_bytes == sizeof(*change) &&
        change->operation == LEAT_CATALOGUE_CREATE)
        inspect_row(inspection, &change->row);
}

static int inspect_logs(const char *directory, struct inspection *inspection, char *error,
                        unsigned error_bytes)
{
    struct leat_storage *storage = NULL;
    struct leat_recovered recovered;
    int rc = inspect_open(directory, 0, &inspection->waits, &storage, error,
                          error_bytes); /* which has log 0 */
    if (rc != LEAT_OK)
        return rc;
    uint32_t index = log_find(storage, 0);
    if (index != NO_LOG)
        rc = inspect_walk(storage, index, inspect_catalogue_frame, inspection, &recovered, error,
                          error_bytes);
    if (index != NO_LOG && rc == LEAT_OK)
        rc = inspect_verdict(storage, &storage->logs[index], &recovered, error, error_bytes);
    leat_storage_close(storage);
    return rc;
}

/* Of each log up to where it breaks; the first damage is told. */
static int inspect_frames(struct inspection *inspection, struct leat_storage *storage, char *error,
                          unsigned error_bytes)
{
    int ret = LEAT_OK;
    for (uint32_t i = 0; i < storage->log_count; i++) {
        struct leat_recovered recovered;
        char why[256] = "";
        inspection->log_id = storage->logs[i].log_id;
        int rc = inspect_walk(storage, i, inspect_frame, inspection, &recovered, why, sizeof(why));
        if (rc == LEAT_OK)
            rc = inspect_verdict(storage, &storage->logs[i], &recovered, why, sizeof(why));
        if (rc != LEAT_OK && ret == LEAT_OK)
            ret = leat_refuse(error, error_bytes, rc, "%s", why);
    }
    return ret;
}

static int inspect_worker(struct inspection *inspection, const char *directory, uint32_t worker,
                          unsigned what, char *error, unsigned error_bytes)
{
    struct leat_storage *storage = NULL;
    int rc = inspect_open(directory, worker, &inspection->waits, &storage, error, error_bytes);
    if (rc != LEAT_OK)
        return rc;
    if (what & LEAT_INSPECT_VOTES)
        inspect_votes(inspection, storage);
    if (what & LEAT_INSPECT_JOURNAL)
        inspect_journal(inspection, storage);
    if (what & LEAT_INSPECT_SEGMENTS)
        inspect_segments(inspection, storage);
    if (what & LEAT_INSPECT_FRAMES)
        rc = inspect_frames(inspection, storage, error, error_bytes);
    leat_storage_close(storage);
    return rc;
}

int leat_inspect(const char *directory, unsigned what, leat_inspect_visit *visit, void *context,
                 leat_inspect_waits *waits, char *error, unsigned error_bytes)
{
    struct inspection inspection = {.visit = visit, .context = context, .waits = waits};
    struct leat_identity identity;
    int ret = identity_read(directory, &identity, error, error_bytes);
    if (ret != LEAT_OK)
        return ret;
    if (what & LEAT_INSPECT_IDENTITY)
        inspect_identity(&inspection, &identity);
    if (what & LEAT_INSPECT_LOGS)
        ret = inspect_logs(directory, &inspection, error, error_bytes);
    for (uint32_t worker = 0; worker < identity.worker_count; worker++) {
        char why[256] = "";
        if (ret == LEAT_EINUSE) /* it was waited for long enough */
            inspection.waits = NULL;
        int rc = inspect_worker(&inspection, directory, worker, what, why, sizeof(why));
        if (rc != LEAT_OK && ret == LEAT_OK) /* what else there is is shown all the same */
            ret = leat_refuse(error, error_bytes, rc, "%s", why);
    }
    return ret;
}

/* ---- verify and digest ---- */

struct digest_walk {
    const struct leat_log_shape *shape;
    const struct leat_verification *verification;
    struct leat_digest_range range;
    uint64_t records;
    uint32_t crc;
};

static void digest_frame(void *context, uint64_t position, const struct leat_frame *frame,
                         const void *payload)
{
    struct digest_walk *walk = context;
    uint64_t extent = leat_frame_extent(walk->shape, position, frame->length_bytes);
    uint64_t begin = max_u64(position, walk->range.begin_pos);
    uint64_t end = min_u64(position + extent, walk->range.end_pos);
    if (walk->verification->visit)
        walk->verification->visit(walk->verification->context, position, frame, payload);
    walk->records += leat_frame_records(frame);
    if (begin < end)
        walk->crc =
            leat_crc32c(walk->crc, (const uint8_t *)frame + (begin - position), end - begin);
}

static int digest_log(struct leat_storage *storage, uint32_t index,
                      const struct leat_verification *verification,
                      const struct leat_digest_range *range, struct leat_digest *ret_digest,
                      char *error, unsigned error_bytes)
{
    const struct log *log = &storage->logs[index];
    uint64_t commit_d = log->recovery.found.commit_d;
    struct digest_walk walk = {&log->shape, verification, .range = *range};
    struct leat_recovered recovered = {0};
    *ret_digest = (struct leat_digest){.log_id = log->log_id};
    int rc = inspect_walk(storage, index, digest_frame, &walk, &recovered, error, error_bytes);
    if (rc != LEAT_OK)
        return rc;
    ret_digest->crc = walk.crc;
    ret_digest->begin_pos = recovered.start_pos;
    ret_digest->end_pos = recovered.durable_pos;
    ret_digest->uncertain = recovered.uncertain;
    ret_digest->commit_d = min_u64(commit_d, recovered.durable_pos);
    ret_digest->records = walk.records;
    return inspect_verdict(storage, log, &recovered, error, error_bytes);
}

int leat_verify(const char *directory, const struct leat_verification *verification, char *error,
                unsigned error_bytes)
{
    struct leat_identity identity;
    int rc = identity_read(directory, &identity, error, error_bytes);
    for (uint32_t worker = 0; rc == LEAT_OK && worker < identity.worker_count; worker++) {
        struct leat_storage *storage = NULL;
        rc = inspect_open(directory, worker, NULL, &storage, error, error_bytes);
        if (rc != LEAT_OK)
            break;
        for (uint32_t i = 0; i < storage->log_count; i++) {
            struct leat_digest_range range;
            struct leat_digest digest;
            char why[256] = "";
            if (!verification->wants(verification->context, storage->logs[i].log_id, &range))
                continue;
            int found = digest_log(storage, i, verification, &range, &digest, why, sizeof(why));
            verification->found(verification->context, &digest, found, why);
        }
        leat_storage_close(storage);
    }
    return rc;
}

static void survey_waits(const char *line)
{
    (void)line;
}

int leat_replicas_survey(const char *directory, struct leat_survey *survey, char *error,
                         unsigned error_bytes)
{
    leat_inspect_waits *const waits = survey_waits; /* for a killed node's last writes */
    const struct leat_storage_arena none = {.bytes = NULL};
    int rc = identity_read(directory, &survey->identity, error, error_bytes);
    for (uint32_t worker = 0; rc == LEAT_OK && worker < survey->identity.worker_count; worker++) {
        struct leat_storage *storage = NULL;
        rc = inspect_open(directory, worker, &waits, &storage, error, error_bytes);
        for (uint32_t i = 0; rc == LEAT_OK && i < storage->log_count; i++) {
            struct leat_storage_log_info info;
            struct leat_recovered recovered;
            leat_storage_log_info(storage, i, &info);
            survey->commit_d = info.entry.commit_d;
            rc = leat_storage_recover(storage, i, &none, survey->visit, survey->context, &recovered,
                                      error, error_bytes);
            if (rc == LEAT_OK)
                survey->found(survey->context, &info, &recovered);
        }
        if (rc == LEAT_OK)
            survey->incarnation = storage->incarnation;
        leat_storage_close(storage);
    }
    return rc;
}

int leat_inspect_identity(const char *directory, struct leat_identity *ret_identity, char *error,
                          unsigned error_bytes)
{
    return identity_read(directory, ret_identity, error, error_bytes);
}

/* ---- one replica ---- */

static int replica_open(const char *directory, uint32_t log_id, struct leat_storage **ret_storage,
                        uint32_t *ret_index, char *error, unsigned error_bytes)
{
    struct leat_identity identity;
    int rc = identity_read(directory, &identity, error, error_bytes);
    if (rc == LEAT_OK)
        rc = inspect_open(directory, log_id % identity.worker_count, NULL, ret_storage, error,
                          error_bytes);
    if (rc != LEAT_OK)
        return rc;
    *ret_index = log_find(*ret_storage, log_id);
    if (*ret_index != NO_LOG)
        return LEAT_OK;
    leat_storage_close(*ret_storage);
    return leat_refuse(error, error_bytes, LEAT_ENOLOG, "%s holds no log %u", directory, log_id);
}

int leat_replica_walk(const char *directory, uint32_t log_id, leat_frame_visit *visit,
                      void *context, char *error, unsigned error_bytes)
{
    struct leat_storage *storage = NULL;
    struct leat_recovered recovered = {0};
    uint32_t index = NO_LOG;
    int rc = replica_open(directory, log_id, &storage, &index, error, error_bytes);
    if (rc != LEAT_OK)
        return rc;
    rc = inspect_walk(storage, index, visit, context, &recovered, error, error_bytes);
    recovered.diverged = false; /* its frames are intact */
    if (rc == LEAT_OK)
        rc = inspect_verdict(storage, &storage->logs[index], &recovered, error, error_bytes);
    leat_storage_close(storage);
    return rc;
}

int leat_replica_rebuild(const char *directory, uint32_t log_id, char *error, unsigned error_bytes)
{
    _Alignas(LEAT_BLOCK_BYTES) uint8_t genesis[LEAT_BLOCK_BYTES];
    struct leat_storage *storage = NULL;
    uint32_t index = NO_LOG;
    int rc = replica_open(directory, log_id, &storage, &index, error, error_bytes);
    if (rc != LEAT_OK)
        return rc;
    const struct log *log = &storage->logs[index];
    if (!(log->recovery.found.flags & LEAT_JOURNAL_DIVERGED))
        rc = leat_refuse(error, error_bytes, LEAT_EINVAL,
                         "log %u in %s has not diverged: only a replica that leat status shows as "
                         "DIVERGED can be rebuilt",
                         log_id, directory);
    else if (genesis_read(storage, log, genesis) == 0)
        rc = leat_refuse(error, error_bytes, LEAT_ECORRUPT,
                         "%s/%s/genesis is missing or corrupt: copy that file from another node",
                         storage->worker_path, log->directory);
    else if (rebuild_request(storage, log) != LEAT_OK)
        rc = leat_refuse(error, error_bytes, LEAT_EIO, "cannot write to %s/%s: %s",
                         storage->worker_path, log->directory, strerror(errno));
    leat_storage_close(storage);
    return rc;
}
