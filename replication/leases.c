/* SPDX-License-Identifier: Apache-2.0
 *
 * Session leases (replication/leases.h). Tests: tests/replication/test_leases.c.
 */
#include "replication/leases.h"

#include <string.h>

#include "base/assert.h"

#define GOLDEN_RATIO 0x9e3779b97f4a7c15ULL

uint32_t leat_client_fingerprint(const struct leat_uuid *client)
{
    uint64_t words[2];
    memcpy(words, client->bytes, sizeof(words));
    uint64_t mixed = words[0] * GOLDEN_RATIO;
    mixed = (mixed ^ mixed >> 32 ^ words[1]) * GOLDEN_RATIO;
    uint32_t fingerprint = (uint32_t)((mixed ^ mixed >> 32) * GOLDEN_RATIO >> 32);
    return fingerprint != 0 ? fingerprint : 1;
}

void leat_presence_take(struct leat_presence *presence, uint64_t asked_ns, uint32_t first,
                        uint32_t total, const uint32_t *fingerprints, uint32_t count)
{
    LEAT_ASSERT(total <= LEAT_PRESENCE_MAX && first <= total && count <= total - first);
    if (asked_ns <= presence->asked_ns)
        return;
    if (first == 0) {
        presence->parts_asked_ns = asked_ns;
        presence->parts_count = 0;
    }
    if (asked_ns != presence->parts_asked_ns || first != presence->parts_count)
        return;
    memcpy(presence->parts + first, fingerprints, count * sizeof(*fingerprints));
    presence->parts_count += count;
    if (presence->parts_count < total)
        return;
    memcpy(presence->fingerprints, presence->parts, total * sizeof(*fingerprints));
    presence->count = total;
    presence->asked_ns = asked_ns;
    presence->silent_ns = 0;
}

/* Linear probing: the slot that holds the fingerprint, or the empty one where it belongs. */
static uint32_t roll_slot(const struct leat_roll *roll, uint32_t fingerprint)
{
    uint32_t slot = fingerprint % LEAT_ROLL_SLOTS;
    while (roll->slots[slot] != 0 && roll->slots[slot] != fingerprint)
        slot = (slot + 1) % LEAT_ROLL_SLOTS;
    return slot;
}

static void roll_insert(struct leat_roll *roll, const uint32_t *fingerprints, uint32_t count)
{
    LEAT_ASSERT(count <= LEAT_PRESENCE_MAX);
    for (uint32_t i = 0; i < count; i++) {
        uint32_t slot = roll_slot(roll, fingerprints[i]);
        if (roll->slots[slot] != 0)
            continue;
        LEAT_ASSERT(roll->count < LEAT_ROLL_SLOTS / 2);
        roll->taken[roll->count++] = (uint16_t)slot;
        roll->slots[slot] = fingerprints[i];
    }
}

void leat_roll_begin(struct leat_roll *roll, uint64_t now_ns, const uint32_t *fingerprints,
                     uint32_t count)
{
    while (roll->count > 0)
        roll->slots[roll->taken[--roll->count]] = 0;
    roll->as_of_ns = now_ns;
    roll_insert(roll, fingerprints, count);
}

void leat_roll_add(struct leat_roll *roll, const struct leat_presence *presence,
                   uint64_t silent_max_ns)
{
    if (presence->silent_ns >= silent_max_ns)
        return;
    if (roll->as_of_ns > presence->asked_ns)
        roll->as_of_ns = presence->asked_ns;
    roll_insert(roll, presence->fingerprints, presence->count);
}

void leat_leases_scan(struct leat_leases *leases, const struct leat_sessions *sessions,
                      const struct leat_roll *roll, uint64_t now_ns, uint64_t end_pos)
{
    bool is_first = leases->scanned_ns == 0;
    uint32_t left = sessions->count;
    for (uint32_t i = 0; i < LEAT_SESSIONS_MAX && left > 0; i++) {
        const struct leat_session_row *row = &sessions->rows[i];
        if (row->session == 0)
            continue;
        left--;
        bool appended = row->last_position >= leases->scanned_pos;
        if (roll->slots[roll_slot(roll, leat_client_fingerprint(&row->client))] != 0)
            leases->absent_ns[i] = 0;
        else if (is_first || appended || leases->absent_ns[i] == 0)
            leases->absent_ns[i] = now_ns;
    }
    leases->scanned_ns = now_ns;
    leases->scanned_pos = end_pos;
    leases->as_of_ns = roll->as_of_ns;
}

static bool client_is_of(const struct leat_uuid *client, const uint32_t *uid)
{
    return !uid ||
           memcmp(client->bytes + sizeof(client->bytes) - sizeof(*uid), uid, sizeof(*uid)) == 0;
}

uint32_t leat_leases_oldest(const struct leat_leases *leases, const struct leat_sessions *sessions,
                            const uint32_t *uid)
{
    uint32_t oldest = 0, left = sessions->count;
    uint64_t oldest_ns = UINT64_MAX, oldest_pos = UINT64_MAX;
    for (uint32_t i = 0; i < LEAT_SESSIONS_MAX && left > 0; i++) {
        const struct leat_session_row *row = &sessions->rows[i];
        uint64_t absent_ns = leases->absent_ns[i];
        if (row->session == 0)
            continue;
        left--;
        if (absent_ns == 0 || absent_ns > oldest_ns || !client_is_of(&row->client, uid) ||
            (absent_ns == oldest_ns && row->last_position >= oldest_pos))
            continue;
        oldest = row->session;
        oldest_ns = absent_ns;
        oldest_pos = row->last_position;
    }
    return oldest;
}

bool leat_lease_lapsed(const struct leat_leases *leases, uint32_t session, uint64_t span_ns)
{
    LEAT_ASSERT(session >= 1 && session <= LEAT_SESSIONS_MAX);
    uint64_t absent_ns = leases->absent_ns[session - 1];
    return absent_ns != 0 && absent_ns + span_ns <= leases->as_of_ns;
}
