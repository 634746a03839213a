/* SPDX-License-Identifier: Apache-2.0
 *
 * See crypto/tls.h. Certificate dates are ignored, so that a wrong clock cannot stop a cluster.
 * Tests: tests/node/test_seal.c, tests/system/security/test_encryption.py.
 */
#include "crypto/tls.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include "base/crc.h"
#include "leat/error.h"
#include "pem.h"

#define TLS_LABEL "EXPORTER-leat"
/* What a flight needs beside the certificates: hello, key share, request, signature, Finished. */
#define TLS_FLIGHT_OVERHEAD_BYTES 3072

struct leat_credentials {
    SSL_CTX *context;
    uint64_t serial;
};

struct leat_tls {
    SSL *ssl;
    struct leat_certificate_name expected;
    uint64_t peer_serial;
    enum leat_tls_state refusal; /* of the peer's certificate; LEAT_TLS_RUNNING: none */
    const char *reason;
};

/* ---- certificates ---- */

/* Returns X509_V_OK, or why the chain is not trusted. `purpose` 0: any. */
static int chain_verify(SSL_CTX *context, X509 *leaf, STACK_OF(X509) * chain, int purpose)
{
    int result = X509_V_ERR_OUT_OF_MEM;
    X509_STORE_CTX *check = X509_STORE_CTX_new();
    if (check && X509_STORE_CTX_init(check, SSL_CTX_get_cert_store(context), leaf, chain) == 1 &&
        (purpose == 0 || X509_STORE_CTX_set_purpose(check, purpose) == 1)) {
        /* as in a handshake */
        X509_VERIFY_PARAM_set_auth_level(X509_STORE_CTX_get0_param(check),
                                         SSL_CTX_get_security_level(context));
        X509_STORE_CTX_set_error(check, X509_V_ERR_UNSPECIFIED);
        result = X509_verify_cert(check) == 1 ? X509_V_OK : X509_STORE_CTX_get_error(check);
    }
    X509_STORE_CTX_free(check);
    return result;
}

static bool name_is(const struct leat_certificate_name *name, const struct leat_uuid *cluster,
                    uint32_t node_id)
{
    return name->node_id == node_id && leat_uuid_equal(&name->cluster, cluster);
}

static int peer_refuse(struct leat_tls *tls, X509_STORE_CTX *check, enum leat_tls_state refusal,
                       const char *reason)
{
    tls->refusal = refusal;
    tls->reason = reason;
    if (X509_STORE_CTX_get_error(check) == X509_V_OK) /* it selects the alert */
        X509_STORE_CTX_set_error(check, refusal == LEAT_TLS_REVOKED ? X509_V_ERR_CERT_REVOKED
                                                                    : X509_V_ERR_CERT_REJECTED);
    return 0;
}

static const char *distrust_reason(int error)
{
    bool is_weak = error == X509_V_ERR_EE_KEY_TOO_SMALL || error == X509_V_ERR_CA_KEY_TOO_SMALL ||
                   error == X509_V_ERR_CA_MD_TOO_WEAK;
    return is_weak ? "a key or signature in its certificate's chain is too weak"
                   : "its certificate is not signed by a CA in security.ca";
}

static int peer_verify(X509_STORE_CTX *check, void *unused)
{
    struct leat_certificate_name name;
    struct leat_tls *tls =
        SSL_get_app_data(X509_STORE_CTX_get_ex_data(check, SSL_get_ex_data_X509_STORE_CTX_idx()));
    (void)unused;
    if (X509_verify_cert(check) != 1)
        return peer_refuse(tls, check, LEAT_TLS_UNTRUSTED,
                           distrust_reason(X509_STORE_CTX_get_error(check)));
    if (!pem_name(X509_STORE_CTX_get0_cert(check), &name) ||
        !name_is(&name, &tls->expected.cluster, tls->expected.node_id))
        return peer_refuse(tls, check, LEAT_TLS_UNTRUSTED,
                           "its certificate is for another node or cluster");
    if (name.serial < tls->expected.serial)
        return peer_refuse(tls, check, LEAT_TLS_REVOKED, "its certificate is revoked");
    tls->peer_serial = name.serial;
    return 1;
}

/* ---- credentials ---- */

