/* SPDX-License-Identifier: Apache-2.0
 *
 * leat standby follow (docs/internals/standby.md). One thread runs all of this.
 *
 *   follow.c          the command and its loop
 *   follow_round.c    one round: takes a cut, has it copied, and stores it (SB1 to SB3, SB5)
 *   follow_servers.c  the links to the servers (SB11)
 *   follow_copy.c     asks the servers for the frames (SB12)
 *   follow_files.c    how far each log is copied, and its files (SB2, SB4)
 *   follow_room.c     keeps the room that a promotion needs (SB3)
 *   follow_scrub.c    verifies the stored cut's files again, and settles notes of damage (SB18)
 *   follow_repair.c   fetches a damaged one again
 *   follow_verdict.c  shows the verdict, and the metrics (SB13)
 *
 * A function that fails returns a negative enum leat_error. Tests: tests/system/standby/.
 */
#ifndef LEAT_TOOLS_STANDBY_FOLLOWER_H
#define LEAT_TOOLS_STANDBY_FOLLOWER_H

#include <stdio.h>

#include "base/local/cut.h"
#include "standby/damage.h"
#include "standby/link.h"
#include "standby/state.h"

#define FOLLOW_ROUND_NS (LEAT_HOLD_NS - 5 * STANDBY_SECOND_NS) /* SB6: it ends before its hold */

struct follow_server {
    struct standby_address address;
    struct standby_link link;
    uint32_t node_id; /* 0: not known */
    bool is_follower;
    int error;               /* of the last connection; its line is in the link */
    uint64_t retry_ns;       /* it was silent, and is left alone until then */
    uint64_t next_tell_ns;   /* when it is told again that this host follows (SB17) */
    struct standby_cut *cut; /* the last CUT of this link */
    size_t cut_bytes;
};

/* How far a log is copied. The files have [start_pos, chain.position). */
struct follow_copy {
    uint64_t start_pos;
    struct leat_chain chain; /* only its position is set unless is_begun */
    bool is_begun;
    bool may_resume;       /* an earlier process may have left more frames in the files */
    bool is_unflushed;     /* its last file */
    bool has_new_files;    /* its directory is not flushed */
    bool needs_sweep;      /* its directory may have files that are not needed */
    bool has_diverged;     /* a server has said so in this round */
    struct leat_uuid uuid; /* zero: not known yet */
};

struct follow_scrub {
    struct standby_walk walk;
    bool is_running;             /* `walk` is within a pass */
    struct standby_segment turn; /* the next repair is of the first note from here on */
    uint64_t paid_ns, next_pass_ns, next_repair_ns;
    _Atomic uint64_t repairs;
};

struct follower {
    const struct leat_config *config; /* as at the start */
    const struct leat_config *future; /* as a promotion would read it */
    const char *from;
    bool listens;
    struct standby_directory directory;
    struct follow_server *servers;
    uint32_t server_count;
    uint32_t chosen;          /* the server that is asked for cuts */
    uint64_t chosen_until_ns; /* although its attempts fail; 0: they do not */

    struct standby_cut *stored; /* NULL: none */
    struct standby_cut *target; /* of the last round; NULL: there was none */
    struct follow_copy *copies; /* for each log of `target` */
    bool needs_sweep;           /* a deleted log may have a directory */
    bool has_new_logs;          /* the directory itself is not flushed */
    bool must_stop;             /* no later round can store a cut safely (SB5) */
    uint64_t round_until_ns;
    uint64_t allowance_bytes; /* that the round may write before it looks at the disk again */
    struct standby_walk walk; /* for resuming and repairing */
    struct follow_scrub scrub;

    struct standby_state state; /* `delay` has the line of the round's first failure */
    _Atomic uint64_t sent_bytes, received_bytes;
};

