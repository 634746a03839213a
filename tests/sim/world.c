/* SPDX-License-Identifier: Apache-2.0 */
#include "world.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/rng.h"
#include "system.h"

struct event {
    sim_run *run;
    void *context;
    uint64_t argument; /* of a place that is free: the next such place, plus one */
};

/* When (64 bits), the event's number (42), its place (22): four of them are a cache line. */
typedef unsigned __int128 event_key;
#define PLACE_BITS 22u

#define DUE_MAX 256u
/* Most events are planned a moment ahead and few of them wait at a time, while thousands of others
 * may wait for long: each kind has a heap of its own. */
#define SOON_NS (500 * SIM_US)

struct heap {
    event_key *keys;
    size_t count;
};

struct sim_world world;
static struct leat_rng streams[STREAM_COUNT];
static struct event *events; /* what the keys name by its place */
static uint64_t free_place;  /* plus one; 0: there is none */
static struct heap soon, later;
static size_t room;            /* for events, and for the keys of either heap */
static event_key due[DUE_MAX]; /* what is due now, mostly threads that are woken: a ring */
static uint32_t due_first, due_next;
static uint64_t next_number;

void *sim_new(size_t bytes)
{
    void *memory = __real_calloc(1, bytes);
    if (!memory)
        abort();
    return memory;
}

/* All from `first` on. */
static void places_free(size_t first)
{
    free_place = 0;
    for (size_t place = room; place > first; place--) {
        events[place - 1].argument = free_place;
        free_place = place;
    }
}

void world_begin(uint64_t seed)
{
    struct leat_rng root = {.state = seed};
    bool trace = world.trace;
    world = (struct sim_world){.seed = seed, .hash = 0xcbf29ce484222325ull, .trace = trace};
    world.now_ns = SIM_S; /* zero means "never" to many */
    soon.count = later.count = due_first = due_next = 0;
    next_number = 0;
    places_free(0);
    for (unsigned i = 0; i < STREAM_COUNT; i++)
        streams[i].state = leat_rng_next(&root) ^ seed << 1;
}

/* ---- the queue ---- */

static void heap_push(struct heap *into, event_key moving)
{
    event_key *heap = into->keys;
    size_t at = into->count++;
    for (; at > 0 && moving < heap[(at - 1) / 4]; at = (at - 1) / 4)
        heap[at] = heap[(at - 1) / 4];
    heap[at] = moving;
}

/* Which of two is first cannot be guessed, so nothing branches on it. */
static void heap_pop(struct heap *from)
{
    size_t at = 0, heap_count = --from->count;
    event_key *heap = from->keys, moving = heap[heap_count];
    for (;;) {
        size_t first = 4 * at + 1, best = first;
        if (first >= heap_count)
            break;
        if (first + 4 <= heap_count) {
            size_t left = first + (heap[first + 1] < heap[first]);
            size_t right = first + 2 + (heap[first + 3] < heap[first + 2]);
            best = heap[right] < heap[left] ? right : left;
        } else {
            for (size_t child = first + 1; child < heap_count; child++)
                best = heap[child] < heap[best] ? child : best;
        }
        if (heap[best] >= moving)
            break;
        heap[at] = heap[best];
        at = best;
    }
    heap[at] = moving;
}

static void queue_grow(void)
{
    size_t before = room;
    room = room ? 2 * room : 1024;
    soon.keys = __real_realloc(soon.keys, room * sizeof(event_key));
    later.keys = __real_realloc(later.keys, room * sizeof(event_key));
    events = __real_realloc(events, room * sizeof(events[0]));
    if (!soon.keys || !later.keys || !events || room > 1u << PLACE_BITS)
        abort();
    places_free(before);
}

