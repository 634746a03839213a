/* SPDX-License-Identifier: Apache-2.0
 *
 * The gateways that a remote caller may use: their addresses, logins, and the settings of TLS.
 */
#ifndef LEAT_SERVICE_GATEWAYS_H
#define LEAT_SERVICE_GATEWAYS_H

#include <openssl/ssl.h>
#include <sys/socket.h>

#include "remote/remote.h"

#define GATEWAYS_MAX       32u
#define ENDPOINTS_MAX      64u
#define GATEWAY_TEXT_BYTES 264u

struct gateway_name {
    char text[GATEWAY_TEXT_BYTES]; /* HOST:PORT, as the program has given it */
    char host[GATEWAY_TEXT_BYTES];
    char port[6];
    bool is_cleartext; /* it was given with http:// */
};

/* One of the addresses that a name resolves to. */
struct endpoint {
    const struct gateway_name *name;
    struct sockaddr_storage address;
    socklen_t address_bytes;
};

struct endpoints {
    unsigned count;
    struct endpoint items[ENDPOINTS_MAX];
};

struct gateways {
    struct gateway_name *names;
    unsigned name_count;
    struct endpoints endpoints; /* at least one */
    SSL_CTX *tls;               /* NULL: no endpoint can need it */
    bool demands_tls;           /* also on loopback */
};

/* All NULL: no login. */
struct login {
    char *user, *password;
    char *authorization; /* the header's value */
};

/* Call gateways_release also after an error. `why` has REMOTE_WHY_BYTES. Errors: EINVAL, ENOMEM,
 * and ENONODE if no name resolves. */
int gateways_init(struct gateways *gateways, const struct leat_caller_remote_options *options,
                  char *why);
void gateways_release(struct gateways *gateways);
/* NULL: cleartext, which needs loopback or http://. */
SSL_CTX *gateways_tls(const struct gateways *gateways, const struct endpoint *endpoint);
/* Waits for the name service, and changes nothing in `gateways`. False: no name resolves. */
bool gateways_resolve(const struct gateways *gateways, struct endpoints *ret_endpoints, char *why);

/* Call login_release also after an error. Errors: EINVAL, ENOMEM. */
int login_init(struct login *login, const char *user, const char *password, char *why);
void login_release(struct login *login);
/* Overwrites a string, and frees it. NULL is fine. */
void secret_free(char *secret);

/* Writes `why`, and returns `error`. */
__attribute__((format(printf, 3, 4))) int remote_explain(char *why, int error, const char *format,
                                                         ...);

#endif
