/* SPDX-License-Identifier: Apache-2.0
 *
 * Replication of a database. Every record names its parent, and is applied only if the parent is
 * the last record applied (DB4). Therefore, once another gateway's record is applied, none of this
 * gateway's records in flight ever will be, and the local commits are lost for certain.
 *
 * A fence is an empty transaction. It ends the unfinished transaction of a gateway that died, and
 * settles local appends whose outcome is unknown: either they or the fence are applied.
 */
#include "replica/database.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "common/settings.h"
#include "replica/record.h"

#define RECORD_BYTES_MAX (256u << 10)
#define GROUPS_IN_FLIGHT 2u /* later commits wait, and share the next record */
#define FENCE_NS         (2000 * NS_PER_MS)
#define OLD_IMAGES_MAX   (1u << 20) /* 4 GiB of disk that only old views need */
#define COMMITS_OFFSET   24u
#define COOKIE_OFFSET    40u
#define FORMAT_OFFSET    60u
#define SURVEYS_OFFSET   68u /* SQLite's application_id */

/* ---- views ---- */

static bool is_writable(const struct database *database)
{
    return !database->writer && !database->is_staged && !database->is_restoring &&
           !database->is_unsettled &&
           (!database->service || claims_admit_writer(&database->claims));
}

static void admit_writer(struct database *database)
{
    if (is_writable(database) && !database->is_writer_woken)
        database->is_writer_woken = queue_wake_first(&database->writers);
}

static void link_view(struct view *view, struct database *database)
{
    view->database = database;
    view->next = database->views;
    if (view->next)
        view->next->previous = view;
    database->views = view;
}

static void collect(struct database *database)
{
    struct view *oldest = NULL;
    for (struct view *view = database->views; view; view = view->next)
        if (!view->is_lost &&
            view->version < (oldest ? oldest->version : database->applied->version))
            oldest = view;
    store_collect(&database->store, oldest ? oldest->version : database->applied->version);
    if (oldest && oldest != &database->snapshot &&
        database->store.image_count > 2ull * database->store.top->page_count + OLD_IMAGES_MAX)
        oldest->is_lost = true;
}

void view_open_reader(struct view *view, struct database *database)
{
    *view = (struct view){.version = database->applied->version,
                          .base = database->applied->version,
                          .page_count = database->applied->page_count,
                          .is_lost = database->error || database->is_restoring};
    link_view(view, database);
}

enum wake database_await_turn(struct database *database, uint64_t deadline_ns)
{
    bool has_turn = !database->writers.first && !database->is_writer_woken;
    while (!database->error && !(has_turn && is_writable(database))) {
        enum wake reason = queue_wait(&database->writers, 0, deadline_ns);
        if (reason != WAKE_OK)
            return reason;
        database->is_writer_woken = false;
        has_turn = true;
    }
    return database->error ? WAKE_FAILED : WAKE_OK;
}

void view_open_writer(struct view *view, struct database *database)
{
    *view = (struct view){.base = database->store.top->version, .is_writer = true};
    view->version = store_push(&database->store)->version;
    link_view(view, database);
    database->writer = view;
    if (!database->claims.began_ns)
        database->claims.began_ns = clock_ns();
}

void view_close(struct view *view)
{
    struct database *database = view->database;
    if (!database)
        return;
    if (database->writer == view) {
        store_pop(&database->store);
        database->writer = NULL;
    }
    *(view->previous ? &view->previous->next : &database->views) = view->next;
    if (view->next)
        view->next->previous = view->previous;
    view->database = NULL;
    if (view->is_writer)
        admit_writer(database);
}

uint64_t view_commit(struct view *view)
{
    struct database *database = view->database;
    struct store *store = &database->store;
    uint64_t version = 0;
    if (store->top->image_count > 0) {
        if (store->top->below != database->sealed)
            store_merge(store);
        version = store->top->version;
        database->writer = NULL;
        counters.commits++;
    }
    view_close(view);
    return version;
}

void database_apply_locally(struct database *database)
{
    database->applied = database->sealed = database->store.top;
    collect(database);
}

uint32_t view_page_count(const struct view *view)
{
    return view->is_writer ? view->database->store.top->page_count : view->page_count;
}

static uint32_t header_field(struct database *database, uint64_t version, unsigned offset)
{
    const uint8_t *page = store_read(&database->store, 0, version);
    uint32_t field = UINT32_MAX;
    if (page)
        memcpy(&field, page + offset, sizeof(field));
    return __builtin_bswap32(field);
}

uint32_t database_cookie(struct database *database, uint64_t version)
{
    return header_field(database, version, COOKIE_OFFSET);
}

uint32_t database_format(struct database *database, uint64_t version)
{
    return header_field(database, version, FORMAT_OFFSET);
}

