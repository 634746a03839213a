/* SPDX-License-Identifier: Apache-2.0
 *
 * The deadline of the call that runs. A function with a timeout calls others that have a patience
 * of their own, such as leat_tail's five seconds. It states its deadline once, and the waits below
 * it then end in time. Each thread and each task has its own deadline.
 *
 * A wait that begins near or after the deadline still gets up to CLIENT_GRACE_NS. So a timeout of 0
 * makes one attempt, and a healthy node does not look dead in a loop's last turn.
 * Tests: tests/apps/service/test_service_timeouts.py.
 */
#ifndef LEAT_CLIENT_DEADLINE_H
#define LEAT_CLIENT_DEADLINE_H

#include <stdint.h>

#define CLIENT_GRACE_NS 250000000ull

/* Holds until the end of the enclosing block, unless an outer call's deadline is earlier. */
#define CLIENT_KEEP_DEADLINE(deadline_ns)                                                          \
    __attribute__((cleanup(client_deadline_leave), unused)) const uint64_t outer_deadline_ns =     \
        client_deadline_enter(deadline_ns)

/* The same for work whose failure would outlast the call. It keeps only its own patience. */
#define CLIENT_LIFT_DEADLINE()                                                                     \
    __attribute__((cleanup(client_deadline_leave), unused)) const uint64_t outer_deadline_ns =     \
        client_deadline_swap(UINT64_MAX)

uint64_t client_deadline_enter(uint64_t deadline_ns);
void client_deadline_leave(const uint64_t *outer_ns);

/* For a switch to another stack. Returns the former deadline. UINT64_MAX: there is none. */
uint64_t client_deadline_swap(uint64_t deadline_ns);

/* When a wait must end that begins now, and would otherwise last until `until_ns`. */
uint64_t client_wait_end_ns(uint64_t until_ns);

#endif
