/* SPDX-License-Identifier: Apache-2.0
 *
 * Creates a CA and issues certificates, with P-256 keys. See crypto/certificate.h.
 * Tests: tests/system/security/test_cert.py.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include "leat/error.h"
#include "pem.h"

#define NO_EXPIRY "99991231235959Z" /* RFC 5280, section 4.1.2.5 */

struct key_pair {
    X509 *certificate;
    EVP_PKEY *key;
};

/* ---- signing ---- */

static bool add_extension(X509 *certificate, X509 *issuer, int nid, const char *value)
{
    X509V3_CTX context;
    X509V3_set_ctx(&context, issuer, certificate, NULL, NULL, 0);
    X509_EXTENSION *extension = X509V3_EXT_nconf_nid(NULL, &context, nid, value);
    bool added = extension && X509_add_ext(certificate, extension, -1) == 1;
    X509_EXTENSION_free(extension);
    return added;
}

static bool add_extensions(X509 *certificate, X509 *issuer,
                           const struct leat_certificate_name *name)
{
    char cluster[LEAT_UUID_TEXT_BYTES];
    char uri[128];
    bool is_ca = name->node_id == 0;
    leat_uuid_format(&name->cluster, cluster);
    if (is_ca)
        (void)snprintf(uri, sizeof(uri), "URI:leat://%s", cluster);
    else
        (void)snprintf(uri, sizeof(uri), "URI:leat://%s/%" PRIu32 "/%" PRIu64, cluster,
                       name->node_id, name->serial);
    return add_extension(certificate, issuer, NID_basic_constraints,
                         is_ca ? "critical,CA:TRUE" : "critical,CA:FALSE") &&
           add_extension(certificate, issuer, NID_key_usage,
                         is_ca ? "critical,keyCertSign" : "critical,digitalSignature") &&
           add_extension(certificate, issuer, NID_subject_key_identifier, "hash") &&
           add_extension(certificate, issuer, NID_subject_alt_name, uri) &&
           (is_ca ||
            (add_extension(certificate, issuer, NID_ext_key_usage, "serverAuth,clientAuth") &&
             add_extension(certificate, issuer, NID_authority_key_identifier, "keyid,issuer")));
}

/* A new key and its certificate. A CA is its own issuer. The caller frees `pair` in any case. */
static bool pair_make(struct key_pair *pair, const struct key_pair *issuer,
                      const struct leat_certificate_name *name)
{
    struct leat_uuid random;
    uint64_t number;
    char subject[64];
    X509 *certificate = pair->certificate = X509_new();
    pair->key = EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
    if (!certificate || !pair->key || leat_uuid_random(&random) != LEAT_OK)
        return false;
    memcpy(&number, random.bytes, sizeof(number));
    if (name->node_id == 0) /* two CAs of one cluster need different subjects */
        (void)snprintf(subject, sizeof(subject), "Leat CA %08" PRIx32, (uint32_t)number);
    else
        (void)snprintf(subject, sizeof(subject), "Leat node %" PRIu32, name->node_id);
    return X509_set_version(certificate, X509_VERSION_3) == 1 &&
           ASN1_INTEGER_set_uint64(X509_get_serialNumber(certificate), number) == 1 &&
           X509_gmtime_adj(X509_getm_notBefore(certificate), 0) &&
           ASN1_TIME_set_string(X509_getm_notAfter(certificate), NO_EXPIRY) == 1 &&
           X509_NAME_add_entry_by_txt(X509_get_subject_name(certificate), "CN", MBSTRING_ASC,
                                      (const unsigned char *)subject, -1, -1, 0) == 1 &&
           X509_set_issuer_name(certificate, X509_get_subject_name(issuer->certificate)) == 1 &&
           X509_set_pubkey(certificate, pair->key) == 1 &&
           add_extensions(certificate, issuer->certificate, name) &&
           X509_sign(certificate, issuer->key, NULL) > 0; /* with the key's default digest */
}

/* ---- files ---- */

