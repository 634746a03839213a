/* SPDX-License-Identifier: Apache-2.0
 *
 * The files of an encrypted backup (docs/internals/backup.md). OpenSSL does the cryptography.
 *
 * Each file has a key of its own, derived from the secret, a random salt and the file's name. A key
 * encrypts one message, so the nonce can be zero.
 */
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <openssl/core_names.h>
#include <openssl/evp.h>
#include <openssl/kdf.h>
#include <openssl/rand.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "backup/backup.h"
#include "base/text/line.h"

#define SECRET_BYTES_MIN 32u
#define KEY_BYTES        32u
#define STEP_BYTES       (1u << 30) /* OpenSSL takes lengths as int */

static const char magic[8] = {'L', 'E', 'A', 'T', 'E', 'N', 'C', '1'};

int backup_key_load(struct backup *backup, const char *path)
{
    const char *command = backup->common->name;
    struct stat status;
    if (!path)
        return CLI_OK;
    (void)prctl(PR_SET_DUMPABLE, 0);
    int descriptor = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t bytes = descriptor >= 0 && fstat(descriptor, &status) == 0 ? 1 : -1;
    bool is_exposed = bytes > 0 && (status.st_mode & S_IRWXO) != 0;
    size_t size = 0;
    while (bytes > 0 && size < sizeof(backup->secret)) {
        bytes = read(descriptor, backup->secret + size, sizeof(backup->secret) - size);
        size += bytes > 0 ? (size_t)bytes : 0;
    }
    int error = errno;
    if (descriptor >= 0)
        close(descriptor);
    if (bytes < 0)
        return cli_fail(CLI_FAILED, LEAT_EIO, "%s: --key-file: cannot read %s: %s", command, path,
                        strerror(error));
    if (is_exposed)
        return cli_fail(CLI_FAILED, LEAT_EPERM,
                        "%s: --key-file: other users have access to %s: run chmod o= on it",
                        command, path);
    bool is_too_long = size == sizeof(backup->secret);
    while (size > 0 && isspace(backup->secret[size - 1]))
        size--;
    if (size < SECRET_BYTES_MIN || is_too_long)
        return cli_fail(CLI_FAILED, LEAT_EINVAL,
                        "%s: --key-file: %s is too %s, expected %u to %zu bytes such as the output "
                        "of 'openssl rand -hex 32'",
                        command, path, is_too_long ? "long" : "short", SECRET_BYTES_MIN,
                        sizeof(backup->secret) - 1);
    backup->secret_bytes = size;
    return CLI_OK;
}

static void require(bool has_worked)
{
    if (!has_worked)
        _exit(cli_say(CLI_FAILED, "OpenSSL cannot do HKDF-SHA256 or AES-256-GCM"));
}

/* Sets head->check, and returns a cipher that has the file's key. */
static EVP_CIPHER_CTX *cipher_new(const struct backup *backup, const char *name,
                                  struct cipher_head *head, int encrypts)
{
    static const uint8_t nonce[12];
    uint8_t derived[KEY_BYTES + sizeof(head->check)];
    const OSSL_PARAM parameters[] = {
        OSSL_PARAM_construct_utf8_string(OSSL_KDF_PARAM_DIGEST, (char *)"SHA256", 0),
        OSSL_PARAM_construct_octet_string(OSSL_KDF_PARAM_KEY, (void *)backup->secret,
                                          backup->secret_bytes),
        OSSL_PARAM_construct_octet_string(OSSL_KDF_PARAM_SALT, head->salt, sizeof(head->salt)),
        OSSL_PARAM_construct_octet_string(OSSL_KDF_PARAM_INFO, (void *)name, strlen(name)),
        OSSL_PARAM_construct_end()};
    EVP_KDF *hkdf = EVP_KDF_fetch(NULL, "HKDF", NULL);
    EVP_KDF_CTX *derivation = hkdf ? EVP_KDF_CTX_new(hkdf) : NULL;
    EVP_CIPHER_CTX *cipher = EVP_CIPHER_CTX_new();
    require(derivation && cipher &&
            EVP_KDF_derive(derivation, derived, sizeof(derived), parameters) == 1 &&
            EVP_CipherInit_ex(cipher, EVP_aes_256_gcm(), NULL, derived, nonce, encrypts) == 1);
    memcpy(head->check, derived + KEY_BYTES, sizeof(head->check));
    OPENSSL_cleanse(derived, sizeof(derived));
    EVP_KDF_CTX_free(derivation);
    EVP_KDF_free(hkdf);
    return cipher;
}

