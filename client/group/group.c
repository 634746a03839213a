/* SPDX-License-Identifier: Apache-2.0
 *
 * A member of a group (group_private.h). Its lanes follow the state that it has read: a lane is
 * open while the state gives it the partition, and paused while it is being released. It gives no
 * record after a write whose outcome is unknown, until that or another one has succeeded.
 * Tests: tests/system/topics/test_groups.py, tests/sim/.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "append/txn_private.h"
#include "group/member_private.h"
#include "read/reader_private.h"

#define SECOND_NS    (1000 * CLIENT_MS)
#define LEASE_NS     (10 * SECOND_NS)
#define LEASE_NS_MIN (100 * CLIENT_MS)
#define LEASE_NS_MAX (3600 * SECOND_NS)
#define WRITE_NS     SECOND_NS        /* for a renewal */
#define LOOK_NS      CLIENT_MS        /* between two looks at the group's log, while records come */
#define IDLE_NS      (20 * CLIENT_MS) /* the least between idle looks, and probes of log time */
#define BACKOFF_NS   200000u          /* doubles with each lost race, six times */

/* ---- lanes ---- */

/* Returns whether any lane had given uncommitted records. */
static bool lanes_close(struct leat_group *group)
{
    bool had_records = false;
    for (uint32_t i = 0; i < group->topic->count; i++) {
        had_records |= group->is_held[i];
        group->is_held[i] = false;
        topic_lane_close(&group->reader->lanes[i]);
    }
    group->synced_version = 0;
    return had_records;
}

static int lane_take(struct leat_group *group, uint32_t partition)
{
    struct consumer_resume resume;
    if (partition >= group->topic->count)
        return LEAT_EAGAIN; /* until the next refresh */
    int rc = history_resume(group->topic, &group->log.state.stored, partition, true,
                            client_now_ns(), READER_STORE_NEVER, &resume);
    group->outputs.count = 0;
    return rc == LEAT_OK ? history_seek(group->reader, partition, &resume) : rc;
}

/* LEAT_EREVOKED: records that it gave are another member's now. */
static int lanes_sync(struct leat_group *group)
{
    const struct group_state *state = &group->log.state;
    bool surplus[LEAT_TOPIC_PARTITIONS_MAX], is_whole = true;
    unsigned member = group_find(state, group->own.id);
    if (member == GROUP_NOBODY && group->was_member) {
        group->was_member = false;
        group->own.id = leat_rng_next(&group->rng) | 1;
        return lanes_close(group) && !group->needs_rewind ? LEAT_EREVOKED : LEAT_OK;
    }
    if (member == GROUP_NOBODY || group->synced_version == state->stored.version)
        return LEAT_OK;
    group->was_member = true;
    group->wants_change = group_surplus(state, member, surplus) > 0;
    for (uint32_t i = 0; i < state->stored.count; i++) {
        struct topic_lane *lane = &group->reader->lanes[i];
        int rc = LEAT_OK;
        if (state->owners[i] != member)
            topic_lane_close(lane);
        else if (!lane->reader && !surplus[i] && !group->needs_rewind)
            rc = lane_take(group, i);
        if (rc != LEAT_OK && !is_transient(rc))
            return rc;
        is_whole &= rc == LEAT_OK;
        /* A member goes on reading a partition for as long as it holds it (CG4). */
        lane->is_paused = surplus[i] && !group->is_held[i];
        group->wants_change |= lane->is_paused;
    }
    group->synced_version = is_whole ? state->stored.version : 0;
    return LEAT_OK;
}

/* In log time. 0: it is no member. */
static uint64_t stored_renewal_ns(const struct leat_group *group)
{
    unsigned member = group_find(&group->log.state, group->own.id);
    return member == GROUP_NOBODY ? 0 : group->log.state.members[member].renewed_ns;
}

/* A write can outlast its call's timeout. The next record ends it, because it is conditional (CG1),
 * and only this member's own writes renew its lease. So short timeouts suffice on a slow disk. */
static void unknown_write_settle(struct leat_group *group)
{
    if (group->unknown.began_ns == 0 || group->log.state.stored.version <= group->unknown.version)
        return;
    uint64_t renewed_ns = stored_renewal_ns(group);
    if (renewed_ns != 0 && renewed_ns != group->unknown.renewed_ns)
        member_write_ended(group, LEAT_OK, group->unknown.began_ns);
    group->unknown.began_ns = 0;
}

