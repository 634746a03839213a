/* SPDX-License-Identifier: Apache-2.0
 *
 * The two vote slots: incarnation, pinned peers, term and vote of every log. A round writes one
 * slot, waits, writes the other one, waits: at every moment one of them is whole, and a vote is
 * reported only when both are. It begins with the slot that was not read at open, which may be all
 * that an earlier power cut left. Votes asked for meanwhile go into the next round.
 *
 *   stage 0 (idle) -> 1 (the first in flight) -> 2 (the second in flight) -> 0
 */
#include "../state.h"
#include "../disk/files.h"
#include "../write/write.h"
#include "votes.h"

#include <stdlib.h>
#include <string.h>

#include "base/crc.h"

static size_t votes_replicas_bytes(const struct leat_vote_slot *head)
{
    return head->version == LEAT_VOTES_VERSION_MEMBERSHIP
               ? head->vote_count * sizeof(struct leat_vote_replica)
               : 0;
}

uint32_t votes_encode(uint8_t *slot_bytes, const struct vote_state *state, uint32_t slot)
{
    struct leat_vote_slot *head = (void *)slot_bytes;
    uint8_t *to = slot_bytes + sizeof(*head);
    size_t pins_bytes = state->head.peer_count * sizeof(state->pins[0]);
    size_t votes_bytes = state->head.vote_count * sizeof(state->votes[0]);
    size_t replicas_bytes = votes_replicas_bytes(&state->head);

    LEAT_ASSERT(state->head.peer_count <= LEAT_NODES_MAX);
    LEAT_ASSERT(state->head.vote_count <= LEAT_LOGS_MAX);
    uint32_t used = (uint32_t)(sizeof(*head) + pins_bytes + votes_bytes + replicas_bytes);
    uint32_t bytes = (uint32_t)block_end(used);
    memset(slot_bytes, 0, bytes);
    *head = state->head;
    head->magic = LEAT_VOTES_MAGIC;
    if (head->version != LEAT_VOTES_VERSION_MEMBERSHIP)
        head->version = LEAT_STORAGE_VERSION;
    head->slot = slot;
    head->crc = 0;
    memcpy(to, state->pins, pins_bytes);
    memcpy(to + pins_bytes, state->votes, votes_bytes);
    memcpy(to + pins_bytes + votes_bytes, state->replicas, replicas_bytes);
    head->crc = leat_crc32c(0, slot_bytes, used);
    return bytes;
}

static bool votes_decode_of(const uint8_t *slot_bytes, uint32_t logs_max, uint32_t slot,
                            const struct leat_uuid *node, struct vote_state *ret_state)
{
    struct leat_vote_slot head;
    memcpy(&head, slot_bytes, sizeof(head));
    bool has_replicas = head.version == LEAT_VOTES_VERSION_MEMBERSHIP;
    if (head.magic != LEAT_VOTES_MAGIC || (head.version != LEAT_STORAGE_VERSION && !has_replicas) ||
        head.slot != slot || head.peer_count > (has_replicas ? LEAT_NODES_MAX : LEAT_MEMBERS_MAX) ||
        head.vote_count > logs_max || !leat_uuid_equal(&head.node, node))
        return false;
    size_t pins_bytes = head.peer_count * sizeof(ret_state->pins[0]);
    size_t votes_bytes = head.vote_count * sizeof(ret_state->votes[0]);
    size_t replicas_bytes = votes_replicas_bytes(&head);
    const uint8_t *replicas = slot_bytes + sizeof(head) + pins_bytes + votes_bytes;
    struct leat_vote_slot blank = head;
    blank.crc = 0;
    uint32_t crc = leat_crc32c(0, &blank, sizeof(blank));
    crc = leat_crc32c(crc, slot_bytes + sizeof(head), pins_bytes + votes_bytes + replicas_bytes);
    if (crc != head.crc)
        return false;
    ret_state->head = head;
    memcpy(ret_state->pins, slot_bytes + sizeof(head), pins_bytes);
    memcpy(ret_state->votes, slot_bytes + sizeof(head) + pins_bytes, votes_bytes);
    memset(ret_state->replicas, 0, head.vote_count * sizeof(ret_state->replicas[0]));
    memcpy(ret_state->replicas, replicas, replicas_bytes);
    struct leat_vote_witness *witness = &ret_state->witness;
    memcpy(witness, replicas + replicas_bytes, sizeof(*witness));
    if (witness->magic != LEAT_WITNESS_MAGIC || witness->crc != witness_crc(witness, head.crc) ||
        witness->journal_sequence > INT64_MAX / 2)
        memset(witness, 0, sizeof(*witness));
    return true;
}

