/* SPDX-License-Identifier: Apache-2.0
 *
 * See server.h.
 */
#include "standby/server.h"

#include <errno.h>
#include <inttypes.h>
#include <netdb.h>
#include <poll.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/system/http.h"
#include "standby/presence.h"

#define THREADS_MAX  128u
#define HANDSHAKE_NS (5 * STANDBY_SECOND_NS)
#define IDLE_NS      (120 * STANDBY_SECOND_NS) /* longer than a round and an interval */
#define FLUSH_NS     (200 * STANDBY_MS_NS)
#define STOP_NS      (3 * STANDBY_SECOND_NS)

struct standby_server standby_server;

/* ---- answers ---- */

static int end_send(struct standby_session *session, int rc)
{
    struct {
        int64_t error;
        char text[STANDBY_ERROR_BYTES];
    } body = {.error = rc};
    size_t text_bytes = rc == LEAT_OK ? 0 : strlen(session->error) + 1;
    memcpy(body.text, session->error, text_bytes);
    return standby_link_send(&session->link, STANDBY_END, &body, 8 + (text_bytes + 7) / 8 * 8);
}

static int take_answer(struct standby_session *session, uint64_t after_ns)
{
    struct standby_cut *cut = NULL;
    struct standby_buffer *body = &session->walk.buffer;
    int rc = standby_server.source->take(session, after_ns, &cut);
    if (rc != LEAT_OK)
        return end_send(session, rc);
    size_t before_bytes = session->sent ? standby_cut_bytes(session->sent) : 0;
    rc = standby_buffer_reserve(body, standby_differences_bytes_max(standby_cut_bytes(cut)))
             ? standby_link_send(&session->link, STANDBY_CUT, body->bytes,
                                 standby_differences_write(session->sent, before_bytes, cut,
                                                           standby_cut_bytes(cut), body->bytes))
             : standby_fail(session->link.error, LEAT_ENOMEM, "no memory for a cut");
    free(session->sent);
    session->sent = cut;
    session->is_in_round = true;
    return rc;
}

static int frames_send(void *visitor, const uint8_t *bytes, size_t length_bytes)
{
    return standby_link_send(visitor, STANDBY_FRAMES, bytes, length_bytes);
}

/* Does this copy's own chain, from the segment's base, lead over the walk's position? */
static bool segment_holds(struct standby_walk *walk)
{
    const struct standby_walk before = *walk;
    uint64_t position = walk->range.chain.position;
    int rc = LEAT_OK;
    walk->visit = NULL;
    walk->range.flags = 0;
    walk->range.chain = (struct leat_chain){.position = leat_segment_base(&walk->shape, position)};
    while (rc == LEAT_OK && walk->range.chain.position <= position)
        rc = standby_walk_step(walk);
    walk->range = before.range;
    walk->shape = before.shape;
    walk->visit = before.visit;
    return rc == LEAT_OK;
}

/* LEAT_ECHAIN only if the follower has another history (SB5), and LEAT_ECORRUPT for damage. */
static int range_walk(struct standby_session *session)
{
    struct standby_walk *walk = &session->walk;
    bool continues = walk->range.flags & STANDBY_RANGE_CONTINUES;
    int rc = standby_walk_step(walk);
    if (rc == LEAT_ECHAIN && continues && segment_holds(walk) &&
        (rc = standby_walk_step(walk)) == LEAT_ECHAIN) /* it was not repaired meanwhile */
        return standby_fail(session->error, rc,
                            "its frames do not continue the standby's at position %" PRIu64,
                            walk->range.chain.position);
    while (rc == LEAT_OK && !standby_walk_is_done(walk))
        rc = standby_walk_step(walk);
    if (rc == LEAT_ECHAIN)
        return standby_fail(session->error, LEAT_ECORRUPT,
                            "its copy is damaged at position %" PRIu64, walk->range.chain.position);
    if (rc == LEAT_EVERSION)
        return standby_fail(session->error, rc, "a frame is of a later release than the server");
    return rc;
}

static int read_answer(struct standby_session *session, const struct standby_message *message)
{
    const struct standby_source *source = standby_server.source;
    struct standby_link *link = &session->link;
    uint64_t flushed_ns = standby_now_ns();
    int prepared = source->prepare(session), rc = LEAT_OK;
    for (uint32_t i = 0; rc == LEAT_OK && i < message->range_count; i++) {
        int result = prepared;
        if (prepared == LEAT_OK) {
            session->walk.range = message->ranges[i];
            (void)standby_fail(session->error, LEAT_ENOMEM, "it has no memory");
            result = source->open(session);
            result = result == LEAT_OK ? range_walk(session) : result;
            if (source->close)
                source->close(session, result);
        }
        if (link->error[0])
            return LEAT_ECLOSED;
        standby_server.read_failures += result != LEAT_OK;
        rc = end_send(session, result);
        if (rc == LEAT_OK && standby_now_ns() - flushed_ns > FLUSH_NS) {
            rc = standby_link_flush(link);
            flushed_ns = standby_now_ns();
        }
    }
    return rc;
}

