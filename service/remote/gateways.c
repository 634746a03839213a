/* SPDX-License-Identifier: Apache-2.0
 *
 * See gateways.h. Tests: tests/apps/grpc/test_remote_caller.py.
 */
#include "remote/gateways.h"

#include <netdb.h>
#include <openssl/err.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/system/loopback.h"
#include "base/text/endpoint.h"

#define LOGIN_BYTES 512u
#define CLEARTEXT   "http://"

static bool name_parse(struct gateway_name *name)
{
    struct leat_endpoint given;
    if (!leat_parse_server(name->text, 0, &given))
        return false;
    memcpy(name->host, given.host, sizeof(given.host));
    (void)snprintf(name->port, sizeof(name->port), "%u", given.port);
    return true;
}

static int names_parse(struct gateways *gateways, const char *list, char *why)
{
    static const char SEPARATORS[] = ", \t\r\n";
    if (!(gateways->names = calloc(GATEWAYS_MAX, sizeof(*gateways->names))))
        return LEAT_ENOMEM;
    while (*(list += strspn(list, SEPARATORS))) {
        bool is_cleartext = strncmp(list, CLEARTEXT, strlen(CLEARTEXT)) == 0;
        list += is_cleartext ? strlen(CLEARTEXT) : 0;
        size_t length = strcspn(list, SEPARATORS);
        if (gateways->name_count == GATEWAYS_MAX)
            return remote_explain(why, LEAT_EINVAL, "there are more than %u gateways",
                                  GATEWAYS_MAX);
        struct gateway_name *name = &gateways->names[gateways->name_count++];
        name->is_cleartext = is_cleartext;
        memcpy(name->text, list, lesser(length, sizeof(name->text) - 1));
        if (length >= sizeof(name->text) || !name_parse(name))
            return remote_explain(why, LEAT_EINVAL, "the gateway '%.200s' is not HOST:PORT",
                                  name->text);
        if (name->is_cleartext && gateways->demands_tls)
            return remote_explain(
                why, LEAT_EINVAL,
                "the gateway '%.200s' is given with http://, but TLS is asked for", name->text);
        list += length;
    }
    return gateways->name_count > 0
               ? LEAT_OK
               : remote_explain(why, LEAT_EINVAL, "the list of gateways is empty");
}

bool gateways_resolve(const struct gateways *gateways, struct endpoints *ret_endpoints, char *why)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV};
    ret_endpoints->count = 0;
    for (unsigned i = 0; i < gateways->name_count; i++) {
        const struct gateway_name *name = &gateways->names[i];
        unsigned most = ENDPOINTS_MAX - (gateways->name_count - 1 - i); /* room for each name */
        struct addrinfo *found;
        int rc = getaddrinfo(name->host, name->port, &hints, &found);
        if (rc != 0) {
            remote_explain(why, LEAT_ENONODE, "cannot resolve '%.200s': %s", name->host,
                           gai_strerror(rc));
            continue;
        }
        for (const struct addrinfo *one = found; one && ret_endpoints->count < most;
             one = one->ai_next) {
            struct endpoint *endpoint = &ret_endpoints->items[ret_endpoints->count++];
            *endpoint = (struct endpoint){.name = name, .address_bytes = one->ai_addrlen};
            memcpy(&endpoint->address, one->ai_addr, one->ai_addrlen);
        }
        freeaddrinfo(found);
    }
    return ret_endpoints->count > 0;
}

int login_init(struct login *login, const char *user, const char *password, char *why)
{
    static const char SCHEME[] = "Basic ";
    char text[LOGIN_BYTES];
    if (!user != !password)
        return remote_explain(why, LEAT_EINVAL, "a login needs both a user and a password");
    if (!user)
        return LEAT_OK;
    size_t length = strlen(user) + 1 + strlen(password);
    if (strchr(user, ':') || length >= sizeof(text))
        return remote_explain(why, LEAT_EINVAL, "the user has a colon, or the login is too long");
    *login =
        (struct login){strdup(user), strdup(password), malloc(sizeof(SCHEME) + 2 * length + 2)};
    if (!login->user || !login->password || !login->authorization) {
        free(login->authorization);
        login->authorization = NULL;
        return remote_explain(why, LEAT_ENOMEM, "out of memory");
    }
    snprintf(text, sizeof(text), "%s:%s", user, password);
    uint8_t *code =
        span_put((uint8_t *)login->authorization, (struct span){SCHEME, sizeof(SCHEME) - 1});
    EVP_EncodeBlock(code, (const uint8_t *)text, (int)length);
    OPENSSL_cleanse(text, sizeof(text));
    return LEAT_OK;
}

void secret_free(char *secret)
{
    if (secret)
        OPENSSL_cleanse(secret, strlen(secret));
    free(secret);
}

void login_release(struct login *login)
{
    free(login->user);
    secret_free(login->password);
    secret_free(login->authorization);
}

static int tls_prepare(struct gateways *gateways, const char *ca_file, char *why)
{
    static const uint8_t PROTOCOLS[] = {2, 'h', '2'};
    SSL_CTX *tls = gateways->tls = SSL_CTX_new(TLS_client_method());
    if (!tls || SSL_CTX_set_min_proto_version(tls, TLS1_2_VERSION) != 1 ||
        SSL_CTX_set_alpn_protos(tls, PROTOCOLS, sizeof(PROTOCOLS)) != 0)
        return LEAT_ENOMEM;
    SSL_CTX_set_verify(tls, SSL_VERIFY_PEER, NULL);
    if (ca_file ? SSL_CTX_load_verify_locations(tls, ca_file, NULL) == 1
                : SSL_CTX_set_default_verify_paths(tls) == 1)
        return LEAT_OK;
    ERR_clear_error();
    return remote_explain(why, LEAT_EINVAL, "cannot read a certificate in PEM from %.200s",
                          ca_file ? ca_file : "the system's store");
}

/* Loading the system's certificates takes tens of milliseconds. A name's addresses can change. */
static bool may_need_tls(const struct gateways *gateways)
{
    for (unsigned i = 0; i < gateways->name_count; i++) {
        const struct gateway_name *name = &gateways->names[i];
        if (!name->is_cleartext && strcmp(name->host, "127.0.0.1") != 0)
            return true;
    }
    return gateways->demands_tls;
}

SSL_CTX *gateways_tls(const struct gateways *gateways, const struct endpoint *endpoint)
{
    bool may_be_clear = endpoint->name->is_cleartext || leat_is_loopback(&endpoint->address);
    return may_be_clear && !gateways->demands_tls ? NULL : gateways->tls;
}

int gateways_init(struct gateways *gateways, const struct leat_caller_remote_options *options,
                  char *why)
{
    gateways->demands_tls = options->ca_file || (options->base.flags & LEAT_CALLER_TLS);
    int rc = names_parse(gateways, options->gateways, why);
    if (rc == LEAT_OK && may_need_tls(gateways))
        rc = tls_prepare(gateways, options->ca_file, why);
    if (rc == LEAT_OK && !gateways_resolve(gateways, &gateways->endpoints, why))
        rc = LEAT_ENONODE;
    return rc;
}

void gateways_release(struct gateways *gateways)
{
    SSL_CTX_free(gateways->tls);
    free(gateways->names);
}
