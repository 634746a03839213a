/* SPDX-License-Identifier: Apache-2.0
 *
 * The lag of groups, consumers and services, and the problems of services. See top.h.
 *
 * These are stored in logs, which must be read. A refresh reads a bounded number of logs, and the
 * next one goes on from there. A group or consumer is read again only after its log or its topic
 * has changed, so idle logs stay asleep.
 *
 * The ends of partitions come from their leaders, so those need no tail cache. The log of a
 * reader's state does, if the node has no replica of it. Only CACHED_READERS are read in that way.
 */
#include "base/system/now.h"
#include "health/service.h"
#include "lag/lag.h"
#include "top/top.h"
#include "topic/leat_topic.h"

#define LOGS_PER_REFRESH 256u
#define LOOK_UP_COST     16u /* in logs: of a service or a topic in the catalogue */
#define CACHED_READERS   64u /* of which half are kept for rows that have traffic */
#define CACHED_NS        (600 * CLI_SECOND_NS) /* the default of placement.mirror_idle */
#define BUDGET_NS        (CLI_SECOND_NS / 2)
#define TIMEOUT_NS       CLI_SECOND_NS
#define KAFKA_NS         (5 * CLI_SECOND_NS) /* between two replays of Kafka's groups, at least */
#define KAFKA_LOGS       1024u               /* the most partitions that are read then */
#define KEPT_REFRESHES   30u

/* A refresh's share of the work. */
struct round {
    struct top_table *table;
    struct leat_client *client;
    uint64_t now_ns, end_ns;
    uint32_t cost;   /* in logs */
    uint32_t cached; /* readers that have a tail cache */
};

static bool log_has_leader(const struct top_table *table, uint32_t id)
{
    const struct top_log *log = top_table_log(table, id);
    return log && log->has_leader;
}

static bool log_is_cached(const struct top_log *log, uint64_t now_ns)
{
    return log->cached_ns != 0 && now_ns - log->cached_ns < CACHED_NS;
}

/* Only by reading the partitions can markers, aborted and trimmed records be left out of a lag, and
 * an offset from before a recovery be corrected. */
static bool row_is_read(const struct top_row *row)
{
    return row->is_readable && row->partitions <= LOGS_PER_REFRESH;
}

static bool reader_can_be_asked(struct round *round, const struct top_reader *reader)
{
    const struct top_row *row = &round->table->rows[reader->row];
    struct top_log *state = top_table_log(round->table, reader->log);
    if (!state || !state->has_leader || (!reader->service && !row_is_read(row) && !row->has_ends))
        return false;
    bool is_local = state->is_local;
    for (enum store_log i = 0; reader->service && i < STORE_LOGS; i++) {
        uint32_t id = reader->service->logs[i].log;
        if (id != 0 && !log_has_leader(round->table, id))
            return false;
        is_local &= id == 0 || top_table_log(round->table, id)->is_local;
    }
    if (is_local)
        return true;
    if (!log_is_cached(state, round->now_ns)) {
        if (round->cached >= (row->figures.records.value > 0 ? CACHED_READERS : CACHED_READERS / 2))
            return false;
        round->cached++;
    }
    state->cached_ns = round->now_ns;
    return true;
}

/* It changes with every record and every stored offset. 0: not known. A service's state also
 * depends on the time. */
static uint64_t reader_end_sum(const struct top_table *table, const struct top_reader *reader)
{
    const struct top_row *row = &table->rows[reader->row];
    const struct top_log *state = top_table_log(table, reader->log);
    return !reader->service && row->has_ends && state && state->has_end
               ? 1 + row->end_sum + state->sample.offset
               : 0;
}

/* From the ends that the leaders gave for this refresh. An offset was stored after that, and may be
 * higher. */
static int lag_of_ends(const struct top_table *table, const struct leat_topic *topic,
                       const uint64_t *offsets, uint64_t *ret_lag)
{
    *ret_lag = 0;
    for (uint32_t i = 0; i < leat_topic_partitions(topic); i++) {
        const struct top_log *log = top_table_log(table, leat_topic_log(topic, i));
        if (offsets[i] == LAG_NO_OFFSET)
            continue;
        if (!log || !log->has_end)
            return LEAT_ENOLEADER;
        *ret_lag += log->sample.offset - lesser(offsets[i], log->sample.offset);
    }
    return LEAT_OK;
}

static int lag_of_records(struct leat_topic *topic, const uint64_t *offsets, uint64_t *ret_lag)
{
    cJSON *object = cJSON_CreateObject();
    int rc = cli_add_lag(object, topic, offsets, NULL);
    *ret_lag = cli_json_number(object, "lag");
    cJSON_Delete(object);
    return rc;
}

