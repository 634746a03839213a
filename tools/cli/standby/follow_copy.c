/* SPDX-License-Identifier: Apache-2.0
 *
 * Asks each server in turn for all the missing frames that its node has, in one message. So a round
 * takes a few round trips with any number of logs. See follower.h.
 */
#include <inttypes.h>
#include <stdlib.h>

#include "base/local/tier_control.h"
#include "standby/follower.h"

struct request {
    struct follower *follower;
    struct follow_server *server;
    int error;       /* the first */
    bool ends_round; /* this host cannot write */
    uint32_t count;
    uint32_t indexes[LEAT_LOGS_MAX];
    struct standby_range ranges[LEAT_LOGS_MAX];
};

static void error_note(struct request *request, int rc)
{
    request->error = request->error == LEAT_OK ? rc : request->error;
}

static bool is_copied(const struct follower *follower, uint32_t index)
{
    return follower->copies[index].chain.position == follower->target->logs[index].end_pos;
}

bool follow_server_has(const struct follow_server *server, const struct standby_log *log)
{
    bool has = server->is_follower || server->node_id == 0;
    for (unsigned i = 0; i < LEAT_MEMBERS_MAX; i++)
        has |= log->replicas[i] == server->node_id;
    return has;
}

/* With `is_first`, only for the last BASE frame of each tiered log whose local start may have
 * overtaken the copy (SB4). The youngest logs go first, because they are deleted soonest. */
static void ranges_list(struct request *request, bool is_first)
{
    const struct follower *follower = request->follower;
    request->count = 0;
    for (uint32_t i = follower->target->log_count; i-- > 0;) {
        const struct standby_log *log = &follower->target->logs[i];
        struct standby_range range = follow_range(follower, i);
        bool may_skip = (log->row.flags & LEAT_ROW_TIERED) &&
                        range.chain.position + log->row.segment_bytes <= standby_last_base(log);
        if (is_copied(follower, i) || !follow_server_has(request->server, log) ||
            (is_first && !may_skip))
            continue;
        if (is_first) {
            range.flags = STANDBY_RANGE_FIRST;
            range.chain = (struct leat_chain){.position = standby_last_base(log)};
        }
        request->indexes[request->count] = i;
        request->ranges[request->count++] = range;
    }
}

static int base_take(struct follower *follower, uint32_t index,
                     const struct standby_message *message)
{
    const struct standby_log *log = &follower->target->logs[index];
    struct leat_log_shape shape = standby_log_shape(log);
    struct leat_chain chain = {.position = standby_last_base(log)};
    if (!standby_frames_begin(&shape, &chain, message->body, message->head.length_bytes))
        return LEAT_ECHAIN;
    follow_raise_start(&follower->copies[index], follow_local_start(message->body));
    return LEAT_OK;
}

static int frames_take(struct request *request, uint32_t at, const struct standby_message *message)
{
    struct follower *follower = request->follower;
    uint32_t index = request->indexes[at];
    const char *name = follower->target->logs[index].row.name;
    char *error = request->server->link.error;
    int rc = request->ranges[at].flags & STANDBY_RANGE_FIRST
                 ? base_take(follower, index, message)
                 : follow_write(follower, index, message->body, message->head.length_bytes);
    if (rc == LEAT_ECHAIN)
        return standby_fail(error, LEAT_ECORRUPT,
                            "it sent damaged frames of log '%s', from position %" PRIu64 " on",
                            name, follower->copies[index].chain.position);
    if (rc == LEAT_EVERSION)
        return standby_fail(
            error, rc, "log '%s' has a frame of a later release: upgrade Leat on this host", name);
    request->ends_round = rc != LEAT_OK;
    return rc;
}

/* An error is one of the link, which must be closed. */
static int range_receive(struct request *request, uint32_t at)
{
    struct follower *follower = request->follower;
    struct standby_link *link = &request->server->link;
    struct standby_message message;
    uint32_t index = request->indexes[at];
    int rc;
    while ((rc = standby_link_receive(link, true, &message)) == LEAT_OK &&
           message.head.kind == STANDBY_FRAMES) {
        if ((rc = frames_take(request, at, &message)) != LEAT_OK)
            return rc;
    }
    if (rc != LEAT_OK)
        return rc;
    if (message.head.kind != STANDBY_END)
        return standby_fail(link->error, LEAT_EPROTO, "it sent a message out of turn");
    follower->copies[index].has_diverged |= message.error == LEAT_ECHAIN;
    if (message.error != LEAT_OK)
        error_note(request, FOLLOW_FAIL(follower, message.error, "%s: log '%s': %s",
                                        request->server->address.name,
                                        follower->target->logs[index].row.name, message.text));
    return LEAT_OK;
}

static int server_ask(struct request *request, bool is_first)
{
    struct follow_server *server = request->server;
    ranges_list(request, is_first);
    if (request->count == 0)
        return LEAT_OK;
    int rc = follow_server_open(request->follower, server);
    if (rc != LEAT_OK)
        return rc;
    ranges_list(request, is_first); /* its id is known now */
    if (request->count > 0)
        rc = standby_link_send(&server->link, STANDBY_READ, request->ranges,
                               request->count * sizeof(request->ranges[0]));
    for (uint32_t at = 0; rc == LEAT_OK && at < request->count; at++)
        rc = range_receive(request, at);
    return rc == LEAT_OK ? rc : follow_server_fail(request->follower, server, rc);
}

static int logs_resume(struct follower *follower)
{
    int rc = LEAT_OK;
    for (uint32_t i = 0; rc == LEAT_OK && i < follower->target->log_count; i++) {
        if (follower->copies[i].may_resume)
            rc = follow_resume(follower, i);
    }
    return rc;
}

static void servers_ask(struct request *request)
{
    struct follower *follower = request->follower;
    for (uint32_t i = 0; i < follower->server_count && !request->ends_round; i++) {
        request->server = &follower->servers[(follower->chosen + i) % follower->server_count];
        int rc = server_ask(request, true);
        if (rc == LEAT_OK)
            rc = server_ask(request, false);
        if (request->ends_round)
            request->error = rc;
        error_note(request, rc);
    }
}

int follow_copy(struct follower *follower)
{
    static struct request request; /* too large for the stack */
    request.follower = follower;
    request.ends_round = false;
    request.error = logs_resume(follower);
    if (request.error != LEAT_OK)
        return request.error;
    servers_ask(&request);
    for (uint32_t i = 0; i < follower->target->log_count; i++) {
        const struct standby_log *log = &follower->target->logs[i];
        if (is_copied(follower, i))
            continue;
        bool is_offered = false;
        for (uint32_t j = 0; j < follower->server_count; j++)
            is_offered |= follow_server_has(&follower->servers[j], log);
        follow_servers_forget(follower);
        if (is_offered && request.error != LEAT_OK)
            return request.error;
        return standby_fail(follower->state.delay, LEAT_ENOTFOUND,
                            "no server has a replica of log '%s': run leat standby serve beside "
                            "node %u, and add it to --from",
                            log->row.name, log->replicas[0]);
    }
    return LEAT_OK;
}
