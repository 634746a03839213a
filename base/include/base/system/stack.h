/* SPDX-License-Identifier: Apache-2.0
 *
 * Runs a function on a stack of its own, which it can leave and be resumed on. libleat's tasks and
 * the gateways' fibers are built on this. One thread at a time uses a stack.
 */
#ifndef LEAT_BASE_STACK_H
#define LEAT_BASE_STACK_H

#include <stdbool.h>
#include <stddef.h>

struct leat_stack;

/* `bytes` is address space, with a guard below it. NULL: no memory. */
struct leat_stack *leat_stack_new(size_t bytes);
void leat_stack_free(struct leat_stack *stack);
/* The next resume calls `run`. A function that is suspended on the stack is abandoned. */
void leat_stack_prepare(struct leat_stack *stack, void (*run)(void *argument), void *argument);
/* Returns true when the function has returned, and false when it has suspended itself. */
bool leat_stack_resume(struct leat_stack *stack);
/* Called on the stack. */
void leat_stack_suspend(struct leat_stack *stack);

#endif
