/* SPDX-License-Identifier: Apache-2.0
 *
 * The rules that hold in every scene, and the operator's view. See actors.h.
 */
#include <inttypes.h>
#include <stdlib.h>

#include "actors.h"
#include "machine/machine.h"
#include "protocol/members.h"

#define OPERATOR_STEP_NS (40 * SECOND)

struct observed observed;
struct store operator_store;

/* ---- as it happens ---- */

static void control_seen(const struct entry *entry)
{
    struct control *control = &observed.control;
    struct tagged head;
    unsigned listed = 0;
    memcpy(&head, entry->stored, sizeof(head));
    REQUIRE(
        control_decode(control, &head.tag,
                       (struct span){entry->stored + sizeof(head), entry->length - sizeof(head)},
                       entry->time_ns),
        "format", "a control record cannot be read");
    REQUIRE(control->halt.kind == FAULT_NONE || observed.may_halt, "SC2", "the service halts: %s",
            control->halt.text);
    REQUIRE(control->dissent.kind == FAULT_NONE || observed.may_dissent, "SC2",
            "a process stops alone: %s", control->dissent.text);
    for (unsigned i = 0; i < CONTROL_MEMBERS; i++)
        listed += member_is_alive(&control->members[i], entry->time_ns);
    paths_reached[PATH_members_full] += listed == CONTROL_LISTED;
    paths_reached[PATH_halted] += control->halt.kind != FAULT_NONE;
    paths_reached[PATH_stopped_alone] += control->dissent.kind != FAULT_NONE;
    paths_reached[PATH_death_suspected] += control->fatal_load.kind != FAULT_NONE;
}

/* A process verifies a snapshot by the command before it. An operator may discard a snapshot
 * between a trim's decision and the trim. */
static void trim_seen(uint64_t begin)
{
    const struct control *control = &observed.control;
    unsigned usable = 0;
    world_note("trims the commands below %" PRIu64, begin);
    REQUIRE(!observed.forbids_trims, "SC2", "commands are trimmed while a difference is on record");
    for (uint64_t i = 0; i < control->snapshot_count; i++) {
        const struct snapshot *snapshot = &control->snapshots[i];
        usable +=
            snapshot->progress.offset > begin &&
            (observed.is_forcing_trim ? snapshot->id != observed.damaged_id : snapshot->was_loaded);
    }
    REQUIRE(usable + observed.has_discarded >= 2, observed.is_forcing_trim ? "SC6" : "SV6",
            "the commands below %" PRIu64 " are trimmed, with %u usable snapshots above", begin,
            usable);
}

/* ---- the operator ---- */

static int found(struct store *store, struct control *draft, void *settings)
{
    (void)store;
    *draft = *(const struct control *)settings;
    draft->first_format = draft->format;
    draft->format = SERVICE_FORMAT;
    return LEAT_OK;
}

void service_create(const struct control *settings)
{
    const struct leat_options options = {.socket = "0"};
    static struct control copy;
    copy = *settings;
    cluster.on_control = control_seen;
    cluster.on_trim = trim_seen;
    cluster_start();
    REQUIRE(store_open(&operator_store, &options, "ledger", OPERATOR_STEP_NS) == LEAT_OK &&
                control_change(&operator_store, found, &copy) == LEAT_OK,
            "model", "the service cannot be created");
}

static const struct survey *survey_now(void)
{
    static const struct listed_service service = {
        .name = "ledger", .logs = {{.log = 1}, {.log = 2}, {.log = 3}, {.log = 4}}};
    static struct survey survey;
    (void)survey_take(&survey, "0", &service, 3 * SECOND);
    store_close(&survey.store);
    return &survey;
}

static bool is_raised(void)
{
    const struct member *senior = control_senior(&observed.control, WORLD_EPOCH_NS + world.now_ns);
    return senior && senior->progress.format == SERVICE_FORMAT;
}

