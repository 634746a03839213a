/* SPDX-License-Identifier: Apache-2.0
 *
 * Requests that change the cluster's nodes or a log's placement (docs/internals/membership.md).
 * Each uses a connection of its own. Any thread. Tests: tests/system/changes/test_membership.py.
 */
#include <arpa/inet.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client_private.h"
#include "include/client/catalogue.h"

#define REQUEST_NS   (12000 * CLIENT_MS) /* the node gives up after ten seconds */
#define NAME_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_"

_Static_assert(LEAT_REPLICAS_MAX == LEAT_MEMBERS_MAX, "one limit");

int client_cluster_ask(const char *socket, struct leat_control_request *request,
                       uint64_t timeout_ns, uint32_t *ret_result, char *explanation,
                       size_t explanation_bytes)
{
    struct client_reply reply;
    int rc = leat_uuid_random(&request->change.request);
    if (rc != LEAT_OK)
        return rc;
    char *text = calloc(1, LEAT_CONTROL_TEXT_BYTES_MAX + 1);
    if (!text)
        return LEAT_ENOMEM;
    int descriptor = client_connect_acting(socket);
    rc = descriptor < 0 ? descriptor
                        : client_exchange(descriptor, request, &reply, text, timeout_ns);
    if (descriptor >= 0)
        close(descriptor);
    if (explanation && explanation_bytes > 0)
        (void)snprintf(explanation, explanation_bytes, "%s", text);
    free(text);
    if (rc != LEAT_OK)
        return rc;
    for (unsigned i = 0; i < 2; i++) {
        if (reply.descriptors[i] >= 0)
            close(reply.descriptors[i]);
    }
    if (reply.head.error == LEAT_OK && ret_result)
        *ret_result = (uint32_t)reply.head.position;
    return reply.head.error;
}

static int operate(const char *socket, const struct leat_cluster_request *cluster,
                   uint32_t *ret_result, char *explanation, size_t explanation_bytes)
{
    struct leat_control_cluster request = {client_request(LEAT_CONTROL_CLUSTER, 0), *cluster};
    return client_cluster_ask(socket, &request.head, REQUEST_NS, ret_result, explanation,
                              explanation_bytes);
}

int client_invalid(char *explanation, size_t explanation_bytes, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    if (explanation && explanation_bytes > 0)
        (void)vsnprintf(explanation, explanation_bytes, format, arguments);
    va_end(arguments);
    return LEAT_EINVAL;
}

/* ---- a new node's row ---- */

static bool name_copy(const char *name, const char *allowed, char *to, size_t to_bytes)
{
    size_t length = strlen(name);
    if (length >= to_bytes || strspn(name, allowed) != length)
        return false;
    memcpy(to, name, length + 1);
    return true;
}

/* Digits and dots alone are never a host name, so a mistyped IPv4 address is refused. */
static bool address_read(const char *text, struct leat_node_address *address)
{
    struct in_addr parsed;
    if (text[strspn(text, "0123456789.")] != 0)
        return name_copy(text, NAME_LETTERS, address->host, sizeof(address->host));
    if (inet_pton(AF_INET, text, &parsed) != 1)
        return false;
    address->ipv4 = ntohl(parsed.s_addr);
    return address->ipv4 != 0 && address->ipv4 >> 28 < 14; /* not any, multicast or broadcast */
}

static int rack_fill(const char *rack, struct leat_node_row *row, char *explanation,
                     size_t explanation_bytes)
{
    if (name_copy(rack, NAME_LETTERS "/:", row->rack, sizeof(row->rack)))
        return LEAT_OK;
    return client_invalid(explanation, explanation_bytes,
                          "the rack is '%.64s', expected at most %u letters, digits or .-_/:", rack,
                          LEAT_RACK_BYTES - 1);
}

static int row_fill(const struct leat_new_node *node, struct leat_node_row *row, char *explanation,
                    size_t explanation_bytes)
{
    static const uint64_t zeros[3];
    const char *address = node->address ? node->address : "";
    if (node->reserved_word != 0 || memcmp(node->reserved, zeros, sizeof(zeros)) != 0)
        return client_invalid(explanation, explanation_bytes, "reserved fields must be zero");
    if (node->flags > LEAT_NEW_NODE_CLIENT)
        return client_invalid(explanation, explanation_bytes,
                              "flags must be 0 or LEAT_NEW_NODE_CLIENT");
    if ((node->address || node->replaces == 0) && !address_read(address, &row->address))
        return client_invalid(explanation, explanation_bytes,
                              "the address is '%.120s', expected a host's IPv4 address, or a host "
                              "name of at most %u bytes",
                              address, LEAT_HOST_BYTES - 1);
    if (node->rack && rack_fill(node->rack, row, explanation, explanation_bytes) != LEAT_OK)
        return LEAT_EINVAL;
    row->node_id = node->node;
    row->replaces = node->replaces;
    row->flags = node->flags != 0 ? LEAT_NODE_CLIENT : 0;
    row->worker_count = node->worker_count;
    row->address.port = node->port;
    return LEAT_OK;
}

