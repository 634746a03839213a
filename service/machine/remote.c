/* SPDX-License-Identifier: Apache-2.0
 *
 * The deterministic part of remote sessions. See remote.h. Tests: tests/service_sim.
 */
#include <assert.h>

#include "machine/machine_private.h"

/* SN1. In format 1 a gateway's records are ticks. */
static bool is_from_gateway(const struct machine *machine)
{
    return machine->command.tag.user == GATEWAY_USER && machine->progress.format >= 2;
}

/* A request whose append had an unknown outcome can arrive after the slot's next one. */
static bool claim_slot(struct sessions *sessions, const struct attachment *attachment)
{
    for (uint32_t i = 0; i < sessions->count; i++) {
        struct remote *other = &sessions->items[i].remote;
        if (other->gateway != attachment->gateway || other->slot != attachment->slot)
            continue;
        if (other->serial > attachment->serial)
            return false;
        other->gateway = 0;
    }
    return true;
}

bool remote_attach(struct machine *machine, struct remote *ret_remote, uint32_t *ret_user)
{
    const struct command *command = &machine->command;
    struct attachment attachment;
    if (!is_from_gateway(machine) || command->value.length < sizeof(attachment) ||
        command->tag.session == 0 || command->tag.session > INT64_MAX)
        return false;
    memcpy(&attachment, command->value.data, sizeof(attachment));
    if (attachment.gateway == 0 || !claim_slot(&machine->sessions, &attachment))
        return false;
    *ret_remote = (struct remote){.gateway = attachment.gateway,
                                  .serial = attachment.serial,
                                  .slot = attachment.slot,
                                  .epoch = EPOCH_FIRST,
                                  .call_distance = UINT64_MAX};
    *ret_user = attachment.user;
    return true;
}

/* SN1. No gateway can count the sessions whose streams have ended. */
bool remote_user_is_full(const struct sessions *sessions, uint32_t user)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < sessions->count; i++)
        count += sessions->items[i].user == user && session_is_remote(&sessions->items[i]);
    return count >= SESSIONS_OF_USER_MAX;
}

/* SN2. A gateway whose append has failed leaves a gap. Its caller resumes and fills that, so
 * nothing behind the gap counts, not even the caller's CLOSE. */
bool remote_admits(struct machine *machine, struct session *session)
{
    const struct command *command = &machine->command;
    const struct tag *tag = &command->tag;
    struct remote *remote = &session->remote;
    bool has_epoch = tag->error == (int16_t)remote->epoch;
    if (!is_from_gateway(machine))
        return false;
    if (tag->kind == TAG_CLOSE)
        return has_epoch && (tag->number != LEAT_CLOSED_BY_CALLER ||
                             span_equals(command->value,
                                         (struct span){&session->number, sizeof(session->number)}));
    if (tag->kind != TAG_CALL || tag->number != session->number + 1)
        return false;
    if (has_epoch)
        remote->call_distance = command->offset - tag->number;
    return has_epoch || (tag->error == 0 && command->offset - tag->number == remote->call_distance);
}

/* Moves a session to the gateway at which its user resumes it, under a new epoch (SN2). */
int remote_resume(struct machine *machine)
{
    struct tag tag = {
        .kind = TAG_RESUMED, .error = LEAT_ENOSESSION, .session = machine->command.tag.session};
    struct resumed resumed = {0};
    struct remote remote;
    uint32_t user;
    if (!remote_attach(machine, &remote, &user))
        return LEAT_OK;
    memcpy(&resumed.attachment, machine->command.value.data, sizeof(resumed.attachment));
    struct session *session = sessions_find(&machine->sessions, tag.session);
    if (session && session_is_remote(session) && session->user == user) {
        assert(session->remote.epoch <= EPOCH_LAST && session->route.ring == 0);
        resumed.epoch = remote.epoch = session->remote.epoch % EPOCH_LAST + 1;
        resumed.timeout_ns = session->timeout_ns;
        session->remote = remote;
        session->heard_ns = machine->progress.time_ns;
        tag.error = LEAT_OK;
        tag.number = session->number;
    }
    return machine_produce(machine, tag, (struct span){0},
                           (struct span){&resumed, sizeof(resumed)});
}

/* Keeps alive the remote sessions whose signs of life a gateway reports together (SN3). */
void remote_hear(struct machine *machine)
{
    const struct command *command = &machine->command;
    const uint8_t *bits = command->value.data;
    if (!is_from_gateway(machine) || command->tag.session == 0)
        return;
    for (uint32_t i = 0; i < machine->sessions.count; i++) {
        struct session *session = &machine->sessions.items[i];
        uint32_t slot = session->remote.slot;
        if (session->remote.gateway == command->tag.session && slot / 8 < command->value.length &&
            (bits[slot / 8] >> slot % 8 & 1))
            session->heard_ns = machine->progress.time_ns;
    }
}
