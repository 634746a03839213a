/* SPDX-License-Identifier: Apache-2.0
 *
 * The functions of libleat that libleat-service calls, over the model in cluster.h. A log's id is
 * its enum store_log plus 1.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "cluster.h"
#include "leat/admin.h"
#include "leat/async.h"
#include "leat/owner.h"

#define IN_FLIGHT_MAX 8u
#define LOOK_NS       (10 * MILLISECOND)

struct leat_reader {
    struct leat_client *client; /* NULL: it reads the history */
    enum store_log log;
    enum leat_ack level;
    uint64_t offset, rollbacks;
    const struct entry *entry;
    bool keeps_runs, is_at_run;
};

static bool is_usable(const struct leat_client *client)
{
    return client->is_attached && node_is_up(client->node);
}

/* ---- clients ---- */

int leat_attach(const struct leat_options *options, struct leat_client **ret_client)
{
    if (!node_is_up(node_of(options->socket)))
        return LEAT_ENONODE;
    struct leat_client *client = malloc(sizeof(*client));
    *client = (struct leat_client){.next = cluster.clients,
                                   .program = world_program(),
                                   .node = node_of(options->socket),
                                   .event = world_event(),
                                   .is_attached = true,
                                   .tails = {TAIL_NONE, TAIL_NONE, TAIL_NONE, TAIL_NONE}};
    *ret_client = cluster.clients = client;
    return LEAT_OK;
}

void leat_detach(struct leat_client *client)
{
    static struct program gone = {.is_dead = true};
    if (client)
        client->program = &gone;
}

int leat_nonblocking(struct leat_client *client)
{
    return client->event;
}

unsigned leat_state(const struct leat_client *client, unsigned flags)
{
    return client && client->is_attached ? flags & (LEAT_STATE_ATTACHED | LEAT_STATE_WOKEN) : 0;
}

unsigned leat_in_flight(const struct leat_client *client)
{
    unsigned count = 0;
    for (const struct append *append = client->first; append; append = append->next)
        count += !append->has_result_given;
    return count;
}

static bool has_ended(const struct leat_client *client, const struct append *append)
{
    return append->is_taken && client->node->seen[append->log][append->ack] >= append->end;
}

/* An append that has timed out may still arrive. */
int leat_poll(struct leat_client *client, struct leat_result *results, unsigned max)
{
    unsigned count = 0, waiting_logs = 0;
    world_step();
    world_clear(client->event);
    client->is_attached = node_is_up(client->node);
    for (struct append **link = &client->first, *append; (append = *link);) {
        bool is_late = !has_ended(client, append) && world.now_ns >= append->deadline_ns;
        if (!append->has_result_given && count < max && !(waiting_logs >> append->log & 1) &&
            (is_late || has_ended(client, append))) {
            results[count] = append->result;
            results[count++].error = is_late ? LEAT_EDEADLINE : append->result.error;
            paths_reached[PATH_append_timed_out] += is_late;
            append->has_result_given = true;
        }
        waiting_logs |= (unsigned)!append->has_result_given << append->log;
        if (append->has_result_given && (append->is_taken || one_in(64)))
            *link = append->next;
        else
            link = &append->next;
    }
    return (int)count;
}

int leat_wait(struct leat_client *client, struct leat_result *results, unsigned max,
              uint64_t timeout_ns)
{
    int count;
    REQUIRE(timeout_ns == UINT64_MAX, "model", "leat_wait has no timeout here");
    while ((count = leat_poll(client, results, max)) == 0)
        system_sleep(client->event, -1, 10 * LOOK_NS);
    return count;
}

/* ---- appends ---- */

