/* SPDX-License-Identifier: Apache-2.0
 *
 * Serves the askers on this node. A query waits in its link, behind one of three positions:
 *
 *   whole_pos   it has arrived
 *   asked_pos   a tail query has begun since (reads.c)
 *   ready_pos   the state has reached that tail, so the program may answer (SQ1)
 *
 * The askers take turns, and together get at most half of the time while commands wait (SQ2).
 * While a process that has served loads a state again, their queries wait, unless the asker is
 * impatient (SQ3).
 * Tests: tests/service_sim, tests/apps/service/test_service_queries.py.
 */
#include <assert.h>
#include <unistd.h>

#include "server/live.h"

#define SLICE_QUERIES SERVICE_LIMIT(256u, 4u)
#define TURN_NS       MILLISECOND /* after which the commands go on */
#define LOOK_NS       (10 * MILLISECOND)
#define NO_LEADER_NS  (5 * SECOND)
/* A tail query takes the nodes' time from the commands. So while there are commands, one that was
 * shared by PACED_QUERIES is followed by a pause. */
#define PACED_QUERIES 4u
#define PACE_NS       MILLISECOND

/* ---- askers ---- */

static void channel_end(struct leat_channel *channel, struct link *link, enum link_state state)
{
    atomic_store(&link->out.header->state, state);
    system_channel_wake(channel->descriptor); /* a forked child would prevent the hang-up */
    leat_channel_close(channel);
}

static void asker_remove(struct queries *queries, uint32_t place, enum link_state state)
{
    struct served_asker *asker = queries->items[place];
    assert(asker != queries->current);
    system_watch_remove(queries->watch, asker->channel.descriptor);
    channel_end(&asker->channel, &asker->link, state);
    link_release(&asker->link);
    free(asker);
    queries->items[place] = queries->items[--queries->count];
}

void queries_send_away(struct live *live)
{
    struct queries *queries = &live->queries;
    for (uint32_t i = queries->count; i-- > 0;) {
        if (atomic_load(&queries->items[i]->link.in.header->state) == LINK_IMPATIENT)
            asker_remove(queries, i, LINK_BUSY);
    }
}

void queries_hold(struct live *live)
{
    struct queries *queries = &live->queries;
    assert(!queries->current);
    queries_send_away(live);
    for (uint32_t i = 0; i < queries->count; i++) {
        struct served_asker *asker = queries->items[i];
        asker->asked_pos = asker->ready_pos = asker->link.received.head_pos;
    }
    queries->tail = TAIL_UNASKED;
    queries->wanted_ns = 0;
}

void queries_close(struct live *live)
{
    struct queries *queries = &live->queries;
    /* The last slice may have caused the stop. Without its answers, it would be sent on (SQ4). */
    if (queries->current && live->server.answers.error == LEAT_OK)
        (void)link_write(&queries->current->link);
    queries->current = NULL;
    while (queries->count > 0)
        asker_remove(queries, queries->count - 1,
                     live->server.error != LEAT_OK ? LINK_ENDED : LINK_NOT_SERVING);
    queries->tail = TAIL_UNASKED;
    queries->wanted_ns = 0;
}

void queries_release(struct live *live)
{
    struct queries *queries = &live->queries;
    while (queries->count > 0) { /* without a write, since this may be a forked child */
        struct served_asker *asker = queries->items[--queries->count];
        leat_channel_close(&asker->channel);
        link_release(&asker->link);
        free(asker);
    }
    if (queries->watch >= 0)
        close(queries->watch);
}

static bool will_answer(const struct live *live)
{
    return live->status.state == PROCESS_SERVING ||
           (live->has_served && live->status.state != PROCESS_FROZEN &&
            live->instructions.halt.kind == FAULT_NONE);
}

/* A user other than the node's leaves half of the places to the others. */
static enum link_state admission(const struct live *live, uint32_t user)
{
    const struct queries *queries = &live->queries;
    uint32_t own = 0;
    if (!live->server.has_queries)
        return LINK_NO_HANDLER;
    if (live->server.error != LEAT_OK)
        return LINK_ENDED;
    if (!will_answer(live))
        return LINK_NOT_SERVING;
    for (uint32_t i = 0; i < queries->count; i++)
        own += user != 0 && queries->items[i]->channel.user == user;
    return queries->count < ASKERS_MAX && own < ASKERS_MAX / 2 ? LINK_OPEN : LINK_FULL;
}

