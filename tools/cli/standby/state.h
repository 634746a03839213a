/* SPDX-License-Identifier: Apache-2.0
 *
 * What a follower tells leat standby status. The file `state` is overwritten in place, so that a
 * full disk can be reported too. No promotion depends on it, and one that is not whole is ignored.
 */
#ifndef LEAT_TOOLS_STANDBY_STATE_H
#define LEAT_TOOLS_STANDBY_STATE_H

#include "standby/directory.h"

struct standby_state {
    uint32_t crc;                              /* CRC32C of all that follows */
    int32_t error;                             /* of the last round */
    uint64_t rounds, failures, received_bytes; /* since the follower's start */
    char delay[STANDBY_ERROR_BYTES];           /* why the last round stored no cut, or empty */
    char unrepaired[STANDBY_ERROR_BYTES];      /* why the last repair failed, or empty */
    uint64_t interval_ns;
    uint64_t stamp; /* of the certificates with which a handshake last succeeded; 0: none has */
};
_Static_assert(sizeof(struct standby_state) == 2096, "no padding");

void standby_state_write(const struct standby_directory *directory, struct standby_state *state);
/* Gives zeros if there is none. */
void standby_state_read(const struct standby_directory *directory, struct standby_state *ret_state);
/* Does a follower or a promotion hold the lock? */
bool standby_is_locked(const struct standby_directory *directory);

#endif
