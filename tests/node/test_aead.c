/* SPDX-License-Identifier: Apache-2.0
 *
 * The cipher's code for this processor gives OpenSSL's ciphertexts and tags. Vector code has a path
 * for each number of blocks, so every length of a datagram is tried.
 */
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include "../unit_test.h"
#include "crypto/aead.h"

#define TEXT_BYTES   9000u
#define HEADER_BYTES 24u

static const uint8_t secret[LEAT_AEAD_SECRET_BYTES] = {1, 2, 3};
static const uint8_t header[HEADER_BYTES] = {4, 5, 6};

static void openssl_seal(uint64_t counter, const uint8_t *plain, uint32_t bytes, uint8_t *sealed)
{
    static const uint8_t info[] = {'l', 'e', 'a', 't', ' ', 'k', 'e', 'y', [16] = 1}; /* epoch 0 */
    uint8_t key[32], nonce[12] = {0};
    int length;
    memcpy(nonce, &counter, sizeof(counter));
    assert_non_null(HMAC(EVP_sha256(), secret, sizeof(secret), info, sizeof(info), key, NULL));
    EVP_CIPHER_CTX *context = EVP_CIPHER_CTX_new();
    assert_true(EVP_EncryptInit_ex(context, EVP_aes_256_gcm(), NULL, key, nonce));
    assert_true(EVP_EncryptUpdate(context, NULL, &length, header, HEADER_BYTES));
    assert_true(EVP_EncryptUpdate(context, sealed, &length, plain, (int)bytes));
    assert_true(EVP_EncryptFinal_ex(context, sealed + bytes, &length));
    assert_true(
        EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_GCM_GET_TAG, LEAT_AEAD_TAG_BYTES, sealed + bytes));
    EVP_CIPHER_CTX_free(context);
}

static void test_every_length_equals_openssl(void **state)
{
    static uint8_t plain[TEXT_BYTES], ours[TEXT_BYTES + LEAT_AEAD_TAG_BYTES], theirs[sizeof(ours)];
    struct leat_aead_key key;
    (void)state;
    assert_int_equal(leat_aead_start(), 0);
    assert_true(leat_aead_derive(secret, 0, &key));
    for (uint32_t i = 0; i < TEXT_BYTES; i++)
        plain[i] = (uint8_t)(i % 251);
    for (uint32_t bytes = 0; bytes <= TEXT_BYTES; bytes++) {
        const uint32_t heads[] = {bytes, bytes % 97, bytes / 3};
        uint64_t counter = bytes * 0x100000001u;
        openssl_seal(counter, plain, bytes, theirs);
        for (unsigned i = 0; i < sizeof(heads) / sizeof(heads[0]); i++) {
            memset(ours, 0, sizeof(ours));
            memcpy(ours, plain, heads[i]);
            leat_aead_seal(&key, counter, header, HEADER_BYTES, ours, heads[i],
                           (struct leat_aead_tail){plain + heads[i], bytes - heads[i]});
            if (memcmp(ours, theirs, bytes + LEAT_AEAD_TAG_BYTES) != 0)
                fail_msg("%u bytes, of which %u lie in place", bytes, heads[i]);
        }
        assert_true(leat_aead_open(&key, counter, header, HEADER_BYTES, theirs, bytes, ours));
        assert_memory_equal(ours, plain, bytes);
        theirs[bytes / 2] ^= 1;
        assert_false(leat_aead_open(&key, counter, header, HEADER_BYTES, theirs, bytes, ours));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_every_length_equals_openssl)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
