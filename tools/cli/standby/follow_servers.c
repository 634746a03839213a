/* SPDX-License-Identifier: Apache-2.0
 *
 * The follower's links. See follower.h.
 */
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/compare.h"
#include "standby/follower.h"

#define CONNECT_NS   (3 * STANDBY_SECOND_NS)
#define SKIP_NS      (10 * STANDBY_SECOND_NS) /* a server that has timed out is not called */
#define STAY_NS      (10 * STANDBY_SECOND_NS) /* with a server whose attempts fail (SB8) */
#define TELL_NS      (2 * STANDBY_SECOND_NS)
#define TELL_WAIT_NS STANDBY_SECOND_NS
#define TELL_REST    4u /* times as long as telling took */

/* ---- --from ---- */

bool follow_servers_parse(struct follower *follower, const char **ret_item)
{
    struct standby_address addresses[LEAT_NODES_MAX];
    follower->server_count = standby_addresses_parse(follower->from, addresses, ret_item);
    for (uint32_t i = 0; i < follower->server_count; i++) {
        struct follow_server *server = &follower->servers[i];
        server->address = addresses[i];
        server->link.socket = -1;
        server->link.sent_bytes = &follower->sent_bytes;
        server->link.received_bytes = &follower->received_bytes;
    }
    return follower->server_count > 0;
}

/* ---- links ---- */

/* An id that the cut has never given is a newer node's, or a standby host's. */
static bool has_removed(const struct standby_cut *cut, uint32_t node_id)
{
    return cut && !standby_cut_node(cut, node_id) && node_id <= cut->last_node_id;
}

/* SB11. A removal counts from the first cut that has it, before that cut's frames are copied. */
static int server_assess(const struct follower *follower, const struct standby_cut *cut,
                         struct follow_server *server)
{
    const struct standby_node *node = cut ? standby_cut_node(cut, server->node_id) : NULL;
    if (has_removed(cut, server->node_id) || has_removed(follower->target, server->node_id))
        return standby_fail(server->link.error, LEAT_EPERM,
                            "it is node %u, which the cluster has removed: take it out of --from",
                            server->node_id);
    if (node && (node->flags & LEAT_NODE_CLIENT))
        return standby_fail(
            server->link.error, LEAT_EPERM,
            "it is the client node %u, which has no replicas: take it out of --from",
            server->node_id);
    return LEAT_OK;
}

/* So does a revocation. */
static uint64_t serial_min_of(const struct follower *follower, const struct follow_server *server)
{
    const struct standby_cut *cuts[] = {follower->stored, follower->target};
    uint64_t serial_min = 0;
    for (unsigned i = 0; i < 2; i++) {
        const struct standby_node *node =
            cuts[i] ? standby_cut_node(cuts[i], server->node_id) : NULL;
        serial_min = larger(serial_min, node ? node->serial_min : 0);
    }
    return serial_min;
}

static int server_connect(struct follower *follower, struct follow_server *server, uint64_t wait_ns)
{
    struct standby_link *link = &server->link;
    struct standby_message message;
    link->silence_ns = wait_ns;
    int rc = standby_link_connect(link, &server->address.endpoint);
    if (rc != LEAT_OK || (rc = standby_link_greet(link, follower->config->node_id)) != LEAT_OK ||
        (rc = standby_link_hear(link, &server->node_id)) != LEAT_OK)
        return rc;
    if (server->node_id == 0)
        return standby_fail(link->error, LEAT_EPERM,
                            "it does not allow this host: add node %u to its --allow",
                            follower->config->node_id);
    if ((rc = server_assess(follower, follower->stored, server)) != LEAT_OK ||
        (rc = standby_link_secure(link, follower->config, true, server->node_id,
                                  serial_min_of(follower, server))) != LEAT_OK ||
        (rc = standby_link_receive(link, true, &message)) != LEAT_OK)
        return rc;
    if (message.head.kind != STANDBY_WELCOME)
        return standby_fail(link->error, LEAT_EPROTO, "it sent a message out of turn");
    if (follower->state.stamp != link->stamp) { /* before a cut of this link can be seen */
        follower->state.stamp = link->stamp;
        standby_state_write(&follower->directory, &follower->state);
    }
    server->is_follower = message.value != 0;
    server->cut_bytes = 0;
    link->silence_ns = STANDBY_SILENCE_NS;
    return LEAT_OK;
}

