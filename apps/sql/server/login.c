/* SPDX-License-Identifier: Apache-2.0
 *
 * The handshake. A password arrives by the full exchange of caching_sha2_password: in clear inside
 * TLS, and otherwise encrypted with an RSA key that lives as long as the process.
 */
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/rsa.h>
#include <string.h>

#include "server/session.h"

#define SHA2_PLUGIN   "caching_sha2_password"
#define NATIVE_PLUGIN "mysql_native_password" /* offered if no password is checked */
#define RSA_BITS      2048
#define KEY_REQUEST   2
#define CAPABILITIES                                                                               \
    (CLIENT_LONG_PASSWORD | CLIENT_FOUND_ROWS | CLIENT_LONG_FLAG | CLIENT_WITH_DATABASE |          \
     CLIENT_PROTOCOL_41 | CLIENT_TRANSACTIONS | CLIENT_SECURE_CONNECTION |                         \
     CLIENT_MULTI_STATEMENTS | CLIENT_MULTI_RESULTS | CLIENT_PLUGIN | CLIENT_ATTRIBUTES |          \
     CLIENT_LONG_RESPONSE | CLIENT_LOCAL_FILES)

struct exchange {
    char scramble[SCRAMBLE_BYTES + 1];
    uint8_t password[RSA_BITS / 8];
    size_t password_bytes;
};

static EVP_PKEY *key;

void login_free(void)
{
    EVP_PKEY_free(key);
    key = NULL;
}

static bool refuse(struct session *session, int code, const char *text)
{
    struct fault fault;
    fault_set(&fault, code, "%s", text);
    wire_error(&session->output, &fault);
    return false;
}

static bool send_key(struct session *session)
{
    if (!key)
        key = EVP_RSA_gen(RSA_BITS);
    BIO *pem = BIO_new(BIO_s_mem());
    char *text;
    bool is_written = key && pem && BIO_write(pem, "\1", 1) == 1 && PEM_write_bio_PUBKEY(pem, key);
    if (is_written) {
        long length = BIO_get_mem_data(pem, &text);
        wire_packet(&session->output, text, (size_t)length);
    }
    BIO_free(pem);
    return is_written;
}

/* A packet that does not decrypt becomes a wrong password, so that the two look alike. */
static void decrypt(const struct gateway_buffer *packet, struct exchange *exchange)
{
    EVP_PKEY_CTX *context = key ? EVP_PKEY_CTX_new(key, NULL) : NULL;
    size_t length = sizeof(exchange->password);
    if (!context || EVP_PKEY_decrypt_init(context) <= 0 ||
        EVP_PKEY_CTX_set_rsa_padding(context, RSA_PKCS1_OAEP_PADDING) <= 0 ||
        EVP_PKEY_decrypt(context, exchange->password, &length, packet->bytes, packet->length) <= 0)
        length = 0;
    EVP_PKEY_CTX_free(context);
    ERR_clear_error();
    for (size_t i = 0; i < length; i++)
        exchange->password[i] ^= (uint8_t)exchange->scramble[i % SCRAMBLE_BYTES];
    exchange->password_bytes = length;
}

static bool receive_password(struct session *session, const struct login *login,
                             struct exchange *exchange)
{
    static const uint8_t full_exchange[] = {1, 4};
    struct gateway_buffer *packet = &session->input.packet;
    size_t response_bytes = login->response.length;
    if (strcmp(login->plugin, SHA2_PLUGIN) != 0) {
        if (!(login->capabilities & CLIENT_PLUGIN))
            return refuse(session, ER_HANDSHAKE, "The client must support " SHA2_PLUGIN);
        wire_begin(&session->output);
        buffer_add(&session->output.buffer, "\xfe" SHA2_PLUGIN, sizeof(SHA2_PLUGIN) + 1);
        buffer_add(&session->output.buffer, exchange->scramble, sizeof(exchange->scramble));
        wire_end(&session->output);
        if (!session_receive(session))
            return false;
        response_bytes = packet->length;
    }
    if (response_bytes <= 1)
        return true; /* an empty password */
    wire_packet(&session->output, full_exchange, sizeof(full_exchange));
    if (!session_receive(session))
        return false;
    if (packet->length == 1 && packet->bytes[0] == KEY_REQUEST &&
        !(send_key(session) && session_receive(session)))
        return false;
    if (!gateway_is_tls(session->connection)) {
        decrypt(packet, exchange);
    } else if (packet->length > 0 && packet->length <= sizeof(exchange->password)) {
        memcpy(exchange->password, packet->bytes, packet->length);
        exchange->password_bytes = packet->length;
        OPENSSL_cleanse(packet->bytes, packet->length);
    }
    if (exchange->password_bytes > 0 && exchange->password[exchange->password_bytes - 1] == 0)
        exchange->password_bytes--;
    return true;
}

