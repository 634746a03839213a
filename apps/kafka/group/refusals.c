/* SPDX-License-Identifier: Apache-2.0
 *
 * A member that a group has refused may commit once more, without a generation, before it joins
 * again. aiokafka does that. An empty group accepts such commits, so the member would overwrite the
 * offsets that a fork has lowered (KF17). Only its connection tells it from an operator who resets
 * them. Partitions that have never forked take the commit, as with Kafka.
 * Tests: tests/apps/kafka/test_forks.py.
 */
#include "group/group.h"
#include "partition/epochs.h"

void refusal_note(struct request *request, const char *name, int32_t generation,
                  enum kafka_error error)
{
    struct refusal *refusal = &request->session->refusal;
    if (generation < 0 || (error != KAFKA_UNKNOWN_MEMBER_ID && error != KAFKA_ILLEGAL_GENERATION))
        return;
    text_replace(&refusal->group, name);
    refusal->generation = generation;
}

static bool refusal_is_of(const struct refusal *refusal, const char *name)
{
    return refusal->group && is_same(refusal->group, name);
}

void refusal_forget(struct request *request, const char *name)
{
    struct refusal *refusal = &request->session->refusal;
    if (!refusal_is_of(refusal, name))
        return;
    free(refusal->group);
    refusal->group = NULL;
}

static bool listing_has_forked(const struct listing *listing)
{
    for (size_t i = 0; i < listing->count; i++) {
        if (listing->items[i].partition && partition_has_forked(listing->items[i].partition))
            return true;
    }
    return false;
}

/* The expiry of the last member raises the generation by one. That member may still commit, as with
 * Kafka. Otherwise a consumer that always outlasts its session would never advance. */
bool refusal_forbids_commit(const struct request *request, const char *name,
                            const struct group *group, const struct listing *listing)
{
    const struct refusal *refusal = &request->session->refusal;
    return refusal_is_of(refusal, name) &&
           !(group && group->generation == (int64_t)refusal->generation + 1) &&
           listing_has_forked(listing);
}
