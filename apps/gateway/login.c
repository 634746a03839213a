/* SPDX-License-Identifier: Apache-2.0
 *
 * Checks passwords. A login first waits for a read barrier on the users' log, and then for one of
 * two places in libuv's thread pool. The rest of the pool stays free for other work.
 *
 * An unknown name costs the same hash as a wrong password. A password that was verified before is
 * recognized by a quick hash, so that clients can reconnect cheaply. The next place goes to the
 * address with the fewest recent refusals, so wrong passwords delay only their sender's address.
 */
#include <grp.h>
#include <openssl/crypto.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/text/line.h"
#include "gateway_private.h"

#define HASHING_MAX  2u
#define REFUSALS_MAX 8u /* of a connection; each attempt renews its time for logging in */
#define PEER_BUCKETS 4096u
#define FORGIVE_MS   60000u /* after its last refusal, an address counts as any other */

/* The addresses with one hash. */
struct peer {
    uint64_t refusals, refused_ms;
};

struct login {
    uv_work_t work;
    struct login *next;
    struct gateway_connection *connection; /* NULL: it has closed */
    void (*done)(void *session, bool accepted);
    void (*identified)(void *session, const struct gateway_identity *identity); /* or this */
    struct peer *peer;
    char name[GATEWAY_NAME_BYTES];
    uint8_t password[LEAT_BOM_BYTES + GATEWAY_PASSWORD_BYTES + 2]; /* see login_hash_matches() */
    size_t password_bytes;
    bool is_anonymous, is_accepted, is_scram;
    uint64_t proven_version; /* of the user whose SCRAM proof was right; 0: none */
    struct user user;        /* a copy, for the other thread */
    struct gateway_identity identity;
};

static struct login *waiting, **waiting_end = &waiting;
static unsigned hashing;
static struct peer peers[PEER_BUCKETS];

bool gateway_needs_login(void)
{
    return users_are_required() || gateway_requires_tls();
}

bool gateway_identity_is_valid(const struct gateway_identity *identity)
{
    return identity->is_user ? users_at(identity->slot)->version == identity->version
                             : !gateway_needs_login();
}

bool gateway_is_logged_in(const struct gateway_connection *connection)
{
    return gateway_program->has_login && connection->session
               ? gateway_program->has_login(connection->session)
               : gateway_identity_is_valid(&connection->identity);
}

uint32_t gateway_identity_uid(const struct gateway_identity *identity)
{
    return identity->is_user ? identity->uid : geteuid();
}

uint32_t gateway_uid(const struct gateway_connection *connection)
{
    return gateway_identity_uid(&connection->identity);
}

const char *gateway_user_name(const struct gateway_connection *connection)
{
    return connection->identity.is_user && gateway_is_logged_in(connection)
               ? users_at(connection->identity.slot)->record.name
               : NULL;
}

const char *gateway_user_next(uint32_t uid, uint32_t *cursor)
{
    while (*cursor < USERS_MAX) {
        const struct user *user = users_at((*cursor)++);
        if (user->version != 0 && user->record.uid == uid)
            return user->record.name;
    }
    return NULL;
}

void gateway_logout(struct gateway_connection *connection)
{
    connection->identity = (struct gateway_identity){0};
}

void login_forget(struct gateway_connection *connection)
{
    if (connection->login)
        connection->login->connection = NULL;
    connection->login = NULL;
}

static void login_free(struct login *login)
{
    explicit_bzero(login, sizeof(*login));
    free(login);
}

static void groups_find(struct gateway_identity *identity)
{
    struct passwd entry, *found = NULL;
    char strings[4096];
    int count = GATEWAY_GROUPS_MAX;
    if (getpwuid_r(identity->uid, &entry, strings, sizeof(strings), &found) != 0 || !found)
        return;
    (void)getgrouplist(entry.pw_name, entry.pw_gid, identity->groups, &count);
    identity->group_count = count < GATEWAY_GROUPS_MAX ? count : GATEWAY_GROUPS_MAX;
}

