/* SPDX-License-Identifier: Apache-2.0
 *
 * The one wait of a sleeping worker: a set of descriptors and a deadline. Chosen at link time, like
 * the port: production uses epoll and a timerfd, and the simulator has its own. Worker's thread.
 */
#ifndef LEAT_DATAPLANE_WAITSET_H
#define LEAT_DATAPLANE_WAITSET_H

#include <stdint.h>

struct leat_waitset;

enum leat_wait_trigger {
    LEAT_WAIT_READABLE, /* ends every wait while the descriptor is readable */
    LEAT_WAIT_WRITTEN,  /* an eventfd that is never read: each write ends one wait */
};

/* Both return LEAT_OK, LEAT_ENOMEM, or LEAT_ESYSTEM with errno set. */
int leat_waitset_open(struct leat_waitset **ret_set);
int leat_waitset_add(struct leat_waitset *set, int fd, enum leat_wait_trigger trigger);

void leat_waitset_remove(struct leat_waitset *set, int fd);
void leat_waitset_close(struct leat_waitset *set); /* NULL is allowed */

/* Returns when a descriptor triggers, at `until_ns` of the monotonic clock, or earlier. */
void leat_waitset_wait(struct leat_waitset *set, uint64_t now_ns, uint64_t until_ns);

#endif
