/* SPDX-License-Identifier: Apache-2.0
 *
 * Commands that wait for a log's leader:
 *
 *   tail.c     the read index: where a log ends
 *   operate.c  trims, transfers and closes of sessions
 *   admin.c    changes of the catalogue
 */
#ifndef LEAT_NODE_REQUESTS_H
#define LEAT_NODE_REQUESTS_H

#include "commands.h"
#include "logs.h"

/* Questions of this node's clients where a log ends (tail.c). */
#define NODE_TAILS_MAX 64u

struct node_tail_question {
    struct node_command *command; /* NULL: free */
    uint32_t log_id;
    bool replicated;
    bool answered; /* target_pos is what this replica must reach */
    uint64_t request;
    uint64_t target_pos;
    uint64_t began_ns;
    uint64_t asked_ns;
};

/* Trims and transfers that wait for a leader's word (operate.c). */
#define NODE_OPERATIONS_MAX 16u

struct node_operation {
    struct node_command *command; /* NULL: free */
    uint32_t log_id;
    uint64_t began_ns;
    uint64_t asked_ns;    /* 0: not yet */
    uint32_t first_term;  /* when it was asked for first, */
    uint8_t first_leader; /* and who led then */
    struct leat_wire_operate asked;
    struct leat_uuid client; /* SESSION_CLOSE */
};

/* Changes of the catalogue that wait (admin.c). */
#define NODE_ADMIN_REQUESTS 32u
#define NODE_ADMIN_PACES    32u

struct node_admin_request {
    struct node_command *command; /* NULL: free */
    uint64_t began_ns;
    uint64_t asked_ns;
};

/* When a user would have made its last changes at the pace that it may keep for ever. */
struct node_admin_pace {
    uint32_t uid;
    uint64_t until_ns;
};

struct node_admin {
    struct node_admin_pace paces[NODE_ADMIN_PACES];
    uint32_t waiting;
    struct node_admin_request requests[NODE_ADMIN_REQUESTS];
};

struct request_table {
    struct node_env *env;
    struct log_table *logs;
    struct node_admin *admin; /* worker 0 only */
    uint32_t operation_count;
    uint64_t operation_request;
    uint64_t tail_request;
    struct node_operation operations[NODE_OPERATIONS_MAX];
    struct node_tail_question tails[NODE_TAILS_MAX]; /* node_env.tail_count are in use */
};

/* operate.c */
int operate_begin(struct request_table *requests, struct node_log *log,
                  struct node_command *command);
void operate_tick(struct request_table *requests);
void operate_take(struct node_log *log, unsigned peer, const struct leat_wire_view *view);
void operate_take_reply(struct request_table *requests, struct node_log *log,
                        const struct leat_wire_view *view);

/* admin.c */
int admin_begin(struct request_table *requests, struct node_command *command);
void admin_tick(struct request_table *requests);
/* A CATALOGUE frame was applied here. */
void admin_applied(struct request_table *requests, const struct leat_catalogue_payload *payload);
void admin_take(struct request_table *requests, struct node_log *log, unsigned peer,
                const struct leat_wire_view *view);
void admin_take_reply(struct request_table *requests, struct node_log *log, unsigned peer,
                      const struct leat_wire_view *view);

/* tail.c */
int tail_begin(struct request_table *requests, struct node_log *log, struct node_command *command);
void tail_tick(struct request_table *requests);
void tail_lead(struct request_table *requests, struct node_log *log);
void tail_clear(struct node_log *log);
bool tail_is_busy(const struct node_log *log);
void tail_take(struct node_log *log, unsigned peer, const struct leat_wire_view *view);
void tail_take_reply(struct request_table *requests, struct node_log *log,
                     const struct leat_wire_view *view);

#endif
