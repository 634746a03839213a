/* SPDX-License-Identifier: Apache-2.0
 *
 * See world.h. meson.build lists the functions that the linker replaces by the __wrap_ ones here.
 */
#include "world.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <ucontext.h>
#include <unistd.h>

#include "base/system/pages.h"
#include "server/guard.h"

#define THREAD_EVENTS 4u
#define THREADS_MAX   4096u
#define EVENTS_MAX    (1u << 16)
#define FIRST_EVENT   (1 << 24) /* above every real descriptor */
#define STACK_BYTES   (512u << 10)
#define CLOCK_READ_NS 200 /* so that a loop without a sleep still sees time pass */
#define RUN_MAX_NS    (1800 * SECOND)

struct thread {
    ucontext_t context;
    struct program *program;
    void *(*run)(void *);
    void *argument;
    uint64_t wake_ns;
    int events[THREAD_EVENTS]; /* that end its sleep; -1: none */
    bool has_ended;
};

struct watch {
    unsigned count;
    int members[SYSTEM_WATCH_EVENTS];
    void *owners[SYSTEM_WATCH_EVENTS];
};

struct world world;

static struct thread threads[THREADS_MAX], *current, *alive[THREADS_MAX];
static unsigned thread_count, alive_count, event_count;
static bool events[EVENTS_MAX];
static const struct program *peers[EVENTS_MAX]; /* who has the other end of a pair */
static struct watch *watches[EVENTS_MAX];
static uint64_t random_state;
static ucontext_t scheduler;
static int full_file = -1;

/* ---- chance and reports ---- */

static uint64_t mix(uint64_t value)
{
    value = (value ^ value >> 30) * 0xbf58476d1ce4e5b9u;
    value = (value ^ value >> 27) * 0x94d049bb133111ebu;
    return value ^ value >> 31;
}

uint64_t random_below(uint64_t end)
{
    return mix(random_state += 0x9e3779b97f4a7c15u) % end;
}

void world_note(const char *format, ...)
{
    va_list arguments;
    if (!world.is_verbose)
        return;
    printf("# %10.6f pid %d: ", (double)world.now_ns / SECOND, current->program->pid);
    va_start(arguments, format);
    vprintf(format, arguments);
    va_end(arguments);
    putchar('\n');
}

void world_fail(const char *rule, const char *format, ...)
{
    va_list arguments;
    printf("FAILED seed %" PRIu64 " in the scene %s, at %.3f s\n  %s: ", world.seed, world.scene,
           (double)world.now_ns / SECOND, rule);
    va_start(arguments, format);
    vprintf(format, arguments);
    va_end(arguments);
    putchar('\n');
    (void)fflush(stdout);
    _exit(1);
}

/* ---- threads ---- */

static void thread_main(void)
{
    current->run(current->argument);
    current->has_ended = true;
}

void world_spawn(struct program *program, void *(*run)(void *), void *context)
{
    REQUIRE(thread_count < THREADS_MAX, "limit", "too many threads");
    struct thread *thread = alive[alive_count++] = &threads[thread_count++];
    *thread = (struct thread){.program = program,
                              .run = run,
                              .argument = context,
                              .wake_ns = world.now_ns,
                              .events = {-1, -1, -1, -1}};
    if (program->pid == 0)
        program->pid = (int)thread_count;
    getcontext(&thread->context);
    thread->context.uc_stack =
        (stack_t){.ss_sp = leat_pages_map(STACK_BYTES), .ss_size = STACK_BYTES};
    thread->context.uc_link = &scheduler;
    makecontext(&thread->context, thread_main, 0);
}

bool system_channel_has_hung_up(int channel)
{
    const struct program *peer = peers[channel - FIRST_EVENT];
    return peer && peer->is_dead;
}

static bool is_set(int event)
{
    return event >= 0 && (events[event - FIRST_EVENT] || system_channel_has_hung_up(event));
}

static bool is_readable(int event)
{
    const struct watch *watch = event >= 0 ? watches[event - FIRST_EVENT] : NULL;
    for (unsigned i = 0; watch && i < watch->count; i++) {
        if (is_set(watch->members[i]))
            return true;
    }
    return is_set(event);
}

static uint64_t runnable_ns(const struct thread *thread)
{
    bool is_woken = is_readable(thread->events[0]) || is_set(thread->events[1]) ||
                    is_set(thread->events[2]) || is_set(thread->events[3]);
    return greater(greater(is_woken ? 0 : thread->wake_ns, thread->program->paused_until_ns),
                   world.now_ns);
}

