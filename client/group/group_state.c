/* SPDX-License-Identifier: Apache-2.0
 *
 * A group's state and its changes (group_private.h). A record is input from another process, and is
 * checked whole. Tests: tests/client/test_group_state.c, tests/fuzz/streams.c.
 */
#include <string.h>

#include "base/assert.h"
#include "group/group_private.h"
#include "include/client/adopt.h"

/* group_parse() refuses a record that would break this, and every change keeps it. */
static void state_assert(const struct group_state *state)
{
    LEAT_ASSERT(state->member_count <= LEAT_GROUP_MEMBERS);
    LEAT_ASSERT(state->stored.count <= LEAT_TOPIC_PARTITIONS_MAX);
    for (uint32_t i = 0; i < state->stored.count; i++)
        LEAT_ASSERT(state->owners[i] == GROUP_NOBODY || state->owners[i] < state->member_count);
}

/* ---- records ---- */

static size_t record_bytes(uint32_t member_count, uint32_t partition_count)
{
    return sizeof(struct group_head) + member_count * sizeof(struct group_member) +
           partition_count * (2 * sizeof(uint64_t) + 1);
}

static bool record_is_sane(const struct leat_record *record, struct group_head *ret_head)
{
    if (record->length < sizeof(*ret_head))
        return false;
    memcpy(ret_head, record->data, sizeof(*ret_head));
    size_t bytes = record_bytes(ret_head->member_count, ret_head->partition_count);
    if (ret_head->magic != GROUP_MAGIC || ret_head->member_count > LEAT_GROUP_MEMBERS ||
        ret_head->partition_count > LEAT_TOPIC_PARTITIONS_MAX || record->length < bytes)
        return false;
    const uint8_t *owners = (const uint8_t *)record->data + bytes - ret_head->partition_count;
    for (uint32_t i = 0; i < ret_head->partition_count; i++) {
        if (owners[i] != GROUP_NOBODY && owners[i] >= ret_head->member_count)
            return false;
    }
    return true;
}

static const uint8_t *take(const uint8_t *from, void *to, size_t bytes)
{
    memcpy(to, from, bytes);
    return from + bytes;
}

bool group_parse(const struct leat_record *record, struct group_state *state)
{
    struct consumer_stored *stored = &state->stored;
    struct group_head head;
    stored->version = record->offset + 1;
    if (!record_is_sane(record, &head))
        return false;
    stored->time_ns = record->time_ns;
    stored->count = head.partition_count;
    state->member_count = head.member_count;
    const uint8_t *at = (const uint8_t *)record->data + sizeof(head);
    at = take(at, state->members, head.member_count * sizeof(state->members[0]));
    at = take(at, stored->places.offsets, stored->count * sizeof(uint64_t));
    at = take(at, stored->places.stamps, stored->count * sizeof(uint64_t));
    (void)take(at, state->owners, stored->count);
    for (uint32_t i = 0; i < state->member_count; i++) {
        struct group_member *member = &state->members[i];
        member->name[sizeof(member->name) - 1] = 0;
        if (member->renewed_ns == 0)
            member->renewed_ns = record->time_ns;
    }
    return true;
}

bool group_offsets_parse(const struct leat_record *record,
                         uint64_t ret_offsets[LEAT_PARTITIONS_MAX])
{
    struct group_state state = {0};
    if (!group_parse(record, &state))
        return false;
    memcpy(ret_offsets, state.stored.places.offsets, sizeof(state.stored.places.offsets));
    return true;
}

static uint8_t *put(uint8_t *to, const void *from, size_t bytes)
{
    memcpy(to, from, bytes);
    return to + bytes;
}

size_t group_format(const struct group_state *state, uint8_t to[GROUP_RECORD_BYTES_MAX])
{
    const struct consumer_stored *stored = &state->stored;
    const struct group_head head = {GROUP_MAGIC, (uint16_t)stored->count,
                                    (uint16_t)state->member_count};
    state_assert(state);
    uint8_t *at = put(to, &head, sizeof(head));
    at = put(at, state->members, state->member_count * sizeof(state->members[0]));
    at = put(at, stored->places.offsets, stored->count * sizeof(uint64_t));
    at = put(at, stored->places.stamps, stored->count * sizeof(uint64_t));
    return (size_t)(put(at, state->owners, stored->count) - to);
}

/* ---- members ---- */