void world_at(uint64_t at_ns, sim_run *run, void *context, uint64_t argument)
{
    if (free_place == 0)
        queue_grow();
    uint64_t place = free_place - 1;
    free_place = events[place].argument;
    events[place] = (struct event){run, context, argument};
    at_ns = at_ns > world.now_ns ? at_ns : world.now_ns;
    event_key key = (event_key)at_ns << 64 | next_number++ << PLACE_BITS | place;
    if (at_ns == world.now_ns && due_next - due_first < DUE_MAX) {
        due[due_next++ % DUE_MAX] = key;
        return;
    }
    heap_push(at_ns - world.now_ns < SOON_NS ? &soon : &later, key);
}

#define NO_KEY (~(event_key)0)

static event_key heap_first(const struct heap *heap)
{
    return heap->count > 0 ? heap->keys[0] : NO_KEY;
}

/* Takes the first event's key, if there is one until then; 0: there is none. */
static event_key queue_take(uint64_t until_ns)
{
    struct heap *heap = heap_first(&soon) < heap_first(&later) ? &soon : &later;
    event_key of_heap = heap_first(heap),
              of_ring = due_first != due_next ? due[due_first % DUE_MAX] : NO_KEY;
    event_key key = of_heap < of_ring ? of_heap : of_ring;
    if (key == NO_KEY || key >> 64 > until_ns)
        return 0;
    if (key == of_ring)
        due_first++;
    else
        heap_pop(heap);
    return key;
}

void world_run(uint64_t until_ns)
{
    event_key key;
    while (!world.ending && (key = queue_take(until_ns)) != 0) {
        uint64_t place = (uint64_t)key & ((1u << PLACE_BITS) - 1);
        struct event event = events[place];
        events[place].argument = free_place;
        free_place = place + 1;
        world.now_ns = (uint64_t)(key >> 64);
        if (later.count > 0) /* it has left the cache by now */
            __builtin_prefetch(&events[(uint64_t)later.keys[0] & ((1u << PLACE_BITS) - 1)]);
        event.run(event.context, event.argument);
    }
    if (!world.ending && world.now_ns < until_ns)
        world.now_ns = until_ns;
}

void world_stop(void)
{
    world.ending = true;
}

void world_note(uint64_t word)
{
    world.hash = (world.hash ^ word ^ world.now_ns) * 0x100000001b3ull;
    world.hash ^= world.hash >> 29;
}

/* ---- chance ---- */

uint64_t world_draw(enum sim_stream stream, uint64_t bound)
{
    return leat_rng_below(&streams[stream], bound);
}

uint64_t world_between(enum sim_stream stream, uint64_t low, uint64_t high)
{
    return low + world_draw(stream, high - low + 1);
}

uint64_t world_log_uniform(enum sim_stream stream, uint64_t low, uint64_t high)
{
    double unit = (double)(leat_rng_next(&streams[stream]) >> 11) * 0x1p-53;
    double value = (double)low * pow((double)high / (double)low, unit);
    return value < (double)low ? low : value > (double)high ? high : (uint64_t)value;
}

uint64_t world_exponential(enum sim_stream stream, uint64_t mean)
{
    double unit = ((double)(leat_rng_next(&streams[stream]) >> 11) + 1) * 0x1p-53;
    return (uint64_t)(-log(unit) * (double)mean);
}

/* ---- what is said ---- */

void world_fail(const char *invariant, const char *format, ...)
{
    va_list arguments;
    if (world.failed)
        return;
    world.failed = true;
    snprintf(world.failure, sizeof(world.failure), "%s", invariant);
    va_start(arguments, format);
    vsnprintf(world.sentence, sizeof(world.sentence), format, arguments);
    va_end(arguments);
    world_trace("FAILED %s: %s", world.failure, world.sentence);
    world_stop();
}

void world_trace(const char *format, ...)
{
    va_list arguments;
    if (!world.trace)
        return;
    fprintf(stderr, "%12.6f ", (double)world.now_ns / 1e9);
    va_start(arguments, format);
    vfprintf(stderr, format, arguments);
    va_end(arguments);
    fputc('\n', stderr);
}