int member_look(struct leat_group *group, uint64_t deadline_ns)
{
    int rc = group_log_follow(&group->log, deadline_ns);
    if (rc == LEAT_OK)
        unknown_write_settle(group);
    return rc == LEAT_OK ? lanes_sync(group) : rc;
}

/* ---- writing ---- */

bool member_next_make(struct leat_group *group, bool commits)
{
    static const bool none[LEAT_TOPIC_PARTITIONS_MAX];
    const struct group_state *state = &group->log.state;
    struct group_state *next = &group->next;
    *next = *state;
    group_evict(next, group->own.id);
    group_widen(next, group->topic->count);
    for (uint32_t i = 0; commits && i < group->topic->count; i++) {
        if (group->reader->lanes[i].reader)
            (void)history_place(group->reader, i, &state->stored.places, &next->stored.places);
    }
    bool has_place = group_renew(next, &group->own, commits ? none : group->is_held);
    unsigned member = group_find(next, group->own.id);
    LEAT_ASSERT(has_place == (member != GROUP_NOBODY));
    /* The write is conditional on the state that this member has read (CG1). */
    LEAT_ASSERT(next->stored.version == state->stored.version);
    /* A group never loses a partition's offset (CG3). */
    LEAT_ASSERT(next->stored.count >= state->stored.count);
    for (uint32_t i = 0; i < next->stored.count; i++)
        group->reader->lanes[i].is_paused |= next->owners[i] != member;
    group->synced_version = 0; /* the write may fail */
    return has_place;
}

void member_write_ended(struct leat_group *group, int rc, uint64_t began_ns)
{
    if (rc == LEAT_OK) {
        group->renewed_ns = began_ns;
        group->is_unsettled = false;
        group->unknown.began_ns = 0;
    } else if (leat_outcome(rc) == LEAT_END_UNKNOWN) {
        group->is_unsettled = true;
        if (group->unknown.began_ns != 0)
            return;
        group->unknown.began_ns = began_ns;
        group->unknown.version = group->log.state.stored.version;
        group->unknown.renewed_ns = stored_renewal_ns(group);
    }
}

bool member_backs_off(struct leat_group *group, unsigned races, uint64_t deadline_ns)
{
    uint64_t pause_ns = leat_rng_below(&group->rng, BACKOFF_NS << (races < 6 ? races : 6));
    if (races > 0)
        client_sleep(pause_ns);
    return !client_is_late(deadline_ns);
}

/* The local clock only says when to look. The time of the record that it then writes decides. */
static bool lease_looks_over(const struct leat_group *group, uint64_t now_ns)
{
    const struct group_log *log = &group->log;
    uint64_t end_ns = group_first_expiry(&log->state, group->own.id);
    uint64_t since_ns = now_ns - log->seen_ns;
    return end_ns <= log->state.stored.time_ns ||
           (since_ns >= IDLE_NS && end_ns - log->state.stored.time_ns <= since_ns);
}

static bool write_is_due(const struct leat_group *group, uint64_t now_ns)
{
    return !group->was_member || group->is_unsettled || group->wants_change ||
           now_ns - group->renewed_ns >= group->own.lease_ns / 3 ||
           group->log.state.stored.count < group->topic->count || lease_looks_over(group, now_ns);
}

/* Writes until nothing is due. A full group gets one record all the same, which shows the time. */
static int group_maintain(struct leat_group *group, uint64_t deadline_ns)
{
    bool has_probed = false, has_written = false;
    for (unsigned races = 0;;) {
        int rc = member_look(group, deadline_ns);
        if (rc == LEAT_OK && group->needs_rewind && !group->is_unsettled) {
            group->needs_rewind = false;
            (void)lanes_close(group);
            rc = lanes_sync(group);
        }
        uint64_t now_ns = client_now_ns();
        if (rc != LEAT_OK || !write_is_due(group, now_ns))
            return rc;
        if (has_written && now_ns >= deadline_ns)
            return LEAT_OK; /* a lease below the time of a write is always due */
        group->stepped_ns = now_ns;
        bool has_place = member_next_make(group, false);
        if (!has_place && has_probed)
            return LEAT_ESESSIONS;
        rc = group_log_append(&group->log, &group->next, deadline_ns);
        member_write_ended(group, rc, now_ns);
        has_probed = !has_place;
        has_written |= rc == LEAT_OK;
        if (rc != LEAT_OK &&
            (rc != LEAT_ECONDITION || !member_backs_off(group, races++, deadline_ns)))
            return rc == LEAT_ECONDITION ? LEAT_EDEADLINE : rc;
    }
}

