/* SPDX-License-Identifier: Apache-2.0
 *
 * Gives followers the durable frames of this node's replicas (SB12). Each session has a client.
 */
#include <stdlib.h>
#include <unistd.h>

#include "client/cut.h"
#include "leat/admin.h"
#include "standby/server.h"

#define PATIENCE_NS (2 * STANDBY_SECOND_NS) /* without progress in any log of a READ */
#define USES_MAX    4096u                   /* a client maps each log that it has used */

struct node_session {
    struct standby_session *session;
    struct leat_client *client;
    struct leat_reader *reader;
    unsigned uses;
    uint64_t until_ns;
    uint64_t version; /* of the catalogue that `replicas` is from */
    uint32_t replica_count;
    uint32_t replicas[LEAT_LOGS_MAX]; /* this node's, by rising log id */
};

static int replicas_refresh(struct node_session *own)
{
    uint64_t version = 0;
    size_t count = 0;
    int rc = leat_logs_version(standby_cuts.socket, &version, NULL);
    if (rc != LEAT_OK || (version != 0 && version == own->version))
        return rc;
    struct leat_placement *all = calloc(LEAT_LOGS_MAX, sizeof(*all));
    if (!all)
        return LEAT_ENOMEM;
    all->size = sizeof(*all);
    rc = leat_placements(standby_cuts.socket, all, LEAT_LOGS_MAX, &count);
    own->version = rc == LEAT_OK ? version : 0;
    own->replica_count = 0;
    for (size_t i = 0; i < count && i < LEAT_LOGS_MAX; i++) {
        bool is_here = false;
        for (uint32_t j = 0; j < all[i].replica_count; j++)
            is_here |= all[i].replicas[j] == standby_server.config->node_id;
        if (is_here)
            own->replicas[own->replica_count++] = all[i].log;
    }
    free(all);
    return rc;
}

static void client_end(struct node_session *own)
{
    leat_detach(own->client);
    own->client = NULL;
    own->uses = 0;
}

static int node_prepare(struct standby_session *session)
{
    struct node_session *own = session->source;
    const struct leat_options options = {.socket = standby_cuts.socket,
                                         .ring_bytes = 64u << 10,
                                         .in_flight_max = 64,
                                         .attach_timeout_ns = 2 * PATIENCE_NS};
    own->session = session;
    if (own->uses >= USES_MAX || (own->client && leat_poll(own->client, NULL, 0) < 0))
        client_end(own);
    int rc = replicas_refresh(own);
    if (rc == LEAT_OK && !own->client)
        rc = leat_attach(&options, &own->client);
    own->until_ns = standby_now_ns() + PATIENCE_NS;
    return rc == LEAT_OK ? rc : standby_fail_node(session, rc);
}

/* A replica that does not lead learns of the cut's commit a little later. */
static int node_fetch(void *source, uint32_t log_id, uint64_t base_pos, uint64_t position,
                      size_t length_bytes, void *to)
{
    struct node_session *own = source;
    int rc;
    (void)log_id, (void)base_pos;
    while ((rc = cut_bytes_read(own->reader, position, length_bytes, to)) == LEAT_EAGAIN &&
           standby_now_ns() < own->until_ns && !standby_is_over()) {
        usleep(1000);
        (void)leat_poll(own->client, NULL, 0);
    }
    if (rc == LEAT_OK)
        own->until_ns = standby_now_ns() + PATIENCE_NS;
    if (rc == LEAT_EAGAIN)
        return standby_fail(own->session->error, LEAT_EDEADLINE,
                            "node %u is behind the cut, or waits for a segment from its disk or "
                            "from leat-keeper",
                            standby_server.config->node_id);
    return rc == LEAT_OK ? rc : standby_fail_node(own->session, rc);
}

static int by_id(const void *one, const void *other)
{
    const uint32_t *first = one, *second = other;
    return (*first > *second) - (*first < *second);
}

static int node_open(struct standby_session *session)
{
    struct node_session *own = session->source;
    struct standby_walk *walk = &session->walk;
    if (!bsearch(&walk->range.log_id, own->replicas, own->replica_count, sizeof(uint32_t), by_id))
        return standby_fail(session->error, LEAT_ENOLOG, "node %u has no replica of it",
                            standby_server.config->node_id);
    own->uses++;
    walk->fetch = node_fetch;
    walk->source = own;
    int rc = cut_bytes_open(own->client, walk->range.log_id, &walk->shape, &own->reader);
    return rc == LEAT_OK ? rc : standby_fail_node(session, rc);
}

static void node_close(struct standby_session *session, int rc)
{
    struct node_session *own = session->source;
    if (own->reader && (rc == LEAT_ECORRUPT || rc == LEAT_EIO))
        cut_bytes_doubt(own->reader);
    leat_reader_close(own->reader);
    own->reader = NULL;
    if (rc != LEAT_OK) /* the next READ attaches anew, to whatever runs at the socket then */
        own->uses = USES_MAX;
}

static void node_end(struct standby_session *session)
{
    standby_cuts_release(session);
    client_end(session->source);
}

const struct standby_source standby_node_source = {
    .session_bytes = sizeof(struct node_session),
    .take = standby_cuts_take,
    .prepare = node_prepare,
    .open = node_open,
    .close = node_close,
    .done = standby_cuts_release,
    .end = node_end,
};
