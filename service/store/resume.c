/* SPDX-License-Identifier: Apache-2.0
 *
 * The operator's step that ends a halt (SV4, SV9) or clears a dissent (SC2). See store.h.
 * Tests: tests/apps/service/test_service_faults.py, test_service_loss.py.
 */
#include "store/step_common.h"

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
    const struct member *senior = control_senior(draft, store->control_time_ns);
    if (memcmp(&draft->halt, &resume->halt, sizeof(draft->halt)) != 0)
        return store_explain(store, LEAT_EAGAIN, "another operator has resumed '%s'", store->name);
    draft->halt = draft->dissent = (struct fault){0};
    draft->wanted_offset = 0;
    /* After a difference, the senior may hold the only correct state (SC1). */
    step_reload(draft, 0, senior && resume->halt.kind == FAULT_DIFFERENCE ? senior->since : 0);
    int rc = resume->accepts_loss ? drop_contradicted(store, draft, resume) : LEAT_OK;
    if (rc != LEAT_OK || !resume->accepts_loss || !voids_output(&resume->halt))
        return rc;
    for (uint64_t i = all->count; i-- > 0;) {
        if (all->items[i].kind == AMEND_JUMP && all->items[i].offset >= resume->done.void_begin)
            all->items[i] = all->items[--all->count];
    }
    return step_amend(store, draft,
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
    return rc == LEAT_OK ? step_await(store, has_caught_up, 0, "the processes are still loading")
                         : rc;
}

/* The processes that agree have never stopped, so they keep their states. */
static int clear_dissent(struct store *store, struct control *draft, void *unused)
{
    (void)unused;
    draft->dissent = (struct fault){0};
    return refuse_if_halted(store);
}

int step_resume(struct store *store, bool accepts_loss, struct resumption *ret_resumption)
{
    struct resume resume = {.accepts_loss = accepts_loss};
    int rc = control_load(store);
    if (rc != LEAT_OK)
        return rc;
    resume.done.was_halted = store->control.halt.kind != FAULT_NONE;
    if (!resume.done.was_halted && store->control.dissent.kind == FAULT_NONE)
        return store_explain(store, LEAT_EINVAL, "'%s' is not halted", store->name);
    rc = resume.done.was_halted ? resume_once(store, &resume)
                                : control_change(store, clear_dissent, NULL);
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
