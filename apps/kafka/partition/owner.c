/* SPDX-License-Identifier: Apache-2.0
 *
 * An owner's life. Its fiber opens it, makes its claims and closes it. The loop's turn follows its
 * log.
 */
#include "partition/owner.h"

#define CHECKPOINT_BYTES (16u << 20)
#define FOLLOW_BYTES     (2u << 20) /* of one partition in one pass */
#define RECORD_BYTES     56u        /* that a record's frame adds at most */
#define READING_IDLE_MS  10000
#define RESULTS_MAX      256u

struct owner *owners;
static uint64_t last_tag;

/* ---- following ---- */

void owner_checkpoint(struct owner *owner)
{
    struct gateway_buffer saved = {0};
    if (owner->ledger->split_offset != NO_OFFSET)
        return;
    ledger_save(owner->ledger, &saved);
    const struct partition_command command = {
        owner->partition->key, owner->history, 0, {saved.bytes, saved.length}};
    command_start(command_head(COMMAND_CHECKPOINT), &command, NULL);
    gateway_buffer_release(&saved);
    kafka.counters.checkpoints++;
}

/* A successor needs every record from the checkpoint on. That must stay ahead of the retention, and
 * on the nodes, so that producers do not depend on the object store. */
static void checkpoint_if_due(struct owner *owner)
{
    const struct partition *partition = owner->partition;
    const uint64_t limits[] = {partition->topic->info.settings.retention_bytes,
                               partition->placement.local_bytes};
    uint64_t due_bytes = CHECKPOINT_BYTES;
    for (size_t i = 0; i < COUNT_OF(limits); i++)
        due_bytes = limits[i] > 0 ? MIN(due_bytes, limits[i] / 4) : due_bytes;
    if (owner->ledger->unsaved_bytes >= due_bytes)
        owner_checkpoint(owner);
}

static size_t record_follow(struct owner *owner, const struct leat_record *record)
{
    struct leat_envelope envelope = {.size = sizeof(envelope)};
    const void *stored;
    size_t stored_bytes = 0;
    (void)leat_reader_envelope(owner->reader, &envelope);
    (void)leat_reader_stored(owner->reader, &stored, &stored_bytes);
    struct ledger_record entry = {.offset = (int64_t)record->offset,
                                  .create_ms = milliseconds_of(envelope.create_time_ns),
                                  .append_ms = (int64_t)(record->time_ns / NS_PER_MS),
                                  .bytes = RECORD_BYTES + stored_bytes,
                                  .stamp.size = sizeof(entry.stamp)};
    (void)leat_reader_stamp(owner->reader, &entry.stamp);
    if (entry.stamp.flags & LEAT_STAMP_COMPRESSED)
        entry.more = (int64_t)leat_reader_offset(owner->reader) - entry.offset - 1;
    if (ledger_add(owner->ledger, &entry) && owner->is_claimed)
        writer_read_back(owner);
    checkpoint_if_due(owner);
    return entry.bytes;
}

static void owner_break(struct owner *owner, int error)
{
    if (error != LEAT_ENOLOG && !owner->is_ending)
        gateway_say("cannot follow partition %u of %s: %s", owner->partition->index,
                    owner->partition->topic->info.name, leat_error_text(error));
    owner->is_ending = true;
    writer_fail(owner, LEAT_EDEADLINE);
}

static void owner_follow(struct owner *owner)
{
    struct leat_record record;
    int rc = LEAT_OK;
    for (size_t bytes = 0;
         bytes < FOLLOW_BYTES && (rc = leat_reader_next(owner->reader, &record)) == LEAT_OK;)
        bytes += record_follow(owner, &record);
    if (rc == LEAT_ETRIMMED) {
        ledger_skip(owner->ledger, (int64_t)leat_reader_offset(owner->reader));
        if (owner->is_claimed)
            writer_fail(owner, LEAT_EDEADLINE);
    }
    if (rc != LEAT_EAGAIN)
        owner_wake(owner);
    if (rc == LEAT_OK || rc == LEAT_ETRIMMED)
        kafka.has_worked = true;
    else if (!read_is_for_later(rc))
        owner_break(owner, rc);
}

static void result_take(const struct leat_result *result)
{
    const struct partition *partition = partition_of_log(result->log);
    struct owner *owner = partition ? partition->owner : NULL;
    if (!owner || owner->tag != result->user)
        return;
    if (owner->is_claimed) {
        writer_take_result(owner, result);
        return;
    }
    owner->raise = (struct submission){
        .has_ended = true,
        .failure = leat_outcome(result->error) == LEAT_END_OK ? LEAT_OK : result->error};
    if (result->error == LEAT_EDISOWNED)
        owner->epoch = result->detail;
}

void owner_rouse(struct owner *owner)
{
    if (owner->awake_until_ms == 0 && owner->reader)
        owner_follow(owner);
    owner_wake(owner);
}

static void owner_turn(struct owner *owner)
{
    if (owner->partition->topic->is_gone || owner->incarnation != kafka.incarnation)
        owner_break(owner, LEAT_ENOLOG);
    tail_turn(owner);
    if (owner->reader)
        owner_follow(owner);
    writer_turn(owner);
    start_turn(owner);
    if (owner->is_ending || owner->wants_claim)
        (void)queue_wake_first(&owner->idle);
}

static void owner_tick(struct owner *owner)
{
    readings_close(owner, kafka.now_ms - READING_IDLE_MS);
    (void)partition_knows_start(owner->partition);
    if (owner->is_open && history_has_changed(owner))
        owner_break(owner, LEAT_ENOLOG);
    owner_turn(owner);
    if (owner_of(owner->partition))
        checkpoint_if_due(owner); /* a limit may have been lowered */
    if (kafka.now_ms > owner->awake_until_ms && !owner->writes &&
        owner->tail.wanted <= owner->tail.answered)
        owner_rest(owner);
}

