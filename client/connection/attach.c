/* SPDX-License-Identifier: Apache-2.0
 *
 * The connection to the node: attach, notice its end, attach again under the same identity, or
 * under a new one after a session's end (states: client_private.h). Nothing here blocks but
 * leat_attach and client_reconnect, which drive the same machine, and the steps of extension.h.
 *
 * Appends that the old ring's node had not answered are put into the new ring with their sequences,
 * so that the session sorts out which of them it has.
 */
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "append/txn_private.h"
#include "base/assert.h"

/* ---- the machine ---- */

static void drive_down(struct leat_client *client, uint64_t now_ns)
{
    if (now_ns < client->retry_ns)
        return;
    int socket = client_connect(client->path);
    if (socket < 0) {
        client_hang_up(client, socket, now_ns);
        return;
    }
    client->socket = socket;
    /* of the worker that most appends are for; those of other logs are handed over in the node */
    struct leat_control_request request = client_request(LEAT_CONTROL_ATTACH, LEAT_DEFAULT_LOG);
    request.client = client->id;
    request.position = LEAT_FEATURE_LEVEL_MAX;
    request.node_id = client->is_on_demand ? LEAT_CONTROL_ON_DEMAND : 0;
    request.ring_bytes = client->ring_bytes;
    request.completion_count = client->table_count;
    int rc = client_send(socket, &request);
    if (rc != LEAT_OK) {
        client_hang_up(client, rc, now_ns);
        return;
    }
    client->state = CLIENT_ASKED;
    client->asked_ns = now_ns;
}

/* 0: the reply came and is good. EAGAIN: not yet. Else the client hung up. */
static int await_reply(struct leat_client *client, enum leat_control_kind kind,
                       struct client_reply *reply, uint64_t now_ns)
{
    int rc = client_receive(client->socket, kind, reply, NULL);
    if (rc == LEAT_EAGAIN && now_ns - client->asked_ns < CLIENT_ATTACH_NS)
        return LEAT_EAGAIN;
    if (rc == LEAT_EAGAIN)
        rc = LEAT_EDEADLINE;
    bool is_refused = rc == LEAT_OK && reply->head.error != LEAT_OK;
    if (is_refused)
        rc = reply->head.error; /* a refusal carries no descriptors */
    if (rc != LEAT_OK)
        client_hang_up(client, rc, now_ns);
    if (is_refused)
        memcpy(client->refusal, reply->brief, sizeof(client->refusal));
    return rc;
}

static void drive_asked(struct leat_client *client, uint64_t now_ns)
{
    struct client_reply reply;
    if (await_reply(client, LEAT_CONTROL_ATTACH, &reply, now_ns) != LEAT_OK)
        return;
    int rc = client_rings_map(client, reply.descriptors, &client->fresh);
    for (unsigned i = 0; i < 2; i++) {
        if (reply.descriptors[i] >= 0)
            close(reply.descriptors[i]);
    }
    struct leat_control_request request = client_request(LEAT_CONTROL_READY, 0);
    request.position = LEAT_CONTROL_DOORBELLS;
    if (rc == LEAT_OK)
        rc = client_send(client->socket, &request);
    if (rc != LEAT_OK) {
        client_hang_up(client, rc, now_ns);
        return;
    }
    client->state = CLIENT_MAPPED;
    client->reopens = 0;
}

static bool take_ready(struct leat_client *client, uint64_t now_ns)
{
    struct client_reply reply;
    if (await_reply(client, LEAT_CONTROL_READY, &reply, now_ns) != LEAT_OK)
        return false;
    if (reply.descriptors[1] < 0) { /* a node before 0.6.0 */
        client_reply_close(&reply);
        client_hang_up(client, LEAT_EVERSION, now_ns);
        return false;
    }
    client->fresh.doorbells =
        (struct client_doorbells){.are_open = true,
                                  .worker_sleeps = client->fresh.answers->worker_polls == 0,
                                  .worker_fd = reply.descriptors[0],
                                  .own_fd = reply.descriptors[1]};
    client->expire_ns = reply.head.offset;
    for (uint32_t i = 0; i < client->log_count; i++)
        client->logs[i].reopened = LEAT_EAGAIN;
    return true;
}

