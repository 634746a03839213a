/* SPDX-License-Identifier: Apache-2.0
 *
 * The lag of groups, consumers and services, and the problems of services. See top.h.
 *
 * These are stored in logs, which must be read. A refresh reads a bounded number of logs, and the
 * next one goes on from there. It reads only the node's replicas, so that it creates no tail cache.
 */
#include "base/system/now.h"
#include "lag/lag.h"
#include "top/top.h"
#include "topic/leat_topic.h"

#define LOGS_PER_REFRESH 256u /* and so the most partitions of a topic whose lag is shown */
#define SERVICE_COST     16u  /* in logs: a survey attaches, and looks its topics up */
#define BUDGET_NS        (CLI_SECOND_NS / 2)
#define TIMEOUT_NS       CLI_SECOND_NS
#define KAFKA_NS         (5 * CLI_SECOND_NS) /* between two replays of Kafka's groups, at least */
#define KAFKA_LOGS       1024u               /* the most that are asked for their ends then */
#define KEPT_REFRESHES   30u

static bool log_is_readable(const struct top_table *table, uint32_t id)
{
    const struct top_log *log = top_table_log(table, id);
    return log && log->is_local && log->has_leader;
}

static bool reader_can_be_asked(const struct top_table *table, const struct top_reader *reader)
{
    const struct top_row *row = &table->rows[reader->row];
    if (!reader->service)
        return row->is_readable && row->partitions <= LOGS_PER_REFRESH &&
               log_is_readable(table, reader->log);
    for (enum store_log log = 0; log < STORE_LOGS; log++) {
        uint32_t id = reader->service->logs[log].log;
        if (id != 0 && !log_is_readable(table, id))
            return false;
    }
    return true;
}

/* As in leat health, a service that the user may not read has no problems. */
static void service_ask(struct top_reader *reader, const char *socket)
{
    static struct survey survey;
    int rc = survey_take(&survey, socket, reader->service, TIMEOUT_NS);
    reader->has_lag = rc == LEAT_OK && survey.processes > 0;
    reader->is_stopped = rc == LEAT_OK && survey.processes == 0;
    reader->lag = survey.lag_ns;
    reader->problems = rc == LEAT_EACCESS ? NULL : cJSON_CreateObject();
    for (unsigned i = 0; i < SURVEY_PROBLEMS && reader->problems; i++) {
        if (survey.problems[i][0])
            cJSON_AddStringToObject(reader->problems, survey_words[i], survey.problems[i]);
    }
    store_close(&survey.store);
}

static int offsets_read(struct leat_topic *topic, const struct top_reader *reader,
                        uint64_t offsets[LEAT_TOPIC_PARTITIONS_MAX])
{
    static struct leat_group_member members[LEAT_GROUP_MEMBERS];
    static struct leat_group_partition partitions[LEAT_TOPIC_PARTITIONS_MAX];
    if (reader->kind == TOP_READER_CONSUMER)
        return leat_consumer_describe(topic, reader->name, TIMEOUT_NS, offsets,
                                      LEAT_TOPIC_PARTITIONS_MAX);
    int count = leat_group_describe(topic, reader->name, TIMEOUT_NS, members, LEAT_GROUP_MEMBERS,
                                    partitions);
    for (uint32_t i = 0; count >= 0 && i < leat_topic_partitions(topic); i++)
        offsets[i] = partitions[i].offset;
    return count < 0 ? count : LEAT_OK;
}

static void offsets_ask(struct top_reader *reader, const struct top_row *row,
                        struct leat_client *client)
{
    uint64_t offsets[LEAT_TOPIC_PARTITIONS_MAX];
    struct leat_topic *topic = NULL;
    cJSON *object = cJSON_CreateObject();
    int rc = row->kind == TOP_LOG ? leat_topic_open_log(client, row->id, &topic)
                                  : leat_topic_open(client, row->name, &topic);
    if (rc == LEAT_OK)
        rc = offsets_read(topic, reader, offsets);
    if (rc == LEAT_OK)
        rc = cli_add_lag(object, topic, offsets, NULL);
    reader->has_lag = rc == LEAT_OK;
    reader->lag = cli_json_number(object, "lag");
    cJSON_Delete(object);
    leat_topic_close(topic);
}

static void reader_forget(struct top_reader *reader)
{
    cJSON_Delete(reader->problems);
    reader->problems = NULL;
    reader->has_lag = reader->is_stopped = false;
}

static int attach(const char *socket, struct leat_client **ret_client)
{
    const struct leat_options options = {.socket = socket,
                                         .ring_bytes = 64u << 10,
                                         .in_flight_max = 64,
                                         .attach_timeout_ns = TIMEOUT_NS};
    return leat_attach(&options, ret_client);
}

