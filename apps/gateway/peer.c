/* SPDX-License-Identifier: Apache-2.0
 *
 * Who is at the other end of a loopback connection, and whom the node lets attach. Without logins,
 * these two give a local user what the node would. Whatever cannot be told is refused.
 */
#include <cjson/cJSON.h>
#include <errno.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <string.h>
#include <unistd.h>

#include "gateway_private.h"
#include "leat/admin.h"

/* ---- the owner of a socket ---- */

static void end_copy(const struct sockaddr_storage *address, __be32 *ret_host, __be16 *ret_port)
{
    const struct sockaddr_in *ipv4 = (const struct sockaddr_in *)address;
    const struct sockaddr_in6 *ipv6 = (const struct sockaddr_in6 *)address;
    if (address->ss_family == AF_INET)
        memcpy(ret_host, &ipv4->sin_addr, sizeof(ipv4->sin_addr));
    else
        memcpy(ret_host, &ipv6->sin6_addr, sizeof(ipv6->sin6_addr));
    *ret_port = address->ss_family == AF_INET ? ipv4->sin_port : ipv6->sin6_port;
}

/* Returns 0 or an errno. The kernel has answered when send() returns. */
static int socket_describe(const struct inet_diag_req_v2 *wanted, struct inet_diag_msg *ret_found)
{
    const struct {
        struct nlmsghdr head;
        struct inet_diag_req_v2 body;
    } request = {{.nlmsg_len = sizeof(request),
                  .nlmsg_type = SOCK_DIAG_BY_FAMILY,
                  .nlmsg_flags = NLM_F_REQUEST},
                 *wanted};
    struct {
        struct nlmsghdr head;
        union {
            struct inet_diag_msg found;
            struct nlmsgerr refusal;
        };
    } reply = {0};
    struct sockaddr_nl sender = {0};
    socklen_t sender_bytes = sizeof(sender);
    int error = EPROTO, link = socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
    if (link < 0)
        return errno;
    if (send(link, &request, sizeof(request), 0) < 0 ||
        recvfrom(link, &reply, sizeof(reply), MSG_DONTWAIT, (struct sockaddr *)&sender,
                 &sender_bytes) < 0) {
        error = errno;
    } else if (reply.head.nlmsg_type == NLMSG_ERROR && reply.refusal.error < 0) {
        error = -reply.refusal.error;
    } else if (reply.head.nlmsg_type == SOCK_DIAG_BY_FAMILY && sender.nl_pid == 0) {
        *ret_found = reply.found;
        error = 0;
    }
    close(link);
    return error;
}

int peer_uid(const uv_tcp_t *tcp, uint32_t *ret_uid)
{
    struct sockaddr_storage own, peer;
    int own_bytes = sizeof(own), peer_bytes = sizeof(peer);
    if (uv_tcp_getsockname(tcp, (struct sockaddr *)&own, &own_bytes) != 0 ||
        uv_tcp_getpeername(tcp, (struct sockaddr *)&peer, &peer_bytes) != 0)
        return ENOTCONN;
    struct inet_diag_req_v2 wanted = {.sdiag_family = (uint8_t)peer.ss_family,
                                      .sdiag_protocol = IPPROTO_TCP,
                                      .id.idiag_cookie = {INET_DIAG_NOCOOKIE, INET_DIAG_NOCOOKIE}};
    struct inet_diag_msg found = {0};
    end_copy(&peer, wanted.id.idiag_src, &wanted.id.idiag_sport);
    end_copy(&own, wanted.id.idiag_dst, &wanted.id.idiag_dport);
    int error = socket_describe(&wanted, &found);
    if (error != 0)
        return error;
    /* The kernel gives uid 0 for a socket that its program has closed, which has no inode. For one
     * that is gone, it describes whichever listens at that port. */
    if (found.idiag_inode == 0 || found.id.idiag_dport != wanted.id.idiag_dport)
        return ENOTCONN;
    *ret_uid = found.idiag_uid;
    return 0;
}

/* ---- the node's setting `clients` ---- */

static void ids_read(const cJSON *list, struct admitted_ids *ids)
{
    const cJSON *each;
    cJSON_ArrayForEach(each, list)
    {
        if (cJSON_IsNumber(each) && ids->count < ADMITTED_MAX)
            ids->ids[ids->count++] = (uint32_t)each->valuedouble;
    }
}

void admitted_read(struct admitted *admitted, const struct stat *socket)
{
    uint64_t since_ns =
        (uint64_t)socket->st_ctim.tv_sec * 1000000000u + (uint64_t)socket->st_ctim.tv_nsec;
    char *text;
    if (since_ns == admitted->since_ns)
        return;
    *admitted = (struct admitted){0};
    if (leat_status_log(gateway_socket(), 0, &text) != LEAT_OK)
        return;
    cJSON *status = cJSON_Parse(text);
    const cJSON *clients = cJSON_GetObjectItemCaseSensitive(status, "admitted");
    ids_read(cJSON_GetObjectItemCaseSensitive(clients, "uids"), &admitted->uids);
    ids_read(cJSON_GetObjectItemCaseSensitive(clients, "gids"), &admitted->gids);
    admitted->since_ns = status ? since_ns : 0;
    cJSON_Delete(status);
    leat_free(text);
}

static bool ids_have(const struct admitted_ids *ids, uint32_t id)
{
    for (unsigned i = 0; i < ids->count; i++) {
        if (ids->ids[i] == id)
            return true;
    }
    return false;
}

bool admitted_has(const struct admitted *admitted, const struct gateway_identity *identity)
{
    for (int i = 0; i < identity->group_count; i++) {
        if (ids_have(&admitted->gids, identity->groups[i]))
            return true;
    }
    return ids_have(&admitted->uids, identity->uid);
}
