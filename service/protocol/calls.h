/* SPDX-License-Identifier: Apache-2.0
 *
 * A caller's session as the caller sees it: which outputs are its own, and when it has ended (SV7,
 * SV8). Output that is rolled back comes again at the same offsets.
 */
#ifndef LEAT_SERVICE_CALLS_H
#define LEAT_SERVICE_CALLS_H

#include "machine/record.h"
#include "protocol/states.h"

struct calls {
    enum caller_state state;
    uint64_t session;
    uint64_t format;        /* of the service; 0: the session has never been open */
    uint64_t sent, ended;   /* counts of calls */
    uint64_t output_offset; /* everything below it was seen, and is not given again */
    uint64_t command_hash;  /* of the last output */
    int error;              /* the session has ended */
    const char *why;        /* a static text */
};

enum delivery {
    DELIVER_NOTHING,
    DELIVER_REPLY, /* it ends the call `ended` + 1 */
    DELIVER_EVENT,
};

/* Says what the output is to this caller. The session may end with it. */
enum delivery calls_take_output(struct calls *calls, const struct output *output, uint64_t offset);
/* Ends the session, unless it has ended already. */
void calls_fail(struct calls *calls, int error, const char *why);
/* True if the service has yet to learn that the caller closes or has failed. */
bool calls_owe_close(const struct calls *calls);
void calls_note_close(struct calls *calls);
/* For a caller that has sent nothing for `silent_ns`. */
bool calls_need_keepalive(const struct calls *calls, uint64_t silent_ns, uint64_t timeout_ns);

#endif
