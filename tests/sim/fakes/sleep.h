/* SPDX-License-Identifier: Apache-2.0
 *
 * Workers and clients that sleep (`worker.idle: block`): the simulator's wait set, and the checks
 * for lost wake-ups.
 */
#ifndef LEAT_SIM_SLEEP_H
#define LEAT_SIM_SLEEP_H

#include "dataplane/idle.h"
#include "system.h"

struct leat_record;
struct leat_result;

/* Of a port: the thread has a datagram. May be NULL. */
void sleep_trigger(struct sim_thread *thread);

/* Now and then another task has the caller's core for a moment. */
void sleep_preempt(uint32_t ppm);

/* After each pass. */
void sleep_check_pass(const struct node_worker *worker, unsigned work);
/* For how long a worker that does not block may go without a pass. */
uint64_t sleep_idle_ns(const struct leat_idle *idle);

/* sleep_client.c: leat_wait() and leat_reader_wait(), with preemption and the check of WK3. */
int sleep_wait(struct leat_client *client, struct leat_result *results, unsigned max,
               uint64_t timeout_ns);
int sleep_reader_wait(struct leat_reader *reader, uint64_t timeout_ns, struct leat_record *record);

/* The caller's ppoll() ended with nothing to read. */
void sleep_check_client(void);

#endif
