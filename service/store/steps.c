/* SPDX-License-Identifier: Apache-2.0
 *
 * An operator's steps. Each changes the control record or appends a command, and the processes
 * follow. See store.h. Tests: tests/apps/service/test_service_faults.py.
 */
#include <inttypes.h>

#include "store/step_common.h"

/* ---- snapshots ---- */

struct wish {
    uint64_t offset;
    bool force;
};

/* The last serving process does not repeat a snapshot that has killed another (SC3). */
static int refuse_if_fatal(struct store *store, const struct control *control)
{
    if (control->fatal_take.kind == FAULT_NONE || census_of(store).ready > 1)
        return LEAT_OK;
    return store_explain(store, LEAT_EREJECTED,
                         "%s. The last process does not risk that: start another, or add --force",
                         control->fatal_take.text);
}

static int want_snapshot(struct store *store, struct control *draft, void *context)
{
    const struct wish *wish = context;
    draft->wanted_offset = wish->offset + 1;
    if (draft->trouble.kind == FAULT_SNAPSHOT)
        draft->trouble = (struct fault){0};
    if (wish->force) {
        control_note_deaths(draft, store->control_time_ns);
        draft->fatal_take = draft->fatal_load = (struct fault){0};
        draft->rest_ns = 0;
    }
    return refuse_if_fatal(store, draft);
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
    if (store->control.wanted_offset == 0 && store->control.fatal_take.kind != FAULT_NONE)
        return store_explain(store, LEAT_EREJECTED, "%s", store->control.fatal_take.text);
    return refuse_if_no_taker(store);
}

int step_snapshot(struct store *store, bool force, struct snapshot *ret_snapshot)
{
    struct wish wish = {.force = force};
    int rc = control_load(store);
    if (rc == LEAT_OK)
        rc = refuse_if_no_taker(store);
    if (rc == LEAT_OK)
        rc = step_append(store, (struct tag){.kind = TAG_TICK}, &wish.offset);
    if (rc == LEAT_OK)
        rc = control_change(store, want_snapshot, &wish);
    if (rc == LEAT_OK)
        rc = step_await(store, has_snapshot, wish.offset,
                        "the snapshot is requested, but not complete yet");
    if (rc == LEAT_OK)
        *ret_snapshot = control_newest(&store->control);
    return rc;
}

/* A process whose state is older than the snapshot cannot have got anything from it (SC1). */
static int discard(struct store *store, struct control *draft, void *context)
{
    uint64_t offset = *(uint64_t *)context;
    for (uint64_t i = 0; i < draft->snapshot_count; i++) {
        if (draft->snapshots[i].progress.offset != offset)
            continue;
        control_drop_snapshot(draft, i);
        if (draft->trouble.offset == offset)
            draft->trouble = (struct fault){0};
        if (draft->fatal_load.offset == offset)
            draft->fatal_load = (struct fault){0};
        draft->wanted_offset = 0;
        step_reload(draft, offset, 0);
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

/* Returns 1 if the last output shows that a process has got past the input. `input_kind` is 0 if
 * that is not known. A session that the program closes ends after the command's reply. */
static int output_is_past(struct store *store, uint64_t offset, uint32_t input_kind)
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
        bool is_own =
            last.tag.kind == TAG_REPLY || last.tag.kind == TAG_OPENED
                ? input_kind != LEAT_INPUT_SESSION_CLOSE
                : last.tag.kind != TAG_VOID && last.tag.kind != TAG_DIGEST && input_kind == 0;
        rc = last.command_offset > offset || (last.command_offset == offset && is_own);
    }
    leat_reader_close(reader);
    return rc == LEAT_ETRIMMED ? 0 : rc;
}

struct skipping {
    struct amendment amendment;
    bool names_command; /* the operator has ruled out a timer and the end of a session */
    bool may_be_timer;  /* a timer fires at the record, and the operator has named no input */
    bool has_own_input; /* the record can give the program an input */
};

/* False if the operator has named another input than the one that has failed. */
static bool is_that_input(const struct skipping *skipping, const struct fault *failure)
{
    const struct amendment *named = &skipping->amendment;
    if (named->input_kind != 0)
        return failure->input_kind == named->input_kind && failure->input_id == named->input_id;
    return !skipping->names_command || (failure->input_kind != LEAT_INPUT_TIMER &&
                                        failure->input_kind != LEAT_INPUT_SESSION_CLOSE);
}

