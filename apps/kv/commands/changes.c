/* SPDX-License-Identifier: Apache-2.0
 *
 * LEAT.WATCH: the changes of keys with a prefix after a revision. Revisions are the same on all
 * gateways, so a client can resume on any of them.
 */
#include <inttypes.h>
#include <string.h>

#include "commands/commands.h"

#define EVENTS_COUNT 1000
#define EVENTS_BYTES (4u << 20) /* after which a reply takes no further event */

void run_revision(struct call *call)
{
    reply_integer(call->reply, (int64_t)call->store->head.revision);
}

static bool options_parse(struct call *call, int64_t *count, int64_t *wait_ms)
{
    for (unsigned i = 2; i < call->count; i += 2) {
        int64_t *number = text_is(call->arguments[i], "count")  ? count
                          : text_is(call->arguments[i], "wait") ? wait_ms
                                                                : NULL;
        if (!number || i + 1 == call->count || !text_to_integer(call->arguments[i + 1], number) ||
            *number < (number == count)) {
            reply_error(call->reply, ERROR_SYNTAX);
            return false;
        }
    }
    return true;
}

static bool start_parse(struct call *call, uint64_t *ret_revision)
{
    uint64_t newest = call->store->head.revision;
    int64_t revision = (int64_t)newest;
    if (call->resume_from != 0)
        revision = (int64_t)call->resume_from - 1;
    else if (!text_is(call->arguments[1], "$") &&
             !call_integer(call, call->arguments[1], &revision))
        return false;
    *ret_revision = (uint64_t)revision;
    if (*ret_revision > newest)
        reply_error(call->reply, "ERR revision %" PRId64 " does not exist; the newest is %" PRIu64,
                    revision, newest);
    else if (*ret_revision < history_floor())
        reply_error(call->reply,
                    "TRIMMED this gateway keeps the changes after revision %" PRIu64
                    "; read the keys again",
                    history_floor());
    else if (history_has_skipped(*ret_revision))
        reply_error(call->reply, "TRIMMED revision %" PRId64 " was lost; read the keys again",
                    revision);
    else
        return true;
    return false;
}

static bool event_matches(const struct call *call, const struct event *event)
{
    struct text prefix = call->arguments[0];
    return event->space == call_space(call) && event->key.length >= prefix.length &&
           memcmp(event->key.bytes, prefix.bytes, prefix.length) == 0;
}

static void event_reply(struct reply *reply, const struct event *event)
{
    static const char *const names[] = {"set", "del", "expired", "evicted", "hset", "sadd", "zadd"};
    reply_array(reply, 4);
    reply_integer(reply, (int64_t)event->revision);
    reply_string(reply, names[event->change]);
    reply_bulk(reply, event->key);
    if (event->change == CHANGE_SET)
        reply_bulk(reply, event->value);
    else
        reply_null(reply);
}

/* LEAT.WATCH prefix revision [COUNT n] [WAIT ms] */
void run_changes(struct call *call)
{
    int64_t count_max = EVENTS_COUNT, wait_ms = 0, count = 0;
    uint64_t revision, bytes = 0;
    struct event event;
    if (!options_parse(call, &count_max, &wait_ms) || !start_parse(call, &revision))
        return;
    uint64_t begin = history_seek(revision), end = begin;
    revision = call->store->head.revision;
    while (history_get(end, &event)) {
        end++;
        if (!event_matches(call, &event))
            continue;
        bytes += entry_cost(event.key.length, event.value.length);
        if (++count == count_max || bytes >= EVENTS_BYTES) {
            revision = event.revision;
            break;
        }
    }
    store_breathe(call->store, 2 * (end - begin));
    reply_array(call->reply, 2);
    reply_integer(call->reply, (int64_t)revision);
    reply_array(call->reply, (size_t)count);
    for (uint64_t i = begin; count > 0 && i < end && history_get(i, &event); i++) {
        if (event_matches(call, &event))
            event_reply(call->reply, &event);
    }
    call->resume_from = revision + 1;
    call->wait_ms = count == 0 ? (uint64_t)wait_ms : 0;
}