uint32_t database_surveys(struct database *database, uint64_t version)
{
    return header_field(database, version, SURVEYS_OFFSET);
}

static uint32_t growth(struct database *database, uint64_t from, uint64_t to, unsigned offset)
{
    return header_field(database, to, offset) - header_field(database, from, offset);
}

/* DB6: a commit of statistics raises each of the three fields by one. */
enum difference database_difference(struct database *database, uint64_t from, uint64_t to)
{
    if (from == to)
        return DIFFERS_NOT;
    uint32_t surveys = growth(database, from, to, SURVEYS_OFFSET);
    if (growth(database, from, to, COOKIE_OFFSET) != surveys)
        return DIFFERS_IN_SCHEMA;
    return surveys && growth(database, from, to, COMMITS_OFFSET) == surveys ? DIFFERS_NOT
                                                                            : DIFFERS_IN_ROWS;
}

/* Discards everything above the applied state. */
static void discard(struct database *database, enum wake reason)
{
    struct store *store = &database->store;
    if (database->writer)
        database->writer->is_lost = true;
    if (store->top != database->applied && !database->is_staged) {
        database->page_epoch++;
        if (database_cookie(database, store->top->version) !=
            database_cookie(database, database->applied->version))
            database->schema_epoch++;
    }
    while (store->top != database->applied)
        store_pop(store);
    database->writer = NULL;
    database->sealed = database->applied;
    database->sending = NULL;
    database->flight_count = 0;
    database->is_staged = database->is_unsettled = false;
    queue_wake(&database->commits, UINT64_MAX, reason);
}

static void lose_everything(struct database *database)
{
    discard(database, WAKE_UNKNOWN);
    for (struct view *view = database->views; view; view = view->next)
        view->is_lost = true;
    database->schema_epoch++;
}

/* ---- waiting ---- */

static void end_barrier(void *user, int error)
{
    struct database *database = user;
    queue_wake(&database->barriers, ++database->barriers_ended, error ? WAKE_FAILED : WAKE_OK);
}

enum wake database_barrier(struct database *database)
{
    if (!database->service)
        return database->error ? WAKE_FAILED : WAKE_OK;
    if (leat_service_read(database->service, end_barrier, database) != 0)
        return WAKE_FAILED;
    return queue_wait(&database->barriers, ++database->barriers_begun, FIBER_FOREVER);
}

enum wake database_await(struct database *database, uint64_t version, uint64_t deadline_ns)
{
    if (version <= database->applied->version)
        return WAKE_OK;
    return queue_wait(&database->commits, version, deadline_ns);
}

/* ---- appending ---- */

static struct record_header new_header(struct database *database, uint64_t parent)
{
    return (struct record_header){
        .magic = RECORD_MAGIC, .id = ++database->next_id, .parent = parent};
}

static void append_fence(struct database *database, uint64_t now_ns)
{
    struct record_header header = new_header(database, database->last_id);
    header.flags = RECORD_FIRST | RECORD_LAST;
    if (leat_service_append(database->service, &header, sizeof(header), NULL) == 0)
        database->progress_ns = now_ns;
}

static void unsettle(struct database *database)
{
    if (!database->is_unsettled)
        database->progress_ns = 0;
    database->is_unsettled = true;
}

static void refuse_writers(struct database *database, int error)
{
    database->append_error = error;
    database->claims.asked_ns = 0;
    queue_wake(&database->writers, UINT64_MAX, WAKE_FAILED);
}

/* Handles a record in flight that will not be applied, or may not be. */
static void append_failed(void *context, void *user, int error)
{
    struct database *database = context;
    if (user && (uintptr_t)user <= TICKET_MAX) {
        queue_wake(&database->claims.lockers, (uintptr_t)user, WAKE_FAILED);
        database->claims.is_asking = false;
        if (error != LEAT_EDEADLINE && !claims_admit_writer(&database->claims))
            refuse_writers(database, error);
    }
    for (unsigned i = 0; i < database->flight_count; i++) {
        if (database->flights[i] != (uintptr_t)user)
            continue;
        if (i == 0 && error != LEAT_EDEADLINE) {
            database->append_error = error;
            discard(database, WAKE_FAILED);
        } else {
            unsettle(database);
        }
    }
}

