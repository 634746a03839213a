/* SPDX-License-Identifier: Apache-2.0
 *
 * The writes that a member's program asks for: commits and renewals. See member_private.h.
 * Tests: tests/system/topics/test_groups.py, tests/sim/.
 */
#include <string.h>

#include "append/txn_private.h"
#include "base/assert.h"
#include "group/member_private.h"
#include "read/reader_private.h"

/* Before a commit or a renewal. Any error but a revocation comes again. */
static int step_finish(struct leat_group *group)
{
    while (group->step && !group->step->has_ended && !client_is_late(UINT64_MAX))
        client_task_wait((struct client_wait){
            .until_ns = UINT64_MAX, .descriptor = -1, .condition = &group->step->has_ended});
    int rc = group->step ? client_task_take(&group->step) : LEAT_OK;
    if (rc == LEAT_EPENDING)
        return LEAT_EAGAIN;
    return rc == LEAT_EREVOKED || group->is_revoked ? LEAT_EREVOKED : LEAT_OK;
}

void leat_group_rewind(struct leat_group *group)
{
    group->needs_rewind = true;
    group->look_ns = 0;
}

enum write_kind { WRITE_LEASE, WRITE_OFFSETS, WRITE_TXN };

static int commit_once(struct leat_group *group, enum write_kind kind, uint64_t deadline_ns,
                       struct leat_result *result)
{
    *result = (struct leat_result){.log = group->log.id,
                                   .ack = LEAT_ACK_DURABLE,
                                   .position = UINT64_MAX,
                                   .offset = UINT64_MAX};
    int rc = member_look(group, deadline_ns);
    /* A former member must not overwrite its successor's offsets (CG1). */
    if (rc == LEAT_OK && !group->was_member)
        rc = LEAT_EREVOKED;
    if (rc != LEAT_OK) /* nothing was sent, so the outcome is "no" */
        return result->error = is_transient(rc) ? LEAT_EAGAIN : rc;
    uint64_t began_ns = client_now_ns();
    (void)member_next_make(group, kind != WRITE_LEASE);
    if (kind == WRITE_TXN)
        rc = group_log_commit(&group->log, &group->next, deadline_ns, result);
    else
        rc = result->error = group_log_append(&group->log, &group->next, deadline_ns);
    member_write_ended(group, rc, began_ns);
    return rc;
}

static int group_write(struct leat_group *group, enum write_kind kind, uint64_t deadline_ns,
                       struct leat_result *result)
{
    unsigned races = 0;
    int rc;
    do
        rc = commit_once(group, kind, deadline_ns, result);
    while (group_lost_race(&group->log, result) && member_backs_off(group, races++, deadline_ns));
    group->look_ns = 0;
    return rc;
}

int leat_group_renew(struct leat_group *group, uint64_t timeout_ns)
{
    if (!client_may_wait(group->topic->client))
        return LEAT_EBLOCKS;
    struct leat_result result;
    uint64_t deadline_ns = client_deadline(client_now_ns(), timeout_ns);
    CLIENT_KEEP_DEADLINE(deadline_ns);
    int rc = step_finish(group);
    if (rc == LEAT_OK)
        rc = group_write(group, WRITE_LEASE, deadline_ns, &result);
    group->is_revoked = rc == LEAT_EREVOKED;
    if (group->is_revoked)
        return client_txn_fail(group->topic->client, group->log.id, rc);
    return rc == LEAT_ECONDITION || rc == LEAT_ECONFLICT || is_transient(rc) ? LEAT_EAGAIN : rc;
}

static int group_commit(struct leat_group *group, bool is_txn, uint64_t deadline_ns,
                        struct leat_result *result)
{
    int rc = group_write(group, is_txn ? WRITE_TXN : WRITE_OFFSETS, deadline_ns, result);
    if (rc == LEAT_OK) {
        memset(group->is_held, 0, sizeof(group->is_held));
        return LEAT_OK;
    }
    if (group_lost_race(&group->log, result))
        rc = result->error = LEAT_ECONFLICT;
    if (is_txn) /* aborted transactions fill the log too, so a record must follow */
        group->is_unsettled = true;
    leat_group_rewind(group);
    return rc;
}

static bool lanes_have_moved(struct leat_group *group)
{
    const struct consumer_places *stored = &group->log.state.stored.places;
    for (uint32_t i = 0; i < group->topic->count; i++) {
        const struct leat_reader *lane = group->reader->lanes[i].reader;
        if (group->is_held[i] || (lane && history_offset(lane) != stored->offsets[i]))
            return true;
    }
    return false;
}

int leat_group_commit(struct leat_group *group, uint64_t timeout_ns)
{
    uint64_t deadline_ns = client_deadline(client_now_ns(), timeout_ns);
    CLIENT_KEEP_DEADLINE(deadline_ns);
    if (!client_may_wait(group->topic->client))
        return LEAT_EBLOCKS;
    struct leat_result result;
    int rc = step_finish(group);
    if (rc != LEAT_OK)
        leat_group_rewind(group);
    else if (group->needs_rewind)
        rc = LEAT_EINVAL;
    else if (lanes_have_moved(group))
        rc = group_commit(group, false, deadline_ns, &result);
    return rc == LEAT_EREVOKED ? client_txn_fail(group->topic->client, group->log.id, rc) : rc;
}

int leat_group_commit_txn(struct leat_group *group, uint64_t timeout_ns, struct leat_result *result)
{
    if (!client_may_wait(group->topic->client))
        return result->error = LEAT_EBLOCKS;
    struct leat_client *client = group->topic->client;
    uint64_t deadline_ns = client_deadline(client_now_ns(), timeout_ns);
    CLIENT_KEEP_DEADLINE(deadline_ns);
    int rc = step_finish(group);
    if (rc == LEAT_OK)
        rc = group->needs_rewind || !client->txn || client->txn->state != TXN_OPEN
                 ? LEAT_EINVAL
                 : topic_outputs_settle(&group->outputs, client, deadline_ns);
    if (rc == LEAT_OK) {
        rc = group_commit(group, true, deadline_ns, result);
    } else {
        client_result_begin(result, group->log.id, &(struct client_wish){.ack = LEAT_ACK_DURABLE});
        result->error = rc;
        leat_group_rewind(group);
    }
    leat_txn_abort(client); /* if it is still open */
    return rc;
}