static bool take_reopened(struct leat_client *client, uint64_t now_ns)
{
    struct client_reply reply;
    int rc = client_receive(client->socket, LEAT_CONTROL_LOG, &reply, NULL);
    if (rc == LEAT_EAGAIN && now_ns - client->asked_ns < CLIENT_ATTACH_NS)
        return false;
    if (rc != LEAT_OK) {
        client_hang_up(client, rc == LEAT_EAGAIN ? LEAT_EDEADLINE : rc, now_ns);
        return false;
    }
    for (unsigned i = 0; i < 2; i++) {
        if (reply.descriptors[i] >= 0)
            close(reply.descriptors[i]);
    }
    client->logs[client->reopens - 1].reopened = (int16_t)reply.head.error;
    return true;
}

/* The node may have lost its copy of a log since the last attach. It creates a mirror only for a
 * client that opens the log, and refuses appends without one. False: no log is left to open. */
static bool reopen_next(struct leat_client *client, uint64_t now_ns)
{
    for (uint32_t i = 0; i < client->log_count; i++) {
        const struct client_log *log = &client->logs[i];
        bool is_claimed = client->claimed && client->claim_log == i;
        if ((log->held == 0 && !is_claimed) || log->reopened != LEAT_EAGAIN)
            continue;
        struct leat_control_request request = client_request(LEAT_CONTROL_LOG, log->log_id);
        request.position = LEAT_CONTROL_READS_ACTIVE;
        request.ring_bytes = LEAT_CONTROL_READS_FOLDED;
        int rc = client_send(client->socket, &request);
        client->reopens = i + 1;
        client->asked_ns = now_ns;
        if (rc != LEAT_OK)
            client_hang_up(client, rc, now_ns);
        return true;
    }
    return false;
}

static void drive_mapped(struct leat_client *client, uint64_t now_ns)
{
    if (!(client->reopens ? take_reopened(client, now_ns) : take_ready(client, now_ns)) ||
        reopen_next(client, now_ns))
        return;
    client_linger_end(client); /* its runs lie in the old ring */
    struct client_rings before = client->rings;
    if (before.shared)
        client_take_completions(client, now_ns); /* what the old node answered stands */
    if (client->state != CLIENT_MAPPED)
        return; /* its answers broke the protocol */
    int rc = client_check_lineage(client, &client->fresh.answers->lineage);
    /* A node that answered and then ended does not know the stamps of its successors. */
    if (rc == LEAT_ERESTORED && client_node_is_gone(client))
        rc = LEAT_ECLOSED;
    if (rc == LEAT_OK)
        rc = client_extend_fresh(client);
    if (rc != LEAT_OK) {
        client_hang_up(client, rc, now_ns);
        return;
    }
    client->rings = client->fresh;
    memset(&client->fresh, 0, sizeof(client->fresh));
    client_end_refused_logs(client, now_ns);
    client_resubmit(client, &before);
    if (client->claimed && !client->claim_rings.shared)
        client->claim_rings = before; /* the application is writing there */
    else
        client_rings_unmap(client, &before);
    client->state = CLIENT_UP;
    client->pulse_offset_ns = client_now_ns() - client_load(&client->rings.answers->pulse_ns);
    if (client->identity == CLIENT_ID_FRESH)
        client->identity = CLIENT_ID_GOOD;
    client->attach_count++;
    client->backoff_ns = 0;
    client->looked_ns = now_ns;
}

/* What the node has not answered is forgotten with the old identity, never resent. */
static void identity_renew(struct leat_client *client)
{
    if (leat_uuid_random(&client->id) != LEAT_OK)
        return; /* again at the next look */
    client_disconnect(client);
    client->first = client->next;
    client_logs_begin(client);
    client->acked_replicated = false;
    client->identity = CLIENT_ID_FRESH;
}

static void drive_connection(struct leat_client *client, uint64_t now_ns)
{
    client->driven_ns = now_ns;
    client_linger_check(client, now_ns);
    switch (client->state) {
    case CLIENT_DOWN:
        drive_down(client, now_ns);
        break;
    case CLIENT_ASKED:
        drive_asked(client, now_ns);
        break;
    case CLIENT_MAPPED:
        drive_mapped(client, now_ns);
        break;
    case CLIENT_UP:
        client_look(client, now_ns);
        if (now_ns >= client->rings.extension.due_ns && client->state == CLIENT_UP)
            client_extension_review(client, now_ns);
        break;
    case CLIENT_FAILED:
        break;
    }
}

