/* SPDX-License-Identifier: Apache-2.0
 *
 * Reads a range of a log in pieces, and verifies its frames. A server walks a node's replica or a
 * standby's files. A follower walks its own files, to resume and to scrub. One thread for each.
 */
#ifndef LEAT_TOOLS_STANDBY_WALK_H
#define LEAT_TOOLS_STANDBY_WALK_H

#include "standby/message.h"

/* Memory that grows. Zero it, and free `bytes`. */
struct standby_buffer {
    uint8_t *bytes;
    size_t room_bytes;
};

/* The contents are lost. False: no memory. */
bool standby_buffer_reserve(struct standby_buffer *buffer, size_t bytes);

struct standby_walk {
    struct standby_range range; /* its chain advances */
    struct leat_log_shape shape;
    /* Copies bytes of one segment. */
    int (*fetch)(void *source, uint32_t log_id, uint64_t base_pos, uint64_t position,
                 size_t length_bytes, void *to);
    void *source;
    /* Gets verified frames, as FRAMES has them. An error ends the step. NULL: nobody. */
    int (*visit)(void *visitor, const uint8_t *bytes, size_t length_bytes);
    void *visitor;
    bool checks_pads; /* that their bodies are zero, as a node does. No link carries those */
    struct standby_buffer buffer;
};

static inline bool standby_walk_is_done(const struct standby_walk *walk)
{
    return walk->range.chain.position >= walk->range.end_pos;
}

/* Goes over one piece. LEAT_ECHAIN or LEAT_EVERSION: the frame at the chain does not hold, or is
 * unknown. Other errors are those of `fetch` and `visit`, and LEAT_ENOMEM. */
int standby_walk_step(struct standby_walk *walk);

struct leat_log_shape standby_log_shape(const struct standby_log *log);

/* A `fetch` whose source is a struct standby_directory. */
int standby_fetch_file(void *source, uint32_t log_id, uint64_t base_pos, uint64_t position,
                       size_t length_bytes, void *to);

#endif
