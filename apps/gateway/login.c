/* SPDX-License-Identifier: Apache-2.0
 *
 * Checks passwords. A login first waits for a read barrier on the users' log, and then for one of
 * two places in libuv's thread pool. The rest of the pool stays free for other work.
 *
 * An unknown name costs the same hash as a wrong password. The next place goes to the address with
 * the fewest recent refusals, so wrong passwords delay only their sender's address.
 *
 * A valid token needs no place. Nor does a password that was verified before, which a quick hash
 * recognizes. These logins only wait for their groups, which one more thread looks up.
 */
#include <grp.h>
#include <openssl/crypto.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>
#include <openssl/sha.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/text/line.h"
#include "gateway_private.h"
#include "leat/owner.h"

#define HASHING_MAX  2u
#define REFUSALS_MAX 8u /* of a connection; each attempt renews its time for logging in */
#define LOOKUPS_KEPT 256u
#define PEER_BUCKETS 4096u
#define WARNING_MS   60000u /* between two lines about anonymous peers */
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
    struct gateway_check *check; /* or this */
    struct gateway_token token;
    struct peer *peer;
    char name[GATEWAY_NAME_BYTES];
    uint8_t password[LEAT_BOM_BYTES + GATEWAY_PASSWORD_BYTES + 2]; /* see login_hash_matches() */
    size_t password_bytes;
    bool is_greeting; /* it only looks up the groups of a local peer */
    bool is_anonymous, is_accepted, is_scram, is_by_token;
    uint64_t doubted_version; /* of the user whose digest it has missed; 0: none */
    uint64_t proven_version;  /* of the user whose SCRAM proof was right; 0: none */
    struct user user;         /* a copy, for the other thread */
    struct gateway_identity identity;
};

static struct login *waiting, **waiting_end = &waiting;
static struct login *proven, **proven_end = &proven;
static uv_work_t lookup; /* its data: the logins whose groups are being looked up */
static unsigned hashing;
static struct peer peers[PEER_BUCKETS];

bool gateway_needs_login(void)
{
    return users_are_required() || gateway_requires_tls();
}

bool gateway_identity_is_valid(const struct gateway_identity *identity)
{
    return identity->is_user
               ? users_at(identity->slot)->version == identity->version
               : identity->is_anonymous && !gateway_needs_login() && logs_admit(identity);
}

const struct gateway_identity *gateway_anonymous(const struct gateway_connection *connection)
{
    return &connection->anonymous;
}

bool gateway_is_logged_in(const struct gateway_connection *connection)
{
    return gateway_program->has_login && connection->session
               ? gateway_program->has_login(connection->session)
               : gateway_identity_is_valid(&connection->identity);
}

