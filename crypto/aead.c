/* SPDX-License-Identifier: Apache-2.0
 *
 * See crypto/aead.h. Tests: tests/node/test_seal.c.
 */
#include "crypto/aead.h"

#include <string.h>

#include <intel-ipsec-mb.h>
#include <openssl/core_names.h>
#include <openssl/crypto.h>
#include <openssl/kdf.h>
#include <openssl/params.h>

#include "leat/error.h"

#define AEAD_NONCE_BYTES 12u

_Static_assert(sizeof(struct gcm_key_data) <= sizeof(struct leat_aead_key), "the key fits");

/* Only its table of functions is used, so all threads share it. It lives until the process ends.
 * intel-ipsec-mb before 1.4 also writes its global imb_errno in each call
 * (docs/internals/edge-cases.md). */
static IMB_MGR *aead_manager;

int leat_aead_start(void)
{
    if (aead_manager)
        return LEAT_OK;
    if (!__builtin_cpu_supports("aes") || !__builtin_cpu_supports("pclmul"))
        return LEAT_ESYSTEM;
    IMB_MGR *manager = alloc_mb_mgr(0);
    if (!manager)
        return LEAT_ENOMEM;
    init_mb_mgr_auto(manager, NULL);
    if (imb_get_errno(manager) != 0) {
        free_mb_mgr(manager);
        return LEAT_ESYSTEM;
    }
    aead_manager = manager;
    return LEAT_OK;
}

bool leat_aead_derive(const uint8_t secret[LEAT_AEAD_SECRET_BYTES], uint64_t epoch,
                      struct leat_aead_key *ret_key)
{
    uint8_t info[16] = {'l', 'e', 'a', 't', ' ', 'k', 'e', 'y'};
    uint8_t key[LEAT_AEAD_SECRET_BYTES];
    char digest[] = "SHA256";
    int mode = EVP_KDF_HKDF_MODE_EXPAND_ONLY;
    memcpy(info + 8, &epoch, sizeof(epoch));
    memcpy(key, secret, sizeof(key));
    const OSSL_PARAM parameters[] = {
        OSSL_PARAM_construct_utf8_string(OSSL_KDF_PARAM_DIGEST, digest, 0),
        OSSL_PARAM_construct_int(OSSL_KDF_PARAM_MODE, &mode),
        OSSL_PARAM_construct_octet_string(OSSL_KDF_PARAM_KEY, key, sizeof(key)),
        OSSL_PARAM_construct_octet_string(OSSL_KDF_PARAM_INFO, info, sizeof(info)),
        OSSL_PARAM_construct_end(),
    };
    EVP_KDF *kdf = EVP_KDF_fetch(NULL, "HKDF", NULL);
    EVP_KDF_CTX *context = kdf ? EVP_KDF_CTX_new(kdf) : NULL;
    bool derived = context && EVP_KDF_CTX_set_params(context, parameters) == 1 &&
                   EVP_KDF_derive(context, key, sizeof(key), NULL) == 1;
    if (derived)
        IMB_AES256_GCM_PRE(aead_manager, key, (struct gcm_key_data *)ret_key);
    OPENSSL_cleanse(key, sizeof(key));
    EVP_KDF_CTX_free(context);
    EVP_KDF_free(kdf);
    return derived;
}

void leat_aead_seal(const struct leat_aead_key *key, uint64_t counter, const void *header,
                    uint32_t header_bytes, uint8_t *text, uint32_t text_bytes,
                    struct leat_aead_tail tail)
{
    const struct gcm_key_data *data = (const struct gcm_key_data *)key;
    struct gcm_context_data context;
    uint8_t nonce[AEAD_NONCE_BYTES] = {0}, *end = text + text_bytes;
    memcpy(nonce, &counter, sizeof(counter));
    if (tail.length_bytes == 0) {
        IMB_AES256_GCM_ENC(aead_manager, data, &context, text, text, text_bytes, nonce, header,
                           header_bytes, end, LEAT_AEAD_TAG_BYTES);
        return;
    }
    IMB_AES256_GCM_INIT(aead_manager, data, &context, nonce, header, header_bytes);
    IMB_AES256_GCM_ENC_UPDATE(aead_manager, data, &context, text, text, text_bytes);
    IMB_AES256_GCM_ENC_UPDATE(aead_manager, data, &context, end, tail.bytes, tail.length_bytes);
    IMB_AES256_GCM_ENC_FINALIZE(aead_manager, data, &context, end + tail.length_bytes,
                                LEAT_AEAD_TAG_BYTES);
}

bool leat_aead_open(const struct leat_aead_key *key, uint64_t counter, const void *header,
                    uint32_t header_bytes, const uint8_t *text, uint32_t text_bytes, uint8_t *plain)
{
    struct gcm_context_data context;
    uint8_t nonce[AEAD_NONCE_BYTES] = {0};
    uint8_t tag[LEAT_AEAD_TAG_BYTES];
    memcpy(nonce, &counter, sizeof(counter));
    IMB_AES256_GCM_DEC(aead_manager, (const struct gcm_key_data *)key, &context, plain, text,
                       text_bytes, nonce, header, header_bytes, tag, sizeof(tag));
    return CRYPTO_memcmp(tag, text + text_bytes, sizeof(tag)) == 0;
}

void leat_aead_wipe(void *bytes, size_t length_bytes)
{
    OPENSSL_cleanse(bytes, length_bytes);
}