bool votes_decode(const uint8_t *slot_bytes, uint32_t slot, const struct leat_uuid *node,
                  struct vote_state *ret_state)
{
    return votes_decode_of(slot_bytes, LEAT_LOGS_FEW, slot, node, ret_state);
}

static bool votes_is_member(const struct leat_identity *identity, uint32_t node_id)
{
    LEAT_ASSERT(identity->member_count <= LEAT_MEMBERS_MAX);
    for (uint32_t i = 0; i < identity->member_count; i++) {
        if (identity->member_ids[i] == node_id)
            return true;
    }
    return false;
}

/* A vote for a node that is none: whom it was for is not known, so the slot is damaged. */
static bool votes_name_members(const struct leat_identity *identity, const struct vote_state *state)
{
    if (state->head.version == LEAT_VOTES_VERSION_MEMBERSHIP)
        return true;
    for (uint32_t i = 0; i < state->head.vote_count; i++) {
        if (state->votes[i].voted_for != LEAT_VOTED_NONE &&
            !votes_is_member(identity, state->votes[i].voted_for))
            return false;
    }
    return true;
}

/* Of members, and of each one: there is room for those, whoever wrote the slot. */
static void votes_adopt_pins(struct leat_storage *storage, const struct vote_state *state)
{
    storage->votes.pin_count = 0;
    for (uint32_t i = 0; i < state->head.peer_count; i++) {
        const struct leat_peer_pin *pin = &state->pins[i];
        if ((state->head.version == LEAT_VOTES_VERSION_MEMBERSHIP ||
             votes_is_member(&storage->identity, pin->node_id)) &&
            !leat_storage_peer_pin(storage, pin->node_id))
            storage->votes.pins[storage->votes.pin_count++] = *pin;
    }
    /* nothing is said before the first round of this life, which has them in both slots */
    memcpy(storage->votes.pins_written, storage->votes.pins, sizeof(storage->votes.pins));
    storage->votes.pins_written_count = storage->votes.pin_count;
}

static void votes_adopt(struct leat_storage *storage, const struct vote_state *state)
{
    storage->votes.sequence = state->head.sequence;
    storage->incarnation = max_u64(storage->incarnation, state->head.incarnation);
    votes_adopt_pins(storage, state);
    for (uint32_t i = 0; i < storage->log_count; i++)
        storage->logs[i].vote.voted_for = LEAT_VOTED_NONE;
    for (uint32_t j = 0; j < state->head.vote_count; j++) {
        const struct leat_vote *vote = &state->votes[j];
        struct log *log = log_find_opened(storage, (uint64_t)vote->log_id << 32 | vote->generation);
        if (!log)
            continue;
        log->vote.term = vote->term;
        log->vote.voted_for = vote->voted_for;
        log->vote.replica = state->replicas[j];
    }
}