/* As in leat health, a service that the user may not read has no problems. */
static void service_ask(struct top_reader *reader, const char *socket, const cJSON *report)
{
    static struct survey survey;
    int rc = health_survey(&survey, socket, reader->service, report, TIMEOUT_NS);
    reader->has_lag = rc == LEAT_OK && survey.processes > 0;
    reader->is_stopped = rc == LEAT_OK && survey.processes == 0;
    reader->lag = survey.lag_ns;
    reader->figures = survey.figures;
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

static void offsets_ask(const struct round *round, struct top_reader *reader)
{
    const struct top_row *row = &round->table->rows[reader->row];
    uint64_t offsets[LEAT_TOPIC_PARTITIONS_MAX] = {0};
    struct leat_topic *topic = NULL;
    int rc = row->kind == TOP_LOG ? leat_topic_open_log(round->client, row->id, &topic)
                                  : leat_topic_open(round->client, row->name, &topic);
    if (rc == LEAT_OK && !row_is_read(row))
        client_topic_trust_offsets(topic);
    if (rc == LEAT_OK)
        rc = offsets_read(topic, reader, offsets);
    if (rc == LEAT_OK)
        rc = row_is_read(row) ? lag_of_records(topic, offsets, &reader->lag)
                              : lag_of_ends(round->table, topic, offsets, &reader->lag);
    reader->has_lag = rc == LEAT_OK;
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

static void kafka_group_take(void *context, const struct lag_kafka_group *group)
{
    struct round *round = context;
    struct top_row *row = round->table->rows, *end = row + round->table->row_count;
    struct leat_topic *topic = NULL;
    uint64_t records = 0;
    while (row < end && (row->kind != TOP_TOPIC || strcmp(row->name, group->topic) != 0))
        row++;
    if (row == end)
        return;
    bool reads = row_is_read(row) && round->cost + row->partitions <= KAFKA_LOGS;
    round->cost += reads ? row->partitions : 0;
    int rc = leat_now_ns(CLOCK_MONOTONIC) < round->end_ns
                 ? leat_topic_open(round->client, row->name, &topic)
                 : LEAT_EDEADLINE;
    if (rc == LEAT_OK)
        rc = reads ? lag_of_records(topic, group->offsets, &records)
                   : lag_of_ends(round->table, topic, group->offsets, &records);
    const struct top_figure lag =
        rc == LEAT_OK ? top_figure_of((double)records) : (struct top_figure){.is_partial = true};
    top_figure_raise(&row->kafka_lag, &lag);
    leat_topic_close(topic);
}

/* If Kafka's groups cannot be read, any topic may have one. */
static void kafka_ask(struct top_table *table, const char *socket)
{
    uint64_t now_ns = leat_now_ns(CLOCK_MONOTONIC);
    struct round round = {.table = table, .end_ns = now_ns + 2 * TIMEOUT_NS};
    if (table->kafka_log == 0 || now_ns < table->kafka_ns)
        return;
    for (size_t i = 0; i < table->row_count; i++)
        table->rows[i].kafka_lag = (struct top_figure){0};
    bool is_read = log_has_leader(table, table->kafka_log) &&
                   attach(socket, &round.client) == LEAT_OK &&
                   lag_kafka_groups(socket, round.client, table->kafka_log, TIMEOUT_NS,
                                    kafka_group_take, &round) == LEAT_OK;
    for (size_t i = 0; i < table->row_count && !is_read; i++)
        table->rows[i].kafka_lag.is_partial = table->rows[i].kind == TOP_TOPIC;
    leat_detach(round.client);
    table->kafka_ns = now_ns + greater(KAFKA_NS, 10 * (leat_now_ns(CLOCK_MONOTONIC) - now_ns));
}

static void turns_take(struct top_model *model, const cJSON *report, uint64_t now_ns)
{
    struct top_table *table = &model->table;
    const char *socket = model->common->socket;
    struct round round = {.table = table, .now_ns = now_ns, .end_ns = now_ns + BUDGET_NS};
    for (size_t i = 0; i < table->log_count; i++)
        round.cached += log_is_cached(&table->logs[i], now_ns);
    for (size_t turns = 0; turns < table->reader_count && round.cost < LOGS_PER_REFRESH &&
                           leat_now_ns(CLOCK_MONOTONIC) < round.end_ns;
         turns++) {
        struct top_reader *reader = &table->readers[model->next_reader++ % table->reader_count];
        const struct top_row *row = &table->rows[reader->row];
        uint64_t end_sum = reader_end_sum(table, reader);
        reader->asked_ns = now_ns;
        if (reader->has_lag && end_sum != 0 && end_sum == reader->end_sum)
            continue;
        reader_forget(reader);
        reader->end_sum = end_sum;
        if (!reader_can_be_asked(&round, reader))
            continue;
        round.cost += !reader->service && row_is_read(row) ? row->partitions + 1 : LOOK_UP_COST;
        if (reader->service)
            service_ask(reader, socket, report);
        else if (round.client || attach(socket, &round.client) == LEAT_OK)
            offsets_ask(&round, reader);
    }
    leat_detach(round.client);
}

void top_readers_ask(struct top_model *model, const cJSON *report)
{
    struct top_table *table = &model->table;
    uint64_t now_ns = leat_now_ns(CLOCK_MONOTONIC);
    turns_take(model, report, now_ns);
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
