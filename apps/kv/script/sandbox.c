/* SPDX-License-Identifier: Apache-2.0
 *
 * All of Lua's memory is one arena, with its allocator's state at the front. Copying an image into
 * the arena gives each script the same fresh interpreter, in about a microsecond. Lua hashes the
 * low 32 bits of an address, so the arena begins at a multiple of 4 GiB.
 */
#include <setjmp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "script/script.h"

#define ARENA_ALIGNMENT (1ull << 32)
#define KEPT_BYTES      (2u << 20)
#define GRAIN_BYTES     16u
#define SMALL_BITS    8u /* up to 256 bytes, a class for each grain; then four for each doubling */
#define SMALL_CLASSES 16u
#define CLASS_COUNT   (SMALL_CLASSES + 4 * (26 - SMALL_BITS))
#define HOOK_STEPS    1000
#define BLOCK_STEPS   4u
_Static_assert(SCRIPT_MEMORY_BYTES == 1u << 26, "the largest class");

struct arena {
    _Alignas(GRAIN_BYTES) size_t used_bytes;
    void *free_blocks[CLASS_COUNT]; /* each begins with a pointer to the next */
};

static struct arena *arena;
static size_t dirty_bytes;
static struct store *account;
static uint64_t last_step;
static enum sandbox_end ending;
static jmp_buf exit_point;

/* ---- limits ---- */

void sandbox_exceed(enum sandbox_end end)
{
    ending = end;
    longjmp(exit_point, 1);
}

void sandbox_fail(void)
{
    account->error = LEAT_ENOMEM;
    sandbox_exceed(SANDBOX_MEMORY);
}

void sandbox_spend(uint64_t steps)
{
    store_spend(account, steps < SCRIPT_STEPS ? steps : SCRIPT_STEPS + 1);
    if (account->steps > last_step)
        sandbox_exceed(SANDBOX_STEPS);
}

uint32_t sandbox_hash(struct text text)
{
    store_breathe(account, text.length / SCRIPT_SCAN_BYTES);
    return store_hash(account, text);
}

/* Keys with one hash make a table's instructions slow, so the gateway may rest after each round. */
static void on_instructions(lua_State *lua, lua_Debug *event)
{
    (void)lua, (void)event;
    sandbox_spend(HOOK_STEPS);
    store_breathe(account, STORE_REST_STEPS);
}

/* Lua raised an error outside a protected call, which only its own limits of size do. */
static int on_panic(lua_State *lua)
{
    (void)lua;
    sandbox_exceed(SANDBOX_MEMORY);
}

enum sandbox_end sandbox_run(struct store *store, void (*body)(void *argument), void *argument)
{
    account = store;
    last_step = store->steps + SCRIPT_STEPS;
    ending = SANDBOX_DONE;
    if (setjmp(exit_point) == 0)
        body(argument);
    return ending;
}

/* ---- the allocator ---- */

static unsigned class_of(size_t bytes, size_t *ret_bytes)
{
    if (bytes <= 1u << SMALL_BITS) {
        *ret_bytes = (bytes + GRAIN_BYTES - 1) / GRAIN_BYTES * GRAIN_BYTES;
        return (unsigned)(*ret_bytes / GRAIN_BYTES - 1);
    }
    unsigned bits = 63 - (unsigned)__builtin_clzll(bytes - 1);
    size_t quarters = ((bytes - 1) >> (bits - 2)) + 1; /* 5 to 8 */
    *ret_bytes = quarters << (bits - 2);
    return SMALL_CLASSES + 4 * (bits - SMALL_BITS) + (unsigned)quarters - 5;
}

static void *block_take(unsigned class, size_t bytes)
{
    void *block = arena->free_blocks[class];
    sandbox_spend(BLOCK_STEPS + bytes / STORE_STEP_BYTES);
    if (block) {
        memcpy(&arena->free_blocks[class], block, sizeof(void *));
        return block;
    }
    if (bytes > SCRIPT_MEMORY_BYTES - arena->used_bytes)
        sandbox_exceed(SANDBOX_MEMORY);
    block = (char *)arena + arena->used_bytes;
    arena->used_bytes += bytes;
    dirty_bytes = dirty_bytes > arena->used_bytes ? dirty_bytes : arena->used_bytes;
    return block;
}

static void *allocate(void *context, void *block, size_t former_bytes, size_t bytes)
{
    size_t block_bytes;
    void *fresh = NULL;
    (void)context;
    if (bytes > SCRIPT_MEMORY_BYTES)
        sandbox_exceed(SANDBOX_MEMORY);
    unsigned former_class = block ? class_of(former_bytes, &block_bytes) : CLASS_COUNT;
    if (bytes > 0) {
        unsigned class = class_of(bytes, &block_bytes);
        if (class == former_class)
            return block;
        fresh = block_take(class, block_bytes);
    }
    if (block && fresh)
        memcpy(fresh, block, former_bytes < bytes ? former_bytes : bytes);
    if (block) {
        intern_forget(block, former_bytes);
        memcpy(block, &arena->free_blocks[former_class], sizeof(void *));
        arena->free_blocks[former_class] = block;
    }
    return fresh;
}

/* ---- the arena ---- */

static void arena_map(void)
{
    size_t span_bytes = ARENA_ALIGNMENT + SCRIPT_MEMORY_BYTES;
    char *span =
        mmap(NULL, span_bytes, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (span == MAP_FAILED)
        sandbox_fail();
    size_t before_bytes = (ARENA_ALIGNMENT - (uintptr_t)span % ARENA_ALIGNMENT) % ARENA_ALIGNMENT;
    char *begin = span + before_bytes;
    if (before_bytes > 0)
        munmap(span, before_bytes);
    munmap(begin + SCRIPT_MEMORY_BYTES, ARENA_ALIGNMENT - before_bytes);
    if (mprotect(begin, SCRIPT_MEMORY_BYTES, PROT_READ | PROT_WRITE) != 0)
        sandbox_fail();
    arena = (struct arena *)begin;
}

lua_State *sandbox_create(void)
{
    if (!arena)
        arena_map();
    intern_reset();
    *arena = (struct arena){.used_bytes = sizeof(*arena)};
    lua_State *lua = lua_newstate(allocate, NULL);
    lua_atpanic(lua, on_panic);
    lua_sethook(lua, on_instructions, LUA_MASKCOUNT, HOOK_STEPS);
    return lua;
}

size_t sandbox_bytes(void)
{
    return arena->used_bytes;
}

void image_take(struct image *image, lua_State *lua)
{
    void *copy = malloc(arena->used_bytes);
    if (copy)
        memcpy(copy, arena, arena->used_bytes);
    free(image->copy);
    *image = (struct image){lua, arena->used_bytes, copy};
}

lua_State *image_restore(const struct image *image)
{
    intern_reset();
    memcpy(arena, image->copy, image->bytes);
    return image->lua;
}

void sandbox_trim(void)
{
    intern_reset();
    if (dirty_bytes > KEPT_BYTES)
        (void)madvise((char *)arena + KEPT_BYTES, SCRIPT_MEMORY_BYTES - KEPT_BYTES, MADV_DONTNEED);
    dirty_bytes = 0;
}