/* ---- nodes ---- */

int leat_cluster_add(const char *socket, const struct leat_new_node *node, uint32_t *ret_node,
                     char *explanation, size_t explanation_bytes)
{
    struct leat_cluster_request request = {.operation = LEAT_CLUSTER_ADD};
    int rc = row_fill(node, &request.node, explanation, explanation_bytes);
    return rc != LEAT_OK ? rc : operate(socket, &request, ret_node, explanation, explanation_bytes);
}

static int operate_on_node(const char *socket, enum leat_cluster_operation operation, uint32_t node,
                           uint8_t flags, char *explanation, size_t explanation_bytes)
{
    struct leat_cluster_request request = {.operation = operation,
                                           .node = {.node_id = node, .flags = flags}};
    if (node == 0)
        return client_invalid(explanation, explanation_bytes,
                              "the node is 0, expected an id from 1");
    return operate(socket, &request, NULL, explanation, explanation_bytes);
}

int leat_cluster_remove(const char *socket, uint32_t node, char *explanation,
                        size_t explanation_bytes)
{
    return operate_on_node(socket, LEAT_CLUSTER_REMOVE, node, 0, explanation, explanation_bytes);
}

int leat_cluster_cancel(const char *socket, uint32_t node, char *explanation,
                        size_t explanation_bytes)
{
    return operate_on_node(socket, LEAT_CLUSTER_CANCEL, node, 0, explanation, explanation_bytes);
}

int leat_cluster_drain(const char *socket, uint32_t node, int drained, char *explanation,
                       size_t explanation_bytes)
{
    return operate_on_node(socket, LEAT_CLUSTER_DRAIN, node, drained ? LEAT_NODE_DRAINED : 0,
                           explanation, explanation_bytes);
}

int client_prefer_rack(const char *socket, const char *rack, bool is_preferred, char *explanation,
                       size_t explanation_bytes)
{
    struct leat_cluster_request request = {.operation = LEAT_CLUSTER_PREFER,
                                           .node.flags = is_preferred ? LEAT_NODE_PREFERRED : 0};
    int rc = rack_fill(rack, &request.node, explanation, explanation_bytes);
    return rc != LEAT_OK ? rc : operate(socket, &request, NULL, explanation, explanation_bytes);
}

int leat_cluster_revoke(const char *socket, uint32_t node, uint64_t below_serial, char *explanation,
                        size_t explanation_bytes)
{
    struct leat_cluster_request request = {.operation = LEAT_CLUSTER_REVOKE,
                                           .node = {.node_id = node, .serial_min = below_serial}};
    return operate(socket, &request, NULL, explanation, explanation_bytes);
}

int leat_cluster_upgrade(const char *socket, uint32_t *ret_level, char *explanation,
                         size_t explanation_bytes)
{
    struct leat_cluster_request request = {.operation = LEAT_CLUSTER_UPGRADE,
                                           .version = LEAT_FEATURE_LEVEL_MAX};
    int rc = operate(socket, &request, ret_level, explanation, explanation_bytes);
    if (rc != LEAT_EINVAL && rc != LEAT_EPERM)
        return rc;
    request.version = LEAT_FEATURE_LEVEL_FLOOR;
    return operate(socket, &request, ret_level, NULL, 0) == LEAT_OK ? LEAT_OK : rc;
}

/* ---- logs ---- */

int leat_log_move(const char *socket, uint32_t log, const uint32_t *nodes, unsigned count,
                  char *explanation, size_t explanation_bytes)
{
    struct leat_cluster_request request = {
        .operation = LEAT_CLUSTER_MOVE, .log_id = log, .count = count};
    if (count == 0 || count > LEAT_REPLICAS_MAX)
        return client_invalid(explanation, explanation_bytes,
                              "%u nodes are given, expected 1 to %u", count, LEAT_REPLICAS_MAX);
    memcpy(request.node_ids, nodes, count * sizeof(*nodes));
    return operate(socket, &request, NULL, explanation, explanation_bytes);
}

int leat_log_move_cancel(const char *socket, uint32_t log, char *explanation,
                         size_t explanation_bytes)
{
    struct leat_cluster_request request = {.operation = LEAT_CLUSTER_CANCEL, .log_id = log};
    return operate(socket, &request, NULL, explanation, explanation_bytes);
}

int leat_log_unpin(const char *socket, uint32_t log, char *explanation, size_t explanation_bytes)
{
    struct leat_cluster_request request = {.operation = LEAT_CLUSTER_UNPIN, .log_id = log};
    return operate(socket, &request, NULL, explanation, explanation_bytes);
}
