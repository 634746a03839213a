/* SPDX-License-Identifier: Apache-2.0 */
#include "held.h"

#include <errno.h>
#include <fcntl.h>
#include <stddef.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/local/arena.h"

#define HELD_LOOK_NS 1000000000u

bool held_is_alone(int descriptor)
{
    return fcntl(descriptor, F_SETLEASE, F_WRLCK) == 0 || errno != EAGAIN;
}

/* All but the first page. Readers are told before, as when bytes are overwritten (H3). */
static void held_empty(struct held_arena *arena)
{
    const uint64_t nothing_is_whole = UINT64_MAX;
    arena->empty_ns = 0;
    if (pwrite(arena->descriptor, &nothing_is_whole, sizeof(nothing_is_whole),
               offsetof(struct leat_arena_header, horizon)) == sizeof(nothing_is_whole))
        (void)fallocate(arena->descriptor, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                        LEAT_ARENA_HEADER_BYTES,
                        (off_t)(arena->file_bytes - LEAT_ARENA_HEADER_BYTES));
}

void held_keep(struct node_held *held, const char *path, uint32_t uid, uint64_t now_ns)
{
    struct stat status;
    struct held_arena arena = {.descriptor = open(path, O_RDWR | O_CLOEXEC),
                               .uid = uid,
                               .empty_ns = now_ns + HELD_GRACE_NS};
    if (arena.descriptor < 0 || fstat(arena.descriptor, &status) != 0 ||
        status.st_size <= (off_t)LEAT_ARENA_HEADER_BYTES) {
        if (arena.descriptor >= 0)
            close(arena.descriptor);
        return;
    }
    arena.file_bytes = (uint64_t)status.st_size;
    if (held->count < LEAT_LOGS_FEW) {
        held->arenas[held->count++] = arena;
        return;
    }
    held_empty(&arena); /* a thousand are mapped already: this one cannot be watched */
    close(arena.descriptor);
}

void held_look(struct node_held *held, uint64_t now_ns)
{
    if (held->count == 0 || now_ns - held->looked_ns < HELD_LOOK_NS)
        return;
    held->looked_ns = now_ns;
    for (uint32_t i = held->count; i-- > 0;) {
        struct held_arena *arena = &held->arenas[i];
        if (held_is_alone(arena->descriptor)) {
            close(arena->descriptor);
            *arena = held->arenas[--held->count];
        } else if (arena->empty_ns != 0 && now_ns >= arena->empty_ns) {
            held_empty(arena);
        }
    }
}

uint64_t held_bytes(const struct node_held *held, uint32_t uid)
{
    uint64_t bytes = 0;
    struct stat status;
    for (uint32_t i = 0; i < held->count; i++) {
        if (held->arenas[i].uid == uid && fstat(held->arenas[i].descriptor, &status) == 0)
            bytes += (uint64_t)status.st_blocks * 512;
    }
    return bytes;
}