void owners_turn(bool is_tick)
{
    static int64_t seen_incarnation;
    static struct leat_result results[RESULTS_MAX];
    struct owner *owner;
    for (int count; (count = leat_poll(kafka.client, results, RESULTS_MAX)) > 0;) {
        for (int i = 0; i < count; i++)
            result_take(&results[i]);
    }
    DL_FOREACH (is_tick || seen_incarnation != kafka.incarnation ? owners : NULL, owner)
        owner_tick(owner);
    seen_incarnation = kafka.incarnation;
    for (owner = awake_owners; owner; owner = owner->awake_next)
        owner_turn(owner);
}

/* ---- opening ---- */

/* The answer must come within a lease. Reading up to it may take longer. */
static bool owner_reach_tail(struct owner *owner)
{
    struct partition *partition = owner->partition;
    uint64_t ticket = tail_ask(owner);
    while (!tail_await(partition, ticket, kafka.now_ms + (int64_t)kafka.options.lease_ms, NULL)) {
        if (owner->is_ending || kafka.is_stopping || owner->tail.answered < ticket)
            return false;
    }
    return true;
}

static int reader_open(void *context)
{
    struct owner *owner = context;
    int rc = leat_reader_open(kafka.client, owner->partition->log, LEAT_FROM_OFFSET,
                              (uint64_t)owner->ledger->end,
                              LEAT_ACK_DURABLE | LEAT_READ_UNCOMMITTED, &owner->reader);
    if (rc == LEAT_OK)
        leat_reader_keep_compressed(owner->reader, LEAT_KEEP_ALL);
    return rc;
}

static bool owner_open(struct owner *owner)
{
    const char *key = owner->partition->key;
    if (!owner_reach_tail(owner) || !history_adopt(owner))
        return false;
    owner->ledger = ledger_load(state_partition(&kafka.state, key).checkpoint);
    if (owner->ledger->end > owner->tail.offset) {
        ledger_free(owner->ledger);
        owner->ledger = ledger_load((struct blob){0});
    }
    return wait_for_call(reader_open, owner) == LEAT_OK &&
           tail_await(owner->partition, owner->tail.answered, NEVER, NULL);
}

/* ---- claiming ---- */

static bool raise_has_started(void *argument)
{
    struct owner *owner = argument;
    if (owner->tag != 0)
        return true;
    int rc = leat_own_start(kafka.client, owner->partition->log, owner->epoch + 1,
                            kafka_timeout_ns(), last_tag + 1);
    if (rc == LEAT_EAGAIN)
        return false;
    owner->epoch++;
    owner->tag = ++last_tag;
    owner->raise = (struct submission){.has_ended = rc != LEAT_OK, .failure = rc};
    return true;
}

static int epoch_raise(struct owner *owner)
{
    int64_t deadline_ms = kafka_deadline();
    do {
        owner->tag = 0;
        if (owner->is_ending ||
            !wait_for(raise_has_started, owner, deadline_ms, &owner->is_ending) ||
            !wait_for(flag_is_set, &owner->raise.has_ended, deadline_ms, &owner->is_ending))
            return LEAT_EDEADLINE;
    } while (owner->raise.failure == LEAT_EDISOWNED);
    return owner->raise.failure;
}

/* KF1. The barrier shows every decision that an earlier owner has acted on. */
static bool owner_claim(struct owner *owner)
{
    int rc = epoch_raise(owner);
    owner->is_claimed =
        rc == LEAT_OK && owner_reach_tail(owner) && barrier_pass() && !owner->is_ending;
    owner->claim_error = append_error(rc);
    owner->wants_claim = false;
    kafka.counters.claims += owner->is_claimed;
    if (owner->is_claimed && owner->ledger->split_offset != NO_OFFSET)
        /* Void the batch that the previous owner left incomplete (KF3). */
        writer_add_marker(owner, (struct leat_stamp){.flags = LEAT_STAMP_VOID});
    return owner->is_claimed;
}

/* ---- the fiber ---- */

static bool owner_is_drained(void *argument)
{
    return !((const struct owner *)argument)->writes;
}

static void owner_main(void *argument)
{
    struct owner *owner = argument;
    owner->is_open = owner_open(owner);
    while (owner->is_open && !kafka.is_stopping && !owner->is_ending) {
        if (!owner->wants_claim)
            (void)queue_wait(&owner->idle, 0, FIBER_FOREVER);
        else if (!owner_claim(owner))
            wait_ms(TICK_MS, &owner->is_ending);
    }
    owner->is_ending = true;
    (void)wait_for(owner_is_drained, owner, NEVER, NULL);
    writer_fail(owner, LEAT_EDEADLINE);
    DL_DELETE(owners, owner);
    owner_rest(owner);
    tail_cancel(owner);
    if (owner->start_call)
        leat_call_close(owner->start_call);
    readings_close(owner, NEVER);
    leat_reader_close(owner->reader);
    if (owner->ledger)
        ledger_free(owner->ledger);
    owner->partition->owner = NULL;
    topic_release(owner->partition->topic);
    free(owner);
}

void owner_begin(struct partition *partition)
{
    struct owner *owner = memory_take(sizeof(*owner));
    owner->partition = partition;
    owner->was_trimmed = true;
    owner->claim_error = KAFKA_NOT_LEADER_OR_FOLLOWER;
    partition->reached_ms = kafka.now_ms;
    owner->incarnation = kafka.incarnation;
    partition->owner = owner;
    partition->topic->references++;
    DL_APPEND(owners, owner);
    fiber_spawn(owner_main, owner);
}
