/* SPDX-License-Identifier: Apache-2.0
 *
 * Counts a process's calls of leat_server_next and leat_server_act, in the file $LEAT_SERVER_CALLS.
 * runs.py puts it in the place of libleat-service, because Java's look-ups ignore LD_PRELOAD.
 */
#include <assert.h>
#include <dlfcn.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "leat/server.h"

static uint64_t *count;
static __typeof__(leat_server_next) *real_next;
static __typeof__(leat_server_act) *real_act;

__attribute__((constructor)) static void start(void)
{
    const char *path = getenv("LEAT_SERVER_CALLS");
    assert(path);
    int file = open(path, O_RDWR | O_CLOEXEC);
    count = mmap(NULL, sizeof(*count), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    *(void **)&real_next = dlsym(RTLD_NEXT, "leat_server_next");
    *(void **)&real_act = dlsym(RTLD_NEXT, "leat_server_act");
    assert(count != MAP_FAILED && real_next && real_act);
    close(file);
}

int leat_server_next(struct leat_server *server, uint64_t timeout_ns, struct leat_input *input)
{
    ++*count;
    return real_next(server, timeout_ns, input);
}

int leat_server_act(struct leat_server *server, const struct leat_action *action)
{
    ++*count;
    return real_act(server, action);
}