static void checked(void *context, bool is_accepted)
{
    struct session *session = context;
    session->login = is_accepted ? LOGIN_ACCEPTED : LOGIN_REFUSED;
    queue_wake_first(&session->events);
}

static bool check_password(struct session *session, const char *user, struct exchange *exchange)
{
    gateway_login(session->connection, user, exchange->password, exchange->password_bytes, checked);
    OPENSSL_cleanse(exchange->password, sizeof(exchange->password));
    while (session->connection && session->login == LOGIN_PENDING)
        queue_wait(&session->events, 0, FIBER_FOREVER);
    if (session->connection && session->login == LOGIN_ACCEPTED)
        return true;
    struct fault fault;
    fault_set(&fault, ER_LOGIN_DENIED, "Access denied for user '%s'", user);
    wire_error(&session->output, &fault);
    return false;
}

/* The collations that MySQL or MariaDB have for ascii, binary, utf8mb3 and utf8mb4, and latin1's
 * default. */
static bool is_utf8_or_default(unsigned collation)
{
    static const uint16_t ranges[][2] = {
        {0, 0},       {8, 8},       {11, 11},     {33, 33},     {45, 46},     {63, 63},
        {65, 65},     {76, 76},     {83, 83},     {192, 215},   {223, 247},   {254, 323},
        {576, 578},   {608, 610},   {1057, 1057}, {1069, 1070}, {1107, 1107}, {1216, 1216},
        {1238, 1238}, {1248, 1248}, {1270, 1270}, {2048, 2559}};
    for (size_t i = 0; i < sizeof(ranges) / sizeof(ranges[0]); i++)
        if (collation >= ranges[i][0] && collation <= ranges[i][1])
            return true;
    return false;
}

static bool exchange_begin(struct exchange *exchange)
{
    if (RAND_bytes((uint8_t *)exchange->scramble, SCRAMBLE_BYTES) != 1)
        return false;
    for (unsigned i = 0; i < SCRAMBLE_BYTES; i++)
        exchange->scramble[i] = (char)('0' + (exchange->scramble[i] & 63));
    return true;
}

static bool authenticate(struct session *session, const struct login *login,
                         struct exchange *exchange)
{
    if (!is_utf8_or_default(login->collation))
        return refuse(session, ER_UNSUPPORTED,
                      "leat-sql supports only the character sets utf8mb4 and latin1");
    if (login->collation)
        session->login_collation = login->collation;
    /* The packet is replaced below. One more byte keeps a name that is too long invalid. */
    char user[GATEWAY_NAME_BYTES + 1], database[DATABASE_NAME_BYTES + 1];
    snprintf(user, sizeof(user), "%s", login->user);
    snprintf(database, sizeof(database), "%s", login->database);
    memset(session->user, 0, sizeof(session->user));
    memcpy(session->user, user, strnlen(user, sizeof(session->user) - 1));
    if ((gateway_needs_login() && !receive_password(session, login, exchange)) ||
        !check_password(session, user, exchange) ||
        (database[0] && !statement_use(session, database, strlen(database))))
        return false;
    variables_use_collation(session, session->login_collation);
    wire_ok(&session->output, 0, 0, session_status(session), NULL);
    return true;
}

bool login_run(struct session *session)
{
    struct exchange exchange = {0};
    struct login login;
    if (!session->connection || !exchange_begin(&exchange))
        return false;
    wire_greeting(&session->output, session->id,
                  CAPABILITIES | (gateway_has_tls() ? CLIENT_TLS : 0), exchange.scramble,
                  gateway_needs_login() ? SHA2_PLUGIN : NATIVE_PLUGIN);
    if (!session_receive(session))
        return false;
    if (!wire_parse_login(&session->input.packet, &login))
        return refuse(session, ER_HANDSHAKE, "Bad handshake");
    if (gateway_requires_tls() && !gateway_is_tls(session->connection))
        return refuse(session, ER_NEEDS_TLS, "This server requires TLS");
    session->capabilities = login.capabilities & CAPABILITIES;
    return authenticate(session, &login, &exchange);
}

bool login_change_user(struct session *session, struct cursor *cursor)
{
    struct exchange exchange = {0};
    struct login login;
    if (!session->connection || !exchange_begin(&exchange))
        return false;
    gateway_logout(session->connection);
    session->login = LOGIN_PENDING;
    session->database[0] = '\0';
    if (!wire_parse_change_user(cursor, session->capabilities, &login))
        return refuse(session, ER_HANDSHAKE, "Bad handshake");
    return authenticate(session, &login, &exchange);
}
