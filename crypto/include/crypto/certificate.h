/* SPDX-License-Identifier: Apache-2.0
 *
 * The cluster's certificate authority (CA) and its nodes' certificates, as PEM files. A certificate
 * names its node by the subject alternative name URI:leat://CLUSTER/NODE/SERIAL. A function that
 * fails writes one line to `error`. Any thread.
 */
#ifndef LEAT_CRYPTO_CERTIFICATE_H
#define LEAT_CRYPTO_CERTIFICATE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/uuid.h"

#define LEAT_FINGERPRINT_BYTES 17u /* the first 16 hexadecimal digits of a SHA-256, and a zero */
#define LEAT_SERIAL_MAX        ((1ull << 53) - 2) /* exact in JSON */

struct leat_certificate_name {
    struct leat_uuid cluster; /* zero: the certificate has no such URI */
    uint32_t node_id;         /* 0: a CA, whose URI is leat://CLUSTER */
    uint64_t serial;
};

struct leat_certificate {
    struct leat_certificate_name name;
    bool is_authority;
    char fingerprint[LEAT_FINGERPRINT_BYTES];
    char issuer[128];
};

struct leat_key_files {
    const char *certificate;
    const char *key;
};

/* Reads a URI, which need not end with a zero. */
bool leat_certificate_parse_name(const char *uri, size_t uri_bytes,
                                 struct leat_certificate_name *ret_name);

/* Describes the first `max` certificates of a file. Returns how many, or LEAT_ECONFIG. */
int leat_certificate_read(const char *path, struct leat_certificate *certificates, unsigned max,
                          char *error, unsigned error_bytes);

/* Creates a CA. Returns 0, LEAT_EEXISTS if one of its files exists, or LEAT_EIO. */
int leat_authority_create(const struct leat_key_files *authority, const struct leat_uuid *cluster,
                          char *error, unsigned error_bytes);

/* Creates a node's key and certificate, and replaces those files if they exist. The CA's
 * certificate is the one in its file that matches its key. Returns 0, LEAT_ECONFIG or LEAT_EIO. */
int leat_authority_issue(const struct leat_key_files *authority,
                         const struct leat_certificate_name *name,
                         const struct leat_key_files *node, char *error, unsigned error_bytes);

#endif