struct kafka_round {
    struct top_table *table;
    struct leat_client *client;
    uint32_t cost;
    uint64_t end_ns;
};

static void kafka_group_take(void *context, const struct lag_kafka_group *group)
{
    struct kafka_round *round = context;
    struct top_row *row = round->table->rows, *end = row + round->table->row_count;
    struct top_figure lag = {.is_partial = true};
    struct leat_topic *topic = NULL;
    while (row < end && (row->kind != TOP_TOPIC || strcmp(row->name, group->topic) != 0))
        row++;
    if (row == end)
        return;
    cJSON *object = cJSON_CreateObject();
    if (row->is_readable && round->cost + row->partitions <= KAFKA_LOGS &&
        leat_now_ns(CLOCK_MONOTONIC) < round->end_ns) {
        round->cost += row->partitions;
        if (leat_topic_open(round->client, row->name, &topic) == LEAT_OK &&
            cli_add_lag(object, topic, group->offsets, NULL) == LEAT_OK)
            lag = top_figure_of((double)cli_json_number(object, "lag"));
    }
    top_figure_raise(&row->kafka_lag, &lag);
    cJSON_Delete(object);
    leat_topic_close(topic);
}

/* If Kafka's groups cannot be read, any topic may have one. */
static void kafka_ask(struct top_table *table, const char *socket)
{
    uint64_t now_ns = leat_now_ns(CLOCK_MONOTONIC);
    struct kafka_round round = {.table = table, .end_ns = now_ns + 2 * TIMEOUT_NS};
    if (table->kafka_log == 0 || now_ns < table->kafka_ns)
        return;
    for (size_t i = 0; i < table->row_count; i++)
        table->rows[i].kafka_lag = (struct top_figure){0};
    bool is_read = log_is_readable(table, table->kafka_log) &&
                   attach(socket, &round.client) == LEAT_OK &&
                   lag_kafka_groups(socket, round.client, table->kafka_log, TIMEOUT_NS,
                                    kafka_group_take, &round) == LEAT_OK;
    for (size_t i = 0; i < table->row_count && !is_read; i++)
        table->rows[i].kafka_lag.is_partial = table->rows[i].kind == TOP_TOPIC;
    leat_detach(round.client);
    table->kafka_ns = now_ns + greater(KAFKA_NS, 10 * (leat_now_ns(CLOCK_MONOTONIC) - now_ns));
}

static void turns_take(struct top_model *model, uint64_t now_ns)
{
    struct top_table *table = &model->table;
    const char *socket = model->common->socket;
    struct leat_client *client = NULL;
    uint32_t cost = 0;
    for (size_t turns = 0; turns < table->reader_count && cost < LOGS_PER_REFRESH &&
                           leat_now_ns(CLOCK_MONOTONIC) - now_ns < BUDGET_NS;
         turns++) {
        struct top_reader *reader = &table->readers[model->next_reader++ % table->reader_count];
        const struct top_row *row = &table->rows[reader->row];
        reader_forget(reader);
        if (!reader_can_be_asked(table, reader))
            continue;
        reader->asked_ns = now_ns;
        cost += reader->service ? SERVICE_COST : row->partitions + 1;
        if (reader->service)
            service_ask(reader, socket);
        else if (client || attach(socket, &client) == LEAT_OK)
            offsets_ask(reader, row, client);
    }
    leat_detach(client);
}

void top_readers_ask(struct top_model *model)
{
    struct top_table *table = &model->table;
    uint64_t now_ns = leat_now_ns(CLOCK_MONOTONIC);
    turns_take(model, now_ns);
    kafka_ask(table, model->common->socket);
    for (size_t i = 0; i < table->row_count; i++) {
        table->rows[i].reader_lag = table->rows[i].kafka_lag;
        table->rows[i].service_lag_ns = (struct top_figure){0};
        top_figure_raise(&model->reader_lag, &table->rows[i].kafka_lag);
    }
    for (size_t i = 0; i < table->reader_count; i++) {
        struct top_reader *reader = &table->readers[i];
        struct top_row *row = &table->rows[reader->row];
        if (now_ns - reader->asked_ns > KEPT_REFRESHES * model->interval_ns)
            reader->has_lag = false;
        const struct top_figure lag = reader->has_lag ? top_figure_of((double)reader->lag)
                                                      : (struct top_figure){.is_partial = true};
        top_figure_raise(reader->service ? &row->service_lag_ns : &row->reader_lag, &lag);
        if (!reader->service)
            top_figure_raise(&model->reader_lag, &lag);
    }
}