/* ---- joining and leaving ---- */

/* Returns 1 if this call stored the first offsets, and 0 if there were some. */
static int group_begin(struct leat_group *group, const struct leat_group_options *options,
                       uint64_t deadline_ns)
{
    struct group_state *first = &group->next;
    enum leat_from from = (enum leat_from)options->from;
    uint64_t value = options->value;
    if (group->log.state.stored.version > 0)
        return 0;
    if (from == LEAT_FROM_END && group->log.created_ns != 0) {
        from = LEAT_FROM_TIME; /* a forced recovery may have emptied the log */
        value = group->log.created_ns;
    }
    group_widen(first, group->topic->count);
    int rc = history_begin(group->topic, from, value, deadline_ns, &first->stored.places);
    if (rc == LEAT_OK)
        rc = group_log_append(&group->log, first, deadline_ns);
    return rc == LEAT_OK ? 1 : rc == LEAT_ECONDITION ? 0 : rc;
}

/* Before a log is created, so that a refused call leaves none behind. */
static int join_check(struct leat_topic *topic, const struct leat_group_options *options,
                      uint64_t deadline_ns, const struct topic_why *why)
{
    struct leat_log_info info;
    int rc;
    if (options->size < sizeof(*options) || options->from > LEAT_FROM_TIME)
        return topic_explain(why, LEAT_EINVAL, "the options have a wrong size or start");
    if (options->lease_ns != 0 &&
        (options->lease_ns < LEASE_NS_MIN || options->lease_ns > LEASE_NS_MAX))
        return topic_explain(why, LEAT_EINVAL,
                             "the lease is %" PRIu64 " ms, expected 100 ms to 1 h",
                             (uint64_t)(options->lease_ns / CLIENT_MS));
    do
        rc = leat_log_info(topic->client, topic->logs[0], &info);
    while (topic_retries(topic->client, rc, deadline_ns));
    return rc;
}

static void group_free(struct leat_group *group)
{
    leat_topic_reader_close(group->reader);
    group_log_close(&group->log);
    free(group);
}

static int group_enter(struct leat_group *group, const char *name,
                       const struct leat_group_options *options, uint64_t deadline_ns,
                       const struct topic_why *why)
{
    group->reader = topic_reader_new(group->topic);
    int rc = group->reader ? leat_rng_seed_from_system(&group->rng) : LEAT_ENOMEM;
    group->own.id = leat_rng_next(&group->rng) | 1;
    group->own.lease_ns = options->lease_ns != 0 ? options->lease_ns : LEASE_NS;
    (void)snprintf(group->own.name, sizeof(group->own.name), "%s",
                   options->member ? options->member : "");
    if (rc == LEAT_OK && group->reader->patience_ns > group->own.lease_ns / 4)
        group->reader->patience_ns = group->own.lease_ns / 4;
    if (rc == LEAT_OK)
        rc = group_log_open(&group->log, group->topic, name, true, deadline_ns, why);
    int is_new = rc == LEAT_OK ? group_begin(group, options, deadline_ns) : rc;
    if (is_new < 0)
        return is_new;
    do
        rc = group_maintain(group, deadline_ns);
    while (topic_retries(group->topic->client, rc, deadline_ns));
    if (rc == LEAT_ESESSIONS)
        topic_explain(why, rc, "the group has the maximum of %u members", GROUP_MEMBERS_MAX);
    return rc == LEAT_OK ? is_new : rc;
}

