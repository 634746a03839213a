/* SPDX-License-Identifier: Apache-2.0
 *
 * The arena: a log's newest bytes in a tmpfs file that survives the death of every process
 * (rules W4, H2, H3). One page of header, then a ring of arena_bytes; the byte at position p lies
 * at p modulo arena_bytes; then the hints. The node's worker is the only writer; readers map it
 * read-only.
 *
 * Writer, before it overwrites: horizon (store), release fence, bytes. Then published_end
 * (release) before any acknowledgement leaves, and lowered before a cut range is overwritten.
 * Reader: bound the length, copy out, acquire fence, check horizon and epoch, check the CRC, only
 * then trust. A commit word never exceeds what may be read at its level.
 */
#ifndef LEAT_BASE_ARENA_H
#define LEAT_BASE_ARENA_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/layout/grants.h"
#include "base/layout/lineage.h"
#include "base/uuid.h"

#define LEAT_ARENA_MAGIC          0x314152414554414cULL
#define LEAT_ARENA_VERSION        3u
#define LEAT_ARENA_VERSION_FOLDED 4u /* while `fold` may be set, which earlier releases ignore */
#define LEAT_ARENA_HEADER_BYTES   4096u

/* A sparse index of the ring, behind it: a position for each LEAT_ARENA_HINT_STEP_BYTES of it, at
 * (position / step) modulo their count: where the first frame begins that begins in that piece.
 * Only a hint: 0, or of another piece, is none, and whoever follows one checks the frame. */
#define LEAT_ARENA_HINT_STEP_BYTES (64u << 10)

enum leat_arena_flag {
    LEAT_ARENA_ACCEPTS_REPLICATED = 1, /* the log takes appends at the replicated level */
    LEAT_ARENA_DELETED = 2,            /* set once, while others may look: nothing comes any more */
    LEAT_ARENA_DIVERGED = 4,           /* set once, likewise: its records are not to be read (U2) */
    LEAT_ARENA_RESTORED = 8,           /* set once, likewise: a restore undid its records (U3) */
    LEAT_ARENA_COPYING = 16, /* a mirror or learner that was far behind when a client last asked */
    /* Until the next start: the node has left the cluster (MB15). It comes with DIVERGED, which
     * stops a reader of release 0.2.0 too. */
    LEAT_ARENA_EXPELLED = 32,
    LEAT_ARENA_SPARSE = 64,    /* the horizon may lie in a segment that is not sealed (LG3) */
    LEAT_ARENA_CACHE = 128,    /* a tail cache: the node has no files of the log */
    LEAT_ARENA_REPLACED = 256, /* the log goes on in another file (H4), also with DELETED */
};

/* One writer, many readers: a cache line for itself. */
struct leat_arena_word {
    uint64_t value;
    uint64_t pad[7];
};

enum leat_arena_role {
    LEAT_ARENA_FOLLOWER = 0,
    LEAT_ARENA_CANDIDATE = 1,
    LEAT_ARENA_LEADER = 2,
};

/* Who leads, as this node knows it: a cache line, written as a whole. The writer makes `counter`
 * odd (release fence), stores the rest, makes it even (release); a reader takes what it read
 * between two equal even counters (acquire), and gives up for now otherwise. */
struct leat_arena_leadership {
    uint64_t counter;     /* 2 x the changes of role, leader or term that were published */
    uint64_t term;        /* of this node */
    uint64_t leader_node; /* id; 0: none is known */
    uint64_t role;        /* of this node: enum leat_arena_role */
    uint64_t pad[4];
};

enum leat_arena_history_flag {
    LEAT_ARENA_HISTORY_PENDING = 1,   /* the node has not learned it since its start */
    LEAT_ARENA_HISTORY_RESTORING = 2, /* leat restore has not finished the log */
    LEAT_ARENA_HISTORY_REWRITTEN = 4, /* struct leat_fork's is_rewritten, of any of its forks */
};

