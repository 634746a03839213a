/* SPDX-License-Identifier: Apache-2.0
 *
 * SaslHandshake and SaslAuthenticate, with PLAIN (RFC 4616) and SCRAM-SHA-256 (RFC 5802, 7677). A
 * connection has one attempt.
 */
#include <openssl/evp.h>

#include "api/request.h"

#define TOKEN_BYTES_MAX  1024u
#define NONCE_BYTES      18u
#define PROOF_TEXT_BYTES 44u

bool sasl_is_running(const struct sasl *sasl)
{
    return sasl->step != SASL_NONE && sasl->step != SASL_DONE;
}

void handle_sasl_handshake(struct request *request, const struct sasl_handshake_request *asked,
                           struct sasl_handshake_response *answer)
{
    static const char *mechanisms[] = {"PLAIN", "SCRAM-SHA-256"};
    struct sasl *sasl = &request->session->sasl;
    *answer = (struct sasl_handshake_response){KAFKA_OK, mechanisms, COUNT_OF(mechanisms)};
    sasl->is_bare = request->head.version == 0;
    if (sasl->step != SASL_NONE)
        answer->error = KAFKA_ILLEGAL_SASL_STATE;
    else if (is_same(asked->mechanism, mechanisms[0]))
        sasl->step = SASL_PLAIN;
    else if (is_same(asked->mechanism, mechanisms[1]))
        sasl->step = SASL_SCRAM_FIRST;
    else
        answer->error = KAFKA_UNSUPPORTED_SASL_MECHANISM;
    request->session->is_closing |= answer->error != KAFKA_OK;
}

static void on_checked(void *session, bool accepted)
{
    struct sasl *sasl = &((struct session *)session)->sasl;
    sasl->is_checked = true;
    sasl->is_accepted = accepted;
}

static bool login_await(struct request *request)
{
    struct sasl *sasl = &request->session->sasl;
    return request_wait(request, flag_is_set, &sasl->is_checked, NEVER) && sasl->is_accepted;
}

/* Each step returns its reply, or NULL to refuse. */
static const char *plain_step(struct request *request, struct blob token)
{
    struct cursor in = {token.bytes, token.length, false};
    const char *role = cursor_string(&in), *user = cursor_string(&in);
    if (in.is_bad || (role[0] && !is_same(role, user)))
        return NULL;
    gateway_login(request->session->connection, user, in.at, in.left, on_checked);
    return login_await(request) ? "" : NULL;
}

static const char *base64(struct pool *pool, const void *bytes, size_t length)
{
    char *text = pool_take(pool, 2 * length + 5);
    (void)EVP_EncodeBlock((uint8_t *)text, bytes, (int)length);
    return text;
}

/* Takes the next field, and returns what follows its prefix, or NULL. */
static const char *field_take(char **text, const char *prefix)
{
    const char *field = strsep(text, ",");
    return field && strncmp(field, prefix, strlen(prefix)) == 0 ? field + strlen(prefix) : NULL;
}

static const char *scram_first_step(struct request *request, const char *text)
{
    struct sasl *sasl = &request->session->sasl;
    struct pool *pool = &sasl->pool;
    struct submission barrier = {0};
    uint8_t nonce[NONCE_BYTES];
    char *rest = pool_string(pool, text);
    const char *binding = field_take(&rest, ""), *role = field_take(&rest, ""),
               *bare = pool_string(pool, rest);
    sasl->user = field_take(&rest, "n=");
    const char *client_nonce = field_take(&rest, "r=");
    if (!role || !bare || !sasl->user || !client_nonce ||
        !(is_same(binding, "n") || is_same(binding, "y")) ||
        (role[0] && !is_same(role, pool_print(pool, "a=%s", sasl->user))))
        return NULL;
    if (gateway_users_read(submission_end, &barrier) == LEAT_OK)
        (void)wait_for(flag_is_set, &barrier.has_ended, NEVER, NULL);
    const struct gateway_salt salt = gateway_scram_salt(sasl->user);
    arc4random_buf(nonce, sizeof(nonce));
    sasl->binding = base64(pool, text, strlen(text) - strlen(bare));
    sasl->nonce = pool_print(pool, "%s%s", client_nonce, base64(pool, nonce, sizeof(nonce)));
    const char *reply = pool_print(pool, "r=%s,s=%s,i=%u", sasl->nonce,
                                   base64(pool, salt.bytes, sizeof(salt.bytes)), salt.iterations);
    sasl->transcript = pool_print(pool, "%s,%s", bare, reply);
    return reply;
}

/* librdkafka before 2.6.1 puts its own nonce in front once more. */
static bool nonce_is_repeated(const char *given, const char *nonce)
{
    return given && strlen(given) >= strlen(nonce) &&
           is_same(given + strlen(given) - strlen(nonce), nonce);
}

static const char *scram_final_step(struct request *request, char *text)
{
    const struct sasl *sasl = &request->session->sasl;
    uint8_t proof[GATEWAY_SIGNATURE_BYTES + 1], signature[GATEWAY_SIGNATURE_BYTES];
    char *last = strrchr(text, ',');
    if (!last || strncmp(last, ",p=", 3) != 0 || strlen(last + 3) != PROOF_TEXT_BYTES ||
        EVP_DecodeBlock(proof, (uint8_t *)last + 3, PROOF_TEXT_BYTES) != sizeof(proof))
        return NULL;
    *last = 0;
    const char *transcript = pool_print(&request->pool, "%s,%s", sasl->transcript, text);
    if (!is_same(field_take(&text, "c="), sasl->binding) ||
        !nonce_is_repeated(field_take(&text, "r="), sasl->nonce))
        return NULL;
    gateway_scram_login(request->session->connection, sasl->user, transcript, proof, signature,
                        on_checked);
    return login_await(request) ? pool_print(&request->pool, "v=%s",
                                             base64(&request->pool, signature, sizeof(signature)))
                                : NULL;
}

void handle_sasl_authenticate(struct request *request,
                              const struct sasl_authenticate_request *asked,
                              struct sasl_authenticate_response *answer)
{
    struct sasl *sasl = &request->session->sasl;
    const char *reply = NULL;
    if (sasl_is_running(sasl) && asked->token.length <= TOKEN_BYTES_MAX) {
        char *text = sasl->step == SASL_PLAIN
                         ? NULL
                         : pool_copy(&request->pool, asked->token.bytes, asked->token.length);
        reply = !text                            ? plain_step(request, asked->token)
                : sasl->step == SASL_SCRAM_FIRST ? scram_first_step(request, text)
                                                 : scram_final_step(request, text);
    }
    if (reply) {
        answer->token = (struct blob){(const uint8_t *)reply, strlen(reply)};
    } else {
        answer->error =
            sasl_is_running(sasl) ? KAFKA_SASL_AUTHENTICATION_FAILED : KAFKA_ILLEGAL_SASL_STATE;
        answer->message = sasl_is_running(sasl) ? "the user name or the password is wrong"
                                                : "SaslHandshake must come first";
        request->session->is_closing = true;
    }
    sasl->step = sasl->step == SASL_SCRAM_FIRST ? SASL_SCRAM_FINAL : SASL_DONE;
}