int follow_server_fail(struct follower *follower, struct follow_server *server, int rc)
{
    standby_link_close(&server->link);
    server->error = rc;
    if (rc == LEAT_EDEADLINE && standby_now_ns() >= follower->round_until_ns)
        return FOLLOW_FAIL(follower, rc,
                           "the copy takes longer than a round: the next round continues it");
    if (rc == LEAT_EDEADLINE && follower->server_count > 1)
        server->retry_ns = standby_now_ns() + SKIP_NS;
    return FOLLOW_FAIL(follower, rc, "%s: %s", server->address.name, server->link.error);
}

static bool server_is_linked(struct follow_server *server)
{
    /* A server sends nothing unasked. So it has closed the link, as it does with an unused one. */
    if (server->link.socket >= 0 &&
        poll(&(struct pollfd){server->link.socket, POLLIN, 0}, 1, 0) > 0)
        standby_link_close(&server->link);
    return server->link.socket >= 0;
}

int follow_server_open(struct follower *follower, struct follow_server *server)
{
    server->link.until_ns = follower->round_until_ns;
    /* So a new cut proves that the present certificates are accepted. */
    if (server->link.stamp != standby_credentials_stamp(follower->config))
        standby_link_close(&server->link);
    if (server_is_linked(server))
        return LEAT_OK;
    if (standby_now_ns() < server->retry_ns)
        return FOLLOW_FAIL(follower, server->error, "%s: %s", server->address.name,
                           server->link.error);
    int rc = server_connect(follower, server, CONNECT_NS);
    return rc == LEAT_OK ? rc : follow_server_fail(follower, server, rc);
}

void follow_servers_assess(struct follower *follower)
{
    for (uint32_t i = 0; i < follower->server_count; i++) {
        struct follow_server *server = &follower->servers[i];
        if (server->link.socket >= 0 &&
            (server_assess(follower, follower->stored, server) != LEAT_OK ||
             leat_tls_peer_serial(server->link.tls) < serial_min_of(follower, server)))
            standby_link_close(&server->link);
    }
}

void follow_servers_forget(struct follower *follower)
{
    for (uint32_t i = 0; i < follower->server_count; i++) {
        struct follow_server *server = &follower->servers[i];
        /* A host that has lost power does not close its link. */
        if (server_is_linked(server) &&
            server_assess(follower, follower->target, server) != LEAT_OK)
            standby_link_close(&server->link);
        if (server->link.socket < 0)
            server->node_id = 0;
    }
}

/* No round needs this link, so a failure is not reported. */
static void server_tell(struct follower *follower, struct follow_server *server)
{
    struct standby_link *link = &server->link;
    link->until_ns = standby_now_ns() + CONNECT_NS;
    if ((!server_is_linked(server) && server_connect(follower, server, TELL_WAIT_NS) != LEAT_OK) ||
        standby_link_send(link, STANDBY_DONE, &(uint64_t){1}, 8) != LEAT_OK ||
        standby_link_flush(link) != LEAT_OK)
        standby_link_close(link);
}

/* Silent servers together delay the next round by about TELL_WAIT_NS. */
void follow_servers_tell(struct follower *follower)
{
    uint64_t until_ns = standby_now_ns() + TELL_WAIT_NS;
    for (uint32_t i = 0; i < follower->server_count && standby_now_ns() < until_ns; i++) {
        struct follow_server *server = &follower->servers[i];
        uint64_t began_ns = standby_now_ns();
        if (server->is_follower || began_ns < server->next_tell_ns)
            continue;
        server_tell(follower, server);
        server->next_tell_ns =
            began_ns + TELL_NS + (standby_now_ns() - began_ns) * TELL_REST * follower->server_count;
    }
}