int votes_read(struct leat_storage *storage, char *error, unsigned error_bytes)
{
    static const char both_bad[] = "both vote slots are damaged: the node cannot start because it "
                                   "may have voted; replace the node";
    struct vote_state *states = calloc(2, sizeof(*states));
    bool good[2] = {false, false};
    if (!states)
        return leat_refuse(error, error_bytes, LEAT_ENOMEM, "out of memory");
    for (uint32_t slot = 0; slot < 2; slot++) {
        memset(storage->votes.slot, 0, storage->votes.slot_bytes);
        good[slot] =
            leat_file_read(storage->votes_fd, storage->votes.slot, storage->votes.slot_bytes,
                           (uint64_t)slot * storage->votes.slot_bytes) == LEAT_OK &&
            votes_decode_of(storage->votes.slot, storage->logs_max, slot, &storage->identity.node,
                            &states[slot]) &&
            votes_name_members(&storage->identity, &states[slot]);
    }
    /* K1: the newer; K2, K3: the good one; K4: neither */
    bool first = good[0] && (!good[1] || states[0].head.sequence >= states[1].head.sequence);
    if (!good[first ? 1 : 0])
        memset(&states[first ? 1 : 0], 0, sizeof(*states));
    if (good[0] || good[1]) {
        votes_adopt(storage, &states[first ? 0 : 1]);
        witness_adopt(storage, &states[first ? 0 : 1], &states[first ? 1 : 0]);
    }
    storage->votes.first = first ? 1 : 0;
    free(states);
    return good[0] || good[1] ? LEAT_OK : leat_refuse(error, error_bytes, LEAT_EVOTES, both_bad);
}

/* ---- rounds ---- */

/* A log that a crash may bring back keeps its vote: without it, it would be a founder (MB7). */
static bool votes_are_kept(const struct log *log)
{
    return log->state == LOG_LIVE || log->state == LOG_NAMING || log->state == LOG_PLACING ||
           log->state == LOG_ENDING || log->state == LOG_UNNAMING || log->state == LOG_REMOVING ||
           (log->state == LOG_MAKING && log->vote.name_round != 0);
}

static bool votes_need_membership(const struct leat_storage *storage)
{
    for (uint32_t i = 0; i < storage->votes.pin_count; i++) {
        if (!votes_is_member(&storage->identity, storage->votes.pins[i].node_id))
            return true;
    }
    for (uint32_t i = 0; i < storage->log_count; i++) {
        const struct log_vote *vote = &storage->logs[i].vote;
        if (votes_are_kept(&storage->logs[i]) &&
            (vote->replica.name != LEAT_NAME_FOUNDER || vote->replica.floor_pos != 0 ||
             (vote->voted_for != LEAT_VOTED_NONE &&
              !votes_is_member(&storage->identity, vote->voted_for))))
            return true;
    }
    return false;
}

static void votes_capture(struct leat_storage *storage, uint64_t now_ns)
{
    /* straight into the slot's image, as votes_encode() lays it out */
    struct leat_vote_slot *head = (void *)storage->votes.slot;
    struct leat_peer_pin *pins = (void *)(head + 1);
    struct leat_vote *votes = (void *)(pins + storage->votes.pin_count);
    uint32_t vote_count = 0, used;
    for (uint32_t i = 0; i < storage->log_count; i++)
        vote_count += votes_are_kept(&storage->logs[i]);
    bool has_replicas = votes_need_membership(storage);
    struct leat_vote_replica *replicas = (void *)(votes + vote_count);
    used =
        (uint32_t)((uint8_t *)(replicas + (has_replicas ? vote_count : 0)) - storage->votes.slot);
    used += sizeof(struct leat_vote_witness);

    LEAT_ASSERT(storage->votes.stage == 0 && used <= storage->votes.slot_bytes);
    storage->votes.bytes = (uint32_t)block_end(used);
    memset(storage->votes.slot, 0, storage->votes.bytes);
    *head = (struct leat_vote_slot){
        .magic = LEAT_VOTES_MAGIC,
        .version = has_replicas ? LEAT_VOTES_VERSION_MEMBERSHIP : LEAT_STORAGE_VERSION,
        .node = storage->identity.node,
        .sequence = ++storage->votes.sequence,
        .incarnation = storage->incarnation,
        .vote_count = vote_count,
        .peer_count = storage->votes.pin_count,
    };
    memcpy(pins, storage->votes.pins, storage->votes.pin_count * sizeof(*pins));
    for (uint32_t i = 0; i < storage->log_count; i++) {
        struct log *log = &storage->logs[i];
        if (!votes_are_kept(log))
            continue;
        *votes++ =
            (struct leat_vote){log->log_id, log->generation, log->vote.term, log->vote.voted_for};
        if (has_replicas)
            *replicas++ = log->vote.replica;
        LEAT_ASSERT(!log->vote.flying);
        log->vote.flying = log->vote.wanted;
        log->vote.flying_seq = log->vote.seq;
        log->vote.wanted = false;
    }
    witness_capture(storage, (void *)replicas, now_ns);
    storage->votes.wanted = 0;
    storage->votes.pins_changed = false;
}

