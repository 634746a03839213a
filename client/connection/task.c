/* SPDX-License-Identifier: Apache-2.0
 *
 * The scheduler of tasks (task_private.h).
 */
#include <poll.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/timerfd.h>

#include "append/txn_private.h"
#include "base/assert.h"
#include "base/system/stack.h"

#define STACK_BYTES (512u << 10)
#define POLL_NS     CLIENT_MS           /* for a descriptor that the epoll set does not take */
#define KEEP_NS     (10000 * CLIENT_MS) /* an attempt's error waits this long for its caller */

static _Thread_local struct client_task *current;

__attribute__((noinline)) struct client_task *client_task_current(void)
{
    return current;
}

/* Setting the timer clears its expiry, so it is only ever moved forward here. */
void client_remind(struct leat_client *client, uint64_t due_ns)
{
    if (client_is_forked(client))
        return; /* the timer is the parent's too */
    due_ns = due_ns > 0 ? due_ns : 1;
    if (due_ns < client->tasks.remind_ns)
        client->tasks.remind_ns = due_ns;
    if (due_ns == UINT64_MAX || (client->wake_timer_ns != 0 && client->wake_timer_ns <= due_ns))
        return;
    struct itimerspec when = {.it_value = {.tv_sec = (time_t)(due_ns / 1000000000u),
                                           .tv_nsec = (long)(due_ns % 1000000000u)}};
    (void)timerfd_settime(client->wake_timer, TFD_TIMER_ABSTIME, &when, NULL);
    client->wake_timer_ns = due_ns;
}

/* ---- switching ---- */

static void task_enter(void *argument)
{
    struct client_task *task = argument;
    task->rc = task->run(task->argument);
}

static void task_unlink(struct client_task *task)
{
    struct client_tasks *tasks = &task->client->tasks;
    if (!task->link)
        return;
    LEAT_ASSERT(*task->link == task && (task->next || tasks->end == &task->next));
    if (tasks->cursor == task)
        tasks->cursor = task->next;
    *task->link = task->next;
    *(task->next ? &task->next->link : &tasks->end) = task->link;
    task->link = NULL;
}

static void task_end(struct client_task *task)
{
    struct client_tasks *tasks = &task->client->tasks;
    task->has_ended = true;
    tasks->ended_count++;
    if (tasks->spare_count < CLIENT_SPARES_MAX)
        tasks->spares[tasks->spare_count++] = task->stack;
    else
        leat_stack_free(task->stack);
    client_txn_free(task->txn);
    task->wait = (struct client_wait){.until_ns = client_now_ns() + KEEP_NS, .descriptor = -1};
    if (task->key == 0)
        task_unlink(task);
}

static void txn_swap(struct client_task *task)
{
    struct client_txn *txn = task->client->txn;
    task->client->txn = task->txn;
    task->txn = txn;
}

static void task_resume(struct client_task *task)
{
    struct client_tasks *tasks = &task->client->tasks;
    struct client_task *outer = current, *running = tasks->running;
    LEAT_ASSERT(!task->has_ended && task != outer);
    current = tasks->running = task;
    txn_swap(task);
    uint64_t outer_ns = client_deadline_swap(task->call_deadline_ns);
    task->has_ended = leat_stack_resume(task->stack);
    task->call_deadline_ns = client_deadline_swap(outer_ns);
    txn_swap(task);
    current = outer;
    tasks->running = running;
    if (task->has_ended)
        task_end(task);
}

void client_task_wait(struct client_wait wait)
{
    struct client_task *task = client_task_current();
    struct leat_client *client = task->client;
    uint64_t now_ns = client_now_ns();
    if (now_ns >= task->deadline_ns)
        return;
    if (wait.until_ns > task->deadline_ns)
        wait.until_ns = task->deadline_ns;
    struct epoll_event event = {.events = EPOLLIN};
    bool is_added = wait.descriptor >= 0 &&
                    epoll_ctl(client->wake, EPOLL_CTL_ADD, wait.descriptor, &event) == 0;
    if (wait.descriptor >= 0 && !is_added && wait.until_ns > now_ns + POLL_NS)
        wait.until_ns = now_ns + POLL_NS;
    task->wait = wait;
    client_remind(client, wait.until_ns);
    leat_stack_suspend(task->stack);
    LEAT_ASSERT(client_task_current() == task && !task->has_ended);
    if (is_added)
        (void)epoll_ctl(client->wake, EPOLL_CTL_DEL, wait.descriptor, NULL);
}

/* ---- a task's life ---- */

static uint64_t task_due_ns(const struct client_task *task)
{
    return task->wait.condition && *task->wait.condition ? 0 : task->wait.until_ns;
}

static void task_free(struct client_task *task)
{
    LEAT_ASSERT(task->has_ended);
    task_unlink(task);
    free(task);
}

static struct leat_stack *stack_get(struct client_tasks *tasks)
{
    return tasks->spare_count > 0 ? tasks->spares[--tasks->spare_count]
                                  : leat_stack_new(STACK_BYTES);
}