int leat_group_join(struct leat_topic *topic, const char *name,
                    const struct leat_group_options *options, uint64_t timeout_ns,
                    struct leat_group **ret_group, char *explanation, size_t explanation_bytes)
{
    if (!client_may_wait(topic->client))
        return LEAT_EBLOCKS;
    static const struct leat_group_options defaults = {.size = sizeof(defaults),
                                                       .from = LEAT_FROM_START};
    const struct topic_why why = {explanation, explanation_bytes};
    uint64_t deadline_ns = client_deadline(client_now_ns(), timeout_ns);
    CLIENT_KEEP_DEADLINE(deadline_ns);
    options = options ? options : &defaults;
    topic_explain(&why, LEAT_OK, "%s", "");
    int rc = join_check(topic, options, deadline_ns, &why);
    if (rc != LEAT_OK)
        return rc;
    struct leat_group *group = calloc(1, sizeof(*group));
    if (!group)
        return LEAT_ENOMEM;
    group->topic = topic;
    rc = group_enter(group, name, options, deadline_ns, &why);
    if (rc < 0)
        group_free(group);
    else
        *ret_group = group;
    return rc;
}

static int group_leave(void *argument)
{
    struct leat_group *group = argument;
    uint64_t deadline_ns = client_now_ns() + WRITE_NS;
    for (unsigned races = 0; group_log_follow(&group->log, deadline_ns) == LEAT_OK;) {
        unsigned member = group_find(&group->log.state, group->own.id);
        if (member == GROUP_NOBODY)
            break;
        group->next = group->log.state;
        group_remove(&group->next, member);
        if (group_log_append(&group->log, &group->next, deadline_ns) != LEAT_ECONDITION ||
            !member_backs_off(group, races++, deadline_ns))
            break;
    }
    group_free(group);
    return LEAT_OK;
}

/* A non-blocking client's member leaves in a task, which may outlive the topic. */
void leat_group_leave(struct leat_group *group)
{
    if (!group)
        return;
    struct leat_client *client = group->topic->client;
    const struct client_task task = {.client = client,
                                     .run = group_leave,
                                     .argument = group,
                                     .deadline_ns = client_now_ns() + WRITE_NS,
                                     .is_detached = true};
    client_task_drop(&group->step);
    if (!client->is_nonblocking || client_is_forked(client)) {
        (void)group_leave(group);
        return;
    }
    leat_topic_reader_close(group->reader);
    group->reader = NULL;
    if (client_task_start(&task, NULL) != LEAT_OK)
        group_free(group);
}

/* ---- reading ---- */

static int group_step(struct leat_group *group, uint64_t now_ns)
{
    struct leat_client *client = group->topic->client;
    if (group->is_revoked) { /* the renewal's answer may have gone to another thread, or to none */
        group->is_revoked = false;
        if (!group->needs_rewind)
            return LEAT_EREVOKED;
    }
    group->stepped_ns = now_ns;
    if (now_ns >= group->refresh_ns + (write_is_due(group, now_ns) ? WRITE_NS : 0)) {
        int rc = leat_topic_refresh(group->topic);
        group->refresh_ns = client_now_ns() + TOPIC_REFRESH_NS;
        if (rc == LEAT_ENOLOG)
            return rc;
    }
    int rc = group_maintain(group, client_wait_end_ns(client_now_ns() + WRITE_NS));
    now_ns = client_now_ns();
    if (rc == LEAT_OK && now_ns - group->renewed_ns < group->own.lease_ns) {
        group->look_ns = now_ns + LOOK_NS;
        return LEAT_OK;
    }
    group->look_ns = 0;
    if (rc == LEAT_EREVOKED || rc == LEAT_EDELETED)
        return rc == LEAT_EDELETED ? LEAT_ENOLOG : rc;
    (void)leat_poll(client, NULL, 0); /* it attaches again */
    bool is_passing = rc == LEAT_OK || is_transient(rc) || rc == LEAT_ESESSION ||
                      rc == LEAT_ENOSESSION || rc == LEAT_ENOSPACE;
    return is_passing ? LEAT_ENOLEADER : rc;
}

/* When an idle member needs its next step. A record of the group's log wakes it earlier. */
static uint64_t idle_until_ns(const struct leat_group *group, uint64_t now_ns)
{
    bool is_settled = group->look_ns > now_ns && group->synced_version != 0 && !group->step;
    uint64_t rest_ns = is_settled && group->refresh_ns > now_ns ? group->refresh_ns - now_ns : 0;
    while (rest_ns > IDLE_NS && write_is_due(group, now_ns + rest_ns))
        rest_ns /= 2;
    return now_ns + (rest_ns > IDLE_NS ? rest_ns : IDLE_NS);
}

static int step_run(void *group)
{
    return group_step(group, client_now_ns());
}

