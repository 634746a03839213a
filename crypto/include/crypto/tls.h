/* SPDX-License-Identifier: Apache-2.0
 *
 * TLS 1.3 between two nodes, with a certificate on each side and without resumption. It does no
 * network I/O: the caller carries the bytes. The simulator links its own implementation. One thread
 * at a time for each object.
 */
#ifndef LEAT_CRYPTO_TLS_H
#define LEAT_CRYPTO_TLS_H

#include "crypto/certificate.h"

#define LEAT_TLS_FLIGHT_BYTES_MAX 15360u /* what one side sends before it waits for the other */

/* A node's trusted CAs, its certificate and its key. */
struct leat_credentials;

struct leat_credential_files {
    const char *ca;
    struct leat_key_files own;
};

/* Checks that the key is private, that it matches the certificate, and that the certificate names
 * this node and is trusted. Returns 0, or LEAT_ECONFIG and one line in `error`. */
int leat_credentials_load(const struct leat_credential_files *files,
                          const struct leat_uuid *cluster, uint32_t node_id,
                          struct leat_credentials **ret_credentials, char *error,
                          unsigned error_bytes);
void leat_credentials_free(struct leat_credentials *credentials);
uint64_t leat_credentials_serial(const struct leat_credentials *credentials);
/* Writes the node's certificate and its chain in DER, one after another. Returns their length. */
uint32_t leat_credentials_export(const struct leat_credentials *credentials,
                                 uint8_t bytes[LEAT_TLS_FLIGHT_BYTES_MAX]);
/* Do its CAs trust a node that has exported these bytes? */
bool leat_credentials_trust(const struct leat_credentials *credentials, const uint8_t *bytes,
                            uint32_t length_bytes);
/* A number that changes when one of the files, or its permissions, change. */
uint64_t leat_credentials_stamp(const struct leat_credential_files *files);

enum leat_tls_state {
    LEAT_TLS_RUNNING,
    LEAT_TLS_DONE,
    LEAT_TLS_UNTRUSTED, /* the peer's certificate has another CA, cluster or node */
    LEAT_TLS_REVOKED,
    LEAT_TLS_REJECTED, /* the peer sent an alert */
    LEAT_TLS_FAILED,
};

struct leat_tls;

/* `peer->serial` is the lowest that is accepted. The result may outlive the credentials. NULL: no
 * memory. */
struct leat_tls *leat_tls_new(struct leat_credentials *credentials, bool initiates,
                              const struct leat_certificate_name *peer);
void leat_tls_free(struct leat_tls *tls);

/* Takes the peer's bytes, and continues the handshake. */
enum leat_tls_state leat_tls_input(struct leat_tls *tls, const void *bytes, uint32_t length_bytes);
/* Takes the bytes for the peer. Returns how many; 0 if there are none, or more than `max_bytes`. */
uint32_t leat_tls_output(struct leat_tls *tls, void *bytes, uint32_t max_bytes);
/* Why it failed. */
const char *leat_tls_reason(const struct leat_tls *tls);

/* The rest needs LEAT_TLS_DONE. */
bool leat_tls_write(struct leat_tls *tls, const void *bytes, uint32_t length_bytes);
/* The next write tells the peer of a new key, and uses it (RFC 8446, section 4.6.3). */
bool leat_tls_update_key(struct leat_tls *tls);
/* Reads exactly so many bytes of application data. Returns LEAT_TLS_DONE, or why not. */
enum leat_tls_state leat_tls_read(struct leat_tls *tls, void *bytes, uint32_t length_bytes);
/* Reads what has arrived, which may be nothing. Returns LEAT_TLS_DONE, or why not. */
enum leat_tls_state leat_tls_read_some(struct leat_tls *tls, void *bytes, uint32_t max_bytes,
                                       uint32_t *ret_bytes);
/* The exporter of RFC 8446, section 7.5, with the label "EXPORTER-leat". */
bool leat_tls_export(struct leat_tls *tls, const void *context, uint32_t context_bytes,
                     uint8_t *secret, uint32_t secret_bytes);
uint64_t leat_tls_peer_serial(const struct leat_tls *tls);
/* Would these credentials accept the peer's certificate? */
bool leat_tls_is_trusted(const struct leat_tls *tls, const struct leat_credentials *credentials);

#endif