/* Appends the next record of database->sending. */
static void append_chunk(struct database *database)
{
    struct leat_service_info info;
    leat_service_info(database->service, &info);
    size_t bytes_max =
        info.command_bytes < RECORD_BYTES_MAX ? info.command_bytes : RECORD_BYTES_MAX;
    unsigned count = database->flight_count;
    struct record_header header =
        new_header(database, count ? database->flights[count - 1] : database->last_id);
    header.flags = database->cursor == 0 ? RECORD_FIRST : 0;
    header.page_count = database->sending->page_count;
    struct gateway_buffer *record = &database->record;
    record->length = 0;
    buffer_extend(record, sizeof(header));
    int error = bytes_max < RECORD_BYTES_MIN ? LEAT_ETOOBIG : 0;
    if (!error &&
        !record_encode(&database->store, database->sending, &database->cursor, record, bytes_max))
        error = LEAT_EIO;
    if (database->cursor == database->sending->image_count) {
        header.flags |= RECORD_LAST;
        database->sending = NULL;
    }
    memcpy(record->bytes, &header, sizeof(header));
    database->flights[database->flight_count++] = header.id;
    void *user = (void *)(uintptr_t)header.id;
    if (!error)
        error = leat_service_append(database->service, record->bytes, record->length, user);
    if (error)
        append_failed(database, user, error);
    counters.records++;
}

static void append_commits(struct database *database)
{
    while (!database->is_unsettled && !database->is_staged && !database->is_restoring &&
           database->flight_count < FLIGHTS_MAX) {
        if (!database->sending) {
            struct layer *next = database->sealed->above;
            if (!next || (database->writer && next == database->store.top) ||
                database->flight_count >= GROUPS_IN_FLIGHT)
                return;
            database->sealed = database->sending = next;
            database->cursor = 0;
        }
        append_chunk(database);
    }
}

void database_flush(struct database *database, uint64_t now_ns)
{
    if (!database->service)
        return;
    append_commits(database);
    bool is_blocked = database->is_unsettled || (database->is_staged && database->writers.first);
    if (is_blocked && now_ns - database->progress_ns >= FENCE_NS)
        append_fence(database, now_ns);
    struct demand demand = {database->writers.first || database->is_writer_woken,
                            database->writer || database->sending ||
                                (!database->is_staged && database->sealed != database->store.top),
                            database->insisting_count > 0,
                            database->writer ? database->writer->connection : 0};
    int error = database->is_restoring
                    ? 0
                    : claims_flush(&database->claims, database->service, demand, now_ns);
    if (error && error != LEAT_EAGAIN)
        refuse_writers(database, error);
    admit_writer(database);
}

bool database_is_contended(const struct database *database)
{
    return database->service &&
           (database->claims.holder == database->claims.me || database->writers.first);
}

/* ---- replay ---- */

static int apply_foreign(struct database *database, const struct leat_command *command,
                         const struct record_header *header)
{
    if (header->flags & RECORD_FIRST) {
        discard(database, WAKE_LOST);
        store_push(&database->store);
    }
    database->is_staged = !(header->flags & RECORD_LAST);
    claims_hear(&database->claims);
    if (database->is_staged)
        database->progress_ns = database->claims.heard_ns;
    return record_apply(&database->store, command->data, command->length) ? 0 : LEAT_EIO;
}

static int apply(void *context, const struct leat_command *command)
{
    struct database *database = context;
    struct record_header header;
    struct claim claim;
    if (claim_parse(command->data, command->length, &claim)) {
        claims_apply(&database->claims, &claim, command);
        return 0;
    }
    if (!record_parse(command->data, command->length, &header))
        return LEAT_EVERSION;
    if (header.parent != database->last_id ||
        !((header.flags & RECORD_FIRST) || database->is_unfinished))
        return 0;
    bool is_own = database->flight_count > 0 && database->flights[0] == header.id;
    if (is_own) {
        database->last_own_id = header.id;
        memmove(database->flights, database->flights + 1,
                --database->flight_count * sizeof(uint64_t));
        if (database->is_unsettled)
            database->progress_ns = 0; /* a fence in flight now has a stale parent */
    } else {
        if (!(header.flags & RECORD_FIRST) && !database->is_staged)
            return LEAT_ECORRUPT; /* it continues a transaction that this gateway abandoned */
        int error = apply_foreign(database, command, &header);
        if (error)
            return error;
    }
    database->last_id = header.id;
    database->is_unfinished = !(header.flags & RECORD_LAST);
    if (database->is_unfinished)
        return 0;
    database->applied = database->applied->above;
    if (!is_own)
        database->sealed = database->applied;
    queue_wake(&database->commits, database->applied->version, WAKE_OK);
    collect(database);
    return 0;
}

/* ---- snapshots ---- */

static uint64_t state_bytes(void *context)
{
    return (uint64_t)((struct database *)context)->applied->page_count * PAGE_BYTES;
}

/* A snapshot lies between two transactions, so none straddles it (DB2). */
static int snapshot_begin(void *context)
{
    struct database *database = context;
    if (database->is_unfinished)
        return LEAT_EAGAIN;
    view_open_reader(&database->snapshot, database);
    database->snapshot_id = database->last_id;
    database->snapshot_page = 0;
    database->snapshot_has_header = false;
    database->snapshot_claims.length = 0;
    claims_save(&database->claims, &database->snapshot_claims);
    return 0;
}

