/* SPDX-License-Identifier: Apache-2.0
 *
 * An operator's steps. Each changes the control record or appends a command, and the processes
 * follow. See store.h. Tests: tests/apps/service/test_service_faults.py.
 */
#include <inttypes.h>

#include "leat/server.h"
#include "store/store.h"
#include "store/system.h"

#define APPEND_NS (20 * SECOND)
#define LOOK_NS   (10 * MILLISECOND)

struct census {
    unsigned alive, ready, takers;
    uint64_t offset, version; /* the highest */
    const struct member *oldest;
};

static struct census census_of(struct store *store)
{
    struct census census = {0};
    uint64_t now_ns = store_now_ns(store);
    for (unsigned i = 0; i < CONTROL_MEMBERS; i++) {
        const struct member *member = &store->control.members[i];
        if (!member_is_alive(member, now_ns))
            continue;
        census.alive++;
        census.ready +=
            member->role == LEAT_SERVER_STANDBY || member->role == LEAT_SERVER_PUBLISHER;
        census.takers += member->takes_snapshots;
        census.offset = greater(census.offset, member->offset);
        census.version = greater(census.version, member->version);
        if (!census.oldest || member->version_max < census.oldest->version_max)
            census.oldest = member;
    }
    return census;
}

static int refuse_if_halted(struct store *store)
{
    const struct fault *halt = &store->control.halt;
    return halt->kind == FAULT_NONE
               ? LEAT_OK
               : store_explain(store, LEAT_EDIFFERS, "the service is halted: %s", halt->text);
}

static int refuse_if_unserved(struct store *store)
{
    const struct fault *failure = &store->control.failure;
    if (census_of(store).alive > 0)
        return refuse_if_halted(store);
    return store_explain(store, LEAT_EAGAIN, "no process serves '%s'%s%s", store->name,
                         failure->kind != FAULT_NONE ? ": " : "", failure->text);
}

/* Follows the control record until `is_done` returns 1 or an error. */
static int await(struct store *store, int (*is_done)(struct store *, uint64_t), uint64_t goal,
                 const char *what)
{
    uint64_t deadline_ns = time_after(system_now_ns(), store->timeout_ns);
    do {
        int rc = control_follow(store);
        if (rc == LEAT_OK && (rc = is_done(store, goal)) != 0)
            return rc < 0 ? rc : LEAT_OK;
        if (store_error_is_final(store, rc))
            return rc;
        system_sleep(-1, -1, LOOK_NS);
    } while (system_now_ns() < deadline_ns);
    return store_explain(store, LEAT_EDEADLINE, "%s: see 'leat service info %s'", what,
                         store->name);
}

static int append_tag(struct store *store, struct tag tag, uint64_t *ret_offset)
{
    uint64_t timeout_ns = store->timeout_ns;
    store->timeout_ns = lesser(timeout_ns, APPEND_NS);
    int rc = store_append(store, STORE_IN, STORE_ANYWHERE, (struct span){&tag, sizeof(tag)},
                          (struct span){0}, ret_offset);
    store->timeout_ns = timeout_ns;
    if (rc == LEAT_EDEADLINE)
        store_explain(store, rc, "%s.in has not taken the record yet: see 'leat health'",
                      store->name);
    return rc;
}

static void reload_all(struct control *draft)
{
    draft->epoch = system_random_id(); /* a count could repeat after a forced recovery */
    draft->taker = 0;
    for (unsigned i = 0; i < CONTROL_MEMBERS; i++)
        draft->members[i].role = LEAT_SERVER_LOADING;
}

static int amend(struct store *store, struct control *draft, struct amendment amendment)
{
    struct amendments *all = &draft->amendments;
    for (uint64_t i = 0; i < all->count; i++) {
        if (memcmp(&all->items[i], &amendment, sizeof(amendment)) == 0)
            return LEAT_OK;
    }
    if (all->count == CONTROL_AMENDMENTS)
        return store_explain(store, LEAT_ETOOBIG,
                             "the service has %u skips and accepted losses, "
                             "which is the limit",
                             CONTROL_AMENDMENTS);
    all->items[all->count++] = amendment;
    return LEAT_OK;
}

/* ---- snapshots ---- */

static int want_snapshot(struct store *store, struct control *draft, void *offset)
{
    (void)store;
    draft->wanted_offset = *(uint64_t *)offset + 1;
    if (draft->trouble.kind == FAULT_SNAPSHOT)
        draft->trouble = (struct fault){0};
    return LEAT_OK;
}

