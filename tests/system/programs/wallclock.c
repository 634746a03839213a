/* SPDX-License-Identifier: Apache-2.0
 *
 * Preloaded into one node by test_clock.py: shifts its CLOCK_REALTIME by the number of seconds
 * that the file $LEAT_WALL_SHIFT holds as an int64_t. The machine's clock is not touched.
 * With $LEAT_WALL_PAUSE, the caller also loses its core for 2 ms after each reading.
 */
#include <dlfcn.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

static int (*next_clock_gettime)(clockid_t, struct timespec *);
static const int64_t *shift_s;
static const char *pauses;

__attribute__((constructor)) static void wallclock_map(void)
{
    const char *path = getenv("LEAT_WALL_SHIFT");
    int descriptor = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    if (descriptor < 0)
        abort();
    shift_s = mmap(NULL, sizeof(*shift_s), PROT_READ, MAP_SHARED, descriptor, 0);
    close(descriptor);
    pauses = getenv("LEAT_WALL_PAUSE");
    *(void **)&next_clock_gettime = dlsym(RTLD_NEXT, "clock_gettime");
    if (shift_s == MAP_FAILED || !next_clock_gettime)
        abort();
}

/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): libc's are reserved */
int clock_gettime(clockid_t clock, struct timespec *ret_time)
{
    if (!next_clock_gettime) /* another library's constructor runs first */
        wallclock_map();
    int rc = next_clock_gettime(clock, ret_time);
    if (rc == 0 && clock == CLOCK_REALTIME)
        ret_time->tv_sec += __atomic_load_n(shift_s, __ATOMIC_RELAXED);
    if (pauses && clock == CLOCK_REALTIME)
        usleep(2000);
    return rc;
}
