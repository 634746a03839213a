/* SPDX-License-Identifier: Apache-2.0
 *
 * Shared memory between two programs on one host, which their node sets up after it has checked
 * their rights on a log. libleat-service uses it for direct replies. The node takes no part in a
 * channel once it exists. Any thread. leat/stream.h explains `size`.
 */
#ifndef LEAT_CHANNEL_H
#define LEAT_CHANNEL_H

#include "leat/leat.h"

#ifdef __cplusplus
extern "C" {
#endif

#define LEAT_CHANNEL_BYTES (2u << 20) /* the most memory */

struct leat_channel {
    uint32_t size;
    uint32_t user;    /* the uid that has connected; 0 for the node's user */
    uint64_t name[2]; /* chosen by the program that connects, like `bytes` */
    uint64_t bytes;
    void *memory; /* zeros at first. Both sides can write it, and neither can change its size */
    /* One end of a pair of stream sockets, for wake-ups. It hangs up when the other side closes the
     * channel or dies. */
    int32_t descriptor;
    uint32_t reserved_word;
};

/* Returns a descriptor for leat_channel_accept. Close it to stop listening. Errors: EACCESS (the
 * user may not administer the log), ENOLOG, ENONODE, EDEADLINE, EVERSION (the node is too old),
 * EAGAIN (it has too many listeners). */
LEAT_API int leat_channel_listen(const char *socket, uint32_t log, uint64_t timeout_ns);

/* Returns 1 with the next channel, or 0, without waiting. A channel for which this process has no
 * descriptors or memory is closed. Errors: ECLOSED (the node has gone: close the descriptor, and
 * listen again). */
LEAT_API int leat_channel_accept(int listener, struct leat_channel *channel);

/* Opens a channel with this name and size to one of the log's listeners, which take turns. It can
 * be accepted when this returns. Errors: ENOTFOUND (nobody listens), EAGAIN (no listener has room),
 * EACCESS (the user may not append to the log), EINVAL, and as leat_channel_listen. */
LEAT_API int leat_channel_connect(const char *socket, uint32_t log, uint64_t timeout_ns,
                                  struct leat_channel *channel);

/* Sets `memory` to NULL. It does nothing if that is NULL already. */
LEAT_API void leat_channel_close(struct leat_channel *channel);

#ifdef __cplusplus
}
#endif

#endif
