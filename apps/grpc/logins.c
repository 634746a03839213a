/* SPDX-License-Identifier: Apache-2.0
 *
 * Each request, and each session of the method Sessions, names its own credentials. Equal ones
 * share a check, and the connection keeps the results of passwords. What a token has proven stays
 * with the one stream or session that gave it.
 */
#include <openssl/crypto.h>
#include <stdlib.h>

#include "grpc.h"
#include "gateway/audit.h"

#define LOGINS_MAX   64u   /* that a connection keeps */
#define CHECKS_MAX   256u  /* of a connection at a time */
#define REFUSALS_MAX 8u    /* of a connection, while it has no session in the method Sessions */
#define REFUSAL_MS   1000u /* after which the same credentials are checked again */
#define USER_BUCKETS 1024u

static const char TOO_MANY_REFUSALS[] =
    "this connection had too many refused logins: connect again";

/* A user has it on each connection that holds an accepted login of that user. */
struct presence {
    struct presence *prev, *next;           /* of the connection */
    struct presence *user_prev, *user_next; /* in the bucket */
    struct client *client;
    unsigned logins;
    struct gateway_identity identity;
};

static struct presence *buckets[USER_BUCKETS];

/* ---- a user's connections ---- */

static void login_refuse(struct login *login, int error, const char *why)
{
    login->error = error;
    login->why = why;
}

static void presence_add(struct login *login)
{
    struct presence **bucket = &buckets[login->identity.slot % USER_BUCKETS], *presence;
    uint64_t others = 0;
    DL_FOREACH2(*bucket, presence, user_next)
    {
        bool is_same = presence->identity.version == login->identity.version;
        if (is_same && presence->client == login->client)
            break;
        others += is_same;
    }
    if (!presence && others >= grpc.options.user_connections_max) {
        login_refuse(login, LEAT_EQUOTA,
                     "this login has as many connections as the gateway allows, which is 512, or "
                     "twice its --user-sessions");
        return;
    }
    if (!presence) {
        if (!(presence = malloc(sizeof(*presence)))) {
            login_refuse(login, LEAT_ENOMEM, leat_error_text(LEAT_ENOMEM));
            return;
        }
        *presence = (struct presence){.client = login->client, .identity = login->identity};
        DL_APPEND(login->client->presences, presence);
        DL_APPEND2(*bucket, presence, user_prev, user_next);
    }
    presence->logins++;
    login->presence = presence;
}

static void presence_drop(struct presence *presence)
{
    if (!presence || --presence->logins > 0)
        return;
    DL_DELETE(presence->client->presences, presence);
    DL_DELETE2(buckets[presence->identity.slot % USER_BUCKETS], presence, user_prev, user_next);
    free(presence);
}

bool logins_are_valid(const struct client *client)
{
    const struct presence *presence;
    DL_FOREACH (client->presences, presence) {
        if (gateway_identity_is_valid(&presence->identity))
            return true;
    }
    return gateway_identity_is_valid(gateway_anonymous(client->connection));
}

/* ---- the cache and the checks. Each list holds a reference ---- */

void login_drop(struct login *login)
{
    if (!login || --login->references > 0)
        return;
    LEAT_ASSERT(!login->check.pending);
    presence_drop(login->presence);
    explicit_bzero(login, sizeof(*login));
    free(login);
}

static struct login *login_among(struct login *list, const struct credentials *given)
{
    struct login *login;
    DL_FOREACH (list, login) {
        if (!login->has_token && strcmp(login->credentials.bytes, given->bytes) == 0 &&
            CRYPTO_memcmp(&login->credentials, given, sizeof(*given)) == 0)
            break;
    }
    return login;
}

static void cache_remove(struct client *client, struct login *login)
{
    DL_DELETE(client->logins, login);
    login_drop(login);
}

static void cache_add(struct client *client, struct login *login)
{
    struct login *former = login_among(client->logins, &login->credentials), *each;
    unsigned count;
    DL_COUNT(client->logins, each, count);
    if (former || count >= LOGINS_MAX)
        cache_remove(client, former ? former : client->logins->prev);
    login->has_token = false;
    login->references++;
    DL_PREPEND(client->logins, login);
}

static struct login *cache_recall(struct client *client, const struct credentials *given)
{
    struct login *login = login_among(client->logins, given);
    if (!login)
        return NULL;
    if (login->error == LEAT_OK ? !gateway_identity_is_valid(&login->identity)
                                : now_ms() - login->checked_ms >= REFUSAL_MS) {
        cache_remove(client, login);
        return NULL;
    }
    DL_DELETE(client->logins, login);
    DL_PREPEND(client->logins, login);
    return login;
}

static void checks_cancel(struct client *client)
{
    while (client->checked) {
        struct login *login = client->checked;
        DL_DELETE(client->checked, login);
        gateway_identify_cancel(&login->check);
        login_refuse(login, LEAT_ECLOSED, TOO_MANY_REFUSALS);
        login_drop(login);
    }
    client->check_count = 0;
}

static void on_identified(struct gateway_check *check, const struct gateway_identity *identity,
                          bool is_by_token)
{
    struct login *login = (struct login *)check;
    struct client *client = login->client;
    struct stream *stream;
    DL_DELETE(client->checked, login);
    client->check_count--;
    login->checked_ms = now_ms();
    login->is_by_token = is_by_token;
    login->error = LEAT_OK;
    if (identity)
        login->identity = *identity;
    else
        login_refuse(login, LEAT_EPERM, "wrong user name or password");
    if (login->identity.is_user)
        presence_add(login);
    if (is_by_token)
        explicit_bzero(&login->credentials, sizeof(login->credentials));
    else
        cache_add(client, login);
    if (login->error != LEAT_OK && client->proven_slots == 0 &&
        ++client->refused_logins >= REFUSALS_MAX) {
        client_dismiss(client);
        checks_cancel(client);
    }
    login_drop(login);
    streams_wake(&client->awaiting_login);
    DL_FOREACH (client->streams, stream) {
        if (stream->shared)
            stream_park(stream, &grpc.due);
    }
    client_touch(client);
}

