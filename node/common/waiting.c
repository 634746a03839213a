/* SPDX-License-Identifier: Apache-2.0
 *
 * See waiting.h.
 */
#include <stdarg.h>
#include <stdio.h>

#include "base/assert.h"
#include "commands.h"
#include "env.h"

int command_explain(struct node_command *command, int result, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(command->text, command->text_bytes, format, arguments);
    va_end(arguments);
    return result;
}

int wait_begin(struct node_wait *wait, const struct wait_row *row, struct node_env *env,
               void *owner, struct node_command *command)
{
    struct wait_queue *queue = &env->waits[row->kind];
    uint32_t own = 0, place = 0, uid = command->user ? command->uid : NODE_ADMIN_OPERATOR;
    WAITS_EACH (other, env, row->kind)
        own += other->command->uid == uid;
    if (!node_may_take_place(uid, own, row->places - queue->count))
        return LEAT_EAGAIN;
    struct node_wait **link = &queue->first;
    for (; *link && (*link)->place == place; place++)
        link = &(*link)->next;
    LEAT_ASSERT(place < row->places && *link != wait);
    if (queue->request == 0)
        queue->request = worker_first_request(env);
    *wait = (struct node_wait){*link, row, env, owner, command, place, .request = ++queue->request};
    wait->deadline_ns = row->deadline_ns != 0 ? env->now_ns + row->deadline_ns : UINT64_MAX;
    *link = wait;
    queue->count++;
    return NODE_COMMAND_LATER;
}

void wait_end(struct node_wait *wait, int result)
{
    if (result == NODE_COMMAND_LATER)
        return;
    struct wait_queue *queue = &wait->env->waits[wait->row->kind];
    struct node_wait **link = &queue->first;
    while (*link && *link != wait)
        link = &(*link)->next;
    LEAT_ASSERT(*link && queue->count > 0);
    *link = wait->next;
    queue->count--;
    if (wait->row->end)
        wait->row->end(wait, result);
    else
        command_end(wait->command, result);
}

bool wait_is_due(struct node_wait *wait)
{
    if (wait->asked_ns != 0 && wait->env->now_ns - wait->asked_ns < wait->row->retry_ns)
        return false;
    wait->asked_ns = wait->env->now_ns;
    return true;
}

__attribute__((noinline)) unsigned waits_tick(struct node_env *env, enum wait_kind kind)
{
    WAITS_EACH (wait, env, kind) {
        const struct wait_row *row = wait->row;
        int reason = env->is_expelled                  ? LEAT_EREMOVED
                     : env->closing                    ? LEAT_ECLOSED
                     : env->now_ns > wait->deadline_ns ? LEAT_EDEADLINE
                                                       : LEAT_OK;
        int result = reason == LEAT_OK ? row->ask(wait)
                     : row->give_up    ? row->give_up(wait, reason)
                                       : reason;
        LEAT_ASSERT(reason == LEAT_OK || result != NODE_COMMAND_LATER);
        wait_end(wait, result);
        if (result != NODE_COMMAND_LATER && row->end)
            return 1;
    }
    return 0;
}
