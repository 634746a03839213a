/* SPDX-License-Identifier: Apache-2.0
 *
 * Subscriptions, which are local to a gateway. A message travels through the log, so subscribers on
 * all gateways get the same messages in the same order. A subscriber that would miss one is closed.
 */
#define entry hsearch_entry /* <search.h> has a struct of that name too */
#include <search.h>
#undef entry
#include <stdlib.h>
#include <string.h>

#include "server/kv.h"

#define SUBSCRIPTIONS_MAX 65536u /* of a connection */
#define PATTERNS_MAX      1024u  /* of a gateway; each message is compared with all */
#define UNSENT_BYTES_MAX  (32u << 20)

/* A channel or a pattern with at least one subscriber. */
struct channel {
    struct text name;
    bool is_pattern;
    struct channel *next, **link; /* among those of its kind */
    struct subscription *subscriptions;
    uint8_t bytes[];
};

struct subscription {
    struct channel *channel;
    struct session *session;
    struct subscription *next, **link;         /* of the channel */
    struct subscription *next_own, **own_link; /* of the session */
};

static void *tree;
static struct channel *lists[2]; /* by is_pattern */
static uint64_t counts[2];

uint64_t channels_count(bool of_patterns)
{
    return counts[of_patterns];
}

static int channel_compare(const void *one, const void *other)
{
    const struct channel *left = one, *right = other;
    if (left->is_pattern != right->is_pattern)
        return left->is_pattern ? 1 : -1;
    if (left->name.length != right->name.length)
        return left->name.length > right->name.length ? 1 : -1;
    return memcmp(left->name.bytes, right->name.bytes, left->name.length);
}

static struct channel *channel_find(struct text name, bool is_pattern)
{
    void **found =
        tfind(&(struct channel){.name = name, .is_pattern = is_pattern}, &tree, channel_compare);
    return found ? *found : NULL;
}

/* NULL: no memory. */
static struct channel *channel_open(struct text name, bool is_pattern)
{
    struct channel *channel = malloc(sizeof(*channel) + name.length);
    if (!channel)
        return NULL;
    *channel = (struct channel){
        {channel->bytes, name.length}, is_pattern, lists[is_pattern], &lists[is_pattern], NULL};
    memcpy(channel->bytes, name.bytes, name.length);
    if (!tsearch(channel, &tree, channel_compare)) {
        free(channel);
        return NULL;
    }
    if (channel->next)
        channel->next->link = &channel->next;
    lists[is_pattern] = channel;
    counts[is_pattern]++;
    return channel;
}

static void channel_close(struct channel *channel)
{
    (void)tdelete(channel, &tree, channel_compare);
    *channel->link = channel->next;
    if (channel->next)
        channel->next->link = channel->link;
    counts[channel->is_pattern]--;
    free(channel);
}

/* ---- subscriptions ---- */

static size_t subscription_bytes(const struct channel *channel)
{
    return sizeof(struct subscription) + sizeof(*channel) + channel->name.length;
}

static struct subscription *subscription_find(const struct channel *channel,
                                              const struct session *session)
{
    struct subscription *subscription = channel ? channel->subscriptions : NULL;
    while (subscription && subscription->session != session)
        subscription = subscription->next;
    return subscription;
}

/* False: a limit is reached. */
static bool subscription_add(struct session *session, struct text name, bool is_pattern)
{
    struct channel *channel = channel_find(name, is_pattern);
    if (subscription_find(channel, session))
        return true;
    if (name.length > (is_pattern ? PATTERN_BYTES : CHANNEL_BYTES) ||
        session->subscription_count == SUBSCRIPTIONS_MAX ||
        (!channel && is_pattern && counts[true] == PATTERNS_MAX))
        return false;
    struct subscription *added = malloc(sizeof(*added));
    if (!added || (!channel && !(channel = channel_open(name, is_pattern)))) {
        free(added);
        return false;
    }
    *added = (struct subscription){channel,
                                   session,
                                   channel->subscriptions,
                                   &channel->subscriptions,
                                   session->subscriptions,
                                   &session->subscriptions};
    if (added->next)
        added->next->link = &added->next;
    if (added->next_own)
        added->next_own->own_link = &added->next_own;
    channel->subscriptions = session->subscriptions = added;
    session->subscription_count++;
    session->subscription_bytes += subscription_bytes(channel);
    gateway_follow(1);
    return true;
}

static void subscription_remove(struct subscription *removed)
{
    struct channel *channel = removed->channel;
    *removed->link = removed->next;
    if (removed->next)
        removed->next->link = removed->link;
    *removed->own_link = removed->next_own;
    if (removed->next_own)
        removed->next_own->own_link = removed->own_link;
    removed->session->subscription_count--;
    removed->session->subscription_bytes -= subscription_bytes(channel);
    free(removed);
    if (!channel->subscriptions)
        channel_close(channel);
    gateway_follow(-1);
}

void channels_leave(struct session *session)
{
    for (struct subscription *each = session->subscriptions, *next; each; each = next) {
        next = each->next_own;
        subscription_remove(each);
    }
}

/* ---- commands ---- */