static void votes_write_slot(struct leat_storage *storage, uint32_t slot)
{
    struct leat_vote_slot *head = (void *)storage->votes.slot;
    uint32_t used =
        (uint32_t)(sizeof(*head) + head->peer_count * sizeof(struct leat_peer_pin) +
                   head->vote_count * sizeof(struct leat_vote) + votes_replicas_bytes(head));
    head->slot = slot;
    head->crc = 0;
    head->crc = leat_crc32c(0, storage->votes.slot, used);
    struct leat_vote_witness *witness = (void *)(storage->votes.slot + used);
    witness->crc = witness_crc(witness, head->crc);
    struct operation *operation = operation_take(storage, OPERATION_VOTE);
    operation->file = (struct leat_disk_file){storage->votes_fd, SLOT_VOTES};
    operation->bytes = storage->votes.slot;
    operation->left_bytes = storage->votes.bytes;
    operation->offset = (uint64_t)slot * storage->votes.slot_bytes;
    storage->votes.stage++;
    storage->counters.vote_writes++;
    operation_issue(storage, operation);
}

/* The second slot at once when the first is complete. */
void votes_written(struct leat_storage *storage)
{
    LEAT_ASSERT(storage->votes.stage == 1 || storage->votes.stage == 2);
    if (storage->votes.stage == 1) {
        votes_write_slot(storage, 1 - storage->votes.first);
        return;
    }
    const struct leat_vote_slot *head = (void *)storage->votes.slot;
    memcpy(storage->votes.pins_written, head + 1,
           head->peer_count * sizeof(storage->votes.pins_written[0]));
    storage->votes.pins_written_count = head->peer_count;
    storage->votes.stage = 0;
    storage->votes.sequence_written = head->sequence;
    storage->witness.stamp = (struct leat_lineage_stamp){head->incarnation, head->sequence};
    for (uint32_t i = 0; i < storage->log_count; i++) {
        struct log *log = &storage->logs[i];
        if (log->stamp && (log->state == LOG_LIVE || log->state == LOG_LENT))
            leat_stamp_store(log->stamp, storage->witness.stamp);
        if (log->state == LOG_MAKING) /* it may wait for this round (life.c) */
            atomic_store_explicit(&storage->shared.attention, 1, memory_order_relaxed);
        if (!log->vote.flying)
            continue;
        log->vote.flying = false;
        if (!log->vote.report)
            storage->votes.to_report++;
        log->vote.report = true;
    }
}

uint64_t votes_pace_ns(const struct leat_storage *storage)
{
    return storage->log_count > LEAT_LOGS_FEW ? (uint64_t)storage->log_count * 1000 : 0;
}

void votes_issue(struct leat_storage *storage, uint64_t now_ns)
{
    bool pins_due =
        storage->votes.pins_changed && now_ns - storage->votes.pins_changed_ns >= PIN_WRITE_NS;
    if (storage->votes.stage != 0 || storage->votes.to_report > 0 ||
        now_ns - storage->votes.issued_ns < votes_pace_ns(storage) ||
        storage->io.operations_free == 0 ||
        (storage->votes.wanted == 0 && !pins_due && now_ns < storage->witness.due_ns))
        return;
    storage->votes.issued_ns = now_ns;
    votes_capture(storage, now_ns);
    votes_write_slot(storage, storage->votes.first);
}

