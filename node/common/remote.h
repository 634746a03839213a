/* SPDX-License-Identifier: Apache-2.0
 *
 * What the control thread and a worker tell each other about segments that this node has no file
 * of (docs/internals/tiering.md).
 */
#ifndef LEAT_NODE_REMOTE_H
#define LEAT_NODE_REMOTE_H

#include "base/local/tier_control.h"

/* The worker's answer to a SEGMENT command for such a segment. */
struct node_remote {
    uint64_t committed_pos; /* 0: the command has another answer */
    uint64_t local_pos;     /* readers need nothing fetched from here on */
    struct leat_uuid copy;  /* the arena's id: what was fetched for an earlier copy is not used */
    struct leat_log_shape shape;
    struct leat_tier_payload tier;
};

/* A FETCH command asks each replica once. Its result is LEAT_ECORRUPT if all are in `bad`,
 * LEAT_ENOTFOUND if the others lack the segment, and LEAT_EDEADLINE if one may have it. */
struct node_fetch {
    struct leat_uuid copy;
    uint64_t base_pos, end_pos;
    uint8_t *bytes;
    uint64_t bad;   /* members whose copy is damaged; the worker adds to them */
    uint8_t source; /* the member that has sent the bytes */
};

#endif
