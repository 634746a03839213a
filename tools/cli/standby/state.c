/* SPDX-License-Identifier: Apache-2.0
 *
 * See state.h.
 */
#include "standby/state.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/crc.h"

#define READS_MAX 3u /* one can meet a write */

static uint32_t state_crc(const struct standby_state *state)
{
    return leat_crc32c(0, (const char *)state + sizeof(state->crc),
                       sizeof(*state) - sizeof(state->crc));
}

void standby_state_write(const struct standby_directory *directory, struct standby_state *state)
{
    int file = openat(directory->descriptor, "state", O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (file < 0)
        return;
    state->crc = state_crc(state);
    if (pwrite(file, state, sizeof(*state), 0) != (ssize_t)sizeof(*state))
        (void)unlinkat(directory->descriptor, "state", 0); /* an old one would mislead */
    close(file);
}

void standby_state_read(const struct standby_directory *directory, struct standby_state *ret_state)
{
    bool is_whole = false;
    int file = openat(directory->descriptor, "state", O_RDONLY | O_CLOEXEC);
    for (unsigned i = 0; file >= 0 && i < READS_MAX && !is_whole; i++)
        is_whole = pread(file, ret_state, sizeof(*ret_state), 0) == (ssize_t)sizeof(*ret_state) &&
                   ret_state->crc == state_crc(ret_state);
    if (file >= 0)
        close(file);
    if (!is_whole)
        *ret_state = (struct standby_state){0};
    ret_state->delay[STANDBY_ERROR_BYTES - 1] = ret_state->unrepaired[STANDBY_ERROR_BYTES - 1] = 0;
}

bool standby_is_locked(const struct standby_directory *directory)
{
    int lock = openat(directory->descriptor, "lock", O_RDONLY | O_CLOEXEC);
    if (lock < 0)
        return false;
    bool is_locked = flock(lock, LOCK_SH | LOCK_NB) != 0;
    close(lock);
    return is_locked;
}