static bool hash_matches(const struct user *user, const void *password, size_t password_bytes)
{
    uint8_t hash[USER_HASH_BYTES];
    return user_hash(&user->record, password, password_bytes, hash) &&
           CRYPTO_memcmp(hash, user->record.hash, sizeof(hash)) == 0 && user->version != 0;
}

/* A client may send a file's byte order mark and line end along with the password. It is first
 * tried as it came, because `user add` of 0.5.0 stored the mark too. */
static bool login_hash_matches(const struct login *login)
{
    size_t length = login->password_bytes;
    const char *text = leat_line_text((const char *)login->password, &length);
    return hash_matches(&login->user, login->password, login->password_bytes) ||
           (length < login->password_bytes && hash_matches(&login->user, text, length));
}

/* On a thread of the pool. */
static void login_check(uv_work_t *work)
{
    struct login *login = work->data;
    struct user *user = &login->user;
    uint8_t digest[USER_HASH_BYTES];
    if (login->is_scram) {
        login->is_accepted = user->version != 0 && user->version == login->proven_version;
    } else if (!login->is_anonymous &&
               HMAC(EVP_sha256(), user->record.salt, sizeof(user->record.salt), login->password,
                    login->password_bytes, digest, NULL)) {
        login->is_accepted =
            (user->has_digest && CRYPTO_memcmp(digest, user->digest, sizeof(digest)) == 0) ||
            login_hash_matches(login);
        memcpy(user->digest, digest, sizeof(digest));
    }
    if (login->is_accepted)
        groups_find(&login->identity);
}

static struct peer *peer_of(const char *address)
{
    uint32_t hash = 0;
    while (*address)
        hash = hash * 31 + (uint8_t)*address++;
    return &peers[hash % PEER_BUCKETS];
}

static uint64_t peer_refusals(const struct peer *peer)
{
    return uv_now(gateway_loop()) - peer->refused_ms < FORGIVE_MS ? peer->refusals : 0;
}

/* Takes the oldest login of those whose address has the fewest refusals. */
static struct login *waiting_take(void)
{
    struct login **best = &waiting;
    for (struct login **each = best; *each && peer_refusals((*best)->peer) > 0;
         each = &(*each)->next) {
        if (peer_refusals((*each)->peer) < peer_refusals((*best)->peer))
            best = each;
    }
    struct login *login = *best;
    *best = login->next;
    if (!login->next)
        waiting_end = best;
    return login;
}

static void logins_start(void);

static void login_checked(uv_work_t *work, int status)
{
    struct login *login = work->data;
    struct gateway_connection *connection = login->connection;
    struct user *user = users_at(login->identity.slot);
    bool is_accepted = status == 0 && login->is_accepted && user->version == login->user.version;
    if (is_accepted && !login->is_scram) {
        user->has_digest = true;
        memcpy(user->digest, login->user.digest, sizeof(user->digest));
    }
    is_accepted |= login->is_anonymous && !gateway_needs_login();
    gateway_counters.failed_logins += !is_accepted;
    if (!is_accepted)
        *login->peer = (struct peer){peer_refusals(login->peer) + 1, uv_now(gateway_loop())};
    if (connection && login->identified) {
        connection->login = NULL;
        login->identified(connection->session, is_accepted ? &login->identity : NULL);
    } else if (connection) {
        if (is_accepted)
            connection->identity = login->identity;
        connection->login = NULL;
        connection->has_input = true;
        connection_touch(connection);
        login->done(connection->session, is_accepted);
        if (!is_accepted && ++connection->refused_logins >= REFUSALS_MAX)
            gateway_close(connection);
    }
    login_free(login);
    hashing--;
    logins_start();
}

static void logins_start(void)
{
    while (waiting && hashing < HASHING_MAX) {
        struct login *login = waiting_take();
        if (!login->connection) {
            login_free(login);
            continue;
        }
        const struct user *user = users_find(login->name, &login->identity.slot);
        login->user = user ? *user : (struct user){.record.iterations = USER_ITERATIONS};
        login->is_anonymous = !gateway_needs_login() && !login->is_scram;
        login->identity.is_user = !login->is_anonymous;
        login->identity.version = login->user.version;
        login->identity.uid = login->user.record.uid;
        login->work.data = login;
        hashing++;
        (void)uv_queue_work(gateway_loop(), &login->work, login_check, login_checked);
    }
}

