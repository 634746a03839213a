/* SPDX-License-Identifier: Apache-2.0
 *
 * The log for people: lines with time and severity to stderr or a file. Lines that repeat are
 * limited to a rate per place in the code and counted. Any thread.
 *
 * Once the node has started the spool, a line only goes into memory, so that a full pipe or a hung
 * disk under the log stops no thread of the node. Stderr is the fallback of a file
 * (base/system/spool.h).
 */
#ifndef LEAT_NODE_LOGGER_H
#define LEAT_NODE_LOGGER_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/system/spool.h"
#include "node/config.h"

#define LOGGER_LINE_BYTES 1024u

struct node_logger {
    struct leat_spool *spool;
    bool has_file;
    atomic_bool starting; /* errors go to stderr too: whoever starts a node looks there first */
    enum leat_config_severity severity;
    uint32_t node_id;
};

int logger_open(struct node_logger *out, const struct leat_config *config);
void logger_close(struct node_logger *out);

/* The file was moved away: from now on there is a new one. False: there is no file. Any thread. */
bool logger_reopen(struct node_logger *out);

void logger_line(struct node_logger *out, enum leat_config_severity severity, const char *format,
                 ...) __attribute__((format(printf, 3, 4)));

/* A line of the audit log. No level hides it. */
void logger_audit(struct node_logger *out, const char *text, int bytes);

/* State of one rate-limited place: at most one line a second. */
struct logger_rate {
    uint64_t last_ns;
    uint64_t suppressed;
};

void logger_limited(struct node_logger *out, struct logger_rate *rate, uint64_t now_ns,
                    enum leat_config_severity severity, const char *format, ...)
    __attribute__((format(printf, 5, 6)));

#endif
