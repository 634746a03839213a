/* SPDX-License-Identifier: Apache-2.0
 *
 * Requests for what Leat lacks. Dashboards and sarama send them without asking, so each gets an
 * empty list or a refusal instead of a closed connection. Tests: tests/apps/kafka/test_admin.py.
 */
#include "api/request.h"

static const char LOGINS[] = "Leat keeps its own logins: see leat-kafka user list";

void handle_describe_quotas(struct request *request, const struct describe_quotas_request *asked,
                            struct describe_quotas_response *answer)
{
    (void)request, (void)asked, (void)answer; /* no client is throttled */
}

void handle_alter_quotas(struct request *request, const struct alter_quotas_request *asked,
                         struct alter_quotas_response *answer)
{
    POOL_ARRAY(&request->pool, answer->entries, asked->entries_count);
    for (size_t i = 0; i < asked->entries_count; i++)
        answer->entries[i] =
            (struct altered_quota){KAFKA_POLICY_VIOLATION, "Leat does not throttle clients",
                                   asked->entries[i].entity, asked->entries[i].entity_count};
}

void handle_describe_scram(struct request *request, const struct describe_scram_request *asked,
                           struct describe_scram_response *answer)
{
    (void)request, (void)asked;
    *answer = (struct describe_scram_response){KAFKA_POLICY_VIOLATION, LOGINS};
}

void handle_alter_scram(struct request *request, const struct alter_scram_request *asked,
                        struct alter_scram_response *answer)
{
    POOL_ARRAY(&request->pool, answer->users, asked->deletions_count + asked->changes_count);
    for (size_t i = 0; i < answer->users_count; i++) {
        const struct scram_user *user = i < asked->deletions_count
                                            ? &asked->deletions[i]
                                            : &asked->changes[i - asked->deletions_count];
        answer->users[i] = (struct altered_user){user->name, KAFKA_POLICY_VIOLATION, LOGINS};
    }
}

void handle_elect_leaders(struct request *request, const struct elect_leaders_request *asked,
                          struct elect_leaders_response *answer)
{
    answer->error = asked->topics ? KAFKA_OK : KAFKA_POLICY_VIOLATION;
    POOL_ARRAY(&request->pool, answer->topics, asked->topics_count);
    for (size_t i = 0; asked->topics && i < asked->topics_count; i++) {
        struct topic_outcomes *topic = &answer->topics[i];
        topic->name = asked->topics[i].name;
        POOL_ARRAY(&request->pool, topic->partitions, asked->topics[i].partitions_count);
        for (size_t k = 0; k < topic->partitions_count; k++)
            topic->partitions[k] = (struct partition_outcome){
                asked->topics[i].partitions[k], KAFKA_POLICY_VIOLATION,
                "Leat balances its leaders itself: see leat transfer --help"};
    }
}
