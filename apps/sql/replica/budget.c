/* SPDX-License-Identifier: Apache-2.0
 *
 * An engine's limits of time and memory, and its sharing of the thread.
 */
#include <malloc.h>
#include <sqlite3.h>
#include <stdlib.h>

#include "common/settings.h"
#include "replica/engine.h"

#define ALLOCATIONS_PER_PULSE  256u
#define SHORT_PLAN_ALLOCATIONS 16384u /* such a plan, as that of a ROLLBACK, is always finished */

/* The engine that SQLite's allocations are charged to. NULL whenever its fiber is not running. */
static struct engine *running;

static void *charged_resize(void *memory, int bytes)
{
    /* SQLite's parser calls no progress handler, but it allocates for every term. */
    if (running && running->is_preparing && ++running->allocations % ALLOCATIONS_PER_PULSE == 0 &&
        !engine_pulse(running) && running->allocations > SHORT_PLAN_ALLOCATIONS)
        return NULL;
    int64_t before = memory ? (int64_t)malloc_usable_size(memory) : 0;
    if (running && running->memory_bytes + bytes - before > (int64_t)settings.statement_bytes)
        return NULL;
    memory = memory ? realloc(memory, (size_t)bytes) : malloc((size_t)bytes);
    if (running && memory)
        running->memory_bytes += (int64_t)malloc_usable_size(memory) - before;
    return memory;
}

static void *charged_allocate(int bytes)
{
    return charged_resize(NULL, bytes);
}

static void charged_free(void *memory)
{
    if (running)
        running->memory_bytes -= (int64_t)malloc_usable_size(memory);
    free(memory);
}

static int allocated_bytes(void *memory)
{
    return (int)malloc_usable_size(memory);
}

static int round_up(int bytes)
{
    return (bytes + 7) & ~7;
}

static int start_allocator(void *unused)
{
    (void)unused;
    return SQLITE_OK;
}

static bool may_continue(struct engine *engine, uint64_t now_ns)
{
    if (!engine->is_ending && (fiber_is_canceled() || engine->is_killed))
        fault_set(&engine->fault, ER_INTERRUPTED, "Query execution was interrupted");
    else if (now_ns > engine->deadline_ns)
        fault_set(&engine->fault, ER_TIMEOUT,
                  "The statement ran longer than --statement-ms (%llu) or its max_execution_time",
                  (unsigned long long)settings.statement_ms);
    else
        return !engine->view.is_lost;
    return false;
}

bool engine_pulse(struct engine *engine)
{
    struct engine *charged = running;
    uint64_t now_ns = clock_ns();
    running = NULL;
    now_ns += fiber_share(now_ns);
    running = charged;
    return may_continue(engine, now_ns);
}

bool engine_sleep(struct engine *engine, uint64_t duration_ns)
{

    uint64_t end_ns = clock_ns() + duration_ns;
    running = NULL;
    queue_wait(&engine->sleeper, 0, end_ns < engine->deadline_ns ? end_ns : engine->deadline_ns);
    running = engine;
    return may_continue(engine, clock_ns());
}

void engine_interrupt(struct engine *engine)
{
    engine->is_killed = true;
    queue_wake_first(&engine->sleeper);
}

void engine_charge(struct engine *engine)
{
    running = engine;
}

bool budget_register(void)
{
    static sqlite3_mem_methods allocator = {
        charged_allocate, charged_free,    charged_resize, allocated_bytes,
        round_up,         start_allocator, NULL,           NULL};
    return sqlite3_config(SQLITE_CONFIG_MALLOC, &allocator) == SQLITE_OK;
}