static int refuse_if_no_taker(struct store *store)
{
    int rc = refuse_if_unserved(store);
    if (rc == LEAT_OK && census_of(store).takers == 0)
        rc = store_explain(store, LEAT_EINVAL, "the program of '%s' takes no snapshots",
                           store->name);
    return rc;
}

static int has_snapshot(struct store *store, uint64_t offset)
{
    if (control_newest(&store->control).progress.offset > offset)
        return 1;
    if (store->control.trouble.kind == FAULT_SNAPSHOT)
        return store_explain(store, LEAT_EREJECTED, "%s", store->control.trouble.text);
    return refuse_if_no_taker(store);
}

int step_snapshot(struct store *store, struct snapshot *ret_snapshot)
{
    uint64_t offset = 0;
    int rc = control_load(store);
    if (rc == LEAT_OK)
        rc = refuse_if_no_taker(store);
    if (rc == LEAT_OK)
        rc = append_tag(store, (struct tag){.kind = TAG_TICK}, &offset);
    if (rc == LEAT_OK)
        rc = control_change(store, want_snapshot, &offset);
    if (rc == LEAT_OK)
        rc = await(store, has_snapshot, offset, "the snapshot is requested, but not complete yet");
    if (rc == LEAT_OK)
        *ret_snapshot = control_newest(&store->control);
    return rc;
}

static int refuse_if_baseless(struct store *store, const struct control *draft)
{
    if (control_newest(draft).progress.offset >= draft->floor_offset)
        return LEAT_OK;
    return store_explain(store, LEAT_ETRIMMED,
                         "no usable snapshot would remain, and commands below offset %" PRIu64
                         " are trimmed: restore the service from a backup",
                         draft->floor_offset);
}

static int discard(struct store *store, struct control *draft, void *context)
{
    uint64_t offset = *(uint64_t *)context;
    for (uint64_t i = 0; i < draft->snapshot_count; i++) {
        if (draft->snapshots[i].progress.offset != offset)
            continue;
        control_drop_snapshot(draft, i);
        if (draft->trouble.offset == offset)
            draft->trouble = (struct fault){0};
        draft->wanted_offset = 0;
        reload_all(draft);
        return refuse_if_baseless(store, draft);
    }
    return store_explain(store, LEAT_ENOTFOUND, "'%s' has no snapshot at offset %" PRIu64,
                         store->name, offset);
}

int step_discard(struct store *store, uint64_t snapshot_offset)
{
    return control_change(store, discard, &snapshot_offset);
}

/* ---- skipping (SV11) ---- */

/* Returns 1 if the last output shows that a process has got past the command. */
static int output_is_past(struct store *store, uint64_t offset, bool has_failed)
{
    struct leat_reader *reader;
    struct leat_record record;
    uint64_t end;
    int rc = store_end(store, STORE_OUT, &end);
    if (rc != LEAT_OK || end == 0)
        return rc;
    rc = store_seek(store, STORE_OUT, LEAT_FROM_OFFSET, end - 1, &reader, &record);
    if (rc == LEAT_OK) {
        const struct output_tag last = output_decode(stored_message(reader)).head;
        bool is_own = last.tag.kind == TAG_REPLY || last.tag.kind == TAG_OPENED ||
                      (last.tag.kind != TAG_VOID && !has_failed);
        rc = last.command_offset > offset || (last.command_offset == offset && is_own);
    }
    leat_reader_close(reader);
    return rc == LEAT_ETRIMMED ? 0 : rc;
}

struct skipping {
    struct amendment amendment;
    bool has_own_input; /* the record is no tick or keepalive */
};

static int skip(struct store *store, struct control *draft, void *context)
{
    const struct skipping *skipping = context;
    struct amendment amendment = skipping->amendment;
    bool is_named = amendment.input_kind != 0;
    const struct fault *failure = &draft->failure;
    bool has_failed = failure->kind != FAULT_NONE && failure->offset == amendment.offset;
    int rc = output_is_past(store, amendment.offset, has_failed || is_named);
    if (rc < 0)
        return rc;
    if (rc == 1 ||
        greater(census_of(store).offset, control_newest(draft).progress.offset) > amendment.offset)
        return store_explain(store, LEAT_EINVAL,
                             "a process has got past offset %" PRIu64 ", so it cannot be skipped",
                             amendment.offset);
    if (!has_failed && !is_named && !skipping->has_own_input)
        return store_explain(
            store, LEAT_EINVAL,
            "offset %" PRIu64
            " holds no command: give --timer or --session, as 'leat service replay' advises",
            amendment.offset);
    if (is_named) /* the failure of another input stays on record */
        has_failed &=
            failure->input_kind == amendment.input_kind && failure->input_id == amendment.input_id;
    if (has_failed && (failure->input_kind == LEAT_INPUT_TIMER ||
                       failure->input_kind == LEAT_INPUT_SESSION_CLOSE)) {
        amendment.input_kind = failure->input_kind;
        amendment.input_id = failure->input_id;
    }
    if (has_failed)
        draft->failure = (struct fault){0};
    reload_all(draft);
    return amend(store, draft, amendment);
}