int leat_batch_begin(struct leat_client *client, uint32_t log, uint32_t records_max,
                     size_t bytes_max)
{
    world_step();
    if (client->open)
        return LEAT_EINVAL;
    if (!is_usable(client) || leat_in_flight(client) >= IN_FLIGHT_MAX)
        return LEAT_EAGAIN;
    client->open = malloc(sizeof(*client->open));
    *client->open = (struct append){.log = log - 1,
                                    .count_max = records_max > 1 ? records_max : BATCH_MAX,
                                    .bytes_left = bytes_max,
                                    .result.log = log};
    return LEAT_OK;
}

int leat_batch_reserve(struct leat_client *client, size_t length, void **ret_bytes)
{
    struct append *append = client->open;
    if (length > append->bytes_left || append->count == append->count_max)
        return LEAT_ETOOBIG;
    append->bytes_left -= length;
    /* NOLINTNEXTLINE(bugprone-suspicious-realloc-usage): the test ends without memory */
    append->entries = realloc(append->entries, (append->count + 1) * sizeof(struct entry));
    *ret_bytes = malloc(length + 1);
    append->entries[append->count++] = (struct entry){.stored = *ret_bytes, .length = length};
    return LEAT_OK;
}

int leat_batch_add(struct leat_client *client, const void *data, size_t length)
{
    void *bytes;
    int rc = leat_batch_reserve(client, length, &bytes);
    if (rc == LEAT_OK)
        memcpy(bytes, data, length);
    return rc;
}

int leat_batch_add_message(struct leat_client *client, const struct leat_message *message)
{
    const struct span tag = {message->headers[0].value, message->headers[0].value_length};
    const size_t tag_at = offsetof(struct tagged, tag);
    struct tagged head = tagged_of((struct tag){0});
    void *bytes;
    head.header.value_bytes = (uint32_t)tag.length;
    head.prefix.value_at = (uint32_t)(tag_at + tag.length);
    int rc = leat_batch_reserve(client, head.prefix.value_at + message->value_length, &bytes);
    if (rc != LEAT_OK)
        return rc;
    span_put(span_put(span_put(bytes, (struct span){&head, tag_at}), tag),
             (struct span){message->value, message->value_length});
    client->open->entries[client->open->count - 1].is_message = true;
    return LEAT_OK;
}

static struct entry entry_of(const struct leat_run_record *record, bool is_output)
{
    const struct output output = {
        {tag_of_run(&record->tag), record->tag.command_offset, record->tag.command_hash},
        {record->key, record->key_bytes},
        {record->value, record->value_bytes}};
    const struct timed timed = timed_of(output.head.tag, record->deadline_ns);
    const struct tagged tagged = tagged_of(output.head.tag);
    const struct span head = record->deadline_ns != 0 ? (struct span){&timed, sizeof(timed)}
                                                      : (struct span){&tagged, sizeof(tagged)};
    struct entry entry = {.stored = malloc(output_bytes(&output)),
                          .length = is_output ? output_bytes(&output)
                                              : head.length + output.value.length};
    if (is_output)
        output_encode(&output, entry.stored);
    else
        span_put(span_put(entry.stored, head), output.value);
    return entry;
}

/* The log holds the records, and each of them remembers its run. */
static void expand_run(struct append *append, bool is_old)
{
    struct leat_run_reader reader;
    const struct span run = {append->entries[0].stored, append->entries[0].length};
    REACH(run_appended);
    append->entries[0].stored[offsetof(struct leat_run_head, flags)] = TAG_BY_OWNER;
    append->count = leat_run_open(&reader, run.data, run.length);
    REQUIRE(append->count > 0, "SR1", "a run is malformed");
    /* NOLINTNEXTLINE(bugprone-suspicious-realloc-usage): the test ends without memory */
    append->entries = realloc(append->entries, append->count * sizeof(struct entry));
    for (uint32_t i = 0; i < append->count; i++) {
        const struct leat_run_record record = leat_run_next(&reader, reader.head.encoding);
        append->entries[i] = entry_of(&record, append->log == STORE_OUT);
        if (is_old) /* it stored single records */
            continue;
        append->entries[i].run = run;
        append->entries[i].index = i;
        append->entries[i].count = append->count;
    }
}

