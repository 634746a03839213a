/* SPDX-License-Identifier: Apache-2.0 */
#include "streams.h"

#include <string.h>

#include "client.h"
#include "client_private.h"
#include "cluster.h"
#include "faults.h"
#include "roster.h"
#include "streams_private.h"

#define RESTART_NS (40 * SIM_MS) /* at most */
/* The programs work until the faults end. Minutes of that exceed a seed's processor time. */
#define FAULTS_MS_MAX 20000u

struct sim_streams streams;

/* ---- the model ---- */

static uint64_t mix(struct stream_place place)
{
    uint64_t bits =
        (place.offset * STREAM_PARTITIONS_MAX + place.partition + 1) * UINT64_C(0x9e3779b97f4a7c15);
    bits = (bits ^ bits >> 29) * UINT64_C(0xbf58476d1ce4e5b9);
    return bits ^ bits >> 32;
}

/* Most records have one of four keys, so that the other keys' records pass through many images. */
struct stream_content stream_content_at(struct stream_place place, bool is_table)
{
    uint64_t bits = mix(place);
    uint32_t keys = bits % 4 == 0 ? STREAM_KEYS + 1 : 4;
    struct stream_content content = {.key = (uint32_t)(bits >> 8) % keys};
    content.is_tombstone = content.key != STREAM_KEYS && (bits >> 2) % 4 == 0;
    uint32_t most = is_table && content.key != STREAM_KEYS ? STREAM_VALUE_BYTES : STREAM_WORK_BYTES;
    content.value_bytes = content.is_tombstone ? 0 : 1 + (uint32_t)(bits >> 40) % most;
    return content;
}

/* Never the journal's filler, whose pages the simulated disk does not store (loss.h). */
static uint8_t value_byte(struct stream_place place)
{
    return (uint8_t)(mix(place) % 128);
}

static bool value_is_of(const struct leat_envelope *envelope, struct stream_place place)
{
    const uint8_t *bytes = envelope->value;
    return envelope->value_length == 0 ||
           (bytes[0] == value_byte(place) &&
            memcmp(bytes, bytes + 1, envelope->value_length - 1) == 0);
}

struct leat_envelope stream_envelope_at(struct stream_place place, bool is_table, uint8_t *value,
                                        uint32_t *key)
{
    const struct stream_content content = stream_content_at(place, is_table);
    memset(value, value_byte(place), content.value_bytes);
    *key = content.key;
    return (struct leat_envelope){.size = sizeof(struct leat_envelope),
                                  .flags = LEAT_ENVELOPE_TIMED |
                                           (content.is_tombstone ? LEAT_ENVELOPE_NULL : 0),
                                  .key = content.key == STREAM_KEYS ? NULL : key,
                                  .key_length = content.key == STREAM_KEYS ? 0 : sizeof(*key),
                                  .value = value,
                                  .value_length = content.value_bytes,
                                  .create_time_ns = (int64_t)mix(place)};
}

void stream_envelope_check(const struct leat_envelope *got, struct stream_place place,
                           bool is_table)
{
    const struct stream_content content = stream_content_at(place, is_table);
    uint32_t key = STREAM_KEYS;
    if (got->key && got->key_length == sizeof(key))
        memcpy(&key, got->key, sizeof(key));
    if (key != content.key || got->value_length != content.value_bytes ||
        !(got->flags & LEAT_ENVELOPE_NULL) != !content.is_tombstone ||
        got->create_time_ns != (int64_t)mix(place) || !value_is_of(got, place))
        world_fail("C7", "offset %lu of partition %lu of '%s' gives another record",
                   (unsigned long)place.offset, (unsigned long)place.partition,
                   is_table ? STREAM_TABLE : STREAM_WORK);
}

void stream_record_check(const struct leat_reader *reader, const struct leat_record *record,
                         uint32_t partition, bool is_table)
{
    struct leat_envelope got = {.size = sizeof(got)};
    (void)leat_reader_envelope(reader, &got); /* an empty one fails the check */
    stream_envelope_check(&got, (struct stream_place){partition, record->offset}, is_table);
}

bool stream_may_repeat(int error)
{
    return error == LEAT_EAGAIN || error == LEAT_EDEADLINE || error == LEAT_ENOLEADER ||
           error == LEAT_EVERIFYING;
}

/* ---- producers ---- */