void require_raised(void)
{
    AWAIT(is_raised(), 20, "SV13", "the commands keep format 1");
    paths_reached[PATH_format_raised] += observed.control.first_format < SERVICE_FORMAT;
}

const char *health(enum survey_problem problem)
{
    const char *text = survey_now()->problems[problem];
    world_sleep(SECOND / 4);
    return text[0] ? text : NULL;
}

static const char *first_problem(void)
{
    const struct survey *survey = survey_now();
    world_sleep(SECOND / 4);
    for (unsigned i = 0; i < SURVEY_PROBLEMS; i++) {
        if (survey->problems[i][0])
            return survey->problems[i];
    }
    return NULL;
}

void require_healthy(void)
{
    const char *problem;
    AWAIT(!(problem = first_problem()), 30, "health", "it stays bad: %s", problem);
}

void snapshot_damage(uint64_t index)
{
    const struct snapshot *snapshot = &observed.control.snapshots[index];
    const struct log *log = &cluster.logs[STORE_SNAP];
    observed.damaged_id = snapshot->id;
    REACH(snapshot_damaged);
    for (uint64_t offset = snapshot->piece_offset; offset < log->end; offset++) {
        struct tagged head;
        memcpy(&head, log->entries[offset].stored, sizeof(head));
        if (head.tag.session == snapshot->id && head.tag.number == STORE_PIECE_BYTES)
            log->entries[offset].stored[sizeof(head) + 5] |= 0x80;
    }
}

/* ---- at the end ---- */

static int reference_act(void *machine, const struct leat_action *action)
{
    return machine_act(machine, action);
}

static void reference_take(struct ledger *ledger, const struct leat_input *input)
{
    struct order order;
    ledger_take(ledger, input);
    if (input->kind != LEAT_INPUT_COMMAND)
        return;
    memcpy(&order, input->data, sizeof(order));
    struct call *call = &calls.items[order.id];
    REQUIRE(++call->applications == 1, "SV7", "call %" PRIu64 " is applied twice", order.id);
    REQUIRE(!call->previous || call->previous->applications == 1 ||
                call->previous->order.deadline_ns != 0,
            "SN2", "call %" PRIu64 " is applied before the previous one", order.id);
    REQUIRE(!call->has_ended || call->error != LEAT_OK ||
                call->value == (order.verb == VERB_GET ? ledger->limit : ledger->total),
            "SV3", "call %" PRIu64 " has got a wrong reply", order.id);
}

static void require_calls_applied(void)
{
    for (const struct call *call = calls.items; call < calls.items + calls.count; call++) {
        bool is_refused = call->error == LEAT_EAGAIN || call->error == LEAT_EREJECTED;
        REQUIRE(!call->has_ended || call->applications == (call->error == LEAT_OK) ||
                    (call->error != LEAT_OK && !is_refused),
                "SV7", "call %" PRIu64 " has ended with %s, and is applied %u times",
                call->order.id, leat_error_name(call->error), call->applications);
    }
}

void require_reference_output(void)
{
    static struct machine machine = {.version_max = 1};
    struct ledger ledger = {.act = reference_act, .context = &machine};
    struct leat_reader *commands = history_open(STORE_IN, 0), *outputs = history_open(STORE_OUT, 0);
    struct leat_record record;
    struct leat_input input;
    machine.first_format = observed.control.first_format;
    machine.amendments = observed.control.amendments;
    machine_reset(&machine, NULL);
    while (leat_reader_next(commands, &record) == LEAT_OK) {
        command_read(commands, &record, machine.progress.format, &machine.command);
        machine_begin(&machine);
        while (machine_next(&machine, &input) == 1)
            reference_take(&ledger, &input);
    }
    for (; leat_reader_next(outputs, &record) == LEAT_OK; outbox_drop_first(&machine))
        REQUIRE(span_equals(stored_message(outputs), produced_span(outbox_first(&machine))), "SV3",
                "output %" PRIu64 " is not what a correct process gives", record.offset);
    leat_reader_close(commands);
    leat_reader_close(outputs);
    require_calls_applied();
}