/* `name` may be NULL. Each is sent at once, because all together may exceed a reply. */
static void change_send(const struct local_call *call, const struct text *name, unsigned count)
{
    reply_push(call->reply, 3);
    reply_string(call->reply, call->name);
    if (name)
        reply_bulk(call->reply, *name);
    else
        reply_null(call->reply);
    reply_integer(call->reply, count);
    session_send(call->session);
}

/* Also PSUBSCRIBE. */
void serve_subscribe(const struct local_call *call)
{
    for (unsigned i = 0; i < call->count; i++) {
        if (subscription_add(call->session, call->arguments[i], call->name[0] == 'p'))
            change_send(call, &call->arguments[i], call->session->subscription_count);
        else
            reply_error(call->reply,
                        "ERR the limits are %u bytes for a channel, %u for a pattern, %u "
                        "subscriptions for a "
                        "connection and %u patterns for a gateway",
                        CHANNEL_BYTES, PATTERN_BYTES, SUBSCRIPTIONS_MAX, PATTERNS_MAX);
    }
}

/* Also PUNSUBSCRIBE. Without names, it ends all subscriptions of its kind. */
void serve_unsubscribe(const struct local_call *call)
{
    struct session *session = call->session;
    bool is_pattern = call->name[0] == 'p';
    unsigned former_count = session->subscription_count;
    for (unsigned i = 0; i < call->count; i++) {
        struct subscription *found =
            subscription_find(channel_find(call->arguments[i], is_pattern), session);
        if (found)
            subscription_remove(found);
        change_send(call, &call->arguments[i], session->subscription_count);
    }
    if (call->count > 0)
        return;
    for (struct subscription *each = session->subscriptions, *next; each; each = next) {
        next = each->next_own;
        if (each->channel->is_pattern != is_pattern)
            continue;
        change_send(call, &each->channel->name, session->subscription_count - 1);
        subscription_remove(each);
    }
    if (session->subscription_count == former_count)
        change_send(call, NULL, former_count);
}

static void channels_list(struct reply *reply, struct text pattern)
{
    size_t count = 0;
    for (const struct channel *channel = lists[false]; channel; channel = channel->next) {
        if (text_matches(pattern, channel->name)) {
            reply_bulk(reply, channel->name);
            count++;
        }
    }
    reply_array_at(reply, 0, count);
}

void serve_pubsub(const struct local_call *call)
{
    struct text verb = call->arguments[0],
                pattern = call->count > 1 ? call->arguments[1] : text_of("*");
    if (text_is(verb, "channels") && call->count <= 2 && pattern.length <= PATTERN_BYTES) {
        channels_list(call->reply, pattern);
    } else if (text_is(verb, "numpat") && call->count == 1) {
        reply_integer(call->reply, (int64_t)counts[true]);
    } else if (text_is(verb, "numsub")) {
        reply_array(call->reply, 2 * (size_t)(call->count - 1));
        for (unsigned i = 1; i < call->count; i++) {
            const struct channel *channel = channel_find(call->arguments[i], false);
            int64_t count = 0;
            for (const struct subscription *each = channel ? channel->subscriptions : NULL; each;
                 each = each->next)
                count++;
            reply_bulk(call->reply, call->arguments[i]);
            reply_integer(call->reply, count);
        }
    } else {
        reply_error(call->reply,
                    "ERR expected PUBSUB CHANNELS [pattern], NUMSUB [channel...] or NUMPAT");
    }
}

/* ---- messages ---- */

static int64_t channel_deliver(const struct channel *channel, struct text name, struct text message)
{
    static struct reply reply;
    int64_t count = 0;
    for (const struct subscription *each = channel->subscriptions; each; each = each->next) {
        struct gateway_connection *connection = each->session->connection;
        reply.buffer.length = 0;
        reply.is_too_long = false;
        reply.is_resp3 = each->session->is_resp3;
        reply_push(&reply, 3 + channel->is_pattern);
        reply_string(&reply, channel->is_pattern ? "pmessage" : "message");
        if (channel->is_pattern)
            reply_bulk(&reply, channel->name);
        reply_bulk(&reply, name);
        reply_bulk(&reply, message);
        if (reply.buffer.has_failed || reply.is_too_long ||
            !session_has_right(each->session, READS)) {
            gateway_close(connection);
        } else if (gateway_unsent_bytes(connection) > UNSENT_BYTES_MAX) {
            gateway_overflow(connection, "it has 32 MiB of messages to read");
        } else {
            gateway_write(connection, reply.buffer.bytes, reply.buffer.length);
            count++;
        }
    }
    if (reply.buffer.has_failed)
        gateway_buffer_release(&reply.buffer);
    return count;
}

int64_t channels_publish(struct text name, struct text message)
{
    const struct channel *channel = channel_find(name, false);
    int64_t count = channel ? channel_deliver(channel, name, message) : 0;
    /* As in Redis, no pattern matches the empty channel. */
    for (channel = lists[true]; channel && name.length > 0; channel = channel->next)
        count += text_matches(channel->name, name) ? channel_deliver(channel, name, message) : 0;
    store_breathe(kv.store, counts[true] * (1 + name.length) +
                                (uint64_t)count * (32 + message.length / sizeof(uint64_t)));
    return count;
}

void channels_interrupt(void)
{
    for (struct session *session = kv.sessions; session; session = session->next) {
        if (session->subscription_count > 0)
            gateway_close(session->connection);
    }
}
