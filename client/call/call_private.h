/* SPDX-License-Identifier: Apache-2.0
 *
 * A call is a task (connection/task_private.h) with copies of its arguments, and an answer.
 *
 *   call.c   a call's life
 *   open.c   calls that open a topic or find a log's end
 *   admin.c  calls on logs and topics by name
 *   bulk.c   appends and transactions of flat records
 *   feed.c   reads into flat records
 *
 * Tests: tests/system/clients/test_async.py, bindings/scenarios/.
 */
#ifndef LEAT_CLIENT_CALL_PRIVATE_H
#define LEAT_CLIENT_CALL_PRIVATE_H

#include "append/order.h"
#include "leat/bulk.h"
#include "topic/topic_private.h"

/* What an error says about the outcome. */
enum call_effect {
    CALL_LOOKS,   /* it changes nothing */
    CALL_CHANGES, /* the catalogue: only a lost answer leaves the outcome unknown */
    CALL_APPENDS, /* as leat_outcome */
};

struct leat_call {
    struct client_child child;
    struct leat_client *client;
    struct client_task *task; /* NULL: its result is in the answer */
    enum call_effect effect;
    uint64_t deadline_ns;
    void *subject;                 /* the topic or feed that it works on; NULL: none */
    struct client_barrier barrier; /* of a commit */

    struct leat_answer answer;
    void *items; /* allocated */
    /* Closes answer.handle, which begins with a struct client_child. NULL: it was given out. */
    void (*close_handle)(struct client_child *handle);
    char explanation[512];
    _Alignas(8) char arguments[];
};

/* A call with zeroed room for its arguments. */
int call_new(struct leat_client *client, enum call_effect effect, size_t argument_bytes,
             struct leat_call **ret_call);
/* Starts `run`, which gets the call. After an error the call is freed. */
int call_begin(struct leat_call *call, int (*run)(void *call), uint64_t timeout_ns,
               struct leat_call **ret_call);
/* Waits a little and returns true if the step that failed so is to be repeated. */
bool call_retries(struct leat_call *call, int error);
/* Allocates the answer's items, zeroed. NULL: no memory. */
void *call_items(struct leat_call *call, size_t count, size_t item_bytes);
/* leat_topic_open, repeated while the node is away. */
int call_open_topic(struct leat_call *call, const char *name, struct leat_topic **ret_topic);
/* False: the name is too long. */
bool call_copy_name(char to[LEAT_LONG_NAME_BYTES], const char *name);

static inline void *call_arguments(struct leat_call *call)
{
    return call->arguments;
}

/* ---- feed.c ---- */

/* May a commit begin? Errors: EINVAL, EAGAIN, ENOMEM. */
int feed_check_commit(const struct leat_feed *feed, const struct leat_client *client);
struct leat_group *feed_group(const struct leat_feed *feed);

#endif
