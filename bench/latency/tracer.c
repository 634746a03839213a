/* SPDX-License-Identifier: Apache-2.0
 *
 * Counts instructions with the processor's trap flag, which needs no performance counters. The
 * handler of SIGTRAP records each address outside the UNCOUNTED functions. It also watches
 * registers and memory for the two points that pass no function of the benchmark.
 */
#include <signal.h>
#include <ucontext.h>

#include "latency.h"

#define TRAP_FLAG     0x100
#define ADDRESSES_MAX (8u << 20)
#define REGISTERS     (REG_RCX + 1) /* the general ones, without the stack pointer */

/* The linker defines these two. */
extern const char uncounted_begin[] __asm__("__start_latency_uncounted");
extern const char uncounted_end[] __asm__("__stop_latency_uncounted");

static uintptr_t addresses[ADDRESSES_MAX];
static struct trace trace = {.addresses = addresses};
static const enum point *points;
static volatile unsigned points_passed;
static volatile size_t position;
static volatile bool is_stepping;
static uint64_t awaited_load, word_before;
static const volatile uint64_t *awaited_word;
static greg_t registers_before[REGISTERS];

UNCOUNTED size_t tracer_position(void)
{
    return position;
}

UNCOUNTED bool tracer_pass(enum point point, size_t at)
{
    if (!is_stepping || points[points_passed] != point)
        return false;
    trace.reached[points_passed++] = at;
    return true;
}

static bool is_complete(void)
{
    return points_passed > 0 && points[points_passed] == POINT_NONE;
}

static void watch(const greg_t *registers, bool is_counted)
{
    for (unsigned i = 0; i < REGISTERS; i++) {
        if (is_counted && position > 0 && registers[i] != registers_before[i] &&
            (uint64_t)registers[i] == awaited_load)
            tracer_pass(POINT_INTAKE, position - 1);
        registers_before[i] = registers[i];
    }
    if (points[points_passed] == POINT_COMPLETION && *awaited_word != word_before)
        tracer_pass(POINT_COMPLETION, position);
}

/* Runs before the instruction at RIP. One with a `rep` prefix traps for each round, and counts
 * once. */
static void on_trap(int number, siginfo_t *info, void *context)
{
    greg_t *registers = ((ucontext_t *)context)->uc_mcontext.gregs;
    uintptr_t address = (uintptr_t)registers[REG_RIP];
    bool is_counted = address < (uintptr_t)uncounted_begin || address >= (uintptr_t)uncounted_end;
    (void)number;
    (void)info;
    watch(registers, is_counted);
    if (!is_stepping || is_complete() || position == ADDRESSES_MAX)
        registers[REG_EFL] &= ~TRAP_FLAG;
    else if (is_counted && (position == 0 || addresses[position - 1] != address))
        addresses[position++] = address;
}

void tracer_begin(const enum point *awaited)
{
    struct sigaction action = {.sa_sigaction = on_trap, .sa_flags = SA_SIGINFO};
    if (!points && sigaction(SIGTRAP, &action, NULL) != 0)
        fail("cannot handle SIGTRAP: %m");
    points = awaited;
    points_passed = 0;
    position = 0;
}

void tracer_await_load(uint64_t value)
{
    awaited_load = value;
}

void tracer_await_store(const uint64_t *word)
{
    awaited_word = word;
    word_before = *word;
}

UNCOUNTED bool tracer_run(void (*call)(unsigned), unsigned argument)
{
    is_stepping = true;
    __asm__ volatile("pushfq; orq %0, (%%rsp); popfq" : : "i"(TRAP_FLAG) : "memory", "cc");
    call(argument);
    is_stepping = false; /* the next trap clears the flag */
    if (position == ADDRESSES_MAX)
        fail("a pass has more than %u instructions", ADDRESSES_MAX);
    trace.count = position;
    return is_complete();
}

const struct trace *tracer_trace(void)
{
    return &trace;
}
