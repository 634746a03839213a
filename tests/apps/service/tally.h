/* SPDX-License-Identifier: Apache-2.0
 *
 * The service of the shared scenarios in C (bindings/README.md). $TALLY_FAULT plants a fault:
 * "snapshot", "restore" and "timer" fail there, "slow" sleeps at each command and query, and
 * "stuck" never ends a snapshot. With "unasked", the driver registers no query handler.
 */
#ifndef LEAT_TEST_TALLY_H
#define LEAT_TEST_TALLY_H

#include <leat/server.h>

struct tally {
    long total, forgotten;
    long padding; /* spaces behind the total in a snapshot */
};

void tally_take(struct leat_server *server, struct tally *tally, const struct leat_input *input);

#endif
