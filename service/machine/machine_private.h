/* SPDX-License-Identifier: Apache-2.0
 *
 * What the machine's files share. Each function returns 0 or machine->error, unless it says
 * otherwise.
 */
#ifndef LEAT_SERVICE_MACHINE_PRIVATE_H
#define LEAT_SERVICE_MACHINE_PRIVATE_H

#include "machine/machine.h"

/* The program must not go on, or its output would depend on this process's memory. */
static inline int out_of_memory(struct machine *machine)
{
    fault_write(&machine->fault, FAULT_NONE, machine->command.offset, "out of memory");
    return machine->error = LEAT_ENOMEM;
}

static inline bool is_closing(const struct machine *machine, uint64_t session)
{
    const struct queue *closing = &machine->closing;
    for (uint64_t pos = closing->head_pos; pos < closing->tail_pos; pos += sizeof(session)) {
        if (*(const uint64_t *)queue_at(closing, pos) == session)
            return true;
    }
    return false;
}

/* ---- machine.c ---- */

int machine_produce(struct machine *machine, struct tag tag, struct span key, struct span value);

static inline int announce(struct machine *machine, struct tag tag)
{
    return machine_produce(machine, tag, (struct span){0}, (struct span){0});
}

/* ---- direct.c ---- */

int direct_begin(struct machine *machine, struct session *session, uint64_t ring);
/* Logs what the session keeps, and sends its further replies through the log. */
int direct_end(struct machine *machine, struct session *session);
/* The same without logging anything. */
void direct_forget(struct machine *machine, struct session *session);
int direct_reply(struct machine *machine, struct session *session, int16_t error,
                 struct span value);
/* Adds the events of the input that has just ended to their sessions' streams. */
int direct_events(struct machine *machine);
/* Takes TAG_ACK or TAG_USE_LOG. EDIFFERS: the caller has got other bytes than this machine's. */
int direct_acknowledge(struct machine *machine, struct session *session);
int direct_digest(struct machine *machine);

/* ---- remote.c ---- */

/* Reads the attachment of a TAG_OPEN_REMOTE or TAG_RESUME, and takes its slot from an earlier
 * session. False: the record does not count. */
bool remote_attach(struct machine *machine, struct remote *ret_remote, uint32_t *ret_user);
/* False: this record of a remote session does not count. */
bool remote_user_is_full(const struct sessions *sessions, uint32_t user);
bool remote_admits(struct machine *machine, struct session *session);
int remote_resume(struct machine *machine);
void remote_hear(struct machine *machine);

#endif
