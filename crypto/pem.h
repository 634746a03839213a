/* SPDX-License-Identifier: Apache-2.0
 *
 * What certificate.c reads for the other files of crypto/.
 */
#ifndef LEAT_CRYPTO_PEM_H
#define LEAT_CRYPTO_PEM_H

#include <openssl/x509.h>

#include "crypto/certificate.h"

/* At least one certificate; NULL and a line in `error` otherwise. Free it with OpenSSL's
 * sk_X509_pop_free(). */
STACK_OF(X509) * pem_read_certificates(const char *path, char *error, unsigned error_bytes);

/* Refuses a file that its group or others may access. With `may_prompt`, OpenSSL asks on the
 * terminal for the passphrase of an encrypted key. */
EVP_PKEY *pem_read_key(const char *path, bool may_prompt, char *error, unsigned error_bytes);

/* False: the certificate has no URI of Leat's, or several. */
bool pem_name(const X509 *certificate, struct leat_certificate_name *ret_name);

#endif
