/* SPDX-License-Identifier: Apache-2.0
 *
 * Reads certificates and keys. See crypto/certificate.h and pem.h.
 * Tests: tests/system/security/test_cert.py, tests/fuzz/handshake.c.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include "leat/error.h"
#include "pem.h"

#define NAME_SCHEME       "leat://"
#define NAME_SCHEME_BYTES (sizeof(NAME_SCHEME) - 1)
#define NAME_UUID_BYTES   (LEAT_UUID_TEXT_BYTES - 1)
#define PEM_BYTES_MAX     (1 << 20)

/* Reads "/" and a number from 1 to `max`. Returns what follows, or NULL. */
static const char *name_number(const char *at, const char *end, uint64_t max, uint64_t *ret_value)
{
    uint64_t value = 0;
    if (!at || end - at < 2 || at[0] != '/' || at[1] == '0')
        return NULL;
    for (at++; at < end && *at >= '0' && *at <= '9' && value <= max; at++)
        value = value * 10 + (uint64_t)(*at - '0');
    *ret_value = value;
    return value >= 1 && value <= max ? at : NULL;
}

bool leat_certificate_parse_name(const char *uri, size_t uri_bytes,
                                 struct leat_certificate_name *ret_name)
{
    struct leat_certificate_name name = {.node_id = 0};
    char cluster[LEAT_UUID_TEXT_BYTES] = "";
    uint64_t node_id = 0;
    if (uri_bytes < NAME_SCHEME_BYTES + NAME_UUID_BYTES ||
        memcmp(uri, NAME_SCHEME, NAME_SCHEME_BYTES) != 0)
        return false;
    memcpy(cluster, uri + NAME_SCHEME_BYTES, NAME_UUID_BYTES);
    const char *at = uri + NAME_SCHEME_BYTES + NAME_UUID_BYTES;
    const char *end = uri + uri_bytes;
    if (at != end) {
        at = name_number(at, end, UINT32_MAX, &node_id);
        at = name_number(at, end, LEAT_SERIAL_MAX, &name.serial);
    }
    if (at != end || leat_uuid_parse(cluster, &name.cluster) != LEAT_OK)
        return false;
    name.node_id = (uint32_t)node_id;
    *ret_name = name;
    return true;
}

bool pem_name(const X509 *certificate, struct leat_certificate_name *ret_name)
{
    struct leat_certificate_name name = {.node_id = 0};
    unsigned count = 0;
    GENERAL_NAMES *names = X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
    for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
        const GENERAL_NAME *one = sk_GENERAL_NAME_value(names, i);
        if (one->type != GEN_URI)
            continue;
        const ASN1_STRING *uri = one->d.uniformResourceIdentifier;
        count += leat_certificate_parse_name((const char *)ASN1_STRING_get0_data(uri),
                                             (size_t)ASN1_STRING_length(uri), &name);
    }
    GENERAL_NAMES_free(names);
    if (count == 1)
        *ret_name = name;
    return count == 1;
}

/* O_NONBLOCK: a FIFO must not block the caller. */
static BIO *pem_open(const char *path, bool is_key, char *error, unsigned error_bytes)
{
    struct stat status;
    BIO *file = NULL;
    int descriptor = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (descriptor < 0 || fstat(descriptor, &status) != 0)
        (void)snprintf(error, error_bytes, "cannot read %s: %s", path, strerror(errno));
    else if (!S_ISREG(status.st_mode) || status.st_size > PEM_BYTES_MAX)
        (void)snprintf(error, error_bytes, "%s is not a PEM file of at most 1 MiB", path);
    else if (is_key && (status.st_mode & (S_IRWXG | S_IRWXO)) != 0)
        (void)snprintf(error, error_bytes,
                       "%s has mode %04o, but only its owner may access a key: run chmod 600 on it",
                       path, (unsigned)status.st_mode & 07777);
    else if (!(file = BIO_new_fd(descriptor, BIO_CLOSE)))
        (void)snprintf(error, error_bytes, "out of memory");
    if (!file && descriptor >= 0)
        close(descriptor);
    return file;
}

STACK_OF(X509) * pem_read_certificates(const char *path, char *error, unsigned error_bytes)
{
    char no_passphrase[] = "";
    BIO *file = pem_open(path, false, error, error_bytes);
    if (!file)
        return NULL;
    ERR_clear_error();
    STACK_OF(X509) *all = sk_X509_new_null();
    for (X509 *one; all && (one = PEM_read_bio_X509(file, NULL, NULL, no_passphrase));) {
        if (sk_X509_push(all, one) <= 0)
            X509_free(one);
    }
    bool is_whole = ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
    ERR_clear_error();
    BIO_free(file);
    if (is_whole && sk_X509_num(all) > 0)
        return all;
    (void)snprintf(error, error_bytes, "%s has %s certificate, expected PEM certificates", path,
                   is_whole ? "no" : "a damaged");
    sk_X509_pop_free(all, X509_free);
    return NULL;
}

EVP_PKEY *pem_read_key(const char *path, bool may_prompt, char *error, unsigned error_bytes)
{
    char no_passphrase[] = "";
    BIO *file = pem_open(path, true, error, error_bytes);
    if (!file)
        return NULL;
    EVP_PKEY *key = PEM_read_bio_PrivateKey(file, NULL, NULL, may_prompt ? NULL : no_passphrase);
    ERR_clear_error();
    BIO_free(file);
    if (!key)
        (void)snprintf(error, error_bytes, "%s has no usable key, expected a PEM private key%s",
                       path, may_prompt ? "" : " without a passphrase");
    return key;
}

static void certificate_describe(X509 *from, struct leat_certificate *to)
{
    uint8_t digest[EVP_MAX_MD_SIZE] = {0};
    *to = (struct leat_certificate){.is_authority = X509_check_ca(from) != 0};
    (void)pem_name(from, &to->name);
    (void)X509_digest(from, EVP_sha256(), digest, NULL);
    for (size_t i = 0; i < LEAT_FINGERPRINT_BYTES / 2; i++)
        (void)snprintf(to->fingerprint + 2 * i, 3, "%02x", digest[i]);
    (void)X509_NAME_oneline(X509_get_issuer_name(from), to->issuer, sizeof(to->issuer));
}

int leat_certificate_read(const char *path, struct leat_certificate *certificates, unsigned max,
                          char *error, unsigned error_bytes)
{
    STACK_OF(X509) *all = pem_read_certificates(path, error, error_bytes);
    if (!all)
        return LEAT_ECONFIG;
    int count = 0;
    for (; count < sk_X509_num(all) && (unsigned)count < max; count++)
        certificate_describe(sk_X509_value(all, count), &certificates[count]);
    sk_X509_pop_free(all, X509_free);
    return count;
}
