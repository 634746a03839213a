/* SPDX-License-Identifier: Apache-2.0
 *
 * The leader of log 0 writes TOPIC frames for the requests that admin.c brings.
 * Worker 0's thread. Tests: tests/sim/, tests/system/topics/test_topic_rows.py.
 */
#include <inttypes.h>
#include <stdio.h>

#include "open_files.h"
#include "requests.h"

#define DRAINS_AT_ONCE 16u

static struct node_topic_drain *drain_of(struct node_admin *admin, uint32_t topic_id)
{
    for (unsigned i = 0; i < NODE_TOPIC_DRAINS; i++) {
        if (admin->drains[i].topic_id == topic_id)
            return &admin->drains[i];
    }
    struct node_topic_drain *drain = &admin->drains[admin->drain_next++ % NODE_TOPIC_DRAINS];
    *drain = (struct node_topic_drain){.topic_id = topic_id};
    return drain;
}

/* TX11 for every log of the topic. A drained log stays so, and later logs have higher ids. */
static bool topic_is_drained(struct request_table *requests, uint32_t topic_id)
{
    const struct node_catalogue *tail = requests->logs->catalogue->tail;
    const struct leat_label_row *topic = catalogue_label(tail, topic_id);
    struct node_topic_drain *drain = drain_of(requests->admin, topic_id);
    unsigned waiting = 0;
    for (uint32_t i = 0; i < tail->count && waiting < DRAINS_AT_ONCE; i++) {
        uint32_t log_id = tail->rows[i].log_id;
        if (log_id <= drain->drained_id || !catalogue_is_of_topic(tail, topic, i))
            continue;
        if (!txn_drain(requests->txns, log_id) || waiting > 0)
            waiting++;
        else
            drain->drained_id = log_id;
    }
    return waiting == 0;
}

static bool has_descriptors(const struct request_table *requests, char *why, unsigned why_bytes)
{
    const struct node_catalogue *grown = &requests->admin->raised;
    return requests->admin->topic_frame.head.founding_count == 0 ||
           open_files_hold_logs(requests->env->config, grown->count, why, why_bytes);
}

int topics_judge(struct request_table *requests, const struct node_catalogue_limits *limits,
                 const struct leat_catalogue_payload *asked,
                 const struct leat_topic_request *request, char *why, unsigned why_bytes)
{
    const struct node_catalogue *tail = requests->logs->catalogue->tail;
    const struct node_health health = cluster_health(requests, tail);
    const struct topic_judgement judgement = {tail,     &requests->admin->raised,   &health,
                                              limits,   requests->env->realtime_ns, why,
                                              why_bytes};
    int rc = topic_judge(&judgement, asked, request, &requests->admin->topic_frame);
    if (rc != LEAT_OK)
        return rc;
    if (request->operation == LEAT_TOPIC_DELETE && !topic_is_drained(requests, asked->row.log_id))
        return LEAT_EAGAIN;
    return has_descriptors(requests, why, why_bytes) ? LEAT_OK : LEAT_EBUDGET;
}

int topics_append(struct request_table *requests, uint32_t uid)
{
    static const char *const done[] = {
        [LEAT_TOPIC_CREATE] = "is created with its topic",
        [LEAT_TOPIC_GROW] = "has partitions added to its topic",
        [LEAT_TOPIC_DELETE] = "is deleted with its topic",
        [LEAT_TOPIC_CONFIGURE] = "has its topic configured",
        [LEAT_TOPIC_ALLOW] = "has its topic given new grants",
        [LEAT_TOPIC_GRANT] = "is given new grants",
        [LEAT_TOPIC_CREATE_LOG] = "is created",
        [LEAT_TOPIC_RELINK] = "is given to its restored source",
        [LEAT_TOPIC_NEW_HISTORY] = "is given a new history id",
        [LEAT_TOPIC_PROTECT] = "is protected from retention, for a service,",
    };
    const struct leat_topic_payload *head = &requests->admin->topic_frame.head;
    struct node_log *log = worker_log(requests->logs, 0);
    char user[LOG_USER_NAME_BYTES];
    int rc = log_append(log, LEAT_FRAME_TOPIC, 0, 0, &requests->admin->topic_frame,
                        leat_topic_payload_bytes(head->founding_count));
    if (rc != LEAT_OK)
        return rc;
    const struct leat_catalogue_row *row = catalogue_find(&requests->admin->raised, head->result);
    if (head->change.operation == LEAT_TOPIC_NEW_HISTORY && head->result == 0)
        logger_line(requests->env->out, LEAT_LOG_INFO, "every log is given a new history id by %s",
                    log_user_name(uid, user));
    else
        logger_line(requests->env->out, LEAT_LOG_INFO, "log %" PRIu32 " (%s) %s by %s",
                    head->result, row ? row->name : "", done[head->change.operation],
                    log_user_name(uid, user));
    return LEAT_OK;
}