int client_task_start(const struct client_task *from, struct client_task **ret_task)
{
    struct leat_client *client = from->client;
    struct client_task *task = malloc(sizeof(*task));
    struct leat_stack *stack = task ? stack_get(&client->tasks) : NULL;
    if (!stack) {
        free(task);
        return LEAT_ENOMEM;
    }
    *task = *from;
    task->argument = task->key != 0 ? task : task->argument;
    task->stack = stack;
    task->call_deadline_ns = UINT64_MAX;
    task->wait = (struct client_wait){.descriptor = -1};
    LEAT_ASSERT(!task->next && !*client->tasks.end);
    task->link = client->tasks.end;
    *task->link = task;
    client->tasks.end = &task->next;
    leat_stack_prepare(stack, task_enter, task);
    enum client_state state = client->state;
    if (!client->claimed || task->key != 0) /* an attempt appends nothing */
        task_resume(task);
    if (client->claimed || client->state != state)
        client_remind(client, 0);
    if (task->is_detached && task->has_ended)
        task_free(task);
    else if (ret_task)
        *ret_task = task;
    return LEAT_OK; /* NOLINT(clang-analyzer-unix.Malloc): it is in the client's list */
}

int client_task_take(struct client_task **task)
{
    if (!(*task)->has_ended)
        return LEAT_EPENDING;
    int rc = (*task)->rc;
    task_free(*task);
    *task = NULL;
    return rc;
}

int client_task_try(struct leat_client *client, struct client_task **task, int (*run)(void *),
                    void *argument)
{
    const struct client_task wanted = {
        .client = client, .run = run, .argument = argument, .deadline_ns = UINT64_MAX};
    int rc = *task ? LEAT_OK : client_task_start(&wanted, task);
    return rc == LEAT_OK && *task ? client_task_take(task) : rc;
}

/* A child after fork() shares the sockets with its parent, so it must not run the task. */
static void task_stop(struct client_task *task)
{
    if (task->has_ended)
        return;
    task->deadline_ns = 0;
    if (client_is_forked(task->client)) {
        task->rc = LEAT_EFORK;
        task_end(task);
        return;
    }
    task_resume(task);
    client_remind(task->client, 0); /* others may wait for what it held */
}

void client_task_drop(struct client_task **task)
{
    if (!*task)
        return;
    task_stop(*task);
    (void)client_task_take(task);
}

int client_task_attempt(struct leat_client *client, uint64_t key, int (*run)(void *task))
{
    const struct client_task wanted = {
        .client = client, .run = run, .key = key, .deadline_ns = UINT64_MAX};
    struct client_task *task = client->tasks.first;
    while (task && task->key != key)
        task = task->next;
    int rc = task ? LEAT_OK : client_task_start(&wanted, &task);
    if (rc == LEAT_OK && task)
        rc = client_task_take(&task);
    return rc == LEAT_EPENDING ? LEAT_EAGAIN : rc;
}

/* ---- all tasks ---- */

static bool task_is_due(const struct client_task *task, uint64_t now_ns)
{
    struct pollfd look = {.fd = task->wait.descriptor, .events = POLLIN};
    return task->wait.on_poll || task_due_ns(task) <= now_ns ||
           (look.fd >= 0 && poll(&look, 1, 0) > 0);
}

void client_tasks_run(struct leat_client *client, uint64_t now_ns)
{
    struct client_tasks *tasks = &client->tasks;
    for (struct client_task *task = tasks->first; task; task = tasks->cursor) {
        tasks->cursor = task->next;
        if (!task_is_due(task, now_ns) || (client->claimed && task->key == 0))
            continue;
        bool had_ended = task->has_ended;
        if (!had_ended)
            task_resume(task);
        bool is_told = task->key != 0 && (task->rc == LEAT_OK || task->rc == LEAT_EAGAIN);
        if (had_ended || (task->has_ended && (task->is_detached || is_told)))
            task_free(task);
    }
}

uint64_t client_tasks_due_ns(const struct leat_client *client)
{
    uint64_t due_ns = client->tasks.remind_ns;
    for (const struct client_task *task = client->tasks.first; task; task = task->next) {
        if (task_due_ns(task) < due_ns)
            due_ns = task_due_ns(task);
    }
    return due_ns;
}

bool client_tasks_use(const struct leat_client *client, const void *subject)
{
    for (const struct client_task *task = client->tasks.first; task; task = task->next) {
        if (task->subject == subject)
            return true;
    }
    return false;
}

void client_tasks_stop(struct leat_client *client, const void *subject)
{
    for (struct client_task *task = client->tasks.first; task;) {
        if (task->subject != subject || task == client->tasks.running) {
            task = task->next;
            continue;
        }
        task_stop(task);
        task = client->tasks.first;
    }
}

bool client_tasks_linger(const struct leat_client *client)
{
    for (const struct client_task *task = client->tasks.first; task; task = task->next) {
        if (task->is_detached)
            return true;
    }
    return false;
}

void client_tasks_free(struct leat_client *client)
{
    struct client_tasks *tasks = &client->tasks;
    for (struct client_task *task; (task = tasks->first);) {
        task_stop(task);
        task_unlink(task);
        LEAT_ASSERT(tasks->first != task);
        if (task->key != 0 || task->is_detached)
            free(task);
    }
    while (tasks->spare_count > 0)
        leat_stack_free(tasks->spares[--tasks->spare_count]);
}

/* ---- children ---- */

void client_child_add(struct leat_client *client, struct client_child *child,
                      void (*close)(struct client_child *child))
{
    *child = (struct client_child){client->tasks.children, &client->tasks.children, close};
    if (child->next)
        child->next->link = &child->next;
    client->tasks.children = child;
}

void client_child_remove(struct client_child *child)
{
    if (!child->link)
        return;
    LEAT_ASSERT(*child->link == child);
    *child->link = child->next;
    if (child->next)
        child->next->link = child->link;
    child->link = NULL;
}
