/* SPDX-License-Identifier: Apache-2.0
 *
 * Writes and dispatches commands.
 */
#include "leat/error.h"
#include "state/change.h"

static const struct layout *const bodies[] = {
#define X(kind, function, body) &body##_layout,
    STATE_COMMANDS(X)
#undef X
};

/* The oldest that can express it. */
static int16_t command_format(const struct command_head *head)
{
    return head->kind > COMMAND_MARKED || head->is_guest ? STATE_FORMAT_GRANTS : STATE_FORMAT_FIRST;
}

void command_write(const struct command_head *head, const void *body, struct gateway_buffer *out)
{
    codec_put_number(out, STATE_FORMAT, 1);
    codec_write(&command_head_layout, STATE_DIALECT, head, out);
    codec_write(bodies[head->kind], STATE_DIALECT, body, out);
}

static enum kafka_error command_apply(struct change *change, struct dialect dialect,
                                      struct cursor *in)
{
    const struct command_head *head = codec_read(&command_head_layout, dialect, in, &change->pool);
    if (!head || (uint8_t)head->kind >= COUNT_OF(bodies) || command_format(head) > dialect.version)
        return KAFKA_INVALID_REQUEST;
    const void *command = codec_read(bodies[head->kind], dialect, in, &change->pool);
    if (!command)
        return KAFKA_INVALID_REQUEST;
    change->head = *head;
    if (head->kind != COMMAND_LEASE && !change_is_leased(change))
        return KAFKA_NOT_COORDINATOR;
    switch ((enum command_kind)head->kind) {
#define X(kind, function, body)                                                                    \
    case kind:                                                                                     \
        return function(change, command);
        STATE_COMMANDS(X)
#undef X
    }
    return KAFKA_INVALID_REQUEST;
}

int state_apply(struct state *state, struct blob command, int64_t offset, int64_t time_ms,
                struct outcome *outcome)
{
    struct cursor in = {command.bytes, command.length, false};
    struct change change = {
        .state = state, .offset = offset, .time_ms = time_ms, .outcome = outcome};
    *outcome = (struct outcome){KAFKA_INVALID_REQUEST, -1, -1};
    int16_t format = (int16_t)cursor_number(&in, 1);
    if (format < STATE_FORMAT_FIRST || format > STATE_FORMAT)
        return LEAT_EVERSION;
    state->format = MAX(state->format, format);
    outcome->error = command_apply(&change, (struct dialect){.version = format}, &in);
    pool_release(&change.pool);
    tables_collect(state);
    return LEAT_OK;
}
