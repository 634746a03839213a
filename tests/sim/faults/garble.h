/* SPDX-License-Identifier: Apache-2.0
 *
 * Requests with any numbers in them, at the control socket of a whole node: they reach the workers,
 * which tests/fuzz/control.c has a fake of. An operator sends those that destroy nothing; a user
 * whom nobody let in sends all, and may change nothing by them.
 */
#ifndef LEAT_SIM_GARBLE_H
#define LEAT_SIM_GARBLE_H

/* Starts a process that sends some to its node. */
void garble_somebody(void);

#endif
