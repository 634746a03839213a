/* SPDX-License-Identifier: Apache-2.0
 *
 * The parts of the gateway. Tests: tests/apps/test_gateway.py.
 *
 *   main.c          start, the loop's turn, shutdown
 *   process.c       the globals, and messages
 *   options.c       the command line, and the socket from the node's configuration
 *   connection.c    accepting, buffers and back-pressure; tls.c: OpenSSL
 *   users.c         the table of users, replayed from a log; user_command.c changes it
 *   login.c         checking passwords; peer.c: who a local peer is, and whom the node admits
 *   logs.c          the copy of the catalogue, and grants
 *   audit.c         users in the node's audit log; refusals.c sends it the refusals
 *   health.c        probing the cluster
 *   metrics.c       the HTTP endpoint
 *   buffer.c, cursor.c and fiber.c have no I/O, and headers of their own in include/gateway/
 */
#ifndef LEAT_GATEWAY_PRIVATE_H
#define LEAT_GATEWAY_PRIVATE_H

#include <sys/stat.h>

#include "gateway.h"

#define GATEWAY_EXIT_FAILED 1
#define GATEWAY_EXIT_USAGE  2
#define GATEWAY_TICK_MS     250u
#define USERS_LOG           "gateway-users"
#define USERS_MAX           1024u
#define USER_HASH_BYTES     32u
#define ADMITTED_MAX        16u /* as in the node's configuration */

struct gateway_settings {
    const char *config, *socket, *listen, *dir, *metrics, *certificate, *key;
    uint64_t connections_max, timeout_ms, unhealthy_ms, snapshot_bytes, log_limit_bytes, uid;
    uint32_t own_uid;
    bool allows_insecure, has_timeout;
    struct sockaddr_storage address, metrics_address;
    bool is_loopback;
    const char *words[3]; /* the arguments that are no options */
    unsigned word_count;
};

struct gateway_counters {
    uint64_t connections, accepted, refused, failed_logins, tls_errors, received_bytes, sent_bytes;
    uint64_t rights_changes; /* of the users, and of the copy of the catalogue */
    uint64_t overflows;      /* connections closed for their memory */
};

/* The loop's next turn shuts down once `wants_stop` is set. */
struct gateway_ending {
    bool wants_stop;
    int exit_code;
};

extern const struct gateway_program *gateway_program;
extern struct gateway_settings gateway_settings;
extern struct gateway_counters gateway_counters;
extern struct gateway_ending gateway_ending;

struct gateway_connection {
    uv_tcp_t tcp;
    uv_write_t write;
    uv_shutdown_t shutdown;
    struct gateway_connection *next, **link; /* in the list of all */
    struct gateway_connection *next_due;
    void *session; /* NULL after `closed` */
    uint64_t id;
    uint64_t deadline_ms; /* for the login, or for closing */
    uint64_t moved_ms;    /* when `left_bytes` last changed */
    size_t left_bytes;    /* of output that the kernel had not taken at the last sweep */
    char peer[INET6_ADDRSTRLEN];
    struct gateway_buffer input;
    size_t consumed;
    struct gateway_buffer output, wire, flying; /* as written; encrypted; inside uv_write */
    struct ssl_st *tls;
    bool is_due, has_input, is_reading, is_paused, was_congested, wants_tls;
    bool is_closing, is_shut, is_at_eof, is_broken;
    bool is_deaf;        /* the peer has gone, but its input is still served */
    struct login *login; /* that is being checked */
    unsigned checks;     /* of gateway_identify, which are pending */
    unsigned refused_logins;
    struct gateway_identity identity, anonymous;
};

/* One record of the users' log. */
struct user_record {
    uint32_t kind; /* enum user_change */
    uint32_t uid;
    uint32_t iterations; /* of PBKDF2-HMAC-SHA-256 */
    char name[36];
    uint8_t salt[16];
    uint8_t hash[USER_HASH_BYTES];
};
_Static_assert(sizeof(struct user_record) == 96, "no padding");

/* USER_REMOVE with an empty name allows anonymous access, if no user is left. */
enum user_change { USER_SET = 1, USER_REMOVE = 2, USER_ANNOUNCE = 3, USER_ANNOUNCE_06 = 4 };
#define USER_ITERATIONS 200000u

struct user {
    struct user_record record;
    uint64_t version; /* its record's offset plus one; 0: the slot is free */
    bool has_digest;
    bool is_doubted;                 /* a password has missed the digest, and is not hashed yet */
    uint8_t digest[USER_HASH_BYTES]; /* a quick hash of the verified password; only in memory */
};

struct admitted_ids {
    uint32_t count, ids[ADMITTED_MAX];
};

/* Who may attach to the node, besides root and its own user. */
struct admitted {
    uint64_t since_ns; /* when that node made its socket; 0: not known */
    struct admitted_ids uids, gids;
};

/* options.c: returns -1 to go on, else the exit code. */
int options_parse(int argc, char **argv);

/* connection.c */
bool connections_bind(void);
bool connections_listen(void);
void connection_touch(struct gateway_connection *connection);
void connections_serve(void); /* gives input to the program */
void connections_send(void);
bool connections_are_due(void);
void connections_sweep(void);
void connections_stop(void);

/* tls.c. The functions that return bool give false for a failure. */
bool tls_load(void);
void tls_unload(void);
bool tls_open(struct gateway_connection *connection);
bool tls_decrypt(struct gateway_connection *connection, const void *data, size_t length);
bool tls_encrypt(struct gateway_connection *connection);
void tls_close(struct gateway_connection *connection);

/* users.c */
int users_open(struct leat_host *host);    /* blocks until the table is current */
int users_refresh(struct leat_host *host); /* waits until the table has every earlier change */
int users_change(struct leat_host *host, const struct user_record *record);
unsigned users_count(void);
bool users_are_required(void); /* stays true when the last user is removed */
struct user *users_at(uint32_t slot);
struct user *users_find(const char *name, uint32_t *ret_slot);
bool user_hash(const struct user_record *record, const void *password, size_t password_bytes,
               uint8_t *ret_hash);

/* user_command.c */
int user_command(struct leat_host *host);

/* peer.c */
int peer_uid(const uv_tcp_t *tcp, uint32_t *ret_uid); /* returns 0 or an errno */
/* Blocks, but asks only a node that has restarted. Nobody is admitted while it does not tell. */
void admitted_read(struct admitted *admitted, const struct stat *socket);
bool admitted_has(const struct admitted *admitted, const struct gateway_identity *identity);

/* login.c */
void login_greet(struct gateway_connection *connection); /* finds gateway_anonymous */
void login_forget(struct gateway_connection *connection);

/* logs.c */
int logs_load(void); /* blocks */
void logs_tick(void);
void logs_release(void);
int logs_ensure(const struct leat_log_entry *settings, struct leat_log_entry *ret_entry);
bool logs_is_operator(uint32_t uid);
bool logs_admit(const struct gateway_identity *identity); /* the node would let it attach */

/* refusals.c; only for a gateway that is an operator */
struct leat_actor;
void refusals_add(const struct leat_actor *user, const char *action, const char *name);
void refusals_tick(void);
void refusals_end(void); /* blocks */

/* health.c */
void health_start(void);
void health_tick(void);
/* Why /health fails, or NULL. */
const char *health_problem(void);

/* metrics.c */
bool metrics_start(void);
void metrics_stop(void);

#endif
