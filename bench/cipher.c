/* SPDX-License-Identifier: Apache-2.0
 *
 * The time to seal one datagram with AES-256-GCM: intel-ipsec-mb, which Leat uses, against
 * OpenSSL's EVP interface with a reused context. Prints the best of several interleaved rounds.
 */
#include <stdio.h>
#include <string.h>
#include <time.h>

#include <openssl/evp.h>

#include "crypto/aead.h"

#define ROUNDS       9u
#define SEALS        20000u
#define HEADER_BYTES 24

static uint8_t datagram[9000];

static double now_ns(void)
{
    struct timespec now;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return (double)now.tv_sec * 1e9 + (double)now.tv_nsec;
}

static double time_ipsec_mb(const struct leat_aead_key *key, int bytes)
{
    double begin_ns = now_ns();
    for (uint64_t counter = 0; counter < SEALS; counter++)
        leat_aead_seal(key, counter, datagram, HEADER_BYTES, datagram + HEADER_BYTES,
                       (uint32_t)bytes, (struct leat_aead_tail){0});
    return (now_ns() - begin_ns) / SEALS;
}

/* Negative if OpenSSL fails. */
static double time_openssl(EVP_CIPHER_CTX *context, int bytes)
{
    uint8_t nonce[12] = {0};
    uint8_t *text = datagram + HEADER_BYTES;
    int length;
    double begin_ns = now_ns();
    for (uint64_t counter = 0; counter < SEALS; counter++) {
        memcpy(nonce, &counter, sizeof(counter));
        if (EVP_EncryptInit_ex(context, NULL, NULL, NULL, nonce) != 1 ||
            EVP_EncryptUpdate(context, NULL, &length, datagram, HEADER_BYTES) != 1 ||
            EVP_EncryptUpdate(context, text, &length, text, bytes) != 1 ||
            EVP_EncryptFinal_ex(context, text + bytes, &length) != 1 ||
            EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_GCM_GET_TAG, LEAT_AEAD_TAG_BYTES, text + bytes) !=
                1)
            return -1;
    }
    return (now_ns() - begin_ns) / SEALS;
}

static double least(double a, double b)
{
    return a < b ? a : b;
}

int main(void)
{
    static const int sizes[] = {144, 256, 1432, 8932};
    static const uint8_t secret[LEAT_AEAD_SECRET_BYTES] = {1};
    struct leat_aead_key key;
    EVP_CIPHER_CTX *context = EVP_CIPHER_CTX_new();
    bool works = leat_aead_start() == 0 && leat_aead_derive(secret, 0, &key) && context &&
                 EVP_EncryptInit_ex(context, EVP_aes_256_gcm(), NULL, secret, NULL) == 1;
    printf("%6s %18s %12s\n", "bytes", "intel-ipsec-mb ns", "OpenSSL ns");
    for (unsigned i = 0; works && i < sizeof(sizes) / sizeof(sizes[0]); i++) {
        double ipsec_mb_ns = 1e18;
        double openssl_ns = 1e18;
        for (unsigned round = 0; round < ROUNDS; round++) {
            ipsec_mb_ns = least(ipsec_mb_ns, time_ipsec_mb(&key, sizes[i]));
            openssl_ns = least(openssl_ns, time_openssl(context, sizes[i]));
        }
        works = openssl_ns > 0;
        printf("%6d %18.0f %12.0f\n", sizes[i], ipsec_mb_ns, openssl_ns);
    }
    EVP_CIPHER_CTX_free(context);
    if (!works)
        (void)fputs("cipher: a library cannot use AES-256-GCM on this host\n", stderr);
    return !works;
}
