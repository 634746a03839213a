/* SPDX-License-Identifier: Apache-2.0
 *
 * Lua keeps one copy of each string, and hashes only a sample of a long one. So similar texts share
 * a chain, and each new one is compared with all the others. Once a chain is long, this file finds
 * the strings by an index over all their bytes. The linker sends Lua's calls through here (--wrap).
 *
 * The hashes and the chains decide the order of a table and of a collection, which a script can
 * observe. So the index lies outside the arena, and leaves every byte of it as Lua would.
 * Tests: tests/apps/kv_work.c.
 */
#include <assert.h>
#include <string.h>
#include <sys/mman.h>

#include "script/script.h"

#define CHAIN_MAX    64u
#define BUCKET_COUNT (1u << 18)
#define LEAST_BYTES  32u /* of a string's block */

/* The beginnings of three structs that Lua's installed headers lack. */
_Static_assert(LUA_VERSION_NUM == 501, "the layouts below");

struct string {
    struct string *next;
    uint8_t type, marks[3];
    uint32_t hash;
    size_t length;
    uint8_t bytes[];
};

struct strings {
    struct string **chains;
    uint32_t count, chain_count;
};

struct thread {
    void *before[4];
    struct strings *strings;
};

struct string *__real_luaS_newlstr(lua_State *lua, const char *bytes, size_t length);
struct string *__wrap_luaS_newlstr(lua_State *lua, const char *bytes, size_t length);
void luaS_resize(lua_State *lua, int chain_count);

/* NULL, or it has exactly the strings that Lua has. */
static struct {
    struct string *buckets[BUCKET_COUNT];
    struct string *next[SCRIPT_MEMORY_BYTES / LEAST_BYTES]; /* by a string's place in the arena */
} *known;

static struct string **next_of(const struct string *string)
{
    return &known->next[(uintptr_t)string % SCRIPT_MEMORY_BYTES / LEAST_BYTES];
}

/* The link at which that string is, or would be. */
static struct string **link_find(const void *bytes, size_t length)
{
    struct string **link =
        &known->buckets[sandbox_hash((struct text){bytes, length}) % BUCKET_COUNT];
    while (*link && ((*link)->length != length || memcmp((*link)->bytes, bytes, length) != 0))
        link = next_of(*link);
    return link;
}

static struct string **chain_of(const struct strings *strings, const struct string *string)
{
    return &strings->chains[string->hash & (strings->chain_count - 1)];
}

static bool chain_is_long(const struct string *string)
{
    for (unsigned i = 0; string && i < CHAIN_MAX; i++)
        string = string->next;
    return string != NULL;
}

/* Without memory, Lua goes on alone. */
static void index_build(const struct strings *strings)
{
    uint32_t count = 0;
    void *zeros =
        mmap(NULL, sizeof(*known), PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    known = zeros == MAP_FAILED ? NULL : zeros;
    for (uint32_t i = 0; known && i < strings->chain_count; i++) {
        for (struct string *string = strings->chains[i]; string; string = string->next, count++)
            *link_find(string->bytes, string->length) = string;
    }
    assert(!known || count == strings->count);
}

/* Lua is shown one chain, which is empty or begins with the string. It then creates the string, or
 * saves it from the collector. A limit may end the script meanwhile, which discards the state. */
static struct string *index_intern(lua_State *lua, struct strings *strings, const char *bytes,
                                   size_t length)
{
    const struct strings all = *strings;
    struct string **link = link_find(bytes, length), *chain = *link;
    *strings = (struct strings){&chain, 0, 1};
    struct string *string = __real_luaS_newlstr(lua, bytes, length);
    *strings = all;
    assert(!*link || *link == string);
    if (*link)
        return string;
    *link = string;
    *next_of(string) = NULL;
    string->next = *chain_of(strings, string);
    *chain_of(strings, string) = string;
    if (++strings->count > strings->chain_count)
        luaS_resize(lua, 2 * (int)strings->chain_count);
    return string;
}

__attribute__((used)) struct string *__wrap_luaS_newlstr(lua_State *lua, const char *bytes,
                                                         size_t length)
{
    struct strings *strings = ((struct thread *)lua)->strings;
    if (known)
        return index_intern(lua, strings, length > 0 ? bytes : "", length);
    struct string *string = __real_luaS_newlstr(lua, bytes, length);
    if (chain_is_long(*chain_of(strings, string)))
        index_build(strings);
    return string;
}

void intern_forget(const void *block, size_t bytes)
{
    const struct string *string = block;
    if (!known || bytes <= sizeof(*string) || string->type != LUA_TSTRING ||
        string->length != bytes - sizeof(*string) - 1)
        return;
    struct string **link = link_find(string->bytes, string->length);
    if (*link == string) /* else the block only looks like a string */
        *link = *next_of(string);
}

void intern_reset(void)
{
    if (known)
        munmap(known, sizeof(*known));
    known = NULL;
}