/* If the barrier failed, the local table decides. The connection's requests will fail too. */
static void login_enqueue(void *user, int error)
{
    struct login *login = user;
    (void)error;
    *waiting_end = login;
    waiting_end = &login->next;
    logins_start();
}

/* `given` has the callback, and the password or the proof. */
static void login_begin(struct gateway_connection *connection, const char *name,
                        const struct login *given)
{
    struct login *login = connection->login ? NULL : malloc(sizeof(*login));
    if (!login) {
        gateway_close(connection);
        return;
    }
    *login = *given;
    login->connection = connection;
    login->peer = peer_of(connection->peer);
    /* Otherwise the name stays empty, which no user has. */
    if (strlen(name) < sizeof(login->name) && (connection->tls || !gateway_requires_tls()))
        memcpy(login->name, name, strlen(name) + 1);
    connection->login = login;
    if (gateway_users_read(login_enqueue, login) != LEAT_OK)
        login_enqueue(login, LEAT_OK);
}

static void password_check(struct gateway_connection *connection, const char *name,
                           const void *password, size_t password_bytes, struct login login)
{
    if (password_bytes > 0 && password_bytes <= sizeof(login.password)) {
        memcpy(login.password, password, password_bytes);
        login.password_bytes = password_bytes;
    }
    login_begin(connection, login.password_bytes > 0 ? name : "", &login);
    explicit_bzero(&login, sizeof(login));
}

void gateway_login(struct gateway_connection *connection, const char *name, const void *password,
                   size_t password_bytes, void (*done)(void *session, bool accepted))
{
    password_check(connection, name, password, password_bytes, (struct login){.done = done});
}

void gateway_identify(struct gateway_connection *connection, const char *name, const void *password,
                      size_t password_bytes,
                      void (*done)(void *session, const struct gateway_identity *identity))
{
    password_check(connection, name, password, password_bytes, (struct login){.identified = done});
}

/* ---- SCRAM: a user's stored hash is its SaltedPassword ---- */

struct gateway_salt gateway_scram_salt(const char *name)
{
    uint32_t slot;
    const struct user *user = users_find(name, &slot);
    struct gateway_salt salt = {.iterations = user ? user->record.iterations : USER_ITERATIONS};
    uint8_t signature[GATEWAY_SIGNATURE_BYTES] = {0}, made_up[SHA256_DIGEST_LENGTH];
    (void)gateway_sign(name, strlen(name), signature);
    (void)SHA256(signature, sizeof(signature), made_up); /* a peer must not learn signatures */
    memcpy(salt.bytes, user ? user->record.salt : made_up, sizeof(salt.bytes));
    return salt;
}

static bool text_sign(const uint8_t *key, const char *text, uint8_t *ret_signature)
{
    return HMAC(EVP_sha256(), key, USER_HASH_BYTES, (const uint8_t *)text, strlen(text),
                ret_signature, NULL);
}

void gateway_scram_login(struct gateway_connection *connection, const char *name,
                         const char *transcript, const uint8_t *proof, uint8_t *ret_signature,
                         void (*done)(void *session, bool accepted))
{
    static const struct user nobody;
    uint8_t client_key[USER_HASH_BYTES], key[USER_HASH_BYTES], expected[USER_HASH_BYTES];
    uint32_t slot;
    const struct user *user = users_find(name, &slot);
    user = user ? user : &nobody;
    bool is_right = text_sign(user->record.hash, "Client Key", client_key) &&
                    SHA256(client_key, sizeof(client_key), key) &&
                    text_sign(key, transcript, expected) &&
                    text_sign(user->record.hash, "Server Key", key) &&
                    text_sign(key, transcript, ret_signature);
    for (size_t i = 0; is_right && i < sizeof(expected); i++)
        expected[i] ^= client_key[i];
    is_right = is_right && CRYPTO_memcmp(expected, proof, sizeof(expected)) == 0;
    login_begin(connection, name,
                &(struct login){.done = done,
                                .is_scram = true,
                                .proven_version = is_right ? user->version : 0});
}
