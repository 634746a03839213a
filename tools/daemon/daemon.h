/* SPDX-License-Identifier: Apache-2.0
 *
 * What runs in leatd beside the node. Each part has a thread of its own and asks the node through
 * the control socket, as leat status does. The workers never wait for them.
 * Tests: tests/system/tools/test_metrics.py.
 */
#ifndef LEAT_DAEMON_H
#define LEAT_DAEMON_H

#include <stdio.h>

#include "node/config.h"

/* metrics.c: serves metrics.listen, if it is set. False after a message on stderr. */
bool metrics_start(const struct leat_config *config);

/* compaction.c: the last count of overdue partitions. It starts the next, and does not wait. */
unsigned compaction_overdue(const struct leat_config *config);

/* notify.c: readiness and the watchdog, if systemd asks for them. False after a message. */
bool notify_start(const struct leat_config *config);
void notify_stop(void);

struct link_options {
    uint32_t peer_id;
    uint64_t step_ns;    /* of each measurement */
    uint64_t timeout_ns; /* for the other host to start its test */
};

/* link_test.c: runs instead of the node, and prints a line of JSON. False: that line has a
 * `failure`, or there is only a message on stderr. */
bool link_test(const struct leat_config *config, const struct link_options *options);

/* restart.c */
void restart_remember(char **arguments);
/* Returns only after an error message. */
void restart_now(void);

#endif
