/* SPDX-License-Identifier: Apache-2.0
 *
 * Each request names its own credentials. A connection checks one at a time, and keeps the results.
 * A stream gets a copy of the identity that its own credentials have proven.
 */
#include <openssl/crypto.h>
#include <stdlib.h>

#include "grpc.h"

#define LOGINS_MAX   64u   /* that a connection keeps */
#define REFUSALS_MAX 8u    /* of a connection */
#define REFUSAL_MS   1000u /* after which the same credentials are checked again */

struct login {
    struct login *prev, *next; /* the most recently used is first */
    struct credentials credentials;
    struct gateway_identity identity;
    bool is_accepted, is_crowded;
    uint64_t checked_ms;
};

static void login_free(struct login *login)
{
    explicit_bzero(login, sizeof(*login));
    free(login);
}

static void login_remove(struct client *client, struct login *login)
{
    DL_DELETE(client->logins, login);
    login_free(login);
}

/* A remote caller has one connection for its session, and one for queries. */
static bool has_enough_connections(const struct gateway_identity *identity)
{
    const struct client *client;
    const struct login *login;
    uint64_t count = 0;
    DL_FOREACH (grpc.clients, client) {
        DL_FOREACH (client->logins, login)
            count += login->is_accepted && login->identity.version == identity->version;
    }
    return identity->is_user && count >= 2 * grpc.options.user_sessions_max;
}

static void on_identified(void *session, const struct gateway_identity *identity)
{
    struct client *client = session;
    struct login *login = client->checked, *each;
    unsigned count;
    client->checked = NULL;
    login->is_crowded = identity && has_enough_connections(identity);
    login->is_accepted = identity && !login->is_crowded;
    login->checked_ms = now_ms();
    if (identity)
        login->identity = *identity;
    DL_COUNT(client->logins, each, count);
    if (count >= LOGINS_MAX)
        login_remove(client, client->logins->prev);
    DL_PREPEND(client->logins, login);
    if (!login->is_accepted && ++client->refused_logins >= REFUSALS_MAX)
        client_dismiss(client);
    streams_wake(&client->awaiting_login);
    client_touch(client);
}

static const struct login *login_recall(struct client *client, const struct credentials *given)
{
    struct login *login;
    DL_FOREACH (client->logins, login) {
        if (CRYPTO_memcmp(&login->credentials, given, sizeof(*given)) == 0)
            break;
    }
    if (!login)
        return NULL;
    if (login->is_accepted ? !gateway_identity_is_valid(&login->identity)
                           : now_ms() - login->checked_ms >= REFUSAL_MS) {
        login_remove(client, login);
        return NULL;
    }
    DL_DELETE(client->logins, login);
    DL_PREPEND(client->logins, login);
    return login;
}

static void login_await(struct stream *stream)
{
    struct client *client = stream->client;
    const struct credentials *given = &stream->head.credentials;
    if (client->refused_logins >= REFUSALS_MAX) {
        stream_fail(stream, STATUS_UNAVAILABLE, LEAT_EAGAIN,
                    "this connection had too many refused logins: connect again");
        return;
    }
    if (!client->checked) {
        client->checked = calloc(1, sizeof(*client->checked));
        if (!client->checked) {
            stream_refuse(stream, LEAT_ENOMEM, NULL);
            return;
        }
        size_t password_at = strlen(given->bytes) + 1;
        client->checked->credentials = *given;
        gateway_identify(client->connection, given->bytes, given->bytes + password_at,
                         given->length - password_at, on_identified);
    }
    stream_park(stream, &client->awaiting_login);
}

bool login_find(struct stream *stream)
{
    if (stream->head.credentials.length == 0) {
        if (gateway_needs_login())
            stream_fail(
                stream, STATUS_UNAUTHENTICATED, LEAT_EPERM,
                "log in with the metadata authorization: Basic, and NAME:PASSWORD in base64");
        return !stream->has_ended;
    }
    const struct login *login = login_recall(stream->client, &stream->head.credentials);
    if (!login)
        login_await(stream);
    else if (login->is_crowded)
        stream_refuse(stream, LEAT_EQUOTA,
                      "this login has as many connections as the gateway allows, which is twice "
                      "its --user-sessions");
    else if (!login->is_accepted)
        stream_fail(stream, STATUS_UNAUTHENTICATED, LEAT_EPERM, "wrong user name or password");
    else
        stream->identity = login->identity;
    return login && login->is_accepted;
}

bool login_holds(struct stream *stream)
{
    const struct target *target = stream->target;
    bool is_valid = gateway_identity_is_valid(&stream->identity);
    if (is_valid &&
        (!target || gateway_identity_may(&stream->identity, target->log, LEAT_MAY_INVOKE)))
        return true;
    if (stream->numbering.session) {
        session_close(stream->numbering.session);
        grpc.counters.revoked_sessions++;
    }
    if (is_valid)
        stream_fail(stream, STATUS_PERMISSION_DENIED, LEAT_EACCESS,
                    "the right to invoke the service '%s' was revoked", target->name);
    else
        stream_fail(stream, STATUS_UNAUTHENTICATED, LEAT_EPERM, "the login was revoked");
    return false;
}

uint32_t login_share(const struct stream *stream)
{
    const uint32_t half = SHARES / 2;
    return stream->identity.is_user
               ? stream->identity.slot % half
               : half + (uint32_t)(gateway_connection_id(stream->client->connection) % half);
}

bool logins_are_valid(const struct client *client)
{
    const struct login *login;
    DL_FOREACH (client->logins, login) {
        if (login->is_accepted && gateway_identity_is_valid(&login->identity))
            return true;
    }
    return !gateway_needs_login();
}

void logins_free(struct client *client)
{
    while (client->logins)
        login_remove(client, client->logins);
    if (client->checked)
        login_free(client->checked);
}
