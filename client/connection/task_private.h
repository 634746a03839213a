/* SPDX-License-Identifier: Apache-2.0
 *
 * A non-blocking client runs the library's waiting code as tasks. A task has a stack of its own.
 * Where the code would wait, the task is suspended, and a later leat_poll resumes it. Other work on
 * the client happens meanwhile, so no pointer into client->logs is kept across a wait.
 *
 * A task is stopped by making it late: every wait then returns at once, every request fails, and
 * every loop ends through client_is_late(). It always returns by itself, and frees what it holds.
 * Tests: tests/system/clients/test_async.py.
 */
#ifndef LEAT_CLIENT_TASK_PRIVATE_H
#define LEAT_CLIENT_TASK_PRIVATE_H

#include <stdbool.h>
#include <stdint.h>

/* A task may go on in another thread, so errno's address must not be kept across a wait. */
#define CLIENT_READS_ERRNO __attribute__((noinline))

struct leat_client;

/* The first of these ends a wait. */
struct client_wait {
    uint64_t until_ns;
    int descriptor;        /* is readable; -1: none */
    const bool *condition; /* is true; NULL: none */
    bool on_poll;          /* the next leat_poll */
};

struct client_task {
    struct leat_client *client;
    int (*run)(void *argument);
    void *argument;
    uint64_t deadline_ns;
    const void *subject; /* closing it stops the task; NULL: none */
    uint64_t key;        /* of client_task_attempt(); else 0 */
    bool is_detached;    /* it is freed when it ends, and leat_detach waits for that */

    bool has_ended;
    int rc;
    struct client_wait wait;   /* once a keyed task has ended, `until_ns` says when it is dropped */
    struct client_txn *txn;    /* its own; while it runs, that of whoever resumed it */
    uint64_t call_deadline_ns; /* while it is suspended: see client/deadline.h */
    const struct leat_actor *actor; /* of leat_act_for; NULL: none */
    struct leat_stack *stack;
    struct client_task *next, **link;
};

/* Something that leat_detach closes, the newest first. */
struct client_child {
    struct client_child *next, **link; /* link NULL: it is in no list */
    void (*close)(struct client_child *child);
};

#define CLIENT_SPARES_MAX 8u

struct client_tasks {
    struct client_task *first, **end; /* all but ended ones that have an owner */
    struct client_task *cursor;       /* the next one of client_tasks_run() */
    struct client_task *running;
    struct leat_stack *spares[CLIENT_SPARES_MAX];
    unsigned spare_count, call_count;
    uint64_t ended_count;
    uint64_t remind_ns; /* the descriptor is readable by then; UINT64_MAX: no such wish */
    bool is_wanted;     /* a request was refused, because it would have waited outside a task */
    struct client_child *children;
    struct client_barrier *barriers; /* the oldest first (append/order.h) */

    /* The attached socket carries one request at a time. */
    bool socket_is_free;
    unsigned owed_kind; /* of a reply that nobody waits for any more; 0: none */
    uint64_t owed_attach_count;
};

/* The task that runs on this thread, or NULL. */
struct client_task *client_task_current(void);
/* Suspends the current task. */
void client_task_wait(struct client_wait wait);

/* Runs a task up to its first wait. `task` has the fields above `has_ended`. Errors: ENOMEM. */
int client_task_start(const struct client_task *task, struct client_task **ret_task);
/* LEAT_EPENDING, or the task's result. The task is then freed, and *task is NULL. */
int client_task_take(struct client_task **task);
/* client_task_take() of *task, which is started first if it is NULL. */
int client_task_try(struct leat_client *client, struct client_task **task, int (*run)(void *),
                    void *argument);
/* Stops and frees *task, unless it is NULL. */
void client_task_drop(struct client_task **task);
/* For work whose success shows in the client's state. `run` gets its task. LEAT_EAGAIN while the
 * task with that key runs; a later attempt gets its error. */
int client_task_attempt(struct leat_client *client, uint64_t key, int (*run)(void *task));

/* Resumes the tasks whose wait is over. */
void client_tasks_run(struct leat_client *client, uint64_t now_ns);
/* When the next one is to be resumed, unless a descriptor or a log wakes it before. */
uint64_t client_tasks_due_ns(const struct leat_client *client);
bool client_tasks_use(const struct leat_client *client, const void *subject);
void client_tasks_stop(struct leat_client *client, const void *subject);
bool client_tasks_linger(const struct leat_client *client);
void client_tasks_free(struct leat_client *client);

/* Makes the descriptor readable at `due_ns` at the latest. */
void client_remind(struct leat_client *client, uint64_t due_ns);

void client_child_add(struct leat_client *client, struct client_child *child,
                      void (*close)(struct client_child *child));
void client_child_remove(struct client_child *child);

#endif
