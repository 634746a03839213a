/* SPDX-License-Identifier: Apache-2.0
 *
 * Members that copy the place of each record to another topic, by transactions, and the audit of
 * that topic and of the group's log (streams_private.h).
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "group/group_private.h"
#include "streams_private.h"

#define LIVES_MAX  65536u
#define TXN_COPIES 6u
#define WAIT_NS    (30 * SIM_MS)

static struct {
    unsigned count;
    bool has_left[LIVES_MAX]; /* by the number in a member's name */
} lives;

void stream_group_begin(void)
{
    memset(&lives, 0, sizeof(lives));
}

/* ---- members ---- */

bool *stream_member_name(char name[LEAT_MEMBER_NAME_BYTES])
{
    unsigned number = lives.count++ % LIVES_MAX;
    snprintf(name, LEAT_MEMBER_NAME_BYTES, "%u", number);
    return &lives.has_left[number];
}

/* Returns how many records it has added to the open transaction, or an error. */
static int copy_some(struct stream_life *life, struct leat_group *group, uint32_t output)
{
    int count = 0;
    for (uint64_t wanted = 1 + stream_any(TXN_COPIES); (uint64_t)count < wanted; count++) {
        struct leat_record record;
        uint32_t partition;
        int rc = leat_group_wait(group, WAIT_NS, &record, &partition);
        if (rc == LEAT_EREVOKED && stream_any(2) == 0) /* CG5: the commit must fail */
            rc = leat_group_wait(group, WAIT_NS, &record, &partition);
        if (rc != LEAT_OK)
            return stream_may_repeat(rc) ? count : rc;
        stream_record_check(leat_group_reader_of(group, partition), &record, partition, false);
        const struct stream_place place = {partition, record.offset};
        rc = leat_txn_add(life->client, output, &place, sizeof(place));
        if (rc != LEAT_OK)
            return rc;
    }
    return count;
}

static int copy_once(struct stream_life *life, struct leat_group *group, uint32_t output)
{
    struct leat_result result;
    int rc = leat_txn_begin(life->client);
    int count = rc == LEAT_OK ? copy_some(life, group, output) : rc;
    if (count > 0 && stream_any(16) == 0) /* slow work, which may outlast the lease */
        thread_sleep(stream_any(2 * streams.lease_ns) * !streams.is_healed);
    uint64_t timeout_ns = stream_any(4) == 0 ? 1 + stream_any(draw_append_ns()) : STREAM_CALL_NS;
    if (count > 0)
        return leat_group_commit_txn(group, timeout_ns, &result);
    leat_txn_abort(life->client);
    if (count < 0)
        leat_group_rewind(group);
    return count;
}

void stream_member_live(struct stream_life *life)
{
    struct leat_topic_entry copies;
    struct leat_group *group;
    char name[LEAT_MEMBER_NAME_BYTES];
    uint32_t output;
    bool *has_left = stream_member_name(name);
    const struct leat_group_options options = {.size = sizeof(options),
                                               .from = LEAT_FROM_START,
                                               .lease_ns = streams.lease_ns,
                                               .member = name};
    if (leat_topic_find(life->socket, STREAM_COPIES, &copies, &output, 1) != LEAT_OK)
        return;
    int rc = leat_group_join(life->topic, STREAM_GROUP, &options, STREAM_CALL_NS, &group, NULL, 0);
    reached.full_group += rc == LEAT_ESESSIONS;
    if (rc == LEAT_ESESSIONS)
        thread_sleep(streams.lease_ns);
    if (rc < 0)
        return;
    for (uint64_t left = 1 + stream_any(200); left > 0 && streams.phase != STREAMS_AUDITED;
         left--) {
        rc = copy_once(life, group, output);
        reached.members_revoked += rc == LEAT_EREVOKED;
        if (rc == LEAT_ETRIMMED || rc == LEAT_EINVAL)
            world_fail("CG3", "a member gets %s", leat_error_name(rc));
        if (rc < 0 && stream_any(4) == 0)
            break;
    }
    *has_left = true;
    leat_group_leave(group);
}

/* ---- the audit ---- */

