/* SPDX-License-Identifier: Apache-2.0
 *
 * Fibers that wait for conditions.
 */
#include "server/kafka.h"

struct wait {
    struct wait *prev, *next;
    struct queue queue;
    condition *holds;
    void *argument;
    int64_t deadline_ms;
    const bool *canceled;
};

struct kafka kafka;
static struct wait *waits;

static bool wait_is_over(const struct wait *wait)
{
    return kafka.is_stopping || kafka.now_ms >= wait->deadline_ms ||
           (wait->canceled && *wait->canceled);
}

bool wait_for(condition *holds, void *argument, int64_t deadline_ms, const bool *canceled)
{
    struct wait wait = {
        .holds = holds, .argument = argument, .deadline_ms = deadline_ms, .canceled = canceled};
    while (!holds(argument)) {
        if (wait_is_over(&wait))
            return false;
        DL_APPEND(waits, &wait);
        (void)queue_wait(&wait.queue, 0, FIBER_FOREVER);
        DL_DELETE(waits, &wait);
    }
    return true;
}

bool flag_is_set(void *flag)
{
    return *(bool *)flag;
}

void wait_ms(int64_t duration_ms, const bool *canceled)
{
    (void)wait_for(flag_is_set, &(bool){false}, kafka.now_ms + duration_ms, canceled);
}

struct call_wait {
    struct leat_call *call;
    struct leat_answer answer;
};

static bool call_has_ended(void *argument)
{
    struct call_wait *wait = argument;
    return leat_call_poll(wait->call, &wait->answer) != 0;
}

int wait_for_call(int (*function)(void *context), void *context)
{
    struct call_wait wait = {.answer = {.size = sizeof(wait.answer), .error = LEAT_ECLOSED}};
    int rc = leat_call_start(kafka.client, function, context, 3 * kafka_timeout_ns(), &wait.call);
    if (rc != LEAT_OK)
        return rc;
    (void)wait_for(call_has_ended, &wait, NEVER, NULL);
    leat_call_close(wait.call);
    return wait.answer.error;
}

int64_t waits_turn(void)
{
    int64_t due_ms = NEVER;
    struct wait *wait;
    DL_FOREACH (waits, wait) {
        if (wait_is_over(wait) || wait->holds(wait->argument))
            (void)queue_wake_first(&wait->queue);
        else
            due_ms = MIN(due_ms, wait->deadline_ms);
    }
    (void)fibers_run();
    return due_ms;
}

void fiber_spawn(void (*main)(void *argument), void *argument)
{
    if (!fiber_start(main, argument))
        gateway_fail("out of memory for a fiber");
}
