/* SPDX-License-Identifier: Apache-2.0
 *
 * AES-256-GCM for datagrams, from intel-ipsec-mb, and the derivation of its keys, from OpenSSL.
 * Sealing and opening allocate nothing and make no system call. Any thread.
 */
#ifndef LEAT_CRYPTO_AEAD_H
#define LEAT_CRYPTO_AEAD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define LEAT_AEAD_SECRET_BYTES 32u
#define LEAT_AEAD_TAG_BYTES    16u

/* Round keys and hash tables. intel-ipsec-mb 2.0 needs 1,280 bytes. */
struct leat_aead_key {
    _Alignas(64) uint8_t opaque[1280];
};

/* Before any other call, while the process has one thread that uses this module. Returns 0,
 * LEAT_ENOMEM, or LEAT_ESYSTEM if the processor lacks the AES instructions. */
int leat_aead_start(void);

/* The key of an epoch: HKDF-Expand with SHA-256 over "leat key" and the epoch. Allocates. */
bool leat_aead_derive(const uint8_t secret[LEAT_AEAD_SECRET_BYTES], uint64_t epoch,
                      struct leat_aead_key *ret_key);

/* The end of a text, which lies elsewhere. All zeros: there is none. */
struct leat_aead_tail {
    const void *bytes;
    uint32_t length_bytes;
};

/* Encrypts `text` in place. Writes the encrypted `tail` behind it, and then the tag. The nonce is
 * the counter and four zero bytes. The caller never uses a counter twice with one key. */
void leat_aead_seal(const struct leat_aead_key *key, uint64_t counter, const void *header,
                    uint32_t header_bytes, uint8_t *text, uint32_t text_bytes,
                    struct leat_aead_tail tail);

/* Decrypts `text_bytes` into `plain`, which may be `text`. The tag lies behind `text`. False: it is
 * wrong, and `plain` must not be used. */
bool leat_aead_open(const struct leat_aead_key *key, uint64_t counter, const void *header,
                    uint32_t header_bytes, const uint8_t *text, uint32_t text_bytes,
                    uint8_t *plain);

/* Zeroes memory that held a secret. The compiler cannot remove the call. */
void leat_aead_wipe(void *bytes, size_t length_bytes);

#endif
