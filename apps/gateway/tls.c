/* SPDX-License-Identifier: Apache-2.0
 *
 * TLS 1.2 and later for connections, by OpenSSL with memory BIOs. connection.c does the I/O.
 */
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <string.h>

#include "gateway_private.h"

#define RECORD_BYTES 16384

static SSL_CTX *context;

/* Each of the client's names follows its length. */
static int alpn_select(SSL *tls, const unsigned char **ret_name, unsigned char *ret_length,
                       const unsigned char *offered, unsigned offered_bytes, void *argument)
{
    size_t length = strlen(gateway_program->alpn);
    (void)tls, (void)argument;
    for (size_t at = 0; at + length < offered_bytes; at += 1u + offered[at]) {
        if (offered[at] == length && memcmp(offered + at + 1, gateway_program->alpn, length) == 0) {
            *ret_name = offered + at + 1;
            *ret_length = offered[at];
            return SSL_TLSEXT_ERR_OK;
        }
    }
    return SSL_TLSEXT_ERR_ALERT_FATAL;
}

bool tls_load(void)
{
    const char *certificate = gateway_settings.certificate, *key = gateway_settings.key;
    if (!certificate)
        return true;
    SSL_CTX *fresh = SSL_CTX_new(TLS_server_method());
    if (!fresh || !SSL_CTX_set_min_proto_version(fresh, TLS1_2_VERSION) ||
        SSL_CTX_use_certificate_chain_file(fresh, certificate) != 1 ||
        SSL_CTX_use_PrivateKey_file(fresh, key, SSL_FILETYPE_PEM) != 1 ||
        SSL_CTX_check_private_key(fresh) != 1) {
        char reason[256];
        ERR_error_string_n(ERR_get_error(), reason, sizeof(reason));
        gateway_say("cannot use --tls-cert %s with --tls-key %s: %s", certificate, key, reason);
        SSL_CTX_free(fresh);
        return false;
    }
    SSL_CTX_set_options(fresh, SSL_OP_NO_RENEGOTIATION);
    SSL_CTX_set_session_cache_mode(fresh, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_mode(fresh, SSL_MODE_RELEASE_BUFFERS);
    if (gateway_program->alpn)
        SSL_CTX_set_alpn_select_cb(fresh, alpn_select, NULL);
    SSL_CTX_free(context); /* open connections hold a reference */
    context = fresh;
    return true;
}

void tls_unload(void)
{
    SSL_CTX_free(context);
    context = NULL;
}

bool gateway_has_tls(void)
{
    return context != NULL;
}

bool tls_open(struct gateway_connection *connection)
{
    SSL *tls = context ? SSL_new(context) : NULL;
    BIO *in = BIO_new(BIO_s_mem()), *out = BIO_new(BIO_s_mem());
    if (!tls || !in || !out) {
        SSL_free(tls);
        BIO_free(in);
        BIO_free(out);
        return false;
    }
    SSL_set_bio(tls, in, out);
    SSL_set_accept_state(tls);
    connection->tls = tls;
    return true;
}

void tls_close(struct gateway_connection *connection)
{
    SSL_free(connection->tls);
}

bool tls_decrypt(struct gateway_connection *connection, const void *data, size_t length)
{
    if (length > 0 && BIO_write(SSL_get_rbio(connection->tls), data, (int)length) != (int)length)
        return false;
    for (;;) {
        /* A connection that has had only small input keeps a small buffer. */
        static uint8_t record[RECORD_BYTES];
        bool is_small = connection->input.capacity < RECORD_BYTES;
        uint8_t *room =
            is_small ? record : gateway_buffer_reserve(&connection->input, RECORD_BYTES);
        if (!room || connection->input.has_failed)
            return false;
        ERR_clear_error();
        int count = SSL_read(connection->tls, room, RECORD_BYTES);
        if (count > 0 && is_small)
            gateway_buffer_add(&connection->input, record, (size_t)count);
        else if (count > 0)
            connection->input.length += (size_t)count;
        if (count > 0)
            continue;
        int error = SSL_get_error(connection->tls, count);
        if (error == SSL_ERROR_ZERO_RETURN)
            connection->is_at_eof = true;
        else if (error != SSL_ERROR_WANT_READ)
            gateway_counters.tls_errors++;
        return error == SSL_ERROR_WANT_READ || error == SSL_ERROR_ZERO_RETURN;
    }
}

static void wire_fill(struct gateway_connection *connection)
{
    BIO *out = SSL_get_wbio(connection->tls);
    char *bytes;
    long length = BIO_get_mem_data(out, &bytes);
    if (length <= 0)
        return;
    gateway_buffer_add(&connection->wire, bytes, (size_t)length);
    (void)BIO_reset(out);
}

bool tls_encrypt(struct gateway_connection *connection)
{
    struct gateway_buffer *output = &connection->output;
    bool is_open = SSL_is_init_finished(connection->tls);
    size_t done = 0;
    while (is_open && done < output->length) {
        int length =
            output->length - done < RECORD_BYTES ? (int)(output->length - done) : RECORD_BYTES;
        if (SSL_write(connection->tls, output->bytes + done, length) != length)
            return false;
        done += (size_t)length;
        wire_fill(connection);
    }
    gateway_buffer_drop(output, done);
    if (is_open && !connection->session && !(SSL_get_shutdown(connection->tls) & SSL_SENT_SHUTDOWN))
        (void)SSL_shutdown(connection->tls);
    wire_fill(connection);
    return true;
}