unsigned group_find(const struct group_state *state, uint64_t id)
{
    for (unsigned i = 0; i < state->member_count; i++) {
        if (state->members[i].id == id)
            return i;
    }
    return GROUP_NOBODY;
}

static uint64_t lease_end(const struct group_member *member)
{
    return client_deadline(member->renewed_ns, member->lease_ns);
}

uint64_t group_first_expiry(const struct group_state *state, uint64_t id)
{
    uint64_t first_ns = UINT64_MAX;
    for (unsigned i = 0; i < state->member_count; i++) {
        if (state->members[i].id != id && lease_end(&state->members[i]) < first_ns)
            first_ns = lease_end(&state->members[i]);
    }
    return first_ns;
}

void group_remove(struct group_state *state, unsigned member)
{
    LEAT_ASSERT(member < state->member_count);
    for (uint32_t i = 0; i < state->stored.count; i++) {
        uint8_t *owner = &state->owners[i];
        if (*owner != GROUP_NOBODY && *owner >= member)
            *owner = *owner == member ? GROUP_NOBODY : (uint8_t)(*owner - 1);
    }
    memmove(&state->members[member], &state->members[member + 1],
            (--state->member_count - member) * sizeof(state->members[0]));
    state_assert(state);
}

void group_evict(struct group_state *state, uint64_t id)
{
    for (unsigned i = state->member_count; i-- > 0;) {
        if (state->members[i].id != id && lease_end(&state->members[i]) <= state->stored.time_ns)
            group_remove(state, i);
    }
}

/* ---- partitions ---- */

void group_widen(struct group_state *state, uint32_t partitions)
{
    LEAT_ASSERT(partitions <= LEAT_TOPIC_PARTITIONS_MAX);
    for (struct consumer_stored *stored = &state->stored; stored->count < partitions;
         stored->count++) {
        stored->places.offsets[stored->count] = 0;
        stored->places.stamps[stored->count] = STAMP_UNKNOWN;
        state->owners[stored->count] = GROUP_NOBODY;
    }
}

/* Shares differ by one at most. The larger ones go first to members that hold that many, so that as
 * few partitions as possible move. */
uint32_t group_share(const struct group_state *state, unsigned member)
{
    uint32_t held[GROUP_NOBODY + 1] = {0};
    LEAT_ASSERT(member < state->member_count);
    for (uint32_t i = 0; i < state->stored.count; i++)
        held[state->owners[i]]++;
    uint32_t least = state->stored.count / state->member_count;
    uint32_t larger = state->stored.count % state->member_count, before = 0;
    bool holds_more = held[member] > least;
    for (unsigned i = 0; i < state->member_count; i++)
        before += (held[i] > least) == holds_more ? i < member : !holds_more;
    return least + (before < larger);
}

uint32_t group_surplus(const struct group_state *state, unsigned member,
                       bool ret_surplus[LEAT_TOPIC_PARTITIONS_MAX])
{
    uint32_t left = group_share(state, member), unowned = 0;
    for (uint32_t i = 0; i < state->stored.count; i++) {
        unowned += state->owners[i] == GROUP_NOBODY;
        ret_surplus[i] = state->owners[i] == member && left == 0;
        left -= state->owners[i] == member && left > 0;
    }
    return left < unowned ? left : unowned;
}

bool group_renew(struct group_state *state, const struct group_member *own,
                 const bool is_held[LEAT_TOPIC_PARTITIONS_MAX])
{
    bool surplus[LEAT_TOPIC_PARTITIONS_MAX];
    unsigned member = group_find(state, own->id);
    if (member == GROUP_NOBODY && state->member_count >= GROUP_MEMBERS_MAX)
        return false;
    if (member == GROUP_NOBODY)
        member = state->member_count++;
    state->members[member] = *own;
    state->members[member].renewed_ns = 0;
    uint32_t wanted = group_surplus(state, member, surplus);
    for (uint32_t i = 0; i < state->stored.count; i++) {
        if (surplus[i] && !is_held[i]) {
            LEAT_ASSERT(state->owners[i] == member); /* it releases only its own */
            state->owners[i] = GROUP_NOBODY;
        } else if (state->owners[i] == GROUP_NOBODY && wanted > 0) {
            state->owners[i] = (uint8_t)member;
            wanted--;
        }
    }
    LEAT_ASSERT(wanted == 0);
    state_assert(state);
    return true;
}
