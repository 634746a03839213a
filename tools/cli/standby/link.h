/* SPDX-License-Identifier: Apache-2.0
 *
 * One TCP connection between a follower and a server, with TLS (message.h). Its calls block. Each
 * wait ends after `silence_ns`, or soon after standby_is_over(). A function that fails returns a
 * negative enum leat_error and leaves a line in `error`, which is empty before. Close the link
 * then. One thread for each.
 */
#ifndef LEAT_TOOLS_STANDBY_LINK_H
#define LEAT_TOOLS_STANDBY_LINK_H

#include <stdatomic.h>

#include "base/system/now.h"
#include "base/text/parse_option.h"
#include "crypto/tls.h"
#include "node/config.h"
#include "standby/walk.h"

#define STANDBY_MS_NS       UINT64_C(1000000)
#define STANDBY_SECOND_NS   UINT64_C(1000000000)
#define STANDBY_SILENCE_NS  (10 * STANDBY_SECOND_NS)
#define STANDBY_BATCH_BYTES (64u << 10) /* that are encrypted at a time */

struct standby_link {
    int socket;                       /* -1: closed */
    struct leat_tls *tls;             /* NULL: no handshake has begun */
    const struct leat_config *config; /* this and the next four are set with `tls` */
    uint64_t stamp, looked_ns;        /* of the certificates' files */
    uint64_t keyed_ns, key_batches;   /* of the key that this side sends with */
    uint64_t silence_ns;
    uint64_t until_ns;                             /* no wait goes beyond it; 0: no limit */
    _Atomic uint64_t *sent_bytes, *received_bytes; /* counters of what crosses the network */
    struct standby_buffer body;                    /* of the last message */
    uint32_t queued_bytes;
    uint8_t queue[STANDBY_BATCH_BYTES];
    uint8_t wire[STANDBY_BATCH_BYTES + 4096];
    char error[STANDBY_ERROR_BYTES];
};

#define STANDBY_ADDRESS_FORM "HOST[:PORT], with an IPv6 address in brackets"

struct standby_address {
    char name[280]; /* as the list has it */
    struct leat_endpoint endpoint;
};

/* Reads a list as --from takes it. Returns how many servers it has. 0: *ret_item is no address, or
 * one too many. */
unsigned standby_addresses_parse(const char *list, struct standby_address all[LEAT_NODES_MAX],
                                 const char **ret_item);
/* Returns getaddrinfo()'s result. */
struct addrinfo;
int standby_look_up(const struct leat_endpoint *endpoint, struct addrinfo **ret_addresses);

static inline uint64_t standby_now_ns(void)
{
    return leat_now_ns(CLOCK_MONOTONIC);
}

/* True after SIGINT, SIGTERM or standby_end(), or once the watched directory is promoted. Any
 * thread. */
bool standby_is_over(void);
void standby_end(void);
void standby_watch(const struct standby_directory *directory);
/* Returns early if standby_is_over(). */
void standby_sleep_until(uint64_t until_ns);

/* Reads the files of `config`. The caller frees the credentials. */
int standby_credentials(const struct leat_config *config, struct leat_credentials **ret_credentials,
                        char *error);
/* A number that changes with those files. */
uint64_t standby_credentials_stamp(const struct leat_config *config);

int standby_link_connect(struct standby_link *link, const struct leat_endpoint *endpoint);
void standby_link_close(struct standby_link *link);

int standby_link_greet(struct standby_link *link, uint32_t node_id);
/* LEAT_EPROTO: the peer is another program. LEAT_EVERSION: it has another version of the link. */
int standby_link_hear(struct standby_link *link, uint32_t *ret_node_id);
/* Reads the files of `config` anew, so that a new certificate needs no restart. `serial_min` is the
 * lowest that the peer's certificate may have. The link fails once one of those files changes, so
 * that no peer outlasts the CA that admitted it. */
int standby_link_secure(struct standby_link *link, const struct leat_config *config, bool initiates,
                        uint32_t peer_id, uint64_t serial_min);

/* Queues a message, whose length is a multiple of 8. */
int standby_link_send(struct standby_link *link, enum standby_kind kind, const void *body,
                      size_t length_bytes);
int standby_link_flush(struct standby_link *link);
/* Flushes first. The message is valid until the next call. */
int standby_link_receive(struct standby_link *link, bool is_from_server,
                         struct standby_message *ret_message);

#endif