void queries_accept(struct live *live, struct leat_channel *channel)
{
    struct queries *queries = &live->queries;
    struct link link;
    if (channel->name[1] != LINK_FORMAT ||
        !link_init(&link, channel->memory, channel->bytes, true)) {
        leat_channel_close(channel);
        return;
    }
    enum link_state state = admission(live, channel->user);
    struct served_asker *asker = state == LINK_OPEN ? malloc(sizeof(*asker)) : NULL;
    if (!asker || !system_watch_add(queries->watch, channel->descriptor, asker)) {
        free(asker);
        channel_end(channel, &link, state == LINK_OPEN ? LINK_FULL : state);
        return;
    }
    *asker = (struct served_asker){
        .channel = *channel, .link = link, .accepted_ns = live->now_ns, .slice_limit = 1};
    assert(queries->count < ASKERS_MAX);
    queries->items[queries->count++] = asker;
    system_channel_wake(channel->descriptor);
}

/* Takes the result of link_read or link_write. */
static void asker_moved(struct served_asker *asker, int rc)
{
    if (rc > 0)
        system_channel_wake(asker->channel.descriptor);
    if (rc < 0)
        asker->ending = LINK_BROKEN;
}

bool queries_listen(struct live *live)
{
    struct queries *queries = &live->queries;
    void *rung[SYSTEM_WATCH_EVENTS];
    bool has_channels = false;
    if (!queries->has_rung && (queries->count == 0 || live->now_ns < queries->look_ns))
        return false;
    queries->has_rung = false;
    queries->look_ns = live->now_ns + LOOK_NS;
    for (unsigned i = system_watch_take(queries->watch, rung); i-- > 0;) {
        struct served_asker *asker = rung[i];
        has_channels |= !asker;
        if (asker && !system_channel_drain(asker->channel.descriptor))
            asker->ending = LINK_ENDED;
        if (asker)
            asker->is_armed = false;
    }
    return has_channels;
}

/* ---- the tail ---- */

static void reach_tail(struct live *live)
{
    struct queries *queries = &live->queries;
    if (queries->tail != TAIL_KNOWN || live->reading == READING_UNVERIFIED ||
        live->server.first.progress.offset < queries->tail_offset)
        return;
    for (uint32_t i = 0; i < queries->count; i++)
        queries->items[i]->ready_pos = queries->items[i]->asked_pos;
    queries->tail = TAIL_UNASKED;
}

void queries_step(struct live *live)
{
    struct queries *queries = &live->queries;
    if (!will_answer(live))
        queries_close(live);
    if (live->status.state != PROCESS_SERVING)
        queries_send_away(live);
    for (uint32_t i = queries->count; i-- > 0;) {
        struct served_asker *asker = queries->items[i];
        asker_moved(asker, link_write(&asker->link));
        asker_moved(asker, link_read(&asker->link));
        if (asker->channel.user != 0 && live->now_ns - asker->accepted_ns > LINK_LIFE_NS)
            asker->ending = LINK_EXPIRED;
        if (asker->ending != LINK_OPEN)
            asker_remove(queries, i, asker->ending);
    }
    reach_tail(live);
}

static bool asker_needs_tail(const struct served_asker *asker)
{
    return asker->ready_pos < asker->link.whole_pos;
}

static bool tail_may_begin(const struct live *live)
{
    return live->queries.tail == TAIL_UNASKED && live->now_ns >= live->queries.paced_ns &&
           live->status.state == PROCESS_SERVING;
}

bool queries_want_tail(struct live *live)
{
    struct queries *queries = &live->queries;
    if (!tail_may_begin(live))
        return false;
    for (uint32_t i = 0; i < queries->count; i++) {
        if (asker_needs_tail(queries->items[i])) {
            queries->wanted_ns = queries->wanted_ns != 0 ? queries->wanted_ns : live->now_ns;
            return true;
        }
    }
    queries->wanted_ns = 0;
    return false;
}

void queries_tail_began(struct live *live)
{
    struct queries *queries = &live->queries;
    uint64_t count = 0;
    for (uint32_t i = 0; i < queries->count; i++) {
        struct served_asker *asker = queries->items[i];
        assert(asker->asked_pos <= asker->link.whole_pos);
        count += asker->link.whole_count - asker->asked_count;
        asker->asked_count = asker->link.whole_count;
        asker->asked_pos = asker->link.whole_pos;
    }
    assert(queries->tail == TAIL_UNASKED);
    queries->tail = TAIL_ASKING;
    if (count >= PACED_QUERIES && live->now_ns - live->worked_ns < 2 * PACE_NS)
        queries->paced_ns = live->now_ns + PACE_NS;
}