void client_drive(struct leat_client *client, uint64_t now_ns)
{
    if (client->first == client->next)
        client_check_expiry(client, now_ns);
    if (client->identity == CLIENT_ID_SPENT && client->state != CLIENT_FAILED &&
        client_all_taken(client) && client_goodbye(client, now_ns))
        identity_renew(client);
    drive_connection(client, now_ns);
}

void client_reconnect(struct leat_client *client, uint64_t timeout_ns)
{
    struct client_pace pace = {.looks = CLIENT_SPINS - 1}; /* no spinning */
    uint64_t now_ns = client_now_ns(), deadline_ns = client_wait_end_ns(now_ns + timeout_ns);
    if (client->state == CLIENT_UP)
        client_look(client, now_ns);
    if (client->state == CLIENT_UP && client->looked_ns != now_ns && client_node_is_gone(client))
        client_hang_up(client, LEAT_ECLOSED, now_ns);
    client->retry_ns = 0;
    drive_connection(client, now_ns);
    while ((client->state == CLIENT_ASKED || client->state == CLIENT_MAPPED) &&
           !client_is_late(deadline_ns)) {
        client_pause(&pace);
        drive_connection(client, client_now_ns());
    }
}

/* ---- attach and detach ---- */

#define ATTACH_POLL_MS 250 /* a reply ends the wait at once */

static uint64_t table_count_for(uint32_t in_flight_max)
{
    uint64_t count = LEAT_RING_COMPLETIONS_MIN;
    while (count < in_flight_max)
        count *= 2;
    return count;
}

static int client_make(const struct leat_options *options, struct leat_client **ret_client)
{
    bool is_on_demand = (options->ring_bytes & LEAT_RING_ON_DEMAND) != 0;
    uint64_t ring_bytes = options->ring_bytes & ~LEAT_RING_ON_DEMAND;
    ring_bytes = ring_bytes ? ring_bytes : CLIENT_RING_BYTES;
    uint32_t in_flight = options->in_flight_max ? options->in_flight_max
                         : options->linger_ns   ? LINGER_IN_FLIGHT
                                                : CLIENT_IN_FLIGHT;
    char buffer[CLIENT_SOCKET_BYTES];
    const char *path = client_socket_path(options->socket, buffer);
    if (ring_bytes < LEAT_RING_BYTES_MIN || ring_bytes > LEAT_RING_BYTES_MAX ||
        (ring_bytes & (ring_bytes - 1)) != 0 || in_flight > LEAT_RING_COMPLETIONS_MAX ||
        strlen(path) >= sizeof(((struct leat_client *)NULL)->path) || options->reserved[0] != 0 ||
        (options->explanation == NULL) != (options->explanation_bytes == 0) ||
        (is_on_demand && options->linger_ns != 0))
        return LEAT_EINVAL;
    struct leat_client *client = calloc(1, sizeof(*client));
    if (!client)
        return LEAT_ENOMEM;
    client->socket = client->wake = client->wake_event = client->wake_timer = -1;
    client->process = client_process();
    snprintf(client->path, sizeof(client->path), "%s", path);
    client->is_on_demand = is_on_demand;
    client->ring_bytes = ring_bytes;
    client->in_flight_max = in_flight;
    client->table_count = table_count_for(in_flight);
    client->deadline_next_ns = UINT64_MAX;
    client->linger = (struct client_linger){.most_ns = options->linger_ns, .due_ns = UINT64_MAX};
    client->tasks = (struct client_tasks){
        .end = &client->tasks.first, .remind_ns = UINT64_MAX, .socket_is_free = true};
    client->appends = calloc(client->table_count, sizeof(*client->appends));
    client->outcomes = calloc(client->table_count, sizeof(*client->outcomes));
    client->log_places = calloc(CLIENT_LOG_PLACES, sizeof(*client->log_places));
    client->log_places_mask = CLIENT_LOG_PLACES - 1;
    bool has_memory = client->appends && client->outcomes && client->log_places;
    int rc = has_memory && client->process != 0 ? LEAT_OK : LEAT_ENOMEM;
    if (rc == LEAT_OK)
        rc = leat_uuid_random(&client->id);
    if (rc != LEAT_OK) {
        leat_detach(client);
        return rc;
    }
    *ret_client = client;
    return LEAT_OK;
}