static SSL_CTX *context_new(STACK_OF(X509) * authorities)
{
    SSL_CTX *context = SSL_CTX_new(TLS_method());
    if (!context)
        return NULL;
    X509_STORE *store = SSL_CTX_get_cert_store(context);
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, NULL);
    SSL_CTX_set_cert_verify_callback(context, peer_verify, NULL);
    SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_mode(context, SSL_MODE_NO_AUTO_CHAIN | SSL_MODE_RELEASE_BUFFERS);
    SSL_CTX_clear_options(context, SSL_OP_ENABLE_MIDDLEBOX_COMPAT);
    /* With one group there is no HelloRetryRequest, so a handshake always has the same flights. */
    bool ready =
        SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION) == 1 &&
        SSL_CTX_set_ciphersuites(context, "TLS_AES_256_GCM_SHA384") == 1 &&
        SSL_CTX_set1_groups_list(context, "X25519") == 1 &&
        SSL_CTX_set_num_tickets(context, 0) == 1 &&
        X509_STORE_set_flags(store, X509_V_FLAG_NO_CHECK_TIME | X509_V_FLAG_PARTIAL_CHAIN) == 1;
    for (int i = 0; ready && i < sk_X509_num(authorities); i++)
        ready = X509_STORE_add_cert(store, sk_X509_value(authorities, i)) == 1;
    if (ready)
        return context;
    SSL_CTX_free(context);
    return NULL;
}

static bool own_is_usable(struct leat_credentials *credentials, STACK_OF(X509) * chain,
                          EVP_PKEY *key, const struct leat_credential_files *files, char *error,
                          unsigned error_bytes)
{
    SSL_CTX *context = credentials->context;
    X509 *leaf = sk_X509_value(chain, 0);
    const char *path = files->own.certificate;
    int chain_bytes = 0;
    int result = chain_verify(context, leaf, chain, X509_PURPOSE_SSL_CLIENT);
    if (result == X509_V_OK)
        result = chain_verify(context, leaf, chain, X509_PURPOSE_SSL_SERVER);
    bool usable =
        SSL_CTX_use_certificate(context, leaf) == 1 && SSL_CTX_use_PrivateKey(context, key) == 1;
    for (int i = 0; i < sk_X509_num(chain); i++) {
        chain_bytes += i2d_X509(sk_X509_value(chain, i), NULL);
        usable &= i == 0 || SSL_CTX_add1_chain_cert(context, sk_X509_value(chain, i)) == 1;
    }
    if (X509_check_private_key(leaf, key) != 1)
        (void)snprintf(error, error_bytes, "%s is not the key of %s", files->own.key, path);
    else if (result != X509_V_OK)
        (void)snprintf(error, error_bytes, "%s is not trusted by the CAs in %s: %s", path,
                       files->ca, X509_verify_cert_error_string(result));
    else if (chain_bytes + TLS_FLIGHT_OVERHEAD_BYTES > (int)LEAT_TLS_FLIGHT_BYTES_MAX)
        (void)snprintf(error, error_bytes, "%s has %d bytes of certificates, expected at most %u",
                       path, chain_bytes, LEAT_TLS_FLIGHT_BYTES_MAX - TLS_FLIGHT_OVERHEAD_BYTES);
    else if (!usable)
        (void)snprintf(error, error_bytes, "OpenSSL refuses %s: its key or signature is too weak",
                       path);
    else
        return true;
    return false;
}

static bool own_is_named(struct leat_credentials *credentials, const X509 *leaf, const char *path,
                         const struct leat_uuid *cluster, uint32_t node_id, char *error,
                         unsigned error_bytes)
{
    struct leat_certificate_name name;
    char text[LEAT_UUID_TEXT_BYTES];
    if (pem_name(leaf, &name) && name_is(&name, cluster, node_id)) {
        credentials->serial = name.serial;
        return true;
    }
    leat_uuid_format(cluster, text);
    (void)snprintf(error, error_bytes,
                   "%s is not this node's certificate, expected one name URI:leat://%s/%" PRIu32
                   "/SERIAL: see 'leat cert issue --help'",
                   path, text, node_id);
    return false;
}