static int snapshot_read(void *context, void *buffer, size_t capacity, size_t *ret_length)
{
    struct database *database = context;
    const struct view *view = &database->snapshot;
    if (view->is_lost || capacity < RECORD_BYTES_MIN)
        return LEAT_EINVAL;
    if (database->snapshot_has_header && database->snapshot_page == view->page_count) {
        struct gateway_buffer *claims = &database->snapshot_claims;
        *ret_length = claims->length ? sizeof(struct claim) : 0;
        claims->length -= *ret_length;
        if (*ret_length)
            memcpy(buffer, claims->bytes + claims->length, *ret_length);
        return 0;
    }
    struct record_header header = {
        .magic = RECORD_MAGIC, .id = database->snapshot_id, .page_count = view->page_count};
    struct record_range range = {.length = PAGE_BYTES};
    size_t length = sizeof(header);
    memcpy(buffer, &header, sizeof(header));
    while (database->snapshot_page < view->page_count &&
           length + sizeof(range) + PAGE_BYTES <= capacity) {
        range.page = database->snapshot_page++;
        const uint8_t *page = store_read(&database->store, range.page, view->version);
        if (!page)
            return LEAT_EIO;
        memcpy((uint8_t *)buffer + length, &range, sizeof(range));
        memcpy((uint8_t *)buffer + length + sizeof(range), page, PAGE_BYTES);
        length += sizeof(range) + PAGE_BYTES;
    }
    database->snapshot_has_header = true;
    *ret_length = length;
    return 0;
}

static void snapshot_end(void *context)
{
    view_close(&((struct database *)context)->snapshot);
}

static int restore_begin(void *context)
{
    struct database *database = context;
    const char *directory = database->store.directory;
    lose_everything(database);
    store_free(&database->store);
    store_init(&database->store, directory);
    database->applied = database->sealed = database->store.top;
    database->last_id = 0;
    database->is_unfinished = false;
    database->is_restoring = true;
    claims_clear(&database->claims);
    return 0;
}

static int restore_write(void *context, const void *data, size_t length)
{
    struct database *database = context;
    struct record_header header;
    struct claim claim;
    if (claim_parse(data, length, &claim)) {
        claims_restore(&database->claims, &claim);
        return 0;
    }
    if (!record_parse(data, length, &header))
        return LEAT_EVERSION;
    database->last_id = header.id;
    return record_apply(&database->store, data, length) ? 0 : LEAT_EIO;
}

static int restore_end(void *context)
{
    ((struct database *)context)->is_restoring = false;
    return 0;
}

/* ---- opening and closing ---- */

void database_stop(struct database *database, int error)
{
    if (database->error)
        return;
    database->error = error;
    leat_service_close(database->service);
    database->service = NULL;
    lose_everything(database);
    queue_wake(&database->writers, UINT64_MAX, WAKE_FAILED);
    queue_wake(&database->barriers, UINT64_MAX, WAKE_FAILED);
    queue_wake(&database->claims.lockers, UINT64_MAX, WAKE_FAILED);
}

static void stopped(void *context, int error)
{
    database_stop(context, error);
}

static const struct leat_machine machine = {
    .apply = apply,
    .failed = append_failed,
    .state_bytes = state_bytes,
    .snapshot_begin = snapshot_begin,
    .snapshot_read = snapshot_read,
    .snapshot_end = snapshot_end,
    .restore_begin = restore_begin,
    .restore_write = restore_write,
    .restore_end = restore_end,
    .stopped = stopped,
};

int database_open(const char *name, const char *directory, struct leat_host *host,
                  const struct leat_service_options *options, struct database **ret_database)
{
    struct database *database = memory_zeroed(sizeof(*database));
    snprintf(database->name, sizeof(database->name), "%s", name);
    database->references = 1;
    store_init(&database->store, directory);
    database->applied = database->sealed = database->store.top;
    int error = 0;
    if (getrandom(&database->next_id, sizeof(database->next_id), 0) != sizeof(database->next_id))
        error = LEAT_ESYSTEM;
    database->next_id = database->next_id >> 2 | UINT64_C(1) << 62; /* above every ticket */
    database->claims.me = database->next_id;
    if (!error && options) {
        database->claims.timeout_ns = options->timeout_ns;
        struct leat_service_options mine = *options;
        mine.machine = &machine;
        mine.context = database;
        database->log = options->log;
        error = leat_service_open(host, &mine, &database->service);
    }
    if (error)
        database_free(database);
    else
        *ret_database = database;
    return error;
}

void database_free(struct database *database)
{
    database_stop(database, LEAT_ECLOSED);
    store_free(&database->store);
    gateway_buffer_release(&database->record);
    gateway_buffer_release(&database->snapshot_claims);
    gateway_buffer_release(&database->upkeep.tallies);
    free(database);
}