int step_skip(struct store *store, uint64_t offset, uint32_t input_kind, uint64_t input_id)
{
    struct command command;
    struct leat_reader *reader;
    struct leat_record record;
    uint64_t end;
    int rc = store_end(store, STORE_IN, &end);
    if (rc != LEAT_OK)
        return rc;
    if (offset >= end)
        return store_explain(store, LEAT_EINVAL,
                             "the offset is %" PRIu64 ", but %s.in ends at %" PRIu64, offset,
                             store->name, end);
    rc = store_seek(store, STORE_IN, LEAT_FROM_OFFSET, offset, &reader, &record);
    if (rc == LEAT_OK)
        command_read(reader, &record, &command);
    leat_reader_close(reader);
    if (rc != LEAT_OK)
        return rc;
    struct skipping skipping = {{AMEND_SKIP, input_kind, input_id, offset, command.time_ns},
                                command.tag.kind != TAG_TICK && command.tag.kind != TAG_KEEPALIVE};
    return control_change(store, skip, &skipping);
}

/* ---- versions (SV10) ---- */

struct upgrade {
    uint64_t version;
    bool force;
};

/* Storing the unchanged record proves the owner's right, without which a version record is void. */
static int check_upgrade(struct store *store, struct control *draft, void *context)
{
    const struct upgrade *upgrade = context;
    const struct census census = census_of(store);
    uint64_t version = greater(greater(census.version, control_newest(draft).progress.version), 1);
    if (upgrade->version <= version)
        return store_explain(store, upgrade->version == version ? LEAT_EEXISTS : LEAT_EINVAL,
                             "'%s' has version %" PRIu64 " already", store->name, version);
    if (upgrade->force)
        return LEAT_OK;
    if (census.oldest && census.oldest->version_max < upgrade->version)
        return store_explain(store, LEAT_EVERSION,
                             "process %" PRIu32 " on %s has only version %" PRIu64
                             ", and would stop",
                             census.oldest->pid, census.oldest->host, census.oldest->version_max);
    return refuse_if_unserved(store);
}

static int has_version(struct store *store, uint64_t version)
{
    return census_of(store).version >= version ? 1 : refuse_if_unserved(store);
}

int step_upgrade(struct store *store, uint64_t version, bool force, uint64_t *ret_offset)
{
    const struct tag tag = {.kind = TAG_VERSION, .flags = TAG_BY_OWNER, .number = version};
    int rc = control_change(store, check_upgrade, &(struct upgrade){version, force});
    if (rc == LEAT_OK)
        rc = append_tag(store, tag, ret_offset);
    if (rc == LEAT_OK && !force)
        rc = await(store, has_version, version, "the version is recorded, but not applied yet");
    return rc;
}

/* ---- resuming (SV4, SV9) ---- */

struct resume {
    bool accepts_loss;
    struct fault halt;
    struct resumption done;
};

static bool voids_output(const struct fault *halt)
{
    return halt->kind == FAULT_DIFFERENCE || halt->kind == FAULT_LOST_COMMANDS;
}

static int drop_contradicted(struct store *store, struct control *draft, struct resume *resume)
{
    resume->done.discarded_snapshots = 0;
    for (uint64_t i = draft->snapshot_count; i-- > 0;) {
        const struct progress *progress = &draft->snapshots[i].progress;
        int rc =
            voids_output(&resume->halt) && (progress->output_offset > resume->halt.output_offset ||
                                            progress->offset > resume->halt.offset)
                ? 0
                : store_has_history(store, progress);
        if (rc < 0 && rc != LEAT_ETRIMMED)
            return rc;
        if (rc == 0) {
            control_drop_snapshot(draft, i);
            resume->done.discarded_snapshots++;
        }
    }
    /* A forced recovery can also undo a trim. */
    if (draft->floor_offset > 0 && store_has_history(store, &(struct progress){0}) == 1)
        draft->floor_offset = 0;
    return refuse_if_baseless(store, draft);
}

