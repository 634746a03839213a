/* SPDX-License-Identifier: Apache-2.0
 *
 * Describes and resets a group without joining it (group_private.h).
 * Tests: tests/system/topics/test_groups.py.
 */
#include <stdlib.h>
#include <string.h>

#include "group/group_private.h"

struct visit {
    struct group_log log;
    struct group_state next;
};

static int visit_begin(struct leat_topic *topic, const char *name, uint64_t deadline_ns,
                       struct visit **ret_visit)
{
    *ret_visit = calloc(1, sizeof(**ret_visit));
    if (!*ret_visit)
        return LEAT_ENOMEM;
    return group_log_open(&(*ret_visit)->log, topic, name, false, deadline_ns,
                          &(struct topic_why){0});
}

static int visit_end(struct visit *visit, int rc)
{
    if (visit)
        group_log_close(&visit->log);
    free(visit);
    return rc;
}

int leat_group_describe(struct leat_topic *topic, const char *name, uint64_t timeout_ns,
                        struct leat_group_member *members, unsigned max,
                        struct leat_group_partition *partitions)
{
    uint64_t deadline_ns = client_deadline(client_now_ns(), timeout_ns);
    CLIENT_KEEP_DEADLINE(deadline_ns);
    struct visit *visit;
    int rc = visit_begin(topic, name, deadline_ns, &visit);
    if (rc != LEAT_OK)
        return visit_end(visit, rc);
    struct group_state *state = &visit->log.state;
    group_widen(state, topic->count);
    for (unsigned i = 0; i < state->member_count && i < max; i++) {
        const struct group_member *member = &state->members[i];
        members[i] = (struct leat_group_member){
            .id = member->id,
            .lease_end_ns = client_deadline(member->renewed_ns, member->lease_ns)};
        memcpy(members[i].name, member->name, sizeof(members[i].name));
    }
    uint64_t store_until_ns = client_now_ns() + TOPIC_STORE_NS;
    for (uint32_t i = 0; i < topic->count; i++) {
        /* A partition that cannot be read now leaves its offset as it is stored. */
        struct consumer_resume resume = {.offset = state->stored.places.offsets[i]};
        rc = history_resume(topic, &state->stored, i, false, client_now_ns(), store_until_ns,
                            &resume);
        if (rc < 0 && client_is_late(client_wait_end_ns(UINT64_MAX)))
            return visit_end(visit, LEAT_EDEADLINE);
        partitions[i] = (struct leat_group_partition){
            .offset = resume.offset,
            .member = state->owners[i] == GROUP_NOBODY ? 0 : state->members[state->owners[i]].id};
    }
    return visit_end(visit, (int)state->member_count);
}

static int places_find(struct leat_topic *topic, enum leat_from from, uint64_t value,
                       uint64_t deadline_ns, struct consumer_places *places)
{
    for (uint32_t i = 0; i < topic->count; i++) {
        int rc = history_start(topic, i, from, value, deadline_ns, &places->offsets[i]);
        if (rc != LEAT_OK)
            return rc;
        places->stamps[i] = history_stamp(topic, i, places->offsets[i]);
    }
    return LEAT_OK;
}

/* While members are listed, one unchanged record shows whether their leases have run out (CG2). */
static int reset_visited(struct visit *visit, struct leat_topic *topic, enum leat_from from,
                         uint64_t value, uint64_t deadline_ns)
{
    struct group_state *next = &visit->next;
    for (bool has_probed = false;;) {
        int rc = group_log_follow(&visit->log, deadline_ns);
        if (rc != LEAT_OK)
            return rc;
        *next = visit->log.state;
        group_evict(next, 0);
        group_widen(next, topic->count);
        if (next->member_count > 0 && has_probed)
            return LEAT_EBUSY;
        if (next->stored.count > topic->count)
            return LEAT_EAGAIN; /* the topic has grown since it was opened */
        if (next->member_count == 0)
            rc = places_find(topic, from, value, deadline_ns, &next->stored.places);
        if (rc == LEAT_OK)
            rc = group_log_append(&visit->log, next, deadline_ns);
        if (rc != LEAT_ECONDITION && (rc != LEAT_OK || next->member_count == 0))
            return rc;
        has_probed = true;
    }
}

int leat_group_reset(struct leat_topic *topic, const char *name, enum leat_from from,
                     uint64_t value, uint64_t timeout_ns)
{
    struct visit *visit;
    uint64_t deadline_ns = client_deadline(client_now_ns(), timeout_ns);
    CLIENT_KEEP_DEADLINE(deadline_ns);
    if ((unsigned)from > LEAT_FROM_TIME)
        return LEAT_EINVAL;
    int rc = visit_begin(topic, name, deadline_ns, &visit);
    return visit_end(visit,
                     rc == LEAT_OK ? reset_visited(visit, topic, from, value, deadline_ns) : rc);
}