static bool has_caught_up(struct stream_life *life, uint64_t ret_ends[STREAM_PARTITIONS_MAX])
{
    struct leat_group_partition stored[STREAM_PARTITIONS_MAX];
    if (leat_group_describe(life->topic, STREAM_GROUP, STREAM_CALL_NS, NULL, 0, stored) < 0)
        return false;
    for (uint32_t i = 0; i < leat_topic_partitions(life->topic); i++) {
        if (leat_topic_offset(life->topic, i, LEAT_FROM_END, 0, STREAM_CALL_NS, &ret_ends[i]) !=
                LEAT_OK ||
            stored[i].offset < ret_ends[i])
            return false;
    }
    return true;
}

/* Reads a log up to its present end. */
static bool log_visit(struct stream_life *life, uint32_t log,
                      void (*visit)(const struct leat_record *record, void *context), void *context)
{
    struct leat_reader *reader = NULL;
    struct leat_record record;
    uint64_t position, end = 0;
    int rc = leat_tail(life->client, log, LEAT_ACK_DURABLE, &position, &end);
    if (rc == LEAT_OK)
        rc = leat_reader_open(life->client, log, LEAT_FROM_START, 0, LEAT_ACK_DURABLE, &reader);
    while (rc == LEAT_OK && leat_reader_offset(reader) < end && !world.failed) {
        rc = leat_reader_wait(reader, STREAM_CALL_NS, &record);
        if (rc == LEAT_OK)
            visit(&record, context);
    }
    leat_reader_close(reader);
    return rc == LEAT_OK;
}

/* CG1, CG3: each partition is copied from its beginning, once and in order. */
static void copy_look(const struct leat_record *record, void *context)
{
    uint64_t *copied = context;
    struct stream_place place = {.partition = STREAM_PARTITIONS_MAX};
    if (record->length == sizeof(place))
        memcpy(&place, record->data, sizeof(place));
    if (place.partition >= STREAM_PARTITIONS_MAX) {
        world_fail("CG1", "no member has written offset %lu of the group's output",
                   (unsigned long)record->offset);
        return;
    }
    if (place.offset != copied[place.partition])
        world_fail("CG1", "the group copies offset %lu of partition %lu where %lu is next",
                   (unsigned long)place.offset, (unsigned long)place.partition,
                   (unsigned long)copied[place.partition]);
    copied[place.partition]++;
}

/* CG2: a member that has not left stays for its lease, in log time. */
static void state_look(const struct leat_record *record, void *context)
{
    struct group_state *before = context, *now = before + 1;
    if (!group_parse(record, now))
        world_fail("CG1", "offset %lu of the group's log is no state",
                   (unsigned long)record->offset);
    for (uint32_t i = 0; i < before->member_count; i++) {
        const struct group_member *member = &before->members[i];
        if (group_find(now, member->id) != GROUP_NOBODY ||
            lives.has_left[strtoul(member->name, NULL, 10) % LIVES_MAX])
            continue;
        reached.members_evicted++;
        if (record->time_ns < member->renewed_ns + member->lease_ns)
            world_fail("CG2", "member %s is evicted %lu us before its lease ends", member->name,
                       (unsigned long)(member->renewed_ns + member->lease_ns - record->time_ns) /
                           1000);
    }
    *before = *now;
}

static bool states_audit(struct stream_life *life)
{
    static struct group_state states[2]; /* there is one auditor */
    struct leat_group_entry entries[4];
    size_t count = 0;
    memset(states, 0, sizeof(states));
    (void)leat_groups(life->socket, entries, 4, &count);
    for (size_t i = 0; i < count && i < 4; i++) {
        if (strcmp(entries[i].topic, STREAM_WORK) == 0)
            return log_visit(life, entries[i].log, state_look, states);
    }
    return false;
}

bool stream_group_audit(struct stream_life *life)
{
    uint64_t ends[STREAM_PARTITIONS_MAX] = {0}, copied[STREAM_PARTITIONS_MAX] = {0};
    struct leat_topic_entry copies;
    uint32_t output;
    streams.awaited = "the group does not reach the end of its topic";
    if (!has_caught_up(life, ends))
        return false;
    streams.awaited = "the group's output or its log cannot be read";
    if (leat_topic_find(life->socket, STREAM_COPIES, &copies, &output, 1) != LEAT_OK ||
        !log_visit(life, output, copy_look, copied))
        return false;
    for (uint32_t i = 0; i < STREAM_PARTITIONS_MAX; i++) {
        if (copied[i] < ends[i])
            world_fail("CG1", "the group has passed %lu records of partition %u, and copied %lu",
                       (unsigned long)ends[i], i, (unsigned long)copied[i]);
        reached.group_copies += copied[i];
    }
    return states_audit(life);
}
