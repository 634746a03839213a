/* SPDX-License-Identifier: Apache-2.0
 *
 * What the gateways share: options, the event loop, connections with TLS, users, grants and
 * metrics. A process has one gateway. Every function and callback runs on the loop's thread, unless
 * its comment says otherwise. No callback runs inside a call from the program.
 */
#ifndef LEAT_GATEWAY_H
#define LEAT_GATEWAY_H

#include <stdbool.h>
#include <stdio.h>
#include <uv.h>

#include "gateway/buffer.h"
#include "gateway/token.h"
#include "leat/service.h"

#define GATEWAY_NAME_BYTES      33u /* of a user, with the zero */
#define GATEWAY_PASSWORD_BYTES  256u
#define GATEWAY_HOST_BYTES      256u
#define GATEWAY_SIGNATURE_BYTES 32u
#define GATEWAY_GROUPS_MAX      64
#define GATEWAY_OUTPUT_BYTES    (1u << 20) /* unsent bytes at which a connection is congested */
#define GATEWAY_UNHEALTHY       "the gateway cannot reach its node, or a majority of the replicas"

struct gateway_connection;

/* An option of the program: --NAME VALUE. Exactly one of `text` and `number` is set, and holds the
 * default. A number is a duration if NAME ends in -ms, and a size if the help begins with BYTES. */
struct gateway_option {
    const char *name; /* NULL ends the table */
    const char *help; /* such as "BYTES  the largest packet (16MiB)" */
    const char **text;
    uint64_t *number;
    uint64_t min, max;
};

/* For options_check. Prints what is wrong with any other value. */
bool gateway_is_yes_or_no(const char *option, const char *value);

struct gateway_program {
    const char *name;   /* "leat-kv" */
    const char *prefix; /* of its metrics: "leat_kv" */
    uint16_t port;      /* the default */
    bool needs_dir;     /* --dir is required, and is created and locked */
    bool starts_tls;    /* it calls gateway_start_tls; else a certificate means TLS from byte 0 */
    const char *alpn;   /* optional: the protocol's name in a TLS handshake */
    const struct gateway_option *options;
    const uint64_t *input_bytes; /* unconsumed input at which a connection is closed */
    const void *busy;            /* sent to a connection beyond --max-connections */
    size_t busy_bytes;
    /* For clients that write a whole pipeline before they read. After the login, a connection is
     * congested only at `output_bytes`, and then takes `ahead_bytes` of input. Both may be 0. */
    size_t output_bytes, ahead_bytes;
    /* A congested connection still gets input, until its output has grown by this much. */
    size_t spare_bytes;
    /* Optional. While all connections together hold more, the largest is closed. */
    const uint64_t *memory_bytes;

    /* Optional. Checks the program's options, and prints what is wrong. */
    bool (*options_check)(void);
    /* The node is attached, and users and logs are loaded. It may block. The program calls
     * gateway_ready, now or later. A result other than 0 ends the process. */
    int (*start)(void);
    /* Optional. After the order to stop, the loop turns until this returns true. */
    bool (*finish)(void);
    /* At shutdown, after every connection's `closed`. Closes the program's services and uv handles.
     * The loop then runs until its queued work is done. */
    void (*stop)(void);
    /* Optional. Runs in each loop iteration, after all input and callbacks, before output is
     * sent and the loop sleeps. The place to append a batch. */
    void (*flush)(void);
    /* Optional. Adds metrics with gateway_metric. */
    void (*metrics)(FILE *out);
    /* Optional. gateway_is_healthy has changed. */
    void (*health_changed)(bool is_healthy);
    /* Optional. Names state that the program cannot load, or returns NULL. /health then fails. */
    const char *(*defect)(void);

    /* Returns the program's state for a new connection, or NULL to close it. */
    void *(*opened)(struct gateway_connection *connection);
    /* Gets all unconsumed input, and returns how many bytes it consumed. It is called again while
     * it consumes some, unless the connection is paused, congested or closing. */
    size_t (*input)(void *session, const uint8_t *data, size_t length);
    /* Optional. The connection was congested, and its output has been sent. */
    void (*drained)(void *session);
    /* Optional. Without it, a connection closes when its peer does. With it, the remaining input is
     * given first, and the connection stays until this returns false. See gateway_review. */
    bool (*is_working)(void *session);
    /* Optional. What the session adds to the connection's memory. */
    size_t (*held_bytes)(void *session);
    /* Optional, for a program that uses gateway_identify. It decides gateway_is_logged_in. */
    bool (*has_login)(void *session);
    /* The last callback. The connection is invalid afterwards. */
    void (*closed)(void *session);
};

/* Parses the options, and runs the gateway or its `user` command. Returns the exit code. */
int gateway_main(const struct gateway_program *program, int argc, char **argv);