void queries_tail_ended(struct live *live, uint64_t offset)
{
    struct queries *queries = &live->queries;
    if (queries->tail != TAIL_ASKING)
        return;
    queries->tail = TAIL_KNOWN;
    queries->tail_offset = offset;
    queries->wanted_ns = 0;
    reach_tail(live);
}

void queries_tail_failed(struct live *live, int error)
{
    struct queries *queries = &live->queries;
    if (queries->tail == TAIL_ASKING)
        queries->tail = TAIL_UNASKED;
    if (queries->wanted_ns == 0 || live->now_ns - queries->wanted_ns < NO_LEADER_NS)
        return;
    queries->wanted_ns = 0;
    if (error == LEAT_EDEADLINE) { /* SQ5: the node reaches the leader, and is catching up */
        queries_send_away(live);
        return;
    }
    for (uint32_t i = queries->count; i-- > 0;) {
        if (asker_needs_tail(queries->items[i]))
            asker_remove(queries, i, LINK_NO_LEADER);
    }
}

/* ---- turns ---- */

/* An asker that does not take its answers gets no more. */
static bool asker_is_ready(const struct served_asker *asker)
{
    return asker->link.received.head_pos < asker->ready_pos && asker->ending == LINK_OPEN &&
           queue_bytes(&asker->link.sending) < LINK_BACKLOG_BYTES;
}

static int give_slice(struct live *live, uint64_t now_ns, struct leat_input *input)
{
    struct queries *queries = &live->queries;
    for (uint32_t i = 0; i < queries->count; i++) {
        queries->place = queries->place + 1 < queries->count ? queries->place + 1 : 0;
        struct served_asker *asker = queries->items[queries->place];
        if (!asker_is_ready(asker))
            continue;
        assert(live->status.state == PROCESS_SERVING);
        queries->current = asker;
        queries->slice_ns = now_ns;
        answers_begin(&live->server,
                      (struct answers){.link = &asker->link,
                                       .end_pos = asker->ready_pos,
                                       .user = asker->channel.user,
                                       .count = asker->slice_limit},
                      input);
        return 1;
    }
    return 0;
}

int queries_begin_turn(struct live *live, struct leat_input *input)
{
    struct queries *queries = &live->queries;
    if (live->reading == READING_BEHIND && live->now_ns < queries->rested_ns) {
        live_wake_at(live, queries->rested_ns);
        return 0;
    }
    queries->turn_ns = live->now_ns;
    return give_slice(live, live->now_ns, input);
}

int queries_continue_turn(struct live *live, struct leat_input *input)
{
    struct queries *queries = &live->queries;
    struct served_asker *asker = queries->current;
    uint64_t now_ns = system_now_ns(), took_ns = now_ns - queries->slice_ns;
    uint64_t count = live->server.answers.index;
    queries->current = NULL;
    asker->slice_limit =
        (uint32_t)(took_ns > TURN_NS
                       ? greater(count * TURN_NS / took_ns, 1)
                       : lesser(greater(asker->slice_limit, 2 * count), SLICE_QUERIES));
    asker_moved(asker, live->server.answers.error);
    if (asker->ending == LINK_OPEN)
        asker_moved(asker, link_write(&asker->link));
    if (now_ns - queries->turn_ns < TURN_NS && give_slice(live, now_ns, input))
        return 1;
    queries->rested_ns = now_ns + (now_ns - queries->turn_ns);
    return 0;
}

/* New queries wake the process only if it could begin a tail query for them. */
bool queries_may_sleep(struct live *live)
{
    struct queries *queries = &live->queries;
    if (live->now_ns < queries->paced_ns)
        live_wake_at(live, queries->paced_ns);
    for (uint32_t i = 0; i < queries->count; i++) {
        struct served_asker *asker = queries->items[i];
        if (!tail_may_begin(live) && queue_bytes(&asker->link.sending) == 0)
            continue;
        if (!asker->is_armed)
            link_arm(&asker->link);
        asker->is_armed = true;
        if (link_has_work(&asker->link))
            return false;
    }
    return true;
}
