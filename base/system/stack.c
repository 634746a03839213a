/* SPDX-License-Identifier: Apache-2.0
 *
 * See base/system/stack.h. Each switch is reported to AddressSanitizer.
 */
#include "base/system/stack.h"

#include <stdlib.h>
#include <sys/mman.h>
#include <ucontext.h>

#if defined(__SANITIZE_ADDRESS__)
#define WITH_ASAN 1
#elif defined(__has_feature)
#if __has_feature(address_sanitizer)
#define WITH_ASAN 1
#endif
#endif
#ifdef WITH_ASAN
#include <sanitizer/asan_interface.h>
#define LEAVE_STACK(saved, bottom, bytes) __sanitizer_start_switch_fiber(saved, bottom, bytes)
#define ENTER_STACK(saved, bottom, bytes) __sanitizer_finish_switch_fiber(saved, bottom, bytes)
#define FORGET_STACK(bottom, bytes)       __asan_unpoison_memory_region(bottom, bytes)
#else
#define LEAVE_STACK(saved, bottom, bytes) ((void)(saved), (void)(bottom), (void)(bytes))
#define ENTER_STACK(saved, bottom, bytes) ((void)(saved), (void)(bottom), (void)(bytes))
#define FORGET_STACK(bottom, bytes)       ((void)0)
#endif

#define GUARD_BYTES     (64u << 10)
#define HUGE_PAGE_BYTES (2u << 20)

struct leat_stack {
    ucontext_t context, caller;
    char *bottom;
    const void *caller_bottom;
    size_t bytes, caller_bytes;
    void (*run)(void *argument); /* NULL: it has returned */
    void *argument;
};

static _Thread_local struct leat_stack *resumed; /* makecontext() passes no pointer */

struct leat_stack *leat_stack_new(size_t bytes)
{
    char *map = mmap(NULL, GUARD_BYTES + bytes, PROT_READ | PROT_WRITE,
                     MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK | MAP_NORESERVE, -1, 0);
    if (map == MAP_FAILED)
        return NULL;
    if (bytes >= HUGE_PAGE_BYTES)
        (void)madvise(map, GUARD_BYTES + bytes, MADV_NOHUGEPAGE);
    struct leat_stack *stack =
        mprotect(map, GUARD_BYTES, PROT_NONE) == 0 ? malloc(sizeof(*stack)) : NULL;
    if (stack)
        *stack = (struct leat_stack){.bottom = map + GUARD_BYTES, .bytes = bytes};
    else
        munmap(map, GUARD_BYTES + bytes);
    return stack;
}

void leat_stack_free(struct leat_stack *stack)
{
    FORGET_STACK(stack->bottom, stack->bytes);
    munmap(stack->bottom - GUARD_BYTES, GUARD_BYTES + stack->bytes);
    free(stack);
}

void leat_stack_suspend(struct leat_stack *stack)
{
    void *saved = NULL;
    LEAVE_STACK(stack->run ? &saved : NULL, stack->caller_bottom, stack->caller_bytes);
    swapcontext(&stack->context, &stack->caller);
    ENTER_STACK(saved, &stack->caller_bottom, &stack->caller_bytes);
}

static void stack_enter(void)
{
    struct leat_stack *stack = resumed;
    ENTER_STACK(NULL, &stack->caller_bottom, &stack->caller_bytes);
    stack->run(stack->argument);
    stack->run = NULL;
    leat_stack_suspend(stack);
}

void leat_stack_prepare(struct leat_stack *stack, void (*run)(void *argument), void *argument)
{
    FORGET_STACK(stack->bottom, stack->bytes);
    stack->run = run;
    stack->argument = argument;
    getcontext(&stack->context);
    stack->context.uc_stack = (stack_t){.ss_sp = stack->bottom, .ss_size = stack->bytes};
    makecontext(&stack->context, stack_enter, 0);
}

bool leat_stack_resume(struct leat_stack *stack)
{
    void *saved = NULL;
    resumed = stack;
    LEAVE_STACK(&saved, stack->bottom, stack->bytes);
    swapcontext(&stack->caller, &stack->context);
    ENTER_STACK(saved, NULL, NULL);
    return !stack->run;
}
