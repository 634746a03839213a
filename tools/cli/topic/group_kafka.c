/* SPDX-License-Identifier: Apache-2.0
 *
 * Kafka's groups in leat group ls. See leat_topic.h. Tests: tests/apps/kafka/test_lag.py.
 */
#include <leat/owner.h>

#include "lag/lag.h"
#include "state/state.h"
#include "topic/leat_topic.h"

#define TIMEOUT_NS (10 * CLI_SECOND_NS)

struct listing {
    struct leat_client *client;
    const char *name, *topic;           /* NULL: any */
    const struct leat_log_entry *state; /* the log kafka-state */
    const cJSON *view;
    cJSON *array;
};

static void members_add(cJSON *object, const struct group_row *row)
{
    char text[LAG_NAME_BYTES];
    cJSON *members = cJSON_AddArrayToObject(object, "members");
    for (size_t i = 0; i < row->members_count; i++) {
        cJSON *one = cJSON_CreateObject();
        cJSON_AddItemToArray(members, one);
        lag_printable(row->members[i].id, text);
        cJSON_AddStringToObject(one, "id", text);
        cJSON_AddStringToObject(one, "name", text);
        cJSON_AddBoolToObject(one, "expired", false);
        cJSON_AddArrayToObject(one, "partitions"); /* Kafka's assignments are the clients' own */
    }
}

static void group_add(void *context, const struct lag_kafka_group *group)
{
    const struct listing *listing = context;
    struct leat_topic *topic = NULL;
    if (cli_interrupted || (listing->name && strcmp(listing->name, group->name) != 0) ||
        (listing->topic && strcmp(listing->topic, group->topic) != 0))
        return;
    cJSON *object = cJSON_CreateObject();
    cJSON_AddItemToArray(listing->array, object);
    cJSON_AddStringToObject(object, "name", group->name);
    cJSON_AddStringToObject(object, "kind", "kafka");
    /* A program that reads every row finds the same fields as in a row of Leat's own groups. */
    bool has_owner = group->row->uid != NO_OWNER;
    cli_add_number(object, "owner",
                   has_owner ? (uint64_t)group->row->uid : listing->state->owner_uid);
    cli_add_number(object, "log", listing->state->log);
    members_add(object, group->row);
    if (!group->topic[0])
        return;
    cJSON_AddStringToObject(object, "topic", group->topic);
    int rc = leat_topic_open(listing->client, group->topic, &topic);
    if (rc == LEAT_OK)
        rc = cli_add_lag(object, topic, group->offsets, listing->view);
    cli_add_lag_error(object, rc);
    leat_topic_close(topic);
}

int cli_add_kafka_groups(const struct cli_common *common, const char *name, const char *topic,
                         cJSON *array)
{
    struct leat_log_entry entry;
    int rc = leat_log_find(common->socket, LEAT_DECISIONS_LOG, &entry);
    if (rc != LEAT_OK)
        return rc == LEAT_ENOTFOUND || rc == LEAT_ENOLOG ? LEAT_OK : rc;
    cJSON *view = cli_view_try(common->socket);
    struct listing listing = {
        .name = name, .topic = topic, .state = &entry, .view = view, .array = array};
    rc = cli_lacks_leader(view, entry.log)
             ? LEAT_ENOLEADER
             : leat_attach(&(struct leat_options){.socket = common->socket}, &listing.client);
    if (rc == LEAT_OK)
        rc = lag_kafka_groups(common->socket, listing.client, entry.log, TIMEOUT_NS, group_add,
                              &listing);
    leat_detach(listing.client);
    cJSON_Delete(view);
    return rc;
}