uint32_t gateway_identity_uid(const struct gateway_identity *identity)
{
    return identity->is_user || identity->is_anonymous ? identity->uid : UINT32_MAX;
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
    connection->identity = connection->anonymous;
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

static bool digest_compute(const struct login *login, uint8_t *ret_digest)
{
    const struct user_record *record = &login->user.record;
    return HMAC(EVP_sha256(), record->salt, sizeof(record->salt), login->password,
                login->password_bytes, ret_digest, NULL);
}

/* On a thread of the pool. */
static void login_check(uv_work_t *work)
{
    struct login *login = work->data;
    struct user *user = &login->user;
    uint8_t digest[USER_HASH_BYTES];
    if (login->is_scram) {
        login->is_accepted = user->version != 0 && user->version == login->proven_version;
    } else if (!login->is_anonymous && digest_compute(login, digest)) {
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

static void user_find(struct login *login)
{
    const struct user *user = users_find(login->name, &login->identity.slot);
    login->user = user ? *user : (struct user){.record.iterations = USER_ITERATIONS};
    login->is_anonymous = !gateway_needs_login() && !login->is_scram;
    login->identity.is_user = !login->is_anonymous;
    login->identity.version = login->user.version;
    login->identity.uid = login->user.record.uid;
}

/* An unknown name may be a mistyped password. */
static void login_audit(const char *name)
{
    uint32_t slot;
    if (logs_is_operator(geteuid()))
        refusals_add(&(struct leat_actor){.uid = UINT32_MAX}, "login",
                     users_find(name, &slot) ? name : NULL);
}

static void login_end(struct login *login, bool is_accepted)
{
    struct gateway_connection *connection = login->connection;
    if (login->is_anonymous && connection) {
        login->identity = connection->anonymous;
        is_accepted = gateway_identity_is_valid(&login->identity);
    }
    gateway_counters.failed_logins += !is_accepted;
    if (!is_accepted) {
        *login->peer = (struct peer){peer_refusals(login->peer) + 1, uv_now(gateway_loop())};
        login_audit(login->name);
    }
    if (connection && login->check) {
        gateway_identify_cancel(login->check);
        login->check->done(login->check, is_accepted ? &login->identity : NULL, login->is_by_token);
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
}

static void logins_start(void);

static void login_checked(uv_work_t *work, int status)
{
    struct login *login = work->data;
    struct user *user = users_at(login->identity.slot);
    bool is_accepted = status == 0 && login->is_accepted && user->version == login->user.version;
    if (is_accepted && !login->is_scram) {
        user->has_digest = true;
        memcpy(user->digest, login->user.digest, sizeof(user->digest));
    }
    if (user->version == login->doubted_version)
        user->is_doubted = false;
    login_end(login, is_accepted);
    hashing--;
    logins_start();
}

static void logins_start(void)
{
    while (waiting && hashing < HASHING_MAX) {
        struct login *login = waiting_take();
        if (!login->connection && (login->doubted_version == 0 || gateway_ending.wants_stop)) {
            login_free(login);
            continue;
        }
        user_find(login);
        login->work.data = login;
        hashing++;
        (void)uv_queue_work(gateway_loop(), &login->work, login_check, login_checked);
    }
}

/* ---- logins that need no slow hash ---- */

/* 0 if OpenSSL fails, and for one secret in 2^63. */
static uint64_t token_id(const struct user *user, const struct gateway_token *token)
{
    static const char label[] = "Session Token";
    uint8_t text[sizeof(label) + sizeof(token->secret)], digest[USER_HASH_BYTES];
    uint64_t id = 0;
    memcpy(text, label, sizeof(label));
    memcpy(text + sizeof(label), token->secret, sizeof(token->secret));
    if (!HMAC(EVP_sha256(), user->record.hash, USER_HASH_BYTES, text, sizeof(text), digest, NULL))
        return 0;
    for (size_t i = 0; i < sizeof(id); i++)
        id = id << 8 | digest[i];
    return id & INT64_MAX;
}

bool gateway_token_draw(const struct gateway_identity *identity, struct gateway_token *ret_token)
{
    if (RAND_bytes(ret_token->secret, sizeof(ret_token->secret)) != 1)
        return false;
    ret_token->id = token_id(users_at(identity->slot), ret_token);
    return ret_token->id != 0;
}

/* A guesser can tell a miss by the absence of a quick answer. So after a miss, the user's digest is
 * not consulted here until that guess has had its slow hash, even if its sender has left. */
static bool digest_matches(struct login *login)
{
    struct user *user = users_at(login->identity.slot);
    uint8_t digest[USER_HASH_BYTES];
    if (!login->user.has_digest || user->is_doubted || !digest_compute(login, digest))
        return false;
    user->is_doubted = CRYPTO_memcmp(digest, user->digest, sizeof(digest)) != 0;
    login->doubted_version = user->is_doubted ? user->version : 0;
    return !user->is_doubted;
}

/* On a thread of the pool. A lookup can take a millisecond, and after a failover hundreds of these
 * logins are the same user's. */
static void lookup_run(uv_work_t *work)
{
    const struct gateway_identity *found[LOOKUPS_KEPT] = {0};
    for (struct login *login = work->data; login; login = login->next) {
        struct gateway_identity *identity = &login->identity;
        const struct gateway_identity **known = &found[identity->uid % LOOKUPS_KEPT];
        if (!login->is_accepted)
            continue;
        if (*known && (*known)->uid == identity->uid) {
            identity->group_count = (*known)->group_count;
            memcpy(identity->groups, (*known)->groups, sizeof(identity->groups));
        } else {
            groups_find(identity);
        }
        *known = identity;
    }
}

static void lookup_start(void);
static void greeting_end(struct login *login);

static void lookup_end(uv_work_t *work, int status)
{
    for (struct login *login = work->data, *next; login; login = next) {
        next = login->next;
        if (login->is_greeting)
            greeting_end(login);
        else
            login_end(login, status == 0 && gateway_identity_is_valid(&login->identity));
    }
    work->data = NULL;
    lookup_start();
}

static void lookup_start(void)
{
    if (lookup.data || !proven)
        return;
    lookup.data = proven;
    proven = NULL;
    proven_end = &proven;
    (void)uv_queue_work(gateway_loop(), &lookup, lookup_run, lookup_end);
}

/* ---- connections without a login ---- */

static bool warning_is_due(uint64_t *due_ms)
{
    if (uv_now(gateway_loop()) < *due_ms)
        return false;
    *due_ms = uv_now(gateway_loop()) + WARNING_MS;
    return true;
}

static void greeting_end(struct login *login)
{
    static uint64_t due_ms;
    struct gateway_connection *connection = login->connection;
    if (connection) {
        connection->identity = connection->anonymous = login->identity;
        connection->login = NULL;
        connection_touch(connection);
    }
    if (!logs_admit(&login->identity) && warning_is_due(&due_ms))
        gateway_say("refused a client of uid %u, which may not attach to the node: add it to the "
                    "node's clients.uids, or give it a login with `%s user add NAME`",
                    login->identity.uid, gateway_program->name);
    login_free(login);
}

void login_greet(struct gateway_connection *connection)
{
    static uint64_t due_ms;
    struct gateway_identity identity = {.is_anonymous = true, .uid = gateway_settings.own_uid};
    if (gateway_needs_login())
        return;
    int error = gateway_settings.is_loopback ? peer_uid(&connection->tcp, &identity.uid) : 0;
    if (error != 0) {
        if (warning_is_due(&due_ms))
            gateway_say("refused a client, because sock_diag does not tell its user: %s; keep the "
                        "connection open until the reply, or use a login: `%s user add NAME`",
                        strerror(error), gateway_program->name);
        return;
    }
    if (identity.uid == gateway_settings.own_uid || logs_is_operator(identity.uid)) {
        connection->identity = connection->anonymous = identity;
        return;
    }
    struct login *login = malloc(sizeof(*login));
    if (!login)
        return;
    *login = (struct login){
        .connection = connection, .is_greeting = true, .is_accepted = true, .identity = identity};
    connection->login = *proven_end = login;
    proven_end = &login->next;
    lookup_start();
}

/* ---- the beginning of a login ---- */

/* If the barrier failed, the local table decides. The connection's requests will fail too. */
static void login_enqueue(void *user, int error)
{
    struct login *login = user;
    (void)error;
    if (!login->connection) {
        login_free(login);
        return;
    }
    user_find(login);
    login->is_by_token = login->token.id != 0 &&
                         token_id(&login->user, &login->token) == login->token.id &&
                         login->user.version != 0;
    login->is_accepted = login->is_by_token || (!login->is_scram && digest_matches(login));
    struct login ***end = login->is_accepted || login->is_anonymous ? &proven_end : &waiting_end;
    **end = login;
    *end = &login->next;
    lookup_start();
    logins_start();
}

/* `given` has the callback, and the password or the proof. False: out of memory. */
static bool login_add(struct gateway_connection *connection, const char *name,
                      const struct login *given)
{
    struct login *login = malloc(sizeof(*login));
    if (!login)
        return false;
    *login = *given;
    login->connection = connection;
    login->peer = peer_of(connection->peer);
    /* Otherwise the name stays empty, which no user has. */
    if (strlen(name) < sizeof(login->name) && (connection->tls || !gateway_requires_tls()))
        memcpy(login->name, name, strlen(name) + 1);
    if (login->check) {
        login->check->pending = login;
        connection->checks++;
    } else {
        connection->login = login;
    }
    if (gateway_users_read(login_enqueue, login) != LEAT_OK)
        login_enqueue(login, LEAT_OK);
    return true;
}

static bool password_check(struct gateway_connection *connection, const char *name,
                           const void *password, size_t password_bytes, struct login login)
{
    if (password_bytes > 0 && password_bytes <= sizeof(login.password)) {
        memcpy(login.password, password, password_bytes);
        login.password_bytes = password_bytes;
    }
    bool has_proof = login.password_bytes > 0 || login.token.id != 0;
    bool is_added = login_add(connection, has_proof ? name : "", &login);
    explicit_bzero(&login, sizeof(login));
    return is_added;
}

void gateway_login(struct gateway_connection *connection, const char *name, const void *password,
                   size_t password_bytes, void (*done)(void *session, bool accepted))
{
    if (connection->login ||
        !password_check(connection, name, password, password_bytes, (struct login){.done = done}))
        gateway_close(connection);
}

bool gateway_identify(struct gateway_connection *connection, const char *name, const void *password,
                      size_t password_bytes, const struct gateway_token *token,
                      struct gateway_check *check)
{
    return password_check(connection, name, password, password_bytes,
                          (struct login){.check = check, .token = *token});
}

void gateway_identify_cancel(struct gateway_check *check)
{
    struct login *login = check->pending;
    login->connection->checks--;
    login->connection = NULL;
    check->pending = NULL;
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
    const struct login given = {
        .done = done, .is_scram = true, .proven_version = is_right ? user->version : 0};
    if (connection->login || !login_add(connection, name, &given))
        gateway_close(connection);
}
