/* SPDX-License-Identifier: Apache-2.0
 *
 * See pause.h.
 */
#include "pause.h"

#include <poll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#define PAUSE_QUIET_NS   1000000000u
#define PAUSE_DORMANT_NS 200000000 /* for the thread's own timers and the lines to be logged */

bool node_pause_open_doorbell(struct node_pause *pause)
{
    pause->bell.fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    pause->bell.state = pause->bell.fd >= 0 ? &pause->bell_state : NULL;
    return pause->bell.state != NULL;
}

void node_pause_close(struct node_pause *pause)
{
    if (pause->bell.state)
        close(pause->bell.fd);
}

static void pause_dormant(struct node_pause *pause)
{
    struct pollfd bell = {.fd = pause->bell.fd, .events = POLLIN};
    uint64_t count;
    if (!leat_doorbell_sleep_begin(&pause->bell)) {
        pause->quiet_ns = 0;
        return;
    }
    if (ppoll(&bell, 1, &(struct timespec){.tv_nsec = PAUSE_DORMANT_NS}, NULL) > 0 &&
        read(bell.fd, &count, sizeof(count)) > 0)
        pause->quiet_ns = 0;
}

void node_pause(struct node_pause *pause, bool worked)
{
    pause->rounds = worked ? 0 : pause->rounds + (pause->rounds < PAUSE_ROUNDS);
    uint64_t pause_ns = pause->pause_ns * (pause->rounds < PAUSE_ROUNDS ? 1 : PAUSE_LONGER);
    if (pause->rounds == PAUSE_ROUNDS && pause->quiet_ns >= PAUSE_QUIET_NS)
        pause_dormant(pause);
    else
        node_rest(pause_ns);
    if (pause->bell.state)
        pause->quiet_ns = leat_doorbell_sleep_end(&pause->bell) ? 0 : pause->quiet_ns + pause_ns;
}
