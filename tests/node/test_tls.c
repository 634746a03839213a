/* SPDX-License-Identifier: Apache-2.0
 *
 * Whose fault a failed handshake is. SSL_do_handshake is wrapped, so that a test chooses its error.
 */
#include <openssl/err.h>
#include <openssl/ssl.h>

#include "../unit_test.h"
#include "crypto/tls.h"

static int failure;

int __wrap_SSL_do_handshake(SSL *ssl);
int __wrap_SSL_do_handshake(SSL *ssl)
{
    (void)ssl;
    ERR_raise(ERR_LIB_SSL, failure);
    return -1;
}

static struct leat_credentials *credentials_make(const struct leat_certificate_name *name)
{
    char directory[] = "/tmp/leat-tls-XXXXXX", error[512];
    const struct leat_key_files ca = {"ca.crt", "ca.key"};
    const struct leat_credential_files files = {"ca.crt", {"own.crt", "own.key"}};
    struct leat_credentials *credentials = NULL;
    assert_non_null(mkdtemp(directory));
    assert_int_equal(chdir(directory), 0);
    if (leat_authority_create(&ca, &name->cluster, error, sizeof(error)) != 0 ||
        leat_authority_issue(&ca, name, &files.own, error, sizeof(error)) != 0 ||
        leat_credentials_load(&files, &name->cluster, 1, &credentials, error, sizeof(error)) != 0)
        fail_msg("%s", error);
    assert_int_equal(unlink("ca.crt") | unlink("ca.key") | unlink("own.crt") | unlink("own.key"),
                     0);
    assert_int_equal(rmdir(directory), 0);
    return credentials;
}

static void only_an_alert_is_the_peers_refusal(void **state)
{
    static const struct {
        int reason;
        enum leat_tls_state state;
    } cases[] = {{SSL_R_TLSV1_ALERT_UNKNOWN_CA, LEAT_TLS_REJECTED},
                 {SSL_R_TLSV13_ALERT_CERTIFICATE_REQUIRED, LEAT_TLS_REJECTED},
                 {SSL_R_BAD_LENGTH, LEAT_TLS_FAILED},
                 {ERR_R_INTERNAL_ERROR, LEAT_TLS_FAILED},
                 {ERR_R_MALLOC_FAILURE, LEAT_TLS_FAILED}};
    const struct leat_certificate_name name = {{{1}}, 1, 1};
    struct leat_credentials *credentials = credentials_make(&name);
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct leat_tls *tls = leat_tls_new(credentials, true, &name);
        failure = cases[i].reason;
        assert_int_equal(leat_tls_input(tls, NULL, 0), cases[i].state);
        leat_tls_free(tls);
    }
    leat_credentials_free(credentials);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(only_an_alert_is_the_peers_refusal)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