static int skip(struct store *store, struct control *draft, void *context)
{
    const struct skipping *skipping = context;
    struct amendment amendment = skipping->amendment;
    bool is_named = amendment.input_kind != 0;
    const struct fault *failure = &draft->failure;
    bool has_failed = failure->kind != FAULT_NONE && failure->offset == amendment.offset;
    int rc = output_is_past(store, amendment.offset,
                            is_named     ? amendment.input_kind
                            : has_failed ? failure->input_kind
                                         : 0);
    if (rc < 0)
        return rc;
    if (rc == 1 || (failure->kind == FAULT_INPUT && failure->offset > amendment.offset) ||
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
    if (!has_failed && skipping->may_be_timer)
        return store_explain(store, LEAT_EINVAL,
                             "a timer fires at offset %" PRIu64 " before the command, and either "
                             "may kill the process: 'leat service replay' tells which. Then give "
                             "--timer ID or --command",
                             amendment.offset);
    /* A direct reply can be ahead of all output and reports. */
    if (!has_failed && !is_named && !skipping->names_command && draft->has_direct_replies)
        return store_explain(store, LEAT_EINVAL,
                             "the call at offset %" PRIu64 " may have got a direct reply: 'leat "
                             "service replay' tells which input kills the process. Then give its "
                             "offset and --command",
                             amendment.offset);
    if (has_failed && !is_that_input(skipping, failure))
        return store_explain(store, LEAT_EINVAL, "another input has failed there: %s",
                             failure->text);
    if (has_failed && (failure->input_kind == LEAT_INPUT_TIMER ||
                       failure->input_kind == LEAT_INPUT_SESSION_CLOSE)) {
        amendment.input_kind = failure->input_kind;
        amendment.input_id = failure->input_id;
    }
    if (has_failed)
        draft->failure = (struct fault){0};
    step_reload(draft, 0, 0);
    return step_amend(store, draft, amendment);
}

/* Whether the timer that the processes have last reported fires at this command. */
static bool timer_fires_at(struct store *store, const struct command *command)
{
    const struct control *control = &store->control;
    struct leat_reader *reader = NULL;
    struct leat_record before;
    if (control->timer_ns == 0 || control->timer_ns > command->time_ns ||
        control->timer_offset > command->offset)
        return false;
    bool fires = control->timer_offset == command->offset ||
                 (store_seek(store, STORE_IN, LEAT_FROM_OFFSET, command->offset - 1, &reader,
                             &before) == LEAT_OK &&
                  before.time_ns < control->timer_ns);
    leat_reader_close(reader);
    return fires;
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
        command_read(reader, &record, SERVICE_FORMAT, &command);
    leat_reader_close(reader);
    if (rc != LEAT_OK)
        return rc;
    struct skipping skipping = {{AMEND_SKIP, input_kind == LEAT_INPUT_COMMAND ? 0 : input_kind,
                                 input_id, offset, command.time_ns},
                                input_kind == LEAT_INPUT_COMMAND,
                                input_kind == 0 && timer_fires_at(store, &command),
                                command.tag.kind != TAG_TICK && command.tag.kind != TAG_KEEPALIVE &&
                                    command.tag.kind < TAG_LIST && !tag_is_format(&command.tag)};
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

static int all_have_reported(struct store *store, uint64_t since_ns)
{
    uint64_t now_ns = store_now_ns(store);
    for (unsigned i = 0; i < CONTROL_MEMBERS; i++) {
        const struct member *member = &store->control.members[i];
        if (member_is_alive(member, now_ns) && member->seen_ns <= since_ns)
            return 0;
    }
    return 1;
}

/* A process that was killed stays listed for MEMBER_LIFE_NS. So before a step is refused because of
 * a process, each gets the time to report again or to drop out. The step then judges what is left.
 */
static void await_reports(struct store *store)
{
    (void)step_await(store, all_have_reported, store_now_ns(store), "a process is silent");
}

int step_upgrade(struct store *store, uint64_t version, bool force, uint64_t *ret_offset)
{
    const struct tag tag = {.kind = TAG_VERSION, .flags = TAG_BY_OWNER, .number = version};
    const struct member *oldest = control_load(store) == LEAT_OK ? census_of(store).oldest : NULL;
    if (!force && oldest && oldest->version_max < version)
        await_reports(store);
    int rc = control_change(store, check_upgrade, &(struct upgrade){version, force});
    if (rc == LEAT_OK)
        rc = step_append(store, tag, ret_offset);
    if (rc == LEAT_OK && !force)
        rc =
            step_await(store, has_version, version, "the version is recorded, but not applied yet");
    return rc;
}

/* ---- formats ---- */

/* A further record changes nothing, so it needs no proof that the commands have format 1. */
int step_format(struct store *store)
{
    const struct control *control = &store->control;
    uint64_t format = greater(control->first_format, control_newest(control).progress.format);
    return greater(format, census_of(store).format) >= SERVICE_FORMAT
               ? LEAT_OK
               : step_append(store, tag_of_format(SERVICE_FORMAT), NULL);
}
