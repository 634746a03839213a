/* SPDX-License-Identifier: Apache-2.0
 *
 * See leat/channel.h. Each request has a connection of its own, which ends with the reply.
 * Tests: tests/apps/test_service_channels.py.
 */
#include "leat/channel.h"

#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "admin/logs_private.h"

_Static_assert(sizeof(((struct client_reply *)0)->brief) > sizeof(struct leat_uuid), "for a name");

static int ask(const char *socket, const struct leat_control_request *request, uint64_t timeout_ns,
               struct client_reply *reply)
{
    int rc = client_ask_with_retries(socket, request, timeout_ns, reply);
    if (rc == LEAT_EAGAIN || rc == LEAT_ECLOSED)
        return LEAT_EDEADLINE;
    if (rc == LEAT_EINVAL) /* the node does not know the request */
        return LEAT_EVERSION;
    return rc == LEAT_EQUOTA ? LEAT_EAGAIN : rc;
}

/* Takes the reply's descriptors over. */
static int channel_map(struct client_reply *reply, struct leat_channel *channel)
{
    const struct leat_control_reply *head = &reply->head;
    if (head->descriptor_count != 2 || head->text_bytes != sizeof(channel->name) ||
        head->position > LEAT_CHANNEL_BYTES) {
        client_reply_close(reply);
        return LEAT_EPROTO;
    }
    void *memory =
        mmap(NULL, head->position, PROT_READ | PROT_WRITE, MAP_SHARED, reply->descriptors[0], 0);
    if (memory == MAP_FAILED) {
        client_reply_close(reply);
        return LEAT_ENOMEM;
    }
    close(reply->descriptors[0]);
    *channel = (struct leat_channel){.size = channel->size,
                                     .user = (uint32_t)head->offset,
                                     .bytes = head->position,
                                     .memory = memory,
                                     .descriptor = reply->descriptors[1]};
    memcpy(channel->name, reply->brief, sizeof(channel->name));
    return LEAT_OK;
}

int leat_channel_listen(const char *socket, uint32_t log, uint64_t timeout_ns)
{
    const struct leat_control_request request = client_request(LEAT_CONTROL_LISTEN, log);
    struct client_reply reply;
    int rc = ask(socket, &request, timeout_ns, &reply);
    if (rc != LEAT_OK)
        return rc;
    if (reply.head.descriptor_count == 1)
        return reply.descriptors[0];
    client_reply_close(&reply);
    return LEAT_EPROTO;
}

int leat_channel_accept(int listener, struct leat_channel *channel)
{
    struct client_reply reply;
    if (!channel || channel->size < sizeof(*channel))
        return LEAT_EINVAL;
    for (;;) {
        int rc = client_receive(listener, LEAT_CONTROL_CONNECT, &reply, NULL);
        if (rc == LEAT_OK)
            rc = channel_map(&reply, channel);
        if (rc != LEAT_ESYSTEM && rc != LEAT_ENOMEM) /* those end only that channel */
            return rc == LEAT_OK ? 1 : rc == LEAT_EAGAIN ? 0 : rc;
    }
}

int leat_channel_connect(const char *socket, uint32_t log, uint64_t timeout_ns,
                         struct leat_channel *channel)
{
    struct leat_control_request request = client_request(LEAT_CONTROL_CONNECT, log);
    struct client_reply reply;
    if (!channel || channel->size < sizeof(*channel) || channel->bytes == 0 ||
        channel->bytes > LEAT_CHANNEL_BYTES)
        return LEAT_EINVAL;
    memcpy(&request.client, channel->name, sizeof(channel->name));
    request.ring_bytes = channel->bytes;
    int rc = ask(socket, &request, timeout_ns, &reply);
    return rc == LEAT_OK ? channel_map(&reply, channel) : rc;
}

void leat_channel_close(struct leat_channel *channel)
{
    if (!channel || !channel->memory)
        return;
    munmap(channel->memory, channel->bytes);
    close(channel->descriptor);
    channel->memory = NULL;
    channel->descriptor = -1;
}