/* Writes the key or the certificate to a new file beside `path`. `temporary` gets its name. */
static bool file_write(const char *path, const struct key_pair *pair, bool is_key,
                       char temporary[PATH_MAX])
{
    struct stat former;
    (void)snprintf(temporary, PATH_MAX, "%s.XXXXXX", path);
    int descriptor = mkostemp(temporary, O_CLOEXEC); /* with mode 0600 */
    if (descriptor < 0) {
        temporary[0] = 0;
        return false;
    }
    BIO *file = BIO_new_fd(descriptor, BIO_NOCLOSE);
    bool written =
        file && (is_key ? PEM_write_bio_PrivateKey(file, pair->key, NULL, NULL, 0, NULL, NULL)
                        : PEM_write_bio_X509(file, pair->certificate)) == 1;
    BIO_free(file);
    if (written && geteuid() == 0 && stat(path, &former) == 0) /* a node may be using that file */
        written = fchown(descriptor, former.st_uid, former.st_gid) == 0;
    written = written && (is_key || fchmod(descriptor, 0644) == 0) && fsync(descriptor) == 0;
    return close(descriptor) == 0 && written;
}

static int pair_write(const struct key_pair *pair, const struct leat_key_files *files, char *error,
                      unsigned error_bytes)
{
    char key[PATH_MAX] = "";
    char certificate[PATH_MAX] = "";
    if (file_write(files->key, pair, true, key) &&
        file_write(files->certificate, pair, false, certificate) && rename(key, files->key) == 0 &&
        rename(certificate, files->certificate) == 0)
        return LEAT_OK;
    (void)snprintf(error, error_bytes, "cannot write %s and %s: %s", files->certificate, files->key,
                   strerror(errno));
    (void)unlink(key);
    (void)unlink(certificate);
    return LEAT_EIO;
}

/* `authority` NULL: the certificate signs itself. */
static int pair_create(const struct key_pair *authority, const struct leat_certificate_name *name,
                       const struct leat_key_files *files, char *error, unsigned error_bytes)
{
    struct key_pair pair = {NULL, NULL};
    int rc = LEAT_EIO;
    if (pair_make(&pair, authority ? authority : &pair, name))
        rc = pair_write(&pair, files, error, error_bytes);
    else
        (void)snprintf(error, error_bytes, "OpenSSL cannot create %s", files->certificate);
    X509_free(pair.certificate);
    EVP_PKEY_free(pair.key);
    return rc;
}

/* The process is about to hold a CA's key, so it must never write a core dump. */
static void keys_hide(void)
{
    (void)prctl(PR_SET_DUMPABLE, 0);
}

int leat_authority_create(const struct leat_key_files *authority, const struct leat_uuid *cluster,
                          char *error, unsigned error_bytes)
{
    const struct leat_certificate_name name = {.cluster = *cluster};
    keys_hide();
    bool has_key = access(authority->key, F_OK) == 0;
    if (!has_key && access(authority->certificate, F_OK) != 0)
        return pair_create(NULL, &name, authority, error, error_bytes);
    (void)snprintf(error, error_bytes, "%s exists: name another --dir for a new CA",
                   has_key ? authority->key : authority->certificate);
    return LEAT_EEXISTS;
}

int leat_authority_issue(const struct leat_key_files *authority,
                         const struct leat_certificate_name *name,
                         const struct leat_key_files *node, char *error, unsigned error_bytes)
{
    int rc = LEAT_ECONFIG;
    keys_hide();
    STACK_OF(X509) *all = pem_read_certificates(authority->certificate, error, error_bytes);
    struct key_pair issuer = {.key = all ? pem_read_key(authority->key, true, error, error_bytes)
                                         : NULL};
    for (int i = 0; issuer.key && i < sk_X509_num(all); i++) {
        X509 *one = sk_X509_value(all, i);
        if (X509_check_ca(one) != 0 && X509_check_private_key(one, issuer.key) == 1)
            issuer.certificate = one;
    }
    if (issuer.certificate)
        rc = pair_create(&issuer, name, node, error, error_bytes);
    else if (issuer.key)
        (void)snprintf(error, error_bytes, "%s has no CA certificate that matches the key %s",
                       authority->certificate, authority->key);
    EVP_PKEY_free(issuer.key);
    sk_X509_pop_free(all, X509_free);
    return rc;
}