int leat_credentials_load(const struct leat_credential_files *files,
                          const struct leat_uuid *cluster, uint32_t node_id,
                          struct leat_credentials **ret_credentials, char *error,
                          unsigned error_bytes)
{
    (void)snprintf(error, error_bytes, "OpenSSL cannot set up TLS 1.3");
    STACK_OF(X509) *authorities = pem_read_certificates(files->ca, error, error_bytes);
    STACK_OF(X509) *chain =
        authorities ? pem_read_certificates(files->own.certificate, error, error_bytes) : NULL;
    EVP_PKEY *key = chain ? pem_read_key(files->own.key, false, error, error_bytes) : NULL;
    struct leat_credentials *credentials = key ? calloc(1, sizeof(*credentials)) : NULL;
    if (credentials)
        credentials->context = context_new(authorities);
    bool loaded = credentials && credentials->context &&
                  own_is_named(credentials, sk_X509_value(chain, 0), files->own.certificate,
                               cluster, node_id, error, error_bytes) &&
                  own_is_usable(credentials, chain, key, files, error, error_bytes);
    EVP_PKEY_free(key);
    sk_X509_pop_free(chain, X509_free);
    sk_X509_pop_free(authorities, X509_free);
    ERR_clear_error();
    if (!loaded) {
        leat_credentials_free(credentials);
        return LEAT_ECONFIG;
    }
    *ret_credentials = credentials;
    return LEAT_OK;
}

void leat_credentials_free(struct leat_credentials *credentials)
{
    if (credentials)
        SSL_CTX_free(credentials->context);
    free(credentials);
}

uint64_t leat_credentials_serial(const struct leat_credentials *credentials)
{
    return credentials->serial;
}

/* own_is_usable() has checked that they fit. */
uint32_t leat_credentials_export(const struct leat_credentials *credentials,
                                 uint8_t bytes[LEAT_TLS_FLIGHT_BYTES_MAX])
{
    STACK_OF(X509) *chain = NULL;
    uint8_t *to = bytes;
    (void)i2d_X509(SSL_CTX_get0_certificate(credentials->context), &to);
    (void)SSL_CTX_get0_chain_certs(credentials->context, &chain);
    for (int i = 0; i < sk_X509_num(chain); i++)
        (void)i2d_X509(sk_X509_value(chain, i), &to);
    return (uint32_t)(to - bytes);
}

bool leat_credentials_trust(const struct leat_credentials *credentials, const uint8_t *bytes,
                            uint32_t length_bytes)
{
    STACK_OF(X509) *chain = sk_X509_new_null();
    bool is_whole = chain && length_bytes > 0;
    for (const uint8_t *at = bytes, *end = bytes + length_bytes; is_whole && at < end;) {
        X509 *one = d2i_X509(NULL, &at, end - at);
        is_whole = one && sk_X509_push(chain, one) > 0;
        if (!is_whole)
            X509_free(one);
    }
    bool is_trusted = is_whole && chain_verify(credentials->context, sk_X509_value(chain, 0), chain,
                                               0) == X509_V_OK;
    sk_X509_pop_free(chain, X509_free);
    ERR_clear_error();
    return is_trusted;
}

uint64_t leat_credentials_stamp(const struct leat_credential_files *files)
{
    const char *const paths[] = {files->ca, files->own.certificate, files->own.key};
    uint32_t stamp = 0;
    for (unsigned i = 0; i < sizeof(paths) / sizeof(paths[0]); i++) {
        struct stat status = {0};
        (void)stat(paths[i], &status);
        const int64_t facts[] = {(int64_t)status.st_ino, status.st_size, status.st_ctim.tv_sec,
                                 status.st_ctim.tv_nsec};
        stamp = leat_crc32c(stamp, facts, sizeof(facts));
    }
    return stamp;
}

/* ---- one handshake ---- */

struct leat_tls *leat_tls_new(struct leat_credentials *credentials, bool initiates,
                              const struct leat_certificate_name *peer)
{
    struct leat_tls *tls = calloc(1, sizeof(*tls));
    SSL *ssl = SSL_new(credentials->context);
    BIO *input = BIO_new(BIO_s_mem());
    BIO *output = BIO_new(BIO_s_mem());
    if (!tls || !ssl || !input || !output || SSL_set_app_data(ssl, tls) != 1) {
        BIO_free(input);
        BIO_free(output);
        SSL_free(ssl);
        free(tls);
        return NULL;
    }
    *tls = (struct leat_tls){.ssl = ssl, .expected = *peer};
    SSL_set_bio(ssl, input, output);
    if (initiates)
        SSL_set_connect_state(ssl);
    else
        SSL_set_accept_state(ssl);
    return tls;
}

