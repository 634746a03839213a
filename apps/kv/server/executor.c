/* SPDX-License-Identifier: Apache-2.0
 *
 * Commands run in jobs, one job at a time, on one fiber. A long job rests after each slice, and the
 * loop then serves connections, PING and the health check. No other command sees its partial work.
 */
#include "gateway/fiber.h"
#include "server/kv.h"

#define SLICE_NS (5 * NS_PER_MS)

static struct queue idle;
static void (*job)(void);
static uint64_t slice_end_ns;
static bool is_inside, is_held, is_paused, is_stopping;

static void jobs_serve(void *argument)
{
    (void)argument;
    while (queue_wait(&idle, 0, FIBER_FOREVER) == WAKE_OK) {
        job();
        job = NULL;
    }
}

static void on_ready(void)
{
}

static void pause_update(void)
{
    if (is_paused != (job || is_held))
        leat_service_pause(kv.service, is_paused = !is_paused);
}

static void resume(void)
{
    is_inside = true;
    (void)fibers_run();
    is_inside = false;
    pause_update();
    if (job) {
        gateway_probe_excuse();
        gateway_wake();
    }
}

bool executor_start(void)
{
    fibers_init(on_ready);
    if (!fiber_start(jobs_serve, NULL))
        return false;
    resume();
    return true;
}

bool executor_is_busy(void)
{
    return job != NULL;
}

void executor_hold(bool holds)
{
    is_held = holds;
    pause_update();
}

bool executor_is_held(void)
{
    return is_held;
}

bool executor_is_inside(void)
{
    return is_inside;
}

void executor_run(void (*next)(void))
{
    job = next;
    (void)queue_wake_first(&idle);
    resume();
}

void executor_rest(void)
{
    if (is_inside && !is_stopping && clock_ns() >= slice_end_ns)
        fiber_yield();
}

void executor_turn(void)
{
    slice_end_ns = clock_ns() + SLICE_NS;
    if (job)
        resume();
}

void executor_stop(void)
{
    is_stopping = true;
    executor_turn();
}