/* Outside a round, a DONE only tells that the follower has a new cut (SB17). */
static void done_take(struct standby_session *session, bool is_stored)
{
    struct standby_server *server = &standby_server;
    if (server->source->done)
        server->source->done(session);
    if (is_stored)
        server->allowed[session->allowed_at].followed_ns = standby_now_ns();
    if (is_stored && session->is_in_round) {
        server->round_ns = standby_now_ns();
        server->rounds++;
    }
    session->is_in_round = false;
}

static int message_answer(struct standby_session *session)
{
    struct standby_message message;
    int rc = standby_link_receive(&session->link, false, &message);
    if (rc != LEAT_OK)
        return rc;
    if (message.head.kind == STANDBY_TAKE)
        return take_answer(session, message.value);
    if (message.head.kind == STANDBY_READ)
        return read_answer(session, &message);
    done_take(session, message.value != 0);
    return LEAT_OK;
}

/* ---- sessions ---- */

/* Accepts only the listed ids, from the listed serials on (SB11). */
static int session_admit(struct standby_session *session, uint32_t *ret_id)
{
    const struct standby_server *server = &standby_server;
    struct standby_link *link = &session->link;
    uint32_t at = 0;
    int rc = standby_link_hear(link, ret_id);
    if (rc == LEAT_EVERSION)
        (void)standby_link_greet(link, 0);
    if (rc != LEAT_OK)
        return rc;
    while (at < server->allowed_count && server->allowed[at].node_id != *ret_id)
        at++;
    rc = standby_link_greet(link, at < server->allowed_count ? server->config->node_id : 0);
    if (at == server->allowed_count)
        return standby_fail(link->error, LEAT_EPERM, "node %u is not in --allow", *ret_id);
    session->allowed_at = at;
    if (rc == LEAT_OK)
        rc = standby_link_secure(link, server->config, false, *ret_id,
                                 server->allowed[at].serial_min);
    return rc != LEAT_OK ? rc
                         : standby_link_send(link, STANDBY_WELCOME,
                                             &(uint64_t){server->source->is_follower}, 8);
}

/* A refused follower tries again and again. One line in ten seconds tells of that. */
static void refusal_tell(const struct standby_session *session)
{
    static _Atomic uint64_t told_ns;
    standby_server.refusals++;
    if (told_ns != 0 && standby_now_ns() - told_ns < 10 * STANDBY_SECOND_NS)
        return;
    told_ns = standby_now_ns();
    cli_say(CLI_OK, "%s: refused %s: %s", standby_server.name, session->peer, session->link.error);
}

static void session_free(struct standby_session *session)
{
    standby_link_close(&session->link);
    free(session->walk.buffer.bytes);
    free(session->sent);
    free(session);
}

static void *session_run(void *argument)
{
    struct standby_server *server = &standby_server;
    struct standby_session *session = argument;
    uint32_t node_id = 0;
    int rc = session_admit(session, &node_id);
    if (rc == LEAT_OK) {
        cli_say(CLI_OK, "%s: node %u follows from %s", server->name, node_id, session->peer);
        session->link.until_ns = 0;
        server->followers++;
        while (message_answer(session) == LEAT_OK)
            continue;
        server->source->end(session);
        server->followers--;
        cli_say(CLI_OK, "%s: node %u has left: %s", server->name, node_id, session->link.error);
    } else if (rc != LEAT_ECLOSED) { /* and not only a look at the port */
        refusal_tell(session);
    }
    session_free(session);
    server->threads--;
    return NULL;
}

static bool thread_start(void *(*run)(void *), void *argument)
{
    pthread_t thread;
    standby_server.threads++;
    if (pthread_create(&thread, NULL, run, argument) == 0) {
        (void)pthread_detach(thread);
        return true;
    }
    standby_server.threads--;
    return false;
}

