/* SPDX-License-Identifier: Apache-2.0
 *
 * See presence.h.
 */
#include "standby/presence.h"

#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "common/leat_view.h"

#define SILENT_NS (15 * CLI_SECOND_NS) /* an election, and several of a follower's messages */
#define ANSWER_MS 2000

static int socket_open(const char *cluster, uint64_t node_id,
                       int (*attach)(int, const struct sockaddr *, socklen_t))
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    int length = snprintf(address.sun_path + 1, sizeof(address.sun_path) - 1,
                          "leat-standby-serve/%.36s/%" PRIu64, cluster, node_id);
    int own = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (own >= 0 && attach(own, (const struct sockaddr *)&address,
                           (socklen_t)offsetof(struct sockaddr_un, sun_path) + 1 + length) != 0) {
        close(own);
        return -1;
    }
    return own;
}

static int listen_at(int own, const struct sockaddr *address, socklen_t bytes)
{
    return bind(own, address, bytes) == 0 ? listen(own, SOMAXCONN) : -1;
}

static int connect_to(int own, const struct sockaddr *address, socklen_t bytes)
{
    return connect(own, address, bytes);
}

int standby_presence_listen(const struct leat_config *config)
{
    char cluster[LEAT_UUID_TEXT_BYTES];
    leat_uuid_format(&config->cluster, cluster);
    return socket_open(cluster, config->node_id, listen_at);
}

void standby_presence_answer(int listener, const struct standby_presence *rows, uint32_t count)
{
    int caller = accept4(listener, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (caller < 0) {
        usleep(10000); /* descriptors may have run out */
        return;
    }
    (void)send(caller, rows, count * sizeof(*rows), MSG_NOSIGNAL);
    close(caller);
}

static void warning_add(cJSON *warnings, uint32_t node_id, const char *text)
{
    cJSON *warning = cJSON_CreateObject();
    cJSON_AddStringToObject(warning, "warning", "standby-stopped");
    cli_ids_put(warning, "nodes", &(struct cli_ids){{node_id}, 1});
    cJSON_AddStringToObject(warning, "text", text);
    cJSON_AddItemToArray(warnings, warning);
}

/* --allow may also list hosts that follow another host. They count only while nobody follows. */
static void rows_assess(cJSON *warnings, const struct standby_presence *rows, size_t count)
{
    char text[256], time[32];
    bool any_has_followed = false;
    for (size_t i = 0; i < count; i++)
        any_has_followed |= rows[i].has_followed != 0;
    for (const struct standby_presence *row = rows; row < rows + count; row++) {
        if (row->silent_ns <= SILENT_NS || (any_has_followed && !row->has_followed))
            continue;
        (void)snprintf(text, sizeof(text),
                       "standby host %" PRIu32 " has reported no new cut for %s: run leat standby "
                       "status there",
                       row->node_id, cli_about_ns(row->silent_ns, time));
        warning_add(warnings, row->node_id, text);
    }
}

void standby_presence_warn(cJSON *warnings, const cJSON *view)
{
    struct standby_presence rows[LEAT_NODES_MAX];
    uint64_t node_id = cli_json_number(view, "node_id");
    int server = socket_open(cli_json_string(view, "cluster"), node_id, connect_to);
    if (server < 0)
        return;
    ssize_t bytes = poll(&(struct pollfd){server, POLLIN, 0}, 1, ANSWER_MS) > 0
                        ? recv(server, rows, sizeof(rows), 0)
                        : -1;
    close(server);
    if (bytes > 0)
        rows_assess(warnings, rows, (size_t)bytes / sizeof(rows[0]));
    else
        warning_add(warnings, (uint32_t)node_id,
                    "leat standby serve on this host does not answer: restart it");
}