/* What bookmarks are compared with (docs/internals/bookmarks.md). */
struct leat_history {
    uint64_t id;                    /* 0: not known */
    uint64_t previous, fork_offset; /* as in struct leat_fork */
    uint64_t flags;                 /* enum leat_arena_history_flag */
};

/* Written and read as struct leat_arena_leadership is. */
struct leat_arena_history {
    uint64_t counter;
    uint64_t instance; /* that wrote it. A node of an earlier release leaves it behind */
    struct leat_history history;
    uint64_t pad[2];
};

/* Which ordinary users may have the file (H4). Only the node reads this. */
struct leat_arena_readers {
    uint32_t is_revoked;          /* 1: one of them may no longer read the log */
    uint32_t clients_crc;         /* of the node's clients.uids and clients.gids */
    struct leat_grant_set grants; /* when the last one got it; count 0: none has */
    uint32_t pad[13];
};
_Static_assert(sizeof(struct leat_arena_readers) == 256, "whole cache lines");

struct leat_arena_header {
    uint64_t magic;
    uint32_t version;
    uint32_t log_id;
    struct leat_uuid boot; /* the kernel's boot id under which it was made */
    struct leat_uuid log;
    struct leat_uuid arena; /* made anew with every new arena; the journal names it */
    uint32_t generation;
    uint32_t entry_bytes_max;
    uint64_t arena_bytes;
    uint64_t segment_bytes;
    uint32_t flags; /* enum leat_arena_flag */
    uint32_t reserved_word;
    struct leat_lineage_stamp
        stamp; /* the newest of the data directory that the arena belongs to (U3) */
    uint64_t reserved[2];
    struct leat_arena_word published_end;
    struct leat_arena_word horizon;  /* lowest position whose bytes are whole */
    struct leat_arena_word commit_d; /* readers at the durable level stop here */
    struct leat_arena_word commit_r; /* readers at the replicated level stop here */
    struct leat_arena_word epoch;    /* counts cuts below a published commit_r (W6) */
    struct leat_arena_word base_pos; /* below: trimmed (TC3) */
    struct leat_arena_word instance; /* counts starts of the node; 0: it never served */
    struct leat_arena_leadership leadership;
    struct leat_arena_word local_pos; /* a hint: below, only the object store has the log */
    struct leat_arena_word fold; /* 0, or 1 + the base of the segment whose place all use (LG7) */
    struct leat_arena_word may_fold; /* 1: every client that has mapped the file knows `fold` */
    struct leat_arena_history history;
    struct leat_arena_readers readers;
    struct leat_arena_word start_offset; /* the records below it are deleted (TR1) */
};
_Static_assert(offsetof(struct leat_arena_header, published_end) == 128, "own cache lines");
_Static_assert(sizeof(struct leat_arena_header) <= LEAT_ARENA_HEADER_BYTES, "one page");

static inline bool leat_arena_version_is_known(uint32_t version)
{
    return version == LEAT_ARENA_VERSION || version == LEAT_ARENA_VERSION_FOLDED;
}

/* Where a position lies in the ring. A reader loads `fold` before and after it copies. */
static inline uint64_t leat_arena_place(uint64_t arena_bytes, uint64_t segment_bytes, uint64_t fold,
                                        uint64_t position)
{
    if (fold != 0)
        position = (fold & ~(segment_bytes - 1)) | (position & (segment_bytes - 1));
    return position & (arena_bytes - 1);
}

static inline uint64_t leat_arena_hint_count(uint64_t arena_bytes)
{
    return arena_bytes / LEAT_ARENA_HINT_STEP_BYTES;
}

static inline uint64_t leat_arena_file_bytes(uint64_t arena_bytes)
{
    uint64_t hint_bytes = leat_arena_hint_count(arena_bytes) * sizeof(uint64_t);
    return LEAT_ARENA_HEADER_BYTES + arena_bytes +
           ((hint_bytes + LEAT_ARENA_HEADER_BYTES - 1) & ~(uint64_t)(LEAT_ARENA_HEADER_BYTES - 1));
}

#endif
