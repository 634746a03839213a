/* SPDX-License-Identifier: Apache-2.0
 *
 * leat lock's connection to one of several leat-kv gateways.
 */
#ifndef LEAT_TOOLS_LOCK_LINK_H
#define LEAT_TOOLS_LOCK_LINK_H

#include "common/leat_cli.h"

struct lock_link {
    const char *servers; /* HOST:PORT, separated by commas */
    const char *next;    /* in `servers` */
    unsigned server_count;
    char server[300]; /* the present one */
    const char *user, *password, *authority;
    bool uses_tls;        /* also on loopback */
    bool allows_insecure; /* no TLS beyond loopback either */
    struct bio_st *bio;   /* NULL: not connected */
    char line[256];       /* the reply without CRLF, or the reason of a failure */
};

/* Counts the time that the host was suspended, as a lease does. */
uint64_t lock_now_ns(void);

/* Chooses the first server. False: an entry of the list is empty or too long. */
bool lock_link_open(struct lock_link *link);
/* Closes the connection, and chooses the next server. */
void lock_link_move(struct lock_link *link);

/* Sends a command, and reads a reply of one line. Connects and logs in first if necessary; an error
 * reply to the login is returned as the command's. False: there was no reply before the deadline,
 * or a signal came, and the link is closed. */
bool lock_link_ask(struct lock_link *link, const char *const *words, unsigned count,
                   uint64_t deadline_ns);
void lock_link_close(struct lock_link *link);

#endif
