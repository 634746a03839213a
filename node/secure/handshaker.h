/* SPDX-License-Identifier: Apache-2.0
 *
 * The handshake thread. It agrees sessions with the peers and puts their keys into the keyring
 * (docs/internals/encryption.md). It also rereads the node's certificates when they change.
 */
#ifndef LEAT_NODE_HANDSHAKER_H
#define LEAT_NODE_HANDSHAKER_H

#include "keyring.h"
#include "logger.h"

struct handshaker;

/* Before the workers boot. Without `security` the result is NULL, which the other functions accept.
 * Logs why it fails. */
int handshaker_open(const struct leat_config *config, struct node_logger *out,
                    struct handshaker **ret_handshaker);
struct keyring *handshaker_keyring(struct handshaker *handshaker);
/* Once the data directory is locked. Starts the thread. */
int handshaker_start(struct handshaker *handshaker);
/* One round of the thread. Returns how long it may sleep. Tests call it instead of the thread. */
uint64_t handshaker_step(struct handshaker *handshaker, uint64_t now_ns);
/* After the workers' last pass. Ends the thread and wipes all keys. */
void handshaker_close(struct handshaker *handshaker);

/* requirement.c: the file that says that this node refuses cleartext (SE5). */
bool requirement_is_stored(const struct leat_config *config);
/* False: see errno. */
bool requirement_store(const struct leat_config *config);
/* Refuses a configuration without `security` if the file exists. Returns 0 or LEAT_ECONFIG. */
int requirement_check(const struct leat_config *config, char *error, unsigned error_bytes);

#endif
