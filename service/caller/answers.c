/* SPDX-License-Identifier: Apache-2.0
 *
 * Waits for the answers to a caller's queries, and copies them to the inbox. See query.c.
 */
#include "caller/caller_private.h"

#define LOOK_NS (16 * MILLISECOND) /* for the process's death, without a sleep */

void queries_disconnect(struct caller_queries *queries)
{
    asker_close(queries->asker);
    queries->asker = NULL;
    queries->has_rung = false;
}

void queries_end(struct leat_caller *caller, int error, const char *why)
{
    while (queries_are_waiting(caller))
        query_end(caller, error, (struct span){why, strlen(why)});
    queries_disconnect(&caller->queries);
}

void queries_pump(struct leat_caller *caller, uint64_t now_ns)
{
    static const char late[] = "no answer came in time: see 'leat service info'";
    struct caller_queries *queries = &caller->queries;
    struct asker_answer answer;
    bool looks = queries->has_rung || (!caller->is_sleeping && now_ns >= queries->look_ns);
    if (looks)
        queries->look_ns = now_ns + LOOK_NS;
    queries->has_rung = false;
    asker_step(queries->asker, looks);
    while (asker_take(queries->asker, &answer)) {
        if (answer.id > queries->ended)
            query_end(caller, answer.error, answer.data);
    }
    while (queries_deadline_ns(caller) < now_ns)
        query_end(caller, LEAT_EDEADLINE, (struct span){late, sizeof(late) - 1});
    /* If only late answers are left, the next query may find a better process. */
    if (asker_error(queries->asker) != LEAT_OK ||
        (!queries_are_waiting(caller) && asker_waiting(queries->asker) > 0))
        queries_disconnect(queries);
}