/* Ties fall to chance. */
static struct thread *next_thread(void)
{
    struct thread *next = NULL;
    uint64_t next_ns = UINT64_MAX, ties = 0;
    for (unsigned i = alive_count; i-- > 0;) {
        struct thread *thread = alive[i];
        if (thread->has_ended || thread->program->is_dead) {
            alive[i] = alive[--alive_count];
            continue;
        }
        uint64_t due_ns = runnable_ns(thread);
        ties = due_ns < next_ns ? 1 : ties + (due_ns == next_ns);
        if (due_ns < next_ns || (due_ns == next_ns && one_in(ties))) {
            next = thread;
            next_ns = due_ns;
        }
    }
    REQUIRE(next && next_ns < RUN_MAX_NS, "liveness", "the scene does not end");
    world.now_ns = next_ns;
    return next;
}

void world_run(uint64_t seed, void *(*director)(void *))
{
    static struct program first;
    world.seed = seed;
    world.now_ns = SECOND;
    random_state = mix(seed);
    world_spawn(&first, director, NULL);
    while (!threads[0].has_ended) {
        current = next_thread();
        world.trace = mix(world.trace ^ world.now_ns) + (uint64_t)(current - threads);
        swapcontext(&scheduler, &current->context);
    }
}

struct program *world_program(void)
{
    return current->program;
}

static void thread_wait(int first, int second, uint64_t span_ns)
{
    current->events[0] = first;
    current->events[1] = second;
    current->wake_ns = time_after(world.now_ns, span_ns);
    swapcontext(&current->context, &scheduler);
    current->events[0] = current->events[1] = -1;
}

void world_sleep(uint64_t span_ns)
{
    thread_wait(-1, -1, span_ns);
}

void world_kill(struct program *program)
{
    program->is_dead = true;
    if (program == current->program)
        world_sleep(0);
}

void world_step(void)
{
    if (one_in(24))
        world_sleep(random_below(MILLISECOND / 10));
}

int world_event(void)
{
    REQUIRE(event_count < EVENTS_MAX, "limit", "too many events");
    return FIRST_EVENT + (int)event_count++;
}

void world_clear(int event)
{
    events[event - FIRST_EVENT] = false;
}

int world_pair(const struct program *other)
{
    event_count += event_count % 2;
    int own = world_event();
    peers[own - FIRST_EVENT] = other;
    peers[world_event() - FIRST_EVENT] = current->program;
    return own;
}

int world_peer(int end)
{
    return end ^ 1;
}

void world_hang_up(int end)
{
    static const struct program gone = {.is_dead = true};
    peers[world_peer(end) - FIRST_EVENT] = &gone;
}

/* ---- system.h ---- */

unsigned system_forks;

void system_count_forks(void)
{
}

uint64_t system_random_id(void)
{
    return random_between(1, INT64_MAX);
}

int system_thread(pthread_t *thread, void *(*run)(void *), void *context)
{
    *thread = thread_count;
    world_spawn(current->program, run, context);
    return LEAT_OK;
}

void system_signal(int event)
{
    events[event - FIRST_EVENT] = true;
}

bool system_sleep(int descriptor, int event, uint64_t timeout_ns)
{
    thread_wait(descriptor, event, greater(timeout_ns, 1000));
    if (event >= 0)
        world_clear(event);
    return true;
}

void system_clear(int event)
{
    world_clear(event);
}

bool system_poll(struct pollfd *descriptors, unsigned count, uint64_t timeout_ns)
{
    int *own = current->events;
    REQUIRE(count <= THREAD_EVENTS, "model", "a thread polls too many descriptors");
    for (unsigned i = 0; i < count; i++)
        own[i] = descriptors[i].fd;
    current->program->sleeps++;
    thread_wait(own[0], own[1], greater(timeout_ns, 1000));
    for (unsigned i = 0; i < count; i++)
        descriptors[i].revents = is_readable(descriptors[i].fd) ? POLLIN : 0;
    memset(own, -1, sizeof(current->events));
    return true;
}

bool system_channel_sleep(int channel, int descriptor, int event, uint64_t timeout_ns,
                          bool *ret_has_rung)
{
    struct pollfd all[] = {{.fd = channel}, {.fd = descriptor}, {.fd = event}};
    system_poll(all, 3, timeout_ns);
    if (event >= 0)
        world_clear(event);
    *ret_has_rung = all[0].revents != 0;
    return true;
}

int system_watch_open(void)
{
    int watch = world_event();
    watches[watch - FIRST_EVENT] = calloc(1, sizeof(struct watch));
    return watch;
}

bool system_watch_add(int watch, int member, void *owner)
{
    struct watch *all = watches[watch - FIRST_EVENT];
    REQUIRE(all->count < SYSTEM_WATCH_EVENTS, "limit", "a watch is full");
    all->members[all->count] = member;
    all->owners[all->count++] = owner;
    return true;
}

bool system_watch_add_events(int watch, const struct pollfd *member)
{
    return system_watch_add(watch, member->fd, NULL);
}