void leat_tls_free(struct leat_tls *tls)
{
    if (tls)
        SSL_free(tls->ssl);
    free(tls);
}

static enum leat_tls_state tls_fail(struct leat_tls *tls)
{
    unsigned long code = ERR_peek_error();
    ERR_clear_error();
    if (tls->refusal != LEAT_TLS_RUNNING)
        return tls->refusal;
    tls->reason = ERR_reason_error_string(code);
    /* An alert is one byte. OpenSSL's common reasons have flag bits far above. */
    int alert = ERR_GET_REASON(code) - SSL_AD_REASON_OFFSET;
    return ERR_GET_LIB(code) == ERR_LIB_SSL && alert >= 0 && alert <= UINT8_MAX ? LEAT_TLS_REJECTED
                                                                                : LEAT_TLS_FAILED;
}

enum leat_tls_state leat_tls_input(struct leat_tls *tls, const void *bytes, uint32_t length_bytes)
{
    ERR_clear_error();
    if (length_bytes > 0 &&
        BIO_write(SSL_get_rbio(tls->ssl), bytes, (int)length_bytes) != (int)length_bytes)
        return tls_fail(tls);
    int rc = SSL_do_handshake(tls->ssl);
    if (rc == 1 && tls->peer_serial != 0)
        return LEAT_TLS_DONE;
    return SSL_get_error(tls->ssl, rc) == SSL_ERROR_WANT_READ ? LEAT_TLS_RUNNING : tls_fail(tls);
}

uint32_t leat_tls_output(struct leat_tls *tls, void *bytes, uint32_t max_bytes)
{
    BIO *output = SSL_get_wbio(tls->ssl);
    int count = BIO_ctrl_pending(output) <= max_bytes ? BIO_read(output, bytes, (int)max_bytes) : 0;
    return count > 0 ? (uint32_t)count : 0;
}

const char *leat_tls_reason(const struct leat_tls *tls)
{
    return tls->reason ? tls->reason : "unexpected handshake data";
}

bool leat_tls_write(struct leat_tls *tls, const void *bytes, uint32_t length_bytes)
{
    return SSL_write(tls->ssl, bytes, (int)length_bytes) == (int)length_bytes;
}

bool leat_tls_update_key(struct leat_tls *tls)
{
    return SSL_key_update(tls->ssl, SSL_KEY_UPDATE_NOT_REQUESTED) == 1;
}

enum leat_tls_state leat_tls_read(struct leat_tls *tls, void *bytes, uint32_t length_bytes)
{
    ERR_clear_error();
    return SSL_read(tls->ssl, bytes, (int)length_bytes) == (int)length_bytes ? LEAT_TLS_DONE
                                                                             : tls_fail(tls);
}

enum leat_tls_state leat_tls_read_some(struct leat_tls *tls, void *bytes, uint32_t max_bytes,
                                       uint32_t *ret_bytes)
{
    ERR_clear_error();
    int count = SSL_read(tls->ssl, bytes, (int)max_bytes);
    if (count <= 0 && SSL_get_error(tls->ssl, count) != SSL_ERROR_WANT_READ)
        return tls_fail(tls);
    *ret_bytes = count > 0 ? (uint32_t)count : 0;
    return LEAT_TLS_DONE;
}

bool leat_tls_export(struct leat_tls *tls, const void *context, uint32_t context_bytes,
                     uint8_t *secret, uint32_t secret_bytes)
{
    return SSL_export_keying_material(tls->ssl, secret, secret_bytes, TLS_LABEL,
                                      sizeof(TLS_LABEL) - 1, context, context_bytes, 1) == 1;
}

uint64_t leat_tls_peer_serial(const struct leat_tls *tls)
{
    return tls->peer_serial;
}

bool leat_tls_is_trusted(const struct leat_tls *tls, const struct leat_credentials *credentials)
{
    return chain_verify(credentials->context, SSL_get0_peer_certificate(tls->ssl),
                        SSL_get_peer_cert_chain(tls->ssl), 0) == X509_V_OK;
}
