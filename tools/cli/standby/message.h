/* SPDX-License-Identifier: Apache-2.0
 *
 * The bytes of a standby's link (docs/internals/format.md). Each side sends a greeting in
 * cleartext, the follower first. A TLS handshake follows, and then messages:
 *
 *   follower          server
 *                     WELCOME
 *   TAKE              CUT, or END
 *   READ of n ranges  for each range: any number of FRAMES, and END
 *   DONE
 *
 * Pure; any thread. Tests: tests/fuzz/standby.c.
 */
#ifndef LEAT_TOOLS_STANDBY_MESSAGE_H
#define LEAT_TOOLS_STANDBY_MESSAGE_H

#include "standby/directory.h"

#define STANDBY_LINK_MAGIC   "LEATLINK"
#define STANDBY_LINK_VERSION 1u
#define STANDBY_PORT         7500u
#define STANDBY_PIECE_BYTES  (1u << 20) /* of FRAMES, unless one frame is longer */

struct standby_greeting {
    char magic[8];
    uint32_t version;
    uint32_t node_id; /* that the certificate will name. 0: the server refuses the follower's */
};
_Static_assert(sizeof(struct standby_greeting) == 16, "no padding");

enum standby_kind {
    STANDBY_WELCOME = 1, /* uint64_t: 1 if the server is itself a follower */
    STANDBY_TAKE = 2,    /* uint64_t: the time of the follower's stored cut, or 0 */
    STANDBY_CUT = 3,     /* its differences from the last CUT on this link */
    STANDBY_READ = 4,    /* struct standby_range, one or more */
    STANDBY_FRAMES = 5,  /* whole frames of one segment. A PAD is the last, and has no body */
    STANDBY_END = 6,     /* int64_t: enum leat_error. After an error, a line and its zero */
    STANDBY_DONE = 7,    /* uint64_t: 1 if the cut is stored. It ends the round, if there is one */
};

struct standby_head {
    uint32_t kind;         /* enum standby_kind */
    uint32_t length_bytes; /* of the body; a multiple of 8 */
};
_Static_assert(sizeof(struct standby_head) == 8, "no padding");

enum standby_range_flag {
    STANDBY_RANGE_CONTINUES = 1, /* without it, `chain` has only a position: a segment's base */
    STANDBY_RANGE_FIRST = 2,     /* only the first frame is wanted */
};

struct standby_range {
    uint32_t log_id;
    uint32_t flags;
    uint64_t end_pos;
    struct leat_chain chain; /* where it begins */
};
_Static_assert(sizeof(struct standby_range) == 72, "no padding");

/* Its pointers lead into the body. */
struct standby_message {
    struct standby_head head;
    const uint8_t *body;
    uint64_t value;                     /* WELCOME, TAKE, DONE */
    int error;                          /* END */
    const char *text;                   /* END */
    const struct standby_range *ranges; /* READ */
    uint32_t range_count;
};

/* May this side send such a head? Ask before memory is allocated for the body. */
bool standby_head_is_legal(const struct standby_head *head, bool is_from_server);
/* For a legal head, and a body that is aligned to 8 bytes. False: it is malformed. The bodies of
 * CUT and FRAMES are checked by the functions below. */
bool standby_message_parse(const struct standby_head *head, const uint8_t *body,
                           struct standby_message *ret_message);

/* The body of a CUT is the cut's length, and then runs of 8-byte words that differ. */
static inline size_t standby_differences_bytes_max(size_t cut_bytes)
{
    return cut_bytes + 16;
}
/* Returns the body's length. Words behind the end of `before` are compared with zero. */
size_t standby_differences_write(const void *before, size_t before_bytes, const void *after,
                                 size_t after_bytes, uint8_t *to);
/* Changes `cut`, which has room for STANDBY_CUT_BYTES_MAX. *length_bytes begins as 0. False: the
 * body is malformed. Check the result with standby_cut_check(). */
bool standby_differences_apply(const struct standby_message *message, void *cut,
                               size_t *length_bytes);

/* Begins a chain at a segment's BASE frame, and takes the salt from it. False: it is none, or is
 * not whole. */
bool standby_frames_begin(struct leat_log_shape *shape, struct leat_chain *chain,
                          const uint8_t *bytes, size_t length_bytes);
/* Moves the chain over frames, as far as the bytes go, or up to a segment's end, or over one PAD.
 * *ret_used_bytes is always set, and does not count the PAD's zeros. Errors are those of
 * leat_frame_check() for the frame behind that. */
int standby_frames_check(const struct leat_log_shape *shape, struct leat_chain *chain,
                         const uint8_t *bytes, size_t length_bytes, size_t *ret_used_bytes);

#endif