void system_watch_remove(int watch, int member)
{
    struct watch *all = watches[watch - FIRST_EVENT];
    for (unsigned i = all->count; i-- > 0;) {
        if (all->members[i] != member)
            continue;
        all->members[i] = all->members[--all->count];
        all->owners[i] = all->owners[all->count];
    }
}

unsigned system_watch_take(int watch, void *ret_owners[SYSTEM_WATCH_EVENTS])
{
    const struct watch *all = watches[watch - FIRST_EVENT];
    unsigned count = 0;
    for (unsigned i = 0; i < all->count; i++) {
        if (is_set(all->members[i]))
            ret_owners[count++] = all->owners[i];
    }
    return count;
}

uint64_t system_patience_ns(const struct leat_client *client, uint64_t idle_ns, uint64_t spin_ns)
{
    (void)client, (void)idle_ns, (void)spin_ns;
    return SYSTEM_PATIENCE_MAX_NS;
}

int system_memory_file(void)
{
    int file = memfd_create("snapshot", 0);
    REQUIRE(file >= 0, "limit", "too many files");
    full_file = file == full_file ? -1 : full_file;
    return file;
}

int system_disk_file(uint64_t bytes)
{
    (void)bytes;
    if (current->program->has_no_disk) {
        REACH(snapshot_in_memory);
        return LEAT_ENOSPACE;
    }
    int file = system_memory_file();
    full_file = one_in(8) ? file : full_file;
    return file;
}

/* The program's writes have failed without its noticing. */
bool system_file_is_full(int file)
{
    if (file != full_file)
        return false;
    REACH(snapshot_disk_full);
    return ftruncate(file, 0) == 0;
}

/* No program gets a signal here. */
void guard_begin(struct agent *agent)
{
    (void)agent;
}

void guard_end(struct agent *agent)
{
    (void)agent;
}

void guard_finish(const struct agent *agent)
{
    (void)agent;
}

/* ---- the C library ---- */

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
int __real_close(int file);
int __wrap_close(int file);
int __wrap_eventfd(unsigned count, int flags);
int __wrap_getpid(void);
int __wrap_gethostname(char *name, size_t bytes);
int __wrap_clock_gettime(clockid_t clock, struct timespec *now);
int __wrap_pthread_join(pthread_t thread, void **result);
int __wrap_pthread_mutex_trylock(pthread_mutex_t *mutex);
int __wrap_pthread_mutex_lock(pthread_mutex_t *mutex);
int __wrap_pthread_mutex_unlock(pthread_mutex_t *mutex);
void __wrap___assert_fail(const char *what, const char *file, unsigned line, const char *function);

int __wrap_close(int file)
{
    return file >= FIRST_EVENT ? 0 : __real_close(file);
}

int __wrap_eventfd(unsigned count, int flags)
{
    (void)count, (void)flags;
    return world_event();
}

int __wrap_getpid(void)
{
    return current->program->pid;
}

int __wrap_gethostname(char *name, size_t bytes)
{
    return snprintf(name, bytes, "model") < 0;
}

int __wrap_clock_gettime(clockid_t clock, struct timespec *now)
{
    uint64_t now_ns = world.now_ns += CLOCK_READ_NS;
    if (clock == CLOCK_MONOTONIC_COARSE)
        now_ns -= now_ns % (4 * MILLISECOND);
    if (clock == CLOCK_REALTIME)
        now_ns += WORLD_EPOCH_NS;
    *now = (struct timespec){(time_t)(now_ns / SECOND), (long)(now_ns % SECOND)};
    return 0;
}

int __wrap_pthread_join(pthread_t thread, void **result)
{
    (void)result;
    while (!threads[thread].has_ended)
        world_sleep(MILLISECOND);
    return 0;
}

/* A mutex's first byte says whether it is held. */
int __wrap_pthread_mutex_trylock(pthread_mutex_t *mutex)
{
    uint8_t *is_held = (uint8_t *)mutex, was_held = *is_held;
    *is_held = true;
    return was_held;
}

int __wrap_pthread_mutex_lock(pthread_mutex_t *mutex)
{
    world_step();
    for (uint64_t span_ns = 10000; __wrap_pthread_mutex_trylock(mutex) != 0; span_ns *= 2)
        world_sleep(span_ns = lesser(span_ns, 10 * MILLISECOND));
    return 0;
}

int __wrap_pthread_mutex_unlock(pthread_mutex_t *mutex)
{
    REQUIRE(*(uint8_t *)mutex, "lock", "a mutex is unlocked that nobody holds");
    *(uint8_t *)mutex = false;
    return 0;
}

void __wrap___assert_fail(const char *what, const char *file, unsigned line, const char *function)
{
    world_fail("assertion", "%s:%u: %s: %s", file, line, function, what);
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