static int attach_explain(const struct leat_options *options, int error, const char *path,
                          const char *refusal)
{
    if (options->explanation && error == LEAT_ENONODE)
        snprintf(options->explanation, options->explanation_bytes,
                 "no node answers at %s: start leatd, or set LEAT_SOCKET to its socket%s", path,
                 !options->socket && client_local_is_sought() ? ", or run leat cluster up" : "");
    else if (options->explanation)
        snprintf(options->explanation, options->explanation_bytes, "%s",
                 refusal[0] ? refusal : leat_error_text(error));
    return error;
}

int leat_attach(const struct leat_options *options, struct leat_client **ret_client)
{
    static const struct leat_options defaults;
    struct leat_client *client;
    if (!options)
        options = &defaults;
    int rc = client_make(options, &client);
    if (rc != LEAT_OK)
        return attach_explain(options, rc, "", "");
    uint64_t timeout_ns =
        options->attach_timeout_ns ? options->attach_timeout_ns : CLIENT_ATTACH_NS;
    uint64_t deadline_ns = client_deadline(client_now_ns(), timeout_ns);
    struct client_pace pace = {.looks = CLIENT_SPINS - 1}; /* no spinning */
    while (client->state != CLIENT_UP) {
        uint64_t now_ns = client_now_ns();
        client_drive(client, now_ns);
        rc = client->state == CLIENT_FAILED ? client->error
             : now_ns < deadline_ns         ? LEAT_OK
             : client->error != LEAT_OK     ? client->error
                                            : LEAT_EDEADLINE;
        if (client->state != CLIENT_UP && rc != LEAT_OK) {
            attach_explain(options, rc, client->path, client->refusal);
            leat_detach(client);
            return rc;
        }
        /* Hundreds of clients that spin for their replies would starve the node. */
        bool awaits_reply = client->state == CLIENT_ASKED || client->state == CLIENT_MAPPED;
        if (awaits_reply && now_ns + ATTACH_POLL_MS * CLIENT_MS < deadline_ns &&
            !client_task_current())
            (void)poll(&(struct pollfd){.fd = client->socket, .events = POLLIN}, 1, ATTACH_POLL_MS);
        else if (client->state != CLIENT_UP)
            client_await(client, &pace, 0, deadline_ns);
    }
    *ret_client = client;
    return LEAT_OK;
}

/* Members that are leaving their groups get the time that they would have waited for. */
static void tasks_finish(struct leat_client *client)
{
    struct client_pace pace = {0};
    leat_claim_abort(client);
    while (client->tasks.children)
        client->tasks.children->close(client->tasks.children);
    while (!client_is_forked(client) && client_tasks_linger(client)) {
        uint64_t now_ns = client_now_ns();
        if (client->state != CLIENT_FAILED)
            client_take_completions(client, now_ns);
        client_drive(client, now_ns);
        client_tasks_run(client, now_ns);
        client_pause(&pace);
    }
    client_tasks_free(client);
}

void leat_detach(struct leat_client *client)
{
    if (!client)
        return;
    client_linger_end(client);
    if (client->is_nonblocking)
        tasks_finish(client);
    if (!client_is_forked(client) && client->in_flight > 0)
        client_reconnect(client, CLIENT_GOODBYE_NS);
    if (!client_is_forked(client))
        client_goodbye_and_wait(client);
    client_socket_close(client);
    client_wake_close(client);
    client_rings_unmap(client, &client->rings);
    client_rings_unmap(client, &client->fresh);
    client_rings_unmap(client, &client->claim_rings);
    for (uint32_t i = 0; i < client->log_count; i++) {
        client_log_unmap(&client->logs[i]);
        client_tail_close(client, &client->logs[i]);
        free(client->logs[i].places);
    }
    leat_decompressor_release(&client->decompressor);
    client_txn_free(client->txn);
    free(client->logs);
    free(client->log_places);
    free(client->appends);
    free(client->outcomes);
    free(client);
}
