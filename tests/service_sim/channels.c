/* SPDX-License-Identifier: Apache-2.0
 *
 * A model of leat/channel.h, and of what service/store/system.h does with a channel's descriptor.
 */
#include <stdlib.h>

#include "cluster.h"
#include "leat/channel.h"
#include "protocol/ring.h"

#define QUEUED_MAX 4u

struct listener {
    struct listener *next;
    struct node *node;
    struct program *program;
    int descriptor;
    bool is_lost; /* its node has been down */
    unsigned count;
    struct leat_channel queued[QUEUED_MAX];
};

static struct listener *listeners;

int leat_channel_listen(const char *socket, uint32_t log, uint64_t timeout_ns)
{
    (void)log, (void)timeout_ns;
    if (!node_is_up(node_of(socket)))
        return LEAT_ENONODE;
    struct listener *listener = malloc(sizeof(*listener));
    *listener = (struct listener){.next = listeners,
                                  .node = node_of(socket),
                                  .program = world_program(),
                                  .descriptor = world_event()};
    listeners = listener;
    return listener->descriptor;
}

int leat_channel_accept(int descriptor, struct leat_channel *channel)
{
    struct listener *listener = listeners;
    while (listener->descriptor != descriptor)
        listener = listener->next;
    if (listener->count == 0) {
        world_clear(descriptor);
        listener->is_lost |= !node_is_up(listener->node);
        return listener->is_lost ? LEAT_ECLOSED : 0;
    }
    *channel = listener->queued[--listener->count];
    return 1;
}

int leat_channel_connect(const char *socket, uint32_t log, uint64_t timeout_ns,
                         struct leat_channel *channel)
{
    struct listener *chosen = NULL;
    unsigned count = 0;
    (void)log, (void)timeout_ns;
    world_step();
    if (!node_is_up(node_of(socket)))
        return LEAT_ENONODE;
    for (struct listener *listener = listeners; listener; listener = listener->next) {
        if (listener->node == node_of(socket) && !listener->program->is_dead &&
            !listener->is_lost && listener->count < QUEUED_MAX && one_in(++count))
            chosen = listener;
    }
    if (!chosen)
        return LEAT_ENOTFOUND;
    channel->user = world_program()->user;
    channel->memory = calloc(1, channel->bytes);
    channel->descriptor = world_pair(chosen->program);
    cluster.last_channel = chosen->queued[chosen->count] = *channel;
    if (cluster.lacks_shared_rings && channel->name[0] == RING_SHARED)
        chosen->queued[chosen->count].name[0]--; /* it takes the name for a session that is gone */
    chosen->queued[chosen->count++].descriptor = world_peer(channel->descriptor);
    system_signal(chosen->descriptor);
    world_step();
    return LEAT_OK;
}

void leat_channel_close(struct leat_channel *channel)
{
    if (channel->memory)
        world_hang_up(channel->descriptor);
    channel->memory = NULL;
}

void system_channel_wake(int channel)
{
    system_signal(world_peer(channel));
    world_step();
}

bool system_channel_drain(int channel)
{
    world_clear(channel);
    return !system_channel_has_hung_up(channel);
}