/* ---- cuts ---- */

static int cut_accept(const struct follower *follower, struct follow_server *server,
                      const struct standby_message *message, uint64_t time_ns,
                      struct standby_cut **ret_cut)
{
    char *error = server->link.error;
    const char *why = NULL;
    if (!server->cut && !(server->cut = malloc(STANDBY_CUT_BYTES_MAX)))
        return standby_fail(error, LEAT_ENOMEM, "no memory for its cut");
    if (message->head.kind != STANDBY_CUT ||
        !standby_differences_apply(message, server->cut, &server->cut_bytes))
        return standby_fail(error, LEAT_EPROTO, "it sent a malformed cut");
    int rc = standby_cut_check(server->cut, server->cut_bytes, &why);
    if (rc != LEAT_OK)
        return standby_fail(error, rc, "its cut is not stored: %s", why);
    if (!(*ret_cut = malloc(server->cut_bytes)))
        return standby_fail(error, LEAT_ENOMEM, "no memory for its cut");
    memcpy(*ret_cut, server->cut, server->cut_bytes);
    if (!server->is_follower) {
        (*ret_cut)->time_ns = time_ns;
        (void)strncpy((*ret_cut)->from, follower->from, STANDBY_FROM_BYTES - 1);
    }
    return LEAT_OK;
}

static int server_take(struct follower *follower, struct follow_server *server,
                       struct standby_cut **ret_cut)
{
    struct standby_message message;
    uint64_t after_ns = follower->stored ? follower->stored->time_ns : 0;
    uint64_t time_ns = larger(leat_now_ns(CLOCK_REALTIME), after_ns + 1);
    int rc = follow_server_open(follower, server);
    if (rc != LEAT_OK)
        return rc;
    if ((rc = standby_link_send(&server->link, STANDBY_TAKE, &after_ns, 8)) != LEAT_OK ||
        (rc = standby_link_receive(&server->link, true, &message)) != LEAT_OK)
        return follow_server_fail(follower, server, rc);
    if (message.error != LEAT_OK)
        return FOLLOW_FAIL(follower, message.error, "%s: %s", server->address.name, message.text);
    if ((rc = cut_accept(follower, server, &message, time_ns, ret_cut)) != LEAT_OK)
        return follow_server_fail(follower, server, rc);
    return LEAT_OK;
}

void follow_servers_next(struct follower *follower)
{
    follower->chosen = follower->chosen + 1 < follower->server_count ? follower->chosen + 1 : 0;
    follower->chosen_until_ns = 0;
}

/* SB8: each server has its own allowance of pauses. So one that has paused the cluster in vain
 * stays the chosen one for a while. */
static void attempts_note(struct follower *follower)
{
    if (follower->chosen_until_ns == 0)
        follower->chosen_until_ns = standby_now_ns() + STAY_NS;
    else if (standby_now_ns() >= follower->chosen_until_ns)
        follow_servers_next(follower);
}

int follow_servers_take(struct follower *follower, struct standby_cut **ret_cut)
{
    int first = LEAT_OK;
    for (uint32_t tried = 0; tried < follower->server_count; tried++) {
        int rc = server_take(follower, &follower->servers[follower->chosen], ret_cut);
        if (rc == LEAT_OK) {
            follower->chosen_until_ns = 0;
            return rc;
        }
        first = first == LEAT_OK ? rc : first;
        if (rc == LEAT_EAGAIN) {
            attempts_note(follower);
            return first;
        }
        follow_servers_next(follower);
    }
    follow_servers_next(follower); /* so that each one's failure is told in turn */
    return first;
}
