/* SPDX-License-Identifier: Apache-2.0
 *
 * The protocol allows a note to arrive at any later time, at any leader of its log. The network
 * seldom does that, because a note is addressed to one node. So old notes are delivered again here,
 * above all to a leader that has just been elected. A deposed leader may also hold a row that never
 * commits, and ask about it. Such questions are made up here, and their answers reach a leader
 * without the row. Every "absent" is checked as it is sent (TX3).
 */
#include "notes.h"

#include "check_private.h"
#include "faults.h"
#include "transact.h"

#define KEPT_MAX   32u /* notes for each log */
#define CLAIMS_MAX 256u

static struct {
    struct leat_wire_note kept[KEPT_MAX];
    uint64_t count;
    uint32_t term; /* of the newest leader that was seen */
    uint64_t loses_until_ns;
} logs[LEDGER_LOGS_MAX];

/* The notes of the current pass that say "absent". */
static struct leat_wire_note claims[CLAIMS_MAX];
static unsigned claim_count;

void notes_lose_parts(void)
{
    uint32_t log = 1 + (uint32_t)world_draw(STREAM_TXN, draw.logs);
    logs[log].loses_until_ns =
        world.now_ns + world_between(STREAM_TXN, 1, 4) * draw.election_ms * SIM_MS * 3 / 2;
}

void notes_lose_parts_until(uint32_t log, uint64_t until_ns)
{
    logs[log].loses_until_ns = until_ns;
}

bool notes_part_is_lost(uint32_t log, const struct node_append *append)
{
    bool is_lost = append->kind == LEAT_RING_PART && faults_are_on() && ledger_follows(log) &&
                   world.now_ns < logs[log].loses_until_ns;
    fault_counts.lost_part += is_lost;
    return is_lost;
}

void __real_note_send(struct txn_table *txns, const struct leat_wire_note *note);
void __wrap_note_send(struct txn_table *txns, const struct leat_wire_note *note);
void __wrap_note_send(struct txn_table *txns, const struct leat_wire_note *note)
{
    if (note->kind == LEAT_NOTE_ABSENT && claim_count < CLAIMS_MAX)
        claims[claim_count++] = *note;
    if (note->kind <= LEAT_NOTE_ABSENT && ledger_follows(note->to_log))
        logs[note->to_log].kept[logs[note->to_log].count++ % KEPT_MAX] = *note;
    __real_note_send(txns, note);
}

void notes_check(void)
{
    for (unsigned i = 0; i < claim_count; i++) {
        if (ledger_follows(claims[i].from_log))
            check_txn_absent(claims[i].from_log, &claims[i].name);
    }
    claim_count = 0;
}

static void deliver_late(struct node_worker *worker, struct node_log *log, uint64_t index)
{
    struct leat_wire_note note = logs[log->id].kept[index % KEPT_MAX];
    if (note.began_pos == LEAT_NOTE_NO_POSITION && world_draw(STREAM_TXN, 2))
        note.began_pos = 0; /* as release 0.2.0 answers */
    fault_counts.late_note++;
    txn_take(&worker->txns, log, &note);
}

/* The question that a deposed leader of another log would send about the row. */
static void deliver_question(struct node_worker *worker, struct node_log *log,
                             const struct leat_part_row *row)
{
    const struct sim_txn *txn = check_txn_named(&row->name);
    unsigned from = (unsigned)world_draw(STREAM_TXN, row->count);
    if (!txn || txn->count != row->count || from == row->self || !txn->parts[from].is_followed)
        return;
    const struct leat_wire_note question = {.name = row->name,
                                            .from_log = txn->parts[from].log,
                                            .to_log = log->id,
                                            .began_pos = txn->parts[row->self].began_pos,
                                            .kind = LEAT_NOTE_VOTES,
                                            .flags = LEAT_NOTE_ASKS,
                                            .count = row->count,
                                            .from = (uint8_t)from,
                                            .to = row->self};
    fault_counts.deposed_question++;
    txn_take(&worker->txns, log, &question);
}

static void deliver_some(struct node_worker *worker, struct node_log *log)
{
    uint64_t count = logs[log->id].count, first = count > KEPT_MAX ? count - KEPT_MAX : 0;
    bool is_new = log->core.term > logs[log->id].term;
    const struct leat_parts *parts = log->committed.parts;
    if (parts->newest != 0 && world_chance(STREAM_TXN, draw.late_note_ppm))
        deliver_question(worker, log, leat_parts_linked(parts, parts->newest));
    if (is_new)
        logs[log->id].term = log->core.term;
    if (is_new && world_draw(STREAM_TXN, 4) != 0) {
        reached.txn_late_at_new_leader += count > 0;
        for (uint64_t index = first; index < count; index++)
            deliver_late(worker, log, index);
    } else if (count > 0 && world_chance(STREAM_TXN, draw.late_note_ppm)) {
        deliver_late(worker, log, first + world_draw(STREAM_TXN, count - first));
    }
}

/* Late notes arrive beside other datagrams, so that they wake nobody. */
unsigned __real_pass_receive(struct node_worker *worker);
unsigned __wrap_pass_receive(struct node_worker *worker);
unsigned __wrap_pass_receive(struct node_worker *worker)
{
    claim_count = 0; /* of a pass that did not end */
    unsigned work = __real_pass_receive(worker);
    for (uint32_t id = 1; id <= draw.logs && work > 0 && draw.late_note_ppm > 0; id++) {
        struct node_log *log = worker_log(&worker->logs, id);
        if (faults_are_on() && log && log->core.role == LEAT_LEADER && log->tail_is_valid)
            deliver_some(worker, log);
    }
    return work;
}