/* Returns the partition's next offset, or UINT64_MAX if that is not known. */
static uint64_t produce(struct stream_life *life, struct stream_place place, bool is_table)
{
    static uint8_t values[2][STREAM_VALUE_BYTES]; /* one for each producer */
    uint32_t key;
    const struct leat_envelope envelope =
        stream_envelope_at(place, is_table, values[is_table], &key);
    struct leat_result result;
    uint32_t log = leat_topic_log(life->topic, (uint32_t)place.partition);
    if (leat_batch_begin(life->client, log, 1, envelope.value_length + STREAM_WORK_BYTES) !=
        LEAT_OK)
        return UINT64_MAX;
    if (leat_batch_add_envelope(life->client, &envelope) != LEAT_OK ||
        leat_batch_commit_at(life->client, place.offset, LEAT_ACK_DURABLE, STREAM_CALL_NS, 0,
                             NULL) != LEAT_OK ||
        leat_wait(life->client, &result, 1, 2 * STREAM_CALL_NS) != 1)
        return UINT64_MAX;
    return result.error == LEAT_OK           ? place.offset + 1
           : result.error == LEAT_ECONDITION ? result.detail
                                             : UINT64_MAX;
}

static void producer_live(struct stream_life *life, bool is_table)
{
    uint64_t ends[STREAM_PARTITIONS_MAX] = {0};
    while (streams.phase == STREAMS_RUNNING && !streams.is_healed) {
        if (stream_any(16) == 0)
            (void)leat_topic_refresh(life->topic);
        uint64_t partition = stream_any(1 + stream_any(leat_topic_partitions(life->topic)));
        ends[partition] =
            produce(life, (struct stream_place){partition, ends[partition]}, is_table);
        if (ends[partition] == UINT64_MAX)
            return;
        thread_sleep(stream_any(8 * SIM_MS));
    }
}

static void work_producer_live(struct stream_life *life)
{
    producer_live(life, false);
}

static void table_producer_live(struct stream_life *life)
{
    producer_live(life, true);
}

static void auditor_live(struct stream_life *life)
{
    if (stream_group_audit(life) && stream_table_audit(life))
        streams.phase = STREAMS_AUDITED;
}

/* ---- processes ---- */

static const struct role {
    void (*live)(struct stream_life *life);
    const char *topic;
    enum stream_phase first, last;
} roles[] = {
    {stream_operator_live, NULL, STREAMS_FOUNDING, STREAMS_RUNNING},
    {work_producer_live, STREAM_WORK, STREAMS_RUNNING, STREAMS_RUNNING},
    {table_producer_live, STREAM_TABLE, STREAMS_RUNNING, STREAMS_RUNNING},
    {stream_member_live, STREAM_WORK, STREAMS_RUNNING, STREAMS_FINISHING},
    {stream_member_live, STREAM_WORK, STREAMS_RUNNING, STREAMS_FINISHING},
    {stream_member_live, STREAM_WORK, STREAMS_RUNNING, STREAMS_FINISHING},
    {stream_feed_member_live, STREAM_WORK, STREAMS_RUNNING, STREAMS_FINISHING},
    {stream_feed_reader_live, STREAM_WORK, STREAMS_RUNNING, STREAMS_RUNNING},
    {stream_keeper_live, STREAM_TABLE, STREAMS_RUNNING, STREAMS_RUNNING},
    {stream_keeper_live, STREAM_TABLE, STREAMS_RUNNING, STREAMS_RUNNING},
    {stream_table_live, STREAM_TABLE, STREAMS_RUNNING, STREAMS_RUNNING},
    {stream_table_live, STREAM_TABLE, STREAMS_RUNNING, STREAMS_RUNNING},
    {stream_service_live, NULL, STREAMS_RUNNING, STREAMS_RUNNING},
    {auditor_live, STREAM_WORK, STREAMS_FINISHING, STREAMS_FINISHING},
};
#define ROLES (sizeof(roles) / sizeof(roles[0]))

static struct sim_process *processes[ROLES];

static void *life_main(void *context)
{
    const struct role *role = context;
    struct stream_life life = {.socket = cluster_socket(sim_current->process->host->number)};
    const struct leat_options options = {.socket = life.socket,
                                         .ring_bytes = 256u << 10,
                                         .in_flight_max = 16,
                                         .attach_timeout_ns = STREAM_CALL_NS};
    if (!life.socket || leat_attach(&options, &life.client) != LEAT_OK)
        return NULL;
    if (!role->topic || leat_topic_open(life.client, role->topic, &life.topic) == LEAT_OK)
        role->live(&life);
    leat_topic_close(life.topic);
    leat_detach(life.client);
    return NULL;
}