/* Starts to accept connections, prints the ready line and notifies systemd. */
void gateway_ready(void);
/* Shuts down with exit code 1. */
void gateway_fail(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Prints a line to stderr. Any thread. */
void gateway_say(const char *format, ...) __attribute__((format(printf, 1, 2)));

uv_loop_t *gateway_loop(void);
struct leat_host *gateway_host(void); /* the loop steps it */
const char *gateway_socket(void);     /* the node's; any thread */
const char *gateway_dir(void);        /* any thread */
/* Options for leat_service_open with --timeout-ms and --snapshot-bytes filled in. */
struct leat_service_options gateway_service_options(uint32_t log);
/* --timeout-ms if it was given, for a request that has a default of its own. */
uint64_t gateway_timeout_ms(uint64_t default_ms);
/* While the sum of the changes is positive, commands are applied at once even if nothing waits. */
void gateway_follow(int change);
/* The loop turns again without sleeping. */
void gateway_wake(void);
/* Writes PREFIX_name. A name that ends in _total is a counter, any other a gauge. */
void gateway_metric(FILE *out, const char *name, const char *help, uint64_t value);

/* ---- health ---- */

/* False until the gateway is ready, and while a read barrier has waited for --unhealthy-ms. */
bool gateway_is_healthy(void);
uint64_t gateway_unhealthy_ms(void);
/* The service whose barriers decide that. By default it is the one of the users' log. */
void gateway_probe(struct leat_service *service);
/* The program itself holds that service up, so the barrier's wait begins anew. */
void gateway_probe_excuse(void);

/* ---- connections ---- */

struct gateway_address {
    char host[GATEWAY_HOST_BYTES];
    uint16_t port;
};

uint64_t gateway_connections_max(void);
/* Reads HOST:PORT, where the host is a name or an address. */
bool gateway_address_parse(const char *text, struct gateway_address *ret_address);
/* The gateway's end of a connection. With NULL, where it listens. */
struct gateway_address gateway_local_address(const struct gateway_connection *connection);

/* Copies bytes to the output, which is sent before the loop sleeps. */
void gateway_write(struct gateway_connection *connection, const void *data, size_t length);
/* The same for several pieces. It sends large output at once if it can, and copies only the rest.
 */
void gateway_write_pieces(struct gateway_connection *connection, const uv_buf_t *pieces,
                          unsigned count);
/* A congested connection gets no input, but see `spare_bytes`. A producer of long output should
 * wait for `drained`. */
bool gateway_is_congested(const struct gateway_connection *connection);
size_t gateway_unsent_bytes(const struct gateway_connection *connection);
/* A paused connection gets no input. After the pause it gets what is unconsumed. */
void gateway_pause(struct gateway_connection *connection, bool paused);
/* Sends the remaining output, until the peer takes none for 5 s, and closes. `closed` follows. */
void gateway_close(struct gateway_connection *connection);
/* Closes without sending the remaining output. */
void gateway_abort(struct gateway_connection *connection);
/* As gateway_abort, at a memory limit. It is counted, and logged with the reason. */
void gateway_overflow(struct gateway_connection *connection, const char *reason);
/* Call it when the result of `is_working` may have changed. */
void gateway_review(struct gateway_connection *connection);
/* Inside `input`: the bytes after those that this call consumes, and later output, are TLS. */
void gateway_start_tls(struct gateway_connection *connection);
bool gateway_has_tls(void); /* a certificate is configured */
bool gateway_is_tls(const struct gateway_connection *connection);
/* True if the connection must not log in without TLS: the gateway listens beyond loopback. */
bool gateway_requires_tls(void);
uint64_t gateway_connection_id(const struct gateway_connection *connection); /* from 1 */
const char *gateway_peer(const struct gateway_connection *connection);       /* its IP address */

/* ---- users and grants ---- */

/* True once a user was added, or if the listening address forbids anonymous connections. */
bool gateway_needs_login(void);
/* Checks a password on another thread, and pauses the connection meanwhile. Without
 * gateway_needs_login the name is ignored, and gateway_anonymous decides. `done` is not called if
 * the connection closes first. One that is not logged in after --timeout-ms is closed. */
void gateway_login(struct gateway_connection *connection, const char *name, const void *password,
                   size_t password_bytes, void (*done)(void *session, bool accepted));

/* Whom a login has proven, or the kernel has named. All zeros is nobody. */
struct gateway_identity {
    bool is_user;
    bool is_anonymous; /* it counts only without gateway_needs_login */
    uint32_t slot;
    uint64_t version;
    uint32_t uid;
    int group_count;
    gid_t groups[GATEWAY_GROUPS_MAX];
};

/* Who the connection is without a login: on loopback the owner of its peer's socket, and with
 * --allow-insecure beyond loopback the gateway's own user. It is known before the first input. */
const struct gateway_identity *gateway_anonymous(const struct gateway_connection *connection);

/* For a new session of a user whose identity is valid. False: OpenSSL has failed. */
bool gateway_token_draw(const struct gateway_identity *identity, struct gateway_token *ret_token);

/* One of a connection's checks. Its program cancels those that are pending in `closed`. */
struct gateway_check {
    /* `identity` is NULL for a refusal. With `is_by_token`, it holds only for the token's session.
     */
    void (*done)(struct gateway_check *check, const struct gateway_identity *identity,
                 bool is_by_token);
    void *pending;
};

/* For a protocol in which each request has its own login. As gateway_login, but the connection is
 * not paused, gets no identity, and is not closed after refusals. The password decides if the token
 * is void. False: out of memory. */
bool gateway_identify(struct gateway_connection *connection, const char *name, const void *password,
                      size_t password_bytes, const struct gateway_token *token,
                      struct gateway_check *check);
/* `done` is not called. */
void gateway_identify_cancel(struct gateway_check *check);
/* As gateway_is_logged_in, gateway_uid and gateway_may. */
bool gateway_identity_is_valid(const struct gateway_identity *identity);
uint32_t gateway_identity_uid(const struct gateway_identity *identity);
bool gateway_identity_may(const struct gateway_identity *identity, uint32_t log, enum leat_may may);
/* The results of these three can change only when this number does. */
uint64_t gateway_rights_version(void);

struct gateway_salt {
    uint8_t bytes[16];
    uint32_t iterations;
};

/* For SCRAM-SHA-256 (RFC 7677). An unknown name gets a made-up salt. */
struct gateway_salt gateway_scram_salt(const char *name);
/* As gateway_login, with the client's proof for the AuthMessage `transcript`. It needs a user. The
 * server's signature is written at once, and must be sent only if the login is accepted. Both have
 * GATEWAY_SIGNATURE_BYTES. */
void gateway_scram_login(struct gateway_connection *connection, const char *name,
                         const char *transcript, const uint8_t *proof, uint8_t *ret_signature,
                         void (*done)(void *session, bool accepted));

void gateway_logout(struct gateway_connection *connection);
/* False before a needed login, after the user was removed or changed, and for an anonymous peer
 * whom the node would not let attach. */
bool gateway_is_logged_in(const struct gateway_connection *connection);
/* The uid of the user, or of gateway_anonymous. Nobody has UINT32_MAX. */
uint32_t gateway_uid(const struct gateway_connection *connection);
/* The name of the user, or NULL. */
const char *gateway_user_name(const struct gateway_connection *connection);
/* The name of the next user with this uid, or NULL. *cursor begins at 0. */
const char *gateway_user_next(uint32_t uid, uint32_t *cursor);
/* All grants of a log, of which some may be empty. They last until the next turn of the loop. */
const struct leat_grant *gateway_grants(const struct leat_log_entry *entry, unsigned *ret_count);
/* Whether the connection is logged in and may do this to the log. Call it for every request. It
 * reads a copy of the catalogue that is refreshed four times a second. */
bool gateway_may(const struct gateway_connection *connection, uint32_t log, enum leat_may may);
/* A barrier on the users' log, as leat_service_read. */
int gateway_users_read(void (*done)(void *user, int error), void *user);
/* Whether the users' log has the record at which all gateways older than 0.6 stop. */
bool gateway_is_announced(void);
/* Appends that record, and calls `done` unless it returns an error. */
int gateway_announce(void (*done)(void *user, int error), void *user);
/* Writes GATEWAY_SIGNATURE_BYTES that only the cluster's gateways can compute, once a user was
 * added. The key changes with every change of a user. */
bool gateway_sign(const void *data, size_t length, uint8_t *ret_signature);

/* ---- logs ---- */

/* The copy of the catalogue. The pointers are valid until the present callback returns. */
const struct leat_log_entry *gateway_logs(size_t *ret_count);
const struct leat_log_entry *gateway_log_find(const char *name); /* NULL: none */
/* Calls `done` when the copy has every change that ended before this call, or with an error. A
 * gateway that is not the node's user or root gets only its node's view. Errors: ENOMEM. */
int gateway_logs_refresh(void (*done)(void *user, int error), void *user);
/* For `start`, because it blocks: finds the log, or creates it with an arena of two segments. A
 * size of 0 is the default. Prints the reason for an error. */
int gateway_log_ensure(const char *name, uint64_t segment_bytes, uint32_t *ret_log);
/* The retention_bytes of a new service's log. */
uint64_t gateway_log_limit(void);

/* For `start`: leat_service_open, which waits while a slow node is still creating the log. */
int gateway_service_open(struct leat_host *host, const char *name,
                         const struct leat_service_options *options,
                         struct leat_service **ret_service);

#endif