static void check_begin(struct login *login, const struct gateway_token *token)
{
    struct client *client = login->client;
    const struct credentials *given = &login->credentials;
    size_t password_at = strlen(given->bytes) + 1;
    login->check.done = on_identified;
    login->has_token = token->id != 0;
    if (client->refused_logins >= REFUSALS_MAX && client->proven_slots == 0) {
        login_refuse(login, LEAT_ECLOSED, TOO_MANY_REFUSALS);
    } else if (!gateway_identify(client->connection, given->bytes, given->bytes + password_at,
                                 given->length - password_at, token, &login->check)) {
        login_refuse(login, LEAT_ENOMEM, leat_error_text(LEAT_ENOMEM));
    } else {
        login->error = LEAT_EAGAIN;
        login->references++;
        DL_APPEND(client->checked, login);
        client->check_count++;
    }
}

bool logins_are_busy(const struct client *client)
{
    return client->check_count >= CHECKS_MAX;
}

struct login *login_take(struct client *client, const struct credentials *given,
                         const struct gateway_token *token)
{
    struct login *login = cache_recall(client, given);
    if (login && login->error != LEAT_OK && token->id != 0)
        login = NULL;
    if (!login && token->id == 0)
        login = login_among(client->checked, given);
    if (login) {
        login->references++;
        return login;
    }
    LEAT_ASSERT(!logins_are_busy(client));
    if (!(login = malloc(sizeof(*login))))
        return NULL;
    *login = (struct login){.client = client, .references = 1, .credentials = *given};
    if (given->length > 0)
        check_begin(login, token);
    else if (gateway_identity_is_valid(gateway_anonymous(client->connection)))
        login->identity = *gateway_anonymous(client->connection);
    else
        login_refuse(login, LEAT_EPERM, "the gateway needs a user and a password");
    return login;
}

void logins_free(struct client *client)
{
    checks_cancel(client);
    while (client->logins)
        cache_remove(client, client->logins);
    LEAT_ASSERT(!client->presences && client->proven_slots == 0);
}

/* ---- a stream's login ---- */

/* Even while the connection is busy, a login in its cache goes on. */
static bool may_take(struct client *client, const struct credentials *given)
{
    if (!logins_are_busy(client))
        return true;
    const struct login *login = cache_recall(client, given);
    return login && login->error == LEAT_OK;
}

bool login_find(struct stream *stream)
{
    struct client *client = stream->client;
    struct head *head = &stream->head;
    if (head->credentials.length == 0) {
        stream->identity = *gateway_anonymous(client->connection);
        if (!gateway_identity_is_valid(&stream->identity))
            stream_fail(
                stream, STATUS_UNAUTHENTICATED, LEAT_EPERM,
                "log in with the metadata authorization: Basic, and NAME:PASSWORD in base64");
        return !stream->has_ended;
    }
    if (head->method != METHOD_SESSION)
        head->token.id = 0;
    if (!stream->login && may_take(client, &head->credentials) &&
        !(stream->login = login_take(client, &head->credentials, &head->token))) {
        stream_refuse(stream, LEAT_ENOMEM, NULL);
        return false;
    }
    const struct login *login = stream->login;
    int error = login ? login->error : LEAT_EAGAIN;
    if (error == LEAT_OK)
        stream->identity = login->identity;
    else if (error == LEAT_EAGAIN)
        stream_park(stream, &client->awaiting_login);
    else if (error == LEAT_EPERM)
        stream_fail(stream, STATUS_UNAUTHENTICATED, error, "%s", login->why);
    else
        stream_refuse(stream, error == LEAT_ECLOSED ? LEAT_EAGAIN : error, login->why);
    return error == LEAT_OK;
}

int login_review(const struct gateway_identity *identity, const struct target *target, char *why)
{
    if (!gateway_identity_is_valid(identity)) {
        (void)snprintf(why, WHY_BYTES, "the login was revoked");
        return LEAT_EPERM;
    }
    if (!target || gateway_identity_may(identity, target->log, LEAT_MAY_INVOKE))
        return LEAT_OK;
    gateway_identity_refused(identity, "invoke", target->name);
    (void)snprintf(why, WHY_BYTES, "the right to invoke the service '%s' was revoked",
                   target->name);
    return LEAT_EACCESS;
}

bool login_holds(struct stream *stream)
{
    char why[WHY_BYTES];
    int rc = login_review(&stream->identity, stream->target, why);
    if (rc == LEAT_OK)
        return true;
    if (stream->numbering.session) {
        session_close(stream->numbering.session);
        grpc.counters.revoked_sessions++;
    }
    stream_fail(stream, rc == LEAT_EPERM ? STATUS_UNAUTHENTICATED : STATUS_PERMISSION_DENIED, rc,
                "%s", why);
    return false;
}

uint32_t login_share(const struct client *client, const struct gateway_identity *identity)
{
    const uint32_t half = SHARES / 2;
    return identity->is_user ? identity->slot % half
                             : half + (uint32_t)(gateway_connection_id(client->connection) % half);
}