static bool is_format(const struct append *append)
{
    struct tagged head = {0};
    memcpy(&head, append->entries[0].stored, lesser(sizeof(head), append->entries[0].length));
    return tag_is_format(&head.tag);
}

int leat_batch_commit_at(struct leat_client *client, uint64_t offset, enum leat_ack ack,
                         uint64_t timeout_ns, uint64_t user, uint64_t *ret_sequence)
{
    struct append *append = client->open, **link = &client->first;
    REQUIRE(append && append->count > 0 && !ret_sequence, "model", "a commit without records");
    if (!client->is_attached)
        return LEAT_EAGAIN;
    if (ack & LEAT_STORED_RUN)
        expand_run(append, client->program->is_old);
    if (client->program->is_old) /* it does not know OPEN_READS_RUNS */
        append->entries[0].stored[offsetof(struct tagged, tag.error)] = 0;
    if (append->log == STORE_IN && world.now_ns < cluster.raises_from_ns && is_format(append))
        append->entries[0].stored[offsetof(struct tagged, tag.flags)] = 0;
    if (client->program->stamped_user != 0)
        memcpy(append->entries[0].stored + offsetof(struct tagged, tag.user),
               &client->program->stamped_user, sizeof(uint32_t));
    for (uint32_t i = 0; i < append->count; i++)
        append->entries[i].is_message |= (ack & LEAT_STORED) != 0;
    append->ack = ack & ~(LEAT_STORED | LEAT_STORED_RUN);
    append->condition = offset;
    append->deadline_ns = time_after(world.now_ns, timeout_ns);
    append->result.user = user;
    append->result.record_count = append->count;
    while (*link)
        link = &(*link)->next;
    *link = append;
    client->program->appends++;
    client->open = NULL;
    system_signal(cluster.event);
    return LEAT_OK;
}

int leat_batch_commit(struct leat_client *client, enum leat_ack ack, uint64_t timeout_ns,
                      uint64_t user, uint64_t *ret_sequence)
{
    return leat_batch_commit_at(client, UINT64_MAX, ack, timeout_ns, user, ret_sequence);
}

void leat_batch_abort(struct leat_client *client)
{
    client->open = NULL;
}

int leat_claim(struct leat_client *client, uint32_t log, size_t length, void **ret_bytes)
{
    int rc = leat_batch_begin(client, log, 1, length);
    return rc == LEAT_OK ? leat_batch_reserve(client, length, ret_bytes) : rc;
}

int leat_publish(struct leat_client *client, enum leat_ack ack, uint64_t timeout_ns, uint64_t user,
                 uint64_t *ret_sequence)
{
    return leat_batch_commit(client, ack, timeout_ns, user, ret_sequence);
}

void leat_claim_abort(struct leat_client *client)
{
    leat_batch_abort(client);
}

int leat_message_start(struct leat_client *client, uint32_t log, const struct leat_message *message,
                       enum leat_ack ack, uint64_t timeout_ns, uint64_t user,
                       uint64_t *ret_sequence)
{
    int rc = leat_batch_begin(client, log, 1, SIZE_MAX);
    if (rc == LEAT_OK)
        rc = leat_batch_add_message(client, message);
    return rc == LEAT_OK ? leat_batch_commit(client, ack, timeout_ns, user, ret_sequence) : rc;
}

/* ---- readers ---- */

struct leat_reader *history_open(enum store_log log, uint64_t offset)
{
    struct leat_reader *reader = malloc(sizeof(*reader));
    *reader = (struct leat_reader){.log = log,
                                   .level = LEAT_ACK_DURABLE,
                                   .offset = offset,
                                   .rollbacks = cluster.logs[log].rollbacks};
    return reader;
}

