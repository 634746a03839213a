/* SPDX-License-Identifier: Apache-2.0
 *
 * The server of a standby's link. A process has one. A thread accepts connections, and each session
 * has a thread of its own.
 *
 *   server.c            accepts followers (SB11), and answers their messages
 *   source_node.c       gives the frames of this host's node (SB12)
 *   source_cuts.c       takes that node's cuts, and ends their hold (SB6, SB8)
 *   source_directory.c  gives a follower's stored cut and its frames
 *
 * Tests: tests/system/standby/.
 */
#ifndef LEAT_TOOLS_STANDBY_SERVER_H
#define LEAT_TOOLS_STANDBY_SERVER_H

#include <stdio.h>

#include "common/leat_cli.h"
#include "standby/link.h"

/* A session's functions leave a line for the follower in `error` when they fail. */
struct standby_session {
    struct standby_link link;
    struct standby_walk walk;
    struct standby_cut *sent; /* the last CUT; NULL: none */
    void *source;             /* the source's own; zero at first */
    uint32_t allowed_at;      /* its follower's place in --allow */
    bool is_in_round;         /* it has got a cut, and sent no DONE since */
    char peer[64];
    char error[STANDBY_ERROR_BYTES];
};

struct standby_source {
    bool is_follower;
    size_t session_bytes; /* of `source` */
    /* The caller frees the cut. */
    int (*take)(struct standby_session *session, uint64_t after_ns, struct standby_cut **ret_cut);
    /* Before the ranges of a READ. */
    int (*prepare)(struct standby_session *session);
    /* Sets the shape, `fetch` and `source` of the walk, for its range. */
    int (*open)(struct standby_session *session);
    /* After open(), whatever its result. `rc` is how the walk has ended. NULL: nothing to do. */
    void (*close)(struct standby_session *session, int rc);
    /* The follower's round has ended. NULL: nothing to do. */
    void (*done)(struct standby_session *session);
    /* The session has ended. */
    void (*end)(struct standby_session *session);
};

struct standby_server {
    const struct leat_config *config;
    const struct standby_source *source;
    const char *name; /* of the command */
    struct sockaddr_storage address;
    uint32_t allowed_count;
    struct {
        uint32_t node_id;
        uint64_t serial_min;
        _Atomic uint64_t followed_ns; /* when it last told of a stored cut; 0: never (SB17) */
    } allowed[LEAT_NODES_MAX];
    int listener;
    uint64_t began_ns;
    _Atomic uint64_t threads, followers, refusals, rounds, read_failures, sent_bytes,
        received_bytes;
    _Atomic uint64_t round_ns; /* when a follower last stored a cut, or the server started */
};

extern struct standby_server standby_server;

/* ---- server.c ---- */

#define STANDBY_ALLOW_HELP                                                                         \
    "  --allow ID:SERIAL,...   the followers: each one's node id, and the lowest serial that "     \
    "its\n"                                                                                        \
    "                          certificate may have (leat cert ls). ID alone accepts any serial\n"

/* Reads --listen and --allow. Both return CLI_OK, or an exit code after its message. */
int standby_server_configure(const struct cli_common *common, const char *listen,
                             const char *allow);
int standby_server_start(const struct leat_config *config, const struct standby_source *source,
                         const char *listen);
/* Call standby_end() first. False: a session still waits for the node. */
bool standby_server_stop(void);
void standby_server_metrics(FILE *out);

/* ---- source_node.c and source_cuts.c ---- */

struct standby_cuts {
    const char *socket;
    uint64_t pause_ns, max_pause_ns;
    bool has_pause; /* the operator gave it. Otherwise distant leaders raise it */
    _Atomic uint64_t attempts, failures, long_attempts;
    atomic_bool is_failing; /* the last request got no cut */
};

extern struct standby_cuts standby_cuts;
extern const struct standby_source standby_node_source;

int standby_cuts_take(struct standby_session *session, uint64_t after_ns,
                      struct standby_cut **ret_cut);
void standby_cuts_release(struct standby_session *session);
/* Describes an error of the library. */
int standby_fail_node(struct standby_session *session, int rc);

/* ---- source_directory.c ---- */

extern const struct standby_source standby_directory_source;

/* The follower calls it at its start, and whenever it has stored a cut. time_ns 0: it has none. */
void standby_source_offer(const char *path, uint64_t time_ns);

#endif
