/* SPDX-License-Identifier: Apache-2.0
 *
 * crypto/tls.h without cryptography, because OpenSSL's handshakes are neither deterministic nor
 * cheap. It has the flights of TLS 1.3 and about their sizes. Its secrets depend on a random number
 * of each side, and a side refuses bytes of any other handshake.
 */
#include "crypto/tls.h"

#include <stdlib.h>

#include "leat/error.h"
#include "sealing.h"

#define HELLO_BYTES       200u
#define CERTIFICATE_BYTES 1000u
#define BUFFER_BYTES      2048u

struct leat_credentials {
    struct leat_certificate_name name;
};

/* Begins each flight, and each write of application data. */
struct record {
    uint64_t randoms[2]; /* the initiator's and the responder's */
    struct leat_certificate_name name;
};

struct leat_tls {
    struct record own;
    struct leat_certificate_name expected;
    uint64_t peer_serial;
    bool initiates;
    unsigned steps;
    uint32_t in_at, in_bytes, out_bytes;
    uint8_t in[BUFFER_BYTES], out[BUFFER_BYTES];
};

int leat_credentials_load(const struct leat_credential_files *files, const struct leat_uuid *uuid,
                          uint32_t node_id, struct leat_credentials **ret_credentials, char *error,
                          unsigned error_bytes)
{
    (void)files, (void)error, (void)error_bytes;
    struct leat_credentials *credentials = sim_new(sizeof(*credentials));
    credentials->name = (struct leat_certificate_name){*uuid, node_id, sealing_serial()};
    *ret_credentials = credentials;
    return LEAT_OK;
}

void leat_credentials_free(struct leat_credentials *credentials)
{
    __real_free(credentials);
}

uint64_t leat_credentials_serial(const struct leat_credentials *credentials)
{
    return credentials->name.serial;
}

uint64_t leat_credentials_stamp(const struct leat_credential_files *files)
{
    (void)files;
    return sealing_serial();
}

struct leat_tls *leat_tls_new(struct leat_credentials *credentials, bool initiates,
                              const struct leat_certificate_name *peer)
{
    struct leat_tls *tls = sim_new(sizeof(*tls));
    tls->own.name = credentials->name;
    tls->own.randoms[!initiates] = world_draw(STREAM_SEALING, UINT64_MAX);
    tls->expected = *peer;
    tls->initiates = initiates;
    return tls;
}

void leat_tls_free(struct leat_tls *tls)
{
    __real_free(tls);
}

/* Returns where the record's body goes. */
static uint8_t *record_put(struct leat_tls *tls, uint32_t body_bytes)
{
    uint8_t *at = tls->out + tls->out_bytes;
    memcpy(at, &tls->own, sizeof(tls->own));
    tls->out_bytes += (uint32_t)sizeof(tls->own) + body_bytes;
    return at + sizeof(tls->own);
}

/* Returns the record's body; NULL: it is missing, or belongs to another handshake. */
static const uint8_t *record_take(struct leat_tls *tls, uint32_t body_bytes, struct record *record)
{
    const uint8_t *at = tls->in + tls->in_at;
    if (tls->in_bytes - tls->in_at < sizeof(*record) + body_bytes)
        return NULL;
    memcpy(record, at, sizeof(*record));
    tls->in_at += (uint32_t)sizeof(*record) + body_bytes;
    if (tls->own.randoms[tls->initiates] == 0)
        tls->own.randoms[tls->initiates] = record->randoms[tls->initiates];
    bool is_hello = !tls->initiates && tls->steps == 1;
    return is_hello || memcmp(record->randoms, tls->own.randoms, sizeof(record->randoms)) == 0
               ? at + sizeof(*record)
               : NULL;
}

enum leat_tls_state leat_tls_input(struct leat_tls *tls, const void *bytes, uint32_t length_bytes)
{
    struct record record;
    if (length_bytes > BUFFER_BYTES)
        return LEAT_TLS_FAILED;
    if (length_bytes > 0)
        memcpy(tls->in, bytes, length_bytes);
    tls->in_at = 0;
    tls->in_bytes = length_bytes;
    if (++tls->steps == 1) {
        if (!tls->initiates && !record_take(tls, HELLO_BYTES, &record))
            return LEAT_TLS_FAILED;
        (void)record_put(tls, tls->initiates ? HELLO_BYTES : CERTIFICATE_BYTES);
        return LEAT_TLS_RUNNING;
    }
    if (tls->steps > 2)
        return LEAT_TLS_DONE;
    if (!record_take(tls, CERTIFICATE_BYTES, &record))
        return LEAT_TLS_FAILED;
    if (record.name.node_id != tls->expected.node_id ||
        !leat_uuid_equal(&record.name.cluster, &tls->expected.cluster))
        return LEAT_TLS_UNTRUSTED;
    if (record.name.serial < tls->expected.serial)
        return LEAT_TLS_REVOKED;
    tls->peer_serial = record.name.serial;
    if (tls->initiates)
        (void)record_put(tls, CERTIFICATE_BYTES);
    return LEAT_TLS_DONE;
}

uint32_t leat_tls_output(struct leat_tls *tls, void *bytes, uint32_t max_bytes)
{
    uint32_t count = tls->out_bytes <= max_bytes ? tls->out_bytes : 0;
    memcpy(bytes, tls->out, count);
    tls->out_bytes = 0;
    return count;
}

const char *leat_tls_reason(const struct leat_tls *tls)
{
    (void)tls;
    return "simulated TLS refuses it";
}

bool leat_tls_write(struct leat_tls *tls, const void *bytes, uint32_t length_bytes)
{
    memcpy(record_put(tls, length_bytes), bytes, length_bytes);
    return true;
}

enum leat_tls_state leat_tls_read(struct leat_tls *tls, void *bytes, uint32_t length_bytes)
{
    struct record record;
    const uint8_t *body = record_take(tls, length_bytes, &record);
    if (body)
        memcpy(bytes, body, length_bytes);
    return body ? LEAT_TLS_DONE : LEAT_TLS_FAILED;
}

/* The finalizer of SplitMix64. */
static uint64_t mix(uint64_t word)
{
    word = (word ^ word >> 30) * 0xbf58476d1ce4e5b9u;
    word = (word ^ word >> 27) * 0x94d049bb133111ebu;
    return word ^ word >> 31;
}

bool leat_tls_export(struct leat_tls *tls, const void *context, uint32_t context_bytes,
                     uint8_t *secret, uint32_t secret_bytes)
{
    uint64_t state = mix(tls->own.randoms[0]) ^ tls->own.randoms[1];
    for (uint32_t i = 0; i < context_bytes; i++)
        state = mix(state + ((const uint8_t *)context)[i]);
    for (uint32_t i = 0; i < secret_bytes; i++)
        secret[i] = (uint8_t)mix(state + i);
    return true;
}

uint64_t leat_tls_peer_serial(const struct leat_tls *tls)
{
    return tls->peer_serial;
}

bool leat_tls_is_trusted(const struct leat_tls *tls, const struct leat_credentials *credentials)
{
    (void)tls, (void)credentials;
    return true;
}