int leat_reader_open(struct leat_client *client, uint32_t id, enum leat_from from, uint64_t value,
                     enum leat_ack level, struct leat_reader **ret_reader)
{
    const struct log *log = &cluster.logs[id - 1];
    uint64_t offset = from == LEAT_FROM_OFFSET ? value : log->begin;
    world_step();
    if (!is_usable(client))
        return LEAT_EAGAIN;
    while (from == LEAT_FROM_TIME && offset < log->end && log->entries[offset].time_ns < value)
        offset++;
    *ret_reader = history_open(id - 1, offset);
    (*ret_reader)->client = client;
    (*ret_reader)->level = level & ~LEAT_READ_UNCHECKED;
    return LEAT_OK;
}

void leat_reader_close(struct leat_reader *reader)
{
    free(reader);
}

int leat_reader_next(struct leat_reader *reader, struct leat_record *ret_record)
{
    const struct log *log = &cluster.logs[reader->log];
    const struct leat_client *client = reader->client;
    if (reader->level == LEAT_ACK_REPLICATED && reader->rollbacks != log->rollbacks) {
        reader->rollbacks = log->rollbacks;
        reader->offset = lesser(reader->offset, log->rollback_offset);
        return LEAT_EROLLBACK;
    }
    if (reader->offset >=
        (client ? client->node->seen[reader->log] : log->committed)[reader->level])
        return LEAT_EAGAIN;
    if (client && reader->offset < log->begin) {
        reader->offset = log->begin;
        return LEAT_ETRIMMED;
    }
    const struct entry *entry = reader->entry = &log->entries[reader->offset];
    uint32_t value_at = 0;
    if (entry->is_message)
        memcpy(&value_at, entry->stored, sizeof(value_at));
    *ret_record = (struct leat_record){entry->stored + value_at, entry->length - value_at,
                                       reader->offset++, entry->position, entry->time_ns};
    bool is_unreadable = entry->run.data && client && client->program->is_old;
    /* A log can have the same records in other frames, as after a takeover (SR1). */
    reader->is_at_run = entry->run.data && reader->keeps_runs && !one_in(8);
    if (reader->is_at_run || is_unreadable)
        reader->offset += entry->count - entry->index - 1;
    paths_reached[PATH_run_entered_late] += reader->is_at_run && entry->index > 0;
    return is_unreadable ? LEAT_EMALFORMED : LEAT_OK;
}

void leat_reader_keep_compressed(struct leat_reader *reader, uint32_t keeps)
{
    reader->keeps_runs = keeps == LEAT_KEEP_RUNS;
}

int leat_reader_wait(struct leat_reader *reader, uint64_t timeout_ns,
                     struct leat_record *ret_record)
{
    uint64_t start_ns = world.now_ns;
    int rc;
    while ((rc = leat_reader_next(reader, ret_record)) == LEAT_EAGAIN) {
        if (world.now_ns - start_ns >= timeout_ns)
            return LEAT_EDEADLINE;
        world_sleep(lesser(world.now_ns - start_ns + MILLISECOND / 2, LOOK_NS));
    }
    return rc;
}

uint64_t leat_reader_offset(const struct leat_reader *reader)
{
    return reader->offset;
}

int leat_reader_stored(const struct leat_reader *reader, const void **ret_data, size_t *ret_length)
{
    const struct entry *entry = reader->entry;
    *ret_data = reader->is_at_run ? entry->run.data : entry->stored;
    *ret_length = reader->is_at_run ? entry->run.length : entry->length;
    return reader->is_at_run ? LEAT_READ_RUN : entry->is_message;
}

/* No command has a key here. */
int leat_reader_key(const struct leat_reader *reader, const void **ret_key, size_t *ret_length)
{
    (void)reader;
    *ret_key = NULL;
    *ret_length = 0;
    return 0;
}

/* ---- questions ---- */

int leat_tail_start(struct leat_client *client, uint32_t log, enum leat_ack level)
{
    REQUIRE(level == LEAT_ACK_DURABLE, "model", "only the durable end can be asked for");
    if (!is_usable(client))
        return LEAT_ENONODE;
    client->tails[log - 1] = TAIL_ASKED;
    system_signal(cluster.event);
    return LEAT_OK;
}