/* Keeps the line unless the round has one. Returns `rc`. */
#define FOLLOW_FAIL(follower, rc, ...)                                                             \
    ((follower)->state.delay[0] ? (rc) : standby_fail((follower)->state.delay, rc, __VA_ARGS__))

/* ---- follow_round.c ---- */

/* FOLLOW_UNCHANGED: the followed host has no newer cut. */
#define FOLLOW_UNCHANGED 1
int follow_round(struct follower *follower);

/* ---- follow_servers.c ---- */

/* Reads --from. False: *ret_item is not an address. */
bool follow_servers_parse(struct follower *follower, const char **ret_item);
/* Connects, unless the link is open. */
int follow_server_open(struct follower *follower, struct follow_server *server);
/* Closes a link that has failed, and reports its line. */
int follow_server_fail(struct follower *follower, struct follow_server *server, int rc);
/* Closes the links to servers that the stored cut or the target has removed or revoked. */
void follow_servers_assess(struct follower *follower);
/* For when no server has given a log. An address may belong to another node by now, so the next
 * attempt also asks each server that has no link (SB12). */
void follow_servers_forget(struct follower *follower);
/* SB17. Between rounds, while the last one has stored a cut: tells each server of that. */
void follow_servers_tell(struct follower *follower);
/* Makes the next server the chosen one. */
void follow_servers_next(struct follower *follower);
/* Gets a cut from the first server that gives one, and makes that the chosen one. The caller frees
 * the cut. */
int follow_servers_take(struct follower *follower, struct standby_cut **ret_cut);

/* ---- follow_copy.c ---- */

/* SB12. A server whose id is not known yet may have any log. */
bool follow_server_has(const struct follow_server *server, const struct standby_log *log);
/* Copies as much of the target as it can. */
int follow_copy(struct follower *follower);

/* ---- follow_files.c; `index` is a log's place in the target ---- */

/* Makes `cut` the target, and owns it from then on. */
int follow_aim(struct follower *follower, struct standby_cut *cut);
/* Gives up what a log has beyond the stored cut. */
void follow_reset(struct follower *follower, uint32_t index);
/* A start never goes back, and a copy that it overtakes begins again there (SB4). */
void follow_raise_start(struct follow_copy *copy, uint64_t start_pos);
/* Where a tiered log may begin, by a verified BASE frame. 0 for other logs. */
uint64_t follow_local_start(const uint8_t *frame);
struct standby_range follow_range(const struct follower *follower, uint32_t index);
/* Verifies and writes the body of a FRAMES. LEAT_ECHAIN and LEAT_EVERSION are about the frames, and
 * leave no line. */
int follow_write(struct follower *follower, uint32_t index, const uint8_t *bytes,
                 size_t length_bytes);
/* Takes over the frames that an earlier process has left. */
int follow_resume(struct follower *follower, uint32_t index);
int follow_flush(struct follower *follower);
/* Both set errno when they fail. */
bool follow_write_all(int file, const uint8_t *bytes, uint64_t length_bytes, uint64_t at);
bool follow_name_flush(const struct follower *follower, const char *name);

/* ---- follow_room.c ---- */

/* Before the round writes so much. LEAT_ENOSPACE: it must not. */
int follow_room_take(struct follower *follower, uint64_t length_bytes);

/* ---- follow_repair.c ---- */

/* `log` is of the stored cut. Empty state.delay first: it gets the line of a failure. */
int follow_repair(struct follower *follower, const struct standby_log *log, uint64_t base_pos);

/* ---- follow_scrub.c ---- */

/* Verifies as much as storage.scrub allows since the last call, and repairs noted segments. */
void follow_scrub(struct follower *follower);

/* ---- follow_verdict.c ---- */

/* Gathers the facts anew, for leat standby status and for the two functions below. */
void follow_publish(struct follower *follower);
/* For struct leat_http, whose context is the follower. */
bool follow_metrics_write(const void *context, FILE *out);
bool follow_health_write(const void *context, FILE *out);

#endif