unsigned votes_report(struct leat_storage *storage, struct leat_storage_event *events, unsigned max)
{
    unsigned count = 0;
    for (uint32_t i = 0; i < storage->log_count && storage->votes.to_report > 0; i++) {
        struct log *log = &storage->logs[i];
        if (!log->vote.report)
            continue;
        if (count == max)
            break;
        events[count++] = (struct leat_storage_event){
            .kind = LEAT_STORAGE_VOTED, .log_index = i, .sequence = log->vote.flying_seq};
        log->vote.report = false;
        storage->votes.to_report--;
    }
    return count;
}

/* ---- the interface ---- */

void leat_storage_vote(struct leat_storage *storage, uint32_t index, uint32_t term,
                       uint32_t voted_for, uint64_t vote_seq)
{
    LEAT_ASSERT(leat_storage_log_exists(storage, index));
    struct log *log = &storage->logs[index];
    if (storage->fenced)
        return;
    if (voted_for == LEAT_VOTED_RETIRED && term == log->vote.term &&
        log->vote.voted_for != LEAT_VOTED_NONE)
        voted_for = log->vote.voted_for;
    LEAT_ASSERT(term >= log->vote.term); /* R2 */
    LEAT_ASSERT(term > log->vote.term || log->vote.voted_for == LEAT_VOTED_NONE ||
                log->vote.voted_for == voted_for); /* R3 */
    log->vote.term = term;
    log->vote.voted_for = voted_for;
    log->vote.seq = vote_seq;
    if (!log->vote.wanted)
        storage->votes.wanted++;
    log->vote.wanted = true;
}

void leat_storage_set_replica(struct leat_storage *storage, uint32_t index,
                              const struct leat_vote_replica *replica)
{
    LEAT_ASSERT(leat_storage_log_exists(storage, index));
    storage->logs[index].vote.replica = *replica;
}

static void pins_change(struct leat_storage *storage)
{
    if (!storage->votes.pins_changed)
        storage->votes.pins_changed_ns = storage->seen_ns;
    storage->votes.pins_changed = true;
}

uint32_t leat_storage_pinned_nodes(const struct leat_storage *storage, uint32_t *ret_node_ids)
{
    for (unsigned i = 0; i < storage->votes.pin_count; i++)
        ret_node_ids[i] = storage->votes.pins[i].node_id;
    return storage->votes.pin_count;
}

void leat_storage_unpin_peer(struct leat_storage *storage, uint32_t node_id)
{
    for (unsigned i = 0; i < storage->votes.pin_count; i++) {
        if (storage->votes.pins[i].node_id != node_id)
            continue;
        storage->votes.pins[i] = storage->votes.pins[--storage->votes.pin_count];
        pins_change(storage);
        return;
    }
}

void leat_storage_pin_peer(struct leat_storage *storage, const struct leat_peer_pin *pin)
{
    unsigned i = 0;
    while (i < storage->votes.pin_count && storage->votes.pins[i].node_id != pin->node_id)
        i++;
    LEAT_ASSERT(i < LEAT_NODES_MAX);
    if (i == storage->votes.pin_count)
        storage->votes.pin_count++;
    else if (memcmp(&storage->votes.pins[i], pin, sizeof(*pin)) == 0)
        return;
    storage->votes.pins[i] = *pin;
    pins_change(storage);
}

static const struct leat_peer_pin *pin_of(const struct leat_peer_pin *pins, unsigned count,
                                          uint32_t node_id)
{
    LEAT_ASSERT(count <= LEAT_NODES_MAX);
    for (unsigned i = 0; i < count; i++) {
        if (pins[i].node_id == node_id)
            return &pins[i];
    }
    return NULL;
}

const struct leat_peer_pin *leat_storage_peer_pin(const struct leat_storage *storage,
                                                  uint32_t node_id)
{
    return pin_of(storage->votes.pins, storage->votes.pin_count, node_id);
}

const struct leat_peer_pin *leat_storage_peer_pin_written(const struct leat_storage *storage,
                                                          uint32_t node_id)
{
    return pin_of(storage->votes.pins_written, storage->votes.pins_written_count, node_id);
}