static int append_voids(struct store *store, uint64_t at, uint64_t count, uint64_t void_begin)
{
    const struct output_tag head = {.tag = {.kind = TAG_VOID, .number = void_begin}};
    const struct leat_header header = {"leat", 4, &head, sizeof(head)};
    const struct leat_message message = {.headers = &header, .header_count = 1};
    struct leat_result result;
    int rc = leat_batch_begin(store->client, store->logs[STORE_OUT], (uint32_t)count,
                              count * OUTPUT_OVERHEAD);
    for (uint64_t i = 0; i < count && rc == LEAT_OK; i++)
        rc = leat_batch_add_message(store->client, &message);
    if (rc == LEAT_OK)
        rc = leat_batch_commit_at(store->client, at, LEAT_ACK_DURABLE, store->timeout_ns, 0, NULL);
    if (rc != LEAT_OK) {
        leat_batch_abort(store->client);
        return rc;
    }
    return leat_wait(store->client, &result, 1, UINT64_MAX) == 1 ? result.error : LEAT_EFORK;
}

/* Contradicted output gets one marker behind it, which also fails a late publisher's condition.
 * Lost output is replaced by markers, so that no offset has two meanings. */
static int void_output(struct store *store, struct resume *resume)
{
    struct resumption *done = &resume->done;
    uint64_t end, offset = resume->halt.output_offset;
    int rc = store_end(store, STORE_OUT, &end);
    if (rc != LEAT_OK)
        return rc;
    done->void_begin = voids_output(&resume->halt) ? lesser(offset, end) : end;
    done->void_end = voids_output(&resume->halt) ? end + 1 : greater(offset, end);
    for (uint64_t count; rc == LEAT_OK && end < done->void_end; end += count) {
        count = lesser(done->void_end - end, LEAT_BATCH_RECORDS);
        rc = append_voids(store, end, count, done->void_begin);
    }
    return rc;
}

static int end_halt(struct store *store, struct control *draft, void *context)
{
    struct resume *resume = context;
    struct amendments *all = &draft->amendments;
    if (memcmp(&draft->halt, &resume->halt, sizeof(draft->halt)) != 0)
        return store_explain(store, LEAT_EAGAIN, "another operator has resumed '%s'", store->name);
    draft->halt = (struct fault){0};
    draft->wanted_offset = 0;
    reload_all(draft);
    int rc = resume->accepts_loss ? drop_contradicted(store, draft, resume) : LEAT_OK;
    if (rc != LEAT_OK || !resume->accepts_loss || !voids_output(&resume->halt))
        return rc;
    for (uint64_t i = all->count; i-- > 0;) {
        if (all->items[i].kind == AMEND_JUMP && all->items[i].offset >= resume->done.void_begin)
            all->items[i] = all->items[--all->count];
    }
    return amend(store, draft,
                 (struct amendment){.kind = AMEND_JUMP,
                                    .offset = resume->done.void_begin,
                                    .value = resume->done.void_end});
}

static int has_caught_up(struct store *store, uint64_t unused)
{
    const struct census census = census_of(store);
    (void)unused;
    int rc = refuse_if_halted(store);
    return rc != LEAT_OK ? rc : census.ready == census.alive;
}

static int resume_once(struct store *store, struct resume *resume)
{
    int rc = LEAT_OK;
    resume->halt = store->control.halt;
    if (resume->accepts_loss) { /* a refusal must come before the first marker */
        store->draft = store->control;
        rc = end_halt(store, &store->draft, resume);
    }
    if (rc == LEAT_OK && resume->accepts_loss && resume->halt.kind != FAULT_STALE_SNAPSHOT)
        rc = void_output(store, resume);
    if (rc == LEAT_OK)
        rc = control_change(store, end_halt, resume);
    return rc == LEAT_OK ? await(store, has_caught_up, 0, "the processes are still loading") : rc;
}

int step_resume(struct store *store, bool accepts_loss, struct resumption *ret_resumption)
{
    struct resume resume = {.accepts_loss = accepts_loss};
    int rc = control_load(store);
    if (rc == LEAT_OK && store->control.halt.kind == FAULT_NONE)
        return store_explain(store, LEAT_EINVAL, "'%s' is not halted", store->name);
    if (rc == LEAT_OK)
        rc = resume_once(store, &resume);
    /* The same loss shows in the output only once the stale snapshot is gone. */
    if (rc == LEAT_EDIFFERS && accepts_loss && resume.halt.kind == FAULT_STALE_SNAPSHOT) {
        uint64_t discarded = resume.done.discarded_snapshots;
        store->why[0] = 0;
        rc = resume_once(store, &resume);
        resume.done.discarded_snapshots += discarded;
    }
    resume.done.has_process = census_of(store).alive > 0;
    if (rc == LEAT_OK)
        *ret_resumption = resume.done;
    return rc;
}
