/* SPDX-License-Identifier: Apache-2.0
 *
 * The commands about nodes and placement. They all work from the cluster view (leat_cluster(3)).
 *
 *   leat_view.c    reads the view and finds things in it
 *   requests.c     asks the node, and reports errors
 *   leat_wait.c    waits until a change is complete, and shows its progress
 *   leat_join.c    leat node add and replace
 *   leat_node.c    the other leat node commands
 *   leat_move.c    leat log move
 *   leat_health.c  leat health
 *
 * Functions that return an int return CLI_OK, or an exit code after they printed the error.
 * One thread. Tests: tests/system/changes/test_membership.py and test_placement.py.
 */
#ifndef LEAT_TOOLS_VIEW_H
#define LEAT_TOOLS_VIEW_H

#include "base/layout/membership.h"
#include "common/leat_cli.h"

/* ---- leat_view.c ---- */

#define CLI_IDS_TEXT_BYTES (LEAT_NODES_MAX * 11u + 1u)

/* A set of node ids, in ascending order. */
struct cli_ids {
    uint32_t ids[LEAT_NODES_MAX];
    unsigned count;
};

bool cli_ids_has(const struct cli_ids *set, uint32_t id);
void cli_ids_add(struct cli_ids *set, uint32_t id);
bool cli_ids_equal(const struct cli_ids *one, const struct cli_ids *other);
/* "1,2,4", or "-" for an empty set. */
const char *cli_ids_text(const struct cli_ids *set, char text[CLI_IDS_TEXT_BYTES]);
/* From "2,3". An id that is given twice stays twice. False: it is no list of node ids. */
bool cli_ids_parse(const char *text, struct cli_ids *ret_set);
/* Reads and writes an array of node ids in a JSON object. */
struct cli_ids cli_ids_of(const cJSON *object, const char *name);
void cli_ids_put(cJSON *object, const char *name, const struct cli_ids *set);

/* Prints nothing, and returns the library's error. The caller deletes the view. */
int cli_view_read(const char *socket, cJSON **ret_view);
/* Prints nothing. NULL if the node does not answer, or is too old to have a view. */
cJSON *cli_view_try(const char *socket);

const cJSON *cli_view_nodes(const cJSON *view);
const cJSON *cli_view_logs(const cJSON *view);
/* NULL if there is none with this id. */
const cJSON *cli_view_node(const cJSON *view, uint64_t id);
const cJSON *cli_view_log(const cJSON *view, uint64_t id);
/* The same for rising ids, in one walk. *cursor begins as NULL. */
const cJSON *cli_view_seek(const cJSON *view, uint64_t id, const cJSON **cursor);
bool cli_node_is(const cJSON *node, const char *state);
/* The ids of the nodes in this state, or of all nodes if `state` is NULL. */
struct cli_ids cli_view_ids(const cJSON *view, const char *state);
/* How many nodes can take replicas: the active ones that are not client nodes. */
unsigned cli_view_holder_count(const cJSON *view);
/* True if the id was given to a node that has left since. */
bool cli_view_has_left(const cJSON *view, uint32_t id);
/* True if the node that answered has left the cluster. Its view no longer changes. */
bool cli_view_is_outdated(const cJSON *view);

/* Adds a log's placement from the view to a JSON object, or prints it as lines of leat log info.
 * `log` may be NULL. */
void cli_placement_put(cJSON *object, const cJSON *log);
void cli_placement_print(const cJSON *log);
/* The role in a log's object of the node's status, or "mirror". */
const char *cli_role(const cJSON *state);

/* Reads a node id such as "4" or "node4". `what` names the argument. */
int cli_node_id(const struct cli_common *common, const char *what, const char *text,
                uint32_t *ret_id);
/* Reports an id that the view does not have, and lists those that it has. */
int cli_fail_no_node(const struct cli_common *common, const cJSON *view, uint32_t id);
/* Fails if the nodes that stay are too few for a log of node `id`. A log that is on every node
 * needs three, so that it survives the loss of one. */
int cli_guard_removal(const struct cli_common *common, const cJSON *view, uint32_t id);
/* If the log exists without a copy on this node, reports where its replicas are and returns the
 * exit code. Otherwise prints nothing and returns CLI_OK. */
int cli_fail_if_elsewhere(const struct cli_common *common, uint32_t log);

/* ---- requests.c ---- */

/* The caller deletes the view. Fails on a node that was removed. */
int cli_view(const struct cli_common *common, cJSON **ret_view);
/* Waits until the node has applied every change that log 0 has committed. */
int cli_view_refresh(const struct cli_common *common);
/* The same before a change of the catalogue. Without a majority it exits as the change would. */
int cli_view_refresh_to_change(const struct cli_common *common);
/* The log's object in the node's status, which the caller deletes. NULL: the node has no copy. */
int cli_copy_state(const struct cli_common *common, uint32_t log, cJSON **ret_state);
/* The log's durable end, confirmed by a quorum. A node without a copy creates a mirror. */
int cli_log_end(const struct cli_common *common, uint32_t log, uint64_t *ret_position);
/* leat_tail(), which goes on if the node replaces its copy of the log and the client attaches
 * again. */
int cli_ask_end(struct leat_client *client, uint32_t log, enum leat_ack level,
                uint64_t *ret_position, uint64_t *ret_offset);
/* If this node reads the log through a mirror, waits while the mirror copies what is committed. */
int cli_mirror_await(const struct cli_common *common, struct leat_client *client, uint32_t log);

/* ---- leat_wait.c ---- */

enum cli_goal_kind {
    CLI_GOAL_SETTLED, /* no node joins or leaves, and every log has its replicas */
    CLI_GOAL_JOINED,  /* `node` has its replicas, and the node that it replaces is gone */
    CLI_GOAL_REMOVED, /* `node` is gone */
    CLI_GOAL_DRAINED, /* `node` leads no log that has another replica */
    CLI_GOAL_MOVED,   /* `log` has settled on `target` */
};

struct cli_goal {
    enum cli_goal_kind kind;
    uint32_t node;
    uint32_t log;
    struct cli_ids target;
    uint64_t timeout_ns; /* 0: no limit */
    bool no_wait;
};

#define CLI_FEWER_HELP "  --fewer-replicas  also if too few nodes stay for a log's replicas\n"

#define CLI_WAIT_HELP                                                                              \
    "  --no-wait       return as soon as the cluster has accepted the change\n"                    \
    "  --timeout TIME  stop waiting after TIME, with exit code 4; the change continues [no "       \
    "limit]\n"

/* Shows progress on stderr until the goal is reached. Prints no result. */
int cli_wait(const struct cli_common *common, const struct cli_goal *goal);
/* Waits unless `no_wait` is set, and prints `done` or `started` as the command's result. */
int cli_wait_and_tell(const struct cli_common *common, const struct cli_goal *goal,
                      const char *done, const char *started);

#endif
