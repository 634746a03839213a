/* SPDX-License-Identifier: Apache-2.0
 *
 * See extension.h.
 */
#include <poll.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include "base/assert.h"
#include "client_private.h"

#define EXTENSION_REVIEW_NS (3000 * CLIENT_MS)
#define EXTENSION_RETRY_NS  (100 * CLIENT_MS)

/* It never suspends a task, because another one could then append in the middle of a step. */
static int reply_await(const struct leat_client *client, unsigned kind,
                       struct client_reply *ret_reply)
{
    uint64_t deadline_ns = client_now_ns() + CLIENT_REQUEST_NS;
    struct pollfd wait = {.fd = client->socket, .events = POLLIN};
    int rc;
    while ((rc = client_receive(client->socket, kind, ret_reply, NULL)) == LEAT_EAGAIN &&
           client_now_ns() < deadline_ns)
        (void)poll(&wait, 1, (int)(CLIENT_LOOK_NS / CLIENT_MS));
    return rc;
}

/* LEAT_ECLOSED: no answer came, so the socket is of no further use. */
static int step_take(struct leat_client *client, enum leat_extension_step step,
                     struct client_reply *ret_reply)
{
    struct client_tasks *tasks = &client->tasks;
    struct leat_control_request request = client_request(LEAT_CONTROL_EXTENSION, 0);
    request.position = step;
    if (client->state == CLIENT_UP && tasks->owed_kind != 0 &&
        tasks->owed_attach_count == client->attach_count) { /* a stopped task has left a reply */
        if (reply_await(client, tasks->owed_kind, ret_reply) != LEAT_OK)
            return LEAT_ECLOSED;
        client_reply_close(ret_reply);
        tasks->owed_kind = 0;
    }
    if (client_send(client->socket, &request) != LEAT_OK ||
        reply_await(client, request.kind, ret_reply) != LEAT_OK)
        return LEAT_ECLOSED;
    int rc = ret_reply->head.error;
    return rc == LEAT_OK || rc == LEAT_EAGAIN || rc == LEAT_ESYSTEM ? rc : LEAT_ENOMEM;
}

static size_t extension_bytes(const struct leat_client *client)
{
    return client->ring_bytes - LEAT_RING_RESIDENT_BYTES;
}

static int extension_map(const struct leat_client *client, struct client_rings *rings,
                         int descriptor)
{
    struct stat status;
    uint8_t *at = rings->records + LEAT_RING_RESIDENT_BYTES;
    if (fstat(descriptor, &status) != 0 || (size_t)status.st_size != extension_bytes(client))
        return LEAT_ESYSTEM;
    return mmap(at, extension_bytes(client), PROT_READ | PROT_WRITE,
                MAP_SHARED | MAP_FIXED | MAP_POPULATE, descriptor, 0) == at
               ? LEAT_OK
               : LEAT_ENOMEM;
}

/* The addresses stay the ring's. If the mapping stays too, its pages are only unused. */
static int extension_release(struct leat_client *client, struct client_rings *rings)
{
    struct client_reply reply;
    /* NOLINTNEXTLINE(bugprone-unused-return-value): the old pages then stay */
    (void)mmap(rings->records + LEAT_RING_RESIDENT_BYTES, extension_bytes(client), PROT_NONE,
               MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED, -1, 0);
    rings->extension.state = EXTENSION_NONE;
    rings->extension.due_ns = UINT64_MAX;
    return step_take(client, LEAT_EXTENSION_RELEASE, &reply);
}

static int extension_obtain(struct leat_client *client, struct client_rings *rings)
{
    struct client_reply reply;
    int rc = step_take(client, LEAT_EXTENSION_CREATE, &reply);
    if (rc != LEAT_OK)
        return rc;
    rc = extension_map(client, rings, reply.descriptors[0]);
    client_reply_close(&reply);
    if (rc == LEAT_OK)
        rc = step_take(client, LEAT_EXTENSION_USE, &reply);
    if (rc != LEAT_OK && rc != LEAT_ECLOSED && extension_release(client, rings) == LEAT_ECLOSED)
        return LEAT_ECLOSED;
    return rc;
}

static void extension_use(const struct leat_client *client, struct client_rings *rings)
{
    rings->extension = (struct client_extension){.wrap_bytes = client->ring_bytes,
                                                 .state = EXTENSION_USED,
                                                 .due_ns = client_now_ns() + EXTENSION_REVIEW_NS,
                                                 .seen_pos = rings->tail};
}

int client_extend(struct leat_client *client)
{
    struct client_extension *extension = &client->rings.extension;
    LEAT_ASSERT(extension->wrap_bytes < client->ring_bytes);
    if (extension->state == EXTENSION_NONE) {
        if (client->state != CLIENT_UP || !client->tasks.socket_is_free)
            return LEAT_EAGAIN;
        if (client_now_ns() < extension->retry_ns)
            return extension->error;
        int rc = extension_obtain(client, &client->rings);
        if (rc == LEAT_ECLOSED) {
            client_hang_up(client, rc, client_now_ns());
            rc = LEAT_EAGAIN;
        }
        if (rc != LEAT_OK) {
            extension->error = rc;
            extension->retry_ns = client_now_ns() + EXTENSION_RETRY_NS;
            return rc;
        }
    }
    extension_use(client, &client->rings);
    return LEAT_OK;
}

int client_extend_fresh(struct leat_client *client)
{
    LEAT_ASSERT(client->state == CLIENT_MAPPED);
    if (client->first == client->next ||
        client->fresh.extension.wrap_bytes >= client->rings.extension.wrap_bytes)
        return LEAT_OK;
    int rc = extension_obtain(client, &client->fresh);
    if (rc == LEAT_OK)
        extension_use(client, &client->fresh);
    return rc;
}

void client_ring_skip(struct leat_client *client)
{
    struct client_rings *rings = &client->rings;
    uint64_t at = rings->tail & (client->ring_bytes - 1), room = client->ring_bytes - at;
    struct leat_ring_record skip = {
        .kind = LEAT_RING_SKIP,
        .payload_bytes = (uint32_t)(room - sizeof(skip)),
    };
    memcpy(rings->records + at, &skip, sizeof(skip));
    client_ring_publish(rings, rings->tail + room, false);
}

void client_extension_review(struct leat_client *client, uint64_t now_ns)
{
    struct client_rings *rings = &client->rings;
    struct client_extension *extension = &rings->extension;
    LEAT_ASSERT(client->state == CLIENT_UP && extension->state != EXTENSION_NONE);
    if (client_is_forked(client))
        return;
    rings->head = client_load(&rings->answers->head.value);
    if (extension->state == EXTENSION_USED) {
        bool is_needed = client->claimed || rings->head != rings->tail ||
                         rings->tail - extension->seen_pos > EXTENSION_WRAP_BYTES;
        if (!is_needed && (rings->tail & (client->ring_bytes - 1)) > EXTENSION_WRAP_BYTES)
            client_ring_skip(client);
        extension->seen_pos = rings->tail;
        if (is_needed) {
            extension->due_ns = now_ns + EXTENSION_REVIEW_NS;
            return;
        }
        extension->state = EXTENSION_LEAVING;
        extension->wrap_bytes = EXTENSION_WRAP_BYTES;
    }
    extension->due_ns = now_ns + CLIENT_LOOK_NS;
    if (rings->head >= extension->seen_pos && client->tasks.socket_is_free &&
        extension_release(client, rings) == LEAT_ECLOSED)
        client_hang_up(client, LEAT_ECLOSED, now_ns);
}