static void life_start(void *context, uint64_t index);

static void life_plan(uint64_t index)
{
    world_at(world.now_ns + 1 + stream_any(RESTART_NS), life_start, NULL, index);
}

static void life_killed(struct sim_process *process)
{
    uint64_t index = (uint64_t)((const struct role *)process->owner - roles);
    processes[index] = NULL;
    life_plan(index);
}

static void life_ended(struct sim_process *process, void *result)
{
    (void)result;
    life_killed(process);
}

/* The run's own logs take the lowest ids. */
static bool run_has_its_logs(void)
{
    for (uint32_t id = 0; id <= draw.logs; id++) {
        if (!check_log_exists(id))
            return false;
    }
    return true;
}

static void life_start(void *context, uint64_t index)
{
    const struct role *role = &roles[index];
    struct sim_node *node = &cluster.nodes[stream_any(cluster.count)];
    (void)context;
    if (streams.phase == STREAMS_RUNNING && streams.is_healed)
        streams.phase = STREAMS_FINISHING;
    if (streams.phase == STREAMS_FOUNDING && streams.is_healed && operators_are_done() &&
        !run_has_its_logs())
        streams.phase = STREAMS_AUDITED; /* nobody creates those logs any more */
    if (streams.phase > role->last)
        return;
    if (streams.phase < role->first || !run_has_its_logs() || cluster_is_out(node) || node->away ||
        !cluster_socket(node->host.number)) {
        life_plan(index);
        return;
    }
    world.events[EVENT_ACTION]++;
    struct sim_process *process = process_start(&node->host, life_main, (void *)(uintptr_t)role);
    process->owner = (void *)(uintptr_t)role;
    process->ended = life_ended;
    process->killed = life_killed;
    processes[index] = process;
}

void streams_draw(void)
{
    draw.stream_ms = world_log_uniform(STREAM_TOPICS, 30, 1000);
    if (draw.safety_ms > FAULTS_MS_MAX)
        draw.safety_ms = FAULTS_MS_MAX;
    draw.all_clocks = 0; /* leases and tombstones are measured in true time */
    if (draw.window_kib < 512)
        draw.window_kib = 512; /* for the topics' largest entries */
}

void streams_begin(void)
{
    memset(processes, 0, sizeof(processes));
    streams = (struct sim_streams){.phase = STREAMS_AUDITED};
    if (draw.stream_ms == 0)
        return;
    if (client_process() == 0) /* so that no simulated process owns its page */
        world_fail("SIM", "libleat cannot mark its process");
    streams.phase = STREAMS_FOUNDING;
    streams.lag_ns = stream_any(2) * world_log_uniform(STREAM_TOPICS, 50, 500) * SIM_MS;
    streams.tombstone_ns = world_log_uniform(STREAM_TOPICS, 50, 2000) * SIM_MS;
    streams.lease_ns = world_log_uniform(STREAM_TOPICS, 100, 1000) * SIM_MS + 8 * draw_append_ns();
    stream_operator_begin();
    stream_group_begin();
    for (uint64_t i = 0; i < ROLES; i++)
        life_plan(i);
}

bool streams_are_founded(const char **ret_why)
{
    *ret_why = "the topics are not created";
    return streams.phase != STREAMS_FOUNDING;
}

void streams_disturb(void)
{
    struct sim_process *process = processes[stream_any(ROLES)];
    if (!process)
        return;
    fault_counts.stream++;
    if (stream_any(2) == 0)
        process_kill(process);
    else
        process_pause(process, world.now_ns + stream_any(3 * streams.lease_ns));
}

void streams_power_cut(const struct sim_host *host)
{
    for (unsigned i = 0; i < ROLES; i++) {
        if (processes[i] && processes[i]->host == host)
            process_kill(processes[i]);
    }
}

void streams_finish(void)
{
    streams.is_healed = true;
    if (streams.phase == STREAMS_RUNNING)
        streams.phase = STREAMS_FINISHING;
}

bool streams_are_over(const char **ret_why)
{
    if (streams.phase != STREAMS_AUDITED) {
        *ret_why = streams.awaited ? streams.awaited : "the topics are not created or opened";
        return false;
    }
    for (unsigned i = 0; i < ROLES; i++) {
        if (processes[i]) {
            *ret_why = "a program that uses topics does not end";
            return false;
        }
    }
    return true;
}