void leat_tail_cancel(struct leat_client *client, uint32_t log)
{
    client->tails[log - 1] = TAIL_NONE;
}

/* NOLINTNEXTLINE(readability-non-const-parameter): libleat's signature */
int leat_tail_poll(struct leat_client *client, uint32_t log, uint64_t *ret_position,
                   uint64_t *ret_offset)
{
    uint64_t answer = client->tails[log - 1];
    REQUIRE(answer != TAIL_NONE && !ret_position, "model", "no query is out");
    if (answer == TAIL_ASKED && node_is_up(client->node))
        return 0;
    leat_tail_cancel(client, log);
    if (answer == TAIL_ASKED)
        return LEAT_ECLOSED;
    if (client->node->tail_error != LEAT_OK)
        return client->node->tail_error;
    *ret_offset = answer;
    return 1;
}

int leat_log_info(struct leat_client *client, uint32_t id, struct leat_log_info *ret_info)
{
    const struct log *log = &cluster.logs[id - 1];
    const uint64_t *seen = client->node->seen[id - 1];
    bool is_connected = node_is_connected(client->node);
    *ret_info = (struct leat_log_info){
        .log = id,
        .history = node_is_up(client->node) ? cluster.forks + 1 : 0,
        .fork_offset = cluster.forks > 0 ? log->end : UINT64_MAX,
        .accepts_replicated = id - 1 == STORE_OUT,
        .segment_bytes = SEGMENT_BYTES,
        .begin_position = log_position(log, log->begin),
        .commit_durable = log_position(log, seen[LEAT_ACK_DURABLE]),
        .commit_replicated = log_position(log, seen[LEAT_ACK_REPLICATED]),
        .leader_node = is_connected ? cluster.leader + 1 : 0,
        .role = is_connected && client->node == &cluster.nodes[cluster.leader]
                    ? LEAT_ROLE_LEADER
                    : LEAT_ROLE_FOLLOWER};
    return LEAT_OK;
}

int leat_topic_describe_within(const char *socket, const char *name, uint64_t timeout_ns,
                               struct leat_topic_info *info, uint32_t *logs, size_t max)
{
    enum store_log log = 0;
    (void)timeout_ns;
    if (!node_is_up(node_of(socket)))
        return LEAT_ENONODE;
    while (strcmp(strrchr(name, '.'), store_suffixes[log]) != 0)
        log++;
    info->flags = (uint32_t)LEAT_TOPIC_COMMANDS << log;
    if (max > 0)
        logs[0] = log + 1;
    return LEAT_OK;
}

int leat_log_label(const char *socket, uint32_t log, struct leat_log_label *label)
{
    (void)log;
    label->history = cluster.forks + 1;
    return node_is_up(node_of(socket)) ? LEAT_OK : LEAT_ENONODE;
}

int leat_logs_sync(const char *socket)
{
    return node_is_connected(node_of(socket)) ? LEAT_OK : LEAT_ENOLEADER;
}

int leat_status_log(const char *socket, uint32_t log, char **ret_json)
{
    (void)socket, (void)log;
    return asprintf(ret_json, "{\"cluster_time_ns\":%" PRIu64 "}",
                    (uint64_t)(WORLD_EPOCH_NS + world.now_ns)) < 0
               ? LEAT_ENOMEM
               : LEAT_OK;
}

int leat_trim(const char *socket, uint32_t log, uint64_t position, char *explanation,
              size_t explanation_bytes)
{
    world_step();
    if (!node_is_connected(node_of(socket)))
        return LEAT_ENOTLEADER;
    cluster_trim(log - 1, position & ~LEAT_TRIM_OWN);
    if (explanation_bytes > 0)
        explanation[0] = 0;
    return LEAT_OK;
}