static void session_accept(struct standby_server *server)
{
    struct sockaddr_storage address;
    socklen_t address_bytes = sizeof(address);
    int connection = accept4(server->listener, (struct sockaddr *)&address, &address_bytes,
                             SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (connection < 0) {
        usleep(10000); /* descriptors may have run out */
        return;
    }
    struct standby_session *session =
        server->threads < THREADS_MAX ? calloc(1, sizeof(*session) + server->source->session_bytes)
                                      : NULL;
    if (!session) {
        server->refusals++;
        close(connection);
        return;
    }
    session->source = session + 1;
    session->link.socket = connection;
    session->link.silence_ns = IDLE_NS;
    session->link.until_ns = standby_now_ns() + HANDSHAKE_NS;
    session->link.sent_bytes = &server->sent_bytes;
    session->link.received_bytes = &server->received_bytes;
    session->walk = (struct standby_walk){.visit = frames_send, .visitor = &session->link};
    (void)getnameinfo((struct sockaddr *)&address, address_bytes, session->peer,
                      sizeof(session->peer), NULL, 0, NI_NUMERICHOST);
    if (!thread_start(session_run, session))
        session_free(session);
}

static void presence_answer(const struct standby_server *server, int listener)
{
    struct standby_presence rows[LEAT_NODES_MAX];
    for (uint32_t i = 0; i < server->allowed_count; i++) {
        uint64_t followed_ns = server->allowed[i].followed_ns;
        rows[i] = (struct standby_presence){
            server->allowed[i].node_id, followed_ns != 0,
            standby_now_ns() - (followed_ns != 0 ? followed_ns : server->began_ns)};
    }
    standby_presence_answer(listener, rows, server->allowed_count);
}

static void *listener_run(void *argument)
{
    struct standby_server *server = argument;
    int presence = -1;
    while (!standby_is_over()) {
        if (presence < 0 && !server->source->is_follower)
            presence = standby_presence_listen(server->config);
        struct pollfd listeners[] = {{server->listener, POLLIN, 0}, {presence, POLLIN, 0}};
        (void)poll(listeners, 2, 100);
        if (listeners[0].revents != 0)
            session_accept(server);
        if (listeners[1].revents != 0)
            presence_answer(server, presence);
    }
    if (presence >= 0)
        close(presence);
    close(server->listener);
    server->threads--;
    return NULL;
}

/* ---- starting and stopping ---- */

static bool allowed_add(struct standby_server *server, const char *text, size_t length)
{
    char item[48];
    uint64_t node_id, serial = 0;
    if (length >= sizeof(item) || server->allowed_count == LEAT_NODES_MAX)
        return false;
    (void)snprintf(item, sizeof(item), "%.*s", (int)length, text);
    char *colon = strchr(item, ':');
    if (colon)
        *colon = 0;
    if (!cli_number(item, UINT32_MAX, &node_id) || node_id == 0 ||
        (colon && !cli_number(colon + 1, LEAT_SERIAL_MAX, &serial)))
        return false;
    for (uint32_t i = 0; i < server->allowed_count; i++) {
        if (server->allowed[i].node_id == node_id)
            return false;
    }
    server->allowed[server->allowed_count].node_id = (uint32_t)node_id;
    server->allowed[server->allowed_count++].serial_min = serial;
    return true;
}

int standby_server_configure(const struct cli_common *common, const char *listen, const char *allow)
{
    standby_server.name = common->name;
    if (!leat_parse_listen(listen, 0, &standby_server.address))
        return cli_usage(common, "--listen is '%s', expected an address and a port such as :%u",
                         listen, STANDBY_PORT);
    if (!allow)
        return cli_usage(common, "--allow is missing, expected the followers as ID:SERIAL,...");
    for (const char *item = allow;; item++) {
        size_t length = strcspn(item, ",");
        if (!allowed_add(&standby_server, item, length))
            return cli_usage(common,
                             "--allow has '%.*s', expected up to %u different node ids, each as "
                             "ID:SERIAL or ID",
                             (int)length, item, LEAT_NODES_MAX);
        item += length;
        if (*item == 0)
            return CLI_OK;
    }
}

int standby_server_start(const struct leat_config *config, const struct standby_source *source,
                         const char *listen_text)
{
    struct standby_server *server = &standby_server;
    server->config = config;
    server->source = source;
    server->round_ns = server->began_ns = standby_now_ns();
    server->listener =
        socket(server->address.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (server->listener < 0 ||
        setsockopt(server->listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)) != 0 ||
        bind(server->listener, (struct sockaddr *)&server->address, sizeof(server->address)) != 0 ||
        listen(server->listener, (int)THREADS_MAX) != 0)
        return cli_fail(CLI_FAILED, LEAT_ESYSTEM, "%s: cannot listen at %s: %s", server->name,
                        listen_text, strerror(errno));
    if (!thread_start(listener_run, server))
        return cli_fail(CLI_FAILED, LEAT_ESYSTEM, "%s: cannot start a thread", server->name);
    return cli_say(CLI_OK, "%s: listening at %s", server->name, listen_text);
}

bool standby_server_stop(void)
{
    for (uint64_t until_ns = standby_now_ns() + STOP_NS;
         standby_server.threads > 0 && standby_now_ns() < until_ns;)
        usleep(5000);
    return standby_server.threads == 0;
}

void standby_server_metrics(FILE *out)
{
    const struct standby_server *server = &standby_server;
    const char *prefix = "leat_standby_server";
    uint64_t round_ns = server->round_ns;
    leat_metric(out, prefix, "followers", "Followers that are connected", server->followers);
    leat_metric(out, prefix, "refusals_total", "Connections that were refused", server->refusals);
    leat_metric(out, prefix, "rounds_total", "Cuts of this server that a follower has stored",
                server->rounds);
    leat_metric(out, prefix, "round_age_seconds",
                "Time since the last of those cuts, or since the server's start",
                (standby_now_ns() - round_ns) / STANDBY_SECOND_NS);
    leat_metric(out, prefix, "read_failures_total", "Reads of a log that failed",
                server->read_failures);
    leat_metric(out, prefix, "sent_bytes_total", "Bytes sent to followers", server->sent_bytes);
    leat_metric(out, prefix, "received_bytes_total", "Bytes received from followers",
                server->received_bytes);
}