/* Nothing else wakes an idle member for its renewals. */
static int step_try(struct leat_group *group, uint64_t now_ns)
{
    struct leat_client *client = group->topic->client;
    if (client_is_forked(client))
        return LEAT_EFORK;
    bool is_old = group->step != NULL; /* the log may have moved since that step read it */
    int rc = client_task_try(client, &group->step, step_run, group);
    client_remind(client, is_old ? now_ns + IDLE_NS : idle_until_ns(group, now_ns));
    return rc;
}

/* Only for a moment, because the step needs its caller to poll. More than half of the lease must be
 * left, because the next call may be that late. */
static bool may_read_during_step(const struct leat_group *group, uint64_t now_ns)
{
    return !group->needs_rewind && !group->is_unsettled && now_ns < group->stepped_ns + IDLE_NS &&
           now_ns < group->renewed_ns + group->own.lease_ns * 5 / 12;
}

int group_next(struct leat_group *group, bool is_copied, struct leat_record *ret_record,
               uint32_t *partition)
{
    uint32_t at = 0;
    uint64_t now_ns = client_now_ns();
    int rc = now_ns < group->look_ns && !group->step && !group->needs_rewind
                 ? leat_topic_reader_next(group->reader, ret_record, &at)
                 : LEAT_EAGAIN;
    if (rc == LEAT_EAGAIN) {
        bool was_pending = group->step != NULL; /* it may have missed a rewind, or be too old */
        rc = client_may_wait(group->topic->client) && !group->step ? group_step(group, now_ns)
                                                                   : step_try(group, now_ns);
        if (rc == LEAT_OK && was_pending &&
            (group->needs_rewind || now_ns >= group->look_ns + IDLE_NS))
            rc = step_try(group, now_ns);
        /* A revocation fails the open transaction, since the successor repeats its work (CG5). */
        if (rc == LEAT_EREVOKED)
            return client_txn_fail(group->topic->client, group->log.id, rc);
        if (rc != LEAT_OK &&
            !(rc == LEAT_EPENDING && is_copied && may_read_during_step(group, now_ns)))
            return rc;
        rc = leat_topic_reader_next(group->reader, ret_record, &at);
    }
    if (rc == LEAT_OK)
        group->is_held[at] = true;
    if (partition)
        *partition = at;
    return rc;
}

int leat_group_next(struct leat_group *group, struct leat_record *ret_record, uint32_t *partition)
{
    return group_next(group, false, ret_record, partition);
}

int leat_group_wait(struct leat_group *group, uint64_t timeout_ns, struct leat_record *ret_record,
                    uint32_t *partition)
{
    if (!client_may_wait(group->topic->client))
        return LEAT_EBLOCKS;
    uint64_t deadline_ns = client_deadline(client_now_ns(), timeout_ns);
    CLIENT_KEEP_DEADLINE(deadline_ns);
    struct client_pace pace = {0};
    for (;;) {
        int rc = leat_group_next(group, ret_record, partition);
        uint64_t now_ns = client_now_ns(), until_ns = idle_until_ns(group, now_ns);
        if (rc != LEAT_EAGAIN && rc != LEAT_ENONODE && rc != LEAT_EVERIFYING &&
            rc != LEAT_ENOLEADER && rc != LEAT_EPENDING)
            return rc;
        if (now_ns >= deadline_ns || client_is_late(UINT64_MAX))
            return rc == LEAT_EAGAIN ? LEAT_EDEADLINE : rc;
        if (rc == LEAT_ENOLEADER)
            (void)topic_pause(deadline_ns);
        else
            topic_reader_await(group->reader, &pace, leat_ring_log_bit(group->log.id),
                               deadline_ns < until_ns ? deadline_ns : until_ns);
    }
}

struct leat_reader *leat_group_reader_of(const struct leat_group *group, uint32_t partition)
{
    return leat_topic_reader_of(group->reader, partition);
}

uint32_t leat_group_assigned(const struct leat_group *group, uint32_t *ret_share)
{
    unsigned member = group_find(&group->log.state, group->own.id);
    uint32_t count = 0;
    for (uint32_t i = 0; i < group->topic->count; i++)
        count += group->reader->lanes[i].reader && !group->reader->lanes[i].is_paused;
    if (ret_share)
        *ret_share = member == GROUP_NOBODY ? 0 : group_share(&group->log.state, member);
    return count;
}
