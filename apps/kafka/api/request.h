/* SPDX-License-Identifier: Apache-2.0
 *
 * A connection and its requests. The connection's fiber handles one request at a time. Produce
 * returns before its batches are written, so that several are in flight. Replies keep the requests'
 * order.
 */
#ifndef LEAT_KAFKA_REQUEST_H
#define LEAT_KAFKA_REQUEST_H

#include "gateway/audit.h"
#include "partition/owner.h"

/* Knowing a topic's partitions, settings and offsets: its readers and monitors may. */
#define MAY_DESCRIBE ((enum leat_may)0)

enum sasl_step { SASL_NONE, SASL_PLAIN, SASL_SCRAM_FIRST, SASL_SCRAM_FINAL, SASL_DONE };

struct sasl {
    enum sasl_step step;
    bool is_bare; /* SaslHandshake 0: tokens come without a request around them */
    bool is_checked, is_accepted;
    struct pool pool;
    const char *user, *transcript, *binding, *nonce; /* of SCRAM */
};

/* The group that has last refused a connection as a member, and the generation that it named. */
struct refusal {
    char *group; /* NULL: none */
    int32_t generation;
};

struct session {
    struct session *prev, *next;
    struct gateway_connection *connection; /* NULL: it has closed */
    uint64_t id;
    int64_t incarnation;
    char host[INET6_ADDRSTRLEN + 1];
    struct request *requests; /* without a reply */
    struct request *unhandled;
    unsigned request_count, fetch_count;
    struct fetch_session *fetch_session;
    struct queue idle;
    bool is_closing; /* it handles no further request */
    bool is_at_end;  /* the peer sends no more */
    struct sasl sasl;
    struct refusal refusal;
};

struct api {
    int16_t key, highest, flexible;
    const struct layout *request, *response;
    const char *name;
};

struct request {
    struct request *prev, *next;
    struct session *session;
    struct gateway_actor actor; /* a change goes on when its connection has closed */
    struct pool pool;
    struct blob bytes;
    const struct api *api;
    struct request_head head;
    void *response;  /* NULL: none is sent */
    unsigned writes; /* that have not ended */
    bool is_handled;
    bool has_synced, has_passed_barrier;
    bool has_overflowed; /* its decompressed batches exceed --request-bytes */
    int64_t deadline_ms;
    struct held_topic *topics;
    struct request **parked; /* the group's pointer to it, until the group answers */
};

#define X(name, key, highest, flexible)                                                            \
    void handle_##name(struct request *request, const struct name##_request *asked,                \
                       struct name##_response *answer);
KAFKA_APIS(X)
#undef X

/* ---- request.c ---- */

void request_free(struct request *request);
/* As wait_for(), until the connection closes. */
bool request_wait(struct request *request, condition *holds, void *argument, int64_t deadline_ms);
/* At most one barrier for each request. */
bool request_barrier(struct request *request);
bool request_sync(struct request *request); /* likewise, of the catalogue */
/* False: its reply has grown too large, and its connection closes instead. */
bool request_has_room(struct request *request);
/* As tail_await(). Returns the partition's owner, or NULL. */
struct owner *request_tail(struct request *request, struct partition *partition, uint64_t ticket);
struct outcome request_command(struct request *request, enum command_kind kind, const void *body);
/* Its two steps. */
struct command_head request_command_head(const struct request *request, enum command_kind kind);
struct outcome request_run_command(struct request *request, struct command_head head,
                                   const void *body);
uint32_t request_uid(const struct request *request);
bool request_is_operator(const struct request *request);
bool request_is_monitor(const struct request *request); /* operators are */
bool request_may_use(const struct request *request, int64_t uid);
/* Records a refusal in the audit log, and returns `error`. `name` may be NULL. */
enum kafka_error request_deny(const struct request *request, enum kafka_error error,
                              const char *name);
/* wait_for_call for a change, which the audit log attributes to the request's user. */
int request_call(const struct request *request, int (*function)(void *context), void *context);
bool request_may(const struct request *request, uint32_t log, enum leat_may may);
/* KAFKA_NOT_COORDINATOR follows a barrier. */
enum kafka_error request_coordinator(struct request *request, const char *key);

/* What the next three find lasts as long as the request. */
enum kafka_error request_topic(struct request *request, const char *name, enum leat_may may,
                               struct topic **ret_topic);
enum kafka_error request_partition(struct request *request, const char *name, int32_t index,
                                   enum leat_may may, struct partition **ret_partition);
/* Also waits until owner_of() gives the partition's owner. */
enum kafka_error request_owned(struct request *request, const char *name, int32_t index,
                               enum leat_may may, struct partition **ret_partition);

/* A partition of a request that is answered with struct topic_errors. */
struct listed {
    struct partition *partition; /* NULL: it has an error */
    int16_t *error;
};

struct listing {
    struct listed *items; /* in the request's order */
    size_t count;
    bool has_errors;
};

/* Fills `errors`, which has an item for each topic. */
struct listing request_list(struct request *request, const struct topic_indexes *topics,
                            size_t count, enum leat_may may, struct topic_errors *errors);
/* Gives the error to the partitions that have none. */
void listing_end(const struct listing *listing, enum kafka_error error);

static inline bool partition_is_of_service(const struct partition *partition)
{
    return partition->topic->info.flags &
           (LEAT_TOPIC_COMMANDS | LEAT_TOPIC_OUTPUT | LEAT_TOPIC_SNAPSHOTS | LEAT_TOPIC_CONTROL);
}

/* ---- dispatch.c ---- */

void request_handle(struct request *request);
void request_reply(const struct request *request);

/* ---- sasl.c ---- */

bool sasl_is_running(const struct sasl *sasl);

#endif
