/* SPDX-License-Identifier: Apache-2.0
 *
 * leat lock's connection to a leat-kv gateway.
 */
#ifndef LEAT_TOOLS_LOCK_LINK_H
#define LEAT_TOOLS_LOCK_LINK_H

#include "common/leat_cli.h"

struct lock_link {
    const char *server; /* HOST:PORT */
    const char *user, *password, *authority;
    bool uses_tls;
    struct bio_st *bio; /* NULL: not connected */
    char line[256];     /* the reply without CRLF, or the reason of a failure */
};

/* Counts the time that the host was suspended, as a lease does. */
uint64_t lock_now_ns(void);

/* Sends a command, and reads a reply of one line. Connects and logs in first if necessary; an error
 * reply to the login is returned as the command's. False: there was no reply before the deadline,
 * or a signal came, and the link is closed. */
bool lock_link_ask(struct lock_link *link, const char *const *words, unsigned count,
                   uint64_t deadline_ns);
void lock_link_close(struct lock_link *link);

#endif
