/* SPDX-License-Identifier: Apache-2.0
 *
 * Commands that wait for a log's leader:
 *
 *   tail.c     the read index: where a log ends
 *   operate.c  trims, transfers and closes of sessions
 *   admin.c    changes of the catalogue
 *   cluster.c  those that concern nodes and placements, at the leader
 *   libraries.c  whether the attached clients can read a higher feature level
 *   topics.c   those that concern topics and labels, at the leader
 */
#ifndef LEAT_NODE_REQUESTS_H
#define LEAT_NODE_REQUESTS_H

#include "commands.h"
#include "plan.h"
#include "topics.h"
#include "txn.h"
#include "usage.h"

/* Places in the table of waiting commands. */
#define NODE_TAILS_MAX      LEAT_TABLE_SIZE(64u, 2u)
#define NODE_OPERATIONS_MAX LEAT_TABLE_SIZE(32u, 2u) /* one user gets half of them */
#define NODE_ADMIN_REQUESTS LEAT_TABLE_SIZE(32u, 4u)

#define NODE_ADMIN_PACES 32u

/* When a user would have made its last changes at the pace that it may keep for ever. */
struct node_admin_pace {
    uint32_t uid;
    uint64_t until_ns;
};

/* A topic that is being deleted, and the highest id up to which its logs are drained (topics.c). */
#define NODE_TOPIC_DRAINS LEAT_TABLE_SIZE(64u, 4u)

struct node_topic_drain {
    uint32_t topic_id;
    uint32_t drained_id;
};

/* A plan in steps, which only finds out whether a change is due (cluster.c). */
struct node_scan {
    uint64_t settled_pos; /* log 0's end when a whole plan found no change; 0: make a whole one */
    enum scan_stage { SCAN_NONE, SCAN_SPACE, SCAN_HEALTH, SCAN_LOGS } stage;
    struct space_cursor cursor;
    struct node_health health;
    struct plan plan;
};

struct node_admin {
    struct node_admin_pace paces[NODE_ADMIN_PACES];
    uint64_t plan_due_ns;
    uint64_t led_since_ns; /* log 0, in this term */
    uint32_t led_term;
    uint64_t steady_since_ns[LEAT_NODES_MAX]; /* by row: heard, with a sound disk; 0: it is not */
    uint64_t stuck_since_ns[LEAT_NODES_MAX];  /* likewise: heard, with a stuck disk */
    struct node_space space;                  /* scratch */
    struct node_catalogue raised;             /* scratch: the tail with a topic's logs */
    struct topic_frame topic_frame;           /* scratch */
    struct node_topic_drain drains[NODE_TOPIC_DRAINS];
    uint32_t drain_next;
    struct node_scan scan;
};

struct request_table {
    struct node_env *env;
    struct log_table *logs;
    struct txn_table *txns;
    const struct client_table *clients;
    struct node_admin *admin; /* worker 0 only */
};

/* operate.c */
int operate_begin(struct request_table *requests, struct node_log *log,
                  struct node_command *command);
void operate_take(struct node_log *log, unsigned peer, const struct leat_wire_view *view);
void operate_take_reply(struct request_table *requests, struct node_log *log,
                        const struct leat_wire_view *view);

/* admin.c */
int admin_begin(struct request_table *requests, struct node_command *command);
/* The frame of a request was applied here. */
void admin_applied(struct request_table *requests, const struct leat_uuid *request,
                   uint32_t result);
void admin_take(struct request_table *requests, struct node_log *log, unsigned peer,
                const struct leat_wire_view *view);
void admin_take_reply(struct request_table *requests, struct node_log *log, unsigned peer,
                      const struct leat_wire_view *view);

/* cluster.c; at the leader of log 0. Results as in admin.c: LEAT_EAGAIN means to ask again. */
int cluster_write(struct request_table *requests, const struct leat_uuid *id,
                  const struct leat_cluster_request *request, uint32_t uid, char *why,
                  unsigned why_bytes);
int cluster_judge_create(struct request_table *requests, const struct node_catalogue_limits *limits,
                         struct leat_catalogue_payload *create, uint32_t factor,
                         struct leat_cluster_payload *ret_payload, char *why, unsigned why_bytes);
struct node_health cluster_health(const struct request_table *requests,
                                  const struct node_catalogue *catalogue);
int cluster_append(struct request_table *requests, const struct leat_cluster_payload *payload);
/* Due at plan_due_ns, on any node's worker 0. It is a kind of housekeeping (chores.c). */
void cluster_plan(struct request_table *requests);

/* raise.c; at the leader of log 0. False: the tail is below the floor, and changes must wait. */
bool raise_to_floor(struct request_table *requests);
/* The next frame on the way to a node table: a row for each founder, then level 2. */
struct leat_cluster_payload raise_step(const struct request_table *requests,
                                       const struct node_catalogue *catalogue);

/* topics.c; at the leader of log 0. topics_append() writes what topics_judge() has just accepted.
 */
int topics_judge(struct request_table *requests, const struct node_catalogue_limits *limits,
                 const struct leat_catalogue_payload *asked,
                 const struct leat_topic_request *request, char *why, unsigned why_bytes);
int topics_append(struct request_table *requests, uint32_t uid);

/* tail.c */
int tail_begin(struct request_table *requests, struct node_log *log, struct node_command *command);
void tail_lead(struct request_table *requests, struct node_log *log);
void tail_clear(struct node_log *log);
bool tail_is_busy(const struct node_log *log);
void tail_take(struct node_log *log, unsigned peer, const struct leat_wire_view *view);
void tail_take_reply(struct request_table *requests, struct node_log *log,
                     const struct leat_wire_view *view);

#endif