void *cipher_begin(const struct backup *backup, const char *name, struct cipher_head *ret_head)
{
    memcpy(ret_head->magic, magic, sizeof(magic));
    require(RAND_bytes(ret_head->salt, sizeof(ret_head->salt)) == 1);
    return cipher_new(backup, name, ret_head, 1);
}

void cipher_apply(void *cipher, uint8_t *bytes, size_t size)
{
    for (size_t at = 0; at < size; at += STEP_BYTES) {
        int step = (int)(size - at < STEP_BYTES ? size - at : STEP_BYTES);
        require(EVP_CipherUpdate(cipher, bytes + at, &step, bytes + at, step) == 1);
    }
}

void cipher_end(void *cipher, uint8_t *ret_tag)
{
    int bytes = 0;
    require(!ret_tag ||
            (EVP_CipherFinal_ex(cipher, ret_tag, &bytes) == 1 &&
             EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_GCM_GET_TAG, CIPHER_TAG_BYTES, ret_tag) == 1));
    EVP_CIPHER_CTX_free(cipher);
}

bool cipher_recognizes(const void *file, size_t size)
{
    return size >= sizeof(magic) && memcmp(file, magic, sizeof(magic)) == 0;
}

static bool is_key_of(const struct backup *backup, const char *name,
                      const struct cipher_head *stored)
{
    struct cipher_head head = *stored;
    EVP_CIPHER_CTX_free(cipher_new(backup, name, &head, 0));
    return CRYPTO_memcmp(head.check, stored->check, sizeof(head.check)) == 0;
}

static void secret_toggle_bom(struct backup *backup)
{
    if (leat_has_bom(backup->secret, backup->secret_bytes)) {
        backup->secret_bytes -= LEAT_BOM_BYTES;
        memmove(backup->secret, backup->secret + LEAT_BOM_BYTES, backup->secret_bytes);
    } else if (backup->secret_bytes + LEAT_BOM_BYTES <= sizeof(backup->secret)) {
        memmove(backup->secret + LEAT_BOM_BYTES, backup->secret, backup->secret_bytes);
        memcpy(backup->secret, LEAT_BOM, LEAT_BOM_BYTES);
        backup->secret_bytes += LEAT_BOM_BYTES;
    }
}

void cipher_match_bom(struct backup *backup, const char *name, const void *file, size_t size)
{
    struct cipher_head head;
    if (size < CIPHER_EXTRA_BYTES)
        return;
    memcpy(&head, file, sizeof(head));
    /* If neither form is the key, the second turn restores the first. */
    for (unsigned turn = 0; turn < 2 && !is_key_of(backup, name, &head); turn++)
        secret_toggle_bom(backup);
}

enum cipher_verdict cipher_open(const struct backup *backup, const char *name, uint8_t *file,
                                size_t size)
{
    struct cipher_head stored;
    int bytes = 0;
    if (size < CIPHER_EXTRA_BYTES || !cipher_recognizes(file, size))
        return CIPHER_CORRUPT;
    memcpy(&stored, file, sizeof(stored));
    struct cipher_head head = stored;
    uint8_t *tag = file + size - CIPHER_TAG_BYTES;
    EVP_CIPHER_CTX *cipher = cipher_new(backup, name, &head, 0);
    cipher_apply(cipher, file + sizeof(head), size - CIPHER_EXTRA_BYTES);
    bool is_authentic =
        EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_GCM_SET_TAG, CIPHER_TAG_BYTES, tag) == 1 &&
        EVP_CipherFinal_ex(cipher, tag, &bytes) == 1;
    EVP_CIPHER_CTX_free(cipher);
    bool has_key = CRYPTO_memcmp(head.check, stored.check, sizeof(head.check)) == 0;
    if (!is_authentic || !has_key)
        return is_authentic || has_key ? CIPHER_CORRUPT : CIPHER_WRONG_KEY;
    memmove(file, file + sizeof(head), size - CIPHER_EXTRA_BYTES);
    return CIPHER_OPENED;
}
