/* SPDX-License-Identifier: Apache-2.0
 *
 * This gateway's replica of the state: the service that replays it, commands and barriers.
 */
#include "leat/owner.h"
#include "server/kafka.h"

#define SEGMENT_BYTES  (4u << 20)  /* its largest entry holds a group or a checkpoint */
#define SNAPSHOT_BYTES (16u << 20) /* a starting gateway replays this much at most */

static struct gateway_buffer saving, loading;
static size_t saved_bytes;

static void machine_failed(void *context, void *user, int error)
{
    struct submission *submission = user;
    (void)context;
    if (submission)
        *submission = (struct submission){true,
                                          error,
                                          {error == LEAT_ETOOBIG ? KAFKA_INVALID_COMMIT_OFFSET_SIZE
                                                                 : KAFKA_COORDINATOR_NOT_AVAILABLE,
                                           -1, -1}};
}

static int machine_apply(void *context, const struct leat_command *command)
{
    struct submission ignored, *submission = command->user ? command->user : &ignored;
    (void)context;
    submission->has_ended = true;
    return state_apply(&kafka.state, (struct blob){command->data, command->length},
                       (int64_t)command->offset, (int64_t)(command->time_ns / NS_PER_MS),
                       &submission->outcome);
}

static uint64_t machine_bytes(void *context)
{
    (void)context;
    return kafka.state.bytes;
}

static int machine_snapshot_begin(void *context)
{
    (void)context;
    saved_bytes = 0;
    state_save(&kafka.state, &saving);
    return LEAT_OK;
}

static int machine_snapshot_read(void *context, void *buffer, size_t capacity, size_t *ret_length)
{
    (void)context;
    *ret_length = MIN(capacity, saving.length - saved_bytes);
    memcpy(buffer, saving.bytes + saved_bytes, *ret_length);
    saved_bytes += *ret_length;
    return LEAT_OK;
}

static void machine_snapshot_end(void *context)
{
    (void)context;
    gateway_buffer_release(&saving);
}

/* The state may go back, so nothing that was decided on it may last: the lease begins again. */
static int machine_restore_begin(void *context)
{
    (void)context;
    gateway_buffer_release(&loading);
    state_release(&kafka.state);
    kafka.incarnation = 0;
    return LEAT_OK;
}

static int machine_restore_write(void *context, const void *data, size_t length)
{
    (void)context;
    buffer_put(&loading, data, length);
    return LEAT_OK;
}

static int machine_restore_end(void *context)
{
    (void)context;
    int rc = state_load(&kafka.state, (struct blob){loading.bytes, loading.length});
    gateway_buffer_release(&loading);
    return rc;
}

static void machine_stopped(void *context, int error)
{
    (void)context;
    gateway_fail("cannot follow the log " LEAT_DECISIONS_LOG ": %s", leat_error_text(error));
}

int replica_open(void)
{
    static const struct leat_machine machine = {
        .apply = machine_apply,
        .failed = machine_failed,
        .state_bytes = machine_bytes,
        .snapshot_begin = machine_snapshot_begin,
        .snapshot_read = machine_snapshot_read,
        .snapshot_end = machine_snapshot_end,
        .restore_begin = machine_restore_begin,
        .restore_write = machine_restore_write,
        .restore_end = machine_restore_end,
        .stopped = machine_stopped,
    };
    int rc = gateway_log_ensure(LEAT_DECISIONS_LOG, SEGMENT_BYTES, &kafka.log);
    if (rc != LEAT_OK)
        return rc;
    struct leat_service_options options = gateway_service_options(kafka.log);
    options.machine = &machine;
    options.snapshot_bytes =
        options.snapshot_bytes ? MIN(options.snapshot_bytes, SNAPSHOT_BYTES) : SNAPSHOT_BYTES;
    kafka.timeout_ms = (int64_t)(options.timeout_ns / NS_PER_MS);
    rc = gateway_service_open(gateway_host(), LEAT_DECISIONS_LOG, &options, &kafka.service);
    if (rc != LEAT_OK) {
        gateway_say("cannot open the log " LEAT_DECISIONS_LOG ": %s", leat_error_text(rc));
        return rc;
    }
    gateway_probe(kafka.service);
    gateway_follow(1);
    return LEAT_OK;
}

void replica_close(void)
{
    leat_service_close(kafka.service);
    state_release(&kafka.state);
    gateway_buffer_release(&loading);
}

struct command_head command_head(enum command_kind kind)
{
    return (struct command_head){.kind = (int8_t)kind,
                                 .node = kafka.node,
                                 .incarnation = kafka.incarnation,
                                 .is_operator = true};
}

void command_start(struct command_head head, const void *body, struct submission *submission)
{
    struct gateway_buffer command = {0};
    if (submission)
        *submission = (struct submission){0};
    command_write(&head, body, &command);
    int rc = leat_service_append(kafka.service, command.bytes, command.length, submission);
    gateway_buffer_release(&command);
    if (rc != LEAT_OK)
        machine_failed(NULL, submission, rc);
}

/* The service is canceled before kafka.is_stopping is set, so no callback outlives a wait. */
struct outcome command_run(struct command_head head, const void *body)
{
    struct submission submission;
    command_start(head, body, &submission);
    (void)wait_for(flag_is_set, &submission.has_ended, NEVER, NULL);
    return submission.outcome;
}

void submission_end(void *user, int error)
{
    *(struct submission *)user = (struct submission){.has_ended = true, .failure = error};
}

bool barrier_pass(void)
{
    struct submission barrier = {0};
    return leat_service_read(kafka.service, submission_end, &barrier) == LEAT_OK &&
           wait_for(flag_is_set, &barrier.has_ended, NEVER, NULL) && barrier.failure == LEAT_OK;
}

bool kafka_coordinates(const char *key)
{
    const struct gateway_row *coordinator = state_coordinator(&kafka.state, key);
    return kafka.incarnation != 0 && coordinator && coordinator->node == kafka.node;
}
