/* SPDX-License-Identifier: Apache-2.0
 *
 * A fetch session remembers a consumer's partitions, so that requests and replies name only those
 * that have changed. A connection has one at most, which ends with it. No I/O.
 * Tests: tests/apps/kafka/test_protocol.py, tests/fuzz/kafka.c.
 */
#ifndef LEAT_KAFKA_FETCH_SESSION_H
#define LEAT_KAFKA_FETCH_SESSION_H

#include "kafka_messages.h"
#include "protocol/errors.h"

struct fetch_session;

/* Opens, continues or closes the session. Within one, *asked becomes a request in `pool` for all
 * its partitions. */
enum kafka_error fetch_session_enter(struct fetch_session **session,
                                     const struct fetch_request **asked, struct pool *pool);
/* Removes from the answer to that request what the consumer knows. */
void fetch_session_leave(struct fetch_session *session, struct fetch_response *answer);
void fetch_session_close(struct fetch_session **session);

#endif
