/* SPDX-License-Identifier: Apache-2.0
 *
 * Directories that a run makes and removes. Each is locked while its run lives, so the next one
 * finds what a killed one left.
 */
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "bench.h"

/* Nodes of a killed run have ended by then, and whoever makes a directory has locked it. */
#define LEFT_SECONDS 60

static int lock_of(const char *path)
{
    int lock = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (lock >= 0 && flock(lock, LOCK_EX | LOCK_NB) != 0) {
        close(lock);
        return -1;
    }
    return lock;
}

static void remove_what_was_left(const char *parent)
{
    char pattern[BENCH_PATH_BYTES];
    glob_t found;
    snprintf(pattern, sizeof(pattern), "%s/logbench-??????", parent);
    if (glob(pattern, 0, NULL, &found) != 0)
        return;
    for (size_t i = 0; i < found.gl_pathc; i++) {
        struct stat status;
        int lock = lock_of(found.gl_pathv[i]);
        if (lock < 0)
            continue;
        if (fstat(lock, &status) == 0 && status.st_uid == geteuid() &&
            time(NULL) - status.st_mtime > LEFT_SECONDS)
            scratch_remove(found.gl_pathv[i], lock);
        else
            close(lock);
    }
    globfree(&found);
}

int scratch_make(const struct bench_options *options, char path[BENCH_PATH_BYTES])
{
    remove_what_was_left(options->directory);
    snprintf(path, BENCH_PATH_BYTES, "%s/logbench-XXXXXX", options->directory);
    int lock = mkdtemp(path) ? lock_of(path) : -1;
    if (lock < 0)
        fprintf(stderr, "logbench: %s: %s; choose another place with --directory\n", path,
                strerror(errno));
    return lock;
}

void scratch_memory(const char *path, char memory[BENCH_PATH_BYTES])
{
    snprintf(memory, BENCH_PATH_BYTES, "/dev/shm/%s", strrchr(path, '/') + 1);
}

void scratch_remove(const char *path, int lock)
{
    char memory[BENCH_PATH_BYTES];
    scratch_memory(path, memory);
    launch_remove_tree(memory);
    launch_remove_tree(path);
    close(lock);
}
